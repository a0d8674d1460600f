import { expect, test } from "vitest";
import { EDGE_CASE_NAMES, findEdgeCase } from "../../checker/edge-cases.js";
import { Encoding } from "../../src/core/encoding.js";

const USUAL_KEYS = Array.from({ length: 1000 }, (_, i) => `k${i}`);
const KEYS = [...USUAL_KEYS, "large1", "huge2"];

test("no usual key gets a large value", () => {
  const encoding = new Encoding("", EDGE_CASE_NAMES);
  const large = KEYS.filter((key) => JSON.stringify(encoding.encodeValue(key, 1)).length > 4096);
  expect(large).toEqual(["large1", "huge2"]);
});

test("every key and value is decoded to what was encoded, whichever value came first", () => {
  expect(new Set(KEYS.map((key) => findEdgeCase(key, EDGE_CASE_NAMES)))).toEqual(
    new Set([null, ...EDGE_CASE_NAMES]),
  );
  const encoding = new Encoding("run", EDGE_CASE_NAMES);
  expect(
    KEYS.map((key) => encoding.encodeKey(key)).map((name) => encoding.decodeKey(name)),
  ).toEqual(KEYS);
  for (const [i, key] of KEYS.entries()) {
    const numbers = [i % 5, 0, 1, 2, 3, 4, 1_000_000, null];
    const sent = numbers.map((n) => encoding.encodeValue(key, n));
    expect(sent.map((value) => encoding.decodeValue(key, value))).toEqual(numbers);
    expect(numbers.map((n) => encoding.encodeValue(key, n))).toEqual(sent);
  }
});

test("if the edge case zero is left out, no key gets a 0", () => {
  const encoding = new Encoding(
    "",
    EDGE_CASE_NAMES.filter((name) => name !== "zero"),
  );
  const numbers = [1, 0, 3];
  for (const key of KEYS) {
    const sent = numbers.map((n) => encoding.encodeValue(key, n));
    expect(sent).not.toContain(0);
    expect(sent.map((value) => encoding.decodeValue(key, value))).toEqual(numbers);
  }
});

test("an integer that was cut to 32 bits does not pass for the number that it stands for", () => {
  const key = KEYS.find((one) => findEdgeCase(one, EDGE_CASE_NAMES) === "integers beyond 32 bits")!;
  const encoding = new Encoding("", EDGE_CASE_NAMES);
  expect([encoding.encodeValue(key, 2), encoding.decodeValue(key, 2)]).toEqual([
    2 ** 40 + 2,
    "changed to 2",
  ]);
});

test("without edge cases, only the prefix is added", () => {
  const encoding = new Encoding("run");
  for (const key of KEYS) {
    expect([encoding.encodeKey(key), encoding.encodeValue(key, 1)]).toEqual([`run${key}`, 1]);
  }
});

test("on a new cluster the keys of walks are bare, and other keys of the store are not taken for them", () => {
  const encoding = new Encoding("run", [], { hasBareKeys: true });
  const names = ["v17", "s3", "probeK1"].map((key) => encoding.encodeKey(key));

  expect(names).toEqual(["v17", "runs3", "runprobeK1"]);
  expect(names.map((name) => encoding.decodeKey(name))).toEqual(["v17", "s3", "probeK1"]);
  expect([...names, "version", "v1.2"].filter((name) => encoding.isOwn(name))).toEqual(names);
  expect(new Encoding("run").isOwn("v17")).toBe(false);
});
