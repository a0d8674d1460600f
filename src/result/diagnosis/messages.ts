/**
 * Selects the messages that relate to a violation, for storage and for drawing, and labels them.
 * The content of messages is untrusted.
 */

import { isObject, type JsonObject } from "../../../checker/base/json.js";
import type { Json } from "../../../checker/history/event.js";
import type { ShownOperation } from "../../../checker/linearizability/details.js";
import type { RecordedMessage } from "../../core/message.js";
import { formatJson, truncate } from "./format.js";

/** Operations that together prove a violation. */
export interface Proof {
  readonly key: string | null;
  readonly operations: readonly ShownOperation[];
  /** The message that arrived too late. */
  readonly delivery?: Pick<RecordedMessage, "from" | "to" | "sent"> | null;
}

/** Finds and labels messages in the format of a protocol. */
export interface MessageFormat {
  /** The messages to store for a proof. */
  readonly select: (
    proof: Proof,
    messages: readonly RecordedMessage[],
  ) => readonly RecordedMessage[];
  /** The requests and replies of an operation. */
  readonly findDialogue: (
    op: ShownOperation,
    messages: readonly RecordedMessage[],
  ) => readonly RecordedMessage[];
  /** The messages between nodes that belong to a proof, the most relevant first. */
  readonly rankBetweenNodes: (
    proof: Proof,
    messages: readonly RecordedMessage[],
  ) => readonly RecordedMessage[];
  /** A short label for a message. `of` is its operation, or null for a message between nodes. */
  readonly label: (
    message: RecordedMessage,
    key: string | null,
    of: ShownOperation | null,
  ) => string;
}

/** Messages are stored for this many proofs at most. */
const PROOFS_MAX = 10;
/** If a proof has more messages than this, those that mention its key are preferred. */
const KEPT_MAX = 2000;
/** Messages are kept for this many nanoseconds before and after the operations. */
const MARGIN = 20e6;

/** Selects the messages around the proofs. They stay in the given order. */
export const selectMessages = (
  proofs: readonly Proof[],
  messages: readonly RecordedMessage[],
  format = STORE_MESSAGES,
): readonly RecordedMessage[] => {
  const kept = new Set(
    proofs
      .filter(({ operations }) => operations.length > 0)
      .slice(0, PROOFS_MAX)
      .flatMap((proof) => format.select(proof, messages)),
  );
  const deliveries = new Set(proofs.flatMap(({ delivery }) => delivery ?? []).map(idOf));
  return messages.filter((message) => kept.has(message) || deliveries.has(idOf(message)));
};

const idOf = ({ from, to, sent }: Pick<RecordedMessage, "from" | "to" | "sent">): string =>
  `${from} ${to} ${sent}`;

/** Selects the messages that were sent or under way during a proof. */
const selectAround = (
  proof: Proof,
  messages: readonly RecordedMessage[],
): readonly RecordedMessage[] => {
  const [from, to] = proofInterval(proof);
  const meanwhile = messages.filter(
    ({ sent, arrived }) =>
      sent <= to + MARGIN && (sent >= from - MARGIN || (arrived !== null && arrived >= from)),
  );
  if (meanwhile.length <= KEPT_MAX) return meanwhile;

  const { key } = proof;
  const ofKey =
    key === null ? meanwhile : meanwhile.filter((message) => mentions(message.text, key));
  return [...new Set([...ofKey.slice(-KEPT_MAX), ...meanwhile.slice(-(KEPT_MAX / 4))])];
};

const proofInterval = ({ operations }: Proof): readonly [from: number, to: number] => [
  Math.min(...operations.map(({ start }) => start)),
  Math.max(...operations.map(({ start, end }) => end ?? start)),
];

export interface MessageList {
  readonly proof: Proof;
  /** In the order in which they were sent. */
  readonly messages: readonly ListedMessage[];
  /** Number of further messages for the same key and time, which are left out. */
  readonly omitted: number;
}

interface ListedMessage {
  readonly message: RecordedMessage;
  /** The operation of a request or reply; null for messages between nodes. */
  readonly of: ShownOperation | null;
  readonly label: string;
}

/** The diagram of a proof is filled with messages between nodes up to this many arrows. */
const DRAWN_MAX = 36;

/**
 * Lists the requests and replies of the operations, and the messages between nodes about the same
 * key meanwhile. If there are too many, prefers messages that contain a value of the operations,
 * and then the latest.
 */
export const listMessages = (
  proof: Proof,
  messages: readonly RecordedMessage[],
  format = STORE_MESSAGES,
): MessageList | null => {
  const [from, to] = proofInterval(proof);
  const meanwhile = messages.filter(
    ({ sent, arrived }) =>
      sent <= to + MARGIN && (arrived ?? Number.POSITIVE_INFINITY) >= from - MARGIN,
  );

  const ofClients = new Map(
    proof.operations.flatMap((op) =>
      format.findDialogue(op, meanwhile).map((message) => [message, op] as const),
    ),
  );
  if (ofClients.size === 0) return null;

  const between = format.rankBetweenNodes(
    proof,
    meanwhile.filter(({ sent }) => sent <= to),
  );
  const shown = between.slice(0, Math.max(0, DRAWN_MAX - ofClients.size));

  const chosen = new Set([...ofClients.keys(), ...shown]);
  const listed = messages
    .filter((message) => chosen.has(message))
    .map((message) => {
      const of = ofClients.get(message) ?? null;
      return { message, of, label: format.label(message, proof.key, of) };
    });
  return { proof, messages: listed, omitted: between.length - shown.length };
};

/** Ranks the messages that contain a value of the operations first, and then the latest. */
const rankBetweenNodes = (
  proof: Proof,
  messages: readonly RecordedMessage[],
): readonly RecordedMessage[] => {
  const values = proof.operations.flatMap(valuesOf);
  return amongNodes(proof, messages)
    .map((message, i) => ({
      message,
      i,
      rank: values.some((each) => holds(message.text, each)) ? 1 : 0,
    }))
    .sort((a, b) => b.rank - a.rank || b.i - a.i)
    .map(({ message }) => message);
};

const CLIENTS = "clients";

export interface SoughtDelivery {
  /** Index of the write's invocation. */
  readonly operation: number;
  readonly key: string;
  readonly value: Json;
  /** The node that acknowledged the write. */
  readonly from: string;
  /** The node that should have received the write. */
  readonly to: string;
  /** The time by which it should have arrived, in nanoseconds. */
  readonly before: number;
  /** Whether no other operation can have caused a message with the same content by this time. */
  readonly isUnique: (until: number) => boolean;
}

/**
 * Finds the message by which the node that accepted a write forwarded it to another node. Returns
 * null if that message is ambiguous, or if any message brought the write in time.
 */
export const findDelivery = (
  messages: readonly RecordedMessage[],
  sought: SoughtDelivery,
): RecordedMessage | null => {
  const request = messages.find(
    ({ operation, from, to }) =>
      operation === sought.operation && from === CLIENTS && to === sought.from,
  );
  if (request === undefined) return null;

  const carries = (text: string): boolean => {
    const message = objectIn(text);
    if (message === null) return false;
    return anyWithin(
      message,
      (each) => each["key"] === sought.key && same(valueIn(each), sought.value),
    );
  };
  const carriers = messages.filter(
    ({ from, to, sent, text }) =>
      from !== CLIENTS && to === sought.to && sent >= request.sent && carries(text),
  );

  if (carriers.some(({ arrived }) => arrived !== null && arrived <= sought.before)) return null;
  const forwarded = carriers.find(({ from }) => from === sought.from);
  return forwarded !== undefined && sought.isUnique(forwarded.sent) ? forwarded : null;
};

/**
 * Selects the messages between nodes that mention the key, and the replies to them. A reply has the
 * id of its request and the opposite direction.
 */
const amongNodes = (
  { key }: Proof,
  messages: readonly RecordedMessage[],
): readonly RecordedMessage[] => {
  const nodes = messages.filter(
    ({ from, to, text }) => from !== CLIENTS && to !== CLIENTS && !isHello(text),
  );
  if (key === null) return nodes;

  const asked = new Set<string>();
  return nodes.filter((message) => {
    const op = objectIn(message.text)?.["op"];
    if (mentions(message.text, key)) {
      if (typeof op === "number") asked.add(JSON.stringify([message.to, message.from, op]));
      return true;
    }
    return typeof op === "number" && asked.has(JSON.stringify([message.from, message.to, op]));
  });
};

/** Whether this is the greeting with which a node of the reference store opens a connection. */
const isHello = (text: string): boolean => text.startsWith('{"peer":');

const mentions = (text: string, key: string): boolean => text.includes(JSON.stringify(key));

/** Values that identify an operation: written or read. */
const valuesOf = ({ f, value: own }: ShownOperation): readonly Json[] => {
  if (f === "cas" && Array.isArray(own)) return own.slice(1);
  return own === null ? [] : [own];
};

/** Whether a message has a field `value` with the wanted value, at any depth. */
const holds = (text: string, wanted: Json): boolean => {
  const message = objectIn(text);
  return message !== null && anyWithin(message, (each) => same(each["value"], wanted));
};

/** Parses a message. Returns null for truncated messages and for other formats than JSON. */
const objectIn = (text: string): JsonObject | null => {
  try {
    const json = JSON.parse(text) as Json;
    return isObject(json) ? json : null;
  } catch {
    return null;
  }
};

/** Messages are untrusted, so the search in them stops at this depth. */
const DEPTH_MAX = 8;

/** Whether this value or any object inside it is wanted. The search ends at the first match. */
const anyWithin = (json: Json, wanted: (each: JsonObject) => boolean, depth = 0): boolean => {
  if (depth > DEPTH_MAX) return false;
  if (Array.isArray(json)) return json.some((each: Json) => anyWithin(each, wanted, depth + 1));
  if (!isObject(json)) return false;
  return wanted(json) || Object.values(json).some((each) => anyWithin(each, wanted, depth + 1));
};

const same = (a: Json | undefined, b: Json): boolean =>
  a !== undefined && JSON.stringify(a) === JSON.stringify(b);

/** The length of a label in the diagram of messages, in characters. */
const LABEL_MAX = 22;
/** A longer list is shown by its last element. */
const LIST_MAX = 4;

/**
 * Labels a message with its type and the value that it carries for the key: `write 7`, `ok 7`,
 * `replicate 7`, `ack`.
 */
export const labelMessage = (
  { text, bytes }: Pick<RecordedMessage, "text" | "bytes">,
  key: string | null,
  of: Pick<ShownOperation, "f"> | null = null,
): string => {
  const message = objectIn(text);
  if (message === null) {
    // A truncated message is no valid JSON, but its type is at its start.
    const type = /^\{"(?:kind|op)":"([\w-]{1,20})"/.exec(text)?.[1];
    return truncate(type ?? `${bytes} bytes`, LABEL_MAX);
  }

  const { op, ok, error, kind } = message;
  if (typeof op === "string" && "id" in message) {
    return truncate(`${op}${formatCarriedValue(message, key)}`, LABEL_MAX);
  }

  if (ok === true) {
    // The reply to a write carries null, which says nothing.
    const hasValue = of === null || of.f === "read";
    return truncate(hasValue ? `ok${formatCarriedValue(message, null)}` : "ok", LABEL_MAX);
  }
  if (ok === false) return truncate(typeof error === "string" ? error : "refused", LABEL_MAX);

  if (typeof kind === "string") {
    return truncate(`${kind}${formatCarriedValue(message, key)}`, LABEL_MAX);
  }
  return `${bytes} bytes`;
};

/**
 * Formats the value that a message carries for a key, after a blank. It is empty if there is none.
 */
const formatCarriedValue = (message: JsonObject, key: string | null): string => {
  if (message["op"] === "cas") {
    return ` ${formatJson(message["from"] ?? null, 8)} → ${formatJson(message["to"] ?? null, 8)}`;
  }
  if (message["op"] === "read" || message["op"] === "txn") return "";

  const part = key === null ? message : (partOf(message, key) ?? message);
  const value = valueIn(part);
  if (value === undefined) return "";
  if (value === null) return " nothing";

  // The last element distinguishes the versions of a long list.
  const isLong = Array.isArray(value) && value.length > LIST_MAX;
  return isLong ? ` […,${formatJson(value.at(-1) as Json, 9)}]` : ` ${formatJson(value, 14)}`;
};

/**
 * Finds the part of a message about several keys that concerns this key. Of several such parts it
 * returns the last.
 */
const partOf = (json: Json, key: string): JsonObject | null => {
  let part: JsonObject | null = null;
  anyWithin(json, (each) => {
    if (each["key"] === key) part = each;
    return false;
  });
  return part;
};

/** The first field named `value` at any depth. */
const valueIn = (json: JsonObject): Json | undefined => {
  let value: Json | undefined;
  anyWithin(json, (each) => {
    value = each["value"];
    return value !== undefined;
  });
  return value;
};

/**
 * The messages of the reference store. Its clients send the index of the operation with each
 * request.
 */
export const STORE_MESSAGES: MessageFormat = {
  select: selectAround,
  findDialogue: ({ invoked }, messages) =>
    messages.filter(({ operation }) => operation === invoked),
  rankBetweenNodes,
  label: labelMessage,
};
