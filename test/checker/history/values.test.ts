/** The codes of values, against their canonical texts. */

import { expect, test } from "vitest";
import { canonical } from "../../../checker/history/canonical.js";
import type { Json } from "../../../checker/history/event.js";
import { readHistory } from "../../../checker/history/reader.js";
import { Values } from "../../../checker/history/values.js";
import { between, type Draw, drawn, forAll, oneOf } from "../../support/drawn.js";
import { rounds } from "../../support/rounds.js";

/** There are few scalars, so that values repeat and share their members. */
function drawValue(draw: Draw, depth: number): Json {
  const kind = depth === 0 ? "scalar" : oneOf(draw, ["scalar", "list", "list", "map"]);
  if (kind === "scalar") return oneOf(draw, [0, 1, -1, "a", "b", null]);

  const members = Array.from({ length: between(draw, 0, 2) }, () => drawValue(draw, depth - 1));
  if (kind === "list") return members;
  return Object.fromEntries(members.map((member) => [oneOf(draw, ["a", "b"]), member]));
}

test("nested values have the same code exactly if they are equal", () => {
  const cases = drawn((draw, shorten) =>
    Array.from({ length: shorten(100) }, () => drawValue(draw, 3)),
  );
  forAll(cases, rounds(200), (given) => {
    const values = new Values();
    const codes = given.map((value) => values.code(value));
    const texts = given.map(canonical);
    expect(codes.map((code) => canonical(values.value(code)))).toEqual(texts);
    expect(new Set(codes).size).toBe(new Set(texts).size);
    expect(given.map((value) => values.code(value))).toEqual(codes);
  });
});

test("the order in which the members of a map are given does not matter", () => {
  const values = new Values();
  const maps: Json[] = [
    { a: 1, b: 2 },
    { b: 2, a: 1 },
    { b: 1, a: 2 },
    { b: 2, c: 1 },
  ];
  const codes = maps.map((map) => values.code(map));
  expect(codes.map((code) => codes.indexOf(code))).toEqual([0, 0, 2, 3]);
  expect(codes.map((code) => values.value(code))).toEqual(maps);
});

test.each([1, 2, 100])("a map of %i members may repeat none of their names", (count) => {
  const members = Array.from({ length: count }, (_, i) => `"n${i}":1`).join();
  const findProblems = (name: string): string => {
    const event = `{"process":0,"type":"invoke","f":"write","value":{${members},"${name}":2}}\n`;
    const read = readHistory(event);
    return read.ok ? "" : JSON.stringify(read.problems);
  };
  expect(findProblems("other")).toBe("");
  expect(findProblems("n0")).toContain("n0 is there twice");
  expect(findProblems(`n${count - 1}`)).toContain(`n${count - 1} is there twice`);
});
