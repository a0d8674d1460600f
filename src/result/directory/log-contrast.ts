/**
 * Compares the logs of clusters that failed with those of clusters that passed. A form of line that all
 * of the former have, and none of the latter, is the best hint at the cause that a black box can give.
 */

import { createHash } from "node:crypto";
import { basename } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { hideSecrets } from "../../core/secrets.js";
import type { NewLine } from "../diagnosis/trace.js";
import { LOG_INTERVAL_MS } from "../report/dated-logs.js";
import { readLogTimes } from "./log-times.js";
import { listLogs, readLogFrom } from "./node-logs.js";
import { readConfig } from "./run-directory.js";
import { findFormOfText } from "./trace.js";

/** A story has room for so many lines. */
const HINTS_MAX = 2;

/** A digest of each form of line in the logs of a run. They outlast its folder. */
export type LogForms = readonly string[];

/** @param untilMs later lines are left out, if the run has recorded their times. Default: none is. */
export const listLogForms = (dir: string, untilMs?: number): LogForms =>
  [...readForms(dir, untilMs).keys()].map(digestForm);

/** The first few lines of one run, up to a time, whose forms all `failed` runs have, and none of the `others`. */
export function listHints(
  { dir, untilMs }: { readonly dir: string; readonly untilMs?: number },
  failed: readonly LogForms[],
  others: readonly LogForms[],
): readonly NewLine[] {
  const usual = new Set(others.flat());
  const ofFailed = failed.map((forms) => new Set(forms));
  const isHint = (digest: string): boolean =>
    !usual.has(digest) && ofFailed.every((forms) => forms.has(digest));
  return [...readForms(dir, untilMs)]
    .filter(([form]) => isHint(digestForm(form)))
    .slice(0, HINTS_MAX)
    .map(([, line]) => ({ ...line, text: hideSecrets(line.text) }));
}

const digestForm = (form: string): string =>
  createHash("sha256").update(form).digest("base64url").slice(0, 6);

function readForms(dir: string, untilMs = Infinity): ReadonlyMap<string, NewLine> {
  const forms = new Map<string, NewLine>();
  // The reference store logs each request, so its lines differ wherever the walks do.
  const config = readConfig(dir);
  if (config.ok && config.value.database.logs === "none") return forms;

  const times = untilMs === Infinity ? [] : readLogTimes(dir);
  for (const { node, file } of listLogs(dir)) {
    // A line gets the time of the next measurement, which may itself be late.
    const marks = times.find((one) => one.node === node)?.marks;
    const count =
      marks && (marks.findLast(([ms]) => ms <= untilMs + 2 * LOG_INTERVAL_MS)?.[1] ?? 0);
    const lines = stripVTControlCharacters(readLogFrom(file, 0).bytes.toString()).split(
      "\n",
      count,
    );
    for (const [i, text] of lines.entries()) {
      const form = findFormOfText(text);
      const first = forms.get(form) ?? { source: `${basename(file)}:${i + 1}`, text, count: 0 };
      forms.set(form, { ...first, count: first.count + 1 });
    }
  }
  return forms;
}
