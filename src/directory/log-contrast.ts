/**
 * Compares the logs of clusters that failed with those of clusters that passed. A form of line that all
 * of the former have, and none of the latter, is the best hint at the cause that a black box can give.
 */

import { basename } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { hideSecrets } from "../core/secrets.js";
import type { NewLine } from "../diagnosis/trace.js";
import { listLogs, readLogFrom } from "./node-logs.js";
import { findFormOfText, NEW_LINES_MAX } from "./trace.js";

export class LogContrast {
  readonly #passed = new Set<string>();
  /** The forms that each failed cluster has, or null before the first. */
  #failed: readonly string[] | null = null;

  /** Adds the logs of the run in `dir`. */
  add(dir: string, hasFailed: boolean): void {
    const forms = readForms(dir);
    if (hasFailed) {
      this.#failed = (this.#failed ?? [...forms.keys()]).filter((one) => forms.has(one));
    } else {
      for (const form of forms.keys()) this.#passed.add(form);
    }
  }

  /** The first few lines of a failed run that only failed runs have. There are none without a run that passed. */
  listLines(dir: string): readonly NewLine[] {
    if (this.#passed.size === 0) return [];

    return [...readForms(dir)]
      .filter(([form]) => this.#failed?.includes(form) && !this.#passed.has(form))
      .slice(0, NEW_LINES_MAX)
      .map(([, line]) => ({ ...line, text: hideSecrets(line.text) }));
  }
}

function readForms(dir: string): ReadonlyMap<string, NewLine> {
  const forms = new Map<string, NewLine>();
  for (const { file } of listLogs(dir)) {
    const lines = stripVTControlCharacters(readLogFrom(file, 0).bytes.toString()).split("\n");
    for (const [i, text] of lines.entries()) {
      const form = findFormOfText(text);
      const first = forms.get(form) ?? { source: `${basename(file)}:${i + 1}`, text, count: 0 };
      forms.set(form, { ...first, count: first.count + 1 });
    }
  }
  return forms;
}
