import * as fc from "fast-check";
import { expect, test } from "vitest";
import { AtomicGroups } from "../../../../../src/store/reference/server/protocol/atomic-groups.js";
import type { VersionedValue } from "../../../../../src/store/reference/server/protocol/version-store.js";

const entry = (key: string, version: number): VersionedValue => ({ key, version, value: null });
const write = (groups: AtomicGroups, version: number, keys: readonly string[]): void =>
  groups.add(keys.map((key) => entry(key, version)));
const groupOf = (groups: AtomicGroups, key: string): string[] =>
  [...(groups.groupByKey().get(key) ?? [])].sort();

test("keys written together form one group, also through a third key", () => {
  const groups = new AtomicGroups();
  write(groups, 1, ["x", "y"]);
  write(groups, 2, ["y", "z"]);
  write(groups, 3, ["u", "v"]);
  expect(groupOf(groups, "x")).toEqual(["x", "y", "z"]);
  expect(groupOf(groups, "v")).toEqual(["u", "v"]);
  expect(groupOf(groups, "nothing")).toEqual([]);
});

test("a write of a single key forms no group", () => {
  const groups = new AtomicGroups();
  write(groups, 1, ["x"]);
  expect(groups.has("x")).toBe(false);
});

test("acknowledging all keys of a group ends it", () => {
  const groups = new AtomicGroups();
  write(groups, 1, ["x", "y"]);
  write(groups, 2, ["y", "z"]);
  groups.acknowledge("x", 1);
  groups.acknowledge("y", 1);
  expect(groups.has("x")).toBe(false);
  expect(groupOf(groups, "y")).toEqual(["y", "z"]);
  groups.acknowledge("y", 5);
  groups.acknowledge("z", 2);
  expect(groups.groupByKey().size).toBe(0);
});

test("many groups over few keys are merged without losing any", () => {
  const keys = fc.shuffledSubarray(["a", "b", "c", "d", "e", "f", "g", "h"], {
    minLength: 2,
    maxLength: 3,
  });
  fc.assert(
    fc.property(fc.array(keys, { minLength: 250, maxLength: 1200 }), (writes) => {
      const groups = new AtomicGroups();
      const reached = new Map<string, Set<string>>();
      for (const [i, keys] of writes.entries()) {
        write(groups, i + 1, keys);
        const joined = new Set([...keys, ...keys.flatMap((key) => [...(reached.get(key) ?? [])])]);
        for (const key of joined) reached.set(key, joined);
      }
      const expected = [...reached].map(([key, group]) => [key, [...group].sort()]);
      expect(expected.map(([key]) => [key, groupOf(groups, String(key))])).toEqual(expected);
      for (const key of reached.keys()) groups.acknowledge(key, writes.length);
      expect(groups.groupByKey().size).toBe(0);
    }),
    { numRuns: 30 },
  );
});
