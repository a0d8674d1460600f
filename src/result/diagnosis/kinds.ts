/**
 * Says of which kind a violation of registers is where its pattern leaves that open. As `no order`, it
 * would be new to a suite that accepts its bug. Pure.
 */

import { sameJson } from "../../../checker/base/json.js";
import { checkLinearizable } from "../../../checker/check-linearizable.js";
import { hasCheckedRegisters } from "../../../checker/checks.js";
import {
  copyOperation,
  findOperation,
  type History,
  type Operation,
} from "../../../checker/history/operation.js";
import { withOperations } from "../../../checker/history/operation-columns.js";
import { valueRead, valueWritten } from "../../../checker/model/register.js";
import type { Pattern } from "../../../checker/pattern.js";
import { hasRestartBetween } from "./earlier-traits.js";
import type { Evidence, Occurrence, Symptom } from "./symptoms.js";

export interface Kind {
  /** Its pattern, such as `stale read`. */
  readonly kind: string;
  /** If its proof leaves open what went wrong: the kinds whose bugs may show so too. */
  readonly mayBe?: readonly string[];
}

export const isAmongKinds = ({ kind, mayBe = [] }: Kind, kinds: readonly string[]): boolean =>
  [kind, ...mayBe].some((one) => kinds.includes(one));

/** Leaves out those that may be of the kind of another one. They are no sign of a further bug. */
export function leaveOutExplained<T extends Kind>(all: readonly T[]): readonly T[] {
  const certain = all.filter(({ mayBe }) => mayBe === undefined).map(({ kind }) => kind);
  return all.filter(({ mayBe = [] }) => !mayBe.some((kind) => certain.includes(kind)));
}

/** The kinds of violation in which a read returns a value that was overwritten. */
export const OLD_VALUES: readonly string[] = [
  "stale read",
  "new-old inversion",
  "conflicting reads",
] satisfies readonly Pattern[];

/** Those in which a compare-and-set succeeds although its condition does not hold. */
const BROKEN_CONDITIONS: readonly Pattern[] = ["stale cas", "lost update"];

type Judged = Pick<Evidence, "history" | "verdict">;

/** No read-back can find a loss whose key is written again, so it shows only as some other kind. */
export function findKind(
  { pattern, checker }: Symptom,
  occurrence: Occurrence,
  { history, verdict }: Judged,
): Kind {
  const { miss, key } = occurrence;
  const own = { kind: pattern };
  if (pattern === "lost write") return own;
  if (miss !== undefined) {
    const mayBeLost =
      miss.fate !== "kept" && hasRestartBetween(history, miss.write.invoked, miss.read.invoked);
    return mayBeLost ? addLoss(own) : own;
  }

  const isOfRegisters = checker === "linearizable" && hasCheckedRegisters(verdict.verdicts);
  if (!isOfRegisters || key === null || !OF_ORDER.includes(pattern)) return own;

  // A proof that has a span is too long to be shown whole.
  const { operations, span } = occurrence.show();
  if (span !== undefined) return own;

  const proof = operations
    .toSorted((a, b) => a - b)
    .flatMap((event) => findOperation(history, event) ?? []);
  const kind = judgeProof(pattern, proof, history);
  return mayRestOnLoss(proof, history) ? addLoss(kind) : kind;
}

/** The violations in which each value was written, and only no order fits. */
const OF_ORDER: readonly string[] = [
  ...OLD_VALUES,
  ...BROKEN_CONDITIONS,
  "no order",
  "wrong refusal",
];

const addLoss = ({ kind, mayBe = [] }: Kind): Kind => ({ kind, mayBe: [...mayBe, "lost write"] });

/** Whether a write of the proof was last seen before a restart, and one of its operations began after that. */
function mayRestOnLoss(proof: readonly Operation[], history: History): boolean {
  const last = proof.at(-1)!;
  if (!hasRestartBetween(history, proof[0]!.invoked, last.invoked)) return false;

  const ofKey = history.operations.filter(({ key, type }) => key === last.key && type === "ok");
  return proof
    .filter(({ f, type }) => f !== "read" && type === "ok")
    .some((write) => {
      const value = valueWritten(write);
      const seen = ofKey.findLast((op) => op.f !== "write" && sameJson(valueRead(op), value));
      return hasRestartBetween(history, Math.max(write.invoked, seen?.invoked ?? 0), last.invoked);
    });
}

/**
 * If the proof has no order even when each compare-and-set is taken for a plain write, then in every order
 * some read returns an overwritten value. If it has no read, a condition is broken. Otherwise either may
 * be to blame, and so may an old read in the proof of a wrong refusal.
 */
function judgeProof(pattern: Pattern, proof: readonly Operation[], history: History): Kind {
  const hasRead = proof.some(({ f }) => f === "read");
  if (pattern === "wrong refusal" && hasRead) return { kind: pattern, mayBe: OLD_VALUES };
  if (pattern !== "no order") return { kind: pattern };
  if (!hasRead) return { kind: "stale cas" };

  const asWrites = withOperations(history, proof.map(dropCondition));
  return checkLinearizable(asWrites, { explain: false }).status === "invalid"
    ? { kind: "stale read" }
    : { kind: pattern, mayBe: [...OLD_VALUES, ...BROKEN_CONDITIONS] };
}

function dropCondition(op: Operation): Operation {
  if (op.f !== "cas") return op;
  const value = valueWritten(op);
  return copyOperation(op, { f: "write", value, result: op.type === "ok" ? value : op.result });
}
