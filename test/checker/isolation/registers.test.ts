/** Hand-written histories of registers: anomalies of reads, and the order of versions. */

import { describe, expect, test } from "vitest";
import { registers, summary } from "./txns.js";

const types = (picture: string) => registers(picture).details.anomalyTypes;

describe("rw-register", () => {
  test("aborted, intermediate, garbage and future reads", () => {
    expect(
      types(`
      0 invoke w x 1
      0 fail   w x 1
      1 invoke r x
      1 ok     r x 1`),
    ).toContain("G1a");
    expect(
      types(`
      0 invoke w x 1, w x 2
      0 ok     w x 1, w x 2
      1 invoke r x
      1 ok     r x 1`),
    ).toContain("G1b");
    expect(
      types(`
      0 invoke w x 1
      0 ok     w x 1
      1 invoke r x
      1 ok     r x 7`),
    ).toEqual(["garbage-read"]);
    expect(
      types(`
      0 invoke r x, w x 1
      0 ok     r x 1, w x 1`),
    ).toContain("future-read");
  });

  test("a write of unknown outcome counts once it was read", () => {
    const picture = `
      0 invoke w x 1
      0 info   w x 1
      1 invoke r x
      1 ok     r x 1
      1 invoke r x
      1 ok     r x`;
    expect(registers(picture).details.anomalyTypes).toEqual(["G-single-item-process"]);
  });

  test("a stale read violates strict serializability, but no level without real time", () => {
    const picture = `
      0 invoke w x 1
      0 ok     w x 1
      0 invoke w x 2
      0 ok     w x 2
      1 invoke r x
      1 ok     r x 1`;
    const strict = registers(picture);
    expect(summary(strict)).toEqual({
      status: "invalid",
      types: ["G-single-item-realtime"],
      not: ["strong-read-atomic"],
      edges: ["T1 rw T2", "T2 realtime T1"],
    });
    expect(strict.details.strongest).toEqual([
      "strong-monotonic-atomic-view",
      "strong-session-serializable",
    ]);
    expect(strict.details.anomalies[0]?.edges[0]?.because).toMatchInlineSnapshot(
      `"T1 read x = 1 from T3, which T2 overwrote with 2: T3 completed (event 1) 1.000 ms before T2 was invoked (event 2)"`,
    );
    expect(registers(picture, { consistency: ["strong-session-serializable"] }).status).toBe(
      "valid",
    );
    expect(registers(picture, { consistency: ["serializable"] }).status).toBe("valid");
  });

  test("a process that returns to an older version violates session order", () => {
    const picture = `
      0 invoke w x 1
      1 invoke w x 2
      0 ok     w x 1
      1 ok     w x 2
      2 invoke r x
      2 ok     r x 1
      2 invoke r x
      2 ok     r x 2
      2 invoke r x
      2 ok     r x 1`;
    const session = registers(picture, { consistency: ["strong-session-serializable"] });
    expect([session.status, session.details.not]).toEqual([
      "invalid",
      ["causal", "strong-read-atomic"],
    ]);
    expect(registers(picture, { consistency: ["serializable"] }).status).toBe("valid");
  });

  test("reads that alternate between two concurrent writes violate real time", () => {
    const picture = `
      0 invoke w x 1
      1 invoke w x 2
      0 ok     w x 1
      1 ok     w x 2
      2 invoke r x
      2 ok     r x 2
      3 invoke r x
      3 ok     r x 1
      4 invoke r x
      4 ok     r x 2`;
    expect([registers(picture).status, registers(picture).details.not]).toEqual([
      "invalid",
      ["strong-read-atomic"],
    ]);
  });

  test("a read-modify-write orders the version that it read before the one that it wrote", () => {
    const picture = `
      0 invoke w x 1
      0 ok     w x 1
      1 invoke r x, w x 2
      2 invoke r x, w y 1
      3 invoke r y
      1 ok     r x 1, w x 2
      2 ok     r x 1, w y 1
      3 ok     r y 1
      4 invoke r x, r y
      4 ok     r x 2, r y`;
    const serializable = { consistency: ["serializable"] };
    const { anomalies } = registers(picture, serializable).details;
    expect(anomalies[0]?.edges.map(({ from, kind, to }) => `${from} ${kind} ${to}`)).toEqual([
      "T1 rw T2",
      "T2 wr T3",
      "T3 rw T1",
    ]);
    expect(anomalies[0]?.edges[0]?.because).toMatchInlineSnapshot(
      `"T1 read x = 1 from T4, which T2 overwrote with 2: T4 wrote x = 1, which T2 read"`,
    );
  });

  test("lost update on the initial state", () => {
    expect(
      registers(`
      0 invoke r x, w x 1
      1 invoke r x, w x 2
      0 ok     r x, w x 1
      1 ok     r x, w x 2`).details.anomalyTypes,
    ).toEqual(["lost-update"]);
  });
});

test("a transaction may read its own write and overwrite it afterwards", () => {
  const verdict = registers(`
    0 invoke w x 1, r x, w x 2
    0 ok     w x 1, r x 1, w x 2
    1 invoke r x
    1 ok     r x 2`);
  expect([verdict.status, verdict.details.anomalyTypes]).toEqual(["valid", []]);
});
