/**
 * What a run measures before its first fault, and what it does with that. The stores are simulated.
 */

import { expect, test } from "vitest";
import type { Json } from "../../checker/base/json.js";
import { pairEvents } from "../../checker/history/pair.js";
import { judgeHistory } from "../../checker/judge.js";
import { readRunRecord } from "../../checker/run/run-record.js";
import type { Time } from "../../nemesis/time.js";
import { sleep } from "../../nemesis/timeout.js";
import type { Completion } from "../../src/core/client.js";
import type { Invocation } from "../../src/core/workload/generator.js";
import { createJudgeOptions } from "../../src/result/check/judge-options.js";
import { findCentre } from "../../src/run/find-leader.js";
import { planReference } from "../config/plan-test.js";
import { readRecordedHistory } from "../result/directory/recorded-history.js";
import { simulateEvents } from "../store/reference/simulate.js";
import { longTest } from "../support/long-tests.js";
import { expectStatus } from "../support/wording.js";
import { runService } from "./virtual-service.js";

type Serve = (
  op: Invocation,
  node: string,
  send: () => Promise<Completion>,
  time: Time,
) => Promise<Completion>;

/** Runs a linearizable store without a dump, whose requests pass through `serve`. */
async function runStore(serve: Serve, options: object = {}) {
  const resolved = planReference({
    simulate: true,
    mode: "abd",
    nodes: 3,
    concurrency: 6,
    rate: 200,
    trials: "n2 down, n3 isolated",
    ...options,
  });
  const events = await simulateEvents(resolved, {
    wrap: (clients, _, time) => ({
      ...clients,
      serving: "each",
      dump: undefined,
      open(node, mapping) {
        const client = clients.open(node, mapping);
        return {
          nodeFor: () => node,
          close: () => client.close(),
          invoke: (op) => serve(op, node, () => client.invoke(op), time),
        };
      },
    }),
  });
  const history = pairEvents(events);
  const { status, because } = judgeHistory(
    history,
    createJudgeOptions(resolved.test, { allowUntested: false }),
  );
  return { verdict: `${status}: ${because}`, record: readRunRecord(history)!, history };
}

const refuse = (op: Invocation, node: string): Completion => ({
  type: "fail",
  value: op.value,
  node,
  error: "unreachable: HTTP 503",
});

/** Serves one request every 50 ms, in the order of their arrival. */
function createQueue(): Serve {
  let freeMs = 0;
  return async (_op, _node, send, time) => {
    freeMs = Math.max(freeMs, time.nowMs()) + 50;
    await sleep(freeMs - time.nowMs(), time);
    return send();
  };
}

test("a quick store gets the rate of the test", async () => {
  const { verdict, record } = await runStore((_op, _node, send) => send());
  expect([verdict, record.load?.rate]).toEqual([expect.stringMatching(/^valid/), 200]);
  expect(record.baseline?.services).toHaveLength(6);
});

longTest(
  "a store at which requests queue up gets less load than it sustained, unless a limit is about that load",
  async () => {
    const { verdict, record } = await runStore(createQueue());
    expect(verdict).toMatch(/^valid/);
    expect(record.baseline?.rate).toBeGreaterThan(15);
    expect(record.load?.rate).toBeLessThan(17);
    expect((await runStore(createQueue(), { expect: "p99 < 10s" })).record.load?.rate).toBe(200);
  },
);

test("a step does not end on a write that was redirected to the node that is away", async () => {
  const faults = "walk with waits of 1000ms; n1 cut off, until write at n2 n3";
  const measureOutage = async (redirectedTo: string): Promise<number> => {
    const serve: Serve = async (_op, _node, send) => ({ ...(await send()), redirectedTo });
    const { history } = await runStore(serve, { trials: undefined, faults });
    return (history.faults[1]!.time - history.faults[0]!.time) / 1e6;
  };

  expect(await measureOutage("n2")).toBeLessThan(200);
  expect(await measureOutage("n1")).toBeGreaterThan(900);
});

test("a key counts as blocked only if every node was asked for it", async () => {
  // Only the last node accepts these keys, and the refusals of the others outlast the step.
  const serve: Serve = async (op, node, send, time) =>
    op.key?.startsWith("probeK") && node !== "n5"
      ? sleep(150, time).then(() => refuse(op, node))
      : send();
  const faults = "walk with waits of 50ms; n1 cut off, until every key at n2 n3 n4 n5";
  const { history } = await runStore(serve, { trials: undefined, nodes: 5, faults });

  expect(history.run!.find(({ f }) => f === "keys")?.value).toMatchObject({ blocked: [] });
});

test.each(["n2 down, n3 isolated", "no fault"])(
  "a store whose queue is longer than the timeout of its clients gets less load, and passes the trials %s",
  async (trials) => {
    let freeMs = 0;
    // It also works off the requests whose clients have given up.
    const serve: Serve = async (op, node, send, time) => {
      freeMs = Math.max(freeMs, time.nowMs()) + 250;
      const waitMs = freeMs - time.nowMs();
      await sleep(Math.min(waitMs, 1000), time);
      return waitMs > 1000 ? { type: "fail", value: op.value, node, error: "timeout" } : send();
    };
    const { verdict, record } = await runStore(serve, { trials, concurrency: 10 });
    expect(verdict).toMatch(/^valid/);
    expect(record.load?.rate).toBeLessThan(4);
  },
);

test("a store that is slow only in its first seconds gets the rate of the test", async () => {
  const queue = createQueue();
  let warmMs = Infinity;
  const { record } = await runStore(
    (op, node, send, time) => {
      if (op.key === "probeB0") warmMs = Math.min(warmMs, time.nowMs() + 1800);
      return time.nowMs() < warmMs ? queue(op, node, send, time) : send();
    },
    { trials: "n3 isolated" },
  );
  expect(record.load?.rate).toBe(200);
});

test("a store that only the workload swamps gets less load, and then its faults", async () => {
  let arrivals: number[] = [];
  const serve: Serve = async (op, node, send, time) => {
    arrivals = arrivals.filter((ms) => ms > time.nowMs() - 300);
    if (op.f === "write" && !op.key!.startsWith("probe")) arrivals.push(time.nowMs());
    if (arrivals.length < 12) return send();

    await sleep(100, time);
    return { type: "fail", value: op.value, node, error: "timeout" };
  };
  const options = {
    nemesis: "pause",
    trials: "each node away",
    rate: 300,
    set: "workload.cas=off",
  };
  const { history, verdict } = await runStore(serve, options);
  expect(history.faults, verdict).not.toEqual([]);
  expect(verdict).toMatch(/^valid.* 300 /);
});

longTest("a store that is only far away keeps its load", async () => {
  const { record } = await runStore((_op, _node, send, time) => sleep(200, time).then(send));
  expect([record.baseline?.rate, record.load?.rate]).toEqual([null, 200]);
});

test("a node that serves nothing ends the run before any operation, with the line that the definition lacks", async () => {
  const { verdict, history } = await runStore(async (op, node, send) =>
    node === "n2" ? refuse(op, node) : send(),
  );
  expect(expectStatus("unknown", verdict)).toMatchInlineSnapshot(
    `"undecided whether the nodes converge: The state of no replica could be read; n2 served no operation even without faults ("unreachable: HTTP 503"); if that is intended, add "clientNodes: leader" or "clientNodes: [n1, n3]" to the definition."`,
  );
  expect([history.operations, history.faults]).toEqual([[], []]);
});

test("a node that answers with an error for absent keys is not asked for them, and the pass says so", async () => {
  const { verdict } = await runStore(async (op, node, send) => {
    const answer = await send();
    return node === "n3" && op.f === "read" && answer.value === null ? refuse(op, node) : answer;
  });
  expect(verdict).toMatch(
    /^valid: .*Reads at all 3 nodes agree.*Not tested: final reads of absent keys \(n3 fails/,
  );
});

test("a node is not taken for the leader because its write has won a conflict with those of the others", async () => {
  let isWriting = false;
  const { record } = await runStore(async (op, node, send) => {
    if (op.f === "read") return send();
    if (isWriting) return { ...refuse(op, node), error: "conflict: another write is under way" };
    isWriting = true;
    return send().finally(() => (isWriting = false));
  });
  expect(record.baseline).toMatchObject({ leader: null, failed: [] });
  expect(record.baseline?.services).toHaveLength(6);
});

test("a run without faults goes on until a write is acknowledged, if its time had room for reads only", async () => {
  const options = { trials: undefined, nemesis: "none", timeLimit: "0.5", concurrency: 2, rate: 1 };
  for (let seed = 1; seed <= 10; seed++) {
    expect((await runStore((_op, _node, send) => send(), { ...options, seed })).verdict).toMatch(
      /^valid/,
    );
  }
});

test("without a dump, each key is read once at each node after a trial", async () => {
  let reads = 0;
  const { history } = await runStore((op, _node, send) => {
    reads += Number(op.f === "read" && op.key?.startsWith("probe") === false);
    return send();
  });
  expect(reads).toBe(history.operations.filter(({ f }) => f === "read").length);
});

test("the centre of the traffic is the node with which all others talk, if they hardly talk to each other", () => {
  const find = (bytes: { readonly [pair: string]: number }) =>
    findCentre(["a", "b", "c"], (x, y) => bytes[x + y] ?? bytes[y + x] ?? 0);
  expect(find({ ab: 900, bc: 1000, ac: 100 })).toBe("b");
  expect([find({ ab: 900, bc: 1000, ac: 500 }), find({ ab: 900 }), find({})]).toEqual([
    null,
    null,
    null,
  ]);
});

test.each([
  ["serializable", false],
  ["strong-session-serializable", true],
])("if %s is expected, each client keeps one session: %s", async (level, hasSessions) => {
  const resolved = planReference({
    simulate: true,
    mode: "raft",
    nodes: 3,
    workload: "list-append",
    expect: level,
    concurrency: 3,
    rate: 20,
    timeLimit: "1s",
    nemesis: "none",
  });
  const start = (await simulateEvents(resolved)).find(({ f }) => f === "start");

  expect(start?.value).toMatchObject({ load: { threads: hasSessions ? 3 : 24 } });
});

test("after a slow recovery, each node is asked at once, although its clients rarely read", async () => {
  const backMs = 12_000;
  // Only n1 answers writes, so only a read shows that another node serves.
  const serve: Serve = async (op, node, send, time) => {
    const isAway = time.nowMs() > 2000 && time.nowMs() < backMs;
    const answering = op.f === "read" ? node : "n1";
    return isAway ? refuse(op, answering) : { ...(await send()), node: answering };
  };
  const options = { trials: "n3 isolated", set: "workload.mix=read:1,write:20" };
  const { history } = await runStore(serve, options);

  const recoveredMs = history.run!.find(({ f }) => f === "final")!.time / 1e6;
  expect(Math.abs(recoveredMs - backMs)).toBeLessThan(2000);
});

/** The rate of a run on a store with this many threads, each of which needs 200 ms for a request. */
async function findRateWithPool(threads: number) {
  const freeMs = Array<number>(threads).fill(0);
  const data = new Map<string, Json>();
  const work = (time: Time): Promise<void> => {
    const endMs = Math.max(freeMs.shift()!, time.nowMs()) + 200;
    freeMs.push(endMs);
    return sleep(endMs - time.nowMs(), time);
  };

  const { dir } = await runService(
    ({ time }) => ({
      read: (key) => work(time).then(() => data.get(key) ?? null),
      write: (key, value) => work(time).then(() => void data.set(key, value)),
    }),
    { rate: 200, timeLimit: 1 },
  );
  return readRunRecord(await readRecordedHistory(dir))!.load?.rate;
}

longTest(
  "a slow store gets no more load than its threads can take, although ten clients never wait",
  async () => {
    // Twenty threads serve 100 requests a second.
    expect(await findRateWithPool(20)).toBe(80);
    expect(await findRateWithPool(1000)).toBe(200);
  },
);
