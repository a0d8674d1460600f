/** Decides what a test expects: what the user asks for, or else what the database promises. */

import { parseConsistencyName } from "../../checker/consistency/models.js";
import { implies, levelNamed, levelProblems } from "../../checker/isolation/levels.js";
import type { CheckName } from "../../checker/judge.js";
import { checkerForWorkload } from "../../checker/workload/workload.js";
import type { ConfiguredDatabase, DatabaseSupport, Promised } from "../core/database.js";
import { readExpected } from "../core/expectation.js";
import { nameOption, spell } from "../core/option.js";
import type { TestSpec, WorkloadInfo } from "../core/test-spec.js";
import type { Workload } from "../core/workload/workload.js";

type ChosenChecks = Pick<
  TestSpec,
  "expectedChecks" | "limits" | "convergesIfReadable" | "unpromised"
> &
  Pick<WorkloadInfo, "check">;

interface ExpectationInput {
  readonly database: Pick<ConfiguredDatabase, "info" | "promises" | "support">;
  readonly workload: Workload;
  /** The kinds of faults of the test. */
  readonly faults: readonly string[];
}

/**
 * Chooses the expected checks, which decide the verdict. `expect` is undefined if the
 * user states nothing. What is wrong is added to `problems`.
 */
export function chooseExpectedChecks(
  input: ExpectationInput,
  expect: readonly string[] | undefined,
  problems: string[],
): ChosenChecks {
  const { database, workload } = input;
  const { promises } = database;
  const checker = workload.check === undefined ? null : checkerForWorkload(workload.check.name);
  const isRanked = checker === "isolation" && promises.transactions !== null;
  const check: ChosenChecks["check"] =
    workload.check === undefined
      ? null
      : { ...workload.check, ...(isRanked && { consistency: [promises.transactions] }) };

  const { expectedChecks, models, limits } =
    expect === undefined
      ? { expectedChecks: [], models: [], limits: [] }
      : readExpected(expect.join(), checker === "isolation", problems);
  const limited = limits.length > 0 && { limits };

  if (promises.always !== undefined) {
    if (expectedChecks.length > 0) {
      problems.push(
        `${spell("expect")} ${expect?.join()}: the workload decides what these nodes must provide (expected only limits)`,
      );
    }
    return { check, expectedChecks: [checker ?? "linearizable", ...promises.always], ...limited };
  }

  if (expect === undefined) return expectPromises(input, check);
  problems.push(...findExpectProblems(input, expectedChecks, models));
  return {
    check: check && models.length > 0 ? { ...check, consistency: models } : check,
    expectedChecks,
    ...limited,
  };
}

/**
 * The expectations of a test whose user states none: what the database promises for this workload.
 */
function expectPromises(
  { database: { promises, support }, workload, faults }: ExpectationInput,
  check: ChosenChecks["check"],
): ChosenChecks {
  const isExcepted = check !== null && promises.except?.includes(check.name) === true;
  const promisesNothing =
    isExcepted || workload.needsExpect === true || (faults.length > 0 && !promises.underFaults);
  if (check === null || promisesNothing) return { check, expectedChecks: [] };

  const { registers, convergesUnder = faults } = promises;
  const checker = checkerForWorkload(check.name);
  const isWeak = checker === null && registers !== null && registers !== "linearizable";
  // Choosing a workload asks for its check. The check of registers is the model that is promised.
  let main: readonly CheckName[] = [];
  if (checker !== null) main = [checker];
  else if (registers !== null) main = [isWeak ? "consistency" : "linearizable"];

  // Registers can be read one by one, at the nodes that serve clients.
  const isReadable =
    canDump(support, workload) || (checker === null && support.clientNodes === "all");
  const converges =
    isReadable &&
    workload.methods === undefined &&
    faults.every((kind) => convergesUnder.includes(kind));

  const expectedChecks = [...main];
  if (converges) expectedChecks.push("converges");
  // Linearizability includes that no write is lost.
  if (converges && checker === null && registers !== "linearizable") expectedChecks.push("durable");

  const convergesIfReadable =
    checker === null && support.clientNodes === "some" && main.length > 0 && !converges;
  const unpromised = promises.unpromised?.filter((kind) => faults.includes(kind)) ?? [];
  return {
    check: isWeak ? { ...check, consistency: [registers] } : check,
    expectedChecks,
    ...(convergesIfReadable && { convergesIfReadable }),
    ...(unpromised.length > 0 && { unpromised }),
  };
}

/** Whether a dump shows the data of the workload. That of request templates has only registers. */
const canDump = ({ operations, hasListRequests }: DatabaseSupport, { check }: Workload): boolean =>
  operations.includes("dump") && !(hasListRequests === true && check?.name === "list-append");

/**
 * Whether the promises rule out every anomaly that the checker of the workload looks for.
 */
export function isPromised(
  { check, methods, requiredIsolation = "snapshot-isolation", needsFreshReads = false }: Workload,
  { registers, transactions, always }: Promised,
): boolean {
  const checker = check && checkerForWorkload(check.name);
  if (!checker || methods !== undefined || always !== undefined) return true;
  if (transactions === null) return false;
  if (checker === "isolation") return true;

  const promised = levelNamed(transactions);
  const required = levelNamed(requiredIsolation);
  if (promised.kind !== "level" || required.kind !== "level") return false;

  const hasFreshReads = promised.level.order === "realtime" || registers === "linearizable";
  return implies(promised.level, required.level) && (hasFreshReads || !needsFreshReads);
}

const MEANINGS: { readonly [checkName in CheckName]?: string } = {
  consistency: "a model such as causal",
  isolation: "an isolation level such as serializable",
};

/** Why the expected checks and models cannot be checked with this workload and database. */
function findExpectProblems(
  { database: { info, support }, workload }: ExpectationInput,
  expectedChecks: readonly CheckName[],
  models: readonly string[],
): readonly string[] {
  const { name, check, methods } = workload;
  const checker = check === undefined ? undefined : checkerForWorkload(check.name);
  let own: readonly CheckName[];
  if (checker === undefined) own = [];
  else if (checker === null) own = ["linearizable", "consistency", "fresh", "durable"];
  else own = [checker];

  // The state of a replica is read as keys and values, so convergence cannot be checked for a
  // workload with methods of its own.
  const decidable = methods === undefined ? [...own, "converges" as const] : own;
  const undecided = expectedChecks
    .filter((checkName) => !decidable.includes(checkName))
    .flatMap((checkName) =>
      checkName === "consistency" && models.length > 0 ? models : checkName,
    );
  const expected =
    check === undefined
      ? "converges or limits; add a checker for more"
      : `some of ${decidable.map((checkName) => MEANINGS[checkName] ?? checkName).join(", ")}`;

  let wrongModels: readonly string[] = [];
  if (checker === "isolation") wrongModels = levelProblems(models);
  else if (checker === null) {
    wrongModels = models
      .map(parseConsistencyName)
      .flatMap((parsed) => (parsed.kind === "problem" ? parsed.problem : []));
  }

  const problems = wrongModels.map((problem) => `${nameOption("expect")}: ${problem}`);
  if (undecided.length > 0) {
    problems.push(
      `${spell("expect")} ${undecided.join(",")} cannot be checked with ${spell("workload")} ${name} (expected ${expected})`,
    );
  }
  if (expectedChecks.includes("converges") && !canDump(support, workload) && checker !== null) {
    problems.push(
      `converges requires the state of each node, but the client of ${info.name} has no dump${support.hasListRequests ? " of lists" : ""}`,
    );
  }
  return problems;
}
