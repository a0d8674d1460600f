/** A node that was emptied or upgraded is back before the next one is touched. */

import { expect, test } from "vitest";
import { findDetails } from "../../checker/checks.js";
import { findNextStep } from "../../src/diagnosis/next-step.js";
import type { GivenOptions } from "../../src/option.js";
import { longTest } from "../support/long-tests.js";
import { type Mirror, runMirror } from "./virtual-mirror.js";

const REPLACE = { actions: { replace: { do: "true", undo: "true", wipe: true } } };
const IN_MEMORY = { withoutFaults: ["kill-all"] };
const PREVIOUS = { previous: { start: { command: "node" } }, writesUntilSnapshot: 20 };
const UPGRADE = { nemesis: "upgrade", trials: "rolling upgrade" };

/** The steps that empty one node after the other, with what the definition needs for them. */
const SERIES: readonly [string, object, GivenOptions, Partial<Mirror>][] = [
  ["replacements", REPLACE, { nemesis: "replace", trials: "replace" }, {}],
  ["upgrades in memory", { ...PREVIOUS, ...IN_MEMORY }, UPGRADE, { isInMemory: true }],
  [
    "restarts in a walk",
    IN_MEMORY,
    {
      faults: [
        "walk with waits of 1500ms",
        "n1 killed, until write at n2 n3",
        "n2 killed, until write at n1 n3",
        "n3 killed, until write at n1 n2",
      ].join("; "),
    },
    { isInMemory: true },
  ],
  [
    "kills in several trials",
    IN_MEMORY,
    { nemesis: "kill", trials: "one node down", expect: "durable" },
    { isInMemory: true },
  ],
];

longTest.each(SERIES)("%s wait until the dumps agree", async (_, fields, options, mirror) => {
  const { verdict, emptied } = await runMirror({ ...mirror, repairMs: 20_000 }, fields, options);
  expect([verdict.status, emptied.toSorted()]).toEqual(["valid", ["n1", "n2", "n3"]]);
});

longTest.each(SERIES.slice(0, 3))(
  "%s end at a node that never gets its data, and that fails the test",
  async (_, fields, options, mirror) => {
    const { verdict, emptied } = await runMirror({ ...mirror, repairMs: null }, fields, options);
    expect([verdict.status, emptied]).toEqual(["invalid", ["n1"]]);
  },
);

longTest("a walk empties no further node if writes do not go on", async () => {
  const [, fields, options, mirror] = SERIES[2]!;
  const stuck = { ...mirror, stopsWriting: true };
  const { verdict, emptied } = await runMirror(stuck, fields, {
    ...options,
    recoveryTimeout: "3s",
  });
  expect([verdict.status, emptied]).toEqual(["invalid", ["n1"]]);
});

const replaceWithoutDump = (mirror: Partial<Mirror>, fields: object, options = {}) =>
  runMirror(
    { repairMs: 20_000, ...mirror, hasDump: false },
    { ...REPLACE, ...fields },
    { nemesis: "replace", trials: "replace", ...options },
  );

longTest.each([["21s"], [{ until: "true" }]])(
  "without a dump, `repair: %j` says when a node is back",
  async (repair) => {
    const { verdict, emptied } = await replaceWithoutDump({}, { repair });
    expect([verdict.status, emptied]).toEqual(["valid", ["n1", "n2", "n3"]]);
  },
);

longTest(
  "a store that needs longer for a repair than its definition says is accused of the loss",
  async () => {
    expect((await replaceWithoutDump({}, { repair: "1s" })).verdict.status).toBe("invalid");
  },
);

longTest("without a dump or a repair, a loss after several wipes is unknown", async () => {
  const { verdict } = await replaceWithoutDump({}, {});
  expect([verdict.status, verdict.verdicts.at(-1)?.because]).toEqual([
    "unknown",
    expect.stringContaining("emptied a node before the repair of n1 was seen"),
  ]);
  expect(findNextStep(verdict)).toBe("a-fault-had-no-effect");
});

longTest("a written schedule waits for no repair, so its loss is unknown", async () => {
  const faults = "at 1s kill n1 for 100ms; at 2s kill n2 for 100ms; at 3s kill n3 for 100ms";
  const { verdict } = await runMirror({ isInMemory: true, repairMs: 20_000 }, IN_MEMORY, {
    faults,
  });
  expect([verdict.status, verdict.verdicts.at(-1)?.because]).toEqual([
    "unknown",
    expect.stringContaining("emptied a node before the repair of n1 was seen"),
  ]);
});

test("without a dump or a repair, a store that loses nothing passes", async () => {
  expect((await replaceWithoutDump({ repairMs: 0 }, {})).verdict.status).toBe("valid");
});

longTest("several wipes excuse no violation if nothing was lost", async () => {
  const mirror = { repairMs: 0, readsStaleAfter: 3 };
  const { verdict } = await replaceWithoutDump(mirror, {}, { expect: "linearizable" });
  expect(verdict.status).toBe("invalid");
});

longTest.each([true, false])("versions that work together pass (dump: %s)", async (hasDump) => {
  const { verdict, upgraded } = await runMirror({ hasDump }, PREVIOUS, UPGRADE);
  expect([verdict.status, upgraded]).toEqual(["valid", ["n1", "n2", "n3"]]);
});

longTest.each([
  ["both ways", () => true],
  ["from the new version", (from: string) => from === "new"],
  ["from the previous version", (from: string) => from === "previous"],
])("if messages %s are dropped, no second node is upgraded", async (_, dropsMixed) => {
  const { verdict, upgraded } = await runMirror({ dropsMixed }, PREVIOUS, {
    ...UPGRADE,
    rate: "10",
    recoveryTimeout: "3s",
  });
  expect(upgraded).toEqual(["n1"]);
  expect(verdict.status).not.toBe("valid");
  expect(findDetails(verdict.verdicts, "completed")?.reasons.join()).toContain(
    "n1 did not serve beside the other version",
  );
});

longTest("if the definition excludes mixed versions, all nodes are upgraded at once", async () => {
  const fields = { ...PREVIOUS, withoutFaults: ["mixed-versions"] };
  const { verdict, upgraded } = await runMirror({ dropsMixed: () => true }, fields, UPGRADE);
  expect([verdict.status, upgraded]).toEqual(["valid", ["n1", "n2", "n3"]]);
  expect(findDetails(verdict.verdicts, "completed")?.untested).toContainEqual(
    expect.objectContaining({ what: ["service by nodes of both versions"] }),
  );
});

longTest("a store in memory is not accused if all its nodes must be upgraded at once", async () => {
  const fields = { ...PREVIOUS, withoutFaults: ["mixed-versions", "kill-all"] };
  expect((await runMirror({ isInMemory: true }, fields, UPGRADE)).verdict.status).toBe("unknown");
});

longTest.each([true, false])(
  "a node without clients that answers reads must get the writes of the other version (%s)",
  async (getsThem) => {
    const { verdict } = await runMirror(
      { hasDump: false, dropsMixed: () => !getsThem },
      { ...PREVIOUS, clientNodes: ["n3"] },
      { ...UPGRADE, expect: undefined, rate: "10", recoveryTimeout: "3s" },
    );
    const { reasons } = findDetails(verdict.verdicts, "completed")!;
    expect(reasons.join().includes("did not serve beside the other version")).toBe(!getsThem);
    expect(verdict.status === "valid").toBe(getsThem);
  },
);

longTest("an upgrade after too few writes is tested, and only the writes are not", async () => {
  const fields = { ...PREVIOUS, writesUntilSnapshot: 2000 };
  const { verdict } = await runMirror({ writeMs: 2000 }, fields, { ...UPGRADE, timeout: "5s" });
  const untested = findDetails(verdict.verdicts, "completed")?.untested.flatMap(({ what }) => what);
  expect(untested).toContain('2,000 writes in the trial "rolling upgrade"');
  expect(untested).not.toContain("rolling upgrade");
});

longTest("a pass says so if kvtest cannot ask an upgraded node", async () => {
  const fields = { ...PREVIOUS, clientNodes: ["n3"] };
  const { verdict } = await runMirror({ hasDump: false, onlyReader: "n3" }, fields, UPGRADE);
  expect(findDetails(verdict.verdicts, "completed")?.untested).toContainEqual(
    expect.objectContaining({ what: ["service by nodes of both versions"] }),
  );
});
