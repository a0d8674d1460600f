/**
 * `tests.json` of a result, from which the history of its tests is made, and `removed.jsonl`, which has the
 * same for the results that were removed.
 */

import {
  appendFileSync,
  closeSync,
  constants,
  existsSync,
  fstatSync,
  ftruncateSync,
  openSync,
  readdirSync,
} from "node:fs";
import { basename, join } from "node:path";
import { uniqBy } from "es-toolkit";
import * as z from "zod";
import { parseJson } from "../../../checker/base/json.js";
import type { RunVerdict } from "../../../checker/judge.js";
import { FORMAT } from "../../core/format.js";
import type { RunConfig } from "../../core/test-spec.js";
import { describeSubject, formatSubject } from "../diagnosis/describe.js";
import { findReached } from "../diagnosis/outline.js";
import type { Diagnosis } from "../diagnosis/violations.js";
import { listLatencies, type ResultFacts, resultFactsSchema } from "../report/test-history.js";
import { writeFileAtomically } from "./create-run.js";
import { REMOVED_FILE, RUN_FILES } from "./files.js";
import { parseRunFile } from "./run-directory.js";

const lineSchema = resultFactsSchema.extend({ format: z.literal(FORMAT) });

const formatLine = (facts: ResultFacts): string =>
  `${JSON.stringify({ format: FORMAT, ...facts })}\n`;

/** Single runs are of the same test if only their seeds and their lengths differ. */
export function describeRun(
  config: RunConfig,
  verdict: RunVerdict,
  violations: Diagnosis["violations"],
): Omit<ResultFacts, "id"> {
  const { startedAt, commit, workload, nemesis } = config;
  const subject = describeSubject(config);
  const name = [
    `${workload.name} on ${formatSubject({ ...subject, version: null })}`,
    ...subject.settings,
    nemesis.faults.length === 0 ? "no faults" : nemesis.faults.join(", "),
  ].join(" · ");
  const test = {
    name,
    status: verdict.status,
    defects: [...new Set(violations.map(({ violation }) => violation.signature))].map(
      (signature) => ({ name: signature, isKnown: false }),
    ),
    failoversMs: findReached([verdict])?.takeoversMs ?? [],
    latencies: listLatencies(verdict),
  };
  return { startedAt, commit, tests: [test] };
}

export const writeResultFacts = (dir: string, facts: Omit<ResultFacts, "id">): void =>
  writeFileAtomically(join(dir, RUN_FILES.tests), formatLine({ id: basename(dir), ...facts }));

/** Lines that are invalid are left out. */
function readLines(dir: string, name: "tests" | "removed"): readonly ResultFacts[] {
  const read = parseRunFile(dir, name, (text) => ({
    ok: true,
    value: text.split("\n").flatMap((line) => lineSchema.safeParse(parseJson(line)).data ?? []),
  }));
  return read.ok ? read.value : [];
}

/** Returns null for a result that has not ended, a sweep, and a result of an earlier release. */
export function readResultFacts(dir: string): ResultFacts | null {
  const [facts] = readLines(dir, "tests");
  return facts === undefined ? null : { ...facts, id: basename(dir) };
}

/** Reads the facts of all results that are or were in the directory of all runs. */
export function listResultFacts(out: string): readonly ResultFacts[] {
  const folders = existsSync(out)
    ? readdirSync(out, { withFileTypes: true }).filter((entry) => entry.isDirectory())
    : [];
  const present = folders.flatMap(({ name }) => readResultFacts(join(out, name)) ?? []);
  return uniqBy(
    [...present, ...readLines(out, "removed")],
    ({ id, startedAt }) => `${id} ${startedAt}`,
  );
}

/** Keeps the facts of a result that is about to be removed. */
export function keepResultFacts(out: string, facts: ResultFacts): void {
  const { O_APPEND, O_CREAT, O_NOFOLLOW, O_NONBLOCK, O_WRONLY } = constants;
  const descriptor = openSync(
    join(out, REMOVED_FILE),
    O_WRONLY | O_APPEND | O_CREAT | O_NOFOLLOW | O_NONBLOCK,
  );
  const { size } = fstatSync(descriptor);
  try {
    appendFileSync(descriptor, formatLine(facts));
  } catch (error) {
    // Half a line would spoil the next one too.
    ftruncateSync(descriptor, size);
    throw error;
  } finally {
    closeSync(descriptor);
  }
}
