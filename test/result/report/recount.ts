/**
 * Checks the titles, sentences and arrows of a report against `history.jsonl`. It reads the events
 * itself and tries all operations for every claim, so it shares no code with the report or the
 * checkers.
 */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { isDeepStrictEqual as equal } from "node:util";
import { expect } from "vitest";
import type {
  IllustratedViolation,
  Picture,
  Violation,
} from "../../../src/result/diagnosis/violations.js";

interface Event {
  readonly index: number;
  readonly time: number;
  readonly process: number | "nemesis";
  readonly type: string;
  readonly f: string;
  readonly key?: string;
  readonly value: unknown;
  readonly node?: string;
  readonly phase?: string;
  readonly fault?: string;
}

type Step = readonly [f: string, key: unknown, value: unknown];

interface Call {
  readonly begin: number;
  /** Infinity if the outcome is unknown. */
  end: number;
  type: string;
  readonly client: number;
  readonly f: string;
  readonly key: string | null;
  node: string | null;
  value: unknown;
}

interface Fault {
  readonly id: string;
  readonly begin: number;
  readonly end: number;
  readonly nodes: readonly string[];
  readonly grudge: { readonly [to: string]: readonly string[] };
  readonly effective: boolean;
  readonly trial: string;
  readonly seconds: number;
}

interface Recorded {
  readonly calls: readonly Call[];
  readonly faults: readonly Fault[];
}

function readRecorded(dir: string): Recorded {
  const lines = readFileSync(join(dir, "history.jsonl"), "utf8").trim().split("\n");
  const events = lines.map((line) => JSON.parse(line) as Event);
  const start = events.find(({ phase, f }) => phase === "run" && f === "start")!;
  const { threads: clients } = (start.value as { load: { threads: number } }).load;
  const calls: Call[] = [];
  const open = new Map<number, Call>();
  for (const { index, process, type, f, key = null, value, node = null } of events) {
    if (process === "nemesis") continue;
    if (type === "invoke") {
      const client = process % clients;
      calls.push({
        begin: index,
        end: Number.POSITIVE_INFINITY,
        type: "info",
        client,
        f,
        key,
        node,
        value,
      });
      open.set(process, calls.at(-1)!);
      continue;
    }
    const call = open.get(process)!;
    Object.assign(
      call,
      { type, node: node ?? call.node },
      type !== "info" && { end: index },
      type === "ok" && { value },
    );
  }
  const faults = events
    .filter(({ phase }) => phase === "begin")
    .map(({ fault, index, time, value }) => {
      const trial = events.findLast((event) => event.f === "trial" && event.index < index)!;
      const end = events.find((event) => event.phase === "end" && event.fault === fault);
      const { nodes = [], grudge = {} } = value as Partial<Fault>;
      const { effective = true } = (end?.value ?? {}) as Partial<Fault>;
      return {
        id: fault!,
        begin: index,
        end: end?.index ?? Number.POSITIVE_INFINITY,
        nodes,
        grudge,
        effective,
        trial: (trial.value as { name: string }).name,
        seconds: time / 1e6 / 1000,
      };
    });
  return { calls, faults };
}

/** Every call as micro-operations. */
function stepsOf({ f, key, value }: Call): readonly Step[] {
  if (f === "txn") return value as readonly Step[];
  const [from, to] = f === "cas" ? (value as readonly unknown[]) : [value, value];
  return [
    ...(f === "read" || f === "cas" ? [["r", key, from] as const] : []),
    ...(f === "write" || f === "cas" ? [["w", key, to] as const] : []),
  ];
}

const readsOf = (call: Call, key: unknown): readonly unknown[] =>
  call.type === "ok"
    ? stepsOf(call).flatMap(([f, name, value]) => (f === "r" && name === key ? [value] : []))
    : [];
const writesOf = (call: Call, key: unknown): readonly unknown[] =>
  call.type === "fail"
    ? []
    : stepsOf(call).flatMap(([f, name, value]) => (f !== "r" && name === key ? [value] : []));
const shows = (result: unknown, value: unknown): boolean =>
  Array.isArray(result) ? result.includes(value) : equal(result, value);
const show = (value: unknown): string => (value === null ? "nil" : JSON.stringify(value));

const textOf = ({ what, why }: Violation): string =>
  [...what, " ", ...why]
    .map((phrase) => (typeof phrase === "string" ? phrase : phrase.text))
    .join("");

/**
 * Fails the test if the report of this run says anything that its history does not show. Returns
 * the titles.
 */
export function recountExplanations(
  dir: string,
  violations: readonly IllustratedViolation[],
): readonly string[] {
  const recorded = readRecorded(dir);
  const wrong: string[] = [];
  for (const { violation } of violations) {
    expect(readFileSync(join(dir, "report.html"), "utf8").toLowerCase()).toContain(
      `${violation.title.split("'").at(-1)}</`,
    );
  }
  for (const { violation, picture } of violations) {
    const calls = violation.operations.map(
      (index) => recorded.calls.find(({ begin }) => begin === index)!,
    );
    const check = (isTrue: boolean, claim: string): void => {
      if (!isTrue) wrong.push(`${claim} in "${violation.pattern}: ${textOf(violation)}"`);
    };
    check(!calls.includes(undefined!), "the operations");
    const found = { ...recorded, violation, picture, proof: calls, check };
    checkNames(found);
    checkPicture(found);
    if (picture.kind === "transactions") checkTransactions(found, picture);
    else checkTitle(found);
  }
  // The name of the folder has the workload, the mode and the seed.
  expect.soft(wrong, dir).toEqual([]);
  return violations.map(({ violation }) => violation.pattern);
}

interface Found extends Recorded, IllustratedViolation {
  readonly proof: readonly Call[];
  readonly check: (isTrue: boolean, claim: string) => void;
}

/** Clients, their values, and faults in the sentences. */
function checkNames({ violation, picture, proof, calls, faults, check }: Found): void {
  const text = textOf(violation);
  check(!text.includes("?"), "a hint about kvtest's own client");
  if (violation.checker === "linearizable") {
    const said = (call: Call): readonly string[] => {
      const [from, to] = call.f === "cas" ? (call.value as readonly unknown[]) : [];
      return [
        call.f === "cas"
          ? `cas from ${show(from)} to ${show(to)}`
          : `${call.f} of ${show(call.value)}`,
      ];
    };
    for (const [, client, what] of text.matchAll(
      /client (\d+)'s ((?:write|read) of \w+|cas from \w+ to \w+)/gi,
    )) {
      check(
        proof.some((call) => call.client === Number(client) && said(call).includes(what!)),
        `${client}'s ${what}`,
      );
    }
    for (const [, client, value, node] of text.matchAll(
      /client (\d+) (?:read|replaced) (?:\w+ = )?(\w+)(?: (?:from|on) (n\d+))?/gi,
    )) {
      const isIt = (call: Call): boolean =>
        readsOf(call, call.key).map(show).includes(value!) && call.node === (node ?? call.node);
      check(
        proof.some((call) => call.client === Number(client) && isIt(call)),
        `the read of client ${client}`,
      );
    }
  }
  const last = Math.max(...proof.map(({ begin }) => begin));
  const phrases = [...violation.what, " ", ...violation.why];
  for (const [i, phrase] of phrases.entries()) {
    if (typeof phrase === "string" || phrase.kind !== "fault") continue;
    const { id } = phrase;
    // What the sentence says after the name. Names of other faults may contain a full stop.
    const rest = phrases
      .slice(i + 1)
      .map((one) => (typeof one === "string" ? one : one.text))
      .join("")
      .replace(/^,? ?(.*?)\.(?: .*)?$/, "$1");
    const fault = faults.find((each) => each.id === id);
    check(fault?.effective === true, `the effect of ${id}`);
    const { begin, end, nodes, grudge, trial, seconds } = fault!;
    check(
      phrase.text.endsWith(` "${trial}"`) || phrase.text.endsWith(` at ${seconds.toFixed(3)} s`),
      `the name of ${id}`,
    );
    const [, targets = "", how] = /^\((.*?) (cut off|\w+)\)/.exec(rest) ?? [];
    for (const node of targets.match(/n\d+/g) ?? []) {
      check(
        how === "cut off" ? JSON.stringify(grudge).includes(`"${node}"`) : nodes.includes(node),
        `${node} of ${id}`,
      );
    }
    if (rest.includes("replication message")) {
      check(begin < last && last < end, `the time of ${id}`);
    }
  }
  if (picture.kind === "replicas") checkReplicas(picture, violation.key!, calls, check);
}

function checkReplicas(
  { replicas }: Extract<Picture, { kind: "replicas" }>,
  key: string,
  calls: readonly Call[],
  check: Found["check"],
): void {
  for (const { node, value } of replicas) {
    const dump = calls.findLast(
      (call) => call.f === "dump" && call.type === "ok" && call.node === node,
    )?.value;
    const held = (dump as { readonly [key: string]: readonly unknown[] })[key];
    const accepted = held === undefined ? ["nothing", "nil"] : [held.map(show).join(", ")];
    const isPart = value.includes("…") && accepted[0]!.includes(value.replaceAll("…", ""));
    check(accepted.includes(value) || isPart, `the state of ${node}`);
  }
}

/** Every bar is an operation, and the arrows of a path lead to the nodes that answered. */
function checkPicture({ violation, picture, proof, check }: Found): void {
  const path =
    picture.kind === "path"
      ? [picture.source, picture.write, picture.read].filter((op) => op !== null)
      : [];
  const bars = picture.kind === "intervals" ? picture.operations : path;
  if (bars.length > 0) {
    check(
      equal(
        bars.map(({ invoked }) => invoked),
        violation.operations,
      ),
      "the operations drawn",
    );
  }
  for (const [i, { process, node, f, key, type, value, isReadBack }] of bars.entries()) {
    const call = proof[i]!;
    if (isReadBack) {
      const [held = null] = (call.value as Record<string, unknown[]>)[key!] ?? [];
      check(equal([node, "dump", value], [call.node, call.f, held]), `the state in bar ${i}`);
      continue;
    }
    check(
      equal([process, node, f, key, type], [call.client, call.node, call.f, call.key, call.type]),
      `bar ${i}`,
    );
    if (violation.checker === "linearizable") {
      check(equal(value, call.value), `the value of bar ${i}`);
    }
  }
  if (picture.kind !== "path") return;
  const [read, ...writes] = proof.toReversed();
  check(
    writes.every(({ node }) => node === violation.delivery?.from),
    "the arrows of the writes",
  );
  check(read!.node === violation.delivery?.to, "the arrow of the read");
}

/** Whether no read from `read` on returned the value, unless it may come from another write. */
function isNeverRead(
  { calls }: Recorded,
  [key, value]: readonly unknown[],
  write: Call,
  read: Call,
): boolean {
  const again = calls.filter(
    (call) => call.begin > write.begin && writesOf(call, key).some((one) => equal(one, value)),
  );
  return calls.every(
    (call) =>
      call.begin < read.begin ||
      !readsOf(call, key).some((result) => shows(result, value)) ||
      again.some(({ begin }) => begin < call.end),
  );
}

function checkTitle(found: Found): void {
  const { violation, proof, calls, check } = found;
  const { pattern, key, checker, observed, missed } = violation;
  const sourcesOf = (read: Call): readonly Call[] =>
    calls.filter(
      (call) =>
        call !== read &&
        call.begin < read.end &&
        writesOf(call, key).some((one) => equal(one, readsOf(read, key)[0])),
    );
  const reads = proof.filter((call) => readsOf(call, key).length > 0).sort((a, b) => a.end - b.end);
  // An earlier read shows that the only write of the value had taken effect, although it was not
  // acknowledged yet.
  const wasReadBefore = (read: Call, write: Call): boolean =>
    sourcesOf(read).length === 1 &&
    reads.some((early) => early.end < write.begin && equal(early.value, read.value));
  const misses = (read: Call, write: Call): boolean =>
    write.type === "ok" &&
    writesOf(write, key).length > 0 &&
    write.end < read.begin &&
    (sourcesOf(read).every(({ end }) => end < write.begin) || wasReadBefore(read, write));
  if (checker === "converges" || (checker === "durable" && missed === null)) {
    const dumps = new Map(
      calls
        .filter(({ f, type }) => f === "dump" && type === "ok")
        .map(({ node, value }) => [node, value]),
    );
    const held = [...dumps.values()].map(
      (dump) => (dump as { readonly [key: string]: unknown })[key!] ?? null,
    );
    if (pattern === "lost write") {
      check(
        proof[0]!.type === "ok" && !held.some((all) => shows(all, writesOf(proof[0]!, key)[0])),
        "the title",
      );
    } else {
      check(
        pattern === "diverged replicas" && held.some((one) => !equal(one, held[0])),
        "the title",
      );
    }
  } else if (checker !== "linearizable" && checker !== "durable") {
    // The names of models and workloads are their verdicts, which other tests compare with slow
    // checkers.
    if (pattern === "stale read") {
      check(
        reads.some((read) => proof.some((write) => misses(read, write))),
        "the title",
      );
    }
  } else if (["stale read", "stale cas", "lost write", "split brain"].includes(pattern)) {
    check(
      reads.some((read) => proof.some((write) => misses(read, write))),
      "the title",
    );
    if (observed === null || missed === null) return;
    const [read, write] = [observed, missed].map(
      ({ operation }) => proof.find(({ begin }) => begin === operation)!,
    ) as [Call, Call];
    check(misses(read, write), "the missed write");
    const isGone = isNeverRead(found, [key, missed.value], write, read);
    if (pattern === "lost write") check(isGone, "the loss");
    else if (pattern !== "split brain") {
      check(read.f === (pattern === "stale cas" ? "cas" : "read"), "the kind of operation");
    }
  } else if (pattern === "new-old inversion" || pattern === "conflicting reads") {
    const [early, late] = reads as [Call, Call];
    check(early.end < late.begin && !equal(early.value, late.value), "the order of the reads");
    const [older, newer] = [late, early].map((read) =>
      proof.filter((call) => sourcesOf(read).includes(call)),
    ) as [Call[], Call[]];
    const isOlder = older.every(({ end }) => newer.every(({ begin }) => end < begin));
    check(isOlder === (pattern === "new-old inversion"), "the older value");
  } else if (pattern === "lost update") {
    const isRival = (cas: Call, other: Call): boolean =>
      other !== cas &&
      writesOf(other, key).length > 0 &&
      (equal(readsOf(other, key), readsOf(cas, key)) || cas.end > other.begin);
    check(
      proof.some((cas) => cas.f === "cas" && proof.some((other) => isRival(cas, other))),
      "the title",
    );
  } else if (pattern === "wrong refusal") {
    check(
      proof.some(({ f, type }) => f === "cas" && type === "fail"),
      "the title",
    );
  } else if (pattern === "no order") check(proof.length > 1, "the title");
  else {
    const isFailed = (read: Call): boolean =>
      calls.some(
        (call) =>
          call.type === "fail" &&
          writesOf({ ...call, type: "ok" }, key).includes(readsOf(read, key)[0]),
      );
    check(
      ["value never written", "read from the future", "read of a failed write"].includes(pattern),
      "a known title",
    );
    check(
      reads.some(
        (read) =>
          sourcesOf(read).length === 0 && (pattern !== "read of a failed write" || isFailed(read)),
      ),
      "the title",
    );
  }
}

function checkTransactions(
  found: Found,
  { transactions, edges }: Extract<Picture, { kind: "transactions" }>,
): void {
  const { violation, proof, check } = found;
  const named = new Map(transactions.map(({ name }, i) => [name, proof[i]!]));
  for (const { name, process, type, value } of transactions) {
    const call = named.get(name)!;
    check(
      equal([process, type, value], [call.client, call.type, call.value]),
      `transaction ${name}`,
    );
  }
  const arrows = edges.map((edge) => ({
    ...edge,
    a: named.get(edge.from)!,
    b: named.get(edge.to)!,
  }));
  for (const { kind, from, to, a, b, key, value, nextValue } of arrows) {
    const wrote = (call: Call, what: unknown): boolean =>
      writesOf({ ...call, type: "ok" }, key).includes(what);
    const holds: { readonly [kind: string]: () => boolean } = {
      realtime: () => a.end < b.begin,
      process: () => a.client === b.client && a.begin < b.begin,
      wr: () => wrote(a, value) && readsOf(b, key).some((result) => shows(result, value)),
      ww: () => wrote(a, value) && wrote(b, nextValue),
      rw: () => wrote(b, nextValue) && readsOf(a, key).some((result) => !shows(result, nextValue)),
      own: () => a === b,
      differs: () => !equal(readsOf(a, key), readsOf(b, key)),
    };
    check(holds[kind]!(), `the arrow ${kind} from ${from} to ${to}`);
  }
  const missing = arrows.filter(({ kind }) => kind === "rw");
  const stale = missing.filter(({ a, b }) => b.type === "ok" && b.end < a.begin);
  const [first] = missing;
  if (textOf(violation).includes("overlapping")) {
    check(first!.a.begin < first!.b.end && first!.b.begin < first!.a.end, "the overlap");
  }
  const isOrdered = arrows.some(({ kind }) => kind === "realtime" || kind === "process");
  const titles: { readonly [title: string]: () => boolean } = {
    "stale read": () => stale.length > 0,
    "lost write": () =>
      stale.some(
        ({ key, nextValue }) =>
          !shows(found.calls.flatMap((call) => readsOf(call, key)).at(-1), nextValue),
      ),
    "lost update": () => missing.some(({ a, key }) => writesOf(a, key).length > 0),
    "write skew": () => missing.some(({ b }) => missing.some(({ a }) => a === b)),
    "read skew": () => missing.length > 0 && !isOrdered,
    "long fork": () => missing.length > 1,
    "new-old inversion": () =>
      missing.some(({ a, b }) =>
        arrows.some((seen) => seen.kind === "wr" && seen.a === b && seen.b.end < a.begin),
      ),
    "read from the future": () => arrows.some(({ kind, a, b }) => kind === "wr" && b.end < a.begin),
    "lost append": () =>
      arrows.some(
        ({ kind, a, b, key, value, nextValue }) =>
          kind === "ww" &&
          b.end < a.begin &&
          found.calls
            .flatMap((call) => readsOf(call, key))
            .some((list) => shows(list, value) && !shows(list, nextValue)),
      ),
    "reordered transactions": () => isOrdered,
    "dependency cycle": () => arrows.length > 1,
    "dirty write": () => arrows.every(({ kind }) => kind === "ww"),
    "circular information flow": () => missing.length === 0,
    "aborted read": () => arrows.some(({ a }) => a.type === "fail"),
    "dirty update": () => arrows.some(({ a }) => a.type === "fail"),
    "intermediate read": () =>
      arrows.some(({ a, key, value }) => writesOf(a, key).at(-1) !== value),
    "inconsistent transaction": () => arrows.some(({ kind }) => kind === "own"),
    "incompatible order": () => arrows.some(({ kind }) => kind === "differs"),
  };
  check(titles[violation.pattern]?.() === true, "the title");
}
