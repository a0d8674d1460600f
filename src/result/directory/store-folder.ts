/**
 * The folders in which Jepsen and Maelstrom store their tests: `store/NAME/TIME`, and the links
 * called `latest`.
 */

import { closeSync, existsSync, openSync, readSync, realpathSync, statSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { type JepsenTest, parseJepsenTest } from "../../../checker/history/jepsen.js";
import { recordInput } from "../../core/inputs.js";
import { isDirectory, RUN_FILES } from "./files.js";

/** The files that can hold a history, the most complete first. */
const HISTORIES = ["history.edn", "history.txt", "jepsen.log"].flatMap((name) => [
  name,
  `${name}.gz`,
  `${name}.zst`,
]);
/**
 * This much is read of the log and the results. Both can be huge, and name their settings early.
 */
const HEAD_BYTES = 1 << 20;

export interface StoredTest {
  readonly file: string;
  /** The other files of the folder that can hold the same history. */
  readonly otherFiles: readonly string[];
  readonly test: JepsenTest;
}

/**
 * Finds the history in the folder of a test, or in the latest test of a store. Returns null for
 * other paths. The file in the result may be missing.
 */
export function findStoredTest(path: string): StoredTest | null {
  if (!isDirectory(path) || existsSync(join(path, RUN_FILES.config))) return null;

  for (const dir of [path, join(path, "latest")]) {
    const files = HISTORIES.map((name) => join(dir, name)).filter(
      (candidate) => existsSync(candidate) && !isDirectory(candidate),
    );
    const file = files.find((candidate) => statSync(candidate).size > 0) ?? files[0];
    if (file === undefined) continue;

    const [log, results] = ["jepsen.log", "results.edn"].map((name) => readHead(join(dir, name)));
    return {
      file,
      otherFiles: files.filter((other) => other !== file),
      test: parseJepsenTest({ log, results, name: basename(dirname(realpathSync(dir))) }),
    };
  }

  return existsSync(join(path, "results.edn"))
    ? { file: join(path, "history.edn"), otherFiles: [], test: {} }
    : null;
}

/**
 * Whether an existing file is the history of one key, which Jepsen writes to `independent/KEY`. It
 * has all events of that key, with the indexes that they have in the whole history.
 */
export function isHistoryOfOneKey(path: string): boolean {
  if (!HISTORIES.includes(basename(path))) return false;
  return basename(dirname(dirname(realpathSync(path)))) === "independent";
}

/**
 * Reads the start of a file. The result is empty if the file cannot be read, since a test that
 * crashed has no results.
 */
function readHead(path: string): string {
  recordInput(path);
  try {
    const descriptor = openSync(path, "r");
    try {
      const head = Buffer.allocUnsafe(HEAD_BYTES);
      return head.toString("utf8", 0, readSync(descriptor, head));
    } finally {
      closeSync(descriptor);
    }
  } catch {
    return "";
  }
}
