import { expect, test } from "vitest";
import { endOf, type History } from "../../../checker/history/operation.js";
import { checkWeakRegister } from "../../../checker/staleness/regular.js";
import { between, drawn, forAll, oneOf } from "../../support/drawn.js";
import { rounds } from "../../support/rounds.js";
import { isAtomic } from "./brute.js";
import { cas, history, type Line, r, randomHistory, w } from "./histories.js";

const kinds = (...lines: Line[]) => [
  checkWeakRegister(history(lines), "regular").status,
  checkWeakRegister(history(lines), "safe").status,
];

test("two reads that overlap a write may see new, then old: regular, though not atomic", () => {
  const lines = [w(0, 1, 1), w(2, 10, 2), r(3, 4, 2), r(5, 6, 1)];
  expect(kinds(...lines)).toEqual(["valid", "valid"]);
  expect(isAtomic(history(lines))).toBe(false);
});

test("a read that overlaps no write must return the last one", () => {
  expect(kinds(w(0, 1, 1), w(2, 3, 2), r(4, 5, 1))).toEqual(["invalid", "invalid"]);
  expect(kinds(w(0, 1, 1), w(2, 3, 2), r(4, 5, 2))).toEqual(["valid", "valid"]);
});

test("a read that overlaps a write may return any value from a safe register, but not from a regular one", () => {
  expect(kinds(w(0, 1, 1), w(2, 3, 2), w(4, 7, 3), r(5, 6, 1))).toEqual(["invalid", "valid"]);
  expect(kinds(w(4, 7, 3), r(5, 6, 99))).toEqual(["invalid", "valid"]);
});

test("a read of the initial value after a write is neither regular nor safe", () => {
  const verdict = checkWeakRegister(history([w(0, 1, 1), r(2, 3, null)]), "regular");
  expect(verdict).toMatchObject({ status: "invalid", witness: [0, 1, 2, 3] });
  expect(verdict.because).toMatchInlineSnapshot(
    `"Client 1 read null (#2), although client 0's write (#0) had overwritten it."`,
  );
});

test("a cas does not overlap itself", () => {
  expect(kinds(w(0, 1, 1), w(2, 3, 2), cas(4, 5, 1, 3))).toEqual(["invalid", "invalid"]);
});

test("a write of unknown outcome overlaps everything after its invocation", () => {
  expect(kinds(w(0, 1, 1), w(2, null, 2), r(4, 5, 2), r(6, 7, 1))).toEqual(["valid", "valid"]);
});

/** Whether each read returned a value that is allowed by the times of the writes. */
const byDefinition = (given: History, kind: "regular" | "safe"): boolean => {
  const writes = given.operations.filter((op) => op.f === "write");
  return given.operations.every((read) => {
    if (read.f !== "read") return true;
    const overlaps = writes.some(
      (write) => write.invoked < endOf(read) && endOf(write) > read.invoked,
    );
    if (kind === "safe" && overlaps) return true;
    const begun = writes.filter((write) => write.invoked < endOf(read));
    const notOver = (end: number): boolean =>
      !writes.some((w2) => w2.invoked > end && endOf(w2) < read.invoked);
    return (
      begun.some((write) => write.value === read.result && notOver(endOf(write))) ||
      (read.result === null && notOver(-1))
    );
  });
};

/** The proof of a violation, and all writes that could explain its reads. */
function isolateProof(given: History, kind: "regular" | "safe"): History {
  const { witness } = checkWeakRegister(given, kind);
  const shown = given.operations.filter(({ invoked }) => witness.includes(invoked));
  const returned = shown.filter(({ f }) => f === "read").map(({ result }) => result);
  const operations = given.operations.filter(
    (op) => shown.includes(op) || (op.f === "write" && returned.includes(op.value)),
  );
  return { ...given, operations };
}

test("random histories match the definition, and atomic implies regular implies safe", () => {
  const tally = { atomic: 0, regular: 0, safe: 0, none: 0 };
  const histories = drawn((draw, shorten) =>
    randomHistory(draw, {
      operations: shorten(between(draw, 3, 9)),
      processes: between(draw, 1, 4),
      values: oneOf(draw, [0, 3]),
      casShare: 0,
      infoShare: oneOf(draw, [0, 0, 0.2]),
      correct: 0.6,
    }),
  );
  forAll(histories, rounds(5000), (random) => {
    if (!random.operations.some((op) => op.f === "read")) return;
    const regular = checkWeakRegister(random, "regular").status === "valid";
    const safe = checkWeakRegister(random, "safe").status === "valid";
    const atomic = isAtomic(random);
    expect(regular).toBe(byDefinition(random, "regular"));
    expect(safe).toBe(byDefinition(random, "safe"));
    expect(!atomic || regular).toBe(true);
    expect(!regular || safe).toBe(true);
    for (const kind of ["regular", "safe"] as const) {
      if (!byDefinition(random, kind)) {
        expect(byDefinition(isolateProof(random, kind), kind)).toBe(false);
      }
    }

    let strongest: "atomic" | "regular" | "safe" | "none" = "none";
    if (atomic) strongest = "atomic";
    else if (regular) strongest = "regular";
    else if (safe) strongest = "safe";

    tally[strongest]++;
  });
  console.log(tally);
  expect(Math.min(...Object.values(tally))).toBeGreaterThan(rounds(20));
});
