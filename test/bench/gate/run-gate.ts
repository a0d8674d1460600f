/** Runs one gate on some cores, and measures it. The cores must have nothing else to do. */

import { readdirSync, readFileSync } from "node:fs";
import { cpus } from "node:os";
import { basename, dirname, join } from "node:path";
import { attempt, sum, sumBy } from "es-toolkit";
import { execa } from "execa";
import { readProcess } from "../../../nemesis/host/processes.js";
import { readSuiteFile } from "../../../src/search/gate/suite-file.js";
import type { TestResult } from "../../../src/search/gate/test-result.js";
import { listTrialRecords } from "../../../src/search/record/records.js";
import { isNeeded, type TrialRecord } from "../../../src/search/record/trial.js";
import { prepareStore, type Question } from "./stores.js";

export interface Gate {
  readonly question: Question;
  /** The folder `dist` of a build. */
  readonly dist: string;
  readonly seed: number;
}

export interface Answer extends Gate {
  readonly exitCode: number | undefined;
  /** Whether it has failed on a cluster in which the planted defect has acted. */
  readonly isFound: boolean;
  readonly seconds: number;
  readonly outages: number;
  /** The share of the nodes' processor time that drawn walks have had. NaN if the build does not record it. */
  readonly drawnShare: number;
  readonly storeSeconds: number;
  /** All other processor time of the cores: that of kvtest, and of the programs that it starts. */
  readonly ownSeconds: number;
}

/** A node that is killed loses at most the processor time of such an interval from its count. */
const SAMPLE_MS = 500;

export async function runGate(
  gate: Gate,
  { folder, cores }: { readonly folder: string; readonly cores: readonly number[] },
): Promise<Answer> {
  const { question, dist, seed } = gate;
  const program = await prepareStore(question.store, folder);
  const kvtest = [process.execPath, join(dist, "src/cli/main.js")];
  const args = ["ci", "--json", "--seed", `${seed}`, ...question.flags];

  const msByNode = new Map<number, number>();
  const sampling = setInterval(() => void sampleNodes(program, folder, msByNode), SAMPLE_MS);
  const busyBeforeMs = measureBusyMs(cores);
  const { exitCode, stdout, durationMs } = await execa(
    "taskset",
    ["--cpu-list", cores.join(), ...kvtest, ...args],
    { cwd: folder, env: { BUGS: question.defect ?? "" }, reject: false },
  );
  const busyMs = measureBusyMs(cores) - busyBeforeMs;
  clearInterval(sampling);

  const { results, page }: { results: readonly TestResult[]; page: string } = JSON.parse(stdout);
  const attempts = results.flatMap((test) => test.attempts);
  const failedDirs = attempts.flatMap(({ defects }) => defects.flatMap(({ dir }) => dir ?? []));
  const trials = listTrialRecords(readSuiteFile(join(folder, dirname(page)))?.records ?? []);
  const drawn = trials.filter((trial) => !isNeeded(trial));
  const measure = ({ processorMs = 0 }: TrialRecord): number => processorMs;
  const storeMs = sum([...msByNode.values()]);
  return {
    ...gate,
    exitCode,
    isFound: failedDirs.some((dir) => hasFired(join(folder, dir))),
    seconds: durationMs / 1000,
    outages: sumBy(attempts, ({ outline }) => outline?.reached?.totals?.outages ?? 0),
    drawnShare: sumBy(drawn, measure) / sumBy(trials, measure),
    storeSeconds: storeMs / 1000,
    ownSeconds: (busyMs - storeMs) / 1000,
  };
}

const measureBusyMs = (cores: readonly number[]): number =>
  sumBy(cores, (core) => {
    const { user, nice, sys, irq } = cpus()[core]!.times;
    return user + nice + sys + irq;
  });

/** Notes the processor time of each node that runs this program with its data in this folder. */
async function sampleNodes(
  program: string,
  folder: string,
  msByNode: Map<number, number>,
): Promise<void> {
  for (const pid of readdirSync("/proc").map(Number).filter(Number.isInteger)) {
    const [, line] = attempt(() => readFileSync(`/proc/${pid}/cmdline`, "utf8"));
    const runsProgram = line?.split("\0", 2).some((word) => basename(word) === program);
    const info = runsProgram && line!.includes(`${folder}/`) ? await readProcess(pid) : null;
    if (info !== null) msByNode.set(pid, info.cpuMs);
  }
}

/** A gate has one planted defect. kvtest may hide its name in the logs, as it does other values of the environment. */
function hasFired(run: string): boolean {
  const logs = join(run, "logs");
  return readdirSync(logs).some((name) =>
    readFileSync(join(logs, name), "utf8").includes("FIRED "),
  );
}
