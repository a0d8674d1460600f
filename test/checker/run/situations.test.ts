/** Each situation is counted in a history that has it, and not in one that just misses it. */

import { expect, test } from "vitest";
import {
  countSituations,
  explainZero,
  listMissed,
  listSituationLines,
  type SituationId,
  sumReached,
  listUnreached,
} from "../../../checker/run/situations.js";
import { call, fault, type Line, note, toHistory } from "./complete-run.js";

const NODES = ["n1", "n2", "n3"];
const HOW = { cut: "cut off", pause: "paused", kill: "down" };

/**
 * A history from a story in which n1 leads. `cut n1`, `pause n1` and `kill n1+n2` take nodes away
 * until `back n1`, or `back n1 10` if that was for ten seconds. `write n2`, `delete n2` and
 * `read n2` succeed on one key, unless `fail`, `info` or `elsewhere` follows.
 * The first write of another node while n1 is away takes over a probe key too.
 * With `slowly` they end only at `replies`, and with `keyless` they name no key.
 */
function tell(
  story: string,
  {
    aims = [],
    baseline = {},
    start = {},
    more = [],
  }: { aims?: string[]; start?: Line; more?: readonly Line[]; baseline?: Line } = {},
) {
  const services = ["write", "delete"].map((kind) => ({ node: "n1", kind }));
  const lines = [
    ...note("start", {
      nodes: NODES,
      serving: NODES,
      hasRegisters: true,
      writesUntilSnapshot: 3,
      ...start,
    }),
    ...note("baseline", {
      leader: "n1",
      canProbeKeys: true,
      services,
      failed: [],
      failAbsent: [],
      ...baseline,
    }),
    ...note("trial", { name: "churn", faults: [], aims }),
  ];
  const away = new Set<string>();
  let isTakenOver = false;
  let longFrom = { index: Infinity, ns: 0 };
  const replies: Line[] = [];

  for (const [verb = "", who = "", detail] of story.split(", ").map((part) => part.split(" "))) {
    if (verb === "cut" || verb === "pause" || verb === "kill") {
      const nodes = who.split("+");
      const isAfterWrite = detail === "at-once";
      lines.push(
        ...fault(who, "begin"),
        ...note("away", { fault: who, nodes, how: HOW[verb], isAfterWrite }),
      );
      away.add(who);
    } else if (verb === "back") {
      if (detail !== undefined) longFrom = { index: lines.length, ns: 1e9 * Number(detail) };
      lines.push(...note("back", { fault: who }), ...fault(who, "end"));
      away.delete(who);
      if (who === "n1") isTakenOver = false;
    } else if (verb === "probe") {
      const served = [{ key: "p", node: "n2", ms: 5, index: lines.length }];
      lines.push(...note("keys", { [who]: served, blocked: detail === undefined ? [] : ["q"] }));
    } else if (verb === "replies") {
      lines.push(...replies.splice(0));
    } else if (verb === "trial") {
      lines.push(...note("trial", { name: "next", faults: [] }));
    } else if (verb === "leader") {
      lines.push(...note("leader", who));
    } else {
      const key = detail === "keyless" ? null : `k${Number(detail === "elsewhere")}`;
      const type = detail === "fail" || detail === "info" ? detail : "ok";
      const events = call(
        who,
        verb === "read" ? verb : "write",
        verb === "delete" ? null : 1,
        type,
      );
      const [invocation, reply] = events.map((event) => ({ ...event, key, process: lines.length }));
      lines.push(invocation!);
      (detail === "slowly" ? replies : lines).push(reply!);

      if (verb === "write" && !detail && who !== "n1" && away.has("n1") && !isTakenOver) {
        isTakenOver = true;
        lines.push(
          ...note("keys", { takenOver: [{ key: "p", node: who, ms: 5, index: lines.length }] }),
        );
      }
    }
  }

  const history = toHistory(lines, more, note("final"), note("final-reads"));
  const run = history.run!.map((event) => ({
    ...event,
    time: event.index < longFrom.index ? 0 : longFrom.ns,
  }));
  return countSituations({ ...history, run })!;
}

const STORIES: { [id in SituationId]: readonly [has: string, ...nearMisses: string[]] } = {
  "all-served": [
    "cut n3, probe atOnce, back n3",
    "cut n3, probe atOnce partly, back n3",
    "cut n3, write n2, back n3",
  ],
  failover: [
    "kill n1, write n2, back n1",
    "kill n1, probe atOnce, back n1",
    "kill n1, probe takenOver partly, back n1",
    "kill n1, write n2 info, back n1, write n2",
    "kill n3, write n2, back n3",
    "cut n1, write n1, back n1",
  ],
  "deposed-read": [
    "cut n1, write n2, read n1 fail, back n1",
    "cut n1, read n1, write n2, back n1",
    "cut n1, write n2, read n1 elsewhere, back n1",
    "cut n1, write n2, back n1, read n1",
    "kill n1, write n2, read n1 fail, back n1",
  ],
  "resumed-read": [
    "pause n1, write n2, back n1, read n1",
    "pause n1, write n2, back n1, write n1, read n1",
    "pause n3, write n2, back n3, read n3",
  ],
  "open-write": [
    "cut n1, write n1 info, write n2, back n1, read n2",
    "cut n1, write n1 fail, write n2, back n1, read n2",
    "cut n1, write n1 info, write n2, back n1, read n2 elsewhere",
    "cut n1, write n2, write n1 info, back n1, read n2",
  ],
  "early-read": [
    "kill n1, read n2, write n2, back n1",
    "read n2, kill n1, write n2, read n2, back n1",
    "kill n1, read n2 fail, write n2, back n1",
  ],
  "behind-votes": [
    "cut n3, write n2, kill n1, back n3, write n2, back n1",
    "cut n3, kill n1, back n3, write n2, back n1",
    "cut n3, write n2, back n3, kill n1, write n2, back n1",
  ],
  "second-loss": [
    "kill n1, cut n3, back n3, write n2, back n1",
    "kill n1, write n2, cut n3, back n3, back n1",
  ],
  conflict: [
    "cut n3, write n3, write n2, back n3",
    "cut n3, write n3 elsewhere, write n2, back n3",
    "cut n3, write n3 info, write n2, back n3",
  ],
  "delete-conflict": [
    "cut n3, delete n3, write n2, back n3",
    "cut n3, delete n3, delete n2, back n3",
  ],
  "isolated-write": [
    "cut n1, write n1 info, back n1",
    "cut n1, read n1, write n2, back n1",
    "write n1 slowly, cut n1, replies, back n1",
    "kill n1, write n1 fail, back n1",
  ],
  "isolated-read": ["cut n3, write n1, read n3, back n3", "write n1, cut n3, read n3, back n3"],
  "long-isolated-read": [
    "cut n3, write n1, read n3, back n3 10",
    "cut n3, write n1, read n3, back n3 9",
  ],
  "returning-read": [
    "kill n3, write n1, back n3, read n3",
    "kill n3, write n1, back n3, read n3 elsewhere, read n3",
  ],
  "far-behind": [
    "kill n3, write n1, write n1, write n1, back n3",
    "kill n3, write n1, write n1, write n1 info, back n3",
  ],
  "no-majority": [
    "kill n2+n3, write n1 info, back n2+n3",
    "kill n2+n3, read n1, write n2 fail, back n2+n3",
    "kill n3, write n1, back n3",
  ],
  "all-down": [
    "kill n1+n2+n3 at-once, back n1+n2+n3",
    "kill n1+n2+n3, back n1+n2+n3",
    "kill n1+n2 at-once, back n1+n2",
  ],
};

test.each(Object.entries(STORIES))("%s counts only where it happened", (id, [has, ...misses]) => {
  const count = (story: string) => tell(story).situations.find((one) => one.id === id)!.count;

  expect(count(has)).toBe(1);
  for (const story of misses) expect(count(story), story).toBe(0);
});

const STALLED = "kill n1, write n2 info, back n1";
const AIMED = { aims: ["failover"] };

test("each zero has its reason, and only a possible situation that a trial waited for is missed", () => {
  const explain = (options: Parameters<typeof tell>[1]) => {
    const reached = tell(STALLED, options);
    return [explainZero(reached.situations[1]!), listMissed(reached).length];
  };

  expect(explain(AIMED)).toEqual(['it did not come about in "churn"', 1]);
  expect(explain({})).toEqual(["no trial of this test waits for it; try --trials all", 0]);
  expect(explain({ ...AIMED, baseline: { canProbeKeys: false } })).toEqual([
    "kvtest cannot send writes of its own to single nodes; try --workload register",
    0,
  ]);
  expect(
    explain({ ...AIMED, baseline: { failover: { ms: null, blocked: "keys stayed blocked" } } }),
  ).toEqual(["keys stayed blocked", 0]);
});

test("a situation counts on whichever cluster it happened, and no other cluster excuses a miss", () => {
  const listWith = (other: ReturnType<typeof tell>) =>
    listMissed(sumReached([other, tell(STALLED, AIMED)])).map(({ id }) => id);

  expect(listWith(tell(STORIES.failover[0]))).toEqual([]);
  expect(listWith(tell(STALLED, { ...AIMED, baseline: { canProbeKeys: false } }))).toEqual([
    "failover",
  ]);
});

test.each<[SituationId, string, number]>([
  ["failover", "write n2 slowly, kill n1, replies, back n1", 0],
  ["failover", "kill n1, write n2 slowly, back n1, replies", 0],
  ["failover", "write n2, trial, kill n1, write n2, back n1, trial, write n2", 1],
  ["failover", "kill n1, write n2, back n1, kill n1, write n2, back n1", 2],
  ["resumed-read", "kill n1, write n2, back n1, read n1", 0],
  ["resumed-read", "pause n1, write n2, read n1 slowly, back n1, replies", 1],
  ["open-write", "write n1, cut n1, write n2, back n1, read n2", 0],
  ["open-write", "cut n1, write n1 info, write n2, back n1, write n2, read n2 fail", 0],
  ["open-write", "cut n1, write n1 keyless, write n2, back n1, read n2 keyless", 0],
  ["early-read", "read n2 slowly, kill n1, replies, write n2, back n1", 0],
  ["behind-votes", "cut n3, write n2, kill n1, write n2, back n3, back n1", 0],
  ["second-loss", "cut n3, back n3, kill n1, write n2, back n1", 0],
  ["second-loss", "kill n1, cut n1+n3, back n1+n3, write n2, back n1", 0],
  ["conflict", "cut n3, write n3, write n2, write n2 elsewhere, back n3", 1],
  ["second-loss", "kill n1, cut n3, back n3, write n2, back n1", 1],
  ["open-write", "write n1 slowly, cut n1, replies, write n2, back n1, read n2", 1],
  ["conflict", "cut n3, write n3 keyless, write n2 keyless, back n3", 0],
  ["delete-conflict", "cut n3, delete n3, write n3, write n2, write n2 elsewhere, back n3", 1],
  ["returning-read", "read n3, kill n3, write n1, back n3, read n2, write n3 fail, read n3", 1],
  ["returning-read", "kill n3, write n1, back n3, trial, read n3", 0],
  ["no-majority", "pause n2+n3, write n1 info, back n2+n3", 0],
  ["no-majority", "kill n2+n3, read n1, write n1 info, back n2+n3", 1],
  ["all-down", "pause n1+n2+n3 at-once, back n1+n2+n3", 0],
])("%s is counted rightly in: %s", (id, story, count) => {
  expect(tell(story).situations.find((one) => one.id === id)!.count).toBe(count);
});

test("where clients look for a node themselves, any write counts while a majority is down", () => {
  const count = (nodes: string) =>
    tell(`kill ${nodes}, write n2 fail, back ${nodes}`, { start: { serving: [] } }).situations.find(
      ({ id }) => id === "no-majority",
    )!.count;

  expect([count("n2+n3"), count("n1+n2+n3")]).toEqual([1, 0]);
});

const FIXED = { baseline: { failover: { ms: null } } };
const withoutEach = (nodes: readonly string[]) =>
  nodes.map((node) => `cut ${node}, probe atOnce, back ${node}`).join(", ");
const TOO_SLOW = note("left-out", {
  untested: [{ what: "churn", why: "too few writes" }],
  faults: [],
});

test.each<[SituationId, string | null, string, Parameters<typeof tell>[1]?]>([
  ["failover", "only one node", STALLED, { start: { nodes: ["n1"] } }],
  ["failover", null, STALLED, { start: { nodes: ["n1", "n2"] } }],
  ["second-loss", null, STORIES.failover[0], { baseline: { failover: { ms: null } } }],
  ["failover", "no failover", STALLED, { baseline: { failover: { ms: null } } }],
  ["failover", null, STALLED, { baseline: { leader: null } }],
  [
    "second-loss",
    "too quickly",
    `${STORIES.failover[0]}, kill n1, cut n3, back n3, probe atOnce, back n1`,
  ],
  ["second-loss", null, "kill n1, cut n3, back n3, probe atOnce, back n1"],
  ["early-read", "every such read failed", "kill n1, read n2 fail, write n2, back n1"],
  ["early-read", null, "kill n1, write n2, back n1"],
  ["early-read", null, "kill n1, read n2 fail, read n2, write n2, back n1"],
  ["failover", "no key had to wait", withoutEach(NODES)],
  ["failover", null, withoutEach(["n1", "n2"])],
  ["isolated-read", "has no registers", STALLED, { start: { hasRegisters: false } }],
  ["isolated-read", "do not stay with each node", STALLED, { start: { serving: ["n1"] } }],
  ["far-behind", "no write succeeded", "kill n3, write n1 info, back n3", FIXED],
  ["far-behind", null, "kill n3, write n1 info, back n3"],
  ["far-behind", null, "kill n2+n3, write n1 info, back n2+n3", FIXED],
  ["far-behind", null, "kill n3, back n3, kill n2, write n1, back n2", FIXED],
  ["far-behind", "too few writes", STALLED, { aims: ["far-behind"], more: TOO_SLOW }],
  ["far-behind", null, STALLED, { more: TOO_SLOW }],
  ["conflict", "only one side", "cut n3, write n1, back n3, cut n1, write n1, back n1"],
  ["conflict", null, "cut n2, back n2, cut n3, write n3 elsewhere, write n1, back n3"],
  ["delete-conflict", null, STALLED],
  [
    "delete-conflict",
    "no deletes",
    STALLED,
    { baseline: { services: [{ node: "n1", kind: "write" }] } },
  ],
])("the obstacle of %s is %j in: %s", (id, why, story, options) => {
  const { obstacle } = sumReached([tell(story, options)])!.situations.find((one) => one.id === id)!;

  expect(obstacle).toEqual(why && expect.stringContaining(why));
});

test("a cluster that has not tried a situation does not make it possible", () => {
  const tried = tell(STALLED, { ...AIMED, baseline: { failover: { ms: null } } });

  expect(listMissed(sumReached([tell(STALLED), tried]))).toEqual([]);
  expect(listMissed(null)).toEqual([]);
});

test("the summary adds up the clusters, and groups the zeros by their reason", () => {
  const one = tell("leader n1, kill n1, write n2, back n1");

  expect(listSituationLines(sumReached([one, null, one])).slice(0, 4)).toEqual([
    "2 situations seen, with 2 takeovers:",
    "   2  the other nodes served every probe key while a node was away",
    "   2  other nodes took over the keys of a node that was away",
    "not tested, because no trial of this test waits for it; try --trials all:",
  ]);
});

test("a gate counts the situations that were not tested by their reason", () => {
  const reached = tell(STALLED, { ...AIMED, baseline: { failover: { ms: null } } });

  expect(listUnreached(reached).map(({ what, why }) => `${what.length}: ${why}`)).toEqual([
    "8: the database states that it has no failover",
    "5: no trial of this test waits for it; try --trials all",
    "4: no write succeeded while a node was away; try a longer outage with --faults",
  ]);
});

test("a history without faults, or from elsewhere, has no situations", () => {
  expect(countSituations(toHistory(note("start", { nodes: NODES })))).toBeNull();
  expect(countSituations(toHistory(note("start", {}), fault("f1", "begin")))).toBeNull();
  expect(countSituations(toHistory(fault("f1", "begin")))).toBeNull();
});

test("a history that has lost its baseline and its trials is still counted", () => {
  const absence = note("away", { fault: "f1", nodes: ["n1"], how: "down" });
  const history = toHistory(
    note("start", { nodes: NODES }),
    fault("f1", "begin"),
    absence,
    note("trial", { name: "later" }),
  );

  expect(countSituations(history)?.situations).toHaveLength(17);
});

test("a run on one node does not make a situation impossible for the other runs", () => {
  const single = tell(STALLED, { start: { nodes: ["n1"] } });

  expect(sumReached([single, tell(STALLED)])!.situations[1]!.obstacle).toBeNull();
});
