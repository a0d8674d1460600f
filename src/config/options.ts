/** The options of a test, for the command line, YAML and programs. */

import { omit } from "es-toolkit";
import * as z from "zod";
import { invalidValue, toKebabCase } from "../../checker/base/text.js";
import type { ConsistencyName } from "../../checker/consistency/models.js";
import type { LevelName } from "../../checker/isolation/levels.js";
import type { CheckName } from "../../checker/judge.js";
import { NODE_NAME } from "../../nemesis/system.js";
import {
  choice,
  type DescribeField,
  decimal,
  defineType,
  describeByPath,
  duration,
  findOption,
  formatValue,
  type Given,
  type GivenOptions,
  type Inputs,
  integer,
  list,
  nameField,
  nameOption,
  option,
  orWord,
  SWITCH,
  text,
  toFlag,
} from "../core/option.js";
import type { TestSource } from "../core/resolved-test.js";
import { NAMED_NODES_MAX, NODES_MAX, nameNodes } from "../core/test-spec.js";
import { REFERENCE_OPTIONS } from "../store/reference/settings.js";
import { isFaultSetting } from "./faults.js";

type Limit = `${string}${"<" | ">" | "="}${string}` | `converges within ${string}`;
/** A check, a consistency model, an isolation level, or a limit such as "p99 < 50ms". */
export type Expect = CheckName | ConsistencyName | LevelName | Limit;

const PAIRS = z
  .custom<{ readonly [name: string]: unknown } | string | readonly string[]>()
  .meta({ form: "pairs" });

const NODES = defineType<number | readonly string[], readonly string[]>(
  "<n>",
  `an integer from 1 to ${NODES_MAX}`,
  (given) => {
    const count = integer({ min: 1, max: NODES_MAX }).safeParse(given).data;
    return count === undefined ? undefined : nameNodes(count);
  },
);
const NODE_NAMES = z
  .array(z.string().regex(NODE_NAME))
  .min(1)
  .max(NAMED_NODES_MAX)
  .refine((names) => new Set(names).size === names.length);

/** The options of `kvtest shell`, which a test has too. */
export const CLUSTER_OPTIONS = {
  seed: option("repeat the random choices", integer({ min: 0, max: 2 ** 32 - 1 }), {
    group: "Test:",
  }),
  set: option("setting of the database, the workload or a fault", PAIRS, {
    placeholder: "<name=value>",
    group: "Cluster:",
  }),
  nodes: option(
    "number of nodes (default: 5; --db: usually 3)",
    z.custom<z.input<typeof NODES>>().transform((given, context): readonly string[] => {
      const parsed = (Array.isArray(given) ? NODE_NAMES : NODES).safeParse(given);
      if (parsed.success) return parsed.data;
      context.addIssue(
        Array.isArray(given)
          ? "expected different names, such as n1,n2,n3"
          : parsed.error.issues[0]!.message,
      );
      return z.NEVER;
    }),
    { placeholder: "<n>", group: "Cluster:" },
  ),
  ...REFERENCE_OPTIONS,
};

export const LOAD_OPTIONS = {
  workload: option("register by default; without a name: list all", text(), {
    placeholder: "[name]",
    group: "Test:",
  }),
  timeLimit: option("how long new trials begin", duration({ min: 0.1, max: 86_400 }, "s"), {
    default: 15,
    group: "Test:",
  }),
  operations: option(
    "end before the time limit, as soon as this many operations have succeeded",
    integer({ min: 1, max: 1e9 }),
  ),
  concurrency: option("number of clients", integer({ min: 1, max: 10_000 }), {
    default: 10,
    group: "Test:",
  }),
  rate: option("rate of all clients, or max", orWord("max", decimal({ min: 0, max: 100_000 })), {
    placeholder: "<ops/s>",
    default: 500,
    group: "Test:",
  }),
  expect: option("such as causal,converges or 'p99 < 50ms'", list<Expect | readonly Expect[]>(), {
    placeholder: "<what>",
    group: "Test:",
  }),
  timeout: option(
    "how long a client waits for a reply; the default grows with delays above 200 ms",
    duration({ min: 10, max: 600_000 }, "ms"),
    { default: 1000 },
  ),
  recoveryTimeout: option(
    "how long the database may take to serve again after a trial (default: the time for a start, which is at least 30 s, plus three failovers and the longest partition)",
    duration({ min: 0.1, max: 86_400 }, "s"),
  ),
  allowUntested: option("accept runs without successful operations or effective faults", SWITCH),
};

export const NEMESIS_OPTIONS = {
  nemesis: option("partition,kill,... or all", list(), {
    placeholder: "<faults>",
    default: "none",
    group: "Faults:",
  }),
  faults: option("a schedule, a walk, or their file or run", text(), {
    placeholder: "<schedule>",
    group: "Faults:",
  }),
  trials: option(
    "a trial injects faults and waits for recovery; run those with these names, however long they take: all, a part of a name, or 'not NAME'; random: the trials of a campaign, until the time limit",
    list(),
    {
      placeholder: "<names>",
    },
  ),
};

/** Each of these options says which trials there are, so a test has at most one of them. */
export const PLAN_OPTIONS = ["faults", "trials"];

export const HOST_OPTIONS = {
  hosts: option("remote hosts, as ssh knows them, such as db-1,db-2,db-3", list(), {
    placeholder: "<names>",
  }),
  via: option(
    "opens a connection to host {}, such as 'docker exec -i {}' or 'kubectl exec -i {} --', which are untested (default: ssh {})",
    text(),
    { placeholder: "<command>" },
  ),
};

export const PLACEMENT_OPTIONS = {
  simulate: option("virtual time: fast and deterministic", SWITCH, { group: "Test:" }),
  // The network "hosts" is no choice here, because `--hosts` selects it.
  network: option(
    "proxies (one for each link, on 127.0.0.1), namespaces (a sandbox for each node; the default with --db on Linux) or direct (no network faults)",
    choice(["proxies", "namespaces", "direct"]),
    { placeholder: "<kind>" },
  ),
  dbBin: option(
    "with --db: where its programs are, before PATH; for example another version",
    text(),
    {
      placeholder: "<dir>",
    },
  ),
  dbImage: option(
    "with --db: take its programs from a container image, such as postgres:17, through podman or Docker (untested)",
    text(),
    { placeholder: "<image>" },
  ),
  endpoints: option("with --db: test a cluster that runs already", list(), {
    placeholder: "<host:port,...>",
  }),
  nodeCommand: option(
    "with --endpoints: how to kill, start, pause or resume a node, such as kill='ssh {host} pkill -9 etcd'; repeatable",
    PAIRS,
    { placeholder: "<action=command>" },
  ),
  ...HOST_OPTIONS,
};

export const TEST_OPTIONS = {
  ...LOAD_OPTIONS,
  ...NEMESIS_OPTIONS,
  ...CLUSTER_OPTIONS,
  ...PLACEMENT_OPTIONS,
};

/** On the command line, the database is an option too. */
export const DB_OPTION = {
  db: option("etcd, redis, ..., ./mydb.ts or reference", text(), {
    placeholder: "<name|file>",
    group: "Cluster:",
  }),
};

/** The options of a test in camel case: `{ nodes: 3, timeLimit: "10s", set: { wait: 1 } }`. */
export type TestOptions = Inputs<typeof TEST_OPTIONS>;

/**
 * Gives options their names in camel case; kebab case is accepted too. Reports the names that are
 * unknown or given twice.
 */
export function normalizeOptions(
  given: object,
  report: (problem: string) => void,
  describeField: DescribeField = describeByPath,
): GivenOptions {
  const options = new Map<string, unknown>();
  for (const [written, value] of Object.entries(given)) {
    if (value === undefined) continue;

    const name = findOption(TEST_OPTIONS, written);
    if (name === undefined) {
      const known = Object.keys(TEST_OPTIONS).map(nameField).join(", ");
      report(describeField([written], `unknown option (expected one of ${known})`));
    } else if (options.has(name)) {
      report(describeField([written], "is set twice"));
    } else {
      const hasPairs = name === "set" || name === "nodeCommand";
      options.set(name, hasPairs ? readPairs(name, value, report) : value);
    }
  }
  return Object.fromEntries(options);
}

/**
 * Splits a value of `--set` into its settings: "a=1,b=2" has two, and "a=1,2" has one. A value that
 * has pairs itself, as in "weights=a=3,b=1", takes the rest of the text.
 */
function splitPairs(given: string): readonly string[] {
  const parts = given.split(/, *(?=[\w.-]+=)/);
  const nested = parts.findIndex((part) => /^[\w.-]+=\w[\w.-]*=/.test(part));
  return nested < 0 ? parts : [...parts.slice(0, nested), parts.slice(nested).join()];
}

function readPairs(
  name: "set" | "nodeCommand",
  value: unknown,
  report: (problem: string) => void,
): Given {
  if (typeof value === "object" && value !== null && !Array.isArray(value)) return { ...value };

  const flag = nameOption(name);
  const texts = [value].flat().map(String);
  const pairs = new Map<string, string>();
  for (const pair of name === "set" ? texts.flatMap(splitPairs) : texts) {
    const [, key, own] = /^\s*([\w.-]+)=(.*)$/s.exec(pair) ?? [];
    if (key === undefined || own === undefined) {
      report(invalidValue(flag, pair, "expected NAME=VALUE"));
    } else if ((pairs.get(key) ?? own) !== own) {
      report(
        `${flag}: ${key} has several values: ${key}=${pairs.get(key)}, ${pair} (expected one)`,
      );
    } else {
      pairs.set(key, own);
    }
  }
  return Object.fromEntries(pairs);
}

/**
 * Merges two sets of options. `given` has precedence, even over options of `base` that would
 * contradict it.
 */
export function mergeOptions(base: GivenOptions, given: GivenOptions): GivenOptions {
  const has = (name: string): boolean => given[name] !== undefined;
  const givenSettings = [
    ...Object.keys(given.set ?? {}),
    ...Object.keys(REFERENCE_OPTIONS).filter(has),
  ];
  const named = new Set(givenSettings.map(toKebabCase));
  const isNamed = (name: string): boolean => named.has(toKebabCase(name));

  // These options of `base` are dropped.
  const replaced = Object.keys(REFERENCE_OPTIONS).filter(isNamed);
  const choosesFaults = has("nemesis") || has("faults");
  if (choosesFaults) replaced.push("nemesis", "faults", "trials");
  if (PLAN_OPTIONS.some(has)) replaced.push(...PLAN_OPTIONS);
  if (has("hosts") || has("endpoints")) replaced.push("nodes");

  const inherited = base.set ?? {};
  const set = { ...omit(inherited, Object.keys(inherited).filter(isNamed)), ...given.set };
  return {
    ...omit(base, replaced),
    ...Object.fromEntries(Object.entries(given).filter(([name]) => has(name))),
    set,
  };
}

export const withOptions = (loaded: TestSource, options: GivenOptions): TestSource => ({
  ...loaded,
  options: mergeOptions(loaded.options, options),
});

export const WORKLOAD_PREFIX = "workload.";

/** Sorts `set` by its owners: `workload.keys`, `delay.latency`, and the database. */
export function splitSettings({ set = {} }: GivenOptions): {
  readonly [owner in "database" | "workload" | "faults"]: Given;
} {
  const parts = {
    database: new Map(),
    workload: new Map(),
    faults: new Map(),
  };
  for (const [name, value] of Object.entries(set)) {
    if (value === undefined) continue;
    if (name.startsWith(WORKLOAD_PREFIX)) {
      parts.workload.set(name.slice(WORKLOAD_PREFIX.length), value);
    } else {
      parts[isFaultSetting(name) ? "faults" : "database"].set(name, value);
    }
  }
  return {
    database: Object.fromEntries(parts.database),
    workload: Object.fromEntries(parts.workload),
    faults: Object.fromEntries(parts.faults),
  };
}

/** The options as arguments of `kvtest run`, for people to copy. No program reads them. */
export const formatOptions = (options: GivenOptions): readonly string[] =>
  Object.entries(options).flatMap(([name, value]) => {
    const flag = toFlag(name);
    if (value === undefined || value === false) return [];
    if (name !== "set" && name !== "nodeCommand") {
      return value === true ? [flag] : [flag, formatValue(value)];
    }
    return Object.entries(options[name] ?? {}).flatMap(([key, own]) => [
      flag,
      `${key}=${formatValue(own)}`,
    ]);
  });
