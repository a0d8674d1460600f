/**
 * What Jepsen and Maelstrom record besides plain operations: the settings of a test, and the values
 * of some workloads.
 */

import { addTo, countBelow } from "../base/lists.js";
import type { Json } from "./event.js";
import { OK, type OperationTable } from "./operation-columns.js";

type StatedWorkload =
  (typeof MAELSTROM_WORKLOADS)[number][1] | "total-queue" | "set" | "set-full" | "pn-counter";

/**
 * The settings that a test of Jepsen states in its files. kvtest never reads the test's verdict.
 */
export interface JepsenTest {
  /** The workload, by its name in kvtest. */
  readonly workload?: StatedWorkload;
  /** The expected models of transactions. */
  readonly consistency?: readonly string[];
  /** The required share of successful operations, 0..1. */
  readonly availability?: number;
  /** Whether all keys are known to be empty at first. */
  readonly startsEmpty?: boolean;
}

/** Each workload by its name in Maelstrom, and by its name in kvtest. */
const MAELSTROM_WORKLOADS = [
  ["broadcast", "eventual-set"],
  ["g-set", "eventual-set"],
  ["g-counter", "eventual-counter"],
  ["pn-counter", "eventual-counter"],
  ["lin-kv", "register"],
  ["txn-list-append", "list-append"],
  ["txn-rw-register", "rw-register"],
  ["echo", "echo"],
  ["kafka", "kafka"],
  ["unique-ids", "unique-ids"],
] as const;

/**
 * Returns kvtest's name for a workload of Maelstrom. Other names are returned unchanged, and so is
 * `pn-counter`, because kvtest has a workload of that name too.
 */
export const translateWorkloadName = (name: string): string =>
  name === "pn-counter" ? name : (MAELSTROM_WORKLOADS.find(([one]) => one === name)?.[1] ?? name);

/** Identifies the workload by a member that only its checker writes to results.edn. */
const CHECKERS: readonly (readonly [workload: StatedWorkload, member: RegExp])[] = [
  ["eventual-counter", /:final-reads\s/],
  ["set-full", /:stable-count\s/],
  [
    "total-queue",
    /:duplicated-count\s[^{}]*:recovered-count\s|:recovered-count\s[^{}]*:duplicated-count\s/,
  ],
  ["set", /:recovered\s+"#\{/],
  ["pn-counter", /:reads\s+\[\[-?\d+ -?\d+ -?\d+\]/],
];

/**
 * Finds the settings of a test. `log` is the text of jepsen.log before the first operation, and
 * `results` that of results.edn. `name` is the name of the test, which is that of its folder in the
 * store. Any of them may be empty.
 */
export function parseJepsenTest({ log = "", results = "", name = "" }): JepsenTest {
  const command = /^lein run test .*--bin .*$/m.exec(log)?.[0];
  const option = (flag: string): string | undefined =>
    new RegExp(` (?:${flag})[ =](\\S+)`).exec(command ?? "")?.[1];

  const isMaelstrom = command !== undefined || /:msgs-per-op\s/.test(results);
  const workload = isMaelstrom
    ? MAELSTROM_WORKLOADS.find(([one]) => one === (option("-w|--workload") ?? name))?.[1]
    : CHECKERS.find(([, member]) => member.test(results))?.[0];

  const models =
    /^[ {]:(?:consistency-models\s+[[(]([^\])]+)|expected-consistency-model\s+(:[\w-]+))/m.exec(
      log,
    );
  const consistency =
    (models?.[1] ?? models?.[2] ?? option("--consistency-models"))?.match(/[\w-]+/g) ?? undefined;
  const availability = Number(option("--availability")?.replace("total", "1"));

  return {
    ...(workload === undefined ? {} : { workload }),
    ...(consistency === undefined ? {} : { consistency }),
    ...(availability >= 0 && availability <= 1 ? { availability } : {}),
    ...(isMaelstrom ? { startsEmpty: true } : {}),
  };
}

/**
 * Rewrites the operations of the workloads echo and kafka to those that kvtest records. Leaves all
 * others alone.
 */
export function translateWorkloads(table: OperationTable): void {
  const { names } = table.names;
  if (names.includes("echo")) unwrapEchoes(table);
  if (names.includes("send") && table.keys.names.length === 0) unwrapLogs(table);
}

/** Maelstrom records the whole reply `{type: "echo_ok", echo: X}`. This reduces it to X. */
function unwrapEchoes({ count, values, value, result }: OperationTable): void {
  const [type, echoOk, echo] = ["type", "echo_ok", "echo"].map((word) => values.code(word));
  for (let row = 0; row < count; row++) {
    const reply = new Map(result[row] === value[row] ? null : values.entriesOf(result[row]!));
    if (reply.get(type!) === echoOk) result[row] = reply.get(echo!) ?? result[row]!;
  }
}

/** The messages that one poll returned from one log. */
interface PolledLog {
  readonly log: string;
  /** The code of the list of [offset, message] pairs. */
  readonly messages: number;
  readonly offsets: readonly number[];
}

/**
 * Rewrites the operations of Maelstrom's kafka workload, which have these forms:
 *
 *     [[:send key message]]  returns  [[:send key [offset message]]]
 *     [[:poll]]              returns  [[:poll {key [[offset message] ...]}]]
 *
 * The offset at which a poll began is not recorded, so it is inferred. A client continues after its
 * previous poll. After `assign` or a failed poll, the client may begin anywhere, but it must not
 * skip a message that nobody has polled.
 */
function unwrapLogs(table: OperationTable): void {
  const { count, values, value, result, key, f, names, type, process } = table;
  const microOperation = (code: number, name: string): readonly number[] => {
    const micro = values.lengthOf(code) === 1 ? values.itemsOf(values.member(code, 0)) : [];
    return micro.length > 0 && values.value(micro[0]!) === name ? [...micro] : [];
  };

  /** What each successful poll returned, by row. */
  const polls = new Map<number, readonly PolledLog[]>();
  /** For each log, the offsets that any poll returned. */
  const polled = new Map<string, number[]>();

  // Unwrap the sends, and collect the offsets that the polls returned.
  for (let row = 0; row < count; row++) {
    const [, log, message] = microOperation(value[row]!, "send");
    if (log !== undefined && message !== undefined) {
      const [, , sent = message] = microOperation(result[row]!, "send");
      key[row] = table.numberKey(log);
      value[row] = message;
      result[row] = values.itemsOf(sent)[0] ?? result[row]!;
    }

    const [, byKey] = type[row] === OK ? microOperation(result[row]!, "poll") : [];
    if (byKey === undefined) continue;
    const parts = (values.entriesOf(byKey) ?? []).map(([name, messages]) => {
      const offsets = Array.from(values.itemsOf(messages), (pair) =>
        Number(values.value(values.itemsOf(pair)[0] ?? pair)),
      );
      for (const offset of offsets) addTo(polled, values.text(name), offset);
      return { log: values.text(name), messages, offsets };
    });
    polls.set(row, parts);
  }
  for (const offsets of polled.values()) offsets.sort((a, b) => a - b);

  // Infer the offset at which each poll began. `positions` holds, by process and log, the offset at
  // which the next poll continues.
  const positions = new Map<number, Map<string, number>>();
  for (let row = 0; row < count; row++) {
    const parts = polls.get(row);
    if (parts === undefined) {
      if (names.names[f[row]!] !== "send") positions.delete(process[row]!);
      continue;
    }

    const position = positions.get(process[row]!) ?? new Map<string, number>();
    positions.set(process[row]!, position);
    const logs = parts.flatMap(({ log, messages, offsets }): [string, Json][] => {
      const [first] = offsets;
      if (first === undefined) return [];
      const all = polled.get(log)!;
      const previousPolled = all[countBelow(all, first) - 1] ?? Math.min(first, 0) - 1;
      const from = position.get(log) ?? previousPolled + 1;
      position.set(log, offsets.at(-1)! + 1);
      return [[log, { from, messages: values.value(messages) }]];
    });
    result[row] = values.code(Object.fromEntries(logs));
  }
}
