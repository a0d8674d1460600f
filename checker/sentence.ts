/**
 * Sentences in parts, so that a page can link the clients, nodes, keys and faults that they name.
 */

import { capital } from "./base/text.js";
import type { Json } from "./history/event.js";
import { describeAnsweringNode, findAnsweringNode, type Operation } from "./history/operation.js";

/** Part of a sentence: text, or the name of something in the run. */
export type Phrase =
  | string
  | {
      readonly kind: "client" | "node" | "key" | "fault";
      readonly id: string;
      readonly text: string;
    };
export type Sentence = readonly Phrase[];

export const sentenceText = (sentence: Sentence): string =>
  sentence.map((phrase) => (typeof phrase === "string" ? phrase : phrase.text)).join("");

export const clientPhrase = (client: number): Phrase => ({
  kind: "client",
  id: String(client),
  text: `client ${client}`,
});

export const nodePhrase = (name: string): Phrase => ({ kind: "node", id: name, text: name });

/** Links to the node that answered an operation. Null: the history names none. */
export function answeringNodePhrase(op: Pick<Operation, "node" | "redirectedTo">): Phrase | null {
  const id = findAnsweringNode(op);
  return id === null ? null : { kind: "node", id, text: describeAnsweringNode(op)! };
}

/** A longer key would push the rest of its sentence out of sight. */
const KEY_LENGTH_MAX = 40;

/** Names that read as variables: a single letter such as x, or a numbered name such as k9. */
const VARIABLE = /^([a-z]|[a-z]+\d[\w-]*)$/;
const NODE = /^n\d+$/;

/**
 * Puts "key" before a key that could be taken for something else: a value (7, nil), a word of the
 * sentence (all), a transaction (T1) or a node (n2).
 */
export const markKey = (key: string): string =>
  VARIABLE.test(key) && !NODE.test(key) ? key : `key ${key}`;

/** The phrase for a key. `rest` is what follows the key in it, such as its value. */
export function keyPhrase(key: Json, rest = ""): Phrase {
  const id = typeof key === "string" ? key : JSON.stringify(key);
  const name = id.length > KEY_LENGTH_MAX ? `${id.slice(0, KEY_LENGTH_MAX - 1)}…` : id;
  return { kind: "key", id, text: rest === "" ? `key ${name}` : markKey(name) + rest };
}

/** How the sentence of a counterexample begins if it is about one key. */
export const openWithKey = (key: string | null): string => (key === null ? "" : `key ${key}: `);

/** Finishes a text, and turns the key from `openWithKey` into a phrase of its own. */
export function linkOpeningKey(text: string, key: string | null): Sentence {
  const opening = openWithKey(key);
  if (key === null || !text.startsWith(opening)) return finishSentence([text]);
  return finishSentence([
    { kind: "key", id: key, text: `Key ${key}` },
    `: ${text.slice(opening.length)}`,
  ]);
}

/** Capitalizes the first word, unless it is one of the `names` or looks like n2, and adds the full stop. */
export function finishSentence(
  [first = "", ...rest]: Sentence,
  names: readonly string[] = [],
): Sentence {
  const capitalize = (text: string): string =>
    /^[\w-]+\d/.test(text) || names.includes(text.split(/[ ,']/, 1)[0]!) ? text : capital(text);
  const isName = typeof first !== "string" && (first.kind === "node" || first.kind === "key");
  let opening = first;
  if (typeof first === "string") opening = capitalize(first);
  else if (!isName) opening = { ...first, text: capitalize(first.text) };

  return [opening, ...rest, ...(/[.!?]$/.test(sentenceText([opening, ...rest])) ? [] : ["."])];
}

export const joinSentences = (...sentences: readonly Sentence[]): Sentence =>
  sentences
    .filter(({ length }) => length > 0)
    .flatMap((sentence, i) => (i === 0 ? sentence : [" ", ...sentence]));

/** For a finding that a write took effect twice, which need not be the fault of the database. */
export const RETRY_HINT = "a client that retries a write can cause this";
