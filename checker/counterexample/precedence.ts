/**
 * Explains why operations on a register have no order, as a chain of precedences that ends in a contradiction.
 *
 * If it is known which write a read got its value from, two rules are complete (Gibbons and Korach, 1997): another write that
 * precedes the read also precedes that write; and another write that follows that write also follows the read. Starting with
 * real time and reads-from, the rules are applied until two operations must each precede the other.
 */

import { INIT, NONE } from "../linearizability/register-history.js";

/** An operation of a part. Value numbers as in RegisterHistory; NONE for a half that does not count. */
export interface PartEvent {
  readonly position: number;
  readonly from: number;
  readonly to: number;
  readonly start: number;
  /** +Infinity if it may never have happened. */
  readonly end: number;
}

/** `before` precedes `after`. Its premises are earlier in the chain. */
export interface Precedence {
  readonly before: number;
  readonly after: number;
  readonly why:
    | { readonly kind: "time" }
    /** `after` read the value that `before` wrote. */
    | { readonly kind: "saw" }
    /** `read` got its value from `after`, and `before` precedes `read`. */
    | { readonly kind: "not over it"; readonly read: number }
    /** `before` got its value from `source`, and `after` follows `source`. */
    | { readonly kind: "gone by then"; readonly source: number }
    /** `before` read the value that the register held at the start. */
    | { readonly kind: "first" }
    | { readonly kind: "between"; readonly via: number };
}

const ROUNDS_MAX = 24;

/** A chain whose last two precedences contradict each other; null if the rules find none. */
export function findContradiction(events: readonly PartEvent[]): readonly Precedence[] | null {
  const known = new Map<string, Precedence>();
  const has = (a: number, b: number): boolean => known.has(`${a} ${b}`);
  const seen = readsOf(events);
  const certain = events.filter(
    ({ position, to, end }) =>
      to !== NONE && (end !== Number.POSITIVE_INFINITY || seen.some(({ source }) => source === position)),
  );
  let fresh: Precedence[] = [];
  const learn = (before: number, after: number, why: Precedence["why"]): void => {
    if (before === after || has(before, after)) return;
    const fact = { before, after, why };
    if (!fresh.some((one) => one.before === before && one.after === after)) fresh.push(fact);
  };
  for (const a of events) for (const b of events) if (a.end < b.start) learn(a.position, b.position, { kind: "time" });
  for (const { read, source } of seen) if (source !== NONE) learn(source, read, { kind: "saw" });
  for (let round = 0; round < ROUNDS_MAX && fresh.length > 0; round++) {
    for (const fact of fresh) known.set(`${fact.before} ${fact.after}`, fact);
    fresh = [];
    const clash = [...known.values()].find(({ before, after }) => before < after && has(after, before));
    if (clash !== undefined) return chainOf(known, clash);
    for (const { read, source } of seen) {
      for (const { position: other } of certain) {
        if (other === source || other === read) continue;
        if (source === NONE) learn(read, other, { kind: "first" });
        else if (has(other, read)) learn(other, source, { kind: "not over it", read });
        else if (has(source, other)) learn(read, other, { kind: "gone by then", source });
      }
    }
    // Transitive precedences come last, because they explain the least.
    if (fresh.length > 0) continue;
    for (const { before, after: via } of known.values()) {
      for (const { position: after } of events) if (has(via, after)) learn(before, after, { kind: "between", via });
    }
  }
  return null;
}

/** Reads with the write that they got their value from, if it is unique. NONE: the value held at the start. */
function readsOf(events: readonly PartEvent[]): { readonly read: number; readonly source: number }[] {
  return events.flatMap(({ position: read, from, end }) => {
    // A cas of unknown outcome may not have happened, so its read proves nothing.
    if (from === NONE || end === Number.POSITIVE_INFINITY) return [];
    const sources = events.filter(({ position, to }) => to === from && position !== read);
    const [source] = sources;
    if (source === undefined) return from === INIT ? [{ read, source: NONE }] : [];
    return sources.length === 1 && from !== INIT ? [{ read, source: source.position }] : [];
  });
}

/** Both contradicting precedences with everything that they follow from, premises first. */
function chainOf(known: ReadonlyMap<string, Precedence>, clash: Precedence): readonly Precedence[] {
  const chain: Precedence[] = [];
  const add = (before: number, after: number): void => {
    const fact = known.get(`${before} ${after}`);
    if (fact === undefined || chain.includes(fact)) return;
    const { why } = fact;
    // Terminates because premises were found in earlier rounds.
    if (why.kind === "not over it") add(before, why.read);
    if (why.kind === "gone by then") add(why.source, after);
    if (why.kind === "between") {
      add(before, why.via);
      add(why.via, after);
    }
    chain.push(fact);
  };
  add(clash.before, clash.after);
  add(clash.after, clash.before);
  return chain;
}
