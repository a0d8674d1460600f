/** Asks each node for a write and a read, and distinguishes its role from a defect. */

import { setTimeout as sleep } from "node:timers/promises";
import { errorMessage, formatTable } from "../../../checker/base/text.js";
import { type Exchange, OWN_PREFIX } from "../../core/client.js";
import { shorten } from "../../core/exchange-text.js";
import {
  createDatabaseClient,
  type DatabaseClient,
  type DatabaseDefinition,
  DefiniteError,
  type OperationOptions,
} from "../../database/definition.js";
import {
  findEndpoint,
  listEndpoints,
  type ReachableCluster,
} from "../../database/reachable-cluster.js";
import type { Mistake } from "../../database/preflight/corrections.js";
import { lacksValue } from "../../database/templates/template-client.js";
import { FOLLOWER } from "../../database/templates/template.js";

/**
 * - refused: the node says that this is not its job.
 * - failed: it answers with a server error, or not at all.
 * - behind: it answers a read, but without the value.
 */
interface Answer {
  readonly kind: "ok" | "refused" | "failed" | "behind";
  readonly text: string;
}

export type NodeAnswers = { readonly node: string } & Record<"write" | "read", Answer>;
export type ServingNodes = Pick<DatabaseDefinition, "clientNodes" | "writeNodes">;

const TIMEOUT_MS = 10_000;
/** How long to retry, because a failure may come from an election and a value may be on its way. */
const RETRY_FOR_MS = 2000;
const TEXT_LENGTH = 60;

/** `cwd` is the working directory of a client program. */
export async function askNodes(
  cluster: ReachableCluster,
  definition: DatabaseDefinition,
  cwd: string,
): Promise<readonly NodeAnswers[]> {
  const ask = async (
    node: string,
    f: "read" | "write",
    operate: (client: DatabaseClient, options: OperationOptions, node: string) => Promise<unknown>,
  ): Promise<Answer> => {
    const client = createDatabaseClient(definition, node, {
      endpoints: listEndpoints(cluster),
      cwd,
      boundary: cluster.boundary,
      findEndpoint: (url) => findEndpoint(cluster, definition, url),
    });
    const exchanges: Exchange[] = [];
    const signal = AbortSignal.timeout(TIMEOUT_MS);

    try {
      await client.connect?.();
      const value = await operate(
        client,
        { signal, onExchange: (one) => void exchanges.push(one) },
        node,
      );
      if (f === "read" && value === null) return { kind: "behind", text: "no value" };
      const { node: last = node } = exchanges.at(-1) ?? {};
      return { kind: "ok", text: last === node ? "" : `redirected to ${last}` };
    } catch (error) {
      const said = signal.aborted ? `no reply within ${TIMEOUT_MS / 1000} s` : errorMessage(error);
      if (f === "read" && lacksValue(error)) {
        return { kind: "failed", text: shorten(said, TEXT_LENGTH) };
      }
      const isRefusal =
        (error instanceof DefiniteError && error.error !== "unreachable") ||
        (exchanges.at(-1)?.reply?.status ?? 500) < 500 ||
        FOLLOWER.test(said);
      return { kind: isRefusal ? "refused" : "failed", text: shorten(said, TEXT_LENGTH) };
    } finally {
      client.close?.();
    }
  };

  const prefix = `${OWN_PREFIX}ask${Date.now().toString(36)}`;
  const keyOf = (node: string): string =>
    `${prefix}n${cluster.nodes.findIndex(({ name }) => name === node)}`;
  const askAll = async (
    f: "read" | "write",
    operate: Parameters<typeof ask>[2],
  ): Promise<readonly Answer[]> => {
    const untilMs = performance.now() + RETRY_FOR_MS;
    for (;;) {
      const answers = await Promise.all(cluster.nodes.map(({ name }) => ask(name, f, operate)));
      const kinds = answers.map(({ kind }) => kind);
      const isSettled =
        kinds.includes("ok") && !kinds.includes("failed") && !kinds.includes("behind");
      if (isSettled || performance.now() > untilMs) return answers;
      await sleep(RETRY_FOR_MS / 4);
    }
  };

  const writes = await askAll("write", (client, options, node) =>
    client.write!(keyOf(node), 1, options),
  );
  const accepting = cluster.nodes
    .map(({ name }) => ({ node: name }))
    .filter((_, i) => writes[i]!.kind === "ok");
  const { clientNodes, writeNodes } = definition;
  // A node that clients never write to need not pass its writes on.
  const [writer] = keepNodes(accepting, typeof writeNodes === "object" ? writeNodes : clientNodes);

  const key = keyOf(writer?.node ?? cluster.nodes[0]!.name);
  const reads = await askAll("read", (client, options) => client.read!(key, options));
  return cluster.nodes.map(({ name }, i) => ({ node: name, write: writes[i]!, read: reads[i]! }));
}

const listWith = (
  answers: readonly NodeAnswers[],
  f: "write" | "read",
  ...kinds: readonly Answer["kind"][]
) => answers.flatMap((one) => (kinds.includes(one[f].kind) ? one.node : []));

/** Keeps the answers of these nodes. Unless `nodes` is a list, it keeps all. */
const keepNodes = <T extends { readonly node: string }>(
  answers: readonly T[],
  nodes: ServingNodes["clientNodes"],
): readonly T[] => answers.filter(({ node }) => typeof nodes !== "object" || nodes.includes(node));

/**
 * Chooses the nodes for reads and writes. It leaves out the nodes that refuse, and keeps those that
 * fail, so that runs judge them. A field that is `chosen` already stays.
 */
export function chooseNodes(answers: readonly NodeAnswers[], chosen: ServingNodes): ServingNodes {
  const asked = keepNodes(answers, chosen.clientNodes);
  const readers = listWith(asked, "read", "ok", "failed", "behind");
  const isLeader = readers.length === 1 && listWith(asked, "write", "ok").includes(readers[0]!);
  const isAll = readers.length === asked.length || readers.length === 0;
  const someNodes = isLeader ? "leader" : readers;
  const { clientNodes = isAll ? undefined : someNodes } = chosen;

  const clients = keepNodes(answers, clientNodes);
  const hasFailed = clientNodes !== "leader" && listWith(clients, "write", "failed").length > 0;
  const hasFollowers = clientNodes === "leader" || listWith(clients, "write", "refused").length > 0;
  const leaderIfAny = hasFollowers ? "leader" : undefined;
  const { writeNodes = hasFailed ? listWith(clients, "write", "ok", "failed") : leaderIfAny } =
    chosen;
  return { ...(clientNodes && { clientNodes }), ...(writeNodes && { writeNodes }) };
}

/**
 * Finds nodes that fail, because only the user knows whether they are meant to serve clients.
 * Returns null if none fails, or if the user has `chosen` the nodes.
 */
export function findOpenRole(
  answers: readonly NodeAnswers[],
  nodes: ServingNodes,
  chosen: ServingNodes,
): Mistake | null {
  for (const [f, field, flag] of [
    ["read", "clientNodes", "--client-nodes"],
    ["write", "writeNodes", "--write-nodes"],
  ] as const) {
    const serving = nodes[field] ?? nodes.clientNodes;
    const failed = serving === "leader" ? [] : listWith(keepNodes(answers, serving), f, "failed");
    if (failed.length === 0 || chosen[field] !== undefined) continue;
    const advice = `if that is intended, write leader or list the nodes that serve (kvtest init: ${flag}); otherwise repair the store, and remove this field`;
    return { field: [field], problem: `${f}s fail at ${failed.join(", ")}`, advice };
  }
  return null;
}

/** A line for each node, and what follows from the answers for a definition. */
export function describeAnswers(
  answers: readonly NodeAnswers[],
  definition: DatabaseDefinition,
): readonly string[] {
  const { clientNodes, writeNodes = clientNodes } = definition;
  const describe = ({ kind, text }: Answer): string => (text === "" ? kind : `${kind}: ${text}`);
  const rows = answers.map(({ node, write, read }) => [node, describe(write), describe(read)]);
  const findings = (
    [
      ["read", "failed", "reads fail at"],
      ["read", "behind", `a written value has not shown within ${RETRY_FOR_MS / 1000} s at`],
      ["write", "failed", "writes fail at"],
    ] as const
  ).flatMap(([f, kind, text]) => {
    const nodes =
      clientNodes === "leader"
        ? []
        : listWith(keepNodes(answers, f === "read" ? clientNodes : writeNodes), f, kind);
    return nodes.length === 0 ? [] : `FINDING: ${text} ${nodes.join(", ")}`;
  });

  const format = (nodes: ServingNodes["clientNodes"]): string => {
    if (nodes === undefined) return "every node";
    return nodes === "leader" ? "the current leader" : nodes.join(", ");
  };

  const isPartial =
    clientNodes === "leader" || keepNodes(answers, clientNodes).length < answers.length;
  const lines = [
    ...formatTable([["node", "write", "read"], ...rows]),
    ...findings,
    `clients will read at ${format(clientNodes)}, and write at ${format(writeNodes)}`,
  ];
  if (isPartial) {
    lines.push(
      "not every node gets reads, so runs may not check that the replicas agree (converges); a dump in the definition allows that",
    );
  }
  return lines;
}
