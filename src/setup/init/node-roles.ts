/**
 * Derives from the smoke test, the first requests to a store, which nodes serve reads and writes. A
 * node that refuses a request has another role, whereas a node that fails may have a defect.
 */

import { errorMessage, formatTable } from "../../../checker/base/text.js";
import { shorten } from "../../core/exchange-text.js";
import type { DatabaseDefinition } from "../../store/database/definition.js";
import {
  hasSucceeded,
  isAbsent,
  isNotItsJob,
  type SentRequest,
} from "../../store/database/smoke-test/attempt.js";
import type { Mistake } from "../../store/database/smoke-test/mistake.js";
import { GRACE_MS } from "../../store/database/smoke-test/sender.js";
import type { Survey } from "../../store/database/smoke-test/survey.js";

/**
 * - refused: the node says that this is not its job.
 * - failed: it answers with a server error, or not at all.
 * - no value: it answers a read, but without the value.
 * - not asked: the definition sends it no such request.
 */
interface Answer {
  readonly kind: "ok" | "refused" | "failed" | "no value" | "not asked";
  readonly text: string;
}

export type NodeAnswers = { readonly node: string } & Record<"write" | "read", Answer>;
export type ServingNodes = Pick<DatabaseDefinition, "clientNodes" | "writeNodes">;

/** The errors of a write and a read fit side by side in a wide terminal. */
const TEXT_LENGTH = 60;

/** Lists how each node answered its own write, and its latest read of one key that was stored. */
export function listAnswers({ nodes, reads, shown, results }: Survey): readonly NodeAnswers[] {
  const { firstWrites, otherReads = [] } = results;
  const readsOfKey = [...reads, ...otherReads].filter(({ of }) => of === shown[0]?.of);
  return nodes.map((node) => ({
    node,
    write: classify(firstWrites?.writes.find((write) => write.node === node)),
    read: classify(readsOfKey.findLast((read) => read.node === node)),
  }));
}

function classify(attempt: SentRequest | undefined): Answer {
  if (attempt === undefined) return { kind: "not asked", text: "" };
  const { f, node, lastNode, error } = attempt;
  if (f === "read" && isAbsent(attempt)) return { kind: "no value", text: "" };
  if (hasSucceeded(attempt)) {
    return { kind: "ok", text: lastNode === node ? "" : `redirected to ${lastNode}` };
  }
  const text = shorten(errorMessage(error), TEXT_LENGTH);
  return { kind: isNotItsJob(attempt) ? "refused" : "failed", text };
}

/** Lists the nodes whose answer to the operation `f` is of one of these kinds. */
const listWith = (
  answers: readonly NodeAnswers[],
  f: "write" | "read",
  ...kinds: readonly Answer["kind"][]
) => answers.flatMap((answer) => (kinds.includes(answer[f].kind) ? answer.node : []));

/** Keeps the answers of the listed nodes, or all answers if `nodes` is not a list. */
const keepNodes = (answers: readonly NodeAnswers[], nodes: ServingNodes["clientNodes"]) =>
  answers.filter(({ node }) => typeof nodes !== "object" || nodes.includes(node));

/**
 * Chooses the nodes for reads and writes. It leaves out the nodes that refuse, and keeps those that
 * fail, so that runs judge them. A field that is `chosen` already stays.
 */
export function chooseNodes(answers: readonly NodeAnswers[], chosen: ServingNodes): ServingNodes {
  const asked = keepNodes(answers, chosen.clientNodes);
  const readers = listWith(asked, "read", "ok", "failed", "no value");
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
  for (const [f, field] of [
    ["read", "clientNodes"],
    ["write", "writeNodes"],
  ] as const) {
    const serving = nodes[field] ?? nodes.clientNodes;
    const failed = serving === "leader" ? [] : listWith(keepNodes(answers, serving), f, "failed");
    if (failed.length === 0 || chosen[field] !== undefined) continue;
    const advice = `if only the leader takes ${f}s, set "${field}: leader", or else list the nodes that do (kvtest init: --set ${field}=...); if all should, repair the store and remove this field`;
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
  const report = (text: string, nodes: readonly string[]) =>
    nodes.length === 0 || clientNodes === "leader" ? [] : [`FINDING: ${text} ${nodes.join(", ")}`];
  const readers = keepNodes(answers, clientNodes);
  const hasNotShown = `a written value has not shown within ${GRACE_MS / 1000} s at`;

  const format = (nodes: ServingNodes["clientNodes"]): string => {
    if (nodes === undefined) return "every node";
    return nodes === "leader" ? "the current leader" : nodes.join(", ");
  };

  const isPartial = clientNodes === "leader" || readers.length < answers.length;
  const lines = [
    ...formatTable([["node", "write", "read"], ...rows]),
    ...report("reads fail at", listWith(readers, "read", "failed")),
    ...report(hasNotShown, listWith(readers, "read", "no value")),
    ...report("writes fail at", listWith(keepNodes(answers, writeNodes), "write", "failed")),
  ];
  const isOpen = findOpenRole(answers, definition, {}) !== null;
  if (!isOpen) {
    lines.push(`clients will read at ${format(clientNodes)}, and write at ${format(writeNodes)}`);
  }
  if (isPartial) {
    lines.push(
      "not every node gets reads, so runs may not check that the replicas agree (converges); a dump in the definition allows that",
    );
  }
  return lines;
}
