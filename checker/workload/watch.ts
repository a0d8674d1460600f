/**
 * Checks streams of changes: every subscriber must receive each write once, and all in the same
 * order.
 *
 * A *poll* is one `watch` operation. A *subscription* is one unbroken stream of a subscriber, which
 * starts a new one after a compaction. A subscription is *owed* every acknowledged write that was
 * invoked after it began.
 */

import { maxBy, minBy, sumBy } from "es-toolkit";
import { isArray, isObject } from "../base/json.js";
import { countAtMost } from "../base/lists.js";
import { findOverlaps } from "../base/overlaps.js";
import { formatCount, formatPercent } from "../base/text.js";
import { canonical, Interner } from "../history/canonical.js";
import type { Json } from "../history/event.js";
import { clientOf, endOf, type History, type Operation } from "../history/operation.js";
import { markKey } from "../sentence.js";
import type { CheckResult } from "../verdict.js";
import {
  completionOf,
  locate,
  reportFindings,
  unknownVerdict,
  unsupportedHistory,
  type WorkloadFinding,
} from "./evidence.js";

const CHECKER = "watch";
/**
 * Late subscriptions and compaction excuse gaps, but a stream that is mostly gaps has not been
 * tested.
 */
const RECEIVED_SHARE_MIN = 0.5;

/**
 * Operations:
 *
 * - `write` has a key and a value, a pair that no other write has.
 * - `watch` has the value `{ subscriber }` and the result `{ stream, changes }`. `changes` lists
 *   the pairs `[key, value]` that the subscriber has received since its last successful `watch`.
 *   `stream` is "new" if the subscriber has just subscribed, at first or after a compaction;
 *   "resumed" if it has connected again to continue where it was; otherwise "open". A subscriber
 *   has one `watch` at a time.
 *
 * There must be one order of the writes that respects real time. Every subscription must have
 * received an unbroken part of that order, which omits nothing that was written after the
 * subscription began. The history is invalid exactly if there is no such order.
 *
 * A silent stream contradicts nothing, so a valid history needs more: every subscriber has caught
 * up at the end, the subscribers have received half of the changes, and not every attempt to resume
 * ended in a new subscription.
 */
export function checkWatch(history: History): CheckResult<object | null> {
  const { operations } = history;
  const writes = new Writes();
  for (const op of operations.filter(({ f }) => f === "write")) {
    const known = writes.find(op.key, op.value);
    if (known !== undefined) {
      const why = `${known.name} is written twice`;
      return unsupportedHistory(CHECKER, locate(history, op), why, null);
    }
    writes.add(op);
  }

  // Follow each subscriber through its polls, and check each change as it arrives.
  const findings: WorkloadFinding[] = [];
  const subscriptions: Subscription[] = [];
  const subscribers = new Map<
    string,
    { readonly last: Operation; readonly subscription?: Subscription }
  >();
  let resumed = 0;
  for (const op of operations.filter(({ f }) => f === "watch")) {
    const poll = parsePoll(op);
    if (poll === null) {
      const why = "expected watch { subscriber } -> { stream, changes }";
      return unsupportedHistory(CHECKER, locate(history, op), why, null);
    }
    const before = subscribers.get(poll.subscriber);
    if (before !== undefined && endOf(before.last) > op.invoked && poll.stream !== "new") {
      const why = `the previous watch of ${poll.subscriber} has not ended`;
      return unsupportedHistory(CHECKER, locate(history, op), why, null);
    }

    let subscription = before?.subscription;
    if (op.type === "ok") {
      if (subscription === undefined || poll.stream === "new") {
        subscription = { subscriber: poll.subscriber, start: op, polls: [], received: new Map() };
        subscriptions.push(subscription);
      }
      subscription.polls.push(op);
      if (poll.stream === "resumed") resumed++;
      for (const change of poll.changes) {
        const finding = receive(subscription, op, change, writes);
        if (finding !== null) findings.push(finding);
      }
    }
    subscribers.set(poll.subscriber, { last: op, subscription });
  }

  // Then look for changes that were skipped. The order is checked only if nothing else was found.
  const acknowledged = writes.all.filter(({ op }) => op.type === "ok");
  const invocations = acknowledged.map(({ op }) => op.invoked);
  const findOwed = ({ start }: Subscription) =>
    acknowledged.slice(countAtMost(invocations, completionOf(start)));
  const deliveryFindings = findings.concat(
    subscriptions.flatMap((one) => findMissed(one, findOwed(one))),
  );
  const found =
    deliveryFindings.length > 0
      ? deliveryFindings
      : findDisorder(subscriptions, acknowledged).map(({ changes, ...finding }) => ({
          ...finding,
          listRest: () => subscriptions.flatMap((one) => listDeliveries(one, changes.flat())),
        }));

  const renewed =
    subscriptions.length - new Set(subscriptions.map(({ subscriber }) => subscriber)).size;
  const details = { subscribers: subscribers.size, writes: acknowledged.length, resumed, renewed };
  if (found.length > 0) return reportFindings(CHECKER, found, details);

  // No violation was found. That counts only if the streams really delivered.
  const undecided = (why: string): CheckResult<object | null> =>
    unknownVerdict(CHECKER, why, details);
  if (subscribers.size === 0) return undecided("nobody subscribed");
  for (const [subscriber, { last, subscription }] of subscribers) {
    const who = `${nameAt(subscriber, last)}${last.error === null ? "" : ` (${last.error})`}`;
    if (subscription === undefined || subscription.received.size === 0) {
      return undecided(`${who} received no change since it subscribed`);
    }

    const owed = findOwed(subscription).filter((write) => !subscription.received.has(write));
    if (owed.length === 0) continue;
    const lack = `${formatCount(owed.length, "acknowledged write")}, from ${owed[0]!.name} on`;
    return undecided(`${who} did not catch up: it lacks ${lack}`);
  }

  const received = sumBy(subscriptions, (one) => one.received.size);
  const share = Math.min(1, received / (subscribers.size * acknowledged.length));
  if (share < RECEIVED_SHARE_MIN) {
    const why =
      renewed === 0 ? "they subscribed late" : `compaction left ${formatCount(renewed, "gap")}`;
    return undecided(
      `the subscribers received only ${formatPercent(share)} of the changes: ${why}`,
    );
  }
  if (renewed > 0 && resumed === 0) {
    return undecided("no stream was resumed: the history was compacted every time");
  }

  const gaps = renewed === 0 ? "" : `, apart from ${formatCount(renewed, "gap")} due to compaction`;
  const because = `${formatCount(subscribers.size, "subscriber")} received each change once and in order (${formatCount(acknowledged.length, "write")}, ${formatCount(resumed, "reconnect")})${gaps}`;
  return { status: "valid", checker: CHECKER, because, witness: [], details };
}

class Write {
  readonly op: Operation;
  /** The writes that are invoked after this event come later than this one. */
  doneBy: number;
  /**
   * The operation that completes at `doneBy`: the write itself, or a poll that proves it earlier.
   */
  doneIn: Operation;

  constructor(op: Operation) {
    this.op = op;
    this.doneBy = endOf(op);
    this.doneIn = op;
  }

  /** Such as `k1 = 5`. */
  get name(): string {
    return formatChange(this.op.key, this.op.value);
  }
}

/** The writes of a history, by their keys and values. */
class Writes {
  readonly all: Write[] = [];
  readonly #values = new Interner();
  readonly #byKey = new Map<string, Map<number, Write>>();

  add(op: Operation): void {
    const write = new Write(op);
    const key = nameKey(op.key);
    if (!this.#byKey.has(key)) this.#byKey.set(key, new Map());
    this.#byKey.get(key)!.set(this.#values.intern(op.value), write);
    this.all.push(write);
  }

  find(key: Json, value: Json): Write | undefined {
    return this.#byKey.get(nameKey(key))?.get(this.#values.find(value));
  }
}

interface Subscription {
  readonly subscriber: string;
  readonly start: Operation;
  /** Its successful polls, from `start` on. */
  readonly polls: Operation[];
  /** The changes in the order of their arrival, each with the `watch` that returned it. */
  readonly received: Map<Write, Operation>;
}

const nameKey = (key: Json): string => (typeof key === "string" ? key : canonical(key));
const formatChange = (key: Json, value: Json): string =>
  `${markKey(nameKey(key))} = ${canonical(value)}`;
const nameAt = (subscriber: string, { node }: Operation): string =>
  node === null ? subscriber : `${subscriber} on ${node}`;

function parsePoll({ type, value, result }: Operation) {
  if (!isObject(value) || value["subscriber"] === undefined) return null;
  const subscriber = `subscriber ${canonical(value["subscriber"])}`;
  if (type !== "ok") return { subscriber, stream: null, changes: [] };
  const { stream = null, changes = null } = isObject(result) ? result : {};
  if (!isArray(changes) || !changes.every(isArray)) return null;
  return { subscriber, stream, changes };
}

/** Adds a change to a subscription. Returns a finding if it was never written, or came before. */
function receive(
  subscription: Subscription,
  poll: Operation,
  change: readonly Json[],
  writes: Writes,
): WorkloadFinding | null {
  const { subscriber, start, received } = subscription;
  const { 0: key = null, 1: value = null } = change;
  const write = writes.find(key, value);
  const describe = (): string => `${nameAt(subscriber, poll)} received ${formatChange(key, value)}`;

  if (write === undefined || write.op.invoked > completionOf(poll)) {
    const because = `${describe()}, which nobody had written`;
    return { kind: "phantom", because, proof: [poll] };
  }
  if (write.op.type === "fail") {
    const because = `${describe()}, although client ${clientOf(write.op)}'s write of it had failed`;
    return { kind: "phantom", because, proof: [write.op, poll] };
  }

  const first = received.get(write);
  if (first !== undefined) {
    const from = first.node === poll.node ? "" : `, first from ${first.node}`;
    const because = `${describe()} twice${from}, although client ${clientOf(write.op)} wrote it once`;
    return { kind: "repeated", because, proof: [write.op, first, poll] };
  }

  // A received change precedes every write that begins after the poll. The first change of a
  // subscription even precedes every other write that begins after the subscription did.
  const doneIn = received.size === 0 ? start : poll;
  if (completionOf(doneIn) < write.doneBy) {
    write.doneBy = completionOf(doneIn);
    write.doneIn = doneIn;
  }
  received.set(write, poll);
  return null;
}

/**
 * Finds the writes that a subscription has skipped. `owed` are the acknowledged writes since it
 * began. One of them is missed if it has not arrived, although a write that began after its
 * completion has.
 */
function findMissed(
  { subscriber, start, polls, received }: Subscription,
  owed: readonly Write[],
): readonly WorkloadFinding[] {
  const arrivals = [...received.keys()];
  // For each arrival, the latest invocation so far. It ascends, so a binary search finds the first
  // arrival that was invoked after a given event.
  let latest = -1;
  const latestInvoked = arrivals.map(({ op }) => (latest = Math.max(latest, op.invoked)));
  return owed
    .filter((write) => endOf(write.op) < latest && !received.has(write))
    .map(({ op, name }) => {
      const later = arrivals[countAtMost(latestInvoked, endOf(op))]!;
      const poll = received.get(later)!;
      const because = `${nameAt(subscriber, poll)} never received ${name}, which client ${clientOf(op)} wrote after it had subscribed, but it received the later write ${later.name}`;
      // Any poll since the write could have brought it.
      const listRest = () =>
        polls.filter((one) => op.invoked < completionOf(one) && one.invoked < poll.invoked);
      return { kind: "missed", because, proof: [start, op, later.op, poll], listRest };
    });
}

/** A violation of the order. */
interface Disorder extends WorkloadFinding {
  /** The series of changes whose order of arrival it rests on. */
  readonly changes: readonly (readonly Write[])[];
}

/**
 * The polls that show in which order a subscription got these changes, and that nothing came between
 * them. If one of them is its very first change, the polls begin with the subscription.
 */
function listDeliveries(
  { start, polls, received }: Subscription,
  changes: readonly Write[],
): readonly Operation[] {
  const wanted = new Set(changes);
  const arrivals = [...received].filter(([write]) => wanted.has(write));
  if (arrivals.length === 0) return [];

  const [firstChange] = received.keys();
  const from = wanted.has(firstChange!) ? start : arrivals[0]![1];
  return polls.slice(polls.indexOf(from), polls.indexOf(arrivals.at(-1)![1]) + 1);
}

/** Two changes that a subscriber received directly after each other. */
interface Link {
  readonly from: Write;
  readonly to: Write;
  readonly subscriber: string;
  readonly poll: Operation;
}

/**
 * Looks for a violation of the order. Writes that a subscriber received directly after each other
 * must be neighbours in the order, so the subscriptions join into chains of consecutive writes.
 * Each chain must respect real time, and the chains must be able to follow one another without
 * interleaving.
 */
function findDisorder(
  subscriptions: readonly Subscription[],
  acknowledged: readonly Write[],
): readonly Disorder[] {
  // A write has one successor and one predecessor, whichever subscriber received them.
  const outgoing = new Map<Write, Link>();
  const incoming = new Map<Write, Link>();
  const forks: Disorder[] = [];
  const inversions: Disorder[] = [];
  for (const { subscriber, received } of subscriptions) {
    let from: Write | null = null;
    for (const [to, poll] of received) {
      if (from !== null) {
        const link: Link = { from, to, subscriber, poll };
        const known: Link = outgoing.get(from) ?? incoming.get(to) ?? link;
        if (known.from !== from || known.to !== to) {
          forks.push(describeFork(known, link));
        } else if (known === link) {
          outgoing.set(from, link);
          incoming.set(to, link);
        }
      }
      from = to;
    }
    inversions.push(
      ...findInversion([...received.keys()], (write) => [subscriber, received.get(write)!]),
    );
  }
  if (inversions.length + forks.length > 0) return inversions.concat(forks);

  // A received write that is not acknowledged can begin a chain only if it came first.
  const writes = new Set(acknowledged);
  for (const { received } of subscriptions) {
    const [first] = received.keys();
    if (first !== undefined) writes.add(first);
  }
  const chains = [...writes].flatMap((first) => {
    if (incoming.has(first)) return [];
    const chain = [first];
    for (let link = outgoing.get(first); link !== undefined; link = outgoing.get(link.to)) {
      chain.push(link.to);
    }
    return [chain];
  });

  // Every chain begins at a write without a predecessor, so a write in no chain is on a cycle.
  const chained = new Set(chains.flat());
  const circular = [...outgoing.values()].filter(({ from }) => !chained.has(from));
  if (circular.length > 0) {
    const because = `the orders in which the subscribers received ${circular[0]!.from.name} and other changes form a cycle`;
    return [
      {
        kind: "out of order",
        because,
        proof: circular.map(({ poll }) => poll),
        changes: [circular.map(({ from }) => from)],
      },
    ];
  }

  return [
    ...chains.flatMap((chain) =>
      findInversion(chain, (write) => ["the subscribers", incoming.get(write)!.poll]),
    ),
    ...findOverlaps(chains.map(measureChain)).map(([a, b]) => ({
      kind: "missed",
      because: `${a.first.name} precedes ${b.last.name}, and ${b.first.name} precedes ${a.last.name}, but the subscribers received ${listEnds(a)} and ${listEnds(b)} with none of the others between them`,
      proof: [a, b].flatMap(({ first, last }) => [first.op, first.doneIn, last.op]),
      changes: [a.chain, b.chain],
    })),
  ];
}

const describeFork = (a: Link, b: Link): Disorder => ({
  kind: "in different orders",
  because: `${nameAt(a.subscriber, a.poll)} received ${a.from.name} and next ${a.to.name}, but ${nameAt(b.subscriber, b.poll)} received ${b.from.name} and next ${b.to.name}`,
  proof: [a.poll, b.poll, ...[a.from, a.to, b.from, b.to].map(({ op }) => op)],
  changes: [a, b].map(({ from, to }) => [from, to]),
});

/** Finds the first write of a sequence that was done before an earlier one in it was invoked. */
function findInversion(
  sequence: readonly Write[],
  receiverOf: (write: Write) => readonly [subscriber: string, poll: Operation],
): readonly Disorder[] {
  let latest = sequence[0];
  for (const write of sequence.slice(1)) {
    if (write.doneBy < latest!.op.invoked) {
      const [subscriber, poll] = receiverOf(write);
      const why =
        write.doneIn === write.op
          ? `the write of ${write.name} had completed before the other began`
          : `another subscriber, which was listening before ${latest!.name} was written, received ${write.name} without it`;
      const because = `${nameAt(subscriber, poll)} received ${latest!.name} before ${write.name}, although ${why}`;
      const proof = [write.op, write.doneIn, latest!.op, poll];
      const between = sequence.slice(sequence.indexOf(latest!), sequence.indexOf(write) + 1);
      return [{ kind: "out of order", because, proof, changes: [between] }];
    }
    if (write.op.invoked > latest!.op.invoked) latest = write;
  }
  return [];
}

/**
 * The time that a chain certainly covers: from the earliest `doneBy` of its writes to their latest
 * invocation.
 */
function measureChain(chain: readonly Write[]) {
  const first = minBy(chain, ({ doneBy }) => doneBy)!;
  const last = maxBy(chain, ({ op }) => op.invoked)!;
  return { chain, first, last, begunBy: first.doneBy, lastsUntil: last.op.invoked };
}

const listEnds = ({ first, last }: ReturnType<typeof measureChain>): string =>
  first === last ? first.name : `${first.name} to ${last.name}`;
