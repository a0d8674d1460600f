/**
 * The summary of a page: its verdict and what was tested, stored as data in a `<meta>` element. The
 * index of runs is made from these summaries, so the index cannot contradict a page.
 */

import * as z from "zod";
import { parseJson } from "../../../checker/base/json.js";
import { commitSchema } from "../../core/commit.js";
import { truncate } from "../diagnosis/format.js";
import { type Html, html, trusted } from "./chart/html.js";

/** The name of each kind of page in its directory. */
export const PAGE_FILES = {
  run: "report.html",
  suite: "suite.html",
  sweep: "sweep.html",
} as const;

const truncatedText = (lengthMax: number) =>
  z.string().transform((whole) => truncate(whole, lengthMax));

const pageSummary = z.object({
  kind: z.enum(["run", "suite", "sweep"]),
  /** The start time in ISO 8601. */
  startedAt: truncatedText(30),
  commit: commitSchema.optional(),
  /** Only the page of a run has one. */
  workload: truncatedText(100).optional(),
  seed: z.number().optional(),
  /** Set if the search had not ended when the page was written. */
  isUnfinished: z.literal(true).optional(),
  status: z.enum(["valid", "invalid", "unknown"]),
  title: truncatedText(150),
  because: truncatedText(300),
  /** The database, or the name of a suite. */
  tested: truncatedText(100),
  settings: truncatedText(200),
  faults: z.array(truncatedText(20)).transform((kinds): readonly string[] => kinds.slice(0, 20)),
  /** The answers of the scorecard, which only the page of a run has. */
  scorecard: z
    .array(z.object({ name: truncatedText(40), answer: truncatedText(20) }))
    .transform((rows): Readonly<typeof rows> => rows.slice(0, 10))
    .optional(),
});
export type PageSummary = Readonly<z.output<typeof pageSummary>>;

/**
 * The summary ends within this many bytes from the beginning of its page, because its texts are
 * truncated.
 */
export const SUMMARY_BYTES_MAX = 32_768;

const START = '<meta name="kvtest-summary" content="';

export const renderPageSummary = (summary: PageSummary): Html =>
  html`${trusted(START + encodeURIComponent(JSON.stringify(pageSummary.parse(summary))))}">`;

/**
 * Reads the summary from the beginning of any file. Returns null if the file has no valid summary.
 */
export function readPageSummary(head: string): PageSummary | null {
  const [encoded = ""] = head.split(START, 2)[1]?.split('"', 1) ?? [];
  try {
    return pageSummary.parse(parseJson(decodeURIComponent(encoded)));
  } catch {
    return null;
  }
}
