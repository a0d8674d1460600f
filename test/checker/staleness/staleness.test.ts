import { expect, test } from "vitest";
import { endOf, type History, type Operation } from "../../../checker/history/operation.js";
import type { StaleRead } from "../../../checker/staleness/details.js";
import { checkStaleness } from "../../../checker/staleness/staleness.js";
import { wilsonInterval } from "../../../checker/staleness/wilson.js";
import { between, drawn, forAll, oneOf } from "../../support/drawn.js";
import { rounds } from "../../support/rounds.js";
import { isAtomic, smallestK } from "./brute.js";
import { cas, history, type Line, r, randomHistory, w } from "./histories.js";

const check = (...lines: Line[]) => checkStaleness(history(lines));

test("a read of the newest completed write is fresh", () => {
  const verdict = check(w(0, 1, 1), w(2, 3, 2), r(4, 5, 2));
  expect(verdict.status).toBe("valid");
  expect(verdict.witness).toEqual([]);
  expect(verdict.details).toMatchObject({
    reads: 1,
    stale: 0,
    share: 0,
    staleForMs: null,
    worst: [],
  });
});

test("a read of an overwritten value is stale from the moment the newer write completed", () => {
  const verdict = check(w(0, 1, 1), w(2, 3, 2), r(10, 11, 1, { node: "n2" }));
  expect(verdict.status).toBe("invalid");
  expect(verdict.details.worst).toEqual([
    {
      invoked: 10,
      key: "x",
      time: 10e6,
      node: "n2",
      staleForMs: 7,
      versionsBehind: 1,
      overwrittenBy: 2,
    },
  ]);
  expect(verdict.witness).toEqual([0, 1, 2, 3, 10, 11]);
  expect(verdict.because).toMatchInlineSnapshot(
    `"Client 2 read key "x" = 1 on n2 (#10) 7.00 ms after client 1's write of 2 (#2) had completed (at least 1 version behind). 1 of 1 read is stale (100 %, 95 % interval 21-100 %)."`,
  );
});

test("a read that overlaps the newer write is fresh", () => {
  expect(check(w(0, 1, 1), w(2, 5, 2), r(4, 6, 1)).status).toBe("valid");
});

test("two writes that overlap do not overwrite each other", () => {
  expect(check(w(0, 3, 1), w(1, 2, 2), r(4, 5, 1)).status).toBe("valid");
  expect(check(w(0, 3, 1), w(1, 2, 2), r(4, 5, 2)).status).toBe("valid");
});

test("a read of the initial value is stale once any write completed", () => {
  const verdict = check(w(0, 1, 1), w(2, 3, 2), r(5, 6, null));
  expect(verdict.status).toBe("invalid");
  expect(verdict.details.worst[0]).toMatchObject({
    staleForMs: 4,
    versionsBehind: 2,
    overwrittenBy: 0,
  });
  expect(verdict.witness).toEqual([0, 1, 5, 6]);
});

test("a read of the initial value before any write completed is fresh", () => {
  expect(check(w(0, 3, 1), r(1, 2, null)).status).toBe("valid");
});

test("every overwriter counts as a version", () => {
  const verdict = check(w(0, 1, 1), w(2, 3, 2), w(4, 5, 3), w(6, 7, 4), r(8, 9, 1));
  expect(verdict.details).toMatchObject({ stale: 1, versionsBehindMax: 3 });
  expect(verdict.details.worst[0]).toMatchObject({ staleForMs: 5, overwrittenBy: 2 });
});

test("a read that missed only what another read had returned is an inversion, and not stale", () => {
  expect(check(w(0, 1, 1), w(2, null, 2), r(10, 11, 1)).details).toMatchObject({
    stale: 0,
    inversions: 0,
  });
  for (const acknowledged of [null, 20]) {
    const seen = check(w(0, 1, 1), w(2, acknowledged, 2), r(4, 5, 2), r(10, 11, 1));
    expect(seen).toMatchObject({ status: "valid", details: { stale: 0, inversions: 1 } });
    expect(seen.because).toMatchInlineSnapshot(
      `"None of 2 reads is proven stale (95 % confidence: at most 66 % of such reads are). 1 read missed only a write in progress that another read had returned (inversions)."`,
    );
  }
  const late = check(w(0, 1, 1), w(2, 8, 2), r(4, 5, 2), r(10, 11, 1)).details;
  expect(late).toMatchObject({ stale: 1, inversions: 0, worst: [{ staleForMs: 2 }] });
});

test("a write took effect at the latest when a read returned its value, even if it completed later", () => {
  // The write of 2 overwrote 1, because 1 was read before. The write of 1 only completed later.
  const verdict = check(w(0, 20, 1), r(2, 3, 1), w(4, 5, 2), r(8, 9, 1));
  expect(verdict.details.worst).toHaveLength(1);
  expect(verdict.details.worst[0]).toMatchObject({ invoked: 8, staleForMs: 3, overwrittenBy: 4 });
});

test("a failed write overwrites nothing", () => {
  expect(check(w(0, 1, 1), w(2, 3, 2, { type: "fail" }), r(4, 5, 1)).status).toBe("valid");
});

test("a successful cas is a read of the old value and a write of the new one", () => {
  expect(check(w(0, 1, 1), cas(2, 3, 1, 2), r(4, 5, 1)).details.worst[0]).toMatchObject({
    overwrittenBy: 2,
  });
  const lost = check(w(0, 1, 1), cas(2, 3, 1, 2), cas(4, 5, 1, 3));
  expect(lost.details.worst[0]).toMatchObject({ invoked: 4, overwrittenBy: 2 });
  expect(lost.because).toMatchInlineSnapshot(
    `"Client 2 read key "x" = 1 (#4) 1.00 ms after client 1's cas to 2 (#2) had completed (at least 1 version behind). 1 of 2 reads is stale (50 %, 95 % interval 9.5-91 %)."`,
  );
  expect(check(w(0, 1, 1), cas(2, 3, 7, 2, { type: "fail" }), r(4, 5, 1)).status).toBe("valid");
});

test("a value written twice is judged by its freshest possible writer", () => {
  expect(check(w(0, 1, 1), w(2, 3, 2), w(4, 5, 1), r(6, 7, 1)).status).toBe("valid");
  const late = check(w(0, 1, 1), w(2, 3, 1), w(4, 5, 2), r(8, 9, 1));
  expect(late.details).toMatchObject({ stale: 1, ambiguous: 0, severalWriters: 1 });
  expect(late.details.worst[0]).toMatchObject({
    staleForMs: 3,
    versionsBehind: 1,
    overwrittenBy: 4,
  });
});

test("a write of the same value that began after the read does not explain it", () => {
  expect(check(w(0, 1, 1), w(2, 3, 2), r(4, 5, 1), w(6, 7, 1)).details.stale).toBe(1);
});

test("writing null again makes null fresh", () => {
  expect(check(w(0, 1, 1), w(2, 3, null), r(4, 5, null)).status).toBe("valid");
  expect(check(w(0, 1, null), w(2, 3, 1), r(4, 5, null)).status).toBe("invalid");
});

test("objects are equal regardless of the order of their members", () => {
  const verdict = check(w(0, 1, { a: 1, b: [2] }), w(2, 3, 5), r(4, 5, { b: [2], a: 1 }));
  expect(verdict.details.stale).toBe(1);
  expect(check(w(0, 1, "1"), w(2, 3, 1), r(4, 5, 1)).status).toBe("valid");
});

test("the freshest of several siblings counts", () => {
  const siblings = [1, 2];
  expect(check(w(0, 1, 1), w(2, 3, 2), r(4, 5, 1, { siblings })).status).toBe("valid");
  expect(check(w(0, 1, 1), w(2, 3, 2), w(4, 5, 3), r(6, 7, 1, { siblings })).details.stale).toBe(1);
});

test("a write to one key does not affect reads of another", () => {
  const other = { key: "y" };
  expect(check(w(0, 1, 1), w(2, 3, 2, other), r(4, 5, 1), r(6, 7, 2, other)).status).toBe("valid");
  expect(check(w(0, 1, 1), w(2, 3, 2, other), r(6, 7, null, other)).details.worst[0]).toMatchObject(
    { key: "y" },
  );
});

test("a phantom value is not stale, and makes the verdict unknown", () => {
  const verdict = check(w(0, 1, 1), r(2, 3, 9), r(4, 5, 1));
  expect(verdict.status).toBe("unknown");
  expect(verdict.details).toMatchObject({ reads: 1, unwritten: 1 });
  expect(verdict.because).toMatchInlineSnapshot(
    `"No read is proven stale, but 1 read returned a value that no write can have stored: client 1 read key "x" = 9 (#2)."`,
  );
});

test("without ok reads the verdict is unknown", () => {
  expect(check(w(0, 1, 1)).status).toBe("unknown");
  expect(check().status).toBe("unknown");
  expect(check(r(0, null, 1), r(1, 2, 1, { type: "fail" })).status).toBe("unknown");
});

test("keys changed by other operations are not checked", () => {
  const append: Line = { from: 2, to: 3, f: "append", value: 2 };
  expect(check(w(0, 1, 1), append, w(4, 5, 3), r(6, 7, 1))).toMatchObject({
    status: "unknown",
    details: { ambiguous: 1, reads: 0 },
  });
  const whole: Line = { from: 2, to: 3, f: "txn", value: [], key: null };
  expect(check(w(0, 1, 1), whole, w(4, 5, 3), r(6, 7, 1)).status).toBe("unknown");
});

test("the stalest reads are listed first, a thousand at most", () => {
  const lines: Line[] = [w(0, 1, 1), w(2, 3, 2)];
  for (let i = 0; i < 1500; i++) lines.push(r(10 + 2 * i, 11 + 2 * i, 1));
  const { details } = check(...lines);
  expect(details.stale).toBe(1500);
  expect(details.worst).toHaveLength(1000);
  expect(details.worst[0]?.staleForMs).toBe(3008 - 3);
  expect(details.staleForMs).toMatchObject({ max: 3005, p50: 7 + 2 * 749 });
});

test("Wilson's interval as published: 0 of 10 is at most 27.8 %, 5 of 10 is 23.7 to 76.3 %", () => {
  expect(wilsonInterval(0, 10)[0]).toBe(0);
  expect(wilsonInterval(0, 10)[1]).toBeCloseTo(0.2775, 4);
  expect(wilsonInterval(5, 10)[0]).toBeCloseTo(0.2366, 4);
  expect(wilsonInterval(5, 10)[1]).toBeCloseTo(0.7634, 4);
  expect(wilsonInterval(10, 10)[1]).toBe(1);
});

for (const [name, values, casShare] of [
  ["distinct values", 0, 0],
  ["distinct values with cas", 0, 0.2],
  ["repeated values", 3, 0],
  ["repeated values with cas", 3, 0.2],
] as const) {
  test(`a linearizable history has no stale read, and versionsBehindMax + 1 is at most the smallest k: ${name}`, () => {
    const tally = { atomic: 0, not: 0, stale: 0, more: 0 };
    const histories = drawn((draw, shorten) =>
      randomHistory(draw, {
        operations: shorten(between(draw, 3, 8)),
        processes: between(draw, 1, 4),
        values,
        casShare,
        infoShare: oneOf(draw, [0, 0, 0.3]),
        correct: oneOf(draw, [0.7, 0.9]),
      }),
    );
    forAll(histories, rounds(4000), (random) => {
      const { details, status } = checkStaleness(random);
      const atomic = isAtomic(random);
      tally[atomic ? "atomic" : "not"]++;
      if (status !== "invalid") return;
      tally.stale++;
      if (details.versionsBehindMax > 1) tally.more++;
      expect(atomic).toBe(false);
      expect(details.versionsBehindMax + 1).toBeLessThanOrEqual(smallestK(random));
    });
    console.log(name, tally);
    expect(Math.min(tally.atomic, tally.not, tally.stale)).toBeGreaterThan(rounds(200));
    expect(tally.more).toBeGreaterThan(rounds(20));
  });
}

test("with distinct values, every stale read matches the definition", () => {
  let stale = 0;
  const histories = drawn((draw, shorten) =>
    randomHistory(draw, {
      operations: shorten(between(draw, 4, 15)),
      processes: between(draw, 1, 5),
      values: 0,
      casShare: 0,
      infoShare: oneOf(draw, [0, 0, 0.2]),
      correct: 0.6,
    }),
  );
  forAll(histories, rounds(3000), (random) => {
    const found = byDefinition(random);
    const expected = found.filter((read) => read !== null);
    const { details } = checkStaleness(random);
    expect(details.inversions).toBe(found.length - expected.length);
    expect([...details.worst].sort((a, b) => a.invoked - b.invoked)).toEqual(expected);
    stale += expected.length;
  });
  expect(stale).toBeGreaterThan(rounds(1000));
});

/**
 * Compares every read with all pairs of writes. For distinct values without cas. Null stands for an
 * inversion.
 */
const byDefinition = ({ operations }: History) => {
  const reads = operations.filter((op) => op.f === "read" && op.type === "ok");
  const writes = operations.filter((op) => op.f === "write" && op.type !== "fail");
  const readersOf = (write: Operation) =>
    reads.filter((read) => read.result === write.value && endOf(read) > write.invoked);
  const effectiveFrom = (write: Operation) =>
    Math.min(endOf(write), ...readersOf(write).map(endOf));
  return reads.flatMap((read): (StaleRead | null)[] => {
    const own = writes.find((write) => write.value === read.result);
    if (own !== undefined && own.invoked > endOf(read)) return [];
    const since = own === undefined ? -1 : effectiveFrom(own);
    const over = writes.filter(
      (write) => write !== own && write.invoked > since && effectiveFrom(write) < read.invoked,
    );
    const first = over
      .filter((write) => endOf(write) < read.invoked)
      .sort((a, b) => endOf(a) - endOf(b))[0];
    if (first === undefined) return over.length === 0 ? [] : [null];
    return [
      {
        invoked: read.invoked,
        key: read.key,
        time: read.invokedTime,
        node: null,
        staleForMs: read.invoked - endOf(first),
        versionsBehind: over.length,
        overwrittenBy: first.invoked,
      },
    ];
  });
};
