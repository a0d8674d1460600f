/** The generator that the clients of a run follow during its trials. */

import { uniformIndex } from "../../checker/base/random.js";
import type { DatabaseSupport } from "./database.js";
import { isRegister, type TestSpec } from "./test-spec.js";
import { UsageError } from "./usage-error.js";
import { generateOps } from "./workload/generate-ops.js";
import type { Generator } from "./workload/generator.js";
import { replaceOps } from "./workload/replace.js";
import { emptyGenerator } from "./workload/step.js";
import type { Workload, WorkloadParameters } from "./workload/workload.js";

export function createLoad(
  {
    test,
    workload,
    support,
  }: { readonly test: TestSpec; readonly workload: Workload; readonly support: DatabaseSupport },
  parameters: WorkloadParameters,
): Generator {
  if (test.rate === 0) return emptyGenerator;

  // A workload without a generator gets its operations in random order.
  const names = Object.keys(workload.operations ?? {});
  const ofWorkload = test.workload.isBuiltIn
    ? workload.generator?.(parameters)
    : createOwnGenerator(workload, parameters);
  const main =
    ofWorkload ??
    generateOps(parameters.seed, (_, random) => ({
      f: names[uniformIndex(random("f"), names.length)]!,
    }));
  return fitToDatabase(main, workload, support);
}

/**
 * A workload that was created without knowing the database may have cas, which then becomes a write
 * of the new value.
 */
export function fitToDatabase(
  ops: Generator,
  workload: Workload,
  support: DatabaseSupport,
): Generator {
  if (support.operations.includes("cas") || !isRegister(workload)) return ops;
  return replaceOps(ops, ({ f, value }) =>
    f === "cas" && Array.isArray(value) ? { f: "write", value: value[1] } : null,
  );
}

/**
 * The generator of a user's workload. It ends the run at an operation that no client or checker
 * understands, which would otherwise be held against the database.
 */
function createOwnGenerator(
  workload: Workload,
  parameters: WorkloadParameters,
): Generator | undefined {
  if (workload.generator === undefined) return undefined;
  const refuse = (problem: string): never => {
    throw new UsageError("invalid test:", [`workload.generator ${problem}`]);
  };

  const generator = workload.generator(parameters);
  if (typeof generator?.next !== "function") {
    refuse("returned no generator (expected one from gen, such as gen.generateOps)");
  }

  const names = isRegister(workload)
    ? ["read", "write", "cas"]
    : workload.operations && Object.keys(workload.operations);
  return replaceOps(generator, ({ f, key }) => {
    if (names?.includes(f) === false) {
      refuse(`returned the operation ${JSON.stringify(f)} (expected ${names.join(", ")})`);
    }
    if (isRegister(workload) && typeof key !== "string") {
      refuse(`returned a ${f} with the key ${key} (expected a string)`);
    }
    return null;
  });
}
