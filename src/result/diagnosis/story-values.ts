/** Translates the requests of a story into what the store got, which is what its logs and its files have. */

import { isArray, type Json, sameJson } from "../../../checker/base/json.js";
import { shortenFiller } from "../../../checker/edge-cases.js";
import type { History } from "../../../checker/history/operation.js";
import type { ShownOperation } from "../../../checker/linearizability/details.js";
import { readRunRecord } from "../../../checker/run/run-record.js";
import { Encoding, swapZero } from "../../core/encoding.js";
import type { TestSpec } from "../../core/test-spec.js";
import { truncate } from "./format.js";

export const TEXT_LENGTH_MAX = 70;

export const quote = (json: Json = null): string =>
  json === null ? "nil" : truncate(shortenFiller(JSON.stringify(json)), TEXT_LENGTH_MAX);

type Request = Pick<ShownOperation, "f" | "key" | "value">;

export class StoredValues {
  readonly #encoding: Encoding;
  readonly #plain: Encoding;
  readonly #avoidsZero: boolean;

  constructor(requests: readonly Request[], history: History, config: TestSpec | null) {
    const { edgeCases = [], hasBareKeys, avoidsZero = false } = readRunRecord(history) ?? {};
    this.#encoding = new Encoding(config?.database.keyPrefix, edgeCases, { hasBareKeys });
    this.#plain = new Encoding(config?.database.keyPrefix, [], { hasBareKeys });
    this.#avoidsZero = avoidsZero;
    if (edgeCases.length === 0) return;

    // An encoding depends on the first value of each key, which may precede the story.
    const keys = new Set(requests.map(({ key }) => key));
    for (const { f, key, value } of history.operations) {
      if (key === null || !keys.has(key)) continue;

      const [first] = [value].flat().filter((one) => typeof one === "number");
      if (f === "read" || first === undefined) continue;
      this.#encoding.encodeValue(key, first);
      keys.delete(key);
    }
  }

  /** The value of a request as the store got or returned it. */
  translate({ f, key, value }: Request): Json {
    if (key === null) return value;

    const encode = (one: Json): Json =>
      this.#avoidsZero ? swapZero(one) : this.#encoding.encodeValue(key, one);
    if (f === "cas" && isArray(value)) return value.map(encode);
    return f === "read" || f === "write" ? encode(value) : value;
  }

  /** Pictures and the sentences of checkers spell keys and values as the history does. This says where that differs. */
  listRemarks(request: Request, namesKey: boolean): readonly string[] {
    const { f, key, value } = request;
    if (key === null) return [];

    if (!sameJson(this.translate(request), value)) {
      const values = f === "cas" && isArray(value) ? value : [value];
      return [`${values.map((one) => quote(one)).join(" to ")} in the history`];
    }
    const sentKey = this.#encoding.encodeKey(key);
    const isPlain = sentKey === this.#plain.encodeKey(key);
    return namesKey && !isPlain ? [`the key is sent as ${quote(sentKey)}`] : [];
  }
}
