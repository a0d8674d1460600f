import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { lastWriteWins } from "../../../../../src/store/reference/server/protocol/last-write-wins.js";
import { vectorClock } from "../../../../../src/store/reference/server/protocol/vector-clock.js";
import type { Versioning } from "../../../../../src/store/reference/server/protocol/versioning.js";
import type { Json } from "../../../../../src/store/reference/server/protocol/wire.js";
import { rounds } from "../../../../support/rounds.js";

const NODES = ["n1", "n2", "n3"];

/**
 * Steps for a key on three replicas: writes, with or without the context of an earlier read, and
 * merges.
 */
const steps = fc.array(
  fc.oneof(
    fc.record({
      at: fc.nat(2),
      write: fc.nat(5),
      contextOf: fc.option(fc.nat(2)),
      clockMs: fc.nat(4),
    }),
    fc.record({ from: fc.nat(2), to: fc.nat(2) }),
  ),
  { minLength: 3, maxLength: 25 },
);
type Steps = typeof steps extends fc.Arbitrary<infer T> ? T : never;

/** All states that the replicas had after each step. */
function statesOf<S extends Json>(versioning: Versioning<S>, script: Steps): S[] {
  const held: (S | null)[] = [null, null, null];
  const all: S[] = [];
  let sequence = 0;
  for (const step of script) {
    const at = "at" in step ? step.at : step.to;
    const own = held[at] ?? null;
    let next: S | null;
    if ("at" in step) {
      const context =
        step.contextOf === null ? undefined : versioning.read(held[step.contextOf] ?? null).context;
      const stamp = { node: NODES[at]!, clockMs: step.clockMs, sequence: ++sequence };
      next = versioning.write(
        own,
        { value: step.write, ...(context === undefined ? {} : { context }) },
        stamp,
      );
    } else {
      const other = held[step.from] ?? null;
      next = own === null || other === null ? (own ?? other) : versioning.merge(own, other);
    }
    held[at] = next;
    if (next !== null) all.push(next);
  }
  return all;
}

function checkMerge<S extends Json>(versioning: Versioning<S>): void {
  let different = 0;
  fc.assert(
    fc.property(steps, fc.nat(), fc.nat(), fc.nat(), (script, i, j, k) => {
      const states = statesOf(versioning, script);
      fc.pre(states.length > 0);
      const [a, b, c] = [i, j, k].map((n) => states[n % states.length]!) as [S, S, S];
      const merge = (x: S, y: S): S => versioning.merge(x, y);
      expect(merge(a, b)).toEqual(merge(b, a));
      expect(merge(a, merge(b, c))).toEqual(merge(merge(a, b), c));
      expect(merge(a, a)).toBe(a);
      const both = merge(a, b);
      expect(merge(both, a)).toBe(both);
      expect(versioning.isState(JSON.parse(JSON.stringify(both)) as Json)).toBe(true);
      if (both !== a && both !== b) different++;
    }),
    { numRuns: rounds(2000) },
  );
  if (versioning === (vectorClock as unknown)) expect(different).toBeGreaterThan(rounds(50));
}

describe("merging is commutative, associative and idempotent", () => {
  test("last write wins", () => checkMerge(lastWriteWins));
  test("vector clocks", () => checkMerge(vectorClock));
});

test("with vector clocks, a value is replaced only by writes that have seen it", () => {
  let replaced = 0;
  fc.assert(
    fc.property(steps, (script) => {
      // Each write has a unique value, so that values identify writes.
      const distinct = script.map((step, n) => ("at" in step ? { ...step, write: n } : step));
      const seenBy = new Map<Json, Set<Json>>();
      const held: ReturnType<typeof statesOf<typeof empty>>[number][] = [empty, empty, empty];
      const known: Set<Json>[] = [new Set(), new Set(), new Set()];
      for (const step of distinct) {
        if ("at" in step) {
          // A client reads at one replica and writes at another. It has seen all writes that were
          // merged into the value it read.
          const read = step.contextOf ?? step.at;
          const { context } = vectorClock.read(held[read]!);
          const stamp = { node: NODES[step.at]!, clockMs: 0, sequence: 0 };
          seenBy.set(step.write, new Set(known[read]));
          held[step.at] = vectorClock.write(
            held[step.at]!,
            { value: step.write, ...(context && { context }) },
            stamp,
          );
          known[step.at]!.add(step.write);
          // The write also carries everything that its client has seen.
          for (const value of seenBy.get(step.write)!) known[step.at]!.add(value);
        } else {
          held[step.to] = vectorClock.merge(held[step.to]!, held[step.from]!);
          for (const value of known[step.from]!) known[step.to]!.add(value);
        }
        for (const [at, state] of held.entries()) {
          const present = new Set(vectorClock.values(state));
          for (const value of known[at]!) {
            const replacedBy = [...known[at]!].some((other) => seenBy.get(other)!.has(value));
            expect(present.has(value)).toBe(!replacedBy);
            if (replacedBy) replaced++;
          }
        }
      }
    }),
    { numRuns: rounds(1000) },
  );
  expect(replaced).toBeGreaterThan(rounds(1000));
});

/** The state of a replica that has no writes. */
const empty: ReturnType<typeof vectorClock.write> = [];

test("the clocks of two siblings show that neither includes the other, also if they have the same coordinator", () => {
  const at = (node: string) => ({ node, clockMs: 0, sequence: 1 });
  const first = vectorClock.write(null, { value: "a" }, at("n1"));
  const second = vectorClock.write(first, { value: "b" }, at("n1"));
  const context = { n1: 1 };
  const describe = (node: string) =>
    vectorClock.describeVersions(vectorClock.write(second, { value: "c", context }, at(node)));
  expect(describe("n2")).toEqual(["n1:2", "n1:1 n2:1"]);
  expect(describe("n1")).toEqual(["n1:3 without n1:2", "n1:2"]);
});
