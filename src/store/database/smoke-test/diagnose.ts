/**
 * Derives from the results of the smoke test what is wrong with a definition, and how to correct
 * it.
 *
 * The smoke test tries a definition before a run, with the probes of probes.ts. A writer is a node
 * that has accepted a write, and a value shows when a read returns it.
 *
 * A mistake is only what a change of the definition can explain. Slow, stale and failing nodes get
 * a warning, and are left to the run.
 */

import { isArray, isObject, type Json, sameJson } from "../../../../checker/base/json.js";
import { errorMessage } from "../../../../checker/base/text.js";
import { previewValue } from "../../../core/encoding.js";
import { DefiniteError } from "../definition.js";
import { isMismatch, lacksValue } from "../templates/replies.js";
import { extractValue, isOk, isSuccess, matches, NOT_FOUND } from "../templates/template.js";
import {
  findSilentWriters,
  hasSameReply,
  hasSucceeded,
  hasValue,
  isAbsent,
  isAnswered,
  isFinal,
  isMisread,
  isNotItsJob,
  isRefused,
  listNodes,
  locateValue,
  looksOk,
  pointsElsewhere,
  type SentRequest,
  type SentRequests,
  shows,
} from "./attempt.js";
import {
  describeAbsence,
  describeAbsenceExactly,
  describeDifference,
  describeReply,
  describeSuccess,
  isEncodedValue,
  saysAbsent,
} from "./corrections.js";
import { checkHolders } from "./count-copies.js";
import { formatSetting, type Mistake } from "./mistake.js";
import {
  type FirstWrites,
  type IdleRequests,
  type Results,
  type Survey,
  type TriedList,
  type TriedTransaction,
  VALUES,
} from "./survey.js";

/** Something that went wrong without being a mistake of the definition. */
interface Warning {
  readonly warning: string;
  /** A change that would let runs see more, although they are right without it. */
  readonly improvement?: Mistake;
  /** Set if the run would take the reply for a property of the store, so that it must be seen twice. */
  readonly doubt?: Mistake;
}

type Finding = Mistake | Warning | null;

/** Lists the mistakes and warnings that follow from the result of one probe. */
export function diagnose<Name extends keyof Results>(
  name: Name,
  result: Results[Name],
  survey: Survey,
): (Mistake | Warning)[] {
  const findings: Finding[] = [RULES[name](result, survey)].flat();
  return findings.filter((finding) => finding !== null);
}

/** Lists the warnings about the results of all probes that have run. */
export const listWarnings = (survey: Survey): Warning[] =>
  // `Object.keys` does not keep the types of the keys.
  (Object.keys(survey.results) as (keyof Results)[])
    .flatMap((name) => diagnose(name, survey.results[name]!, survey))
    .filter((finding) => "warning" in finding);

const RETURN_NULL = "return null for a key that does not exist";
const COMPARE = "compare the request with one that works";
const TEST_ANYWAY = "if this is a defect of the store, smokeTest: false tests it";

/** The rule for each probe. It may assume that the earlier probes have shown no mistake. */
const RULES: {
  readonly [Name in keyof Results]: (result: Results[Name], survey: Survey) => Finding | Finding[];
} = {
  missingKey: checkAbsence,
  readBack: checkReads,
  holders: checkHolders,
  list: checkList,
  transaction: checkTransaction,
  doubtfulWrites: checkHiddenRefusals,
  casAtFollowers: checkHiddenRefusals,
  deletionAtFollowers: checkHiddenRefusals,

  // The roles of the nodes are judged only now, because an earlier mistake can distort them.
  otherReads: (_, survey) => [checkReaders(survey), ...checkReplication(survey)],

  // An edge case that fails is a fact about the store, which goes into the history.
  edgeCases: () => null,

  /** Some write must be stored, and the nodes that the definition names must not refuse theirs. */
  firstWrites(result, survey) {
    const { writes, reads } = result;
    const { writers, definition } = survey;
    if (writers.length === 0) {
      return checkValuePlace(reads, survey) ?? explainFailedWrites(result, survey);
    }

    const refused = typeof definition.writeNodes === "object" && writes.find(isRefused);
    return refused ? blameWriteNodes(refused, writers, survey) : checkReads(reads, survey);
  },

  /** A store that takes every write for a repetition of the first acknowledges it and drops it. */
  secondWrite({ request, read }, survey) {
    if (read?.value !== null) return null;

    const addIds = survey.templates
      ? "if the request has an id or a sequence number, write {requestId} in its place, or {clientId} and {sequence}"
      : "if the store wants an id or a sequence number, send a new one with each write";
    return {
      ...blame(survey, request),
      problem: `the first write to ${request.node} was kept, but the next one was acknowledged and lost, without any fault`,
      evidence: quote(request, read),
      advice: `${addIds}; ${TEST_ANYWAY}`,
      missed: { node: read.node, waitedMs: survey.replicationMs },
    };
  },

  /** A write must replace the value of a key, and a read must return only the latest value. */
  overwrite({ request, read, acceptsNewKey }, survey) {
    if (acceptsNewKey && isRefused(request) && !isSuccess(request.reply!.status)) {
      const advice = "use the request that creates and replaces, often PUT";
      return { ...blame(survey, request), problem: "the store refuses to overwrite a key", advice };
    }
    if (read === undefined || !hasSucceeded(request)) {
      const unlisted = read && shows(read) ? requireListed([request], survey) : null;
      const problem = "a key could not be overwritten";
      // The node may have lost an election since its first write.
      const isPassing = isRefused(request) || pointsElsewhere(request);
      const doubt = isPassing ? { ...blame(survey, request), problem } : undefined;
      return unlisted ?? { ...warn(problem, request), doubt };
    }
    if (shows(read)) return null;

    const replaced = `${previewValue(survey.shown[0]!.value!)} was replaced by ${VALUES.second}`;
    if (!hasValue(read)) return warn(`${replaced}, which has not shown yet`, read);
    return {
      ...blame(survey, read, "value"),
      problem: `${replaced}, but the reply has that in another place`,
      advice: "use a write that replaces the value, and a read that returns only the latest one",
    };
  },

  /** The dump of some node must have the written value under its key. */
  dumps(dumps, survey) {
    if (dumps.some(shows)) return null;
    const dump = dumps.find(hasValue) ?? dumps.find(({ node, of }) => node === of.writer)!;
    if (!isAnswered(dump)) return warn("a dump failed", dump);

    // The dump is the object that has the key as a member. The value may lie within that member.
    const place = survey.templates && locateValue(dump);
    const pointer = /\/\{key\}(?:\/|$)/.test(place ?? "") ? place!.replace(/\/\{key\}$/, "") : null;
    return {
      ...blame(survey, dump, "value"),
      problem: `the dump is not an object in which ${dump.of.key} is ${VALUES.second}`,
      ...correctOr(pointer, "check the path, or remove dump: kvtest then reads every key"),
    };
  },

  /** A compare-and-set with the current value must take effect. */
  cas({ request, read }, survey) {
    const what = "a compare-and-set with the current value";
    // A busy store and a wrong request look the same, unless the definition lists the busy reply.
    if (isRefused(request) && !isNotDone(request, survey) && !isConflict(request)) {
      const advice = survey.templates
        ? 'if this reply means "try again", list it in notDone of cas; for a definite refusal, that would hide a real bug. Otherwise check the request; {from} needs quotes if {value} has them'
        : 'check the comparison; if the store meant "try again", throw DefiniteError("conflict"); for a definite refusal, that would hide a real bug';
      return { ...blame(survey, request), problem: `${what} was refused`, advice };
    }
    if (!hasSucceeded(request)) return warn("a compare-and-set failed", request);

    if (read === undefined) return null;
    if (shows(read)) return requireListed([request], survey);
    if (!survey.mayHideRefusals("cas")) return null;
    return {
      ...blame(survey, request),
      problem: `${what} had no effect`,
      evidence: quote(request, read),
      advice: "check the request",
    };
  },

  /** A compare-and-set with another value must count as a mismatch. */
  wrongCas(cas, survey) {
    if (isMismatch(cas.error) || isNotDone(cas, survey)) return null;
    if (isConflict(cas)) {
      return warn('refusals are not checked, because the client does not report "mismatch"', cas);
    }

    // A bare "error" may also follow a write that has timed out.
    const { reply, of } = cas;
    const isClear =
      survey.templates !== null &&
      !hasSucceeded(cas) &&
      reply?.code !== undefined &&
      (looksOk(cas) || /mismatch|not match/i.test(reply.text));
    if (!isAnswered(cas) && !isClear) return warn("a compare-and-set failed", cas);

    const pattern = isClear ? describeReply(reply, of.key, listValues(survey)) : null;
    const advice = survey.templates
      ? "list what only this reply has, such as 409 or { /swapped: false }"
      : 'throw DefiniteError("mismatch")';
    return {
      ...blame(survey, cas, "mismatch"),
      problem: "the reply to a compare-and-set with another value does not count as a mismatch",
      ...correctOr(pattern && [pattern], advice),
    };
  },

  /** A delete must be accepted, and its key must then be absent, unless the read is stale. */
  deletion({ request, read }, survey) {
    const evidence = quote(request, read);
    // An earlier attempt may have deleted the key, although it failed.
    const wasGone = isMismatch(request.error) && isAbsent(read);
    if ((isRefused(request) || isFinal(request)) && !wasGone) {
      const problem = "the store refuses the delete";
      return { ...blame(survey, request), problem, evidence, advice: COMPARE };
    }

    const failure = isAnswered(request) ? null : warn("a delete failed", request);
    const mustBeListed = survey.lacksStatus(request);
    if (isAbsent(read)) return mustBeListed ? requireListed([request], survey) : failure;

    const isStale = typeof read.value === "number" && read.value >= VALUES.first;
    if (isAnswered(read) && !isStale) {
      const problem = "the reply for a deleted key does not count as absent";
      const advice = survey.templates ? "list what only it has" : RETURN_NULL;
      return { ...blame(survey, read, "absent"), problem, evidence, advice };
    }
    if (mustBeListed && survey.mayHideRefusals("delete")) {
      const advice = "check the request; if it is right, list its reply in ok";
      return { ...blame(survey, request), problem: "the delete had no effect", advice };
    }
    return [failure, warn("a delete has not shown yet", request, read)];
  },

  /** Without a status, `absent` must list the reply to a delete that finds nothing. */
  secondDeletion(request, survey) {
    const { reply, error, of } = request;
    const isListed = isMismatch(error) || survey.rules("delete").absent !== undefined;
    if (hasSucceeded(request) || isListed || reply === null) return null;

    const foundNothing = looksOk(request) || NOT_FOUND.test(reply.text);
    const pattern = foundNothing ? describeReply(reply, of.key) : null;
    const problem = "the reply to a delete that finds nothing is not listed";
    return pattern && { ...blame(survey, request, "absent"), problem, correction: [pattern] };
  },

  /** A dump may still have the old value of a deleted key, but no tombstone in its place. */
  dumpAfterDeletion(dumps, survey) {
    const dump = dumps.find(({ value = null }) => value !== null && typeof value !== "number");
    if (dump === undefined) return null;
    const problem = `the dump still has ${dump.of.key}, which was deleted`;
    return { ...blame(survey, dump), problem, advice: "remove dump or delete" };
  },

  /** What a transaction reads of a key that was never written must not pass for a value. */
  transactions(reads, survey) {
    const isEmpty = (value: Json) => [null, [], 0].some((empty) => sameJson(value, empty));
    const read = reads.find(({ value = null }) => !isEmpty(value));
    if (read === undefined) return null;
    const problem = `a key that was never written is read as ${previewValue(read.value!)}`;
    return { ...blame(survey, read), problem, advice: RETURN_NULL };
  },
};

const quote = (...attempts: SentRequests) => attempts.flatMap(({ lines }) => lines);

const warn = (what: string, ...attempts: SentRequests): Warning => ({
  warning: `smoke test: ${what}: ${quote(...attempts).join("; ")}`,
});

/**
 * Begins a mistake in the request of an attempt, or in one of its rules, with the attempt as its
 * evidence. A client has only its methods to blame.
 */
const blame = ({ templates }: Survey, { f, lines }: SentRequest, ...rule: string[]) => ({
  field: templates === null ? ["client", f] : [templates.name, f, ...rule],
  evidence: lines,
});

/** Gives a correction if there is one, and otherwise the advice. */
const correctOr = (correction: Json, advice: string) =>
  correction === null ? { advice } : { correction };

/** Lists all values that a reply may repeat. */
const listValues = ({ nodes }: Survey) => [
  ...nodes.map((_, i) => VALUES.first + i),
  ...Object.values(VALUES),
];

const listDistinct = (patterns: readonly Json[]) => [
  ...new Map(patterns.map((pattern) => [JSON.stringify(pattern), pattern])).values(),
];

const isConflict = ({ error }: SentRequest) =>
  error instanceof DefiniteError && error.error === "conflict";

const isNotDone = ({ f, reply, of }: SentRequest, survey: Survey) =>
  reply !== null && matches(survey.rules(f).notDone ?? [], reply, of.key);

function blameWriteNodes({ node, lines }: SentRequest, writers: readonly string[], survey: Survey) {
  // A single node that accepts writes may have been elected.
  const isLeader = writers.length === 1 && survey.clientNodes.includes(writers[0]!);
  const correction = isLeader ? "leader" : writers;
  return { field: ["writeNodes"], problem: `${node} refuses writes`, evidence: lines, correction };
}

/** Explains why no write was acknowledged. A store that keeps the writes may lack a quorum. */
function explainFailedWrites(
  { writes, otherWriters, variant }: FirstWrites,
  survey: Survey,
): Finding {
  const stored = writes.find(({ of }) => of === survey.shown[0]?.of);
  if (stored !== undefined) return explainStoredFailure(stored, survey);

  const failed = writes.find(({ reply }) => reply !== null) ?? writes[0]!;
  if (otherWriters !== undefined) return blameWriteNodes(failed, otherWriters, survey);
  if (variant !== undefined) {
    const [field, correction] = variant;
    return { ...blame(survey, failed, field), problem: "the store refuses the write", correction };
  }

  const within = writes.every(isFinal) ? "" : ` within ${survey.waitMs / 1000} s`;
  // Each status is shown, because a follower's reply does not show what is wrong at the leader.
  const byStatus = new Map(writes.map((write) => [write.reply?.status, write]));
  return {
    ...blame(survey, failed),
    problem: `no node accepted a write${within}`,
    evidence: quote(...byStatus.values()),
    advice: isFinal(failed)
      ? COMPARE
      : "check the request, and in the logs whether the nodes find each other; readyWithin allows more time",
  };
}

/** Explains a write that failed, although its value can be read. */
function explainStoredFailure(write: SentRequest, survey: Survey): Finding {
  if (!survey.isMisjudged(write)) return warn("a write was stored but not acknowledged", write);

  if (survey.templates !== null && looksOk(write)) {
    return {
      ...blame(survey, write, survey.mayHideRefusals("write") ? "notDone" : "ok"),
      problem: "the value was stored, but the reply does not count as a success",
      correction: "",
    };
  }
  return {
    ...blame(survey, write, "notDone"),
    problem: "the value was stored, although the reply is listed as a write that had no effect",
    ...correctOr(survey.templates && "", "throw a DefiniteError only if nothing was stored"),
  };
}

/** Some read must return an acknowledged write, and the replies to both must be listed. */
function checkReads(reads: SentRequests, survey: Survey): Finding {
  const misread = checkValuePlace(reads, survey);
  if (misread !== null) return misread;
  if (reads.some(shows)) {
    // A text that has the value is a success, but a message may also have a flag for errors.
    const messages = reads.filter((read) => shows(read) && isObject(read.reply?.json));
    return requireListed(survey.kept, survey) ?? requireListed(messages, survey);
  }

  const read = reads.find(({ node, of }) => node === of.writer) ?? reads[0]!;
  const write = survey.accepted.find(({ of }) => of === read.of)!;
  const compare = survey.definition.http
    ? "compare the path of the read, and the names in the body of the write,"
    : "compare the read and the write";
  const lookForAwait = survey.templates ? "" : ", and look for a missing await";
  return {
    ...blame(survey, read),
    problem: `no read returned ${previewValue(read.of.value)}, which was written`,
    evidence: quote(write, read),
    advice: `${compare} with requests that work${lookForAwait}; if they are right, the nodes may not find each other`,
    missed: hasSucceeded(read) ? { node: read.node, waitedMs: 0 } : undefined,
  };
}

/** If a reply has the written value, the read must return it. */
function checkValuePlace(reads: SentRequests, survey: Survey): Finding {
  const read = reads.find(isMisread);
  if (read === undefined) return null;

  const { value, of, reply } = read;
  const result = value === undefined ? "finds no value" : `gives ${previewValue(value)}`;
  const problem = `${previewValue(of.value)} was written, but the read ${result}`;
  if (survey.templates === null) {
    return { ...blame(survey, read), problem, advice: "return only the value, or its text" };
  }

  const correct = (rule: string, correction: Json) => ({
    ...blame(survey, read, rule),
    problem,
    correction,
  });
  const rules = survey.rules("read");
  const place = locateValue(read);
  if (place !== (rules.value ?? "")) return correct("value", place);

  const { base64 = [] } = rules;
  const isEncoded = isEncodedValue(extractValue(rules.value, reply!, of.key), of.value);
  if (isEncoded && !base64.includes("value")) return correct("base64", [...base64, "value"]);

  // The value is where the definition says, so the reply counts as a missing key or as an error.
  const rule = isOk(rules, reply!, of.key) ? "absent" : "ok";
  return rules[rule] === undefined ? correct("ok", [reply!.status]) : correct(rule, "");
}

/**
 * Requires that `ok` lists the replies to requests that are known to have `worked`. Outside of
 * HTTP, "ask the leader" may have the status of a success.
 */
function requireListed(worked: SentRequests, survey: Survey): Finding {
  const unlisted = worked.filter((attempt) => {
    const { ok } = survey.rules(attempt.f);
    if (ok === undefined) return survey.lacksStatus(attempt);
    return attempt.reply !== null && !matches(ok, attempt.reply, attempt.of.key);
  });
  const [first] = unlisted;
  if (first === undefined) return null;

  const { ok } = survey.rules(first.f);
  const patterns = unlisted.map(({ reply, of }) =>
    describeReply(reply!, of.key, listValues(survey)),
  );
  const hasNoMark = patterns.includes(null);
  // A message without a flag leaves errors to the status.
  if (hasNoMark && ok === undefined && isObject(first.reply!.json)) return null;

  const correction = hasNoMark ? null : [...(ok ?? []), ...listDistinct(patterns)];
  return {
    ...blame(survey, first, "ok"),
    problem:
      "the reply to a request that worked is not listed, so an error could pass for a success",
    ...correctOr(correction, "list a text that only this reply has"),
  };
}

/** The read of a key that was never written must return null. */
function checkAbsence(reads: SentRequests, survey: Survey): Finding {
  const { templates } = survey;
  const rules = survey.rules("read");
  // Outside of HTTP the defaults are too vague: a follower may answer `found: false` too, or
  // NOT_FOUND for its leader.
  const usesDefaults = templates !== null && (rules.absent ?? rules.absentOrFailed) === undefined;
  const isVague = ({ reply }: SentRequest) =>
    usesDefaults && reply?.code !== undefined && (reply.code !== "" || isObject(reply.json));
  const read = reads.find((attempt) => !isAbsent(attempt) || isVague(attempt));
  if (read === undefined) return checkAbsenceIsClear(reads, survey);

  const notReported = "a key that was never written was not reported as missing";
  const isOtherKey = listValues(survey).some((value) => read.value === value);
  if (isOtherKey) return warn(notReported, read);

  const doubt = { ...blame(survey, read, "absent"), problem: notReported };
  if (pointsElsewhere(read)) return { ...warn(notReported, read), doubt };

  const problem = "the reply for a key that was never written does not count as absent";
  const reply = templates && read.reply;
  const { key } = read.of;
  if (reply !== null) {
    const known = { place: rules.value, found: survey.shown[0]?.reply ?? reply };
    const describe = reply.code === undefined ? describeAbsence : describeAbsenceExactly;
    const pattern = describe(reply, key, known);
    const rule = saysAbsent(reply, key, known) ? "absent" : "absentOrFailed";
    const correction = [...(rules[rule] ?? []), pattern];
    if (pattern !== null) return { ...blame(survey, read, rule), problem, correction };
  }

  if (isAnswered(read) || NOT_FOUND.test(read.reply?.text ?? "")) {
    const advice = templates
      ? "list what only this reply has, such as { /version: 0 }"
      : RETURN_NULL;
    return { ...blame(survey, read, "absent"), problem, advice };
  }

  // The read got a server error. Runs can do without missing keys, but see more if it is listed.
  if (reply === null) return warn(notReported, read);
  const error = { status: reply.code ?? reply.status, ...describeReply(reply, key) };
  const correction = [...(rules.absentOrFailed ?? []), error];
  const improvement = {
    ...blame(survey, read, "absentOrFailed"),
    problem: notReported,
    correction,
  };
  return { ...warn(notReported, read), improvement, doubt };
}

/** Warns if the reply that counts as absent could also mean a failure. */
function checkAbsenceIsClear(reads: SentRequests, survey: Survey): Finding {
  if (survey.rules("read").absentOrFailed !== undefined) {
    return {
      warning:
        "smoke test: the reply for a missing key could also mean a failure, so a key that vanishes shows only as reads that fail, and deletes are not tested; if it never means a failure, rename absentOrFailed to absent",
    };
  }

  const error = reads.find((read) => {
    const { reply } = read;
    const isError = reply?.code !== undefined && !looksOk(read);
    return isError && reply.status !== 404 && !NOT_FOUND.test(reply.text);
  });
  const advice =
    "if this reply for a missing key can also mean a failure, list it in absentOrFailed";
  return error ? warn(advice, error) : null;
}

/**
 * Finds a refusal that passes for a success. A request was probably refused if it had no effect,
 * and its reply differs from those of the requests that worked.
 */
function checkHiddenRefusals({ worked, idle }: IdleRequests, survey: Survey): Finding {
  const [refused] = idle;
  if (refused === undefined) return null;

  const { node, f } = refused;
  const mistake = {
    ...blame(survey, refused, "ok"),
    problem: `${node} answered a ${f} differently from ${worked[0]!.node}, and it had no effect, so a refusal could pass for a success`,
    evidence: quote(worked[0]!, refused),
  };
  const ifAcknowledged = `if ${node} has acknowledged the ${f}, list both replies in ok, and runs judge the loss`;
  const withKey = ({ reply, of }: SentRequest) => ({ reply: reply!, key: of.key });
  const ok = listDistinct(
    worked.map((attempt) =>
      describeDifference(withKey(attempt), idle.map(withKey), listValues(survey)),
    ),
  );

  // Only the user knows what a number means, or a reply that calls itself a success.
  if (ok.includes(null) || describeSuccess(refused.reply!) !== null) {
    const ifRefused = ok.includes(null)
      ? "list in ok what only a success has, such as { /result: 1 }"
      : `use ok: ${formatSetting(ok)}`;
    return { ...mistake, advice: `if that is a refusal, ${ifRefused}; ${ifAcknowledged}` };
  }

  return { ...mistake, correction: ok, advice: ifAcknowledged };
}

/**
 * A new list must be empty, and then have two appends in their order. Elements that are repeated are
 * left to the run, because no mistake in a definition explains them.
 */
function checkList({ before, appends, after }: TriedList, survey: Survey): Finding {
  const failed = appends.find((append) => !hasSucceeded(append));
  if (failed !== undefined) {
    const problem = "the append fails, although writes succeed";
    return isRefused(failed) || isFinal(failed)
      ? { ...blame(survey, failed), problem, advice: COMPARE }
      : warn("an append failed", failed);
  }
  if (!isAnswered(after) && !isFinal(after)) return warn("the read of a list failed", after);

  const { value: list = null } = after;
  const [first, second] = appends.map(({ of }) => of.value);
  const isInOrder =
    isArray(list) && list.includes(first!) && list.indexOf(first!) < list.lastIndexOf(second!);
  if (!isInOrder) {
    return {
      ...blame(survey, after),
      problem: `${previewValue(first!)} and then ${previewValue(second!)} were appended, but the read does not return a list of them in this order`,
      evidence: quote(...appends, after),
      advice: `append must add to the end, and readList must return the whole list in JSON, at the place that its field value names; ${TEST_ANYWAY}`,
    };
  }

  if (!isAbsent(before)) {
    if (!isAnswered(before)) return warn("the read of a new list failed", before);
    const problem = "the reply for a list that was never written does not count as absent";
    const advice = "list what only this reply has, such as { /items: null }";
    return { ...blame(survey, before, "absent"), problem, advice };
  }

  const unlisted = requireListed(appends, survey);
  if (unlisted !== null) return unlisted;

  // A store that refuses with the status of a success may do the same for lists.
  const lacksOk = ({ f }: SentRequest) =>
    survey.mayHideRefusals(f) && !survey.mayHideRefusals(f === "append" ? "write" : "read");
  const doubtful = [...appends, after].find(lacksOk);
  if (doubtful === undefined) return null;
  return {
    ...blame(survey, doubtful, "ok"),
    problem: "only the request for registers lists its successes, so an error could pass for one",
    advice: "list in ok what only a success has",
  };
}

/** A transaction must write two keys, and another one must find them, and nothing for a third. */
function checkTransaction(
  { writing, reading, expected }: TriedTransaction,
  survey: Survey,
): Finding {
  const last = reading ?? writing;
  if (sameJson(last.value ?? null, expected)) return null;
  if (last.reply === null) return warn("a transaction failed", last);

  const { name } = survey.templates!;
  const problem = hasSucceeded(last)
    ? `its reads should find ${JSON.stringify(expected)}, but they give ${JSON.stringify(last.value)}`
    : `it fails, although writes succeed: ${errorMessage(last.error)}`;
  const places = name === "http" ? ", and the pointers results and value with the reply" : "";
  return {
    field: [name, "transaction"],
    problem,
    evidence: quote(...new Set([writing, last])),
    advice: `${COMPARE}${places}; ${TEST_ANYWAY}`,
  };
}

/** All client nodes must answer reads. */
function checkReaders({ reads, definition, clientNodes, writers }: Survey): Finding {
  const answering = listNodes(reads.filter(hasSucceeded));
  const failed = reads.filter(({ node }) => !answering.includes(node));
  if (failed.length === 0 || definition.clientNodes === "leader") return null;

  // A server error is left to the run, even if its words say that the node is a follower.
  const nodes = listNodes(failed).join(", ");
  const refusals = failed.filter(isNotItsJob);
  const refused = refusals.find((read) => isRefused(read) || read.error instanceof DefiniteError);
  if (refused === undefined) {
    const what = lacksValue(failed[0]!.error) ? "never returned the value" : "answered no read";
    return warn(`${nodes} ${what} (clientNodes names the nodes that must)`, failed[0]!);
  }

  // The nodes that fail stay in the list, so that runs judge them.
  const serving = clientNodes.filter((node) => !listNodes(refusals).includes(node));
  const isLeader = serving.length === 1 && writers.includes(serving[0]!);
  return {
    field: ["clientNodes"],
    problem: `${nodes} refused reads`,
    evidence: refused.lines,
    correction: isLeader ? "leader" : serving,
  };
}

/** The writes at each node must reach another node. */
function checkReplication(survey: Survey): Finding[] {
  const { definition, templates, kept, unseen } = survey;
  // A write that was surely acknowledged, and that no node has, is lost. The run must see that.
  const isListed = definition.http?.write.ok !== undefined;
  const lost = unseen.filter((write) => isListed || (templates && hasSameReply(write, kept)));
  const loss = lost[0] ? warn("a write was acknowledged, but no read returned it", lost[0]) : null;

  const reads = survey.reads.filter((one) => !lost.some(({ of }) => of === one.of));
  const behind = reads.filter((one) => hasSucceeded(one) && !shows(one));
  if (behind.length === 0) return [loss];

  const silent = findSilentWriters(reads);
  const read = behind.find(({ of }) => silent.includes(of.writer));
  if (read === undefined) {
    return [loss, warn(`a write to ${behind[0]!.of.writer} has not arrived yet`, behind[0]!)];
  }

  if (behind.every(({ node }) => survey.unreadable.includes(node))) {
    const problem = `${listNodes(behind).join(", ")} do not seem to have the path of the read`;
    return [{ field: ["clientNodes"], problem, evidence: read.lines, correction: survey.readers }];
  }

  const write = survey.accepted.find(({ of }) => of === read.of)!;
  const waitedMs = survey.replicationMs;
  const mistake = {
    problem: `no write to ${silent.join(", ")} reached another node within ${waitedMs / 1000} s`,
    evidence: quote(write, read),
    missed: { node: read.node, waitedMs },
  };
  const advice = `if replication is slower, raise readyWithin; ${TEST_ANYWAY}`;
  const correction = survey.writers.filter((node) => !silent.includes(node));
  if (correction.length > 0) return [{ ...mistake, field: ["writeNodes"], correction, advice }];

  const checkAddresses = "check the addresses that the nodes get of each other";
  return [{ ...mistake, field: [], advice: `${checkAddresses}; ${advice}` }];
}
