/**
 * Finds something to show for the violations that no operation proves: a missed limit, a lack of service,
 * and data that was changed before the first trial.
 */

import { maxBy } from "es-toolkit";
import { sameJson } from "../../../checker/base/json.js";
import type { CheckerName } from "../../../checker/checker-names.js";
import { findDetails } from "../../../checker/checks.js";
import {
  findOperation,
  type History,
  listOperationsAt,
  type Operation,
} from "../../../checker/history/operation.js";
import type { RunVerdict } from "../../../checker/judge.js";
import { valueWritten } from "../../../checker/model/register.js";
import { SERVED, TIMED_OUT, UNMEASURED } from "../../../checker/run/latency.js";
import { findPeriods } from "../../../checker/run/performance.js";
import { OPERATION_KINDS } from "../../../checker/run/performance-details.js";
import { readRunRecord } from "../../../checker/run/run-record.js";
import { classifyOperations } from "../../../checker/run/samples.js";
import { type Limit, parseExpectation } from "../../core/expectation.js";
import { toShownOperation } from "../diagnosis/format.js";
import type { IllustratedViolation } from "../diagnosis/violations.js";

export interface ShownViolation extends IllustratedViolation {
  /** The heading of its picture, unless that is a counterexample. */
  readonly caption?: string;
}

interface Judged {
  readonly history: History;
  readonly verdict: RunVerdict;
}

interface Chosen {
  readonly caption: string;
  readonly operations: readonly Operation[];
}

/** So many operations fit into a picture. */
const SHOWN_MAX = 5;

export function addEvidence(one: IllustratedViolation, judged: Judged): ShownViolation {
  const { violation, picture } = one;
  if (picture.kind !== "intervals") return one;

  const { changed = [], harmful = [] } = readRunRecord(judged.history) ?? {};
  const byChecker: { readonly [checker in CheckerName]?: typeof changed } = {
    intact: changed,
    robust: harmful,
  };
  const tried = byChecker[violation.checker] ?? [];
  if (picture.operations.length === 0 && tried.length > 0) {
    const lines = tried.flatMap(({ what, why, exchanges = [] }) => [
      `# ${what}: ${why}`,
      ...exchanges,
    ]);
    const caption = "Requests and replies before the first trial";
    return { ...one, caption, picture: { kind: "log", node: "", lines } };
  }

  const chosen = chooseOperations(one, judged);
  if (chosen === null || chosen.operations.length === 0) return one;

  const operations = chosen.operations.toSorted((a, b) => a.invoked - b.invoked);
  return {
    ...one,
    caption: chosen.caption,
    violation: {
      ...violation,
      operations: operations.map(({ invoked }) => invoked),
      time: operations.at(-1)!.invokedTime,
    },
    picture: { kind: "intervals", operations: operations.map(toShownOperation) },
  };
}

function chooseOperations({ violation }: IllustratedViolation, judged: Judged): Chosen | null {
  const { history } = judged;
  const own = violation.operations.flatMap((event) => findOperation(history, event) ?? []);
  if (violation.checker === "intact") {
    const findWrite = (read: Operation): Operation | undefined =>
      history.operations.findLast(
        ({ key, f, type, invoked }) =>
          key === read.key && f !== "read" && type === "ok" && invoked < read.invoked,
      );
    const operations = own.flatMap((read) => [findWrite(read) ?? [], read].flat());
    return { caption: "What was written, and what was read", operations };
  }
  if (own.length > 0) return null;

  const limit = parseExpectation(violation.checker);
  if (limit.kind === "limit") return chooseForLimit(limit, judged);

  const failed = history.operations.filter(({ type }) => type !== "ok");
  return violation.pattern === "no service"
    ? { caption: "The last requests that failed", operations: failed.slice(-SHOWN_MAX) }
    : null;
}

function chooseForLimit(limit: Limit, { history, verdict }: Judged): Chosen {
  const find = (events: readonly number[]): readonly Operation[] =>
    events.flatMap((event) => findOperation(history, event) ?? []);

  const { metric } = limit;
  if (metric === "stale reads" || metric === "staleness") {
    const caption = "The stalest read, and the write that it missed";
    return { caption, operations: findStalest(history, verdict) };
  }
  if (metric === "inversions") {
    const { witness = [], example = witness } =
      verdict.verdicts.find(({ checker }) => checker === "linearizable") ?? {};
    return {
      caption: "Operations that fit no order",
      operations: listOperationsAt(history, example),
    };
  }
  if (metric === "lost writes") {
    const operations = find(verdict.lostWrites?.invoked?.slice(0, SHOWN_MAX) ?? []);
    return { caption: "Writes that were lost", operations };
  }
  if (metric === "converges within") {
    const writes = history.operations.filter(({ f, type }) => f !== "read" && type === "ok");
    const caption = "The last writes before the nodes were compared";
    return { caption, operations: writes.slice(-SHOWN_MAX) };
  }
  return chooseSlow(limit, history);
}

function findStalest(history: History, { verdicts }: RunVerdict): readonly Operation[] {
  const [worst] = findDetails(verdicts, "fresh")?.worst ?? [];
  const read = worst && findOperation(history, worst.invoked);
  const missed = worst && findOperation(history, worst.overwrittenBy);
  if (!read || !missed) return [];

  const source = history.operations.findLast(
    (op) =>
      op.key === read.key &&
      op.f !== "read" &&
      op.invoked < read.invoked &&
      sameJson(valueWritten(op), read.result),
  );
  return [source ?? [], missed, read].flat();
}

/** The operations behind a figure of latency or of service. */
function chooseSlow({ metric, f, during }: Limit, history: History): Chosen {
  const { rows, result, startMs, endMs } = classifyOperations(history);
  const kind = OPERATION_KINDS.find((one) => one === f);
  const periods = during === null || metric === "recovery" ? null : findPeriods(history, during);
  const measured = (kind === undefined ? [...rows.read, ...rows.write] : rows[kind])
    .filter((row) => result[row] !== UNMEASURED)
    .filter((row) => kind !== undefined || f === null || history.operations[row]!.f === f)
    .filter(
      (row) =>
        periods?.some(({ fromMs, toMs }) => fromMs <= startMs[row]! && startMs[row]! < toMs) ??
        true,
    );
  const show = (caption: string, chosen: readonly number[]): Chosen => ({
    caption,
    operations: chosen.map((row) => history.operations[row]!),
  });

  if (metric === "outage" || metric === "availability" || metric === "recovery") {
    // Between two successes in a row, all requests have failed or waited.
    const ends = measured
      .filter((row) => result[row] === SERVED)
      .map((row) => endMs[row]!)
      .sort((a, b) => a - b);
    const gaps = [-Infinity, ...ends].map((fromMs, i) => ({ fromMs, toMs: ends[i] ?? Infinity }));
    const failed = measured.filter((row) => result[row] !== SERVED).sort((a, b) => a - b);
    const unserved = failed.filter(
      (row) => history.operations[row]!.error?.startsWith("mismatch") !== true,
    );
    const measure = ({ fromMs, toMs }: (typeof gaps)[number]): number =>
      Math.min(toMs, endMs[measured.at(-1)!]!) - Math.max(fromMs, startMs[measured[0]!]!);
    const { fromMs, toMs } = maxBy(gaps, measure)!;
    const within = unserved.filter((row) => endMs[row]! > fromMs && startMs[row]! < toMs);
    const chosen = within.length > 0 ? within : unserved;
    if (chosen.length > 0) {
      return show("Requests that were not served", [
        ...new Set([...chosen.slice(0, SHOWN_MAX - 2), ...chosen.slice(-2)]),
      ]);
    }
  }

  const took = (row: number): number => endMs[row]! - startMs[row]!;
  const timed = measured.filter((row) => result[row]! <= TIMED_OUT);
  return show(
    "The slowest operations",
    timed.sort((a, b) => took(b) - took(a)).slice(0, SHOWN_MAX),
  );
}
