/**
 * Describes an external database: how to start a node, how to detect that it is ready, and how
 * clients read and write. Each part is a function or a template in plain data, so that a YAML file
 * can describe a database too.
 */

import type { Endpoint } from "../../core/endpoint.js";
import { createPreset, type Options, type Preset, type Values } from "../../core/option.js";
import { ClientMistake } from "./client-mistakes.js";
import { type DatabaseClient, fillTemplate } from "./database-client.js";
import type { DatabaseDefinition } from "./definition-schema.js";
import { type ClientProgram, createProgramClient, type ProgramContext } from "./program-client.js";
import type { ReplyForms } from "./reply-forms.js";
import { type FindEndpoint } from "./templates/connections.js";
import { findTemplates, findWritingStep } from "./templates/protocols.js";
import { type ClientFiles, METHODS } from "./templates/template.js";
import { createTemplateClient } from "./templates/template-client.js";
import type { TlsSettings } from "./tls.js";
import { decodeValues, WrittenValues } from "./written-values.js";

export type { HardwareFaultConfig, Probe } from "../../cluster/launch.js";
export {
  type ChangeBatch,
  type DatabaseClient,
  DefiniteError,
  type DefiniteErrorName,
  type LockOptions,
  type LogEntry,
  type LossSignal,
  type OperationOptions,
  type WatchOptions,
} from "./database-client.js";
export type {
  AttachConfig,
  DatabaseDefinition,
  Membership,
  NamedAddress,
  PreviousVersion,
  Promises,
} from "./definition-schema.js";
export { applySteps, runSteps, type TransactionAccess } from "./run-steps.js";
export type { ClientProgram, TlsSettings };
export { fillTemplate };

/**
 * A definition that depends on settings, which `--set name=value` changes. Call it with settings to
 * get the definition.
 */
export type DatabasePreset<Shape extends Options = Options> = Preset<Shape, DatabaseDefinition>;

/**
 * Checks the types of a definition, and returns it. With `settings` (see `setting`) and `define`,
 * it returns a preset.
 *
 * @example
 * const database = defineDatabase({
 *   name: "my-store",
 *   start: { command: "./my-store", args: ["--port", "{port}", "--peers", "{peers}"] },
 *   http: { read: { path: "/kv/{key}" }, write: { path: "/kv/{key}" } },
 * });
 */
export function defineDatabase<F extends string = never>(
  definition: DatabaseDefinition<F>,
): DatabaseDefinition<F>;
export function defineDatabase<Shape extends Options>(preset: {
  readonly settings: Shape;
  readonly define: (settings: Values<Shape>) => DatabaseDefinition;
}): DatabasePreset<Shape>;
export function defineDatabase(
  given:
    | DatabaseDefinition
    | { readonly settings: Options; readonly define: DatabasePreset["create"] },
): object {
  return "define" in given ? createPreset(null, given.settings, given.define) : given;
}

interface ClientContext extends ClientFiles, Omit<ProgramContext, "nodes"> {
  /** The forms in which the cluster returns values. Default: any form is accepted. */
  readonly forms?: ReplyForms;
  /** The endpoints of all nodes. */
  readonly endpoints: readonly Endpoint[];
  readonly findEndpoint?: FindEndpoint;
}

/**
 * Creates a client of one node.
 * @throws when the definition has neither a client nor a template
 */
export function createDatabaseClient(
  definition: DatabaseDefinition,
  node: string,
  { endpoints, cwd, boundary, findEndpoint, forms, ...ofProgram }: ClientContext,
): DatabaseClient {
  const { name, client, url, tls } = definition;
  const nodes =
    url === undefined
      ? endpoints
      : endpoints.map((endpoint) => ({ ...endpoint, url: url(endpoint) }));
  const at = nodes.find((endpoint) => endpoint.name === node)!;

  const templates = findTemplates(definition);
  if (templates !== null) {
    return createTemplateClient(templates, at, { cwd, boundary, nodes, tls, findEndpoint, forms });
  }

  if (client === undefined) {
    throw new Error(`invalid database ${name}: expected a client or request templates`);
  }
  const created =
    typeof client === "function"
      ? client(at, nodes)
      : createProgramClient({ cwd, ...client }, at, { ...ofProgram, nodes, boundary });
  return decodeValues(WrittenValues.of(client), created, forms);
}

/**
 * Whether the client consists only of kvtest's own code: request templates that need no library.
 */
export const hasOwnClient = (definition: DatabaseDefinition): boolean =>
  findTemplates(definition)?.protocol.packages.length === 0;

function refuseToConnect(): never {
  throw new Error("a database client must not connect before its first operation");
}

/** Lists the operations of a definition. A client in code is created to see its methods. */
export function listOperations(definition: DatabaseDefinition): readonly string[] {
  const { client } = definition;
  if (client === undefined) {
    const methods = METHODS.filter((f) => findTemplates(definition)?.requests[f] !== undefined);
    return findWritingStep(definition) === null ? methods : [...methods, "transact"];
  }
  if (typeof client !== "function") return client.operations ?? ["read", "write"];

  const address = { name: "n1", host: "127.0.0.1", port: 0, connect: refuseToConnect };
  const at = { ...address, url: definition.url?.(address) };
  const created = client(at, [at]);
  if (created instanceof Promise) {
    throw new ClientMistake(
      "client returned a promise (expected an object with methods; it may have an async connect)",
    );
  }
  if (typeof created !== "object" || created === null) {
    throw new ClientMistake(
      `client returned ${String(created)} (expected an object with methods, as in (at) => ({ ... }))`,
    );
  }

  // The methods of a class are on its prototypes.
  const names: string[] = [];
  let part: object | null = created;
  while (part !== null && part !== Object.prototype) {
    names.push(...Object.getOwnPropertyNames(part));
    part = Object.getPrototypeOf(part);
  }
  const methods = names.filter((name) => typeof Reflect.get(created, name) === "function");
  created.close?.();
  return methods;
}

/** Whether the leader is the node that accepts a write, for lack of a `leader` that names it. */
export const isLeaderFoundByWrites = ({
  client,
  attach,
  clientNodes,
  writeNodes,
}: DatabaseDefinition): boolean =>
  client === undefined && attach === undefined && (writeNodes ?? clientNodes) === "leader";
