/**
 * Checks a register together with its refusals: a compare-and-set that found another value, and a
 * delete that found none. A refusal says something about the register's value, as a read does.
 */

import { addTo } from "../base/lists.js";
import { formatShort, shownOperation } from "../counterexample/counterexample.js";
import {
  clientOf,
  copyOperation,
  describeAnsweringNode,
  type History,
  type Operation,
} from "../history/operation.js";
import { columnsOf } from "../history/operation-columns.js";
import { isMismatchError } from "../history/outcome.js";
import { FALSE } from "../history/values.js";
import type { Model } from "../model/model.js";
import { valueRead } from "../model/register.js";
import { openWithKey } from "../sentence.js";
import type { Counterexample } from "./details.js";
import type { KeyCheck } from "./key-check.js";
import { ObjectKey } from "./object-key.js";
import type { RegisterHistory } from "./register-history.js";

/**
 * The refusals of each key, as successful operations with the result false. An error counts only in
 * a history that kvtest recorded. For other files, `../history/error-answers.ts` decides which
 * errors are answers.
 */
export function findRefusals(history: History): ReadonlyMap<string | null, readonly Operation[]> {
  const columns = columnsOf(history);
  const { count, result, errors } = columns;
  const isRun = history.run !== undefined;
  const byKey = new Map<string | null, Operation[]>();

  for (let row = 0; row < count; row++) {
    const isMismatch = isRun && isMismatchError(errors.get(row));
    if (!isMismatch && result[row] !== FALSE) continue;

    const op = columns.operation(row);
    const isAnswer = op.type === "ok" || (op.type === "fail" && (isMismatch || op.error === null));
    const isRefusedCas = op.f === "cas" && isAnswer;
    // A delete is recorded as a write of null.
    const isDelete = isMismatch && op.f === "write" && op.value === null;
    if (!isDelete && !isRefusedCas) continue;

    const f = isDelete ? "delete" : "cas";
    addTo(byKey, op.key, copyOperation(op, { f, type: "ok", result: false }));
  }
  return byKey;
}

/** The operations of the register together with its refusals, in order of invocation. */
function addRefusals(register: RegisterHistory, refusals: readonly Operation[]): Operation[] {
  const refused = new Set(refusals.map(({ invoked }) => invoked));
  const others = register.operations.filter(({ invoked }) => !refused.has(invoked));
  return [...others.map((op) => copyOperation(op)), ...refusals].sort(
    (a, b) => a.invoked - b.invoked,
  );
}

/**
 * The register is first checked without its refusals, which has faster algorithms and plainer
 * counterexamples. If it is valid that way, any violation is due to a refusal.
 */
export class RefusingKey extends ObjectKey {
  readonly #withoutRefusals: KeyCheck;
  readonly #refusals: ReadonlyMap<number, Operation>;

  constructor(
    model: Model<unknown>,
    { register, check }: { readonly register: RegisterHistory; readonly check: KeyCheck },
    refusals: readonly Operation[],
  ) {
    const all = addRefusals(register, refusals);
    super(model, register.key, all);
    this.#withoutRefusals = check;
    this.#refusals = new Map(refusals.map((op) => [op.invoked, op]));
    this.#adoptViolation();
  }

  override search(stepsMax: number): void {
    const plain = this.#withoutRefusals;
    if (!plain.isOpen) return super.search(stepsMax);

    plain.search(stepsMax);
    this.steps = plain.steps;
    this.reached = plain.reached;
    this.#adoptViolation();
  }

  #adoptViolation(): void {
    if (this.#withoutRefusals.answer !== "invalid") return;

    this.answer = "invalid";
    this.isOpen = false;
  }

  override explain(budget: Parameters<KeyCheck["explain"]>[0], history: History): Counterexample {
    const plain = this.#withoutRefusals;
    if (plain.answer !== "invalid") return this.#accuse(super.explain(budget, history));

    return plain.explain(budget, history);
  }

  /** Rewords a counterexample that contains refusals, so that it blames the refusals. */
  #accuse(example: Counterexample): Counterexample {
    const refusals = example.operations.flatMap(({ invoked }) => this.#refusals.get(invoked) ?? []);
    if (refusals.length === 0) return example;

    const prefix = openWithKey(this.key);
    const operations = example.operations.map((shown) => {
      const refusal = this.#refusals.get(shown.invoked);
      return refusal === undefined ? shown : shownOperation({ ...refusal, type: "fail" });
    });
    const because =
      refusals.length === 1 ? prefix + describeRefusal(refusals[0]!) : example.because;
    return { ...example, pattern: "wrong refusal", because, operations };
  }
}

function describeRefusal(op: Operation): string {
  const node = describeAnsweringNode(op) ?? "the database";
  if (op.f === "delete") {
    return `${node} found nothing for client ${clientOf(op)} to delete, although the key had a value all that time`;
  }
  const from = formatShort(valueRead(op));
  return `${node} refused client ${clientOf(op)}'s cas from ${from}, although the value was ${from} all that time`;
}
