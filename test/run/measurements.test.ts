/** Simulated runs whose figures are known in advance. */

import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { findDetails } from "../../checker/checks.js";
import type { RunVerdict } from "../../checker/judge.js";
import { freshDir, kvtestHere, repoRoot } from "../cli/kvtest.js";
import { planReference } from "../config/plan-test.js";
import { storeOf } from "../store/reference/simulate.js";
import { longTest, oneIn } from "../support/long-tests.js";

const dir = freshDir();
afterAll(() => rmSync(dir, { recursive: true, force: true }));

async function simulate(options: string, ...more: readonly string[]) {
  const args = ["run", "--simulate", "--seed", "1", "--verbose", ...options.split(" "), ...more];
  const { stdout } = await kvtestHere(args, dir);
  const verdict = JSON.parse(
    readFileSync(join(dir, "runs/latest/verdict.json"), "utf8"),
  ) as RunVerdict;
  const fresh = findDetails(verdict.verdicts, "fresh");
  const statistics = findDetails(verdict.verdicts, "statistics")!;
  return { stdout, fresh, ...statistics, read: statistics.read!, write: statistics.write! };
}

const expectWithinTenth = (value: number | null | undefined, expected: number): void => {
  expect(value).toBeGreaterThan(0.9 * expected);
  expect(value).toBeLessThan(1.1 * expected);
};

const OUTAGE = ["--nodes", "3", "--time-limit", "6", "--faults", "at 2s isolate n1 for 3s"];

oneIn(4).each([
  [3, 2],
  [20, 1],
  [20, 50],
  [200, 1],
  [200, 3],
  [500, 100],
  [1500, 10],
])(
  "an outage of writes of 3 s measures 3 s at a rate of %i with %i clients",
  async (rate, clients) => {
    const { read, write, faults } = await simulate(
      `--rate ${rate} --concurrency ${clients}`,
      ...OUTAGE,
    );
    // Only operations show an outage, and a third of them are writes.
    for (const ms of [write.longestOutageMs, faults[0]?.write?.outageMs]) {
      expect(Math.abs(ms! - 3000)).toBeLessThan(300 + 3000 / rate);
    }
    expect(Math.abs(write.availability! - 0.5)).toBeLessThan(0.05 + 1 / Math.sqrt(2 * rate));
    expect(read.availability).toBe(1);
  },
);

test("it also does without a rate, but then nothing is due", async () => {
  const { write } = await simulate("--rate max --concurrency 2", ...OUTAGE);
  expectWithinTenth(write.longestOutageMs, 3000);
  expectWithinTenth(write.availability, 0.5);
  expect(write.unsent).toBeNull();
});

longTest(
  "while writes are blocked, reads keep their rate and the writes that were due are counted",
  async () => {
    const { read, write, stdout } = await simulate("--rate 500", ...OUTAGE);
    for (const period of [read.duringFaults, read.outsideFaults]) {
      expectWithinTenth(period?.throughput, 300);
    }
    expectWithinTenth(write.ok + write.fail + write.info + write.unsent!, 6 * 200);
    expect(write.duringFaults?.latency?.p50).toMatchObject({ isLowerBound: true });
    expect(write.latency?.p95).toMatchObject({ isLowerBound: true });
    expect(stdout).toContain("Writes were unavailable for 3.0");
    expect(stdout).toMatch(/not sent +[\d,]+ operations found no free client/);
  },
);

longTest("writes that take five times as long as their interval are still sent", async () => {
  const { write } = await simulate("--nodes 3 --time-limit 4 --replication-delay 90..110");
  expect(write.unsent).toBeLessThan(0.1 * write.ok);
});

longTest("a long timeout does not hide that the other nodes have gone on", async () => {
  const options = "--mode raft --nodes 3 --rate 100 --timeout 10000 --time-limit 9 --faults";
  const { write } = await simulate(options, "at 1s pause leader for 8s");
  expect(write.longestOutageMs).toBeLessThan(3000);
});

/** The last column of the table of trials. */
async function listAvailable(options: string, trials: string): Promise<readonly string[]> {
  const { stdout } = await simulate(
    `--nodes 3 --rate 100 --nemesis partition,kill ${options}`,
    "--trials",
    trials,
  );
  const rows = stdout
    .split("\n")
    .filter((line) => /^(n\d|leader|one follower|majority) /.test(line));
  return rows.toSorted().map((row) => row.split(/ {2,}/).at(-1)!.replaceAll("\u00a0", " "));
}

longTest.each([
  [1, 3, "writes stop", "writes stop"],
  [1, 1, "yes", "yes"],
  [2, 2, "reads and writes stop", "yes"],
  [3, 1, "reads stop", "reads stop"],
])(
  "of three replicas with R=%i and W=%i, one is available: %s; two are: %s",
  async (r, w, withOne, withTwo) => {
    const store = `--mode quorum --read-quorum ${r} --write-quorum ${w} --set workload.cas=off`;
    expect(await listAvailable(store, "majority lost,down,isolated")).toEqual([
      withOne,
      ...Array(6).fill(withTwo),
    ]);
  },
);

longTest(
  "Raft needs an election without its leader, nothing without a follower, and stops without its majority",
  async () => {
    const trials = "leader down,leader isolated,majority lost,one follower down";
    const [down, isolated, ...others] = await listAvailable(
      "--mode raft --set election-timeout=300..600",
      trials,
    );
    expect(others).toEqual(["reads and writes stop", "yes"]);
    for (const text of [down, isolated]) {
      const ms = Number(/^after (\d+) ms$/.exec(text!)?.[1]);
      // The last heartbeat came before the fault, and clients need a moment to find the new leader.
      expect(ms, text).toBeGreaterThan(250);
      expect(ms, text).toBeLessThan(750);
    }
  },
);

longTest("a walk has no load, so it says nothing about availability", async () => {
  const { stdout } = await simulate(
    "--nodes 3 --rate 100 --mode raft",
    "--trials",
    "walk",
    "--nemesis",
    "pause",
  );
  expect(stdout).toMatch(/^walk .* \? \(no load\)$/m);
});

test("a time in which the clients send nothing is no outage", async () => {
  const actions = [{}, { requests: "none" }, {}].flatMap((load) => [
    { kind: "load", load },
    { kind: "sleep", ms: "requests" in load ? 5500 : 2000 },
  ]);
  const file = join(dir, "quiet.json");
  writeFileSync(file, JSON.stringify({ trials: [{ name: "quiet", actions }] }));
  const { write, read } = await simulate("--nodes 3 --rate 100 --mode raft", "--faults", file);
  const lines = readFileSync(join(dir, "runs/latest/history.jsonl"), "utf8").split("\n");
  const sentNs = lines.flatMap((line) =>
    line.includes('"invoke"') ? (JSON.parse(line) as { time: number }).time : [],
  );
  expect(Math.max(...sentNs.slice(1).map((ns, i) => ns - sentNs[i]!))).toBeGreaterThan(5e9);
  for (const { longestOutageMs } of [read, write]) {
    expect(longestOutageMs).toBeLessThan(2000);
  }
});

longTest(
  "transactions that only read are still sent while those that write are blocked",
  async () => {
    const { read, write } = await simulate("--workload long-fork --rate 100", ...OUTAGE);
    expectWithinTenth(write.longestOutageMs, 3000);
    expect(read.duringFaults?.throughput).toBeGreaterThan(0.8 * 60);
  },
);

longTest("a leader that is cut off for 9 of 10 s misses all limits on its service", async () => {
  const suite = join(repoRoot, "test/run/write-outage.yaml");
  const { exitCode, stdout } = await kvtestHere(["ci", suite], dir);
  expect(exitCode).toBe(1);
  for (const limit of ["availability", "downtime", "p99", "throughput"]) {
    expect(stdout.replace(/\s+/g, " ").toLowerCase()).toContain(`${limit} of writes`);
  }
});

test.each(["0s", "0.2s"])(
  "a node that is frozen for 900 of every 905 ms from %s on is unavailable",
  async (at) => {
    // Clients with sessions send no more than the node can answer in its 5 ms.
    const load =
      "--time-limit 10 --rate 100 --timeout 3000 --write-quorum 0 --expect causal --faults";
    const { read, write } = await simulate(load, `at ${at} pause n1 flap=900ms/5ms for 9.8s`);
    for (const { availability, longestOutageMs } of [read, write]) {
      expect(availability).toBeLessThan(0.3);
      expectWithinTenth(longestOutageMs, 900);
    }
  },
);

test("a store that is always slow stays available while a follower is down for the whole run", async () => {
  const load =
    "--time-limit 10 --rate 10 --concurrency 30 --nodes 6 --write-quorum 3 --replication-delay 0..1000 --faults";
  expect((await simulate(load, "at 0s kill n6 for 10s")).write.availability).toBe(1);
});

// The medians of the order statistics of five delays. With few keys, a later write of the same key
// would often overtake.
longTest.each([
  [1, 129],
  [2, 314],
  [3, 500],
  [4, 686],
  [5, 871],
])(
  "with delays of 0 to 1000 ms and default timeouts, a quorum of %i of 5 followers takes %i ms",
  async (quorum, ms) => {
    const load =
      "--set workload.keys=200 --set workload.mix=write:100 --concurrency 100 --rate 80 --time-limit 10 --allow-untested";
    const { write } = await simulate(
      `--nodes 6 --write-quorum ${quorum} --replication-delay 0..1000 ${load}`,
    );
    expectWithinTenth(write.latency?.p50.ms, ms);
    expect(write).toMatchObject({ info: 0, fail: 0 });
  },
);

longTest(
  "with all followers in the quorum, reads from them are inversions but never stale",
  async () => {
    const { fresh } = await simulate(
      "--nodes 3 --write-quorum 2 --read-from any --replication-delay 0..300 --time-limit 3",
    );
    expect(fresh?.stale).toBe(0);
    expect(fresh?.inversions).toBeGreaterThan(10);
  },
);

longTest("the first election of a healthy cluster is no outage", async () => {
  const { read, write } = await simulate("--mode raft --time-limit 10 --rate 100");
  for (const figures of [read, write]) {
    expect(figures.availability).toBe(1);
    expect(figures.longestOutageMs).toBe(0);
    expect(figures.latency?.p99.ms).toBeLessThan(50);
  }
});

longTest("after all nodes were killed, the time to recover is that of an election", async () => {
  const run = "--mode raft --nodes 3 --rate 100 --time-limit 5 --faults".split(" ");
  const recover = async (limit: string) =>
    (
      await kvtestHere(
        ["run", "--simulate", "--seed", "1", ...run, "at 2s kill all for 1s", "--expect", limit],
        dir,
      )
    ).exitCode;
  expect([
    await recover("recovery < 200ms"),
    await recover("recovery of writes < 1.5s during kill"),
  ]).toEqual([1, 0]);
});

longTest("the clients of the nodes that are not cut off stay available", async () => {
  const place = "--mode quorum --nodes 3 --concurrency 12 --rate 200 --time-limit 6";
  const { write } = await simulate(place, "--faults", "at 2s isolate n3 for 3s");
  const findAvailability = (node: string) =>
    write.nodes.find(({ name }) => name === node)?.availability;
  expect(["n1", "n2"].map(findAvailability)).toEqual([1, 1]);
  expect(findAvailability("n3")).toBeCloseTo(0.45, 1);
});

test("default timeouts grow with the delays, and given ones do not", () => {
  const parse = (flags: object) => {
    const { test: planned } = planReference({ mode: "raft", ...flags });
    return { ...planned, ...storeOf(planned) };
  };
  expect(parse({ replicationDelay: "0..1000" })).toMatchObject({
    timeoutMs: 5000,
    protocol: { quorumTimeoutMs: 2500, electionTimeoutMs: [1500, 3000] },
  });
  expect(
    parse({ replicationDelay: "0..1000", timeout: "700", set: ["quorum-timeout=300"] }),
  ).toMatchObject({
    timeoutMs: 700,
    protocol: { quorumTimeoutMs: 300 },
  });
});
