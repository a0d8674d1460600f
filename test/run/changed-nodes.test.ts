/** A node that was emptied or upgraded is back before the next one is touched. */

import { mapValues } from "es-toolkit";
import { expect, test } from "vitest";
import type { Json, JsonObject } from "../../checker/base/json.js";
import { findDetails } from "../../checker/checks.js";
import type { Fault } from "../../nemesis/fault.js";
import type { GivenOptions } from "../../src/core/option.js";
import { inject, REVERT_ALL, wait } from "../../src/core/plan/cast.js";
import type { Trial } from "../../src/core/trial.js";
import { workloads } from "../../src/index.js";
import { findNextStep } from "../../src/result/diagnosis/next-step.js";
import { identify, readDump } from "../../src/run/replicas.js";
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

const FEW_REQUESTS = { rate: "10" };
const replaceEach = (mirror: Partial<Mirror>, fields: object = {}, options = {}) =>
  runMirror(
    mirror,
    { ...REPLACE, ...fields },
    { nemesis: "replace", trials: "replace", ...FEW_REQUESTS, ...options },
  );

longTest.each<[string, Partial<Mirror>]>([
  ["reads", { hasDump: false, refuses: (kind, node) => kind === "read" && !node.isRepaired }],
  ["its dump", { refuses: (kind, node) => kind === "dump" && !node.isRepaired }],
  [
    "the right values",
    { dumps: ({ isRepaired }, own, all) => (isRepaired ? own : mapValues(all, () => "old")) },
  ],
])("a node that does not give %s until it has its data is waited for", async (_, mirror) => {
  const { verdict, returns } = await replaceEach({ ...mirror, repairMs: 5000 });

  expect(verdict.status, verdict.because).toBe("valid");
  expect(returns.map(({ nodes, after, missing }) => [nodes, after, missing])).toEqual(
    ["n1", "n2", "n3"].map((node) => [[node], "wipe", null]),
  );
  for (const { waitedMs } of returns) expect(waitedMs).toBeGreaterThan(3000);
});

/** Adds a key to a dump. It gets the prefix of the run, because kvtest ignores all other keys. */
function addKey(dump: JsonObject, name: string, held: Json): JsonObject {
  const prefix = Object.keys(dump)
    .find((key) => key.includes("probe"))
    ?.split("probe")[0];
  return prefix === undefined ? dump : { ...dump, [prefix + name]: held };
}

longTest.each<[string, Partial<Mirror>, object]>([
  ["repairs a key only when it is read", { repairMs: null, repairsOnRead: true }, {}],
  ["has deleted keys in its dump", { dumps: ({ name }, own) => addKey(own, name, null) }, {}],
  ["keeps kvtest's own keys only at one node", { spreads: (key) => !key.includes("probeW") }, {}],
  ["has followers that serve no reads", { onlyReader: "n3" }, { clientNodes: ["n3"] }],
])("all nodes are replaced in a store that %s", async (_, mirror, fields) => {
  const { emptied, returns } = await replaceEach(mirror, fields);
  expect(emptied).toEqual(["n1", "n2", "n3"]);
  expect(returns.map(({ missing }) => missing)).toEqual([null, null, null]);
});

longTest("with `copies: 2`, a node is back if the other two hold every key", async () => {
  const { returns } = await replaceEach(
    { repairMs: null },
    { copies: 2 },
    { recoveryTimeout: "3s" },
  );
  expect(returns.map(({ missing }) => missing)).toEqual([
    null,
    expect.stringMatching(/n2 did not get the data of the others within 3.*the dumps differ/),
  ]);
});

longTest("a repair may take longer than the limit, as long as it goes on", async () => {
  const { verdict, returns } = await replaceEach(
    { keyRepairMs: 1000 },
    {},
    { recoveryTimeout: "3s" },
  );
  expect(verdict.status, verdict.because).toBe("valid");
  expect(returns.map(({ missing }) => missing)).toEqual([null, null, null]);
  expect(returns[0]!.waitedMs).toBeGreaterThan(4000);
});

longTest("no further node is emptied while `repair.until` fails", async () => {
  const { emptied, returns } = await replaceEach(
    { repairMs: null, hasDump: false },
    { repair: { until: "true" } },
    { recoveryTimeout: "3s" },
  );
  expect(emptied).toEqual(["n1"]);
  expect(returns[0]!.missing).toContain("repair.until fails (not yet)");
});

/** Faults that hit one node after the other, with no time for a repair between them. */
const hitInTurn = (fault: string): GivenOptions => ({
  ...FEW_REQUESTS,
  faults: [1, 2, 3].map((n) => `at ${n}s ${fault} n${n} for 100ms`).join("; "),
});

longTest.each<[string, object, GivenOptions, string]>([
  ["wipes", {}, hitInTurn("wipe"), "unknown"],
  [
    "one rolling restart in memory",
    IN_MEMORY,
    { ...FEW_REQUESTS, faults: "at 1s rolling all down=100ms gap=100ms for 2s" },
    "unknown",
  ],
  ["kills of a store that claims to have a disk", {}, hitInTurn("kill"), "invalid"],
  [
    "kills of a store that only fears pauses",
    { withoutFaults: ["pause"] },
    hitInTurn("kill"),
    "invalid",
  ],
])(
  "a loss is excused only if the faults were known to empty the nodes: %s",
  async (_, fields, options, status) => {
    const { verdict } = await runMirror({ isInMemory: true, repairMs: 5000 }, fields, options);
    expect(verdict.status, verdict.because).toBe(status);
    expect(verdict.verdicts.at(-1)!.because.includes("before the repair"), verdict.because).toBe(
      status === "unknown",
    );
  },
);

longTest.each([
  ["to empty the same node again", "kill n1"],
  ["to pause another node", "pause n2"],
])("%s excuses no loss", async (_, second) => {
  const acknowledgesAlone: Partial<Mirror> = {
    isInMemory: true,
    spreads: (key, { name }) => name !== "n1" || key.includes("probe"),
  };
  const { verdict } = await runMirror(acknowledgesAlone, IN_MEMORY, {
    ...FEW_REQUESTS,
    workload: "unique-register",
    set: { "workload.ops-per-key": "1" },
    faults: `at 1s kill n1 for 100ms; at 2s ${second} for 100ms`,
    expect: "durable",
  });
  expect(verdict.status, verdict.because).toBe("invalid");
});

longTest.each<[string, object, GivenOptions]>([
  [
    "an action without `wipe`",
    { actions: { compact: { do: "true", undo: "true" } } },
    { nemesis: "compact", trials: "compact" },
  ],
  ["an upgrade of a store with a disk", PREVIOUS, UPGRADE],
  ["a kill of a store with a disk", {}, { nemesis: "kill", trials: "one node down" }],
])("no repair is waited for after %s", async (_, fields, options) => {
  const { verdict, returns } = await runMirror({}, fields, { ...FEW_REQUESTS, ...options });
  expect([verdict.status, returns.filter(({ after }) => after === "wipe")]).toEqual(["valid", []]);
});

const upgradeEach = (mirror: Partial<Mirror>, fields: object = {}) =>
  runMirror(
    mirror,
    { ...PREVIOUS, ...fields },
    { ...UPGRADE, ...FEW_REQUESTS, recoveryTimeout: "3s" },
  );

/** Whether this is one of the new keys with which kvtest tries the two versions. */
const isMixedProbe = (key: string): boolean => /probe\d+x/.test(key);

longTest.each(["read", "write"])(
  "if a %s of a new key fails at the new version, no second node is upgraded",
  async (failing) => {
    const { verdict, upgraded, returns } = await upgradeEach({
      refuses: (kind, { version }, key) =>
        kind === failing && version === "new" && isMixedProbe(key),
    });
    expect([verdict.status, upgraded]).toEqual(["unknown", ["n1"]]);
    expect(returns[0]!.missing).toContain(`${failing}s at n1 fail`);
  },
);

longTest(
  "versions work together although the first writes after an upgrade reach no other node",
  async () => {
    const { verdict, returns } = await upgradeEach({
      hasDump: false,
      spreads: (key) => !/probe\d+x[12]x/.test(key),
    });
    expect(verdict.status, verdict.because).toBe("valid");
    // After the third upgrade, all nodes have the same version.
    expect(returns.map(({ nodes, missing }) => [nodes, missing])).toEqual([
      [["n1"], null],
      [["n2"], null],
    ]);
  },
);

longTest.each([
  ["one other node", ["n2"], ["n1", "n2", "n3"]],
  ["no node", [], ["n1"]],
])("if only one node takes writes, and after an upgrade %s does", async (_, writers, expected) => {
  const { upgraded } = await upgradeEach({
    refuses(kind, { name }, key) {
      return kind === "write" && !(isMixedProbe(key) ? writers : ["n2"]).includes(name);
    },
  });
  expect(upgraded).toEqual(expected);
});

longTest.each([true, false])(
  "a node that answers only dumps must get the writes of the other version (%s)",
  async (getsThem) => {
    const { upgraded } = await upgradeEach(
      { onlyReader: "n3", dropsMixed: () => !getsThem },
      { clientNodes: ["n3"] },
    );
    expect(upgraded).toEqual(getsThem ? ["n1", "n2", "n3"] : ["n1"]);
  },
);

longTest(
  "a node without clients need not get the writes of the other version if only reads must be fresh",
  async () => {
    const { verdict, upgraded } = await runMirror(
      { hasDump: false, dropsMixed: () => true },
      { ...PREVIOUS, clientNodes: ["n3"] },
      { ...UPGRADE, ...FEW_REQUESTS, expect: "linearizable" },
    );
    expect([verdict.status, upgraded]).toEqual(["valid", ["n1", "n2", "n3"]]);
  },
);

longTest(
  "a node that has never taken writes need not take them beside the other version",
  async () => {
    const { upgraded } = await upgradeEach(
      { refuses: (kind, { name }) => kind === "write" && name === "n3" },
      { writeNodes: ["n1", "n2", "n3"], smokeTest: false },
    );
    expect(upgraded).toEqual(["n1", "n2", "n3"]);
  },
);

longTest(
  "without a dump, a trial that empties a node first waits for those of earlier trials",
  async () => {
    const { verdict, returns } = await runMirror(
      { isInMemory: true, hasDump: false, repairMs: 5000 },
      { ...IN_MEMORY, repair: "6s" },
      { ...FEW_REQUESTS, nemesis: "kill", trials: "one node down", expect: "durable" },
    );
    expect(verdict.status, verdict.because).toBe("valid");
    expect(returns.map(({ nodes }) => nodes.length)).toEqual([1, 1]);
  },
);

longTest(
  "a node whose replacement was refused has lost nothing, and is not waited for",
  async () => {
    const { returns } = await replaceEach({
      onRemove(node) {
        if (node === "n1") throw new Error("a leader cannot remove itself");
      },
    });
    expect(returns.map(({ nodes }) => nodes)).toEqual([["n2"], ["n3"]]);
  },
);

longTest(
  "with `copies: 2`, a node whose dump fails is not back, although the others hold every key",
  async () => {
    const { emptied, returns } = await replaceEach(
      { repairMs: null, refuses: (kind, { isRepaired }) => kind === "dump" && !isRepaired },
      { copies: 2 },
      { recoveryTimeout: "3s" },
    );
    expect(emptied).toEqual(["n1"]);
    expect(returns[0]!.missing).toContain("the dump of n1 fails");
  },
);

longTest(
  "a node that has only ever taken writes need not serve reads after it was emptied",
  async () => {
    const { returns } = await replaceEach(
      { refuses: (kind, { name }) => kind === "read" && name === "n1" },
      { smokeTest: false },
      { recoveryTimeout: "3s" },
    );
    expect(returns[0]).toMatchObject({ nodes: ["n1"], missing: null });
  },
);

longTest.each([true, false])(
  "clients rest during a repair only if dumps are compared (dump: %s)",
  async (hasDump) => {
    let writes = 0;
    const countWrites: Mirror["refuses"] = (kind, { isRepaired }) => {
      if (kind === "write" && !isRepaired) writes++;
      return false;
    };
    await replaceEach(
      { hasDump, repairMs: 20_000, refuses: countWrites },
      { repair: { until: "true" } },
    );

    // The three repairs take a minute, in which a node gets more than one write per second.
    expect(writes > 50).toBe(!hasDump);
  },
);

/** A trial with these faults, one after the other. */
const hit = (...faults: readonly Fault[]): Trial => ({
  name: faults.map(({ f }) => f).join(" and "),
  purpose: "named",
  actions: [wait(500), ...faults.flatMap((fault) => [inject(fault), wait(100), REVERT_ALL])],
});
const PAUSE: Fault = { f: "pause", who: ["n3"] };

test.each<[string, Trial, readonly string[]]>([
  ["pauses a node and then empties another", hit(PAUSE, { f: "kill", who: ["n2"] }), ["n1"]],
  ["only pauses a node", hit(PAUSE), []],
])("a trial that %s waits for an earlier repair or not", async (_, second, awaited) => {
  const { returns } = await runMirror(
    { isInMemory: true, hasDump: false, repairMs: 2000 },
    { ...IN_MEMORY, repair: "3s" },
    { ...FEW_REQUESTS, expect: "durable" },
    [hit({ f: "kill", who: ["n1"] }), second],
  );
  expect(returns.flatMap(({ nodes }) => nodes)).toEqual(awaited);
});

longTest(
  "a store in memory is not accused of what wipes have lost, although they found no file",
  async () => {
    const mirror = { isInMemory: true, hasNoFiles: true, repairMs: 5000 };
    const { verdict } = await runMirror(mirror, IN_MEMORY, hitInTurn("wipe"));

    expect(verdict.status, verdict.because).toBe("unknown");
    expect(verdict.verdicts.at(-1)!.because).toContain("before the repair");
  },
);

/** A trial with this fault, after which it waits for the nodes that were changed. */
function change(fault: Fault): Trial {
  const trial = hit(fault);
  return { ...trial, actions: [...trial.actions, { kind: "await-recovery" }] };
}

longTest.each<[string, readonly string[], Partial<Mirror>, object]>([
  ["only one of two answers reads", ["n2", "n3"], { hasDump: false, onlyReader: "n3" }, {}],
  ["its dump need not have each key", ["n1"], {}, { copies: 2 }],
])(
  "an upgraded node without clients is not asked for new keys if %s",
  async (_, who, mirror, fields) => {
    const { verdict, returns } = await runMirror(
      mirror,
      { ...PREVIOUS, clientNodes: ["n3"], ...fields },
      { ...FEW_REQUESTS, expect: undefined },
      [change({ f: "upgrade", who, to: "new" })],
    );
    expect(returns).toEqual([]);
    expect(findDetails(verdict.verdicts, "completed")?.untested).toContainEqual(
      expect.objectContaining({ why: expect.stringContaining("cannot ask each node") }),
    );
  },
);

longTest("by default, a repair may take most of a minute", async () => {
  const trials = [change({ f: "wipe", who: ["n1"] })];
  const { verdict, returns } = await runMirror({ repairMs: 50_000 }, {}, FEW_REQUESTS, trials);

  expect([verdict.status, returns.map(({ missing }) => missing)]).toEqual(["valid", [null]]);
});

longTest(
  "a node that was removed and added again is waited for before the next is removed",
  async () => {
    const trials = ["n1", "n2"].map((node) => change({ f: "remove", who: [node] }));
    const { returns } = await runMirror({ repairMs: 2000 }, {}, FEW_REQUESTS, trials);

    expect(returns).toMatchObject(["n1", "n2"].map((node) => ({ nodes: [node], missing: null })));
  },
);

longTest(
  "a store is not accused of a loss if further nodes are emptied after a repair was given up",
  async () => {
    const { verdict } = await runMirror(
      { hasDump: false, repairMs: null },
      { repair: { until: "true" } },
      {
        ...FEW_REQUESTS,
        workload: "unique-register",
        set: { "workload.ops-per-key": "1" },
        expect: "durable",
        recoveryTimeout: "1s",
      },
      ["n1", "n2", "n3"].map((node) => change({ f: "wipe", who: [node] })),
    );
    expect(verdict.status, verdict.because).toBe("unknown");
    expect(verdict.verdicts.at(-1)!.because).toContain("before the repair of n1");
  },
);

longTest(
  "equal dumps show no repair of what a workload does through methods of its own",
  async () => {
    const workload = { ...workloads.uniqueRegister(), methods: ["read", "write"] };
    const { verdict } = await runMirror(
      { repairMs: 20_000, dumps: () => ({}) },
      REPLACE,
      { nemesis: "replace", trials: "replace", ...FEW_REQUESTS, expect: "durable" },
      undefined,
      { workload },
    );
    expect(verdict.status, verdict.because).toBe("unknown");
    expect(verdict.verdicts.at(-1)!.because).toContain("before the repair of n1");
  },
);

test.each<[string, Json, Json, boolean]>([
  ["one of two siblings", [1], [1, 2], false],
  ["a deletion, and a deletion with a sibling", [null], [null, 1], false],
  ["siblings in another order", [2, 1], [1, 2], true],
  ["a value with and without a list", 1, [1], true],
  ["a deletion, and no version", [null], [], true],
])("dumps are compared by their values: %s", (_, own, other, isEqual) => {
  const describe = (held: Json) => [...readDump({ key: held }).values()].map(identify).join();

  expect(describe(own) === describe(other)).toBe(isEqual);
});

test("the last comparison finds a key that only one node has, although no client has used it", async () => {
  const { verdict } = await runMirror(
    { dumps: ({ name }, own) => (name === "n2" ? addKey(own, "stray", 1) : own) },
    {},
    { ...FEW_REQUESTS, expect: "converges" },
    [{ name: "calm", purpose: "named", actions: [wait(500)] }],
  );
  expect(verdict.status, verdict.because).toBe("invalid");
});

/** Asks n1 to remove both other nodes. It refuses, and so does a correct node that is cut off. */
async function removeTwo(mirror: Partial<Mirror>, fields: object) {
  const calls: string[] = [];
  const result = await runMirror(
    {
      ...mirror,
      onRemove(node, _, asked = "any") {
        calls.push(`${node} at ${asked}`);
        if (asked === "n1") throw new Error("no quorum");
      },
    },
    {
      actions: { replace: { ...REPLACE.actions.replace, do: { path: "/", to: "any" } } },
      ...fields,
    },
    {
      faults: [
        "walk with waits of 1500ms",
        "n1 up, replace on n2 n3 at n1 during that, until write at n2 n3",
      ].join("; "),
    },
  );
  return { ...result, calls };
}

longTest("two open removals are finished in turn, with a repair between them", async () => {
  const { verdict, calls, emptied, returns } = await removeTwo({ repairMs: 20_000 }, {});

  expect(calls).toEqual(["n2 at n1", "n3 at n1", "n2 at any", "n3 at any"]);
  expect([verdict.status, emptied]).toEqual(["valid", ["n2", "n3"]]);
  expect(returns.map(({ nodes }) => nodes)).toEqual([["n2"], ["n3"]]);
});

longTest.each([
  ["never gets its data", { repairMs: null }],
  ["cannot be seen to have it", { hasDump: false }],
])("the second of two open removals empties no node if the first %s", async (_, mirror) => {
  expect((await removeTwo(mirror, {})).emptied).toEqual(["n2"]);
});
