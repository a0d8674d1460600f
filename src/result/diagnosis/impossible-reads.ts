/** Finds the reads of registers whose value no write can have stored yet, on all keys of a history. Pure. */

import { sameJson } from "../../../checker/base/json.js";
import { addTo } from "../../../checker/base/lists.js";
import { formatShort } from "../../../checker/counterexample/counterexample.js";
import type { Finding } from "../../../checker/finding.js";
import {
  clientOf,
  endOf,
  type History,
  type Operation,
} from "../../../checker/history/operation.js";
import { INITIAL_ID, registersOf } from "../../../checker/history/registers.js";
import { valueRead, valueWritten } from "../../../checker/model/register.js";
import { clientPhrase, finishSentence, keyPhrase } from "../../../checker/sentence.js";

/** Lists the first such read of each key. */
export function listImpossibleReads(history: History): readonly Finding[] {
  const failed = new Map<string | null, Operation[]>();
  for (const op of history.operations) {
    if (op.type === "fail" && op.f !== "read") addTo(failed, op.key, op);
  }

  return registersOf(history)
    .filter(({ isForeign }) => !isForeign)
    .flatMap((register) => {
      const { written, writeSpans, returned, readSpans, values } = register;
      const firstWrites = new Float64Array(register.valueCount).fill(Infinity);
      for (const [i, id] of written.entries()) {
        firstWrites[id] = Math.min(firstWrites[id]!, writeSpans.start[i]!);
      }

      const at = returned.findIndex(
        (id, i) => id !== INITIAL_ID && values[id] !== null && firstWrites[id]! > readSpans.end[i]!,
      );
      if (at === -1) return [];

      const later = register.writes[written.indexOf(returned[at]!)];
      return describeRead(register.reads[at]!, later, failed.get(register.key) ?? []);
    });
}

/**
 * Gives the read the pattern that the checker of linearizability would.
 *
 * @param later the first write of its value, which began after it
 * @param failed the writes of its key that have failed
 */
function describeRead(
  read: Operation,
  later: Operation | undefined,
  failed: readonly Operation[],
): Finding {
  const value = formatShort(valueRead(read));
  const seen = [
    clientPhrase(clientOf(read)),
    read.f === "cas" ? " replaced " : " read ",
    read.key === null ? value : keyPhrase(read.key, ` = ${value}`),
  ];
  if (later !== undefined) {
    const writer = clientPhrase(clientOf(later));
    return {
      pattern: "read from the future",
      what: finishSentence([...seen, " before ", writer, `'s ${later.f} of that value began`]),
      operations: [read.invoked, later.invoked],
    };
  }

  const source = failed.findLast(
    (op) => op.invoked < endOf(read) && sameJson(valueWritten(op), valueRead(read)),
  );
  if (source === undefined) {
    const what = finishSentence([...seen, `, but ${value} was never written`]);
    return { pattern: "value never written", what, operations: [read.invoked] };
  }

  const writer = clientPhrase(clientOf(source));
  return {
    pattern: "read of a failed write",
    what: finishSentence([...seen, ", but ", writer, `'s ${source.f} of that value had failed`]),
    operations: [source.invoked, read.invoked],
  };
}
