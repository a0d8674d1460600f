/**
 * The smoke test: a list of probes that try the templates or the client of a definition before the
 * database is judged, because a mistake in the definition would look like a lost write.
 *
 * A probe only sends requests, and returns what came back (`survey.ts`). What that means for the
 * definition is decided in `diagnose.ts`. `kvtest init`, `kvtest doctor` and the baseline of a run
 * all use the same results.
 */

import { sameJson } from "../../../../checker/base/json.js";
import type { MicroOp } from "../../../../checker/base/micro-op.js";
import { sleep } from "../../../../nemesis/timeout.js";
import { readOf } from "../../../core/workload/micro-ops.js";
import { canDumpNodes } from "../routing.js";
import { isMismatch } from "../templates/replies.js";
import {
  ask,
  findSilentWriters,
  hasSameReply,
  hasSucceeded,
  hasValue,
  isAbsent,
  isAnswered,
  isFinal,
  isMisread,
  isRefused,
  listNodes,
  looksOk,
  type Request,
  type SentRequest,
  type SentRequests,
  shows,
  showsElement,
} from "./attempt.js";
import { findTemplateMistake, listWriteVariants } from "./corrections.js";
import { findHolders } from "./count-copies.js";
import { diagnose } from "./diagnose.js";
import type { Mistake } from "./mistake.js";
import { GRACE_MS, NoReply, Sender, UnusableTemplate } from "./sender.js";
import {
  type FirstWrites,
  type IdleRequests,
  type Results,
  type Survey,
  type TriedList,
  type TriedTransaction,
  VALUES,
} from "./survey.js";
import { tryEdgeCases } from "./try-edge-cases.js";

/** The name of a probe determines the type of its result. */
type Probe = {
  [Name in keyof Results]: {
    readonly name: Name;
    /** Whether the probe is needed, given the results of those before it. */
    readonly applies: (survey: Survey) => boolean;
    readonly send: (sender: Sender, survey: Survey) => Promise<Results[Name]>;
  };
}[keyof Results];

/** Reads a key that was never written, at each node that has newly returned a value. */
const MISSING_KEY: Probe = {
  name: "missingKey",
  applies: ({ readers }) => readers.length > 0,
  async send(sender, { readers, missingEntry, results: { missingKey = [] } }) {
    const unasked = readers.filter((node) => !listNodes(missingKey).includes(node));
    const requests = unasked.map((node) => ask("read", missingEntry, node));
    const limits = { isDone: isAnswered, waitMs: GRACE_MS, graceMs: GRACE_MS };
    return [...missingKey, ...(await sender.repeat(requests, limits))];
  },
};

/**
 * A store may take every write for a repetition of the first. So if a write has not shown, this
 * probe writes and reads another key, at the same nodes as the first value that was read.
 */
const SECOND_WRITE: Probe = {
  name: "secondWrite",
  applies: ({ unseen, overwritten, results: { overwrite } }) =>
    overwrite ? hasSucceeded(overwrite.request) && !overwritten : unseen.length > 0,
  async send(sender, survey) {
    const { node, of } = survey.shown[0]!;
    const second = survey.entryOf(of.writer, "y");
    const request = await sender.send(ask("write", second));
    if (!hasSucceeded(request)) return { request };
    const read = await sender.retry(ask("read", second, node), shows, survey.replicationMs);
    return { request, read };
  },
};

/** The probes in the order in which they are sent. */
const PROBES: readonly Probe[] = [
  // Each node writes a key of its own, and every client node reads all keys, until a value shows.
  {
    name: "firstWrites",
    applies: ({ operations }) => operations.includes("read") && operations.includes("write"),
    send: writeUntilStored,
  },

  // Until the reply for a missing key is listed, a follower's refusal may look like a replica that
  // is behind. So that reply is checked before the wait for replication, and again at late nodes.
  MISSING_KEY,

  // The reads of the first writes go on, until each value has reached another node.
  {
    name: "readBack",
    applies: ({ accepted }) => accepted.length > 0,
    send: (sender, { reads, definition, replicationMs }) =>
      sender.repeat(reads, {
        isDone: hasValue,
        waitMs: replicationMs,
        isEnough: (latest) => findSilentWriters(latest).length === 0,
        graceMs: definition.clientNodes === "leader" ? 0 : GRACE_MS,
      }),
  },

  MISSING_KEY,
  SECOND_WRITE,

  // A write that no read has returned may have been refused with the status of a success.
  {
    name: "doubtfulWrites",
    applies: (survey) => survey.unseen.length > 0 && survey.mayHideRefusals("write"),
    send: (sender, survey) =>
      findIdle(sender, survey, { worked: survey.kept, idle: survey.unseen }),
  },

  // The nodes that have returned no value, such as the backends of a router, read a stored key.
  {
    name: "otherReads",
    applies: ({ kept }) => kept.length > 0,
    send(sender, { nodes, readers, shown, hasRouters }) {
      const others = nodes.filter((node) => !readers.includes(node));
      const requests = others.map((node) => ask("read", shown[0]!.of, node));
      const waitMs = hasRouters ? GRACE_MS : 0;
      return sender.repeat(requests, { isDone: shows, waitMs, isEnough: () => false });
    },
  },

  // The first key that was read gets a second value, which is read where the first one showed.
  {
    name: "overwrite",
    applies: ({ kept }) => kept.length > 0,
    async send(sender, survey) {
      const { shown, waitMs } = survey;
      const first = shown[0]!.of;
      const second = { ...first, value: VALUES.second };
      // All later probes depend on this write, so a store that is busy or slow gets more time.
      const soon = await sender.retry(ask("write", second), hasSucceeded);
      const request = await sender.retry(soon, isAnswered, waitMs);
      if (!hasSucceeded(request) && !looksOk(request)) {
        // A node that no longer leads refuses new keys too.
        const control = ask("write", survey.entryOf(first.writer, "z"));
        const acceptsNewKey = isRefused(request) && hasSucceeded(await sender.send(control));
        return { request, acceptsNewKey };
      }

      const readers = listNodes(shown.filter(({ of }) => of === first));
      const early = await sender.sendAll(readers.map((node) => ask("read", second, node)));
      const isStale = hasSucceeded(request) && early.some(({ value }) => value === first.value);
      const reads = await sender.repeat(early, { isDone: shows, waitMs: GRACE_MS });
      return { request, read: reads.find(shows) ?? reads.find(hasValue) ?? reads[0], isStale };
    },
  },

  SECOND_WRITE,

  // Every node dumps its state, until one has the second value.
  {
    name: "dumps",
    applies: (survey) => canTry(survey, "dump"),
    send: (sender, { nodes, overwritten }) =>
      sender.repeat(
        nodes.map((node) => ask("dump", overwritten!, node)),
        { isDone: (dump) => hasValue(dump) || isFinal(dump) },
      ),
  },

  // Unless the definition says how many nodes hold a key, the dumps must show that.
  {
    name: "holders",
    applies: ({ definition, results: { dumps = [] } }) =>
      definition.copies === undefined && canDumpNodes(definition) && dumps.some(shows),
    send: findHolders,
  },

  // A compare-and-set with the current value must work. If no status confirms that, a read must.
  {
    name: "cas",
    applies: (survey) => canTry(survey, "cas"),
    async send(sender, survey) {
      const entry = survey.overwritten!;
      const swap = { ...ask("cas", entry), to: VALUES.swapped };
      const request = await sender.retry(swap, hasSucceeded, survey.waitMs);
      if (!hasSucceeded(request) || !survey.lacksStatus(request)) return { request };

      const read = ask("read", { ...entry, value: swap.to }, survey.chooseReader(entry.writer));
      return { request, read: await sender.retry(read, shows) };
    },
  },
  {
    name: "casAtFollowers",
    applies: (survey) => mustAskFollowers(survey, survey.results.cas?.request),
    send: (sender, survey) => repeatAtFollowers(sender, survey, survey.results.cas!.request),
  },

  // A compare-and-set with another value must be refused.
  {
    name: "wrongCas",
    applies: ({ results: { cas } }) => cas !== undefined && hasSucceeded(cas.request),
    send: (sender, { overwritten }) =>
      sender.retry(
        { ...ask("cas", { ...overwritten!, value: VALUES.neverWritten }), to: VALUES.first },
        (cas) => hasSucceeded(cas) || isMismatch(cas.error),
      ),
  },

  // The key is deleted, and read until it is gone.
  {
    name: "deletion",
    applies: (survey) => canTry(survey, "delete"),
    async send(sender, survey) {
      const entry = survey.overwritten!;
      const request = await sender.retry(
        ask("delete", entry),
        (sent) => hasSucceeded(sent) || looksOk(sent) || isFinal(sent) || isMismatch(sent.error),
      );
      const read = ask("read", entry, survey.chooseReader(entry.writer));
      return { request, read: await sender.retry(read, isAbsent) };
    },
  },

  // If replies have no status, a second delete shows the reply for a key that is already gone.
  {
    name: "secondDeletion",
    applies: (survey) =>
      canTry(survey, "delete") && survey.lacksStatus(survey.results.deletion!.request),
    send: (sender, { overwritten }) => sender.send(ask("delete", overwritten!)),
  },
  {
    name: "deletionAtFollowers",
    applies: (survey) =>
      isDeleted(survey) && mustAskFollowers(survey, survey.results.deletion!.request),
    send: (sender, survey) => repeatAtFollowers(sender, survey, survey.results.deletion!.request),
  },
  {
    name: "dumpAfterDeletion",
    applies: (survey) => isDeleted(survey) && canTry(survey, "dump"),
    send(sender, survey) {
      const nodes = survey.listPossibleHolders(survey.results.deletion!.read.node);
      return Promise.all(
        nodes.map((node) => sender.retry(ask("dump", survey.overwritten!, node), isAbsent)),
      );
    },
  },

  {
    name: "list",
    applies: (survey) => survey.templates?.transaction === null && canTry(survey, "transact"),
    send: tryList,
  },
  {
    name: "transaction",
    applies: (survey) => Boolean(survey.templates?.transaction) && canTry(survey, "transact"),
    async send(sender, survey) {
      // The store may be busy. An append that is sent again could take effect twice, so new keys are used.
      const first = await tryTransaction(sender, survey, "t");
      if (first.reading !== undefined || isFinal(first.writing)) return first;

      await sleep(GRACE_MS, survey.cluster.time);
      return tryTransaction(sender, survey, "tt");
    },
  },

  // All requests are sent with unusual keys and values.
  { name: "edgeCases", applies: ({ overwritten }) => overwritten !== null, send: tryEdgeCases },

  // A transaction reads a missing key. If the definition lists its own workloads, such a read may
  // mean anything, so it is not sent.
  {
    name: "transactions",
    applies: ({ operations, definition: { client, workloads } }) =>
      client !== undefined && operations.includes("transact") && workloads === undefined,
    send: (sender, { clientNodes, missingEntry }) =>
      sender.sendAll(clientNodes.map((node) => ask("transact", missingEntry, node))),
  },
];

/**
 * Sends each probe that applies, and adds its result to the survey. Resolves with the first mistake
 * that the results show, or with null. A crash or a hang ends the probes. Rejects only at an interruption.
 *
 * @param askAgain gets a finding that a passing state of the store may explain, such as an election. If
 * it resolves with true, another survey has taken the place of this one.
 */
export async function runProbes(
  survey: Survey,
  askAgain: (doubt: Mistake) => Promise<boolean>,
): Promise<Mistake | null> {
  const sender = new Sender(survey);
  const ofTemplates = survey.templates && findTemplateMistake(survey.templates);
  if (ofTemplates !== null) return ofTemplates;

  try {
    for (const { name, applies, send } of PROBES) {
      if (!applies(survey)) continue;
      // The probe of edge cases finds out by itself which of them has stopped the store.
      const isWatched = survey.options.endsAtHang === true && name !== "edgeCases";
      const stopWatching = isWatched ? watchForHang(sender, survey) : undefined;
      const result = await send(sender, survey);
      await stopWatching?.();
      Object.assign(survey.results, { [name]: result });

      const findings = diagnose(name, result, survey);
      const mistake = findings.find((finding) => "problem" in finding);
      const doubt =
        mistake ?? findings.filter((one) => "warning" in one).find((one) => one.doubt)?.doubt;
      if (doubt && restsOnFailure(doubt, survey) && (await askAgain(doubt))) return null;
      if (mistake !== undefined) return mistake;
    }
    return null;
  } catch (error) {
    if (error instanceof UnusableTemplate) return error.cause;
    if (survey.hasFailed && !survey.options.signal.aborted) return null;
    throw error;
  }
}

/** A missed write and an exit are evidence against the store, which no second try may replace. */
const restsOnFailure = ({ evidence = [], missed }: Mistake, { failures, exits }: Survey): boolean =>
  missed === undefined && exits.length === 0 && evidence.some((line) => failures.has(line));

/**
 * A request without a reply may be wrong, or go to a node that never answers it. So the first write and
 * read are repeated beside it, as a control. If either gets no reply at any node that has served it,
 * the store hangs, and each further probe would only wait for its timeout.
 *
 * Returns a function that ends the watch, and waits for a control that is under way.
 */
function watchForHang(sender: Sender, survey: Survey): () => Promise<void> {
  const repeat = async (requests: readonly Request[]): Promise<void> => {
    const attempts = await sender.sendAll(requests);
    const isHanging = attempts.every(({ error }) => error instanceof NoReply);
    if (isHanging) survey.endAtHang(attempts[0]!);
  };

  let control: Promise<unknown> | null = null;
  survey.onSlowRequest = () => {
    const { writers, readers, shown } = survey;
    if (control !== null || writers.length === 0 || readers.length === 0) return;

    control = Promise.allSettled([
      repeat(writers.map((node) => ask("write", survey.entryOf(node, "z")))),
      repeat(readers.map((node) => ask("read", shown[0]!.of, node))),
    ]).finally(() => (control = null));
  };
  return async () => {
    survey.onSlowRequest = null;
    await control;
  };
}

/** A further operation is tried only on a key that has taken a second value. */
const canTry = ({ operations, overwritten }: Survey, f: string) =>
  operations.includes(f) && overwritten !== null;

const isDeleted = ({ results }: Survey) => results.deletion?.read.value === null;

/** Lists a read of the key of each of the `changes` at every client node. */
const askEverywhere = ({ clientNodes }: Survey, changes: SentRequests) =>
  changes.flatMap(({ of }) => clientNodes.map((node) => ask("read", of, node)));

/** Reads a new list, appends two elements to it, and reads it until it has the second. */
async function tryList(sender: Sender, survey: Survey): Promise<TriedList> {
  const { writer } = survey.overwritten!;
  const reader = survey.chooseReader(writer);
  const first = survey.entryOf(writer, "list");
  const second = { ...first, value: VALUES.second };
  const before = await sender.retry(ask("readList", first, reader), isAnswered);

  const appends = [await sender.retry(ask("append", first), isAnswered)];
  if (appends.every(hasSucceeded)) {
    appends.push(await sender.retry(ask("append", second), isAnswered));
  }

  const isDone = (read: SentRequest) => showsElement(read) || isRefused(read);
  const waitMs = appends.every(hasSucceeded) ? survey.waitMs : 0;
  const after = await sender.retry(ask("readList", second, reader), isDone, waitMs);
  return { before, appends, after };
}

/** Writes two new keys in one transaction, and reads them in another until it has both. */
async function tryTransaction(
  sender: Sender,
  survey: Survey,
  suffix: string,
): Promise<TriedTransaction> {
  const { writer } = survey.overwritten!;
  const isList = survey.templates!.transaction!.writesBy === "append";
  const first = survey.entryOf(writer, `${suffix}1`);
  const entries = [first, { ...survey.entryOf(writer, `${suffix}2`), value: VALUES.second }];
  const expected = [...entries.map(({ value }) => (isList ? [value] : value)), null];

  const writes = entries.map(({ key, value }): MicroOp => [isList ? "append" : "w", key, value]);
  const writing = await sender.send({ ...ask("transact", first), steps: writes });
  if (!hasSucceeded(writing)) return { writing, expected };

  const reads = [...entries, survey.missingEntry].map(({ key }) => readOf(key));
  const request = { ...ask("transact", first, survey.chooseReader(writer)), steps: reads };
  const isDone = (read: SentRequest) => sameJson(read.value ?? null, expected) || isRefused(read);
  return { writing, reading: await sender.retry(request, isDone), expected };
}

/** After one round of failed writes, it is worth looking for another cause than an election. */
const WRITE_ROUND_MS = 1000;
/** How long to wait for an acknowledgement, after a write has been stored without one. */
const QUORUM_WAIT_MS = 8000;

/**
 * Writes a key at each node, in rounds, until a value can be read or waiting cannot help. The
 * cluster has just started, so it may have no leader or no quorum yet.
 */
async function writeUntilStored(sender: Sender, survey: Survey): Promise<FirstWrites> {
  const { definition, cluster, waitMs } = survey;
  const { writeNodes = definition.clientNodes } = definition;
  const nodes = typeof writeNodes === "object" ? writeNodes : survey.clientNodes;
  const requests = nodes.map((node) => ask("write", survey.entryOf(node)));
  const graceMs = writeNodes === "leader" ? 0 : WRITE_ROUND_MS;
  const startMs = cluster.time.nowMs();
  const hasWaited = (ms: number) => cluster.time.nowMs() - startMs >= Math.min(ms, waitMs);

  for (;;) {
    const limits = { isDone: hasSucceeded, waitMs: WRITE_ROUND_MS, graceMs };
    const writes = [...(await sender.repeat(requests, limits))];
    if (writes.some(hasSucceeded)) {
      // A node may have refused only because the write of another node held a lock.
      for (const [i, write] of writes.entries()) {
        if (!hasSucceeded(write) && write.reply !== null) writes[i] = await sender.send(write);
      }

      const everywhere = askEverywhere(survey, writes.filter(hasSucceeded));
      const reads = await sender.repeat(everywhere, { isDone: hasValue, waitMs: GRACE_MS });
      if (reads.some(hasValue) || reads.every(isFinal)) return { writes, reads };

      // An error such as "there is no leader yet" may pass for a success, which needs a new round.
      if (!survey.mayHideRefusals("write")) {
        return { writes, reads: await sender.repeat(reads, { isDone: hasValue }) };
      }
      if (hasWaited(waitMs)) return { writes, reads };
      continue;
    }

    // No write was acknowledged. If one was stored, the request is right, but a quorum is missing.
    const reads = await sender.sendAll(writes.map(({ of }) => ask("read", of)));
    const stored = writes.find((_, i) => shows(reads[i]!));
    if (reads.some(isMisread)) return { writes, reads };
    if (stored !== undefined) {
      if (survey.isMisjudged(stored) || hasWaited(QUORUM_WAIT_MS)) return { writes, reads };
      continue;
    }

    const alternative = await findAlternative(survey, writes);
    if (alternative !== null) {
      // The alternative may have worked only because the nodes have elected a leader meanwhile.
      const again = await sender.sendAll(requests);
      if (!again.some(hasSucceeded)) return { writes, reads, ...alternative };
    } else if (writes.every(isFinal) || hasWaited(waitMs)) {
      return { writes, reads };
    }
  }
}

/** Tries the nodes that got none of the `failed` writes, and other forms of the request. */
async function findAlternative(survey: Survey, failed: SentRequests) {
  const { definition } = survey;
  const listAccepting = async (nodes: readonly string[], tried = definition) => {
    const requests = nodes.map((node) => ask("write", survey.entryOf(node, "x")));
    const writes = await new Sender(survey, tried).sendAll(requests);
    return listNodes(writes.filter(hasSucceeded));
  };

  const asked = listNodes(failed);
  const otherWriters = await listAccepting(survey.nodes.filter((node) => !asked.includes(node)));
  if (otherWriters.length > 0) return { otherWriters };

  const { http } = definition;
  const reply = failed.find((write) => write.reply !== null)?.reply;
  if (http === undefined || !reply) return null;
  for (const variant of listWriteVariants(http.write, reply.status)) {
    const [field, setting] = variant;
    const write = { ...http.write, [field]: setting };
    const accepting = await listAccepting(asked, { ...definition, http: { ...http, write } });
    if (accepting.length > 0) return { variant };
  }
  return null;
}

/**
 * Finds the requests that count as successes but have no effect. Of the candidates in `idle`, only
 * those are awaited whose reply differs from the replies that `worked`. If the reply is the same,
 * the store has acknowledged the request, and the run judges its loss.
 */
async function findIdle(sender: Sender, survey: Survey, { worked, idle: doubted }: IdleRequests) {
  const { f, node } = worked[0]!;
  // After a compare-and-set or a delete, a node that has had the value no longer returns it.
  const reader = survey.chooseReader(node);
  const isChanged = (read: SentRequest) =>
    read.node === reader && hasSucceeded(read) && !shows(read);
  const hasEffect = f === "write" ? shows : isChanged;

  const differing = doubted.filter(
    (attempt) => hasSucceeded(attempt) && !hasSameReply(attempt, worked),
  );
  const listIdle = (reads: SentRequests) =>
    differing.filter(({ of }) => !reads.some((read) => read.of === of && hasEffect(read)));

  const reads = await sender.repeat(askEverywhere(survey, differing), {
    isDone: hasEffect,
    isEnough: (latest) => listIdle(latest).length === 0,
  });
  return { worked, idle: listIdle(reads) };
}

/**
 * Whether a compare-and-set or a delete must be tried at the followers too. If the template of
 * writes needs `ok`, followers may also refuse other changes with the status of a success. A run
 * sends such changes to followers while the leader changes, unless `writeNodes` is a fixed list.
 */
const mustAskFollowers = (survey: Survey, change?: SentRequest) =>
  change !== undefined &&
  hasSucceeded(change) &&
  survey.mayHideRefusals(change.f) &&
  !survey.mayHideRefusals("write") &&
  typeof survey.definition.writeNodes !== "object";

/** Sends each follower a compare-and-set or a delete like the one that `worked` at the leader. */
async function repeatAtFollowers(sender: Sender, survey: Survey, worked: SentRequest) {
  // With `redirect`, followers accept writes too.
  const leaders = survey.rules("write").redirect === undefined ? survey.writers : [];
  const followers = survey.clientNodes.filter((node) => !leaders.includes(node));
  const changeAt = async (node: string) => {
    const of = { ...worked.of, key: survey.entryOf(node, worked.f).key };
    const write = await sender.send(ask("write", of));
    return hasSucceeded(write) ? [await sender.send({ ...worked, of, node })] : [];
  };
  const idle = (await Promise.all(followers.map(changeAt))).flat();
  return findIdle(sender, survey, { worked: [worked], idle });
}
