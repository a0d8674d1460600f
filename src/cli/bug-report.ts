/** `kvtest report --bug`: writes the report on a defect, with a script that has been tried. */

import { join } from "node:path";
import { formatCount } from "../../checker/base/text.js";
import type { GivenOptions } from "../core/option.js";
import { findScript, type ScriptResult } from "../debug/script/find-script.js";
import { inspectRun } from "../library/run.js";
import { listDistinct } from "../result/diagnosis/defects.js";
import { describeSubject, formatSubject } from "../result/diagnosis/describe.js";
import { writeBugReport } from "../result/directory/bug-reports.js";
import { writeFileAtomically } from "../result/directory/create-run.js";
import { nameScript } from "../result/directory/files.js";
import { readRequests } from "../result/directory/requests-file.js";
import { readTraces } from "../result/directory/run-directory.js";
import { addEvidence } from "../result/report/evidence.js";
import { escapeMarkdown, fence } from "../result/report/markdown.js";
import type { DefinedDatabase } from "../store/database/create-database.js";
import { EXIT, UsageError, warn } from "./exit.js";
import { planRepetition, splitLike } from "./like.js";
import { handleShutdown } from "./signals.js";
import { showStatus } from "./status.js";

export interface BugFlags {
  readonly db?: string;
  readonly forMs: number;
  readonly runs: number;
  readonly options: GivenOptions;
}

/** Prints the paths of what it has written, and resolves with the exit code. */
export async function reportBug(
  path: string,
  { db, forMs, runs, options }: BugFlags,
): Promise<number> {
  const { dir, signature } = splitLike(path);
  const run = await inspectRun(dir);
  const { config, history, violations } = run;
  const found = listDistinct(violations).find(
    ({ violation }) => (signature ?? violation.signature) === violation.signature,
  );
  if (found === undefined) {
    const names = listDistinct(violations).map(({ violation }) => violation.signature);
    const expected = names.length === 0 ? "a run that has failed" : `one of ${names.join(", ")}`;
    throw new UsageError("cannot write a bug report:", [
      `${path} is no defect (expected ${expected})`,
    ]);
  }

  const name = nameScript(found.violation.signature);
  const { database } = await planRepetition(dir, db, options);
  const shutdown = handleShutdown(() => undefined);
  let result: ScriptResult = { script: null, why: "the store is part of kvtest" };
  try {
    if ("chosen" in database) {
      const title = `${formatSubject(describeSubject(config))}: ${found.violation.title}.`;
      const plan = {
        chosen: (database as DefinedDatabase).chosen,
        nodes: config.nodes,
        timeoutMs: config.timeoutMs,
        title,
        name,
      };
      result = await findScript(
        plan,
        { defect: found, history },
        { forMs, runs, signal: shutdown.signal, onProgress: showStatus },
      );
    }
  } catch (error) {
    if (!shutdown.signal.aborted) throw error;
    warn("interrupted, so the bug report is as it was");
    return EXIT.unknown;
  } finally {
    shutdown.release();
  }

  if (result.script !== null) writeFileAtomically(join(dir, name), result.script.text);
  const reported = { dir, config, requests: readRequests(dir), traces: readTraces(dir) };
  const file = writeBugReport(reported, addEvidence(found, run), describeScript(result, name));
  const lines =
    result.script === null
      ? [`No script: ${result.why}.`, ...(result.output ?? [])]
      : [join(dir, name), describeCount(result)];
  process.stdout.write(`${[file, ...lines].join("\n")}\n`);
  return EXIT.valid;
}

const describeCount = ({
  shown,
  runs,
}: {
  readonly shown: number;
  readonly runs: number;
}): string =>
  `The script showed the defect at its first try, and then in ${shown} of ${formatCount(runs, "further run")}, each on a new cluster.`;

function describeScript(result: ScriptResult, name: string): string {
  if (result.script === null) return `There is none: ${escapeMarkdown(result.why)}.`;

  const { script, remark, output } = result;
  return [
    `${describeCount(result)} It needs Node.js 20 and the store, and exits with 1 if the defect shows. ${escapeMarkdown(remark)}`.trim(),
    fence([`$ node ${name}`, ...output]),
    `<details><summary>${escapeMarkdown(name)}</summary>`,
    fence([script.text.trimEnd()], "js"),
    "</details>",
  ].join("\n\n");
}
