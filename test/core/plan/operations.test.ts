/** What plans make of the actions, the versions and the client of a definition. */

import { expect, test } from "vitest";
import type { Fault } from "../../../nemesis/fault.js";
import { listSubjects } from "../../../src/config/further-tests.js";
import { loadSuite } from "../../../src/config/suite.js";
import { drawTrial, listShares } from "../../../src/core/plan/shares.js";
import { buildWalk } from "../../../src/core/plan/walk.js";
import { listFaults, type Trial } from "../../../src/core/trial.js";
import { project } from "../../cli/suite-project.js";
import { hideFolders } from "../../support/wording.js";

const ACTIONS = { compact: "true", replace: { do: "true", undo: "true", wipe: true } };

async function load(fields: object, run = {}) {
  const database = {
    name: "store",
    start: { command: "node" },
    client: { command: "node" },
    failover: "1s",
    ...fields,
  };
  const { tests } = await loadSuite(project(JSON.stringify({ database, run })), 1);
  return listSubjects(tests[0]!.resolved);
}

/** The walks of one mix of the first subject, or of that whose name has this prefix. */
async function drawWalks(fields: object, prefix = "", mix = "operations") {
  const { resolved } = (await load(fields)).subjects.find((one) => one.prefix === prefix)!;
  const share = listShares(resolved).find(({ name }) => name === mix)!;
  const walks = Array.from({ length: 30 }, (_, number) => drawTrial(resolved, share, { number }));
  return { resolved, walks };
}

test("a gate needs an effect of each action, and has clusters for upgrades and each further kind of request", async () => {
  const client = { command: "node", operations: ["read", "write", "transact", "watch"] };
  const previous = { start: { command: "sh" } };
  const { subjects } = await load({ client, actions: ACTIONS, previous });
  const listOperations = ({ resolved }: (typeof subjects)[number]) =>
    listShares(resolved).find(({ name }) => name === "operations")?.effects;
  expect(subjects.map((one) => [one.resolved.test.workload.name, listOperations(one)])).toEqual([
    ["unique-register", ["compact", "replace"]],
    ["unique-register", undefined],
    ["unique-register", ["upgrade"]],
    ["list-append", undefined],
    ["watch", undefined],
  ]);

  const listPrefixes = async (fields: object, run = {}) =>
    (await load({ client, ...fields }, run)).subjects.map(({ prefix }) => prefix).join("");
  expect(await listPrefixes({})).toBe("list-append: watch: ");
  expect(await listPrefixes({}, { workload: "register" })).toBe("");
  expect(await listPrefixes({ promises: { transactions: null, watch: false } })).toBe("");
});

test("a gate runs list-append with the requests for lists, if the store is linearizable", async () => {
  const listPrefixes = async (redis: object, promises = {}) => {
    const { subjects } = await load({ client: undefined, redis, promises });
    return subjects.map(({ prefix }) => prefix).join("");
  };
  const registers = { read: { send: "GET {key}" }, write: { send: "SET {key} {value}" } };
  const lists = {
    ...registers,
    append: { send: "RPUSH {key} {value}" },
    readList: { send: "LRANGE {key} 0 -1" },
  };

  expect(await listPrefixes(registers)).toBe("");
  expect(await listPrefixes(lists)).toBe("list-append: ");
  expect(await listPrefixes(lists, { registers: "sequential" })).toBe("");
});

test("a pass says that snapshots may not have been tested, unless the definition says when they come", async () => {
  expect((await load({})).untested).toMatchObject([{ what: "snapshots that need many writes" }]);
  expect((await load({ writesUntilSnapshot: 50 })).untested).toEqual([]);
});

test("walks have each action before, during and after outages, and their steps give the same walk", async () => {
  const { resolved, walks } = await drawWalks({ actions: ACTIONS });
  const steps = walks.flatMap(({ walk }) => walk!.steps);
  expect(
    new Set(steps.flatMap(({ action }) => (action ? action.name + action.when : []))).size,
  ).toBe(6);
  for (const trial of walks) expect(buildWalk(resolved, trial.walk!)).toEqual(trial);
});

const AT_ANY_NODE = { do: { path: "/remove/{name}", to: "any" }, undo: "true", wipe: true };

test.each(["operations", "members"])(
  "in the mix %s, several members are removed only at a node that is cut off, and return when no fault is left",
  async (mix) => {
    const { walks } = await drawWalks({ actions: { replace: AT_ANY_NODE }, repair: "1s" }, "", mix);
    let overlaps = 0;
    for (const walk of walks) {
      const active = new Map<string, Fault>();
      for (const instruction of walk.actions) {
        if (instruction.kind === "inject") active.set(instruction.id, instruction.fault);
        const removals = [...active.values()].filter((fault) => fault.f === "action");
        if (instruction.kind === "inject" && removals.length > 1) {
          const cuts = [...active.values()].filter((fault) => fault.f === "partition");
          const unheard = cuts.map(({ grudge }) => Reflect.get(Object(grudge), removals[0]!.at!));
          expect(unheard.flat().map(String).sort()).toEqual(removals.flatMap(({ who }) => who));
          overlaps++;
        }
        if (instruction.kind !== "revert") continue;

        if (active.get(instruction.id)?.f === "action") {
          expect([active.size, instruction.limitMs]).toEqual([removals.length, undefined]);
        }
        if (instruction.id === "all") active.clear();
        active.delete(instruction.id);
      }
    }
    expect(overlaps).toBeGreaterThan(0);
  },
);

test.each([
  ["kvtest cannot see a repair", { actions: { replace: AT_ANY_NODE } }],
  ["no single node can be asked", { actions: { replace: ACTIONS.replace }, repair: "1s" }],
])("only one member is removed at a time if %s", async (_, fields) => {
  const { walks } = await drawWalks(fields, "", "members");
  const sizes = walks.flatMap(({ walk }) => walk!.steps.map(({ action }) => action?.nodes.length));
  expect(new Set(sizes)).toEqual(new Set([1, undefined]));
});

test("a removed member restarts and gets requests before its undo, and may be removed again at once", async () => {
  const { walks } = await drawWalks({ actions: ACTIONS }, "", "members");
  const kinds = walks.map(({ actions, stepStarts }) =>
    actions
      .slice(stepStarts![0], stepStarts![3])
      .flatMap((one) => {
        if (one.kind === "inject") return one.fault.f === "partition" ? [] : one.fault.f;
        if (one.kind === "revert") return one.id.includes("replace") ? "undo" : [];
        return one.kind === "await-recovery" ? "recovery" : [];
      })
      .join(" "),
  );
  expect(new Set(kinds)).toEqual(
    new Set(["action kill undo recovery", "action kill undo action undo recovery"]),
  );
  for (const { walk } of walks) {
    expect(walk!.steps[1]!.restarts).toEqual(walk!.steps[0]!.action!.nodes);
  }
});

test("an action on most nodes is followed by their restart, with no request between", async () => {
  const { walks } = await drawWalks({ actions: { compact: "true" } });
  for (const { actions, stepStarts } of walks) {
    const last = actions.slice(stepStarts!.at(-1));
    const from = last.findIndex((one) => one.kind === "inject" && one.fault.f === "action");
    expect(last.slice(from, from + 3)).toMatchObject([
      { fault: { who: expect.toSatisfy((who: string[]) => who.length > 1) } },
      { kind: "revert" },
      { fault: { f: "kill", who: ["n1", "n2", "n3"] } },
    ]);
  }
});

test("each node in turn has open writes without a majority, on lists if the store has them", async () => {
  const listWaiting = async (operations: readonly string[]) =>
    (await load({ client: { command: "node", operations } })).subjects
      .filter(({ resolved }) => listShares(resolved).some(({ name }) => name === "waiting"))
      .map(({ resolved }) => resolved.test.workload.name);
  expect(await listWaiting(["read", "write"])).toEqual(["unique-register"]);
  expect(await listWaiting(["read", "write", "transact"])).toEqual(["list-append"]);

  for (const { walk } of (await drawWalks({}, "", "waiting")).walks) {
    expect(walk!.steps.flatMap(({ present }) => present).sort()).toEqual(["n1", "n2", "n3"]);
  }
});

test.each([false, true])(
  "each walk upgrades all nodes, and goes back only if allowed (%s)",
  async (allowsDowngrade) => {
    const { walks } = await drawWalks({ previous: { image: "old", allowsDowngrade } }, "upgrade: ");
    const listChanges = (walk: Trial) =>
      listFaults([walk])
        .map(({ fault }) => fault)
        .filter((fault) => fault.f === "upgrade");

    for (const walk of walks) {
      expect(
        listChanges(walk)
          .slice(-3)
          .flatMap(({ who }) => who)
          .toSorted(),
      ).toEqual(["n1", "n2", "n3"]);
    }
    expect(walks.flatMap(listChanges).some(({ to }) => to === "previous")).toBe(allowsDowngrade);
  },
);

test("mistakes in actions and versions are refused", async () => {
  const mistakes = [
    { actions: { compact: "ctl {hots}" } },
    { actions: { compact: { path: "/compact", to: "n9" } } },
    { actions: { kill: "true" } },
    { actions: { replace: { do: "true", wipe: true } } },
    { previous: { start: { args: ["{prot}"] } } },
    { previous: {} },
    { repair: 30 },
    { repair: { until: "ctl {hots}" } },
  ];
  const messages = mistakes.map((fields) =>
    load(fields).then(
      () => expect.unreachable(),
      ({ message }: Error) => hideFolders(message),
    ),
  );
  expect(await Promise.all(messages)).toMatchInlineSnapshot(`
    [
      "invalid suite <dir>/kvtest.config.yaml:
      line 1: database.actions.compact: unknown placeholder {hots} (expected {name} {index} {number} {host} {port} {data} {isRestart} {peers} {nodes} {n1.host}, a name in "settings", or \\{ for a brace)",
      "invalid suite <dir>/kvtest.config.yaml:
      line 1: database.actions.compact.to: unknown node "n9" (expected one of n1, n2, n3)",
      "invalid suite <dir>/kvtest.config.yaml:
      line 1: database.actions.kill: expected a name such as move-leader, and none of partition, kill, pause, delay, bandwidth, packet, crash-loop, rolling, starve, clock, disk, damage, wipe, remove, add, promote, upgrade, new-address, action, all, none, walk",
      "invalid suite <dir>/kvtest.config.yaml:
      line 1: database.actions.replace: expected a line of shell, { command, args }, a request such as { path: /compact } or { redis: BGSAVE }, a function, or { do, undo, wipe } with two of these",
      "invalid suite <dir>/kvtest.config.yaml:
      line 1: database.previous.start: unknown placeholder {prot} (expected {name} {index} {number} {host} {port} {data} {isRestart} {peers} {nodes} {n1.host}, a name in "settings", or \\{ for a brace)",
      "invalid suite <dir>/kvtest.config.yaml:
      line 1: database.previous: expected start or image",
      "invalid suite <dir>/kvtest.config.yaml:
      line 1: database.repair: expected a time with a unit, such as 30s, or { until: ACTION }",
      "invalid suite <dir>/kvtest.config.yaml:
      line 1: database.repair.until: unknown placeholder {hots} (expected {name} {index} {number} {host} {port} {data} {isRestart} {peers} {nodes} {n1.host}, a name in "settings", or \\{ for a brace)",
    ]
  `);
});

test("a further test that does not fit the options of the gate is listed as not tested", async () => {
  const client = { command: "node", operations: ["read", "write", "watch"] };
  const { subjects, untested } = await load(
    { client, writesUntilSnapshot: 50 },
    { set: { "workload.cas": "off" } },
  );

  expect(subjects.filter(({ prefix }) => prefix !== "")).toEqual([]);
  expect(untested).toEqual([{ what: "watch", why: expect.stringContaining("workload.cas=off") }]);
});
