import * as fc from "fast-check";
import { expect, test } from "vitest";
import { between, drawn } from "./drawn.js";

const digits = drawn((draw, shorten) =>
  Array.from({ length: shorten(30) }, () => between(draw, 0, 9)),
);

test("cases have their full length, and their numbers are uniform", () => {
  const all = fc.sample(digits, 1000).flat();
  expect(all).toHaveLength(30_000);
  for (let digit = 0; digit <= 9; digit++) {
    expect(all.filter((one) => one === digit).length / all.length).toBeCloseTo(0.1, 1);
  }
});

test("a failure shrinks to the elements that cause it, wherever they are", () => {
  const hasNoSevenBeforeThree = (list: readonly number[]): boolean =>
    !list.includes(7) || list.indexOf(7) > list.lastIndexOf(3);
  const { counterexample } = fc.check(fc.property(digits, hasNoSevenBeforeThree));
  expect(counterexample).toEqual([[7, 3]]);
});
