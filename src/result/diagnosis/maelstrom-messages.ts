/** Finds and labels the messages of Maelstrom tests. The content of messages is untrusted. */

import type { Json } from "../../../checker/history/event.js";
import type { ShownOperation } from "../../../checker/linearizability/details.js";
import type { RecordedMessage } from "../../core/message.js";
import { formatJson, truncate } from "./format.js";
import type { MessageFormat, Proof } from "./messages.js";

const CLIENTS = "clients";

/**
 * All messages that the client sent and received during the operation. For an operation that timed
 * out, that includes the messages until the end of the run.
 */
const findDialogue = (
  op: ShownOperation,
  messages: readonly RecordedMessage[],
): readonly RecordedMessage[] => {
  const end = op.end ?? Number.POSITIVE_INFINITY;
  return messages.filter(
    ({ connection, sent }) => connection === op.invoked + 1 && sent >= op.start && sent <= end,
  );
};

/**
 * The messages that contain a value written by the operations, in the order in which they were
 * sent. They show how the value spread. If no message contains such a value, the result is all
 * messages between nodes, the latest first.
 */
const rankBetweenNodes = (
  proof: Proof,
  messages: readonly RecordedMessage[],
): readonly RecordedMessage[] => {
  const between = messages.filter(({ from, to }) => from !== CLIENTS && to !== CLIENTS);

  const values = new Set(
    proof.operations.filter(({ f }) => f !== "read").flatMap(({ value }) => findWritten(value)),
  );
  const related = between.filter(({ text }) =>
    textWithoutIds(text)
      .match(INTEGER)
      ?.some((value) => values.has(value)),
  );

  return related.length > 0 ? related : between.toReversed();
};

/** Integers, also within strings, but not within names such as n1. */
const INTEGER = /(?<![\w.])-?\d+(?![\w.])/g;

/**
 * Removes the ids of a message, so that they are not mistaken for values. It works on the text,
 * because a truncated message cannot be parsed as JSON.
 */
const textWithoutIds = (text: string): string =>
  text.replace(/"(?:msg_id|in_reply_to|id)"\s*:\s*\d+/g, "");

/**
 * The integers that an operation wrote: its value, or those of the writes `["append", 3, 7]` in a
 * transaction.
 */
const findWritten = (value: Json): readonly string[] => {
  if (typeof value === "number") return [String(value)];
  if (!Array.isArray(value)) return [];
  const parts = value as readonly Json[];

  if (parts.some(Array.isArray)) {
    return parts.flatMap((part) =>
      Array.isArray(part) && part[0] !== "r" ? findWritten(part.at(-1) ?? null) : [],
    );
  }
  return findWritten(parts.at(-1) ?? null);
};

/** At most this many messages between nodes are stored for one proof. */
const SELECTED_MAX = 500;

const select = (proof: Proof, messages: readonly RecordedMessage[]): readonly RecordedMessage[] => [
  ...proof.operations.flatMap((op) => findDialogue(op, messages)),
  ...rankBetweenNodes(proof, messages).slice(0, SELECTED_MAX),
];

/** The length of a label in the diagram of messages, in characters. */
const LABEL_MAX = 22;
/** The fields of a message that say nothing about its content. */
const ENVELOPE = new Set(["type", "msg_id", "in_reply_to"]);

/** Labels a message with its type and its other fields: `broadcast 7`, `read_ok […,7]`. */
const label = ({ text, bytes }: Pick<RecordedMessage, "text" | "bytes">): string => {
  const body = parseBody(text);
  const type = body?.["type"] ?? /"type"\s*:\s*"([\w-]{1,20})"/.exec(text)?.[1];
  if (typeof type !== "string") return `${bytes} bytes`;

  const fields = Object.entries(body ?? {}).filter(([name]) => !ENVELOPE.has(name));
  return truncate([type, ...fields.map(([, value]) => formatField(value))].join(" "), LABEL_MAX);
};

/** Formats a field. A long list is shown by its last element, which distinguishes its versions. */
const formatField = (value: Json): string => {
  if (typeof value === "string") return value;
  const elements = Array.isArray(value) ? (value as readonly Json[]) : [];
  return elements.length > 4
    ? `[…,${formatJson(elements.at(-1) ?? null, 9)}]`
    : formatJson(value, LABEL_MAX);
};

const parseBody = (text: string): { readonly [name: string]: Json } | null => {
  try {
    const { body } = JSON.parse(text) as { readonly body?: { readonly [name: string]: Json } };
    return typeof body === "object" && !Array.isArray(body) ? body : null;
  } catch {
    return null;
  }
};

export const MAELSTROM_MESSAGES: MessageFormat = { select, findDialogue, rankBetweenNodes, label };
