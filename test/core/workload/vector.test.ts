import { expect, test } from "vitest";
import { draw } from "../../../checker/base/random.js";
import { vector } from "../../../src/core/workload/vector.js";

test("a vector returns the values that were set, for every depth of the tree, and earlier versions do not change", () => {
  for (const size of [1, 31, 32, 33, 1024, 1025, 40_000]) {
    let current = vector<number>(size);
    const plain = new Map<number, number>();
    let old = { vector: current, plain: new Map(plain) };
    for (let n = 0; n < 300; n++) {
      const i = Math.floor(draw(size, n, "index") * size);
      current = current.set(i, n);
      plain.set(i, n);
      if (n === 150) old = { vector: current, plain: new Map(plain) };
    }
    const wrong = Array.from({ length: size }, (_, i) => i).filter(
      (i) => current.get(i) !== plain.get(i) || old.vector.get(i) !== old.plain.get(i),
    );
    expect(wrong).toEqual([]);
  }
});

test("a vector rejects an index out of bounds", () => {
  for (const i of [-1, 3, 1.5]) {
    expect(() => vector(3).set(i, 0)).toThrow(`vector: index ${i}, expected 0 .. 2`);
  }
});
