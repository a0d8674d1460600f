/**
 * Validates `config.json` and `faults.json`. Run directories are shared and edited, so every field
 * is checked: names of nodes become names of folders, and numbers have the limits of the flags that
 * set them.
 */

import * as z from "zod";
import { isObject } from "../../checker/base/json.js";
import { errorMessage } from "../../checker/base/text.js";
import { parseConsistencyName } from "../../checker/consistency/models.js";
import { levelProblems } from "../../checker/isolation/levels.js";
import { CLAIM_NAMES } from "../../checker/judge.js";
import { DELIVERIES } from "../../checker/workload/total-queue.js";
import { WORKLOAD_CHECKERS } from "../../checker/workload/workload.js";
import { FAULT_PARAMS, TRIGGERS } from "../../nemesis/fault.js";
import { PARTITION_SHAPES } from "../../nemesis/schedule/grudge.js";
import { validate, describeFault } from "../../nemesis/schedule/validate-schedule.js";
import { CLIENTS, NODE_NAME } from "../../nemesis/system.js";
import type { DatacenterConfig } from "../core/datacenters.js";
import type { FieldsOf } from "../core/fields-of.js";
import { parseExpectation } from "../core/expectation.js";
import { NETWORKS } from "../core/network.js";
import {
  type DatabaseInfo,
  NAMED_NODES_MAX,
  type NemesisConfig,
  type ParseResult,
  type RunConfig,
  type WorkloadInfo,
} from "../core/test-spec.js";
import {
  listRoles,
  type Trial,
  type Action,
  CONDITIONS,
  type Injection,
  type Load,
  type Wait,
} from "../core/trial.js";
import { SITUATION_IDS } from "../../checker/run/situations.js";

const DAY_MS = 86_400_000;

const nodeName = z
  .string()
  .regex(NODE_NAME, "not a node name")
  .refine((name) => name !== CLIENTS, "reserved name");
/** A single word that is also a safe file name. */
const fileName = z
  .string()
  .max(255)
  .regex(/^[\w+][\w.+-]*$/, "expected letters, digits and . + - _");
const text = z.string().max(10_000);
/**
 * A command of kvtest with quoted arguments, so that a copied line cannot start another program.
 */
const command = z
  .string()
  .max(100_000)
  .regex(
    /^(?:npx )?kvtest(?: (?:[\w./:,=@+-]|'[^']*'|\\')+)*$/,
    "expected a command line of kvtest",
  );

const words = z.array(text).readonly();
const datacenterNodes = z.record(text, z.array(nodeName).min(1).readonly());

const database = z.strictObject({
  name: text,
  title: text.exactOptional(),
  isBuiltIn: z.boolean(),
  version: text.nullable(),
  settings: z.record(z.string().max(100), z.string().max(1000)),
  description: words,
  image: z.string().max(500).exactOptional(),
  imageId: z.string().max(100).exactOptional(),
  isAttached: z.literal(true).exactOptional(),
  logs: z.enum(["failures", "end", "none"]),
  messages: z.literal("maelstrom").exactOptional(),
  availability: z.number().min(0).max(1).exactOptional(),
  keyPrefix: z.string().exactOptional(),
  weakSettings: z
    .array(z.strictObject({ option: text, reason: text }))
    .readonly()
    .exactOptional(),
  latestWriteWins: z.boolean().exactOptional(),
  readsLocally: z.boolean().exactOptional(),
} satisfies FieldsOf<DatabaseInfo>);

const isModel = (name: string): boolean => parseConsistencyName(name).kind !== "problem";
const levels = z.array(
  text.refine((name) => levelProblems([name]).length === 0, "unknown isolation level"),
);
const check = z.union([
  z.strictObject({
    name: z.enum(["register", "unique-register"]),
    consistency: z.array(text.refine(isModel, "unknown consistency model")).exactOptional(),
  }),
  z.strictObject({ name: z.enum(["list-append", "rw-register"]), consistency: levels }),
  z.strictObject({
    name: z.literal("bank"),
    accounts: z.array(text).max(1000),
    total: z.number(),
    negative: z.boolean(),
  }),
  z.strictObject({ name: z.literal("total-queue"), delivery: z.enum(DELIVERIES).exactOptional() }),
  z.strictObject({
    name: z.enum(WORKLOAD_CHECKERS.filter((name) => name !== "isolation" && name !== "bank")),
  }),
]);

const workload = z.strictObject({
  name: nodeName,
  isBuiltIn: z.boolean(),
  // The workload validates its options when the test is repeated.
  options: z.record(text, z.union([z.number(), z.boolean(), text, z.record(text, z.number())])),
  description: words,
  check: check.nullable(),
  operations: z.record(nodeName, z.enum(["read", "write"])).exactOptional(),
} satisfies FieldsOf<WorkloadInfo>);

const range = z.tuple([z.number(), z.number()]).readonly();

const faultParams = z.strictObject(
  Object.fromEntries(
    [...FAULT_PARAMS].map(([name, { among }]) => [
      name,
      (among === undefined ? range : z.array(z.enum(among)).min(1).readonly()).exactOptional(),
    ]),
  ),
);

const runConfig = z.strictObject({
  format: z.literal(2),
  id: fileName,
  version: text,
  startedAt: text,
  seed: z
    .int()
    .min(0)
    .max(2 ** 32 - 1),
  nodes: z
    .array(nodeName)
    .min(1)
    .max(NAMED_NODES_MAX)
    .refine((names) => new Set(names).size === names.length, "duplicate name")
    .readonly(),
  datacenters: z
    .strictObject({
      nodes: datacenterNodes,
      roundTrips: z
        .array(
          z.strictObject({
            between: z.tuple([text, text]).readonly(),
            ms: z.number().min(0).max(60_000),
          }),
        )
        .readonly(),
      jitter: z.number().min(0).max(1),
    } satisfies FieldsOf<DatacenterConfig>)
    .exactOptional(),
  database,
  simulated: z.literal(true).exactOptional(),
  network: z.enum(NETWORKS).exactOptional(),
  workload,
  concurrency: z.int().min(1).max(10_000),
  timeLimitMs: z.number().positive().max(DAY_MS),
  operations: z.int().positive().exactOptional(),
  rate: z.number().nonnegative().max(1e6).nullable(),
  timeoutMs: z.number().positive().max(600_000),
  recoveryTimeoutMs: z.number().positive().max(DAY_MS).exactOptional(),
  nemesis: z.strictObject({
    faults: z.array(nodeName).readonly(),
    own: z.array(nodeName).readonly().exactOptional(),
    partitions: z.array(z.enum(PARTITION_SHAPES)).readonly(),
    intervalMs: z.number().positive().max(DAY_MS).exactOptional(),
    random: z.literal(true).exactOptional(),
    mayMissAims: z.literal(true).exactOptional(),
    omitted: z.array(z.strictObject({ what: text, why: text })).exactOptional(),
    trials: words.exactOptional(),
    selectedFrom: z.array(nodeName).readonly().exactOptional(),
    optional: z.array(nodeName).readonly().exactOptional(),
    leaseMs: z.number().positive().max(DAY_MS).exactOptional(),
    between: z.tuple([text, text]).readonly().exactOptional(),
    params: faultParams.exactOptional(),
    script: text.exactOptional(),
  } satisfies FieldsOf<NemesisConfig>),
  claims: z.array(z.enum(CLAIM_NAMES)).readonly(),
  convergesIfReadable: z.literal(true).exactOptional(),
  unpromised: z.array(z.enum(["damage", "wipe"])).exactOptional(),
  limits: z
    .array(text.refine((limit) => parseExpectation(limit).kind === "limit", "not a limit"))
    .readonly()
    .exactOptional(),
  checkers: z.array(text).readonly().exactOptional(),
  command,
  like: command.exactOptional(),
  suite: z.strictObject({ file: text, test: text }).exactOptional(),
} satisfies FieldsOf<RunConfig>);

const NUMBER = "a positive number";

const milliseconds = z.number(NUMBER).nonnegative(NUMBER).max(DAY_MS, "at most a day");
const oneOf = <Word extends string>(all: readonly Word[]) =>
  z.enum(all, `one of ${all.join(", ")}`);

/** The schema of an action that may name these nodes or roles. */
function describeAction(names: readonly string[]) {
  const faultName = z.string("a name").min(1, "a name");
  const timeout = z.strictObject({
    ms: milliseconds.positive(NUMBER),
    at: oneOf(names).exactOptional(),
    clients: z.array(z.int("a client"), "a list of clients").exactOptional(),
  });
  const byVerb = {
    inject: z.strictObject({
      inject: describeFault(names),
      as: faultName,
      forMs: milliseconds.exactOptional(),
      after: oneOf(TRIGGERS).exactOptional(),
      withinMs: milliseconds.exactOptional(),
    } satisfies FieldsOf<Injection>),
    revert: z.strictObject({ revert: faultName }),
    until: z
      .strictObject({
        until: oneOf(CONDITIONS),
        count: z.int("a count").nonnegative("a count").exactOptional(),
        limitMs: milliseconds.exactOptional(),
      } satisfies FieldsOf<Wait>)
      .refine(({ until, limitMs }) => until !== "time" || limitMs !== undefined, "needs limitMs"),
    load: z.strictObject({
      load: z.strictObject(
        {
          requests: oneOf(["max", "fill", "reads", "none"]).exactOptional(),
          nodes: z.array(oneOf(names), "a list of nodes").exactOptional(),
          timeout: timeout.exactOptional(),
        } satisfies FieldsOf<Load>,
        "an object",
      ),
    }),
  };

  // A union would not say which field of an action is wrong.
  return z.custom<Action>().superRefine((action, context) => {
    const [, schema] = Object.entries(byVerb).find(([verb]) => verb in Object(action)) ?? [];
    if (schema === undefined) context.addIssue(`expected one of ${Object.keys(byVerb).join(", ")}`);
    for (const issue of schema?.safeParse(action).error?.issues ?? []) {
      context.addIssue({ ...issue });
    }
  });
}

function describeTrial(names: readonly string[]) {
  return z.strictObject(
    {
      name: z.string("a name").max(10_000, "a short name"),
      actions: z.array(describeAction(names), "a list of actions").min(1, "a list of actions"),
      family: z.string("a name").max(10_000, "a short name").exactOptional(),
      repeatedIn: z.string("a name").max(10_000, "a short name").exactOptional(),
      hasRoles: z.literal(true, "true").exactOptional(),
      subject: z.string().max(100).exactOptional(),
      isOnEveryCluster: z.literal(true, "true").exactOptional(),
      measuresFailover: z.literal(true, "true").exactOptional(),
      aims: z.array(oneOf(SITUATION_IDS), "a list of situations").exactOptional(),
    } satisfies FieldsOf<Trial>,
    "a trial",
  );
}

/** Validates the content of `faults.json`, whose trials may name only these nodes. */
export function parseTrials(
  json: unknown,
  nodes: readonly string[],
): ParseResult<readonly Trial[]> {
  const list = isObject(json) ? json["trials"] : undefined;
  if (!Array.isArray(list)) return { ok: false, problems: ["expected { trials: [...] }"] };

  const ofRoles = describeTrial(listRoles(nodes.length));
  const ofNodes = describeTrial(nodes);
  const read = list.map((item: unknown, i) =>
    validate<Trial>(isObject(item) && "hasRoles" in item ? ofRoles : ofNodes, item, ["trials", i]),
  );

  const problems = read.flatMap((trial) => trial.problems.map((problem) => problem.text));
  return problems.length > 0
    ? { ok: false, problems }
    : { ok: true, value: read.map(({ value }) => value!) };
}

/** Validates the content of `config.json`. Each problem names its field. */
export function parseConfigFile(text: string): ParseResult<RunConfig> {
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch (error) {
    return { ok: false, problems: [`invalid JSON: ${errorMessage(error)}`] };
  }

  const parsed = runConfig.safeParse(json);
  if (parsed.success) return { ok: true, value: parsed.data };
  return {
    ok: false,
    problems: parsed.error.issues.map(
      ({ path, message }) => `${path.join(".") || "(top)"}: ${message}`,
    ),
  };
}
