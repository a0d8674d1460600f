/**
 * The rules for operations on logs that have several steps. As in Jepsen's Kafka test, each is a
 * transaction: nobody reads its messages before it commits, and then all of them are there. The
 * sends of different transactions may interleave.
 */

import { countEach } from "../base/lists.js";
import { formatShort } from "../counterexample/counterexample.js";
import { EdgeList, topological } from "../graph/digraph.js";
import { shortCycle } from "../graph/short-cycle.js";
import { canonical } from "../history/canonical.js";
import type { Json } from "../history/event.js";
import { clientOf, type Operation } from "../history/operation.js";
import type { WorkloadFinding } from "./evidence.js";
import type { LogSteps, Poll } from "./log-steps.js";

/** A poll that returned the message of a send. Both have the invocation of their transaction. */
interface Delivery {
  readonly send: Operation;
  readonly poll: Operation;
}

function listDeliveries(sends: readonly Operation[], polls: readonly Poll[]): readonly Delivery[] {
  if (sends.length === 0) return [];

  const name = (key: string | null, message: Json): string => canonical([key, message]);
  const byMessage = new Map(sends.map((send) => [name(send.key, send.value), send]));
  return polls.flatMap(({ op, key, messages }) =>
    messages.flatMap(([, message]) => {
      const send = byMessage.get(name(key, message));
      return send === undefined ? [] : { send, poll: op };
    }),
  );
}

/**
 * The transactions of unknown outcome that have committed, because a poll returned one of their
 * several messages. Maps the invocation of each to that poll.
 */
export function findCommitted({ sends, polls }: LogSteps): ReadonlyMap<number, Operation> {
  const unknown = sends.filter(({ type }) => type === "info");
  const sizes = countEach(unknown.map(({ invoked }) => invoked));
  const inBatches = unknown.filter(({ invoked }) => sizes.get(invoked)! > 1);
  return new Map(
    listDeliveries(inBatches, polls)
      .filter(({ poll }) => poll.type === "ok")
      .map(({ send, poll }) => [send.invoked, poll]),
  );
}

/** Finds transactions that read their own messages, or each other's in a cycle (Adya's G1c). */
export function findEarlyReads({ sends, polls }: LogSteps): readonly WorkloadFinding[] {
  const pollsOfTransactions = polls.filter(({ op }) => op.f === "txn");
  const polling = new Map(pollsOfTransactions.map(({ op }) => [op.invoked, op]));
  const deliveries = listDeliveries(
    sends.filter(({ invoked, type }) => type !== "fail" && polling.has(invoked)),
    pollsOfTransactions,
  );

  const findings = deliveries
    .filter(({ send, poll }) => send.invoked === poll.invoked)
    .map(({ send, poll }) => ({
      kind: "precommitted-read",
      because: `log ${send.key}: client ${clientOf(poll)} polled message ${formatShort(send.value)} in the transaction that sent it, before that had committed`,
      proof: [poll],
    }));

  const transactions = [...polling.values()];
  const nodes = new Map(transactions.map(({ invoked }, node) => [invoked, node]));
  const edges = new EdgeList(deliveries.length);
  for (const { send, poll } of deliveries) {
    edges.add(nodes.get(send.invoked)!, nodes.get(poll.invoked)!);
  }
  const graph = edges.forwards(transactions.length);
  if (topological(graph) !== null) return findings;

  const proof = shortCycle(graph).map((node) => transactions[node]!);
  const names = proof.map((op) => `client ${clientOf(op)} (#${op.invoked})`).join(", ");
  const because = `each of these transactions polled a message of the one before, and the first one of the last, so none can have committed first: ${names}`;
  return [...findings, { kind: "circular-read", because, proof }];
}
