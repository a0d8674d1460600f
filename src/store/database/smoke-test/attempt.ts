/**
 * The smoke test tries a definition with a few requests before a run. An attempt is one such
 * request with its outcome. This file defines attempts, and the predicates on them.
 */

import { isArray, type Json } from "../../../../checker/base/json.js";
import type { MicroOp } from "../../../../checker/base/micro-op.js";
import { DefiniteError } from "../definition.js";
import { REDIRECTS } from "../templates/http-connection.js";
import { lacksValue } from "../templates/replies.js";
import {
  FOLLOWER,
  isOk,
  isSuccess,
  type Operation,
  type ParsedReply,
} from "../templates/template.js";
import { findValue } from "./corrections.js";

/** A key, the value that it should have, and the node that gets its writes. */
export interface Entry {
  readonly writer: string;
  readonly key: string;
  readonly value: Json;
}

/** An operation on the entry `of`, sent to `node`. A dump or transaction only reads its key. */
export interface Request {
  readonly f: Operation | "transact";
  readonly of: Entry;
  readonly node: string;
  /** What a compare-and-set puts in the place of the entry's value. Default: that value. */
  readonly to?: Json;
  /** The steps of a transaction. Its value is then the list of what they have found. Default: a read of the key. */
  readonly steps?: readonly MicroOp[];
  /** If true, the value of a dump is the list of its keys. The entry's key is their prefix. */
  readonly listsKeys?: boolean;
}

export const ask = (f: Request["f"], of: Entry, node = of.writer): Request => ({ f, of, node });

export interface SentRequest extends Request {
  /** What was read for the key, or null. Undefined if the operation failed. */
  readonly value: Json | undefined;
  readonly error: unknown;
  /** Null if no reply came or it cannot be parsed. For a `client` it holds the result or error. */
  readonly reply: ParsedReply | null;
  /** The names of the headers of that reply, in lower case. Only HTTP has any. */
  readonly headerNames: readonly string[];
  /** The node that got the last request. It differs from `node` after a redirect. */
  readonly lastNode: string;
  /** The last requests and replies, as evidence for the user. */
  readonly lines: readonly string[];
}

export type SentRequests = readonly SentRequest[];

/** These statuses do not change when the cluster has settled. */
const FINAL_STATUSES = [401, 404, 405, 411, 415, 422, 501];

export const hasSucceeded = ({ value }: SentRequest): boolean => value !== undefined;

export const isAbsent = ({ value }: SentRequest): boolean => value === null;

/** Whether the read returned the value that was written. */
export const shows = ({ value, of }: SentRequest): boolean => value === of.value;

/** Whether the read of a list returned the element that was appended. */
export const showsElement = ({ value = null, of }: SentRequest): boolean =>
  isArray(value) && value.includes(of.value);

/** Whether the node has understood the request and refused it. */
export const isRefused = ({ value, reply }: SentRequest): boolean =>
  value === undefined && reply !== null && reply.status < 500;

/** Whether the node has either done or refused the request. */
export const isAnswered = (attempt: SentRequest): boolean =>
  hasSucceeded(attempt) || isRefused(attempt);

/** Whether the request has failed in a way that waiting does not cure. */
export const isFinal = ({ value, reply }: SentRequest): boolean =>
  value === undefined && FINAL_STATUSES.includes(reply?.status ?? 0);

/** Whether a node says, by the status or words of a failure, that the request is not its job. */
export function isNotItsJob(attempt: SentRequest): boolean {
  const { f, error, reply } = attempt;
  if (f === "read" && lacksValue(error)) return false;
  const isDefinite = error instanceof DefiniteError && error.error !== "unreachable";
  return isDefinite || isRefused(attempt) || FOLLOWER.test(reply?.text ?? "");
}

/** Whether a failure only says that another node must be asked, and so says nothing about the key. */
export const pointsElsewhere = ({ value, reply }: SentRequest): boolean =>
  value === undefined &&
  reply !== null &&
  (REDIRECTS.includes(reply.status) || FOLLOWER.test(reply.text));

/** Whether the reply would count as a success if the definition had no rules for it. */
export const looksOk = ({ reply, of }: SentRequest): boolean =>
  reply !== null && isOk({}, reply, of.key);

/** Finds the written value in a successful reply, even if the definition does not extract it. */
export const locateValue = ({ reply, of }: SentRequest): string | null =>
  reply !== null && isSuccess(reply.status) ? findValue(reply, of.key, of.value) : null;

/** Whether the reply contains the written value, whether or not the definition extracts it. */
export const hasValue = (read: SentRequest): boolean => shows(read) || locateValue(read) !== null;

/** Whether the reply contains the written value, but the definition does not extract it. */
export const isMisread = (read: SentRequest): boolean => hasValue(read) && !shows(read);

export const listNodes = (attempts: SentRequests): string[] => [
  ...new Set(attempts.map(({ node }) => node)),
];

/**
 * Whether any of `others` got the same reply as `own`, apart from its key, its value and its node.
 */
export function hasSameReply(own: SentRequest, others: SentRequests): boolean {
  const generalize = ({ reply, of, node }: SentRequest) =>
    [of.key, JSON.stringify(of.value), node].reduce(
      (text, part) => text.replaceAll(part, ""),
      `${reply?.status} ${reply?.text}`,
    );
  return others.map(generalize).includes(generalize(own));
}

/**
 * Finds the writers whose value no other node has returned, although other nodes answer reads. A
 * writer that neither sends nor receives values is not listed: it is cut off, which the run must
 * judge. But if no value has reached any other node, all writers are listed.
 */
export function findSilentWriters(reads: SentRequests): readonly string[] {
  const remote = reads.filter((read) => read.node !== read.of.writer && hasSucceeded(read));
  const arrived = remote.filter(shows);
  const writers = [...new Set(remote.map(({ of }) => of.writer))];
  if (arrived.length === 0) return writers;

  const receivers = listNodes(arrived);
  const senders = arrived.map(({ of }) => of.writer);
  return writers.filter((writer) => receivers.includes(writer) && !senders.includes(writer));
}
