import { expect, test } from "vitest";
import { checkHistory } from "../../checker/check-history.js";
import { formatJsonLines, readCobra, readDbcop, readPlume } from "./research-formats.js";

/**
 * Writes numbers with 64 bits, as Cobra (big-endian) and dbcop (little-endian) do, and booleans as
 * one byte.
 */
const toBinary = (
  isLittleEndian: boolean,
  parts: readonly (number | bigint | string | boolean)[],
): Buffer =>
  Buffer.concat(
    parts.map((part) => {
      if (typeof part === "string") return Buffer.from(part);
      if (typeof part === "boolean") return Buffer.of(part ? 1 : 0);
      const number = Buffer.alloc(8);
      if (isLittleEndian) number.writeBigUInt64LE(BigInt(part));
      else number.writeBigUInt64BE(BigInt(part));
      return number;
    }),
  );

const KEY = 2n ** 63n + 1n;

const writeCobraLogs = (...time: readonly number[]): readonly Buffer[] => [
  toBinary(false, [
    "S",
    1,
    ...time,
    "W",
    70,
    KEY,
    5,
    "R",
    0xbebeebee,
    0xdeadbeef,
    9,
    0,
    "C",
    1,
    ...time,
  ]),
  toBinary(false, [
    "S",
    2,
    ...time,
    "R",
    1,
    70,
    KEY,
    5,
    "C",
    2,
    ...time,
    "S",
    3,
    ...time,
    "W",
    71,
    9,
    6,
  ]),
];

const DBCOP = Buffer.concat([
  toBinary(true, [0, 2, 1, 3, 3, 3, "log", 5, "start", 3, "end"]),
  toBinary(true, [2, 2, 1, true, 7, 1, true, true, 1, true, 7, 2, true, false]),
  toBinary(true, [1, 3, false, 7, 0, true, false, 7, 1, true, false, 7, 9, false, true]),
]);

test("in Plume's text, 0 is the initial value and the transaction -1 was aborted", () => {
  expect(readPlume("w(7,1,0,0)\nr(7,1,1,1)\nr(8,0,1,1)\nw(7,2,1,-1)\n")).toEqual([
    { process: 0, type: "ok", value: [["w", 7, 1]] },
    {
      process: 1,
      type: "ok",
      value: [
        ["r", 7, 1],
        ["r", 8, null],
      ],
    },
    { process: 1, type: "fail", value: [["w", 7, 2]] },
  ]);
});

test.each([
  ["without times", writeCobraLogs()],
  ["with times", writeCobraLogs(1_700_000_000_000)],
])("in Cobra's logs %s, a transaction without a commit has an unknown outcome", (_, logs) => {
  expect(readCobra(logs)).toEqual([
    {
      process: 0,
      type: "ok",
      value: [
        ["w", `${KEY}`, 70],
        ["r", 9, null],
      ],
    },
    { process: 1, type: "ok", value: [["r", `${KEY}`, 70]] },
    { process: 1, type: "info", value: [["w", 9, 71]] },
  ]);
});

test("in dbcop's file, failed reads are left out and 0 is the initial value", () => {
  expect(readDbcop(DBCOP)).toEqual([
    { process: 0, type: "ok", value: [["w", 7, 1]] },
    { process: 0, type: "fail", value: [["w", 7, 2]] },
    {
      process: 1,
      type: "ok",
      value: [
        ["r", 7, null],
        ["r", 7, 1],
      ],
    },
  ]);
});

test("files that are cut off or damaged are rejected", () => {
  const log = writeCobraLogs()[0]!;
  expect(() => readDbcop(DBCOP.subarray(0, -3))).toThrow(RangeError);
  expect(() => readCobra([log.subarray(0, 60)])).toThrow(RangeError);
  expect(() => readCobra([Buffer.concat([log, Buffer.from("X")])])).toThrow("unknown record X");
  expect(() => readPlume("w(7,1,0,0)\nhello")).toThrowErrorMatchingInlineSnapshot(
    `[SyntaxError: line 2 is not a read or write such as r(0,1,2,5): hello]`,
  );
});

test("the order of the sessions in a file is not the order of time", () => {
  const check = (text: string) =>
    checkHistory(formatJsonLines(readPlume(text)), { allowUntested: true }).verdict.status;
  expect(check("r(0,2,0,0)\nw(0,1,1,1)\nw(0,2,1,2)")).toBe("valid");
  expect(check("r(0,2,0,0)\nr(0,1,0,1)\nw(0,1,1,2)\nw(0,2,1,3)")).toBe("invalid");
});
