/**
 * Checks a register together with its refusals: a compare-and-set that found another value, and a
 * delete that found none. Each says something about the register, as a read does.
 */

import { formatShort, shownOperation } from "../counterexample/counterexample.js";
import { addTo } from "../base/lists.js";
import { clientOf, copyOperation, type History, type Operation } from "../history/operation.js";
import { columnsOf } from "../history/operation-columns.js";
import { isMismatchError } from "../history/outcome.js";
import { FALSE } from "../history/values.js";
import type { Model } from "../model/model.js";
import { valueRead } from "../model/register.js";
import type { Counterexample } from "./details.js";
import type { KeyCheck } from "./key-check.js";
import { ObjectKey } from "./object-key.js";
import type { RegisterHistory } from "./register-history.js";

/**
 * The refusals of each key, as successful operations with the result false. An error counts only in
 * a history that kvtest recorded. In Jepsen's, `:fail` says only that an operation had no effect.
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
    const isDelete = isMismatch && op.f === "write" && op.value === null;
    if (!isDelete && !(op.f === "cas" && isAnswer)) continue;

    const f = isDelete ? "delete" : "cas";
    addTo(byKey, op.key, copyOperation(op, { f, type: "ok", result: false }));
  }
  return byKey;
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
    const byInvocation = new Map(refusals.map((op) => [op.invoked, op]));
    const others = register.operations.filter(({ invoked }) => !byInvocation.has(invoked));
    const all = [...others.map((op) => copyOperation(op)), ...refusals];

    super(
      model,
      register.key,
      all.sort((a, b) => a.invoked - b.invoked),
    );
    this.#withoutRefusals = check;
    this.#refusals = byInvocation;
  }

  override search(stepsMax: number): void {
    const first = this.#withoutRefusals;
    if (!first.isOpen) return super.search(stepsMax);

    first.search(stepsMax);
    this.steps = first.steps;
    this.reached = first.reached;
    if (first.answer !== "invalid") return;

    this.answer = "invalid";
    this.isOpen = false;
  }

  override explain(budget: Parameters<KeyCheck["explain"]>[0], history: History): Counterexample {
    if (this.#withoutRefusals.answer === "invalid") {
      return this.#withoutRefusals.explain(budget, history);
    }

    const example = super.explain(budget, history);
    const refusals = example.operations.flatMap(({ invoked }) => this.#refusals.get(invoked) ?? []);
    if (refusals.length === 0) return example;

    const prefix = this.key === null ? "" : `key ${this.key}: `;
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
  const node = op.node ?? "the database";
  if (op.f === "delete") {
    return `${node} found nothing for client ${clientOf(op)} to delete, although the key had a value all that time`;
  }
  const from = formatShort(valueRead(op));
  return `${node} refused client ${clientOf(op)}'s cas from ${from}, although the value was ${from} all that time`;
}
