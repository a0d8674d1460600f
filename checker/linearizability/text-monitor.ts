/**
 * Decides whether the gets, puts and appends of a string are linearizable, if the result of every
 * get can be composed of the writes in only one way. The string is then a register with distinct
 * values (`distinct.ts`). An append that is part of some result becomes a cas from the text before
 * it. Any other write becomes a plain write.
 */

import { endOf, type Operation } from "../history/operation.js";
import { indexPieces, isGet, isPut, textOf } from "../model/kv.js";
import { checkDistinct } from "./distinct.js";
import { INIT, NONE } from "./register-history.js";

/**
 * Checks the operations of one key, for which `isText` must hold. For a violation, it returns
 * operations that prove it, together with the writes of their results. It returns "declined" if
 * this method does not apply, so that the general search must decide.
 */
export function checkText(
  operations: readonly Operation[],
): "valid" | "declined" | readonly Operation[] {
  if (operations.some((op) => isPut(op) && textOf(op) === "")) return "declined";
  const findPieces = indexPieces(operations);

  // Operation i needs the register to hold `from[i]`, and leaves `to[i]` in it; NONE stands for no
  // requirement or no change. The write at position i produces the value i + 1, because the value 0
  // is the initial one.
  const positions = new Map(operations.map((op, i) => [op, i]));
  const from = new Int32Array(operations.length).fill(NONE);
  const to = from.map((_, i) => (isGet(operations[i]!) ? NONE : i + 1));

  // Split each text into the writes that it consists of. `readers` has the first get of each write.
  const readers = new Int32Array(operations.length).fill(NONE);
  const valueOfText = new Map<string, number>();
  for (const [i, get] of operations.entries()) {
    if (!isGet(get)) continue;

    const text = textOf(get);
    let value = valueOfText.get(text) ?? INIT;
    if (value === INIT) {
      const pieces = findPieces(text);
      // A text that the writes cannot produce is a violation by itself.
      if (text !== "" && !pieces.some(({ end }) => end === text.length)) return [get];

      // The split is unique if each piece has one write, and begins where the previous one ends.
      const isAmbiguous = pieces.some(
        ({ start, writes }, at) => writes.length > 1 || start !== (pieces[at - 1]?.end ?? 0),
      );
      if (isAmbiguous) return "declined";

      for (const { writes } of pieces) {
        const write = positions.get(writes[0]!)!;
        const before = isPut(writes[0]!) ? NONE : value;
        if (readers[write] === NONE) {
          readers[write] = i;
          from[write] = before;
        } else if (from[write] !== before) {
          // Two gets disagree about the text to which this write was appended.
          return [operations[readers[write]!]!, get];
        }
        value = write + 1;
      }
      valueOfText.set(text, value);
    }
    from[i] = value;
  }

  const start = Float64Array.from(operations, (op) => op.invoked);
  const end = Float64Array.from(operations, endOf);
  const answer = checkDistinct({ from, to, start, end, valueCount: operations.length + 1 });
  if (answer.kind !== "invalid") return answer.kind;

  // The get that has shown a write belongs to the proof, because it says what the write followed.
  const proof = answer.positions.flatMap((i) => (readers[i] === NONE ? [i] : [i, readers[i]!]));
  return proof.map((i) => operations[i]!);
}
