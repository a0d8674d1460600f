/** Audits the verdict, the scorecard and the properties in the table of trials. */

import type { Score } from "../../src/result/diagnosis/scorecard.js";
import {
  isRoundedFrom,
  type Output,
  parseCount,
  parseDuration,
  type Statements,
  state,
} from "./output.js";
import {
  breaksWorkload,
  countKeptWrites,
  findLosses,
  hasRegisters,
  isLinearizable,
  isRead,
  listDiverged,
  listStaleReads,
} from "./recount.js";
import { contains, type Request, type Trial, type Truth } from "./truth.js";

export function* auditScorecard(truth: Truth, { status, because, scorecard }: Output): Statements {
  if (truth.scenario.isCorrect) {
    yield state("verdict: correct store", status !== "invalid", { because });
  }
  if (status === "valid") {
    const unmet = scorecard.filter((row) => row.isExpected && row.status !== "valid");
    yield state("verdict: pass", unmet.length === 0 && !breaksWorkload(truth), { unmet });
  }

  for (const row of scorecard.filter((one) => one.status !== "unknown")) {
    const { name, answer } = row;
    if (truth.scenario.isCorrect) {
      yield state("scorecard: correct store", row.status === "valid", row);
    }

    if (name === "stale reads") {
      yield* auditStaleReads(truth, row);
    } else if (name === "lost writes") {
      yield* auditLosses(truth, { place: "scorecard", text: answer, trials: truth.trials });
      if (row.total !== undefined && hasRegisters(truth)) {
        const kept = countKeptWrites(truth);
        yield state("scorecard: writes read back", row.total <= row.count! + kept, { row, kept });
      }
    } else if (name === "converges") {
      const diverged = truth.snapshots.map((snapshot) => listDiverged(snapshot, truth));
      const isTrue = answer === "yes" ? diverged.at(-1)?.length === 0 : diverged.flat().length > 0;
      yield state(`scorecard: converges, ${answer}`, isTrue, { diverged });
    } else if (name === "linearizable" && hasRegisters(truth)) {
      const holds = isLinearizable(truth.requests);
      if (holds !== null) {
        yield state(`scorecard: linearizable, ${answer}`, holds === (answer === "yes"), row);
      }
    } else if (breaksWorkload(truth)) {
      yield state("scorecard: broken workload", answer === "no", row);
    }
  }
}

function* auditStaleReads(truth: Truth, row: Score): Statements {
  const stale = listStaleReads(truth);
  yield state("scorecard: stale reads", parseCount(row.answer) === stale.length, {
    row,
    stale: stale.length,
  });

  const saidMs = parseDuration(row.detail, "up to");
  const ageMs = Math.max(...stale.map((read) => read.ageMs));
  if (saidMs !== null) {
    yield state("scorecard: age of stale reads", isRoundedFrom(saidMs, ageMs), { row, ageMs });
  }

  const isLoad = ({ from }: Request) => truth.trials.some(({ load }) => contains(load, from));
  const reads = truth.requests.filter(isRead).filter(isLoad).length;
  yield state("scorecard: number of reads", row.total === reads, { row, reads });

  const percent = (100 * stale.filter(isLoad).length) / reads;
  const said = /([\d.]+)\s%/.exec(row.detail);
  if (said !== null) {
    const isTrue = Math.abs(Number(said[1]) - percent) < 0.051;
    yield state("scorecard: share of stale reads", isTrue, { row, reads, percent });
  }
}

/** A cell, and the trials that it is about. */
interface Cell {
  readonly place: "scorecard" | "table";
  readonly text: string;
  readonly trials: readonly Trial[];
}

const covers = ({ trials }: Cell, index: number): boolean =>
  trials.some((trial) => contains(trial, index));

/** A lost write counts for the trial that acknowledged it. */
function* auditLosses(truth: Truth, cell: Cell): Statements {
  const said = parseCount(cell.text);
  const losses = findLosses(truth);
  if (said === null || losses === null) return;

  const least = losses.certain.filter(({ to }) => covers(cell, to)).length;
  const most = losses.possible.filter(({ to }) => covers(cell, to)).length;
  const kind = `${cell.place}: lost writes, ${said === 0 ? "none" : "some"}`;
  yield state(kind, least <= said && said <= most, {
    trial: cell.trials[0]?.name,
    said,
    least,
    most,
  });
}

export function* auditTable(truth: Truth, { table }: Output): Statements {
  if (table === null) return;

  for (const { name: trial, cells } of table.rows) {
    const trials = truth.trials.filter(({ name }) => name === trial);
    for (const [i, { text, status }] of cells.entries()) {
      if (status === "unknown") continue;

      const column = table.columns[i]!.name;
      if (truth.scenario.isCorrect) {
        yield state("table: correct store", status === "valid", { trial, column, text });
      }
      yield* auditCell(truth, column, { place: "table", text, trials });
    }
  }
}

function* auditCell(truth: Truth, column: string, cell: Cell): Statements {
  const { text, trials } = cell;
  const said = { trial: trials[0]!.name, text };
  const requests = truth.requests.filter(({ from }) => covers(cell, from));

  if (column === "lost writes") {
    yield* auditLosses(truth, cell);
  } else if (column === "stale reads" && hasRegisters(truth) && parseCount(text) !== null) {
    const stale = listStaleReads(truth).filter(({ from }) => covers(cell, from)).length;
    yield state("table: stale reads", parseCount(text) === stale, { ...said, stale });
  } else if (column === "replicas agree") {
    const diverged = truth.snapshots
      .filter(({ at }) => covers(cell, at))
      .map((snapshot) => listDiverged(snapshot, truth));
    // A trial answers for the keys that it wrote, and not for the damage of earlier trials.
    const isOwn = (key: string) =>
      !hasRegisters(truth) || requests.some((one) => one.isWrite && one.key === key);
    const isTrue =
      text === "yes" ? diverged.at(-1)?.some(isOwn) === false : diverged.flat().length > 0;
    yield state(`table: replicas agree, ${text}`, isTrue, { ...said, diverged });
  } else if (column === "linearizable" && hasRegisters(truth)) {
    const holdsUntil = (end: number) =>
      isLinearizable(truth.requests.filter(({ from }) => from < end));
    const before = holdsUntil(trials[0]!.from);
    const after = holdsUntil(trials.at(-1)!.to);
    if (before === true && after !== null) {
      yield state("table: linearizable", after === (text === "yes"), said);
    }
  }
}
