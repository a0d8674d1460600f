/**
 * What a page says first, as data in its head. The index of runs is made from these summaries, so
 * it cannot contradict a page.
 */

import * as z from "zod";
import { parseJson } from "../../checker/base/json.js";
import { truncate } from "../diagnosis/format.js";
import { html, type Html, trusted } from "./chart/html.js";

/** The name of each kind of page in its directory. */
export const PAGE_FILES = {
  run: "report.html",
  suite: "suite.html",
  sweep: "sweep.html",
  campaign: "campaign.html",
} as const;

const text = (lengthMax: number) => z.string().transform((whole) => truncate(whole, lengthMax));

const pageSummary = z.object({
  kind: z.enum(["run", "suite", "sweep", "campaign"]),
  /** The start time in ISO 8601. */
  startedAt: text(30),
  status: z.enum(["valid", "invalid", "unknown"]),
  title: text(150),
  because: text(300),
  /** The database, or the name of a suite. */
  tested: text(100),
  settings: text(200),
  faults: z.array(text(20)).transform((kinds): readonly string[] => kinds.slice(0, 20)),
  /** The answers of the scorecard, which only the page of a run has. */
  scorecard: z
    .array(z.object({ name: text(40), answer: text(20) }))
    .transform((rows): Readonly<typeof rows> => rows.slice(0, 10))
    .optional(),
});
export type PageSummary = Readonly<z.output<typeof pageSummary>>;

/**
 * The summary ends within so many bytes from the beginning of its page, because its texts are
 * truncated.
 */
export const SUMMARY_BYTES_MAX = 32_768;

const START = '<meta name="kvtest-summary" content="';

export const renderPageSummary = (summary: PageSummary): Html =>
  html`${trusted(START + encodeURIComponent(JSON.stringify(pageSummary.parse(summary))))}">`;

/** Reads the summary from the beginning of any file. Returns null if it has no valid one. */
export function readPageSummary(head: string): PageSummary | null {
  const [encoded = ""] = head.split(START, 2)[1]?.split('"', 1) ?? [];
  try {
    return pageSummary.parse(parseJson(decodeURIComponent(encoded)));
  } catch {
    return null;
  }
}
