/**
 * Validates definitions of databases that come from a file. The compiler checks that the schema
 * matches `DatabaseDefinition`.
 */

import { split } from "shlex";
import * as z from "zod";
import { EDGE_CASE_NAMES } from "../../checker/edge-cases.js";
import { FAULT_KINDS } from "../../nemesis/fault.js";
import { NODE_NAME } from "../../nemesis/system.js";
import {
  NODE_ACTIONS,
  type LaunchTemplate,
  NODE_ROLES,
  type NodeDefinition,
  type Container,
} from "../cluster/launch.js";
import { HAZARDS } from "../core/database.js";
import { NETWORKS } from "../core/network.js";
import { NODES_MAX, type ParseResult } from "../core/test-spec.js";
import type { FieldsOf } from "../core/fields-of.js";
import type {
  AttachConfig,
  ClientProgram,
  DatabaseDefinition,
  HardwareFaultConfig,
  Membership,
  Promises,
  TlsSettings,
} from "./definition.js";
import { explainDaemonClient } from "../cluster/node-definition.js";
import { CLIENT_OPERATIONS } from "./program-client.js";
import { type DurationText, toMilliseconds } from "../option.js";
import { WORKLOADS } from "../workload/presets.js";
import { PROTOCOL_NAMES } from "./templates/protocols.js";
import { isJsonTemplate } from "./templates/template.js";
import { RESERVED } from "./node-definitions.js";

/**
 * The signature of a function cannot be checked when it is loaded, so this schema fits a function
 * of any type.
 */
const code = z.custom<never>((value) => typeof value === "function", "expected a function");

// Requests as data, and the rules for their replies.
const status = z.int().min(100).max(599);
const replies = z
  .array(
    z.union(
      [
        status,
        z.string().min(1),
        z
          .record(
            z.string().regex(/^(?:status$|text$|reply$|\/)/),
            z.union([z.string(), z.number(), z.boolean(), z.null()]),
          )
          .refine(
            (fields) =>
              Object.keys(fields).length > 0 &&
              status.or(z.string().regex(/^\D/)).optional().safeParse(fields["status"]).success,
          ),
      ],
      "expected a status, a text, or an object with status, text and JSON pointers, such as { /found: false }",
    ),
    "expected a list of replies, such as [404] or [{ /found: false }]",
  )
  .exactOptional();

const headers = z
  .record(
    z.string().regex(/^[\w-]+$/),
    z.union([z.string().regex(/^[ -~]*$/), z.number()]).transform(String),
  )
  .exactOptional();

const replyRules = {
  value: z
    .string()
    .regex(
      /^\/|\{value\}/,
      'expected a JSON pointer such as "/value", or a text such as "OK {value}"',
    )
    .exactOptional(),
  base64: z
    .array(z.enum(["key", "value"]), "expected [key], [value] or [key, value]")
    .exactOptional(),
  ok: replies,
  absent: replies,
  absentOrFailed: replies,
  mismatch: replies,
  notDone: replies,
  redirect: z
    .string()
    .regex(
      /^\/|\{leader\}/,
      'expected a JSON pointer such as "/leader", or a text such as "NOT_LEADER {leader}"',
    )
    .exactOptional(),
};

/** The requests of one protocol. Only `read` and `write` are required. */
const requestsOf = <Request extends z.ZodType>(template: Request) => ({
  read: template,
  write: template,
  delete: template.exactOptional(),
  cas: template.exactOptional(),
  dump: template.exactOptional(),
});

const line = z.string('expected a text in quotes, such as "GET {key}"').min(1);
const hasWords = (text: string): boolean => {
  try {
    return split(text).length > 0;
  } catch {
    return false;
  }
};

const grpcRequest = z.strictObject({
  method: z.string().regex(/^[\w.]+\/\w+$/, "expected a method such as kv.Store/Get"),
  body: z
    .string()
    .refine(isJsonTemplate, `expected JSON, such as '{"key":"{key}"}'`)
    .exactOptional(),
  headers,
  ...replyRules,
});

const request = z.strictObject({
  method: z
    .string()
    .regex(/^[A-Za-z]+$/, "expected a method such as PUT")
    .exactOptional(),
  path: z
    .string()
    .regex(
      /^\/[!-~]*$/,
      'expected a path that begins with "/" and has no spaces, such as "/kv/{key}"',
    ),
  headers,
  body: z.string(`expected a text in quotes, such as '{"value":"{value}"}'`).exactOptional(),
  ...replyRules,
});

const someNodes = z
  .union([z.array(z.string()).min(1), z.literal("leader")], 'expected names of nodes, or "leader"')
  .exactOptional();

const reading = z.union(
  [
    z.strictObject({
      http: z.string().startsWith("/"),
      value: z.string().startsWith("/").exactOptional(),
    }),
    code,
  ],
  { error: 'expected { http: "/path", value: "/pointer" } or a function' },
);
const hardware = z.strictObject({
  clock: z.literal("libfaketime").exactOptional(),
  readClock: reading.exactOptional(),
} satisfies FieldsOf<HardwareFaultConfig>);

// How nodes and client programs start.
const word = z
  .union(
    [z.string(), z.number(), z.boolean()],
    'expected text (a placeholder needs quotes: "{port}")',
  )
  .transform(String)
  .refine((text) => !text.includes("\0"), "expected text without a null byte");
const variables = z.record(z.string().regex(/^[^=\0]+$/), word);

export const launchTemplate = z
  .strictObject({
    command: z
      .string()
      .regex(/^[^\0]+$/, "expected a program")
      .exactOptional(),
    args: z.array(word).exactOptional(),
    env: variables.exactOptional(),
    firstArgs: z.array(word).exactOptional(),
    firstEnv: variables.exactOptional(),
    files: z
      .record(z.string().regex(/^\w[\w.-]*$/, "expected the name of a file"), z.string())
      .exactOptional(),
    cwd: word.exactOptional(),
    peer: z.union([z.string(), z.array(word)]).exactOptional(),
    separator: z.string().exactOptional(),
  } satisfies FieldsOf<LaunchTemplate>)
  .superRefine((launch, context) => {
    const message = explainDaemonClient(launch);
    if (message !== null) context.addIssue({ code: "custom", message });
  });

const clientProgram = z.strictObject({
  command: z.string().min(1),
  args: z.array(z.union([z.string(), z.number()]).transform(String)).exactOptional(),
  env: z.record(z.string(), z.union([z.string(), z.number()]).transform(String)).exactOptional(),
  cwd: z.string().exactOptional(),
  operations: z.array(z.enum(CLIENT_OPERATIONS)).min(1).exactOptional(),
} satisfies FieldsOf<ClientProgram>);

const pemFile = z
  .string()
  .regex(/^(?!\s*-----).+$/, "expected the path of a PEM file")
  .exactOptional();
const tls = z
  .strictObject({
    ca: pemFile,
    insecure: z.boolean().exactOptional(),
    cert: pemFile,
    key: pemFile,
    serverName: z
      .string()
      .regex(/^(?![\d.]+$)[\w.-]+$/, "expected a host name")
      .exactOptional(),
  } satisfies FieldsOf<TlsSettings>)
  .refine(({ cert, key }) => key === undefined || cert !== undefined, "expected cert with key");

const port = z.int().min(1).max(65_535);
const nodeName = z
  .string()
  .regex(NODE_NAME, "expected letters, digits and . - _")
  .refine((name) => name !== "clients", "reserved name");

const { command, args, env, cwd, peer, separator } = launchTemplate.shape;
const afterStart = z.union(
  [
    z.strictObject({ command: command.unwrap(), args, env, cwd, peer, separator }),
    z.strictObject({
      method: z
        .string()
        .regex(/^[A-Z]+$/)
        .exactOptional(),
      path: z.string().regex(/^\/[!-~]*$/),
      headers: z.record(z.string().regex(/^[\w-]+$/), word).exactOptional(),
      body: z.string().exactOptional(),
      to: z.string().exactOptional(),
      peer,
      separator,
    }),
  ],
  'expected { command, args, env, cwd }, or a request such as { method: PUT, path: /view, body: "{nodes}" } with headers and to',
);

const commonToNodes = {
  afterStart: afterStart.exactOptional(),
  // This is not a union, because the error of a union would not say which field is wrong.
  start: z
    .unknown()
    .transform((start, context) => {
      const schema = typeof start === "function" ? code : launchTemplate;
      const { data, error } = schema.safeParse(start, { error: explainUnknownField });
      for (const { path, message } of error?.issues ?? []) {
        context.addIssue({ code: "custom", path, message });
      }
      return data ?? z.NEVER;
    })
    .exactOptional(),
  port: port.exactOptional(),
  ready: z
    .union([z.literal("tcp"), z.strictObject({ http: z.string().regex(/^\/[!-~]*$/) }), code], {
      error: 'expected "tcp", { http: "/path" } or a function',
    })
    .exactOptional(),
  restart: z.boolean().exactOptional(),
};

const programs = z.enum(["image", "machine"]).exactOptional();
const imageName = z.string().regex(/^\w[!-~]*$/, "expected the name of an image");
const build = z
  .strictObject({
    context: z.string(),
    dockerfile: z.string().exactOptional(),
    target: word.exactOptional(),
    args: variables.exactOptional(),
  })
  .exactOptional();

const container = z.strictObject({
  image: imageName.exactOptional(),
  build,
  fallback: build,
  volumes: z.record(z.string().regex(/^\/[^\0]*$/), word.nullable()).exactOptional(),
  programs,
} satisfies FieldsOf<Container>);

const node = z.preprocess(
  // In YAML, a node that is listed without any fields is null.
  (fields) => fields ?? {},
  z.strictObject({
    ...commonToNodes,
    role: z.enum(NODE_ROLES).exactOptional(),
    after: z.array(z.string()).exactOptional(),
    soonAfter: z.array(z.string()).exactOptional(),
    hostNames: z.array(nodeName).exactOptional(),
    published: z.array(port).exactOptional(),
    container: container.exactOptional(),
  } satisfies FieldsOf<NodeDefinition>),
);

const model = z
  .string({ error: "expected a model such as linearizable or serializable, or null" })
  .nullable()
  .exactOptional();

/** A duration stays text, because a definition is validated again when its settings are filled in. */
const timeUpTo = (max: DurationText) =>
  z
    .templateLiteral(
      [z.number(), z.enum(["ms", "s", "m", "h"])],
      "expected a time with a unit, such as 15s",
    )
    .refine(
      (text) => toMilliseconds(text) >= 10 && toMilliseconds(text) <= toMilliseconds(max),
      `expected a time from 10ms to ${max}`,
    );

export const databaseDefinition = z
  .strictObject({
    name: z.string().min(1),
    ...commonToNodes,
    compose: z
      .union(
        [z.string().min(1), z.strictObject({ file: z.string().min(1), programs })],
        "expected a file, or { file, programs }",
      )
      .exactOptional(),
    nodes: z.record(nodeName, node).exactOptional(),
    ports: z.array(z.string().regex(/^[\w-]+$/, "expected a name such as raft")).exactOptional(),
    settings: z
      .record(
        z
          .string()
          .regex(/^[\w-]+$/)
          .refine((name) => !RESERVED.includes(name), "kvtest fills this placeholder itself"),
        word,
      )
      .exactOptional(),
    attach: z
      .strictObject({
        endpoints: z
          .array(z.string().regex(/^[^\s/]+:\d{1,5}$/, "expected host:port"))
          .min(1)
          .max(NODES_MAX),
        commands: z.partialRecord(z.enum(NODE_ACTIONS), z.string().min(1)).exactOptional(),
      } satisfies FieldsOf<AttachConfig>)
      .exactOptional(),
    readyWithin: timeUpTo("24h").exactOptional(),
    network: z.enum(NETWORKS).exactOptional(),
    closed: z
      .strictObject({
        ports: z.array(z.int().min(1).max(65_535)).exactOptional(),
        hasPassword: z.boolean().exactOptional(),
      } satisfies FieldsOf<NonNullable<DatabaseDefinition["closed"]>>)
      .exactOptional(),
    client: z
      .union(
        [clientProgram, code],
        "expected { command, args, env, cwd, operations } or a function",
      )
      .exactOptional(),
    tls: tls.exactOptional(),
    http: z
      .strictObject({
        ...requestsOf(request),
        greet: z.string().startsWith("/").exactOptional(),
      } satisfies FieldsOf<NonNullable<DatabaseDefinition["http"]>>)
      .exactOptional(),
    grpc: z
      .strictObject({
        proto: z.array(z.string().min(1)).min(1).exactOptional(),
        importPaths: z.array(z.string().min(1)).exactOptional(),
        ...requestsOf(grpcRequest),
      } satisfies FieldsOf<NonNullable<DatabaseDefinition["grpc"]>>)
      .exactOptional(),
    redis: z
      .strictObject(
        requestsOf(
          z.strictObject({
            send: line.refine(hasWords, "expected a command whose quotes are closed"),
            ...replyRules,
          }),
        ),
      )
      .exactOptional(),
    tcp: z
      .strictObject({
        replies: z.enum(["line", "packet"]).exactOptional(),
        ...requestsOf(z.strictObject({ send: line, ...replyRules })),
      } satisfies FieldsOf<NonNullable<DatabaseDefinition["tcp"]>>)
      .exactOptional(),
    shell: z
      .strictObject(
        requestsOf(
          z.strictObject({
            run: line,
            ...replyRules,
          }),
        ),
      )
      .exactOptional(),
    leader: z
      .union([z.string(), code], "expected the name of a node, or a function")
      .exactOptional(),
    membership: z
      .strictObject({ list: code, remove: code, add: code } satisfies FieldsOf<Membership>)
      .exactOptional(),
    clientNodes: someNodes,
    clientChoosesNode: z.boolean().exactOptional(),
    writeNodes: someNodes,
    copies: z
      .union([z.int().min(1), z.literal("all")], 'expected a number of nodes, or "all"')
      .exactOptional(),
    edgeCases: z
      .union(
        [
          z.array(z.enum(EDGE_CASE_NAMES)),
          z.strictObject({ except: z.array(z.enum(EDGE_CASE_NAMES)) }),
        ],
        `expected a list, or { except: [...] }, with some of ${EDGE_CASE_NAMES.join(", ")}`,
      )
      .exactOptional(),
    smokeTest: z.boolean().exactOptional(),
    mayExit: z
      .strictObject({
        codes: z.array(z.int().min(0).max(255)).min(1).exactOptional(),
        log: z.string().min(1).exactOptional(),
      } satisfies FieldsOf<NonNullable<DatabaseDefinition["mayExit"]>>)
      .exactOptional(),
    failOnLog: z.array(z.string().min(1).superRefine(checkPattern)).exactOptional(),
    formed: code.exactOptional(),
    prepare: code.exactOptional(),
    url: code.exactOptional(),
    cleanUp: code.exactOptional(),
    maintain: code.exactOptional(),
    scans: z.boolean().exactOptional(),
    workloads: z
      .array(z.enum([...WORKLOADS.keys()]))
      .min(1)
      .exactOptional(),
    promises: z
      .strictObject({
        registers: model,
        transactions: model,
        watch: z.boolean().exactOptional(),
        lock: z.boolean().exactOptional(),
        jobs: z.boolean().exactOptional(),
        log: z.boolean().exactOptional(),
        underFaults: z.boolean().exactOptional(),
      } satisfies FieldsOf<Promises>)
      .exactOptional(),
    programs: z
      .array(
        z.strictObject({
          command: z.string().min(1),
          package: z.string().min(1),
          notLinkTo: z.string().min(1).exactOptional(),
        }),
      )
      .exactOptional(),
    failover: z
      .union(
        [z.literal("never"), timeUpTo("10m")],
        `expected a time with a unit, such as 2s, or "never"`,
      )
      .exactOptional(),
    survives: z.array(z.enum(HAZARDS)).exactOptional(),
    withoutFaults: z.array(z.enum([...FAULT_KINDS, "kill-all"])).exactOptional(),
    writesUntilSnapshot: z.int().min(1).max(100_000).exactOptional(),
    campaign: z
      .strictObject({
        nodes: z.array(z.int().min(1).max(NODES_MAX)).min(1).exactOptional(),
        set: z.record(z.string(), z.array(word).min(1)).exactOptional(),
      } satisfies FieldsOf<NonNullable<DatabaseDefinition["campaign"]>>)
      .exactOptional(),
    image: z.string().min(1).exactOptional(),
    files: z
      .array(
        z
          .string()
          .regex(
            /^(?!\/|.*(?:^|\/)\.\.(?:\/|$))/,
            "expected a path inside of the working directory",
          ),
      )
      .exactOptional(),
    secrets: z
      .array(z.string().regex(/^[\w-]+$/, "expected the name of a setting or variable"))
      .exactOptional(),
    writable: z.array(z.string().min(1)).exactOptional(),
    shared: z.array(z.string().min(1)).exactOptional(),
    hide: z.array(z.string().min(1)).exactOptional(),
    packages: z.array(z.string()).exactOptional(),
    version: z.array(z.string()).min(1).exactOptional(),
    run: z.record(z.string(), z.union([z.string(), z.number(), z.boolean()])).exactOptional(),
    hardware: hardware.exactOptional(),
  } satisfies FieldsOf<Omit<DatabaseDefinition, "notes" | "bin">>)
  .refine(
    ({ start, attach, compose, nodes }) => (start ?? attach ?? compose ?? nodes) !== undefined,
    {
      path: ["start"],
      error:
        "expected a command or a function, compose for a Compose file, or attach for a cluster that runs already",
    },
  )
  .refine(
    (definition) =>
      (["client", ...PROTOCOL_NAMES] as const).filter((name) => definition[name] !== undefined)
        .length === 1,
    {
      error: `expected either client (a function or a program) or requests as data: one of ${PROTOCOL_NAMES.join(", ")}`,
    },
  );

/**
 * Validates a definition. `input` is the default export of a module, the content of a YAML file, or
 * what `define` returned.
 */
export function parseDefinition(input: unknown): ParseResult<DatabaseDefinition> {
  const parsed = databaseDefinition.safeParse(input, { error: explainUnknownField });
  if (parsed.success) return { ok: true, value: parsed.data };
  const problems = parsed.error.issues.map(
    ({ path, message }) => `${path.join(".") || "default export"}: ${message}`,
  );
  return { ok: false, problems };
}

/** Adds the accepted fields to the error for an unknown one. Other errors keep their message. */
export function explainUnknownField(issue: z.core.$ZodRawIssue): string | undefined {
  if (issue.code !== "unrecognized_keys" || !(issue.inst instanceof z.ZodObject)) return undefined;

  const unknown = issue.keys.map((key) => JSON.stringify(key)).join(", ");
  return `unknown field ${unknown} (expected one of ${Object.keys(issue.inst.shape).join(", ")})`;
}

function checkPattern(pattern: string, context: z.RefinementCtx): void {
  try {
    RegExp(pattern);
  } catch {
    context.addIssue(`${JSON.stringify(pattern)}: expected a regular expression, such as "panic:"`);
  }
}
