/**
 * Recounts the figures of a run from `history.jsonl`, by the definitions in
 * src/docs/reference/reports.md and with plain loops. It shares no code with the measurements. Only
 * the formats of single numbers are those of the product.
 */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import {
  formatDuration,
  formatNumber,
  formatPercent,
  formatRate,
} from "../../../checker/base/text.js";
import type { RunVerdict } from "../../../checker/judge.js";
import { formatSummary } from "../../../src/cli/result-text.js";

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
  readonly result: "served" | "mismatch" | "conflict" | "timeout" | "refused";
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
  some
    .flatMap(([a, b]) => others.map(([c, d]): Range => [Math.max(a, c), Math.min(b, d)]))
    .filter(([a, b]) => a < b);

/**
 * Cuts the span wherever a range begins or ends, and keeps the pieces that are inside a range, or
 * outside all.
 */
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
    load: { clients: number; rate: number };
  };
  const unsent = runEvents("unsent").flatMap(({ value }) => value as [number, number, number][]);
  const all = events
    .filter(({ type, f }) => type === "invoke" && f !== "dump" && f !== "probe")
    .map((invocation): Call => {
      const { index, process, f, value } = invocation;
      const completion = events.slice(index + 1).find((event) => event.process === process)!;
      const [from, to, error] = [
        invocation.time / 1e6,
        completion.time / 1e6,
        completion.error?.split(":")[0] ?? "",
      ];
      const isRead =
        f === "txn" ? (value as string[][]).every(([step]) => step === "r") : f === "read";
      const own = unsent.filter(([blocker]) => blocker === index);
      const longMs = ["unreachable", "not-leader", "reset", "error", "crash"].includes(error)
        ? 400
        : 200;
      const isRefused =
        error === "unreachable" && completion.error!.toLowerCase().includes("refused");
      const isTimeout =
        (to - from >= longMs && !isRefused) || ["timeout", "no-quorum", "partial"].includes(error);
      let failure: "timeout" | "mismatch" | "conflict" | "refused" = "refused";
      if (error === "mismatch" || error === "conflict") failure = error;
      else if (isTimeout) failure = "timeout";

      return {
        invocation,
        completion,
        from,
        to,
        error,
        client: Number(process) % load.clients,
        kind: isRead ? "read" : "write",
        unsent: {
          read: sum(own.map((entry) => entry[1])),
          write: sum(own.map((entry) => entry[2])),
        },
        result: completion.type === "ok" ? "served" : failure,
      };
    });
  const trials = runEvents("trial").map((begin) => {
    const next = (...names: readonly string[]) =>
      events.find(
        ({ index, phase, f }) => index > begin.index && phase === "run" && names.includes(f),
      )!;
    const until = ({ index }: Event) =>
      all.filter(({ invocation }) => begin.index < invocation.index && invocation.index < index);
    return {
      name: (begin.value as { name: string }).name,
      range: [begin.time / 1e6, next("reverted").time / 1e6] as Range,
      hasFailedOver: runEvents("keys").some(({ index, value }) => {
        const keys = value as Record<"served" | "blocked", object[]>;
        const isSeen = "successor" in keys || keys.served.some((key) => "refusedMs" in key);
        const isOwn = begin.index < index && index < next("reverted").index;
        return isOwn && isSeen && keys.blocked.length === 0;
      }),
      calls: until(next("reverted")),
      withRecovery: until(next("read-back", "trial", "final")),
    };
  });
  const calls = trials.flatMap((trial) => trial.calls);
  const faults = events
    .filter(({ phase }) => phase === "begin")
    .map(({ fault: id, f, time }) => {
      const end = events.find(({ phase, fault }) => phase === "end" && fault === id)!;
      return { id: id!, f, range: [time / 1e6, end.time / 1e6] as Range };
    });
  // For the end of each fault that took nodes away, this has the time at which they came back.
  const returns = new Map(
    runEvents("back").map(({ value, time }) => [
      faults.find(({ id }) => id === (value as { fault: string }).fault)!.range[1],
      time / 1e6,
    ]),
  );
  const { nodes } = runEvents("start")[0]!.value as { nodes: string[] };
  const listAbsences = (least: number) =>
    runEvents("away").flatMap(({ value, time }): Range[] => {
      const away = value as { fault: string; nodes: string[] };
      const { range } = faults.find(({ id }) => id === away.fault)!;
      return away.nodes.length >= least ? [[time / 1e6, returns.get(range[1])!]] : [];
    });
  const ready = Math.min(
    ...calls
      .filter(({ kind, result }) => kind === "write" && result === "served")
      .map(({ to }) => to),
  );
  const span: Range = [
    faults.every(({ range }) => ready < range[0]) ? ready : calls[0]!.from,
    trials.at(-1)!.range[1],
  ];
  const periods = common(
    trials.map(({ range }) => range),
    [span],
  );
  return {
    hasLeader: events.some(({ f, value }) => f === "leader" && value !== null),
    load,
    all,
    calls,
    measured: new Set(calls.filter(({ from }) => from >= span[0])),
    trials,
    periods,
    span,
    faults,
    returns,
    absences: listAbsences(1),
    blackouts: listAbsences(nodes.length),
    slow: recountSlowServices(
      events,
      all,
      faults.map(({ range }) => range),
    ),
  };
}

/** Each request that failed after a fault, before any of its kind was served at its node. */
function recountSlowServices(
  events: readonly Event[],
  calls: readonly Call[],
  faults: readonly Range[],
) {
  const valueOf = (name: string) => events.find(({ f }) => f === name)!.value;
  const { serving } = valueOf("start") as { serving: string[] };
  const { services } = valueOf("baseline") as { services: { node: string; kind: string }[] };
  const isInRecovery = (index: number): boolean =>
    events
      .slice(0, index)
      .findLast(({ f }) => ["trial", "reverted", "read-back", "final"].includes(f))?.f ===
    "reverted";
  const probes = events
    .filter(({ f, type }) => f === "probe" && type !== "invoke")
    .flatMap(({ value, process, node, error = "", time }) => {
      const { kind, route } = value as { kind: string; route: string };
      const sent = events.findIndex((event) => event.process === process);
      const probe = { kind, node: node!, error, ms: time / 1e6 };
      return route === "routed" && isInRecovery(sent) ? [probe] : [];
    });
  const requests = [
    ...[...services.map((one) => ({ ...one, error: "", ms: -1 })), ...probes].map((one) => ({
      ...one,
      isWrite: one.kind !== "read",
    })),
    ...calls
      .filter(({ result }) => result !== "mismatch" && result !== "conflict")
      .flatMap(({ invocation: { f, value }, completion: { node }, from, error, kind }) => {
        const steps = f === "txn" ? (value as string[][]).map(([step]) => step!) : [f];
        const names =
          f === "write" && value === null
            ? ["delete"]
            : steps.map((step) => ({ r: "read", w: "write" })[step] ?? step);
        return names.map((name) => ({
          node,
          kind: name,
          error,
          ms: from,
          isWrite: kind === "write",
        }));
      }),
  ];
  const served = requests.filter(({ error }) => error === "");
  const [before, ...calm] = pieces([-1, Infinity], faults, false);

  const slow = calm.flatMap(([fromMs, nextMs]) =>
    requests
      .filter(({ error, ms }) => error !== "" && fromMs <= ms && ms < nextMs)
      .flatMap(({ node: asked, kind, isWrite, ms }) => {
        const ofKind = served.filter((one) => one.kind === kind);
        const nodes = serving.filter((name) =>
          ofKind.some((one) => one.node === name && one.ms < before![1]),
        );
        const node = nodes.length > 1 ? nodes.find((name) => name === asked) : null;
        const isBack = ofKind.some(
          (one) => (node ?? one.node) === one.node && fromMs <= one.ms && one.ms < ms,
        );
        return node === undefined || isBack ? [] : { node, kind, isWrite, fromMs, toMs: ms };
      }),
  );
  return slow.sort((a, b) => b.toMs - b.fromMs - (a.toMs - a.fromMs));
}

type Run = ReturnType<typeof readRun>;

/** Of one trial. */
function findGaps({ span }: Run, kind: Kind, calls: readonly Call[], held: readonly Call[] = []) {
  const own = calls.filter((call) => call.kind === kind && call.result !== "mismatch");
  const waiting = [
    ...own,
    ...held,
    ...calls.filter((call) => call.kind !== kind && call.unsent[kind] > 0),
  ];
  const successes = own.filter(({ result }) => result === "served").map(({ to }) => to);
  const bounds = [
    -1,
    ...successes.sort((a, b) => a - b),
    Math.max(0, ...waiting.map(({ to }) => to)),
  ];
  return bounds.slice(1).flatMap((next, i) => {
    const previous = bounds[i]!;
    const from = Math.max(
      span[0],
      previous,
      Math.min(...waiting.filter(({ to }) => to > previous).map((call) => call.from)),
    );
    const hasFailure = own.some(
      ({ result, to }) => result !== "served" && previous < to && to <= next,
    );
    return from < next
      ? { range: [from, next] as Range, hasFailure, isOpen: i === successes.length }
      : [];
  });
}

/** Of one trial. */
function findOutages(run: Run, kind: Kind, calls: readonly Call[], stallMs: number): Range[] {
  const own = calls.filter(
    (call) => call.kind === kind && call.result !== "mismatch" && call.result !== "conflict",
  );
  const held = calls.filter(
    (call) => call.kind === kind && !own.includes(call) && took(call) >= stallMs,
  );
  const asked = [...own, ...held];
  const gapsOf = (some: readonly Call[]) =>
    findGaps(
      { ...run, span: [0, 0] },
      kind,
      some.filter((call) => !held.includes(call)),
      held.filter((call) => some.includes(call)),
    );
  const atNode = (node: string | undefined, some = asked) =>
    some.filter(({ completion }) => completion.node === node);
  const nodes = distinct(own.map(({ completion }) => completion.node));
  const stalls = nodes
    .flatMap((node) => gapsOf(atNode(node)))
    .filter((gap) => !gap.isOpen && length([gap.range]) >= stallMs);
  const outages: Range[] = [];
  let stalledUntil = 0;
  for (const { range, hasFailure, isOpen } of gapsOf(asked)) {
    const end = range[1];
    const isBlackout = common([range], run.blackouts).length > 0;
    if (!isBlackout && !hasFailure && length([range]) < stallMs) continue;
    const listServing = (until: number) =>
      nodes.filter((node) => {
        const ends = (isServed: boolean) =>
          atNode(node, own).flatMap(({ result, to }) =>
            (result === "served") === isServed ? to : [],
          );
        const lastSuccess = Math.max(-1, ...ends(true).filter((to) => isOpen || to < end));
        return (
          lastSuccess >= stalledUntil && !ends(false).some((to) => lastSuccess < to && to <= until)
        );
      });
    const serving = listServing(end);
    const wasAsked = listServing(range[0])
      .flatMap((node) => atNode(node))
      .some(({ from, to }) => from < end && to > range[0]);
    const wasIdle = !run.hasLeader && serving.length > 0 && !wasAsked;
    const ending = own.find(({ result, to }) => result === "served" && to === end)?.completion.node;
    const wasKeptWaiting = stalls.some((stall) => stall.range[1] === end);
    const hasStalled =
      !isOpen &&
      length([range]) >= stallMs &&
      !wasIdle &&
      (wasKeptWaiting || !serving.includes(ending));
    if (hasStalled) stalledUntil = end;
    if (hasStalled || isBlackout || (hasFailure && serving.length === 0)) outages.push(range);
  }
  const conflicts = calls.filter((call) => call.kind === kind && call.result === "conflict");
  const livelocks = findGaps(run, kind, [...own, ...conflicts])
    .map(({ range }) => range)
    .filter(([from, until]) => {
      const times = conflicts.map(({ to }) => to).filter((to) => from < to && to <= until);
      return Math.max(...times) - Math.min(...times) >= stallMs;
    });
  const others = outages.filter((range) => common([range], livelocks).length === 0);
  return common(
    [...others, ...livelocks].sort(([a], [b]) => a - b),
    [[run.span[0], Infinity]],
  );
}

const longest = (ranges: readonly Range[]): number | null =>
  ranges.length === 0 ? null : Math.max(...ranges.map(([from, to]) => to - from));

function recountLatency(calls: readonly Call[]) {
  const timed = calls.filter(({ result }) => result === "served" || result === "timeout");
  if (timed.length === 0) return null;
  const values = timed.flatMap((call) =>
    Array.from({ length: call.result === "served" ? 1 : 1 + call.unsent[call.kind] }, () =>
      took(call),
    ),
  );
  const at = (percent: number, needed: number) => {
    const ms = rank(values, percent);
    const isLowerBound = timed.some((call) => call.result === "timeout" && took(call) <= ms);
    return { ms, isLowerBound, hasFewSamples: timed.length < needed };
  };
  const mean = { ...at(100, 10), ms: sum(values) / values.length };
  return {
    samples: timed.length,
    p50: at(50, 10),
    p95: at(95, 20),
    p99: at(99, 100),
    max: at(100, 10),
    mean,
  };
}

const toTimes = ([fromMs, toMs]: Range) => ({ fromMs, toMs });

function recountKind(run: Run, kind: Kind) {
  const { span, load, trials } = run;
  const calls = run.calls.filter((call) => call.kind === kind);
  const timeOf = (some: readonly Call[]) =>
    recountLatency(some.filter((call) => call.kind === kind && run.measured.has(call)));
  const gapsOf = (isIn: (call: Call) => boolean, some = trials) =>
    some.flatMap(({ withRecovery }) => findGaps(run, kind, withRecovery.filter(isIn)));
  const rangesOf = (some: ReturnType<typeof gapsOf>) => some.map(({ range }) => range);
  const gaps = gapsOf(() => true);
  const unsentOf = (some: readonly Call[]) =>
    sum(some.map((call) => (run.measured.has(call) ? call.unsent[kind] : 0)));
  const cut = (isInside: boolean) =>
    common(
      pieces(
        span,
        run.faults.map(({ range }) => range),
        isInside,
      ),
      run.periods,
    );
  const faulty = cut(true);
  const served = calls.filter(({ result }) => result === "served");
  const calm = served.filter((call) => !touches({ ...call, to: call.from }, faulty));
  const usual = (calm.length > 0 ? calm : served).map(took);
  const stallMs = Math.max(200, usual.length === 0 ? 0 : 10 * rank(usual, 50));
  const outagesOf = (isIn: (call: Call) => boolean, some = trials) =>
    some.flatMap(({ withRecovery }) => findOutages(run, kind, withRecovery.filter(isIn), stallMs));
  const outages = outagesOf(() => true);
  const serviceOf = (some: readonly Call[], down: readonly Range[], periods: readonly Range[]) =>
    some.some((call) => call.kind === kind)
      ? {
          availability: 1 - length(common(down, periods)) / length(periods),
          longestOutageMs: longest(down) ?? 0,
        }
      : { availability: null, longestOutageMs: null };
  const recountPeriods = (
    periods: readonly Range[],
    isIn: (call: Call) => boolean,
    clip = (ranges: readonly Range[]): readonly Range[] => common(ranges, periods),
  ) => {
    if (periods.length === 0) return null;
    const some = calls.filter(isIn);
    const count = (type: string): number =>
      some.filter(({ completion }) => completion.type === type).length;
    const done = calls.filter(
      ({ completion, to }) =>
        completion.type === "ok" && periods.some(([a, b]) => a <= to && to <= b),
    );
    return {
      durationMs: length(periods),
      ok: count("ok"),
      fail: count("fail"),
      info: count("info"),
      rejected: some.filter(({ error }) => error === "mismatch" || error === "conflict").length,
      unsent: unsentOf(run.calls.filter(isIn)),
      throughput: (1000 * done.length) / length(periods),
      latency: timeOf(some),
      ...serviceOf(some, clip(outages), periods),
    };
  };
  const recountPlaces = (
    placeOf: (call: Call) => string | undefined,
    some = trials,
    counts: (call: Call) => boolean = () => true,
    periods = run.periods,
  ) => {
    const involved = some
      .flatMap(({ withRecovery }) => withRecovery)
      .filter((call) => call.kind === kind || call.unsent[kind] > 0);
    return distinct(involved.flatMap((call) => placeOf(call) ?? []))
      .sort()
      .map((name) => {
        const own = involved.filter((call) => placeOf(call) === name && counts(call));
        const down = outagesOf((call) => placeOf(call) === name, some);
        return { name, ...serviceOf(own, down, periods), latency: timeOf(own) };
      });
  };
  const nodeOf = ({ completion }: Call) => completion.node;
  const width = length([span]) / 60;
  const figures = {
    ...recountPeriods(
      run.periods,
      () => true,
      (ranges) => ranges,
    )!,
    duringFaults: recountPeriods(faulty, (call) => touches(call, faulty)),
    outsideFaults:
      faulty.length === 0 ? null : recountPeriods(cut(false), (call) => !touches(call, faulty)),
    totalOutageMs: length(outages),
    outages: outages.filter((range) => length([range]) >= length([span]) / 100).map(toTimes),
    trials: trials.map((trial) => {
      const own = common(faulty, [trial.range]);
      const counts = (call: Call): boolean => own.length === 0 || touches(call, own);
      const periods = own.length > 0 ? own : common(run.periods, [trial.range]);
      const down = outagesOf(() => true, [trial]);
      return {
        name: trial.name,
        ...serviceOf(trial.withRecovery.filter(counts), down, periods),
        hasStopped:
          !trial.hasFailedOver &&
          [...own, ...common(run.absences, [trial.range])].some(([a, b]) =>
            down.some(([from, to]) => from < (a + b) / 2 && to >= (run.returns.get(b) ?? b)),
          ),
        nodes: recountPlaces(nodeOf, [trial], counts, periods),
      };
    }),
    nodes: recountPlaces(nodeOf),
    windows: Array.from({ length: 60 }, (_, i) => ({
      ...toTimes([span[0] + i * width, span[0] + (i + 1) * width]),
      latency: timeOf(calls.filter(({ from }) => Math.floor((from - span[0]) / width) === i)),
    })).filter(({ latency }) => latency !== null),
  };
  const ofClients = Array.from({ length: load.clients }, (_, id) =>
    gapsOf(({ client }) => client === id),
  ).flat();
  const impacts = run.faults.map(({ range: [begin, end] }) => {
    const overlapping = (some: typeof gaps) =>
      some.filter(({ range: [from, to] }) => from <= end && begin < to);
    const own = overlapping(gaps);
    if (own.length === 0) return null;
    const next =
      run.faults.find(({ range }) => range[0] >= end && range[0] > begin)?.range[0] ?? Infinity;
    const served = Math.max(
      end,
      ...run.slow.flatMap((one) =>
        one.fromMs === end && one.isWrite === (kind === "write") ? one.toMs : [],
      ),
      ...rangesOf([...own, ...overlapping(ofClients).filter(({ isOpen }) => !isOpen)]).map(
        ([, to]) => to,
      ),
    );
    const outageMs =
      longest(
        common(
          outages.filter(([from, to]) => from <= end && begin < to),
          [[begin, next]],
        ),
      ) ?? 0;
    const [disturbed] = pieces(
      [end, served],
      run.faults.map(({ range }) => range),
      true,
    );
    return disturbed === undefined
      ? { outageMs, recoveryMs: own.some(({ isOpen }) => isOpen) ? null : served - end }
      : { outageMs, recoveryMs: disturbed[0] - end, isCut: true };
  });
  return { figures, impacts };
}

/** Only for distinct values, where each read has one write. */
function recountStaleness({ all, calls }: Run) {
  const done = (call: Call): number =>
    call.completion.type === "ok" ? call.completion.index : Number.POSITIVE_INFINITY;
  const written = ({ invocation: { f, value } }: Call): unknown =>
    f === "cas" ? (value as unknown[])[1] : value;
  const returned = ({ completion: { f, value } }: Call): unknown =>
    f === "cas" ? (value as unknown[])[0] : value;
  const reads = all.filter(({ completion: { type, f } }) => type === "ok" && f !== "write");
  const writes = all.filter(
    ({ kind, completion }) => kind === "write" && completion.type !== "fail",
  );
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
    const newer = ofKey.filter(
      ({ invocation }) => invocation.index > (source === undefined ? -1 : seen.get(source)!),
    );
    if (newer.some((write) => done(write) < read.invocation.index)) counts.stale++;
    else if (
      calls.includes(read) &&
      newer.some((write) => seen.get(write)! < read.invocation.index)
    ) {
      counts.inversions++;
    }
    if (!calls.includes(read)) counts.reads--;
  }
  return counts;
}

/** The counts of the scorecard, for registers with distinct values and without compare-and-set. */
export function recountScores(history: string) {
  const events = history
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as Event);
  const run = readRun(events);
  const { reads, stale } = recountStaleness(run);
  const succeeded = (calls: readonly Call[], kind: Kind): readonly Call[] =>
    calls.filter((call) => call.kind === kind && call.result === "served");

  const dumps = events.filter(({ f, type }) => f === "dump" && type === "ok");
  const replicas = [...new Map(dumps.map(({ node, value }) => [node, value])).values()] as {
    readonly [key: string]: readonly unknown[] | undefined;
  }[];

  // A write is lost if every value that a replica has at the end was written before it began.
  const isLost = ({ invocation: { key, index } }: Call): boolean =>
    run.all.every(
      ({ kind, invocation, completion }) =>
        kind === "read" ||
        invocation.key !== key ||
        !replicas.some((held) => (held[key!] ?? [null]).includes(invocation.value)) ||
        (completion.type !== "info" && completion.index < index),
    );

  const writes = succeeded(run.all, "write");
  const damaged = writes.filter(isLost).map(({ invocation }) => invocation.key);
  const kept = writes.filter(
    ({ invocation: { key, value } }) =>
      !damaged.includes(key) && replicas.some((held) => (held[key!] ?? [null]).includes(value)),
  );
  return {
    stale: { count: stale, total: reads, ofClients: succeeded(run.calls, "read").length },
    lost: {
      count: writes.filter(isLost).length,
      total:
        writes.filter(isLost).length + new Set(kept.map(({ invocation }) => invocation.key)).size,
    },
  };
}

/** Sums in another order differ in their last digits. */
const approximately = (value: unknown): unknown => {
  if (typeof value === "number") return expect.closeTo(value, 6);
  if (Array.isArray(value)) return value.map(approximately);
  return typeof value === "object" && value !== null
    ? Object.fromEntries(
        Object.entries(value).map(([name, member]) => [name, approximately(member)]),
      )
    : value;
};

const squeeze = (text: string): string => text.replace(/\s+/g, " ");
const show = (value: number | null, format: (value: number) => string): string =>
  value === null ? "not measured" : format(value);
const showLatency = (latency: ReturnType<typeof recountLatency>): string[] =>
  (["p50", "p95", "p99", "max"] as const).map((name) => {
    if (latency === null) return "not measured";
    const { ms, isLowerBound, hasFewSamples } = latency[name];
    return `${isLowerBound ? "> " : ""}${formatDuration(ms)}${hasFewSamples ? "*" : ""}`;
  });

/** For each row of the table of trials: the outages of reads and writes, and the time to recover. */
function readLastCells(body: string): readonly (readonly string[])[] {
  const [section = ""] = /<section id="trials".*?<\/section>/s.exec(body) ?? [];
  const rows = section.replace(/<small>.*?<\/small>/g, "").split('<th scope="row">');
  return rows
    .slice(1)
    .map((row) =>
      [...row.matchAll(/<td data-label="[^"]*">(.*?)<\/td>/g)]
        .slice(-3)
        .map(([, cell]) => cell!.replace("&gt;", ">").replace("&lt;", "<")),
    );
}

/** A trial with more faults than its row can draw is followed by a row for each. */
function recountTrialRows(run: Run, kinds: Record<Kind, ReturnType<typeof recountKind>>) {
  const showOutage = (all: readonly (number | null | undefined)[]): string => {
    const ms = Math.max(...all.map((one) => one ?? -1));
    if (ms === -1) return "not measured";
    return ms === 0 ? "none" : formatDuration(ms);
  };
  const showRecovery = (faults: readonly number[]): string => {
    if (faults.length === 0) return "";
    const impacts = faults.flatMap((i) => KINDS.flatMap((kind) => kinds[kind].impacts[i] ?? []));
    if (impacts.some(({ recoveryMs }) => recoveryMs === null)) return "not recovered";

    const ms = Math.max(...impacts.map(({ recoveryMs }) => recoveryMs!));
    const isCut = impacts.some((impact) => impact.isCut === true);
    if (impacts.length === 0 || (isCut && ms === 0)) return "not measured";
    return `${isCut ? "> " : ""}${formatDuration(ms)}`;
  };

  const names = distinct(run.trials.map(({ name }) => name));
  const faults = [...run.faults.keys()];
  const trialOf = (i: number) =>
    run.trials.findLast(({ range }) => range[0] <= run.faults[i]!.range[0])!;
  return names.flatMap((name) => {
    const own = faults.filter((i) => trialOf(i).name === name);
    const showKind = (kind: Kind): string =>
      showOutage(
        kinds[kind].figures.trials.map((one) => (one.name === name ? one.longestOutageMs : null)),
      );
    return [
      [...KINDS.map(showKind), showRecovery(own)],
      ...(own.length > (names.length === 1 ? 1 : 2) ? own : []).map((i) => [
        ...KINDS.map((kind) => showOutage([kinds[kind].impacts[i]?.outageMs])),
        showRecovery([i]),
      ]),
    ];
  });
}

/**
 * Compares with `verdict.json`, the terminal's summary and the report. Returns what the run had,
 * such as "outage".
 */
export function recountFigures(dir: string): readonly string[] {
  const read = (name: string): string => readFileSync(join(dir, name), "utf8");
  const run = readRun(
    read("history.jsonl")
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line) as Event),
  );
  const verdict = JSON.parse(read("verdict.json")) as RunVerdict;
  const detailsOf = (name: string): unknown =>
    verdict.verdicts.find(({ checker }) => checker === name)?.details;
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
      // Of services that were equally slow, any may be named.
      slowest: run.slow[0] && {
        ...(detailsOf("statistics") as { slowest: object }).slowest,
        fromMs: run.slow[0].fromMs,
        toMs: run.slow[0].toMs,
      },
      lateMs: 0,
      errors: Object.fromEntries(
        errors.map((name) => [name, errors.filter((error) => error === name).length]),
      ),
    }),
  );

  // Every operation that was due was sent or counted, except for those that still waited at the
  // end.
  const { rate, clients } = run.load;
  for (const { range, calls } of run.trials) {
    const missing =
      (rate * length([range])) / 1000 -
      sum(calls.map(({ unsent }) => 1 + unsent.read + unsent.write));
    // The times are floating-point numbers, so exactly -1 may come out a little lower.
    expect(missing, dir).toBeGreaterThanOrEqual(-1 - 1e-9);
    expect(missing, dir).toBeLessThanOrEqual(Math.max(rate / 10, clients) + 1);
  }

  const judged = { verdict, config: null, violations: [], table: null };
  const verbose = formatSummary(judged, { colour: false, columns: 100 }, true);
  const terminal = squeeze(verbose).replaceAll(/(Reads|Writes): /g, "$1 ");
  const body = read("report.html").replace(/<(script|style)[^]*?<\/\1>/g, "");
  const page = squeeze(
    body
      .replace(/<[^>]*>/g, " ")
      .replace(/&gt;|&#62;/g, ">")
      .replace(/&lt;|&#60;/g, "<"),
  );
  const expectRow = (...cells: readonly string[]): void =>
    expect(page, dir).toContain(squeeze(` ${cells.join(" ")} `));
  const found: string[] = [];
  for (const kind of KINDS) {
    const { figures } = kinds[kind];
    const name = kind === "read" ? "Reads" : "Writes";
    const { ok, fail, rejected, info, unsent, throughput, latency, availability, longestOutageMs } =
      figures;
    const others = Object.entries({ rejected, failed: fail - rejected, unknown: info });
    const counts = others
      .map(([what, count]) => (count === 0 ? "" : `, ${formatNumber(count)} ${what}`))
      .join("");
    const [p50, , p99] = showLatency(latency);
    const speed = latency === null ? "latency not measured" : `p50 ${p50}, p99 ${p99}`;
    const line = `${formatNumber(ok)} ok (${formatRate(throughput)})${counts}; ${speed}`;
    const downMs = figures.totalOutageMs;
    const service =
      longestOutageMs === 0 ? "always available" : `unavailable for ${formatDuration(downMs)}`;
    const allUnsent = kinds.read.figures.unsent + kinds.write.figures.unsent;
    expect(terminal.toLowerCase(), dir).toContain(squeeze(`${kind}s ${line}`));
    // The heading of a plot says what is normal.
    const calm = figures.duringFaults && figures.outsideFaults;
    const normal = calm ?? figures;
    const [usual, , slow] = showLatency(normal.latency);
    expectRow(
      name,
      calm ? "outside faults:" : "",
      `${formatRate(normal.throughput)};`,
      normal.latency === null ? "latency not measured" : `p50 ${usual}, p99 ${slow}`,
    );
    for (const text of [terminal, page]) {
      expect(text.toLowerCase().replace("reads and writes were", `${kind}s were`), dir).toContain(
        squeeze(`${kind}s were ${service}`),
      );
      if (allUnsent > 1) {
        expect(text, dir).toContain(` ${formatNumber(allUnsent)} operations found no free client`);
      }
    }
    for (const [period, one] of [
      ["", figures],
      ["during faults", figures.duringFaults],
      ["outside faults", figures.outsideFaults],
    ] as const) {
      if (one === null) continue;
      const times = [
        show(one.availability, formatPercent),
        show(one.longestOutageMs, formatDuration),
      ];
      expectRow(name, period, ...times, ...showLatency(one.latency), formatRate(one.throughput));
    }
    for (const place of figures.nodes.length > 1 ? figures.nodes : []) {
      expectRow(
        `${name}, ${place.name}`,
        show(place.availability, formatPercent),
        show(place.longestOutageMs, formatDuration),
        ...showLatency(place.latency),
      );
    }
    const facts = {
      outage: figures.outages.length > 0,
      "partial outage":
        availability === 1 && figures.nodes.some((node) => node.longestOutageMs !== 0),
      "several trials": figures.trials.length > 1,
      unsent: unsent > 0,
      timeout: latency?.max.isLowerBound,
    };
    found.push(...Object.entries(facts).flatMap(([fact, holds]) => (holds === true ? fact : [])));
  }
  expect(readLastCells(body), dir).toEqual(recountTrialRows(run, kinds));
  if (read("config.json").includes('"name": "unique-register"')) {
    const staleness = recountStaleness(run);
    expect(detailsOf("fresh"), dir).toMatchObject(staleness);
    found.push(...(["stale", "inversions"] as const).filter((name) => staleness[name] > 0));
  }
  return distinct([...found, ...run.calls.map(({ result }) => result)]);
}
