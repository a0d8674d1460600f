/**
 * What Jepsen and Maelstrom record besides plain operations: the settings of a test, and the values
 * of some workloads.
 */

import type { OperationTable } from "./operation-columns.js";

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
    /:(duplicated|recovered)-count\s(?:(?!:\1-count\s)[^{}])*?:(?!\1)(?:duplicated|recovered)-count\s/,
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
  const command = /^lein run test (?=.*--bin ).*/m.exec(log)?.[0];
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

/** Maelstrom records the whole reply `{type: "echo_ok", echo: X}`. This reduces it to X. */
export function unwrapEchoes({ count, names, values, value, result }: OperationTable): void {
  if (!names.names.includes("echo")) return;

  const [type, echoOk, echo] = ["type", "echo_ok", "echo"].map((word) => values.code(word));
  for (let row = 0; row < count; row++) {
    const reply = new Map(result[row] === value[row] ? null : values.entriesOf(result[row]!));
    if (reply.get(type!) === echoOk) result[row] = reply.get(echo!) ?? result[row]!;
  }
}
