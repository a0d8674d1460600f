/** The loop of trials, in virtual time. */

import { expect, test } from "vitest";
import { isObject } from "../../checker/base/json.js";
import { addTo } from "../../checker/base/lists.js";
import { type HistoryEvent, isOpEvent } from "../../checker/history/event.js";
import type { Operation } from "../../checker/history/operation.js";
import { pairEvents } from "../../checker/history/pair.js";
import { judgeHistory } from "../../checker/judge.js";
import { findFailoverMs, listOutages } from "../../checker/run/outages.js";
import { readRunRecord } from "../../checker/run/run-record.js";
import { listKinds } from "../../checker/run/services.js";
import { createJudgeOptions } from "../../src/result/check/judge-options.js";
import { planReference } from "../config/plan-test.js";
import { simulateEvents } from "../store/reference/simulate.js";
import { longTest } from "../support/long-tests.js";
import { rounds } from "../support/rounds.js";
import { expectStatus, hideNumbers } from "../support/wording.js";
import { runInMemory } from "./in-memory.js";

const SMALL = { simulate: true, nodes: 3, rate: 60, concurrency: 6 };

/** The time of the latest event of `runStore`. */
let latestNs = 0;

/** `isBroken`: whether a node refuses an operation, given the events of the nemesis so far. */
async function runStore(
  isBroken: (
    node: string,
    f: string,
    events: readonly HistoryEvent[],
    key: string | null,
  ) => boolean,
  {
    seed = 1,
    writeNode,
    error = "unreachable: broken",
    ...options
  }: {
    readonly seed?: number;
    readonly writeNode?: string;
    readonly error?: string;
    readonly [name: string]: unknown;
  } = {},
) {
  const resolved = planReference(
    { ...SMALL, mode: "abd", trials: "n2 down, n3 isolated", recoveryTimeout: "20s", ...options },
    seed,
  );
  const events = await simulateEvents(resolved, {
    wrap(clients, history) {
      const seen: HistoryEvent[] = [];
      history.listen((event) => {
        latestNs = event.time;
        if (!isOpEvent(event)) seen.push(event);
      });
      const openDirect: typeof clients.open = (node, mapping) => {
        const client = (clients.openDirect ?? clients.open)(node, mapping);
        return {
          nodeFor: () => node,
          close: () => client.close(),
          async invoke(op) {
            if (!isBroken(node, listKinds(op)[0]!, seen, op.key)) return client.invoke(op);
            // The refusal takes as long as a read.
            await client.invoke({ ...op, f: "read", key: "other", value: null });
            return { type: "fail", value: op.value, node, error };
          },
        };
      };
      const open: typeof clients.open = (node, mapping) => {
        const [own, writer] = [openDirect(node, mapping), openDirect(writeNode ?? node, mapping)];
        const choose = ({ f }: { readonly f: string }) => (f === "read" ? own : writer);
        return {
          nodeFor: (op) => choose(op).nodeFor(op),
          invoke: (op) => choose(op).invoke(op),
          close: () => [own, writer].forEach((client) => client.close()),
        };
      };
      return { ...clients, serving: "each", open, openDirect };
    },
  });
  const { status, because } = judgeHistory(
    pairEvents(events),
    createJudgeOptions(resolved.test, { allowUntested: false }),
  );
  return `${status}: ${because}`;
}

const hasEnded = (kind: string, events: readonly HistoryEvent[]): boolean =>
  events.some((event) => !isOpEvent(event) && event.f === kind && event.phase === "end");

longTest.each<[string, Parameters<typeof runStore>[0], RegExp]>([
  [
    "is correct",
    () => false,
    /^valid: .*Trials: .*n2 down.* Read back: the last write to each of \d+ keys/,
  ],
  [
    "hangs after a partition",
    (_, __, events) => hasEnded("partition", events),
    /^invalid: 2\d s after the trial "n3 isolated", no write succeeds/,
  ],
  [
    "has a node that serves nothing after its restart",
    (node, _, events) => node === "n2" && hasEnded("kill", events),
    /^invalid: .*"n2 down", n2 serves no operation \("unreachable: broken"\)\. Such requests worked/,
  ],
  [
    "has a node that is read-only after its restart",
    (node, f, events) => node === "n2" && f === "write" && hasEnded("kill", events),
    /^invalid: .*"n2 down", n2 serves no write/,
  ],
  [
    "has a node that no longer reads",
    (node, f, events) => node === "n1" && f === "read" && hasEnded("kill", events),
    /^invalid: .*"n2 down", n1 serves no read/,
  ],
  ["has a node that never accepts writes", (node, f) => node === "n2" && f === "write", /^valid/],
  ["never accepts a write", (_, f) => f !== "read", /^unknown: .*no write succeeded/],
  [
    "has a node that never serves",
    (node) => node === "n2",
    /^unknown: .*n2 served no operation.*clientNodes/,
  ],
  [
    "accepts writes on one node, which changes with every fault",
    (node, f, events) =>
      f === "write" && node !== `n${1 + (events.filter(({ f }) => f === "reverted").length % 3)}`,
    /^valid/,
  ],
])("a store that %s gets its verdict with every seed", async (_, isBroken, verdict) => {
  for (let seed = 1; seed <= rounds(3); seed++) {
    expect(await runStore(isBroken, { seed })).toMatch(verdict);
  }
});

longTest.each(["cas", "delete", "write"])(
  "a node that serves everything but %s after its restart has not recovered",
  async (kind) => {
    const verdict = await runStore(
      (node, f, events) => node === "n2" && f === kind && hasEnded("kill", events),
      {
        mode: "quorum",
        set: ["workload.cas=on", "workload.delete-rate=0.15"],
        expect: "converges",
      },
    );
    expect(verdict).toMatch(new RegExp(`^invalid: .*"n2 down", n2 serves no ${kind} `));
  },
);

longTest("a store that stops for good during a read-back has not recovered", async () => {
  const verdict = await runStore((_, __, events) => events.some(({ f }) => f === "final"));
  expect(verdict).toMatch(/^invalid: 2\d s after .* serves no read/);
});

longTest(
  "a store that has never served a key is not accused of failing to read it back",
  async () => {
    const verdict = await runStore((_, __, ___, key) => key === "k0", { expect: "linearizable" });
    expect(hideNumbers(expectStatus("unknown", verdict))).toMatchInlineSnapshot(
      `"Inconclusive: the final reads did not succeed on n#, n#, n#: # operations ended with "unreachable: broken"; # planned fault never began."`,
    );
  },
);

longTest(
  "a store whose leader has moved is not accused if its definition sends all writes to the former one",
  async () => {
    const verdict = await runStore(
      (node, f, events) => node === "n2" && f === "write" && hasEnded("kill", events),
      {
        writeNode: "n2",
      },
    );
    expect(verdict).toMatch(/^unknown: .*no write succeeded/);
  },
);

test("no trial follows one after which the clients were not served, even if the store is not to blame", async () => {
  const hasMoved = (node: string, f: string, events: readonly HistoryEvent[]): boolean =>
    node === "n2" && f === "write" && events.some((event) => event.f === "reverted");
  let latest: readonly HistoryEvent[] = [];
  const verdict = await runStore((node, f, events) => hasMoved(node, f, (latest = events)), {
    writeNode: "n2",
  });
  expect([verdict, latest.filter(({ f }) => f === "trial").length]).toEqual([
    expect.stringMatching(/^unknown/),
    1,
  ]);
});

longTest("a store that recovers slowly passes, unless the user allows less time", async () => {
  const slow = (node: string, _: string, events: readonly HistoryEvent[]): boolean => {
    const restart = events.find(
      (event) => !isOpEvent(event) && event.f === "kill" && event.phase === "end",
    );
    return node === "n2" && restart !== undefined && latestNs < restart.time + 25e9;
  };
  expect(await runStore(slow, { recoveryTimeout: undefined })).toMatch(/^valid/);
  expect(await runStore(slow, { recoveryTimeout: "2s" })).toMatch(
    /^invalid: 2 s after .*--recovery-timeout/,
  );
});

longTest("a trial that names the leader hits the node that leads at that time", async () => {
  const hit = new Set<unknown>();
  for (let seed = 1; seed <= 3; seed++) {
    const options = { ...SMALL, mode: "raft", trials: "leader down, one follower down" };
    const { history, verdict } = await runInMemory(planReference(options, seed));
    expect(verdict.status).toBe("valid");
    for (const { name, from } of readRunRecord(history)!.trials) {
      const begin = history.faults.find(({ index }) => index > from)!;
      const leader = history.operations.findLast(
        (op) => op.type === "ok" && op.f !== "read" && op.completed! < begin.index,
      )!.node;
      const nodes = isObject(begin.value) ? begin.value["nodes"] : null;
      expect(JSON.stringify(nodes) === JSON.stringify([leader]), name).toBe(name === "leader down");
      if (name === "leader down") hit.add(leader);
    }
  }
  expect(hit.size).toBeGreaterThan(1);
});

longTest(
  "the roles of a later trial follow the leader, which an earlier trial has replaced",
  async () => {
    const options = {
      ...SMALL,
      mode: "raft",
      trials: "leader down, leader isolated, leader paused",
    };
    const { history } = await runInMemory(planReference(options));
    const { trials } = readRunRecord(history)!;
    const leaders = trials.map(
      ({ from }) => history.run!.findLast(({ f, index }) => f === "leader" && index < from)?.value,
    );
    expect(trials.map(({ cast }) => cast?.node).slice(1)).toEqual(leaders.slice(1));
    expect(new Set(leaders.slice(1)).size).toBe(2);
  },
);

longTest.each([
  ["one key is deleted and one", "0.1", [true, false]],
  ["of a store without deletes, one key is", "0", [false]],
])(
  "during each fault %s overwritten for the last time, and is read back",
  async (_, deleteRate, areDeleted) => {
    const options = {
      ...SMALL,
      mode: "abd",
      trials: "n1 down, n2 isolated, n3 paused",
      set: { "workload.delete-rate": deleteRate },
    };
    const { history } = await runInMemory(planReference(options));
    const byKey = new Map<string | null, Operation[]>();
    for (const op of history.operations) addTo(byKey, op.key, op);
    for (const { name, from, reverted, stopped } of readRunRecord(history)!.trials) {
      const begin = history.faults.find(({ index }) => index > from)!.index;
      const changes = [...byKey.values()].flatMap((ops) => {
        const writes = ops.filter(({ f, type }) => f !== "read" && type === "ok");
        const [first, last] = [writes[0], writes.at(-1)];
        const isOld = ops[0]!.f === "read" && first !== undefined && first.completed! < begin;
        const isReadBack = ops.at(-1)!.invoked > stopped;
        return isOld && isReadBack && begin < last!.invoked && last!.invoked < reverted
          ? [last!.value === null]
          : [];
      });
      expect(new Set(changes), name).toEqual(new Set(areDeleted));
    }
  },
);

longTest(
  "the keys of a trial are read back before the next one, with a sample of the older keys, and all keys at the end",
  async () => {
    const { history } = await runInMemory(
      planReference({ ...SMALL, trials: "isolated, all nodes down" }, 2),
    );
    const { trials } = readRunRecord(history)!;
    const listKeys = (from: number, to: number) =>
      new Set(
        history.operations
          .filter(({ invoked }) => from < invoked && invoked < to)
          .map(({ key }) => key),
      );
    for (const { name, from, stopped, to } of trials.slice(0, -1)) {
      const own = listKeys(from, stopped);
      const older = [...listKeys(0, from)].filter((key) => !own.has(key));
      const read = [...listKeys(stopped, to)];
      expect(read, name).toEqual(expect.arrayContaining([...own]));
      expect(read.length - own.size, name).toBe(Math.min(20, older.length));
    }
    expect(listKeys(trials.at(-1)!.stopped, Infinity)).toEqual(listKeys(0, Infinity));
  },
);

longTest("the trial of a follower never hits the leader, whichever node leads", async () => {
  const leaders = new Set<unknown>();
  for (let seed = 1; seed <= 12; seed++) {
    const options = {
      ...SMALL,
      mode: "raft",
      rate: 20,
      concurrency: 3,
      trials: "one follower paused",
    };
    const events = (await simulateEvents(planReference(options, seed))).filter(
      (event) => !isOpEvent(event),
    );
    const at = events.findIndex(({ f }) => f === "pause");
    const leader = events.slice(0, at).findLast(({ f }) => f === "leader")?.value;
    leaders.add(leader);
    expect((events[at]!.value as { nodes: readonly string[] }).nodes, `seed ${seed}`).not.toContain(
      leader,
    );
  }
  expect(leaders).toContain("n3");
});

longTest(
  "a leader is isolated until it is replaced, and a follower until the timeouts have expired",
  async () => {
    const measureHoldMs = async (election: string, trials: string): Promise<number> => {
      const options = {
        ...SMALL,
        mode: "raft",
        timeout: "300ms",
        trials,
        set: { "election-timeout": election },
      };
      const { history } = await runInMemory(planReference(options));
      const [begin, end] = history.faults.filter(({ f }) => f === "partition");
      const ms = findFailoverMs(listOutages(history)[0]!.keys) ?? 0;
      return (end!.time - begin!.time) / 1e6 - ms;
    };

    expect(await measureHoldMs("2000..4000", "one follower isolated")).toBeCloseTo(1.5 * 4000, -2);
    for (const election of ["200..400", "12000..24000"]) {
      expect(
        await measureHoldMs(election, "leader isolated"),
        "after the failover, 48 requests and a second",
      ).toBeCloseTo(1800, -3);
    }
  },
);

longTest("a leader that comes back before anybody has replaced it is no failover", async () => {
  let seen: readonly HistoryEvent[] = [];
  const acceptsWritesAtN1: Parameters<typeof runStore>[0] = (node, f, events) => {
    seen = events;
    return node !== "n1" && f !== "read";
  };
  const verdict = await runStore(acceptsWritesAtN1, {
    nemesis: "pause",
    trials: "leader paused",
    writeNode: "n1",
    rate: 200,
  });
  expect(seen.find(({ f }) => f === "measured")!.value).toMatchObject({ state: "blocked" });
  expect(expectStatus("unknown", verdict)).toMatchInlineSnapshot(
    `"Inconclusive: 16 of 16 keys that kvtest tried were still blocked after n1 had been paused for 10.1 s."`,
  );
});

longTest("if keys stay blocked, a node that leaves its own probe unanswered is named", async () => {
  const verdict = await runStore(
    (node, f, events, key) =>
      node !== "n1" && (f !== "read" || (key === "probeW3" && hasEnded("pause", events))),
    { nemesis: "pause", trials: "leader paused", writeNode: "n1", error: "timeout: no answer" },
  );
  expect(verdict).toMatch(/still blocked after n1 had .*; even afterwards, n3 answered no read/);
});

longTest("the reference store passes the whole plan", async () => {
  const { verdict } = await runInMemory(planReference({ ...SMALL, mode: "raft", trials: "all" }));
  expect(`${verdict.status}: ${verdict.because}`).toMatch(
    /^valid: (?=.*all nodes down)(?=.*majority lost)(?=.*walk \(4 times\))/,
  );
});
