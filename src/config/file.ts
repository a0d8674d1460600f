/**
 * Validates `config.json`. Run directories are shared and edited, so every field is checked: names of nodes become names of
 * folders, and numbers have the limits of the flags that set them.
 */

import * as z from "zod";
import { FAULT_KINDS, FAULT_PARAMS } from "../../nemesis/fault.js";
import { CLIENTS, NODE_NAME } from "../../nemesis/system.js";
import { PARTITION_SHAPES } from "../../nemesis/schedule/grudge.js";
import { NODE_ACTIONS } from "../definition/database.js";
import { TIMINGS, TRIGGERS, TARGETS } from "../../nemesis/schedule/schedule-options.js";
import { NETWORKS } from "../core/network.js";
import type { WorkloadDefinition, WorkloadOption } from "../workload/definition.js";
import { MAELSTROM_ONLY_WORKLOADS, WORKLOAD_NAMES, type WorkloadConfig, WORKLOADS } from "../workload/workload.js";
import { CLAIM_NAMES, type DatabaseInfo, ISOLATIONS, type RunConfig } from "./config.js";
import { modeOf } from "./modes.js";
import { NODES_MAX, type ParseResult } from "./flags.js";
import { errorMessage } from "../../checker/base/text.js";
import { parseExpectation } from "./expectation.js";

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
/** A command of kvtest with quoted arguments, so that a copied line cannot start another program. */
const command = z
  .string()
  .max(100_000)
  .regex(/^(?:npx )?kvtest(?: (?:[\w./:,=@+-]|'[^']*'|\\')+)*$/, "expected a command line of kvtest");

const delay = z.tuple([z.number().nonnegative(), z.number().nonnegative()]).readonly().nullable();

const datacenterNodes = z.record(text, z.array(nodeName).min(1).readonly());

const protocol = z.discriminatedUnion("mode", [
  z.strictObject({
    mode: z.literal("leader"),
    leader: nodeName,
    writeQuorum: z.int().nonnegative(),
    readFrom: z.enum(["leader", "any", "quorum"]),
    failover: z.enum(["manual", "naive", "fenced"]).exactOptional(),
    compactAfter: z.int().positive().exactOptional(),
    readQuorum: z.int().positive(),
    replicationDelayMs: delay,
    quorumTimeoutMs: z.number().positive(),
    isolation: z.enum(ISOLATIONS).exactOptional(),
    txnStepDelayMs: z.tuple([z.number().nonnegative(), z.number().nonnegative()]).readonly().exactOptional(),
  }),
  z.strictObject({
    mode: z.literal("quorum"),
    readQuorum: z.int().positive(),
    writeQuorum: z.int().positive(),
    versioning: z.enum(["lww", "vector-clock"]),
    readRepair: z.boolean(),
    datacenters: datacenterNodes.exactOptional(),
    quorumScope: z.enum(["local", "each"]).exactOptional(),
    replicationDelayMs: delay,
    quorumTimeoutMs: z.number().positive(),
    replicas: z.int().positive().exactOptional(),
    virtualNodes: z.int().positive().exactOptional(),
    siblings: z.enum(["lww", "merge"]).exactOptional(),
    sloppyQuorum: z.literal(true).exactOptional(),
    hintedHandoffMs: z.number().positive().exactOptional(),
    antiEntropyMs: z.number().positive().exactOptional(),
    membershipMs: z.number().positive().exactOptional(),
    tombstones: z.literal(false).exactOptional(),
    tombstoneGcMs: z.number().positive().exactOptional(),
    tombstoneConfirm: z.literal(false).exactOptional(),
    versionsMax: z.int().positive().exactOptional(),
  }),
  z.strictObject({
    mode: z.literal("gossip"),
    propagation: z.enum(["strong", "eventual"]),
    versioning: z.enum(["none", "counter", "timestamp", "vector-clock"]),
    antiEntropyMs: z.number().positive().nullable(),
    replicationDelayMs: delay,
    quorumTimeoutMs: z.number().positive(),
  }),
  z.strictObject({
    mode: z.literal("sequencer"),
    sequencer: nodeName,
    consistency: z.enum(["linearizable", "eventual"]),
    writeQuorum: z.int().positive(),
    readQuorum: z.int().positive(),
    replicationDelayMs: delay,
    quorumTimeoutMs: z.number().positive(),
  }),
  z.strictObject({
    mode: z.literal("abd"),
    replicationDelayMs: delay,
    quorumTimeoutMs: z.number().positive(),
  }),
  z.strictObject({
    mode: z.literal("raft"),
    electionTimeoutMs: z.tuple([z.number().positive(), z.number().positive()]).readonly(),
    heartbeatMs: z.number().positive(),
    preVote: z.boolean(),
    read: z.enum(["index", "lease"]),
    leaseClockBound: z.number().min(0).max(0.99).nullable(),
    snapshotEvery: z.int().positive(),
    voters: z.array(nodeName).min(1).readonly().exactOptional(),
    replicationDelayMs: delay,
    quorumTimeoutMs: z.number().positive(),
  }),
]);

const own = z.strictObject({
  mode: z.literal("external"),
  database: text,
  isBuiltIn: z.literal(true).exactOptional(),
  settings: z.record(z.string().max(100), z.string().max(100)).exactOptional(),
  image: z.string().max(500).exactOptional(),
  imageId: z.string().max(100).exactOptional(),
  attached: z.array(z.enum(NODE_ACTIONS)).readonly().exactOptional(),
  hasLeader: z.literal(true).exactOptional(),
  hasMembership: z.literal(true).exactOptional(),
  hasMaintenance: z.literal(true).exactOptional(),
  hardware: z
    .strictObject({
      clock: z.literal("libfaketime").exactOptional(),
      disk: z.enum(["libfiu", "tmpfs"]).exactOptional(),
    })
    .exactOptional(),
});

/** The fields that the options of a workload set. */
const workloadFields = (options: WorkloadDefinition["options"]): { readonly [name: string]: z.ZodType } =>
  Object.fromEntries(
    Object.entries<WorkloadOption>(options).map(([name, option]) => {
      const field = optionValue(option);
      return [
        name,
        option.default === undefined ? field.exactOptional() : option.default === null ? field.nullable() : field,
      ];
    }),
  );

function optionValue(option: WorkloadOption): z.ZodType {
  if (option.kind === "integer") return z.int().min(option.min).max(option.max);
  if (option.kind === "number") return z.number().min(option.min).max(option.max);
  if (option.kind === "choice") return z.enum(option.among);
  if (option.kind === "switch") return z.boolean();
  if (option.kind === "shares")
    return z.strictObject(Object.fromEntries(option.of.map((name) => [name, z.number().min(0)])));
  return z.array(z.string().refine((name) => option.findProblems([name]).length === 0, "unknown consistency model"));
}

const workload = z.discriminatedUnion("name", [
  z.strictObject({ name: z.enum(MAELSTROM_ONLY_WORKLOADS) }),
  z.strictObject({
    name: z.literal("custom"),
    title: nodeName,
    operations: z.record(nodeName, z.enum(["read", "write"])),
  }),
  ...WORKLOAD_NAMES.map((name) =>
    z.strictObject({ name: z.literal(name), ...workloadFields(WORKLOADS[name].options) }),
  ),
]) as unknown as z.ZodType<WorkloadConfig>; // each option has the type of its field

const range = z.tuple([z.number(), z.number()]).readonly();

const faultParams = z.strictObject(
  Object.fromEntries(
    [...FAULT_PARAMS].map(([name, { among }]) => [
      name,
      (among === undefined ? range : z.array(z.enum(among)).min(1).readonly()).exactOptional(),
    ]),
  ),
);

const runConfig = z
  .strictObject({
    format: z.literal(1),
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
      .max(NODES_MAX)
      .refine((names) => new Set(names).size === names.length, "duplicate name")
      .readonly(),
    datacenters: z
      .strictObject({
        nodes: datacenterNodes,
        roundTrips: z
          .array(z.strictObject({ between: z.tuple([text, text]).readonly(), ms: z.number().min(0).max(60_000) }))
          .readonly(),
        jitter: z.number().min(0).max(1),
      })
      .exactOptional(),
    database: z
      .strictObject({
        name: text,
        version: text.nullable(),
        settings: z.array(text).readonly(),
        logs: z.enum(["failures", "end", "none"]),
        hasOwnClient: z.boolean(),
        keyPrefix: z.string().exactOptional(),
        weakSettings: z
          .array(z.strictObject({ option: text, reason: text }))
          .readonly()
          .exactOptional(),
        readsLocally: z.boolean().exactOptional(),
        onlyLeaderAnswers: z.boolean().exactOptional(),
      })
      .exactOptional(),
    protocol: z.union([protocol, own]),
    fsync: z.boolean(),
    simulated: z.literal(true).exactOptional(),
    network: z.enum(NETWORKS).exactOptional(),
    bug: text.exactOptional(),
    workload,
    concurrency: z.int().min(1).max(10_000),
    timeLimitMs: z.number().positive().max(DAY_MS),
    operations: z.int().positive().exactOptional(),
    rate: z.number().nonnegative().max(1e6).nullable(),
    timeoutMs: z.number().positive().max(600_000),
    nemesis: z.strictObject({
      faults: z.array(z.enum(FAULT_KINDS)).readonly(),
      custom: z.array(nodeName).readonly().exactOptional(),
      partitions: z.array(z.enum(PARTITION_SHAPES)).readonly(),
      intervalMs: z.number().positive().max(DAY_MS),
      allowIdleKinds: z.literal(true).exactOptional(),
      lengthMs: z
        .tuple([z.number().min(1), z.number().min(1)])
        .readonly()
        .exactOptional(),
      timing: z.enum(TIMINGS).exactOptional(),
      target: z.enum(TARGETS).exactOptional(),
      between: z.tuple([text, text]).readonly().exactOptional(),
      after: z.enum(TRIGGERS).exactOptional(),
      params: faultParams.exactOptional(),
      script: text.exactOptional(),
    }),
    claims: z.array(z.enum(CLAIM_NAMES)).readonly(),
    convergesIfReadable: z.literal(true).exactOptional(),
    unpromised: z.array(z.enum(["damage", "wipe"])).exactOptional(),
    limits: z
      .array(text.refine((one) => parseExpectation(one).kind === "limit", "not a limit"))
      .readonly()
      .exactOptional(),
    checkers: z.array(text).readonly().exactOptional(),
    command,
    suite: z.strictObject({ file: text, test: text }).exactOptional(),
    maelstrom: z
      .strictObject({
        workload: text,
        latencyMs: z.number().min(0).max(DAY_MS),
        latencyDistribution: text,
        topology: text,
        keyCount: z.int().min(1).max(10_000).nullable(),
        maxTxnLength: z.int().min(1).max(1000),
        maxWritesPerKey: z.int().min(1).max(1e6),
        consistencyModels: z.array(text).readonly(),
        availability: z.number().min(0).max(1).nullable(),
      })
      .exactOptional(),
  })
  .refine(({ protocol, nodes }) => namedNodes(protocol).every((name) => nodes.includes(name)), {
    path: ["protocol"],
    message: "names a node that is not in nodes",
  });

function namedNodes(protocol: RunConfig["protocol"]): readonly string[] {
  return protocol.mode === "external" ? [] : (modeOf(protocol).namedNodes?.(protocol) ?? []);
}

/** For a configuration that does not describe its database. */
function describeByName({ protocol }: Pick<RunConfig, "protocol">): DatabaseInfo {
  const name = protocol.mode === "external" ? protocol.database : `reference store, ${protocol.mode} mode`;
  return { name, version: null, settings: [], logs: "none", hasOwnClient: protocol.mode !== "external" };
}

export function parseConfigFile(text: string): ParseResult<RunConfig> {
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch (error) {
    return { ok: false, problems: [`invalid JSON: ${errorMessage(error)}`] };
  }
  const parsed = runConfig.safeParse(json);
  if (parsed.success) return { ok: true, value: { database: describeByName(parsed.data), ...parsed.data } };
  return {
    ok: false,
    problems: parsed.error.issues.map(({ path, message }) => `${path.join(".") || "(top)"}: ${message}`),
  };
}
