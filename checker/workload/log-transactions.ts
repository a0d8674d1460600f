/**
 * The rules for operations on logs that have several steps. As in Jepsen's Kafka test, each is a
 * transaction: nobody reads its messages before it commits, and then all of them are there. The
 * sends of different transactions may interleave.
 */

import { countEach } from "../base/lists.js";
import { formatShort } from "../counterexample/counterexample.js";
import { EdgeList, topological } from "../graph/digraph.js";
import { shortCycle } from "../graph/short-cycle.js";
import { clientOf, type History, type Operation } from "../history/operation.js";
import { columnsOf } from "../history/operation-columns.js";
import type { WorkloadFinding } from "./evidence.js";
import type { LogSteps, Send } from "./log-steps.js";

/** A poll that returned the message of a send. */
interface Delivery {
  readonly send: Send;
  readonly poll: Operation;
}

/** The deliveries of the sends of those operations that `isWanted` accepts. */
function listDeliveries(
  steps: LogSteps,
  isWanted: (op: Operation) => boolean,
): readonly Delivery[] {
  if (!steps.sends.some(({ op }) => isWanted(op))) return [];

  const deliveries: Delivery[] = [];
  for (const { sends, polls } of steps.listLogs()) {
    const wanted = sends.filter(({ op }) => isWanted(op));
    const byMessage = new Map(wanted.map((send) => [send.message, send]));
    for (const { op, messages } of byMessage.size === 0 ? [] : polls) {
      for (let i = 0; i < messages.count; i++) {
        const send = byMessage.get(messages.messageAt(i));
        if (send !== undefined) deliveries.push({ send, poll: op });
      }
    }
  }
  return deliveries;
}

/**
 * The transactions of unknown outcome that have committed, because a poll returned one of their
 * several messages. Maps the invocation of each to that poll.
 */
export function findCommitted(steps: LogSteps): ReadonlyMap<number, Operation> {
  const unknown = steps.sends.filter(({ op }) => op.type === "info");
  const sizes = countEach(unknown.map(({ op }) => op.invoked));
  const isInBatch = ({ invoked }: Operation): boolean => (sizes.get(invoked) ?? 0) > 1;
  return new Map(
    listDeliveries(steps, isInBatch)
      .filter(({ poll }) => poll.type === "ok")
      .map(({ send, poll }) => [send.op.invoked, poll]),
  );
}

/** Finds transactions that read their own messages, or each other's in a cycle (Adya's G1c). */
export function findEarlyReads(history: History, steps: LogSteps): readonly WorkloadFinding[] {
  const { values } = columnsOf(history);
  const transactions = history.operations.filter(({ f, type }) => f === "txn" && type !== "fail");
  const nodes = new Map(transactions.map(({ invoked }, node) => [invoked, node]));
  const isTransaction = ({ invoked }: Operation): boolean => nodes.has(invoked);
  const deliveries = listDeliveries(steps, isTransaction).filter(({ poll }) => isTransaction(poll));

  const findings = deliveries
    .filter(({ send, poll }) => send.op.invoked === poll.invoked)
    .map(({ send, poll }) => ({
      kind: "precommitted-read",
      because: `log ${send.key}: client ${clientOf(poll)} polled message ${formatShort(values.value(send.message))} in the transaction that sent it, before that had committed`,
      proof: [poll],
    }));

  const edges = new EdgeList(deliveries.length);
  for (const { send, poll } of deliveries) {
    edges.add(nodes.get(send.op.invoked)!, nodes.get(poll.invoked)!);
  }
  const graph = edges.forwards(transactions.length);
  if (topological(graph) !== null) return findings;

  const proof = shortCycle(graph).map((node) => transactions[node]!);
  const names = proof.map((op) => `client ${clientOf(op)} (#${op.invoked})`).join(", ");
  const because = `each of these transactions polled a message of the one before, and the first one of the last, so none can have committed first: ${names}`;
  return [...findings, { kind: "circular-read", because, proof }];
}
