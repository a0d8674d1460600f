/**
 * Reads the files of a run directory. People share these directories, so everything in them is
 * untrusted: only regular files of bounded size are read, links are not followed, and every value
 * is validated before anything uses it.
 */

import { closeSync, constants, fstatSync, openSync, readFileSync } from "node:fs";
import { join } from "node:path";
import * as z from "zod";
import { parseJson } from "../../../checker/base/json.js";
import { isTooDeep, TOO_DEEP } from "../../../checker/base/nesting.js";
import { errorMessage } from "../../../checker/base/text.js";
import type { RunVerdict } from "../../../checker/judge.js";
import { messageSchema, type RecordedMessage } from "../../core/message.js";
import type { ParseResult, RunConfig } from "../../core/test-spec.js";
import type { Trial } from "../../core/trial.js";
import type { TestedSystem } from "../diagnosis/describe.js";
import { checkerName, excuseSchema, validity } from "../diagnosis/result-schemas.js";
import type { Scorecard } from "../diagnosis/scorecard.js";
import { type Trace, traceSchema } from "../diagnosis/trace.js";
import type { TrialTable } from "../diagnosis/trial-table.js";
import { type Violation } from "../diagnosis/violations.js";
import { describeEarlierBaseline, EARLIER_BASELINE_FILE } from "../upgrade/reruns.js";
import { parseConfigFile, parseTrials } from "./config-file.js";
import { REMOVED_FILE, RUN_FILES, recordRunAsInput } from "./files.js";

/** The largest size that is accepted for each file. No real run reaches these sizes. */
const BYTES_MAX = {
  config: 2 ** 20,
  faults: 16 * 2 ** 20,
  verdict: 256 * 2 ** 20,
  messages: 256 * 2 ** 20,
  traces: 16 * 2 ** 20,
  requests: 64 * 2 ** 20,
  logTimes: 256 * 2 ** 20,
  programs: 2 ** 20,
  tests: 16 * 2 ** 20,
  removed: 256 * 2 ** 20,
  earlierBaseline: 16 * 2 ** 20,
} as const;

/** Identifies the history that a verdict is about, so that a changed file is noticed. */
const fingerprint = z.object({
  events: z.int().nonnegative(),
  /** The hash of the bytes of the file, in hexadecimal. */
  sha256: z.string().regex(/^[0-9a-f]{64}$/),
});

/** The content of `verdict.json`. */
export interface StoredVerdict extends RunVerdict {
  /** What was tested. */
  readonly subject?: TestedSystem;
  /** The history that was checked. */
  readonly history?: Readonly<z.output<typeof fingerprint>>;
  /** The distinct defects, the most harmful first. */
  readonly violations?: readonly Violation[];
  readonly table?: TrialTable | null;
  /** The scorecard is stored for other programs. kvtest computes it anew from the verdicts. */
  readonly scorecard?: Scorecard;
}

export function readConfig(dir: string): ParseResult<RunConfig> {
  recordRunAsInput(dir);
  return parseRunFile(dir, "config", parseConfigFile);
}

/** Reads the trials that the run has begun. They may only name nodes of the configuration. */
export function readTrials(
  dir: string,
  { nodes }: Pick<RunConfig, "nodes">,
): ParseResult<readonly Trial[]> {
  return parseRunFile(dir, "faults", (text) => {
    const json: unknown = JSON.parse(text);
    return isTooDeep(json) ? { ok: false, problems: [TOO_DEEP] } : parseTrials(json, nodes);
  });
}

/**
 * Reads `verdict.json`. Returns null if the file is missing or invalid; `kvtest check` can then
 * judge the history again.
 */
export function readVerdict(dir: string): StoredVerdict | null {
  const read = parseRunFile(dir, "verdict", (text): ParseResult<StoredVerdict> => {
    const parsed = storedVerdict.safeParse(JSON.parse(text));
    return parsed.success ? { ok: true, value: parsed.data } : { ok: false, problems: [] };
  });
  return read.ok ? read.value : null;
}

/**
 * Reads `messages.jsonl`. Returns an empty list when no messages were kept. Invalid lines are
 * ignored, since the file may have been edited.
 */
export function readMessages(dir: string): readonly RecordedMessage[] {
  const read = parseRunFile(dir, "messages", (text) => ({
    ok: true,
    value: text.split("\n").flatMap((line) => {
      const parsed = messageSchema.safeParse(parseJson(line));
      return parsed.success ? [parsed.data] : [];
    }),
  }));
  return read.ok ? read.value : [];
}

/** Reads `traces.json`. The result is empty if the run has none, or the file is invalid. */
export function readTraces(dir: string): readonly Trace[] {
  const read = parseRunFile(dir, "traces", (text) => ({
    ok: true,
    value: z.array(traceSchema).parse(JSON.parse(text)),
  }));
  return read.ok ? read.value : [];
}

/** Describes the baseline that an earlier release has left in the directory, or returns null if none has. */
export function readEarlierBaseline(dir: string): string | null {
  const read = parseRunFile(dir, "earlierBaseline", (text) => ({
    ok: true,
    value: parseJson(text),
  }));
  return read.ok ? describeEarlierBaseline(read.value) : null;
}

/** The path of the recorded history. */
export function findHistory(dir: string): ParseResult<string> {
  const file = join(dir, RUN_FILES.history);
  try {
    closeSync(openRegularFile(file).fd);
    return { ok: true, value: file };
  } catch (error) {
    return { ok: false, problems: [`${file}: ${explain(error)}`] };
  }
}

/**
 * Opens a regular file for reading. Never blocks, which opening a named pipe would do. The caller
 * closes the descriptor.
 *
 * @throws for links, pipes, devices and directories
 */
export function openRegularFile(file: string): { readonly fd: number; readonly bytes: number } {
  const fd = openSync(file, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  try {
    const status = fstatSync(fd);
    if (!status.isFile()) throw new Error("not a regular file");
    return { fd, bytes: status.size };
  } catch (error) {
    closeSync(fd);
    throw error;
  }
}

/** Applies `parser` to the content of the file. Each problem names the file. */
export function parseRunFile<T>(
  dir: string,
  name: keyof typeof BYTES_MAX,
  parser: (text: string) => ParseResult<T>,
): ParseResult<T> {
  const names = { ...RUN_FILES, earlierBaseline: EARLIER_BASELINE_FILE, removed: REMOVED_FILE };
  const file = join(dir, names[name]);
  const fail = (problem: string): ParseResult<T> => ({
    ok: false,
    problems: [`${file}: ${problem}`],
  });

  try {
    const { fd, bytes } = openRegularFile(file);
    try {
      if (bytes > BYTES_MAX[name]) {
        return fail(`${bytes} bytes (expected at most ${BYTES_MAX[name]})`);
      }

      const parsed = parser(readFileSync(fd, "utf8"));
      return parsed.ok
        ? parsed
        : { ok: false, problems: parsed.problems.map((problem) => `${file}: ${problem}`) };
    } finally {
      closeSync(fd);
    }
  } catch (error) {
    return fail(explain(error));
  }
}

function explain(error: unknown): string {
  const code = error instanceof Error && "code" in error ? error.code : null;
  if (code === "ENOENT" || code === "ENOTDIR") return "no such file";
  if (code === "ELOOP") return "is a link (expected a regular file)";
  return errorMessage(error);
}

// Whoever needs the details of a checker judges the history again.
export const storedVerdict = z.object({
  format: z.literal(1),
  status: validity,
  because: z.string(),
  expectedChecks: z.array(checkerName),
  verdicts: z.array(
    z.object({
      status: validity,
      checker: checkerName,
      because: z.string(),
      witness: z.array(z.int().nonnegative()),
      details: z.unknown().default(null),
      role: z.enum(["evidence", "limit"]).exactOptional(),
    }),
  ),
  lostWrites: z
    .object({ count: z.int().nonnegative(), possibly: z.int().nonnegative() })
    .nullable()
    .default(null),
  excuses: z.array(excuseSchema).optional(),
  history: fingerprint.exactOptional(),
}) satisfies z.ZodType<StoredVerdict>;
