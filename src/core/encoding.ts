/**
 * Translates between the keys and values of a history and those that an external database gets.
 *
 * A history has short keys and small numbers. To test unusual data, a key may have an edge case,
 * which either adds a text (its pad) to the name of the key, or replaces its numbers by unusual
 * values.
 */

import type { Json } from "../../checker/base/json.js";
import { formatCount } from "../../checker/base/text.js";
import {
  EDGE_CASES,
  type EdgeCase,
  findEdgeCase,
  isUnexpectedReply,
  PLAIN_KEY,
  PLAIN_PREFIX,
} from "../../checker/edge-cases.js";
import { hideSecrets } from "./secrets.js";

/** A value as a store of texts holds it. Such a store returns 5 as "5". */
export const formatText = (value: Json): string =>
  typeof value === "string" ? value : JSON.stringify(value);

const SHOWN_LENGTH = 40;

/** The beginning of a value, and the length of a long one. */
export function previewValue(value: Json): string {
  const text = hideSecrets(JSON.stringify(value));
  if (text.length <= SHOWN_LENGTH) return text;
  const length = formatCount(formatText(value).length, "character");
  return `${text.slice(0, SHOWN_LENGTH / 4)}… (${length})`;
}

/**
 * Only about this many numbers of a key are replaced by unusual values. Each sent value is
 * remembered, so the limit bounds the memory of a key that is written throughout a long run.
 */
const UNUSUAL_MAX = 1000;

/** Stands in for 0. No built-in workload writes this number, and it fits in 32 bits. */
export const INSTEAD_OF_ZERO = 1_000_000_000;

/** Exchanges 0 and `INSTEAD_OF_ZERO`. It is its own inverse. */
export function swapZero(value: Json): Json {
  if (value === 0) return INSTEAD_OF_ZERO;
  return value === INSTEAD_OF_ZERO ? 0 : value;
}

const WHOLE_PLAIN_KEY = new RegExp(`^${PLAIN_KEY}$`);

/**
 * Returns what is put before this key. With `hasBareKeys`, the database can have no data of another
 * run, so the usual keys of walks need nothing.
 */
export const findPrefix = (key: string, prefix: string, hasBareKeys = false): string =>
  hasBareKeys && WHOLE_PLAIN_KEY.test(key) ? "" : prefix;

interface EncodingOptions {
  /** The keys that it accepts get no edge case. Default: none. */
  readonly isPlain?: (key: string) => boolean;
  /** As in `findPrefix`. Default: false. */
  readonly hasBareKeys?: boolean;
}

interface UnusualKey {
  readonly edgeCase: EdgeCase;
  /**
   * The number that each value stands for, by its text, in the order in which they were first sent.
   */
  readonly sent: Map<string, number>;
}

/**
 * The encoding that all clients of a run share. Different keys stay different, and so do different
 * values of one key.
 */
export class Encoding {
  /** Put before every key, so that runs on the same database do not see each other's data. */
  readonly prefix: string;
  readonly #edgeCases: readonly string[];
  readonly #options: EncodingOptions;
  readonly #keys = new Map<string, UnusualKey | null>();
  /** The keys that have a pad, by their names in the database. */
  readonly #padded = new Map<string, string>();

  constructor(prefix = "", edgeCases: readonly string[] = [], options: EncodingOptions = {}) {
    this.prefix = prefix;
    this.#edgeCases = edgeCases;
    this.#options = options;
  }

  /** Each name that the database has from this run begins with one of these. */
  get prefixes(): readonly string[] {
    return this.#options.hasBareKeys ? [this.prefix, PLAIN_PREFIX] : [this.prefix];
  }

  /** Whether the database has a key of this name from this run. */
  isOwn(name: string): boolean {
    return name.startsWith(this.#findPrefix(name));
  }

  #findPrefix(key: string): string {
    return findPrefix(key, this.prefix, this.#options.hasBareKeys);
  }

  /**
   * Adds the prefix, and the pad of the key's edge case. Keys that are padded in front differ only
   * at the end, so they collide if the database cuts them. Their end looks like any other key, for
   * searches in logs.
   */
  encodeKey(key: string): string {
    const { pads: [pad] = [], isPaddedAtEnd = false } = this.#find(key)?.edgeCase ?? {};
    if (pad === undefined) return this.#findPrefix(key) + key;
    const name = isPaddedAtEnd ? this.prefix + key + pad : this.prefix + pad + this.prefix + key;
    this.#padded.set(name, key);
    return name;
  }

  decodeKey(name: string): string {
    return this.#padded.get(name) ?? name.slice(this.#findPrefix(name).length);
  }

  /** Returns the value that the database gets for the number `n` of the history. */
  encodeValue(key: string, n: Json): Json {
    const unusual = this.#find(key);
    if (unusual === null || unusual.edgeCase.pads !== undefined || typeof n !== "number") {
      return this.#avoidZero(n);
    }

    const { edgeCase, sent } = unusual;
    const [first = n] = sent.values();
    // Every fourth value stays a small number, so that long values are also overwritten by short
    // ones. The key's first number is sent as `edgeCase.first`. If that is a number such as 0, the
    // two numbers swap places, so that different values stay different.
    const isSmall = edgeCase.value === undefined || n % 4 === 3 || n > first + UNUSUAL_MAX;
    let usualValue: Json;
    if (isSmall) usualValue = n === edgeCase.first ? first : n;
    else usualValue = edgeCase.value(n);

    const value = this.#avoidZero(n === first ? (edgeCase.first ?? usualValue) : usualValue);
    sent.set(formatText(value), n);
    return value;
  }

  /**
   * Reverses `encodeValue`. A value that was never sent becomes a descriptive text, so that the
   * checker finds no write that explains it.
   */
  decodeValue(key: string, value: Json): Json {
    if (isUnexpectedReply(value)) return value;
    const unusual = this.#find(key);
    if (unusual === null || unusual.edgeCase.pads !== undefined || value === null) {
      return this.#avoidZero(value);
    }
    return unusual.sent.get(formatText(value)) ?? `changed to ${previewValue(value)}`;
  }

  /**
   * Swaps 0 and `INSTEAD_OF_ZERO` if the edge case "zero" is left out, because a workload would
   * otherwise send 0 as an ordinary number.
   */
  #avoidZero(value: Json): Json {
    if (this.#edgeCases.length === 0 || this.#edgeCases.includes("zero")) return value;
    return swapZero(value);
  }

  /** The edge case of a key and the values sent for it, or null if the key has no edge case. */
  #find(key: string): UnusualKey | null {
    if (this.#edgeCases.length === 0) return null;
    if (!this.#keys.has(key)) {
      const name = this.#options.isPlain?.(key) ? null : findEdgeCase(key, this.#edgeCases);
      this.#keys.set(key, name && { edgeCase: EDGE_CASES[name], sent: new Map() });
    }
    return this.#keys.get(key)!;
  }
}

/**
 * The keys that kvtest writes for itself begin with this. They are not part of the state of a
 * replica.
 */
export const PROBE_PREFIX = "probe";
