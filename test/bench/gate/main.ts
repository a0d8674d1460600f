/**
 * The exam of the gate: runs it on stores with planted defects, and on their correct twins.
 *
 *     npm run bench:gate -- --seeds 1,2,3 --cores 1 --against ../other/dist --only go
 *
 * The builds take turns, because the speed of a machine changes. If the machine has more cores than a
 * gate gets, several gates run side by side, each on cores of its own.
 */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { chunk, meanBy, median } from "es-toolkit";
import { listAllowedCores } from "../../../src/search/pool/processors.js";
import { type Answer, type Gate, runGate } from "./run-gate.js";
import { listQuestions } from "./stores.js";

const allowed = listAllowedCores();
const { values: flags } = parseArgs({
  options: {
    seeds: { type: "string", default: "1" },
    cores: { type: "string", default: `${allowed.length}` },
    build: { type: "string", default: "dist" },
    against: { type: "string" },
    only: { type: "string" },
  },
});

const builds = [flags.build, ...(flags.against === undefined ? [] : [flags.against])];
const questions = listQuestions().filter(
  ({ name }) =>
    flags.only?.split(",").some((word) => [name, ...name.split("/")].includes(word)) ?? true,
);
const lanes = chunk(allowed, Number(flags.cores)).filter(
  ({ length }) => length === Number(flags.cores),
);
if (questions.length === 0) throw new Error(`--only ${flags.only} names no store and no defect`);
if (lanes.length === 0) throw new Error(`--cores ${flags.cores}: there are ${allowed.length}`);

// Each build goes first every other time.
const gates = flags.seeds
  .split(",")
  .flatMap((seed) => questions.map((question) => ({ question, seed: Number(seed) })))
  .flatMap((gate, turn) =>
    (turn % 2 === 0 ? builds : builds.toReversed()).map((one) => ({ ...gate, dist: resolve(one) })),
  );

const answers: Answer[] = [];
const waiting = gates.values();
await Promise.all(lanes.map((cores) => runLane(waiting, cores)));
console.table(
  Object.fromEntries(
    builds.map((build) => [
      build,
      summarize(answers.filter(({ dist }) => dist === resolve(build))),
    ]),
  ),
);

async function runLane(queue: Iterable<Gate>, cores: readonly number[]): Promise<void> {
  for (const gate of queue) {
    const folder = mkdtempSync(join(tmpdir(), "kvtest-bench-"));
    const answer = await runGate(gate, { folder, cores });
    answers.push(answer);

    const isWrong = answer.exitCode !== 0 && !answer.isFound;
    console.log(describeAnswer(answer), isWrong ? `see ${folder}` : "");
    if (!isWrong) rmSync(folder, { recursive: true });
  }
}

function describeAnswer(answer: Answer): string {
  const { question, dist, seed, exitCode, isFound, seconds, outages } = answer;
  return [
    `${dist} ${question.name} seed ${seed}:`,
    `${isFound ? "found" : `exit ${exitCode}`} after ${seconds.toFixed(0)} s, ${outages} outages;`,
    `processor: store ${answer.storeSeconds.toFixed(0)} s, kvtest ${answer.ownSeconds.toFixed(0)} s`,
  ].join(" ");
}

/** The figures of one build. Outages and processor times are the means of the correct stores. */
function summarize(own: readonly Answer[]): { readonly [column: string]: string | number } {
  const broken = own.filter(({ question }) => question.defect !== null);
  const correct = own.filter(({ question }) => question.defect === null);
  const whole = correct.filter(({ question }) => question.name.endsWith("/correct"));
  const needed = correct.filter((answer) => !whole.includes(answer));
  // A defect that was missed counts as the latest.
  const times = broken.map(({ isFound, seconds }) => (isFound ? seconds : Infinity));
  return {
    found: `${broken.filter(({ isFound }) => isFound).length} of ${broken.length}`,
    "median s": Math.round(median(times)),
    "correct passed": `${correct.filter(({ exitCode }) => exitCode === 0).length} of ${correct.length}`,
    outages: Math.round(meanBy(whole, ({ outages }) => outages)),
    "gate s": Math.round(meanBy(whole, ({ seconds }) => seconds)),
    "drawn %": Math.round(100 * meanBy(whole, ({ drawnShare }) => drawnShare)),
    "store CPU s": Math.round(meanBy(whole, ({ storeSeconds }) => storeSeconds)),
    "kvtest CPU s": Math.round(meanBy(whole, ({ ownSeconds }) => ownSeconds)),
    "needed CPU s": Math.round(meanBy(needed, (one) => one.storeSeconds + one.ownSeconds)),
  };
}
