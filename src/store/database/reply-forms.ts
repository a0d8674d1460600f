/**
 * Learns in which form a store returns values and missing keys, and acknowledges writes, and then holds
 * it to that.
 *
 * One store returns the number 5 as 5 and another as "5". One answers 404 for a missing key, and
 * another sends an empty body. All of these are right, but a store that changes from one form to
 * the other has changed its data.
 */

import type { Json } from "../../../checker/base/json.js";
import { isUnusualInteger } from "../../../checker/edge-cases.js";

/** The kinds whose forms are the requests that were acknowledged, and the traits of those replies. */
const ACKNOWLEDGED = "acknowledged";
const ACKNOWLEDGEMENT = "acknowledgement";
/** RFC 9110, section 15.3.3: the request may or may not be acted upon. */
const ACCEPTED = "status 202";

/** The forms of one cluster, which all its clients share. */
export class ReplyForms {
  /** While the smoke test runs, every form is accepted, because nodes may differ by their roles. */
  isLearning = true;
  /** Acknowledgements are learnt for longer: until the first trial. */
  isLearningWrites = true;
  /** The forms of each kind of answer, such as "string" or "missing". */
  readonly #forms = new Map<string, Set<string>>();
  /** The keys and values that a delete or a compare-and-set may have left, as JSON. */
  readonly #otherwiseStored = new Set<string>();

  /** Lists the accepted forms, so that another cluster of the store can `add` them. */
  list(): readonly (readonly [kind: string, form: string])[] {
    return [...this.#forms].flatMap(([kind, forms]) =>
      [...forms].map((form) => [kind, form] as const),
    );
  }

  has(kind: string, form: string): boolean {
    return this.#forms.get(kind)?.has(form) === true;
  }

  hasAny(kind: string): boolean {
    return this.#forms.has(kind);
  }

  add(kind: string, form: string): void {
    this.#forms.set(kind, (this.#forms.get(kind) ?? new Set<string>()).add(form));
  }

  /**
   * Notes a delete, whose value is null, or a compare-and-set. A tombstone may look different from
   * a key that never existed, and a compare-and-set may send its value differently from a write.
   */
  addOtherChange(key: string, value: Json): void {
    this.#otherwiseStored.add(JSON.stringify([key, value]));
  }

  /**
   * Whether a reply with these traits, which has the status of a success, acknowledges a request of this
   * kind. If none of them was seen before the trials, only HTTP itself can say that it does not.
   */
  acknowledges(f: string, traits: readonly string[]): boolean {
    if (this.isLearningWrites) {
      this.add(ACKNOWLEDGED, f);
      for (const trait of traits) this.add(ACKNOWLEDGEMENT, trait);
    }
    const isNew = (trait: string): boolean => !this.has(ACKNOWLEDGEMENT, trait);
    return !(this.has(ACKNOWLEDGED, f) ? traits : traits.filter((one) => one === ACCEPTED)).some(
      isNew,
    );
  }

  /**
   * Whether the store may return this value in this form. For a kind of answer that the smoke test
   * has not seen, the first form counts.
   */
  accept(key: string, value: Json, form: string): boolean {
    const usualKind = nameKind(value);
    if (!this.isLearning && this.has(usualKind, form)) return true;

    const isOther = this.#otherwiseStored.has(JSON.stringify([key, value]));
    // Until the usual form is known, the two forms cannot be distinguished.
    if (isOther && !this.#forms.has(usualKind)) return true;

    const kind = isOther ? `other ${usualKind}` : usualKind;
    if (this.isLearning || !this.#forms.has(kind)) this.add(kind, form);
    return this.#forms.get(kind)!.has(form);
  }
}

function nameKind(value: Json): string {
  if (value === null) return "missing";
  if (isUnusualInteger(value)) return "long integer";
  return typeof value === "number" || typeof value === "boolean" ? "scalar" : typeof value;
}
