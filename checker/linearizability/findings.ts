/** Turns the counterexamples to linearizability into findings. */

import { truncate } from "../base/text.js";
import { shownOperation } from "../counterexample/counterexample.js";
import { describeExcerpt, type Finding } from "../finding.js";
import { findOperation, type History } from "../history/operation.js";
import { valueRead } from "../model/register.js";
import { readRunRecord } from "../run/run-record.js";
import { findFailedWrite } from "../run/written.js";
import { joinSentences, linkOpeningKey, type Sentence } from "../sentence.js";
import type { Counterexample, ShownOperation } from "./details.js";

export function showCounterexample(example: Counterexample, history: History): Finding {
  const { pattern, key, because, longestOrder, wholeProof } = example;
  const operations = addFailedWrite(example, history);
  return {
    pattern,
    key,
    what: linkOpeningKey(because, key),
    why: joinSentences(
      pattern === "wrong refusal" ? quoteRefusal(operations, history) : [],
      wholeProof === undefined ? [] : [describeExcerpt(wholeProof)],
    ),
    operations: operations.map(({ invoked }) => invoked),
    span: wholeProof,
    picture: { kind: "intervals", operations, order: longestOrder },
  };
}

/**
 * Adds the failed write to the operations if a read returned its value. The proof needs only the
 * read, but the fault may be at the node that refused the write.
 */
function addFailedWrite({ pattern, operations }: Counterexample, history: History) {
  if (pattern !== "read of a failed write") return operations;

  const read = findOperation(history, operations.at(-1)!.invoked);
  const failed = read && findFailedWrite(read.key, valueRead(read), history);
  return failed ? [shownOperation(failed), ...operations] : operations;
}

/** The reply that kvtest took for a refusal, and what to do if it was not a refusal. */
function quoteRefusal(operations: readonly ShownOperation[], history: History): Sentence {
  const shown = operations.findLast(({ type }) => type === "fail");
  const { f, error = null } = findOperation(history, shown?.invoked ?? null) ?? {};
  if (error === null) return [];

  // `mismatch` is kvtest's name for a refusal. Only what follows it comes from the database.
  const reply = error.replace(/^mismatch(?::\s*|$)/, "");
  const quote = reply === "" ? "" : `The reply was: ${truncate(reply, 120)}.`;
  const advice = f === "cas" ? (readRunRecord(history)?.refusalAdvice ?? "") : "";
  const text = `${quote} ${advice}`.trim();
  return text === "" ? [] : [text];
}
