/**
 * Turns the values that a client returns into those that were written: a store of texts returns 5
 * as "5".
 */

import { isArray, isObject, type Json, parseData } from "../../../checker/base/json.js";
import {
  isUnexpectedReply,
  shortenFiller,
  type UnexpectedReply,
} from "../../../checker/edge-cases.js";
import { shorten } from "../../core/exchange-text.js";
import { hideSecrets } from "../../core/secrets.js";
import type { DatabaseClient } from "./database-client.js";
import type { ReplyForms } from "./reply-forms.js";

/** Parses a string that holds JSON. Any other value is returned as it is. */
export const decodeText = (value: Json): Json =>
  typeof value === "string" ? (parseData(value) ?? value) : value;

const SHOWN_LENGTH = 120;

/** Makes a value of a reply that stands for nothing that was written, for the checkers to see. */
export const markUnexpected = (reply: Json, status = ""): UnexpectedReply => ({
  unexpectedReply:
    status + shorten(shortenFiller(hideSecrets(JSON.stringify(reply))), SHOWN_LENGTH),
});

/** Parses a value that a client has stored as JSON. Damage to it is a finding, and not an error. */
export function parseStored(text: string): Json {
  const value = parseData(text);
  return value === undefined ? markUnexpected(text) : value;
}

const VALUES_BY_OWNER = new WeakMap<object, WrittenValues>();

/** Remembers what was written to each key, to distinguish the text "5" from the number 5. */
export class WrittenValues {
  /** The length of the longest value, as JSON. */
  lengthMax = 0;
  /** The keys that are known to have had a value. */
  readonly existing = new Set<string>();
  /** The texts that were written to each key. */
  readonly #texts = new Map<string, Set<string>>();
  /** The keys that were given something else than a text. */
  readonly #others = new Set<string>();

  /**
   * The values that all clients of a definition share, because each reads what the others wrote.
   */
  static of(owner: object): WrittenValues {
    if (!VALUES_BY_OWNER.has(owner)) VALUES_BY_OWNER.set(owner, new WrittenValues());
    return VALUES_BY_OWNER.get(owner)!;
  }

  add(key: string, value: Json = null): void {
    if (typeof value === "string") {
      this.#texts.set(key, (this.#texts.get(key) ?? new Set<string>()).add(value));
    } else if (value !== null) this.#others.add(key);
    this.lengthMax = Math.max(this.lengthMax, JSON.stringify(value).length);
  }

  hasText(key: string, text: string): boolean {
    return this.#texts.get(key)?.has(text) === true;
  }

  /** Whether a text that was written begins like this, with or without its quotes. */
  hasBeginning(key: string, beginning: string): boolean {
    return [...(this.#texts.get(key) ?? [])].some(
      (text) => text.startsWith(beginning) || JSON.stringify(text).startsWith(beginning),
    );
  }

  /** Turns what was found into what was written. A text written as JSON comes back in quotes. */
  restore(key: string, found: Json): Json {
    if (typeof found !== "string" || this.hasText(key, found)) return found;
    const decoded = decodeText(found);
    const wasWritten =
      typeof decoded === "string" ? this.hasText(key, decoded) : this.#others.has(key);
    return wasWritten ? decoded : found;
  }
}

/**
 * Wraps a client so that its results are restored. A malformed result stays as it is, for the
 * caller to report. With `forms`, reads must keep the form in which they return values.
 */
export function decodeValues<Client extends DatabaseClient>(
  values: WrittenValues,
  client: Client,
  forms?: ReplyForms,
): Client {
  const restoreAll = (state: Json): Json =>
    isObject(state)
      ? Object.fromEntries(
          Object.entries(state).map(([key, value]) => [key, values.restore(key, value)]),
        )
      : state;
  const mapList = <Item>(list: readonly Item[], change: (item: Item, i: number) => Item) =>
    Array.isArray(list) ? list.map(change) : list;

  const methods: DatabaseClient = {
    async read(key, options) {
      const found = await client.read!(key, options);
      const value = values.restore(key, found);
      if (forms === undefined || isUnexpectedReply(found)) return value;
      return forms.accept(key, value, value === found ? "plain" : "in a text")
        ? value
        : markUnexpected(found);
    },
    write(key, value, options) {
      values.add(key, value);
      return client.write!(key, value, options);
    },
    cas(key, from, to, options) {
      values.add(key, to);
      forms?.addOtherChange(key, to);
      return client.cas!(key, from, to, options);
    },
    dump: async (options) =>
      restoreAll(await client.dump!(options)) as { readonly [key: string]: Json },
    async transact(steps, options) {
      for (const [f, key, value] of steps) if (f !== "scan") values.add(key, value);
      return mapList(await client.transact!(steps, options), (result, i) => {
        if (!isArray(result) || result.length !== 3) return result;
        const restore = (value: Json) => values.restore(String(steps[i]?.[1]), value);
        const found = result[2]!;
        let restored: Json;
        if (result[0] === "scan") restored = restoreAll(found);
        else if (isArray(found)) restored = found.map(restore);
        else restored = restore(found);

        return result.with(2, restored);
      });
    },
    appendToLog(name, message, options) {
      values.add(name, message);
      return client.appendToLog!(name, message, options);
    },
    readLog: async (name, from, options) =>
      mapList(await client.readLog!(name, from, options), (entry) =>
        typeof entry?.[1] === "string" ? [entry[0], values.restore(name, entry[1])] : entry,
      ),
    async *watch(prefix, options) {
      for await (const batch of client.watch!(prefix, options)) {
        yield {
          ...batch,
          changes: mapList(batch?.changes, (change) => ({
            ...change,
            value: values.restore(change.key, change.value),
          })),
        };
      }
    },
  };

  // A client may be an instance of a class, and have methods for a custom workload.
  return new Proxy({} as Client, {
    get(_, name) {
      const own: unknown = Reflect.get(client, name);
      return typeof own === "function"
        ? ((Reflect.get(methods, name) as unknown) ?? own.bind(client))
        : own;
    },
  });
}
