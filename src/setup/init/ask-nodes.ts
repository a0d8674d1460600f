/** Asks each node for a write and a read, and tells its role from a defect. */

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
import { findEndpoint, listEndpoints, type ReachableCluster } from "../../database/preflight/check-definition.js";
import { AbsentOrFailed } from "../../database/templates/template-client.js";
import { FOLLOWER } from "../../database/templates/template.js";

/** refused: the node says that this is not its job. failed: a server error, or silence. */
interface Answer {
  readonly kind: "ok" | "refused" | "failed";
  readonly text: string;
}

export type NodeAnswers = { readonly node: string } & Record<"write" | "read", Answer>;
export type ServingNodes = Pick<DatabaseDefinition, "clientNodes" | "writeNodes">;

const TIMEOUT_MS = 10_000;
/** A failure may come from an election. */
const RETRY_FOR_MS = 2000;
const TEXT_LENGTH = 60;

/** `cwd`: of a client program. */
export async function askNodes(
  cluster: ReachableCluster,
  definition: DatabaseDefinition,
  cwd: string,
): Promise<readonly NodeAnswers[]> {
  const ask = async (
    node: string,
    operate: (client: DatabaseClient, options: OperationOptions) => Promise<unknown>,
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
      await operate(client, { signal, onExchange: (one) => void exchanges.push(one) });
      const { node: last = node } = exchanges.at(-1) ?? {};
      return { kind: "ok", text: last === node ? "" : `redirected to ${last}` };
    } catch (error) {
      const said = signal.aborted ? `no reply within ${TIMEOUT_MS / 1000} s` : errorMessage(error);
      // The write may not have arrived yet.
      if (error instanceof AbsentOrFailed) return { kind: "ok", text: shorten(said, TEXT_LENGTH) };
      const isRefusal =
        (error instanceof DefiniteError && error.error !== "unreachable") ||
        (exchanges.at(-1)?.reply?.status ?? 500) < 500 ||
        FOLLOWER.test(said);
      return { kind: isRefusal ? "refused" : "failed", text: shorten(said, TEXT_LENGTH) };
    } finally {
      client.close?.();
    }
  };
  const untilMs = performance.now() + RETRY_FOR_MS;
  for (let round = 0; ; round++) {
    const keyOf = (i: number): string => `${OWN_PREFIX}ask${Date.now().toString(36)}n${i}r${round}`;
    const keys = cluster.nodes.map((_, i) => keyOf(i));
    const writes = await Promise.all(
      cluster.nodes.map(({ name }, i) => ask(name, (client, options) => client.write!(keys[i]!, 1, options))),
    );
    const key = keys.find((_, i) => writes[i]!.kind === "ok");
    const reads = await Promise.all(
      cluster.nodes.map(({ name }) => ask(name, (client, options) => client.read!(key ?? keys[0]!, options))),
    );
    const isSettled = key !== undefined && [...writes, ...reads].every(({ kind }) => kind !== "failed");
    if (isSettled || performance.now() > untilMs)
      return cluster.nodes.map(({ name }, i) => ({ node: name, write: writes[i]!, read: reads[i]! }));
    await sleep(RETRY_FOR_MS / 4);
  }
}

const listWith = (answers: readonly NodeAnswers[], f: "write" | "read", ...kinds: readonly Answer["kind"][]) =>
  answers.flatMap((one) => (kinds.includes(one[f].kind) ? one.node : []));

/** `nodes`: absent if all. */
const keepNodes = (answers: readonly NodeAnswers[], nodes: ServingNodes["clientNodes"]): readonly NodeAnswers[] =>
  answers.filter(({ node }) => typeof nodes !== "object" || nodes.includes(node));

/** Leaves out the nodes that refuse, and keeps those that fail, so that runs judge them. What is `chosen` stays. */
export function chooseNodes(answers: readonly NodeAnswers[], chosen: ServingNodes): ServingNodes {
  const asked = keepNodes(answers, chosen.clientNodes);
  const readers = listWith(asked, "read", "ok", "failed");
  const isLeader = readers.length === 1 && listWith(asked, "write", "ok").includes(readers[0]!);
  const isAll = readers.length === asked.length || readers.length === 0;
  const { clientNodes = isAll ? undefined : isLeader ? "leader" : readers } = chosen;
  const clients = keepNodes(answers, clientNodes);
  const hasFailed = clientNodes !== "leader" && listWith(clients, "write", "failed").length > 0;
  const hasFollowers = clientNodes === "leader" || listWith(clients, "write", "refused").length > 0;
  const { writeNodes = hasFailed ? listWith(clients, "write", "ok", "failed") : hasFollowers ? "leader" : undefined } =
    chosen;
  return { ...(clientNodes && { clientNodes }), ...(writeNodes && { writeNodes }) };
}

/** A line for each node, and what follows from the answers for a definition. */
export function describeAnswers(answers: readonly NodeAnswers[], definition: DatabaseDefinition): readonly string[] {
  const { clientNodes, writeNodes = clientNodes } = definition;
  const describe = ({ kind, text }: Answer): string => (text === "" ? kind : `${kind}: ${text}`);
  const rows = answers.map(({ node, write, read }) => [node, describe(write), describe(read)]);
  const findings = (
    [
      ["read", clientNodes, "--client-nodes"],
      ["write", writeNodes, "--write-nodes"],
    ] as const
  ).flatMap(([f, nodes, flag]) => {
    const failed = nodes === "leader" ? [] : listWith(keepNodes(answers, nodes), f, "failed");
    return failed.length === 0
      ? []
      : `FINDING: ${f}s fail at ${failed.join(", ")}, so no run will pass. If that is intended, run init again with ${flag} leader, or name the nodes there`;
  });
  const format = (nodes: ServingNodes["clientNodes"]): string =>
    nodes === undefined ? "every node" : nodes === "leader" ? "the current leader" : nodes.join(", ");
  const isPartial = clientNodes === "leader" || keepNodes(answers, clientNodes).length < answers.length;
  return [
    ...formatTable([["node", "write", "read"], ...rows]),
    ...findings,
    `clients will read at ${format(clientNodes)}, and write at ${format(writeNodes)}`,
    ...(isPartial
      ? [
          "not every node gets reads, so runs may not check that the replicas agree (converges); a dump in the definition allows that",
        ]
      : []),
    ...(isPartial && definition.promises?.registers === null
      ? ["nothing else is expected, so without a dump runs check no reads: add one, or --expect a model"]
      : []),
  ];
}
