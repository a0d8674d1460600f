/**
 * Checks files that are too large for memory, if they contain registers with distinct values. The file is read once, and a
 * second time to explain a violation.
 */

import type { ReadOptions, ReadResult } from "../../checker/history/reader.js";
import type { LinearizabilityDetails } from "../../checker/linearizability/details.js";
import { RegisterStream } from "../../checker/linearizability/stream.js";
import type { Verdict } from "../../checker/verdict.js";
import { readHistoryFile } from "./history-file.js";

export type Streamed =
  | {
      readonly kind: "verdict";
      readonly verdict: Verdict<LinearizabilityDetails>;
      readonly read: ReadResult & { ok: true };
    }
  /** Not a history for this check: it must be read as a whole. */
  | { readonly kind: "declined"; readonly because: string }
  | { readonly kind: "problems"; readonly read: ReadResult & { ok: false } };

export async function checkStream(path: string, options: ReadOptions = {}): Promise<Streamed> {
  const stream = new RegisterStream();
  const read = await readHistoryFile(path, { ...options, observer: stream });
  if (!read.ok) return { kind: "problems", read };
  // These need the operations themselves.
  if (read.doubts.some((doubt) => doubt.refuses || "strict" in doubt))
    return { kind: "declined", because: "it needs a mapping" };
  const answer = stream.finish();
  if (answer.kind === "declined") return answer;
  // Whether such a history is a pass depends on more than linearizability.
  if (answer.kind === "valid" && answer.isVacuous)
    return { kind: "declined", because: "no read or no write succeeded" };
  if (answer.kind === "valid" && read.history.run !== undefined)
    return { kind: "declined", because: "it is the history of a run" };
  if (answer.kind === "valid") return { kind: "verdict", verdict: answer.verdict, read };
  await readHistoryFile(path, { ...options, observer: answer.focus });
  const verdict = answer.focus.finish();
  const readsUnwritten = verdict.details.counterexamples.some(
    ({ pattern }) => pattern === "value never written" || pattern === "read from the future",
  );
  return readsUnwritten
    ? {
        kind: "declined",
        because: "a value that was read before any write of it may be an initial one, or the text of a number",
      }
    : { kind: "verdict", verdict, read };
}
