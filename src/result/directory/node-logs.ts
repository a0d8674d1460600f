/** Reads what the report shows of the logs of the nodes. */

import { closeSync, lstatSync, readdirSync, readSync } from "node:fs";
import { join } from "node:path";
import { reportsFailure } from "../../../checker/run/error-reports.js";
import { hideSecrets } from "../../core/secrets.js";
import type { RunConfig } from "../../core/test-spec.js";
import type { NodeLog } from "../report/report-input.js";
import { openRegularFile } from "./run-directory.js";

/** The report shows this much of the end of a log. */
const END_BYTES = 8192;
/** No more than this is read of a log at once. */
const SEARCHED_BYTES = 64 * 2 ** 20;

/** Returns a function that finds the first failure that a node has logged since this call. */
export function followFailures(dir: string): (node: string) => string | undefined {
  const sizes = new Map(listLogs(dir).map(({ file }) => [file, lstatSync(file).size]));
  return (node) =>
    listLogs(dir, [node])
      .flatMap(({ file }) =>
        readLogFrom(file, sizes.get(file) ?? 0)
          .bytes.toString()
          .split("\n"),
      )
      .filter(reportsFailure)
      .map((line) => hideSecrets(line))[0];
}

/** Reads the latest lines that each node of a Maelstrom test wrote to standard error. */
export function readNodeLogs(
  dir: string,
  config: Pick<RunConfig, "nodes" | "database"> | null,
): readonly NodeLog[] {
  if (config?.database.logs !== "end") return [];
  return listLogs(dir, config.nodes).flatMap(({ node, file }) => {
    const log = readEnd(file, END_BYTES);
    return log.text === "" ? [] : [{ node, ...log }];
  });
}

/**
 * Lists the logs of these nodes, or by default of all nodes and helpers. Links and named pipes are
 * left out, and so is a folder that is a link.
 */
export function listLogs(
  dir: string,
  nodes?: readonly string[],
): readonly { readonly node: string; readonly file: string }[] {
  const readStatus = (path: string) => lstatSync(path, { throwIfNoEntry: false });
  if (readStatus(join(dir, "logs"))?.isDirectory() !== true) return [];

  return (nodes ?? readdirSync(join(dir, "logs")).map((name) => name.replace(/\.log$/, "")))
    .map((node) => ({ node, file: join(dir, "logs", `${node}.log`) }))
    .filter(({ file }) => readStatus(file)?.isFile() === true);
}

/** Reads up to `SEARCHED_BYTES` from an offset, or from the start if the log has become shorter. */
export function readLogFrom(file: string, offset: number): { start: number; bytes: Buffer } {
  const { fd: descriptor, bytes: size } = openRegularFile(file);
  try {
    const start = offset <= size ? offset : 0;
    const buffer = Buffer.alloc(Math.min(size - start, SEARCHED_BYTES));
    return {
      start,
      bytes: buffer.subarray(0, readSync(descriptor, buffer, 0, buffer.length, start)),
    };
  } finally {
    closeSync(descriptor);
  }
}

/** Reads up to the last `bytesMax` bytes of a file, from the start of a line. */
export function readEnd(file: string, bytesMax: number): Omit<NodeLog, "node"> {
  const { fd: descriptor, bytes: size } = openRegularFile(file);
  try {
    const buffer = Buffer.alloc(Math.min(size, bytesMax));
    readSync(descriptor, buffer, 0, buffer.length, size - buffer.length);
    const text = buffer.toString("utf8");
    const isComplete = size <= bytesMax;
    return { text: (isComplete ? text : text.slice(text.indexOf("\n") + 1)).trimEnd(), isComplete };
  } finally {
    closeSync(descriptor);
  }
}
