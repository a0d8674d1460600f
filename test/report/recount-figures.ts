/**
 * Recounts the figures of a run from `history.jsonl`, by the definitions in checker/run/README.md and with plain loops. It
 * shares no code with the measurements. Only the formats of single numbers are those of the product.
 */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { formatDuration, formatNumber, formatPercent, formatRate } from "../../checker/base/text.js";
import type { RunVerdict } from "../../checker/judge.js";
import { formatSummary } from "../../src/cli/summary.js";

interface Event {
  readonly index: number;
  readonly time: number;
  readonly process: number | "nemesis";
  readonly type: string;
  readonly f: string;
  readonly key?: string;
  readonly value: unknown;
  readonly node?: string;
  readonly error?: string;
  readonly phase?: string;
  readonly fault?: string;
  readonly siblings?: readonly unknown[];
}

const KINDS = ["read", "write"] as const;
type Kind = (typeof KINDS)[number];
type Range = readonly [from: number, to: number];

interface Call {
  readonly invocation: Event;
  readonly completion: Event;
  readonly from: number;
  readonly to: number;
  readonly client: number;
  readonly kind: Kind;
  readonly error: string;
  readonly unsent: { read: number; write: number };
  result: "served" | "slow" | "stalled" | "mismatch" | "conflict" | "timeout" | "refused" | "start-up";
}

const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);
const distinct = <T>(values: readonly T[]): T[] => [...new Set(values)];
const length = (ranges: readonly Range[]): number => sum(ranges.map(([from, to]) => to - from));
const took = (call: Call): number => call.to - call.from;
const rank = (values: readonly number[], percent: number): number =>
  values.toSorted((a, b) => a - b)[Math.ceil((values.length * percent) / 100) - 1]!;
const touches = ({ from, to }: Call, ranges: readonly Range[]): boolean =>
  ranges.some(([a, b]) => from <= b && a <= to);
const common = (some: readonly Range[], others: readonly Range[]): Range[] =>
  some.flatMap(([a, b]) => others.map(([c, d]): Range => [Math.max(a, c), Math.min(b, d)])).filter(([a, b]) => a < b);

/** Cuts the span wherever a range begins or ends, and keeps the pieces that are inside a range, or outside all. */
function pieces(span: Range, ranges: readonly Range[], isInside: boolean): Range[] {
  const cuts = distinct([...span, ...common(ranges, [span]).flat()]).sort((a, b) => a - b);
  const kept: Range[] = [];
  for (const [i, to] of cuts.slice(1).entries()) {
    const from = cuts[i]!;
    if (ranges.some(([a, b]) => a <= from && to <= b) !== isInside) continue;
    kept.push(kept.at(-1)?.[1] === from ? [kept.pop()![0], to] : [from, to]);
  }
  return kept;
}

function readRun(events: readonly Event[]) {
  const runEvents = (f: string) => events.filter((event) => event.phase === "run" && event.f === f);
  const { load } = runEvents("start")[0]!.value as {
    load: { clients: number; timeLimitMs: number; rate: number; datacenters: string[] };
  };
  const final = runEvents("final")[0]!;
  const unsent = runEvents("unsent").flatMap(({ value }) => value as [number, number, number][]);
  const all = events
    .filter(({ type, f }) => type === "invoke" && f !== "dump")
    .map((invocation): Call => {
      const { index, process, f, value } = invocation;
      const completion = events.slice(index + 1).find((event) => event.process === process)!;
      const [from, to, error] = [invocation.time / 1e6, completion.time / 1e6, completion.error?.split(":")[0] ?? ""];
      const isRead = f === "txn" ? (value as string[][]).every(([step]) => step === "r") : f === "read";
      const own = unsent.filter(([blocker]) => blocker === index);
      const longMs = ["unreachable", "not-leader", "reset", "crash"].includes(error) ? 400 : 200;
      const isRefused = error === "unreachable" && completion.error!.toLowerCase().includes("refused");
      const isTimeout = (to - from >= longMs && !isRefused) || ["timeout", "no-quorum", "partial"].includes(error);
      const failure = error === "mismatch" || error === "conflict" ? error : isTimeout ? "timeout" : "refused";
      return {
        invocation,
        completion,
        from,
        to,
        error,
        client: Number(process) % load.clients,
        kind: isRead ? "read" : "write",
        unsent: { read: sum(own.map((entry) => entry[1])), write: sum(own.map((entry) => entry[2])) },
        result: completion.type === "ok" ? "served" : failure,
      };
    });
  const calls = all.filter(({ invocation }) => invocation.index < final.index);
  const answered = (some: readonly (Call | undefined)[]): number[] =>
    some.flatMap((call) => (call === undefined || ["timeout", "refused"].includes(call.result) ? [] : took(call)));
  const faults = events
    .filter(({ phase }) => phase === "begin")
    .map(({ fault: id, f, time }) => {
      const end = events.find(({ phase, fault }) => phase === "end" && fault === id)!;
      return { id: id!, f, range: [time / 1e6, end.time / 1e6] as Range };
    });
  const ranges = faults.map(({ range }) => range);
  const stops = faults.filter(({ f }) => ["pause", "partition", "kill"].includes(f)).map(({ range }) => range);
  const median = (some: readonly Call[]) => (answered(some).length < 3 ? null : rank(answered(some), 50));
  const calm = (some: readonly Call[]) => median(some.filter((call) => !touches(call, ranges)));
  for (const call of calls.filter((one) => answered([one])[0]! >= 200)) {
    const alike = calls.filter(({ kind }) => kind === call.kind);
    const own = alike.filter(({ client }) => client === call.client);
    const long = alike.filter((one) => answered([one])[0]! >= 200);
    const isStopped = (one: Call): boolean => {
      const [from, to] = [one.from + 0.1 * took(one), one.to - 0.1 * took(one)];
      return touches(one, stops) && answered(alike.filter((other) => from <= other.to && other.to < to)).length === 0;
    };
    const usual = Math.max(calm(alike) ?? median(alike) ?? Number.POSITIVE_INFINITY, calm(own) ?? median(own) ?? 0);
    const neighbours = answered([own[own.indexOf(call) - 1], own[own.indexOf(call) + 1]]);
    if (took(call) >= 10 * usual) call.result = neighbours.some((ms) => ms > took(call) / 2) ? "slow" : "stalled";
    if (
      isStopped(call) &&
      took(call) >= 10 * Math.max(calm(alike) ?? 0, calm(own) ?? 0) &&
      (calm(alike) !== null || long.filter(isStopped).length > long.length / 2)
    )
      call.result = "stalled";
  }
  const [first, last] = [calls[0]!.from, Math.min(calls[0]!.from + load.timeLimitMs, final.time / 1e6)];
  const ready = Math.max(
    ...KINDS.map((kind) => {
      const alike = calls.filter((call) => call.kind === kind);
      const served = alike.filter(({ result }) => ["served", "slow", "stalled"].includes(result));
      const at = Math.min(...served.map(({ to }) => to));
      const waited = alike.filter(
        ({ from, result }) => from < at && ["stalled", "timeout", "refused"].includes(result),
      );
      return served.length > 0 && waited.length > 0 ? at : first;
    }),
  );
  const isStartUp = ready - first <= Math.min(2000, (last - first) / 3) && ranges.every(([from]) => ready <= from);
  const span: Range = [isStartUp ? ready : first, last];
  for (const call of calls) if (call.from < span[0]) call.result = "start-up";
  return { load, all, calls, span, faults };
}

type Run = ReturnType<typeof readRun>;

function findOutages({ faults }: Run, calls: readonly Call[], span: Range): Range[] {
  const successes = calls.filter(({ result }) => ["served", "slow", "stalled"].includes(result)).map(({ to }) => to);
  const bounds = [Number.NEGATIVE_INFINITY, ...successes.sort((a, b) => a - b), Number.POSITIVE_INFINITY];
  const troubled = calls.filter(({ result }) => ["stalled", "conflict", "timeout", "refused"].includes(result));
  return bounds.slice(1).flatMap((next, i) => {
    const previous = bounds[i]!;
    const bad = troubled.filter(({ from, to, result }) => {
      const at = result === "stalled" ? (from + to) / 2 : from;
      return previous <= at && at < next;
    });
    if (bad.length < 20 && bad.every(({ result }) => result === "conflict")) return [];
    const [first, last] = [Math.max(previous, bad[0]!.from), Math.max(...bad.map(({ to }) => to))];
    const begins = faults
      .map(({ range }) => range[0])
      .filter((ms) => (i === 0 ? span[0] : previous) <= ms && ms <= first);
    const ends = faults.map(({ range }) => range[1]).filter((ms) => last <= ms && ms <= next);
    const from = begins.length > 0 ? Math.max(...begins) : (previous + first) / 2;
    return common([[from, ends.length > 0 ? Math.min(...ends) : (Math.min(last, next) + next) / 2]], [span]);
  });
}

function recountLatency(calls: readonly Call[]) {
  const timed = calls.filter(({ result }) => ["served", "slow", "stalled", "timeout"].includes(result));
  if (timed.length === 0) return null;
  const values = timed.flatMap((call) => {
    const count = call.result === "served" ? 1 : 1 + call.unsent[call.kind];
    return Array.from({ length: count }, (_, i) => took(call) * (call.result === "stalled" ? (count - i) / count : 1));
  });
  const at = (percent: number, needed: number) => {
    const ms = rank(values, percent);
    const isLowerBound = timed.some((call) => call.result === "timeout" && took(call) <= ms);
    return { ms, isLowerBound, hasFewSamples: timed.length < needed };
  };
  const mean = { ...at(100, 10), ms: sum(values) / values.length };
  return { samples: timed.length, p50: at(50, 10), p95: at(95, 20), p99: at(99, 100), max: at(100, 10), mean };
}

const showsService = (calls: readonly Call[]): boolean =>
  calls.some(({ result }) => result !== "mismatch" && result !== "start-up");
const toTimes = ([fromMs, toMs]: Range) => ({ fromMs, toMs });

function recountKind(run: Run, kind: Kind) {
  const { span, load } = run;
  const calls = run.calls.filter((call) => call.kind === kind);
  const gaps = findOutages(run, calls, span);
  const outages = gaps.filter(([from, to]) => to - from >= 200);
  const clients = distinct(calls.map(({ client }) => client));
  const down = new Map(
    clients.map((id) => {
      const own = findOutages(
        run,
        calls.filter(({ client }) => client === id),
        span,
      );
      return [id, pieces(span, [...own, ...outages], true)];
    }),
  );
  const available = (ids: readonly number[], periods: readonly Range[]): number =>
    1 - sum(ids.map((id) => length(common(down.get(id)!, periods)))) / ids.length / length(periods);
  const recountPeriods = (periods: readonly Range[], isIn: (call: Call) => boolean) => {
    if (periods.length === 0) return null;
    const some = calls.filter(isIn);
    const count = (type: string): number => some.filter(({ completion }) => completion.type === type).length;
    const done = calls.filter(
      ({ completion, to }) => completion.type === "ok" && periods.some(([a, b]) => a <= to && to <= b),
    );
    const isKnown = showsService(some) || common(outages, periods).length > 0;
    return {
      durationMs: length(periods),
      ok: count("ok"),
      fail: count("fail"),
      info: count("info"),
      rejected: some.filter(({ error }) => error === "mismatch" || error === "conflict").length,
      unsent: sum(
        run.calls.filter((call) => isIn(call) && call.result !== "start-up").map(({ unsent }) => unsent[kind]),
      ),
      throughput: (1000 * done.length) / length(periods),
      latency: recountLatency(some),
      availability: isKnown ? available(clients, periods) : null,
      unavailableMs: isKnown ? length(common(outages, periods)) : null,
      longestOutageMs: isKnown ? Math.max(0, ...common(gaps, periods).map(([from, to]) => to - from)) : null,
    };
  };
  const faulty = pieces(
    span,
    run.faults.map(({ range }) => range),
    true,
  );
  const width = length([span]) / 60;
  const figures = {
    ...recountPeriods([span], () => true)!,
    duringFaults: recountPeriods(faulty, (call) => touches(call, faulty)),
    outsideFaults:
      faulty.length === 0 ? null : recountPeriods(pieces(span, faulty, false), (call) => !touches(call, faulty)),
    outages: outages.map(toTimes),
    nodes: distinct(calls.map(({ completion }) => completion.node!))
      .sort()
      .flatMap((name) => {
        const own = calls.filter(({ completion }) => completion.node === name);
        return common([[own[0]!.from, Math.max(...own.map(({ to }) => to))]], [span]).map((asked) => ({
          name,
          durationMs: length([asked]),
          availability: showsService(own) ? 1 - length(findOutages(run, own, asked)) / length([asked]) : null,
          latency: recountLatency(own),
        }));
      }),
    datacenters: distinct(load.datacenters).map((name) => ({
      name,
      durationMs: length([span]),
      availability: available(
        clients.filter((id) => load.datacenters[id] === name),
        [span],
      ),
      latency: recountLatency(calls.filter(({ client }) => load.datacenters[client] === name)),
    })),
    windows: Array.from({ length: 60 }, (_, i) => ({
      ...toTimes([span[0] + i * width, span[0] + (i + 1) * width]),
      latency: recountLatency(calls.filter(({ from }) => Math.floor((from - span[0]) / width) === i)),
    })).filter(({ latency }) => latency !== null),
  };
  const impacts = run.faults.map(({ range: [begin, end] }) => {
    const overlapping = (ranges: readonly Range[]) => ranges.filter(([from, to]) => from <= end && begin < to);
    const waits = overlapping([...down.values()].flat());
    if (waits.length === 0 && !calls.some((call) => touches(call, [[begin, end]]))) return null;
    const next = run.faults.find(({ range }) => range[0] >= end && range[0] > begin)?.range[0] ?? span[1];
    const served = Math.max(0, ...waits.map(([, to]) => to));
    const recoveryMs = served >= span[1] ? null : Math.max(0, served - end);
    const outageMs = length(common(overlapping(outages), [[begin, next]]));
    const [disturbed] = pieces(
      [end, Math.max(end, served)],
      run.faults.map(({ range }) => range),
      true,
    );
    return disturbed === undefined
      ? { outageMs, recoveryMs }
      : { outageMs, recoveryMs: disturbed[0] - end, isCut: true };
  });
  return { figures, impacts };
}

/** Only for distinct values, where each read has one write. */
function recountStaleness({ all, calls }: Run) {
  const done = (call: Call): number =>
    call.completion.type === "ok" ? call.completion.index : Number.POSITIVE_INFINITY;
  const written = ({ invocation: { f, value } }: Call): unknown => (f === "cas" ? (value as unknown[])[1] : value);
  const returned = ({ completion: { f, value } }: Call): unknown => (f === "cas" ? (value as unknown[])[0] : value);
  const reads = all.filter(({ completion: { type, f } }) => type === "ok" && f !== "write");
  const writes = all.filter(({ kind, completion }) => kind === "write" && completion.type !== "fail");
  const seen = new Map(
    writes.map((write) => {
      const readers = reads.filter(
        (read) => read.invocation.key === write.invocation.key && returned(read) === written(write),
      );
      return [write, Math.min(done(write), ...readers.map(done))];
    }),
  );
  const counts = { reads: reads.length, stale: 0, inversions: 0 };
  for (const read of reads) {
    const ofKey = writes.filter(({ invocation }) => invocation.key === read.invocation.key);
    const source = ofKey.find((write) => written(write) === returned(read));
    const newer = ofKey.filter(({ invocation }) => invocation.index > (source === undefined ? -1 : seen.get(source)!));
    if (newer.some((write) => done(write) < read.invocation.index)) counts.stale++;
    else if (newer.some((write) => seen.get(write)! < read.invocation.index)) counts.inversions++;
    else if (!calls.includes(read)) counts.reads--;
  }
  return counts;
}

/** Sums in another order differ in their last digits. */
const approximately = (value: unknown): unknown =>
  typeof value === "number"
    ? expect.closeTo(value, 6)
    : Array.isArray(value)
      ? value.map(approximately)
      : typeof value === "object" && value !== null
        ? Object.fromEntries(Object.entries(value).map(([name, member]) => [name, approximately(member)]))
        : value;

const squeeze = (text: string): string => text.replace(/\s+/g, " ");
const show = (value: number | null, format: (value: number) => string): string =>
  value === null ? "not measured" : format(value);
const showLatency = (latency: ReturnType<typeof recountLatency>): string[] =>
  (["p50", "p95", "p99", "max"] as const).map((name) => {
    if (latency === null) return "not measured";
    const { ms, isLowerBound, hasFewSamples } = latency[name];
    return `${isLowerBound ? "> " : ""}${formatDuration(ms)}${hasFewSamples ? "*" : ""}`;
  });

/** Compares with `verdict.json`, the terminal's summary and the report. Returns what the run had, such as "outage". */
export function recountFigures(dir: string): readonly string[] {
  const read = (name: string): string => readFileSync(join(dir, name), "utf8");
  const run = readRun(
    read("history.jsonl")
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line) as Event),
  );
  const verdict = JSON.parse(read("verdict.json")) as RunVerdict;
  const detailsOf = (name: string): unknown => verdict.verdicts.find(({ checker }) => checker === name)?.details;
  const kinds = { read: recountKind(run, "read"), write: recountKind(run, "write") };
  const errors = run.calls.map(({ error }) => error).filter((error) => error !== "");
  expect(detailsOf("statistics"), dir).toEqual(
    approximately({
      span: toTimes(run.span),
      read: kinds.read.figures,
      write: kinds.write.figures,
      faults: run.faults.map(({ id, f, range }, i) => ({
        id,
        f,
        ...toTimes(range),
        read: kinds.read.impacts[i],
        write: kinds.write.impacts[i],
      })),
      errors: Object.fromEntries(errors.map((name) => [name, errors.filter((error) => error === name).length])),
    }),
  );

  // Every operation that was due was sent or counted, except for those that still waited at the end.
  const { rate, timeLimitMs, clients } = run.load;
  const missing = (rate * timeLimitMs) / 1000 - sum(run.calls.map(({ unsent }) => 1 + unsent.read + unsent.write));
  expect(missing, dir).toBeGreaterThanOrEqual(0);
  expect(missing, dir).toBeLessThanOrEqual(Math.max(rate / 10, clients) + 1);

  const terminal = squeeze(formatSummary(verdict, [], { colour: false, columns: 100 }));
  const body = read("report.html").replace(/<(script|style)[^]*?<\/\1>/g, "");
  const page = squeeze(
    body
      .replace(/<[^>]*>/g, " ")
      .replace(/&gt;|&#62;/g, ">")
      .replace(/&lt;|&#60;/g, "<"),
  );
  const expectRow = (...cells: readonly string[]): void => expect(page, dir).toContain(squeeze(` ${cells.join(" ")} `));
  const found: string[] = [];
  for (const kind of KINDS) {
    const { figures } = kinds[kind];
    const name = kind === "read" ? "Reads" : "Writes";
    const { ok, fail, rejected, info, unsent, throughput, latency, availability, unavailableMs, durationMs } = figures;
    const others = Object.entries({ rejected, failed: fail - rejected, unknown: info, "not sent": unsent });
    const counts = others.map(([what, count]) => (count === 0 ? "" : `, ${formatNumber(count)} ${what}`)).join("");
    const [p50, , p99] = showLatency(latency);
    const line = `${formatNumber(ok)} ok (${formatRate(throughput)})${counts}; ${latency === null ? "latency not measured" : `p50 ${p50}, p99 ${p99}`}`;
    const seconds = [unavailableMs!, durationMs].map((ms) => Number((ms / 1000).toFixed(1)));
    const service =
      availability === 1
        ? "were always available"
        : unavailableMs === 0
          ? `were available to the average client ${formatPercent(availability!)} of the time`
          : `were unavailable for ${seconds.join(" of ")} s`;
    for (const text of [terminal, page]) {
      expect(text.toLowerCase(), dir).toContain(squeeze(`${kind}s ${line}`));
      expect(text.replace("Reads and writes", name), dir).toContain(squeeze(`${name} ${service}`));
    }
    for (const [period, one] of [
      ["", figures],
      ["during faults", figures.duringFaults],
      ["outside faults", figures.outsideFaults],
    ] as const) {
      if (one === null) continue;
      const times = [
        formatDuration(one.durationMs),
        show(one.availability, formatPercent),
        show(one.longestOutageMs, formatDuration),
      ];
      const numbers = [one.ok, one.rejected, one.fail - one.rejected, one.info, one.unsent].map(formatNumber);
      expectRow(name, period, ...times, ...showLatency(one.latency), formatRate(one.throughput), ...numbers);
    }
    for (const place of [figures.nodes, figures.datacenters].filter((places) => places.length > 1).flat())
      expectRow(
        `${name}, ${place.name}`,
        formatDuration(place.durationMs),
        show(place.availability, formatPercent),
        ...showLatency(place.latency),
      );
    const facts = {
      outage: unavailableMs! > 0,
      "partial outage": unavailableMs === 0 && availability! < 1,
      unsent: unsent > 0,
      timeout: latency?.max.isLowerBound,
    };
    found.push(...Object.entries(facts).flatMap(([fact, holds]) => (holds === true ? fact : [])));
  }
  for (const [i, { id, f, range }] of run.faults.entries()) {
    const cells = KINDS.map((kind) => kinds[kind].impacts[i]!).flatMap((impact) =>
      impact === null
        ? "not measured not measured"
        : [
            formatDuration(impact.outageMs),
            impact.recoveryMs === null
              ? "not recovered"
              : impact.isCut === true && impact.recoveryMs === 0
                ? "not measured"
                : `${impact.isCut === true ? "> " : ""}${formatDuration(impact.recoveryMs)}`,
          ],
    );
    expectRow(f, id, formatDuration(range[0]), formatDuration(range[1] - range[0]), ...cells);
  }
  if (read("config.json").includes('"name": "unique-register"')) {
    const staleness = recountStaleness(run);
    expect(detailsOf("fresh"), dir).toMatchObject(staleness);
    found.push(...(["stale", "inversions"] as const).filter((name) => staleness[name] > 0));
  }
  return distinct([...found, ...run.calls.map(({ result }) => result)]);
}
