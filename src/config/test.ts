/**
 * A test as a value: its type, and how a test of the user is validated and split into code and
 * options.
 */

import * as z from "zod";
import { toKebabCase } from "../../checker/base/text.js";
import type { Checker } from "../../checker/judge.js";
import type { DrawnKind } from "../../nemesis/schedule/draw-faults.js";
import { NODE_NAME } from "../../nemesis/system.js";
import { type DescribeField, describeByPath, findPresetCall, formatValue } from "../core/option.js";
import type { TestSource } from "../core/resolved-test.js";
import type { Workload } from "../core/workload/workload.js";
import type { DatabaseDefinition } from "../store/database/definition.js";
import type { ReferenceStore } from "../store/reference/reference.js";
import type { FaultSource } from "./faults.js";
import type {
  CheckedName,
  CheckedSchedule,
  DatabaseName,
  SettingsOf,
  WorkloadName,
} from "./names.js";
import { mergeOptions, normalizeOptions, type TestOptions, WORKLOAD_PREFIX } from "./options.js";

/**
 * Everything about one test. Pass it to `runTest`, or export it from a file and name that with
 * `--db`.
 */
export interface Test<
  F extends string = string,
  Name extends string = DatabaseName,
  Faults extends string = string,
> extends Omit<TestOptions, "workload" | "nemesis" | "faults" | "set"> {
  /** A name, a file, what a preset such as `etcd()` returns, or your own definition. */
  readonly database:
    | CheckedName<Name>
    | DatabaseDefinition<NoInfer<string extends F ? never : F>>
    | ReferenceStore
    | ((settings?: never) => DatabaseDefinition);
  /**
   * A name, what one of `workloads` returns, or your own. Default: that of the database, usually
   * "register".
   */
  readonly workload?: WorkloadName | Workload<F>;
  /** The kinds of faults that are drawn: names, or what one of `faults` returns. Default: none. */
  readonly nemesis?: DrawnKind | "all" | "none" | readonly (DrawnKind | FaultSource)[];
  /** In place of `nemesis`: a schedule such as "at 2s kill leader for 1s", a walk, or their file. */
  readonly faults?: CheckedSchedule<Faults>;
  /** Settings of the database, of the workload ("workload.keys") and of faults ("delay.latency"). */
  readonly set?: SettingsOf<NoInfer<Name>>;
  /** Checkers of your own. They must find the history valid, in addition to what is expected. */
  readonly checkers?: readonly Checker[];
}

/**
 * Returns its argument. The compiler then checks names and values, and that the database has a
 * method for each operation of the workload.
 *
 * @example
 * export default defineTest({ database: "etcd", nemesis: ["partition", "kill"], timeLimit: "20s" });
 */
export const defineTest = <
  F extends string = never,
  Name extends string = DatabaseName,
  Faults extends string = string,
>(
  test: Test<F, Name, Faults>,
): Test<F, Name, Faults> => test;

/**
 * Tells a test from a definition, which has no `database`, and from a suite, which has `tests` or
 * the fields that its tests share.
 */
export const isTest = (data: unknown): data is Test =>
  typeof data === "object" &&
  data !== null &&
  "database" in data &&
  !["tests", "run", "retries", "unknown", "known", "container"].some((field) => field in data);

const code = z.custom((value) => typeof value === "function", "expected a function");
const name = z.string().regex(NODE_NAME, "expected letters, digits and . - _");
const checkers = z.array(z.object({ name: z.string().min(1).max(200), check: code })).optional();
/** The fields that a workload takes from a built-in one. */
const INHERITED = [
  "check",
  "methods",
  "mapping",
  "scans",
  "keysOf",
  "hasConverged",
  "requiredIsolation",
  "needsFreshReads",
  "needsExpect",
  "isSessionless",
  "timeoutMs",
  "leaseMs",
  "options",
  "description",
] satisfies (keyof Workload)[];
const ownParts = z.object({
  workload: z
    .strictObject({
      ...Object.fromEntries(INHERITED.map((field) => [field, z.unknown().optional()])),
      name,
      operations: z
        .record(
          name.refine((f) => !["dump", "close", "connect", "txn"].includes(f), "reserved name"),
          z.enum(["read", "write"]),
        )
        .refine(
          (operations) => Object.values(operations).includes("write"),
          "expected at least one write",
        )
        .optional(),
      generator: code.optional(),
      readBack: code.optional(),
      final: code.optional(),
      fill: code.optional(),
      walk: code.optional(),
      writesOf: code.optional(),
      probe: z.looseObject({ write: code, read: code, unwrap: code.optional() }).optional(),
      checkers,
    })
    .refine(
      ({ operations, generator }) => (operations ?? generator) !== undefined,
      "expected operations or a generator",
    )
    .optional(),
  checkers,
});

/**
 * Validates a test, which may come from JavaScript. The results of presets such as `faults.kill()`
 * become names and settings. What is wrong is added to `problems`.
 */
export function splitTest(
  test: Omit<Test, "database">,
  problems: string[],
  describeField: DescribeField = describeByPath,
): Pick<TestSource, "workload" | "checkers" | "options"> {
  const { workload, nemesis, faults: given, checkers: added, ...rest } = test;
  for (const preset of [workload, nemesis, given].flat()) {
    if (typeof preset === "function") {
      problems.push(
        "a workload or a fault is a function (expected its result, as in workloads.register() or faults.kill())",
      );
      return { checkers: [], options: {} };
    }
  }

  const scheduleFile = typeof given === "string" ? given : undefined;
  // In YAML and JavaScript, a list under `faults` means the same as one under `nemesis`.
  const kinds = [nemesis ?? [], typeof given === "string" ? [] : (given ?? [])].flat();
  const call = findPresetCall(workload);
  const own = typeof workload === "object" && call === undefined ? workload : undefined;

  const issues = ownParts.safeParse({ workload: own, checkers: added }).error?.issues ?? [];
  problems.push(...issues.map(({ path, message }) => describeField(path, message)));
  const ownCheckers = issues.length > 0 ? [] : [...(own?.checkers ?? []), ...(added ?? [])];
  if (new Set(ownCheckers.map((checker) => checker.name)).size < ownCheckers.length) {
    problems.push("checkers: two have the same name");
  }

  const workloadSettings = Object.entries(call?.given ?? {}).map(
    ([key, value]) => [WORKLOAD_PREFIX + toKebabCase(key), value] as const,
  );
  const fromValues = {
    workload: call?.name ?? (own === undefined ? workload : undefined),
    faults: scheduleFile,
    ...(kinds.length > 0 && {
      nemesis: kinds.map((kind) => (typeof kind === "string" ? kind : kind.name)),
    }),
    set: { ...Object.fromEntries(workloadSettings), ...collectFaultSettings(kinds, problems) },
  };

  const options = normalizeOptions(rest, (problem) => problems.push(problem), describeField);
  return {
    workload: own,
    checkers: ownCheckers,
    options: {
      ...fromValues,
      ...options,
      set: mergeOptions({ set: fromValues.set }, { set: options.set }).set,
    },
  };
}

/** Joins the settings that presets of faults were called with. */
function collectFaultSettings(
  kinds: readonly (string | FaultSource)[],
  problems: string[],
): { readonly [name: string]: unknown } {
  const settings = new Map<string, unknown>();
  for (const kind of kinds) {
    if (typeof kind !== "object" || !("set" in kind)) continue;

    for (const [key, value] of Object.entries(kind.set || {})) {
      if (settings.has(key) && formatValue(settings.get(key)) !== formatValue(value)) {
        problems.push(`nemesis: ${key} has different values (expected one)`);
      }
      settings.set(key, value);
    }
  }
  return Object.fromEntries(settings);
}
