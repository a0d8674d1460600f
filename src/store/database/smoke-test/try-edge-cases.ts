/**
 * A probe of the smoke test that finds out which edge cases a store accepts, and
 * whether it keeps them.
 *
 * An edge case is a kind of unusual key or value, such as a very long key. An edge case of keys has
 * pads: texts that are added to the name of a key. An edge case harms a store if a node exits after
 * it or hangs, or fewer nodes accept writes than before.
 */

import { omit } from "es-toolkit";
import type { Json } from "../../../../checker/base/json.js";
import { errorMessage } from "../../../../checker/base/text.js";
import {
  EDGE_CASES,
  type EdgeCase,
  type EdgeCaseName,
  isUnusualInteger,
} from "../../../../checker/edge-cases.js";
import { quoteCause } from "../../../../checker/run/exit-cause.js";
import type { NodeExit } from "../../../../checker/run/run-record.js";
import { sleep, sleepUntil } from "../../../../nemesis/timeout.js";
import { formatText, previewValue } from "../../../core/encoding.js";
import { shorten } from "../../../core/exchange-text.js";
import { listPlaces, type Templates } from "../templates/protocols.js";
import { AbsentOrFailed, readValue } from "../templates/replies.js";
import { isOk, isSuccess } from "../templates/template.js";
import {
  ask,
  type Entry,
  hasSameReply,
  hasSucceeded,
  isAbsent,
  listNodes,
  type Request,
  type SentRequest,
} from "./attempt.js";
import { GRACE_MS, NoReply, type Sender } from "./sender.js";
import type { Survey, TriedEdgeCases } from "./survey.js";

/**
 * - untested: the store or a request cannot carry the edge case.
 * - changed: the store has returned another value than it got.
 * - missing: the store has lost the value, unless the reads were stale.
 * - unsettled: a request has failed, but perhaps only because the store was busy.
 */
type Problem = {
  readonly kind: "untested" | "changed" | "missing" | "unsettled";
  readonly why: string;
  readonly exchanges?: readonly string[];
};

const untested = (why: string): Problem => ({ kind: "untested", why });

/** The number of concurrent clients. It is small, because small servers queue few connections. */
const CLIENTS = 4;
/** No edge case is begun after the store has kept none for so long. */
const WAIT_MS = 20_000;
/** How long it may take until a value has reached a follower and its exit is seen. */
const EXIT_MS = 150;
/** A key or value has blocked a node if it then accepts no write for so long. */
const WEDGED_MS = 30_000;
/** The pauses between the repetitions of a write that was refused. */
const REPEAT_PAUSES_MS = [10, 20, 40, 80];

/** Tries the edge cases on a store whose requests work with plain keys and numbers. */
export async function tryEdgeCases(sender: Sender, survey: Survey): Promise<TriedEdgeCases> {
  const { edgeCases: names = [], isOneByOne = false, isFresh = false } = survey.options;
  const { time } = survey.cluster;
  let deadlineMs = time.nowMs() + WAIT_MS;
  let isAlone = isOneByOne;
  let count = 0;
  /** The requests and replies of the latest attempt. */
  let latest: string[] = [];
  // A wrong value counts only if it repeats with other keys.
  const tryTwice = async (edgeCase: EdgeCase, writer: string): Promise<Problem | null> => {
    const tryOnce = () => {
      const entries = listEntries(edgeCase, writer, `${survey.keyPrefix}${count++}s`);
      latest = [];
      return tryEdgeCase(sender, survey, { edgeCase, entries, isAlone, exchanges: latest });
    };
    const problem = await tryOnce();
    if (problem === null) deadlineMs = time.nowMs() + WAIT_MS;
    return problem?.kind === "changed" || problem?.kind === "missing" ? tryOnce() : problem;
  };

  const controls = new Map<string, Promise<Problem | null>>();
  const judge = async (edgeCase: EdgeCase, writer: string): Promise<Problem | null> => {
    if (time.nowMs() > deadlineMs) {
      return untested(`the store did not answer within ${WAIT_MS / 1000} s`);
    }
    const obstacle = findObstacle(edgeCase, survey);
    if (obstacle !== null) return untested(obstacle);

    // A plain sample of the same type is tried first, as a control. A store that converts every
    // text or boolean simply does not have this type, which is no defect.
    const sample = sampleOf(edgeCase);
    const type = survey.templates !== null && isUnusualInteger(sample) ? "number" : typeof sample;
    const control: EdgeCase =
      type === "number" ? { pads: ["a", "b"] } : { first: type === "string" ? "v" : true };
    if (!controls.has(type)) controls.set(type, tryTwice(control, writer));
    const failed = await controls.get(type)!;
    if (failed?.kind === "unsettled" && !isAlone) return failed;
    return failed === null || failed.kind === "unsettled"
      ? tryTwice(edgeCase, writer)
      : untested(`the store does not keep a plain ${type}: ${failed.why}`);
  };

  const writers = listNodes(survey.kept);
  const before = await sender.sendAll(names.length === 0 ? [] : listPlainWrites(survey, writers));
  const working = listNodes(before.filter(hasSucceeded));

  const problems = new Map<EdgeCaseName, Problem | null>();
  let harm = null as TriedEdgeCases["harm"];
  /** The latest edge case that was sent, if they are tried one by one. */
  let suspect = null as EdgeCaseName | null;
  const noteHarm = (damage: string): void => {
    const after = suspect === null ? "" : `after ${describeSample(EDGE_CASES[suspect])} was sent, `;
    harm ??= { edgeCase: suspect, why: after + damage, exchanges: [...latest] };
  };
  const lookForHarm = async (): Promise<void> => {
    const damage = await findHarm(sender, survey, working);
    if (damage !== null) noteHarm(damage);
  };

  // The clients take turns among the writers, which saves time if each node is slow.
  const work = async (pending: Iterable<EdgeCaseName>, client: number): Promise<void> => {
    const writer = writers[client % writers.length]!;
    for (const name of pending) {
      if (harm !== null) return;
      if (isOneByOne) suspect = name;
      problems.set(name, await judge(EDGE_CASES[name], writer));
      if (harm === null && (isOneByOne || problems.get(name) !== null)) await lookForHarm();
    }
  };

  try {
    // A store may fail some time after any write. So an edge case is blamed only if the plain keys
    // before it have done no harm for a while.
    if (isOneByOne && names.length > 0) {
      await sleepUntil(time.nowMs() + GRACE_MS, survey.signal, time);
      await lookForHarm();
    }

    const queue = names.values();
    await Promise.all(Array.from({ length: isAlone ? 1 : CLIENTS }, (_, i) => work(queue, i)));

    // The clients may have been in each other's way, so what has failed is tried again alone. An
    // edge case that stays unsettled even then is left to the run.
    if (!isAlone) {
      isAlone = true;
      controls.clear();
      const unsettled = names.filter((name) => problems.get(name)?.kind === "unsettled");
      await work(unsettled, 0);
    }
    suspect = null;
    if (harm === null && names.length > 0) await lookForHarm();
  } catch (error) {
    if (survey.crash === undefined || survey.options.signal.aborted) throw error;
  }
  if (survey.crash !== undefined && names.length > 0) noteHarm(describeCrash(survey.crash));
  for (const name of names) {
    if (!problems.has(name)) problems.set(name, untested("the store no longer worked"));
  }

  const list = (...kinds: readonly (Problem["kind"] | false)[]) =>
    names.flatMap((what) => {
      const problem = problems.get(what);
      return problem && kinds.includes(problem.kind) ? { what, ...omit(problem, ["kind"]) } : [];
    });
  return { untested: list("untested"), changed: list("changed", isFresh && "missing"), harm };
}

const listPlainWrites = (survey: Survey, nodes: readonly string[]): readonly Request[] =>
  nodes.map((node) => ask("write", survey.entryOf(node, "z")));

/**
 * Says how the store has been harmed, or resolves with null if it still works. A value that a store
 * refuses may stay in its log and block all that follows. `working` are the nodes that accepted
 * writes before. Others may take their place, as after an election. Rejects after a crash.
 */
async function findHarm(
  sender: Sender,
  survey: Survey,
  working: readonly string[],
): Promise<string | null> {
  const { exits, clientNodes, options, cluster } = survey;
  // Another node may take over from one that hangs. Silence shows that only if the nodes that accept
  // no writes usually say so.
  const mustReply = !survey.results.firstWrites!.writes.some(isUnanswered);
  const hangs = (attempt: SentRequest): boolean =>
    mustReply && isUnanswered(attempt) && working.includes(attempt.node);
  const isEnough = (attempts: readonly SentRequest[]): boolean =>
    !attempts.some(hangs) && attempts.filter(hasSucceeded).length >= Math.max(1, working.length);

  let writes: readonly SentRequest[] = await sender.sendAll(listPlainWrites(survey, working));
  // A node that hangs after it has reported its own failure is not merely slow.
  const hasFailed = writes.some(
    (write) => hangs(write) && options.findLogged?.(write.node) !== undefined,
  );
  if (!isEnough(writes) && exits.length === 0 && !hasFailed) {
    const others = listPlainWrites(
      survey,
      clientNodes.filter((node) => !working.includes(node)),
    );
    const waitMs = options.isOneByOne ? WEDGED_MS : GRACE_MS;
    writes = await sender.repeat([...writes, ...others], {
      isDone: hasSucceeded,
      isEnough,
      waitMs,
    });
  }

  if (options.isOneByOne) await sleep(EXIT_MS, cluster.time);
  survey.signal.throwIfAborted();
  if (isEnough(writes) || exits.length > 0) return null;

  const failed = writes.find(hangs) ?? writes.find((write) => !hasSucceeded(write))!;
  const logged = options.findLogged?.(failed.node);
  const cause = logged === undefined ? "" : `; it has logged: ${shorten(logged)}`;
  return `no write succeeded any more at ${failed.node} ("${describeFailure(failed)}")${cause}`;
}

function describeCrash(exit: NodeExit): string {
  const quoted = quoteCause(exit, 3).join(" | ");
  return `${exit.node} exited (${exit.status})${quoted === "" ? "" : `; its log says: ${quoted}`}`;
}

const isUnanswered = ({ error }: SentRequest): boolean => error instanceof NoReply;

const sampleOf = ({ first, value }: EdgeCase): Json => first ?? value?.(1) ?? 1;
const describeSample = (edgeCase: EdgeCase): string =>
  edgeCase.pads === undefined
    ? `the value ${previewValue(sampleOf(edgeCase))}`
    : `a key with ${previewValue(edgeCase.pads[0])}`;
const isWord = (text: string): boolean => /^\w+$/.test(text);

/** Why the requests cannot carry the edge case, whatever the store does. */
function findObstacle(edgeCase: EdgeCase, { templates, results }: Survey): string | null {
  if (templates === null) return null;
  const { read } = templates.requests;
  const text = edgeCase.pads?.[0] ?? formatText(sampleOf(edgeCase));
  const places = listPlaces(templates, edgeCase.pads === undefined ? "value" : "key");
  const isInText = places.includes("text") || read.value?.includes("{value}") === true;
  if (!isWord(text) && isInText) return "a request or reply has them in a header or in plain text";
  if (text === "" && places.some((place) => place !== "json")) {
    return "only a JSON body can carry it";
  }

  const { missingKey = [], deletion } = results;
  const missing = deletion === undefined ? missingKey : [...missingKey, deletion.read];
  const looksMissing = missing.some(({ reply, of }) => {
    if (reply === null) return false;
    // Outside of HTTP, `absent` describes the whole reply, which says no more than its empty value
    // unless `ok` excludes it.
    const rules = reply.code === undefined ? read : { ...read, absent: [] };
    return readValue(rules, reply, of.key, (candidate) => candidate === text) === text;
  });
  return looksMissing ? "the store returns the same for a key that does not exist" : null;
}

/** The value of the first of several similar keys. It differs from those of the other probes. */
const FIRST_KEY_VALUE = 731_001;

/**
 * Lists one entry for an edge case of values, and three with similar keys for an edge case of keys.
 */
function listEntries(edgeCase: EdgeCase, writer: string, prefix: string): readonly Entry[] {
  const { pads, isPaddedAtEnd = false } = edgeCase;
  if (pads === undefined) return [{ writer, key: prefix, value: sampleOf(edgeCase) }];

  const pad = (name: string, text: string): string => (isPaddedAtEnd ? name + text : text + name);
  const names = [pad("0", pads[0]), pad("1", pads[0]), pad("0", pads[1])];
  return names.map((name, i) => ({ writer, key: prefix + name, value: FIRST_KEY_VALUE + i }));
}

/**
 * Repeats a change that has failed, while no other request is open. Resolves with null as soon as
 * it succeeds. The store is unable to do it only if its reply stays the same, although it accepts a
 * plain write meanwhile.
 */
async function repeatAlone(
  sender: Sender,
  survey: Survey,
  failed: SentRequest,
): Promise<Problem | null> {
  // Without a reply there is nothing to compare, and each repetition could take a whole timeout.
  if (failed.reply === null) {
    if (survey.options.findLogged?.(failed.node) !== undefined) return explainFailure(failed, true);
    const again = await sender.send(failed);
    if (hasSucceeded(again)) return null;
    if (again.reply === null) return explainFailure(again, true);
  }

  const plain = ask("write", survey.entryOf(failed.node, "z"));
  const isServing = hasSucceeded(await sender.retry(plain, hasSucceeded));
  const earlier = [failed];
  for (const pauseMs of REPEAT_PAUSES_MS) {
    await sleep(pauseMs, survey.cluster.time);
    const again = await sender.send(failed);
    if (hasSucceeded(again)) return null;
    earlier.push(again);
  }

  // A store that limits its rate may have been busy ever since the plain write.
  const control = await sender.send(plain);
  const last = await sender.retry(failed, hasSucceeded, hasSucceeded(control) ? 0 : GRACE_MS);
  if (hasSucceeded(last)) return null;
  return explainFailure(last, isServing && hasSameReply(omitIds(last), earlier.map(omitIds)));
}

/** Whether a read that has failed gets the same reply when it is asked again, or again none. */
async function failsAlike(sender: Sender, failed: SentRequest): Promise<boolean> {
  const again = await sender.send(failed);
  if (failed.reply === null) return again.reply === null;
  return hasSameReply(omitIds(again), [omitIds(failed)]);
}

/** Removes the words with digits from a reply, because ids and times differ in every reply. */
function omitIds(attempt: SentRequest): SentRequest {
  const { reply } = attempt;
  if (reply === null) return attempt;
  const words = reply.text.split(/[^\w-]+/).filter((word) => !/\d/.test(word));
  return { ...attempt, reply: { ...reply, text: words.join(" ") } };
}

/** Sends every request with an edge case. Resolves with null if all is well. */
async function tryEdgeCase(
  sender: Sender,
  survey: Survey,
  {
    edgeCase,
    entries,
    isAlone,
    exchanges,
  }: { edgeCase: EdgeCase; entries: readonly Entry[]; isAlone: boolean; exchanges: string[] },
): Promise<Problem | null> {
  const { templates, operations } = survey;
  const reader = survey.chooseReader(entries[0]!.writer);
  const change = async (request: Request): Promise<Problem | null> => {
    const attempt = await sender.send(request);
    exchanges.push(...attempt.lines);
    if (hasSucceeded(attempt)) return null;
    return isAlone ? repeatAlone(sender, survey, attempt) : explainFailure(attempt, false);
  };

  for (const entry of entries) {
    const problem = await change(ask("write", entry));
    if (problem !== null) return problem;
  }

  for (const entry of entries) {
    const read = await sender.retry(ask("read", entry, reader), hasAnyValue);
    // Outside of HTTP a reply of an unknown form proves nothing. It may be the first of several
    // lines.
    const isAnswer =
      read.reply !== null &&
      read.reply.code === undefined &&
      isOk(survey.rules("read"), read.reply, entry.key);
    if (!hasSucceeded(read) && (!isAnswer || read.error instanceof AbsentOrFailed)) {
      return explainFailure(read, isAlone && (await failsAlike(sender, read)));
    }
    exchanges.push(...read.lines);
    if (showsAsText(read)) continue;
    const problem = explainRead(edgeCase, read, templates);
    return problem.kind === "untested" ? problem : { ...problem, exchanges };
  }

  // A template may spell the key or value differently here. In a run, the resulting refusal of a
  // compare-and-set would be blamed on the store, so the other operations are tried too.
  const entry = entries[0]!;
  if (operations.includes("cas")) {
    const problem = await change(ask("cas", entry));
    if (problem !== null) return problem;
  }
  if (operations.includes("dump")) {
    const requests = survey.listPossibleHolders(reader).map((node) => ask("dump", entry, node));
    const dumps = await sender.repeat(requests, { isDone: showsAsText, waitMs: GRACE_MS });
    if (!dumps.some(showsAsText)) {
      const failed = dumps.find((dump) => !hasSucceeded(dump));
      if (failed !== undefined) {
        return explainFailure(failed, isAlone && (await failsAlike(sender, failed)));
      }
      return untested("the dump does not show them as they were written");
    }
  }

  if (!operations.includes("delete") || edgeCase.pads === undefined) return null;
  const problem = await change(ask("delete", entry));
  if (problem !== null) return problem;
  if (templates === null || new Set(listPlaces(templates, "key")).size === 1) return null;
  const read = await sender.retry(ask("read", entry, reader), isAbsent);
  return isAbsent(read)
    ? null
    : untested("the delete does not seem to name the same key as the write");
}

const hasAnyValue = ({ value = null }: SentRequest): boolean => value !== null;

/** Whether the read returned the value that was written, or its text. */
const showsAsText = ({ value = null, of }: SentRequest): boolean =>
  value !== null && formatText(value) === formatText(of.value);

/** The reason for an edge case must fit into a line of the summary. */
const ERROR_LENGTH = 80;

const describeFailure = ({ error }: SentRequest): string =>
  shorten(errorMessage(error), ERROR_LENGTH);

function explainFailure(attempt: SentRequest, isSettled: boolean): Problem {
  const name = attempt.f === "cas" ? "compare-and-set" : attempt.f;
  const why = `the ${name} failed: ${describeFailure(attempt)}`;
  return { kind: isSettled ? "untested" : "unsettled", why };
}

/** Explains a read that was answered, but not with the value that was sent. */
function explainRead(
  edgeCase: EdgeCase,
  { node, value, reply, of }: SentRequest,
  templates: Templates | null,
): Problem {
  const sent = of.value;
  const returned =
    value === undefined ? `the reply ${previewValue(reply!.text)}` : previewValue(value);
  const pad = edgeCase.pads?.[0];
  const to = pad === undefined ? "" : ` to one of three similar keys with ${previewValue(pad)}`;
  // A client of the user may have changed the key or the value itself.
  const source = templates === null ? `the client of ${node}` : node;
  const why = `${previewValue(sent)} was written${to}, but ${source} returned ${value === null ? "nothing" : returned}`;

  // A store may limit the precision of numbers. If it keeps these now, it must keep them later.
  if (isUnusualInteger(sent)) return untested(`${why}, which JSON allows`);

  const places = new Set(templates && listPlaces(templates, "key"));
  let isUndecided: boolean;
  if (pad === undefined) {
    // Servers need not decode a URL, and many leave empty members out of a reply.
    const escaped = encodeURIComponent(formatText(sent));
    const isStillEscaped = escaped !== formatText(sent) && reply!.text.includes(escaped);
    const looksEmpty = sent === "null" || (!sent && value !== null);
    isUndecided =
      isStillEscaped || ((value ?? null) === null && isSuccess(reply!.status) && looksEmpty);
  } else {
    const splitsPath = pad.includes("/") && places.has("path");
    const mayBeSpelledDifferently = !isWord(pad) && typeof value !== "number" && places.size > 1;
    isUndecided = splitsPath || mayBeSpelledDifferently;
  }
  return isUndecided
    ? untested(`${why}, which may be due to the request or the format of the reply`)
    : { kind: value === null ? "missing" : "changed", why };
}
