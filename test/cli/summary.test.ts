import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import type { History } from "../../checker/history/operation.js";
import { pairEvents } from "../../checker/history/pair.js";
import { LEVELS } from "../../checker/isolation/levels.js";
import { judgeHistory, type RunVerdict } from "../../checker/judge.js";
import { formatAnswers, formatSummary } from "../../src/cli/result-text.js";
import { explainProperty } from "../../src/result/diagnosis/meanings.js";
import { abbreviateUntested, listGaps } from "../../src/result/diagnosis/outline.js";
import { scoreVerdict } from "../../src/result/diagnosis/scorecard.js";
import { diagnose } from "../../src/result/diagnosis/violations.js";
import { eventsOfPicture } from "../checker/history/picture.js";
import { brokenRun, hostileTransactions, ringRun } from "../result/report/transactions.js";
import { longTest } from "../support/long-tests.js";
import { linesWith } from "../support/wording.js";
import { freshDir, kvtestHere } from "./kvtest.js";

const STYLE = { colour: false, columns: 80 };
const summarize = (run: { readonly history: History; readonly verdict: RunVerdict }): string =>
  formatSummary({ ...run, config: null, ...diagnose({ ...run }) }, STYLE);

const OPTIONS = { plannedFaults: [], allowUntested: true, convergenceTimeoutMs: 0 };

test("a stale read is explained with clients and values, and drawn", () => {
  const history = pairEvents(
    eventsOfPicture(`0: |-w1-| |-w2-|
                     1:               |-r1-|`),
  );
  expect(
    summarize({
      history,
      verdict: judgeHistory(history, { ...OPTIONS, expectedChecks: ["linearizable"] }),
    }),
  ).toMatchInlineSnapshot(`
    "INVALID  reads returned old values
      linearizable  no  a read misses a write that had completed before it began
      stale reads   1   of 1 read (100 %), up to 2.0 ms out of date
      lost writes   ?   the final state is not known
      converges     ?   The state of no replica could be read

    Client 1 read 1 after client 0's write of 2 had completed.

    client 0  |-write 1-||-write 2-|
    client 1                        |-read -> 1-|
    event     0         1          3            5

    Stale read (not linearizable): a read misses a write that had completed before
    it began. It affects 1 read.

      expected   linearizable
      load       3 operations succeeded, 0 failed, 0 unknown"
  `);
});

test("the four answers fit on one line", () => {
  const history = pairEvents(eventsOfPicture("0: |-w1-| |-w2-|\n1:               |-r1-|"));
  const verdict = judgeHistory(history, { ...OPTIONS, expectedChecks: ["linearizable"] });
  expect(formatAnswers(scoreVerdict(verdict))).toBe(
    "linearizable no · stale reads 1 · lost writes ? · converges ?",
  );
});

test("a stale read does not hide that the replicas have diverged", () => {
  const history = pairEvents(eventsOfPicture("0: |-w1-| |-w2-|\n1:               |-r1-|"));
  const stale = judgeHistory(history, { ...OPTIONS, expectedChecks: ["linearizable"] });
  const diverged = {
    checker: "converges",
    status: "unknown",
    because: "Replicas disagree on 1 key.",
    witness: [],
    details: null,
  } as const;
  const verdict = {
    ...stale,
    expectedChecks: ["linearizable", "converges"] as const,
    verdicts: [...stale.verdicts.filter(({ checker }) => checker !== "converges"), diverged],
  };
  expect(summarize({ history, verdict })).toContain(
    "  converges     ?   Replicas disagree on 1 key",
  );
});

test("a write skew names the clients and the writes that they missed", () => {
  const text = summarize(brokenRun("G2-item"));
  expect(text).toMatchInlineSnapshot(`
    "INVALID  transactions missed each other's writes
      isolation  no  not strict-serializable: G2-item. T1 precedes T2, because T1 r…

    Client 1 and client 2 ran overlapping transactions, and each missed a write of
    the other. Client 1 read key y without 2, which client 2 wrote; client 2 read
    key x without 2, which client 1 wrote.

      T1  client 1: r x [1], r y [1], append x 2
      T2  client 2: r x [1], r y [1], append y 2

    Write skew (not strict serializable): each writes something that the other has
    read, so both act on old data (G2).
    "
  `);
});

test("the summary of a long cycle leaves most of it out", () => {
  expect(summarize(ringRun(60))).toMatchInlineSnapshot(`
    "INVALID  transactions missed each other's writes
      isolation  no  not serializable: G2-item. T1 precedes T2, because T1 read k0 …

    T1 precedes T2, because T1 read k0 as empty, without 1, which T2 appended to it;
    T2 precedes T3, because T2 read k59 as empty, without 1, which T3 appended to
    it; T3 precedes T4, because T3 read k58 as empty, without 1, which T4 appended
    to it; T4 precedes T5, because T4 read k57 as empty, without 1, which T5
    appended to it; T5 precedes T6, because T5 read k56 as empty, without 1, which
    … see the HTML report

      T1  client 0: r k0, append k1 1
      T2  client 59: r k59, append k0 1
      T3  client 58: r k58, append k59 1
      T4  client 57: r k57, append k58 1
      T5  client 56: r k56, append k57 1
      55 more transactions: see the HTML report

    Write skew (not serializable): each writes something that the other has read, so
    both act on old data (G2).
    "
  `);
});

test("a summary without colour has no escape sequence, whatever the database returns", () => {
  for (const run of [brokenRun("G1c"), hostileTransactions()]) {
    expect(summarize(run)).not.toContain("\u001b");
  }
});

test("the summary of a valid run says what held, what was not measured, and counts the operations", () => {
  const history = pairEvents(eventsOfPicture("0: |-w1-| |-r1-|"));
  const verdict = judgeHistory(history, {
    ...OPTIONS,
    allowUntested: false,
    expectedChecks: ["linearizable"],
  });
  expect(summarize({ history, verdict })).toMatchInlineSnapshot(`
    "VALID  linearizable
      linearizable  yes   the data behaves like a single copy
      stale reads   none  of 1 read
      lost writes   ?     the final state is not known
      converges     ?     The state of no replica could be read
      load       2 operations succeeded, 0 failed, 0 unknown
      service    Reads and writes were always available."
  `);
});

test("the summary of a valid run lists violations that its expectations allow", () => {
  const read = { process: 0, f: "read", key: null, node: "n1" } as const;
  const history = pairEvents([
    { ...read, index: 0, time: 0, type: "invoke", value: null },
    { ...read, index: 1, time: 1, type: "ok", value: { a: 60, b: 30 } },
  ]);
  const workload = { name: "bank", accounts: ["a", "b"], total: 100, negative: false } as const;
  const verdict = judgeHistory(history, { ...OPTIONS, workload, expectedChecks: [] });
  expect(summarize({ history, verdict: { ...verdict, status: "valid" } })).toContain(
    "  bank  no  not required: ",
  );
});

test("a history without a successful read gets no good answer", () => {
  const history = pairEvents(eventsOfPicture("0: |-w1-| |-w2-|"));
  const verdict = judgeHistory(history, { expectedChecks: ["linearizable"] });
  expect(summarize({ history, verdict })).toMatch(/^UNKNOWN [^]* linearizable +\? +that needs/);
});

test("no two isolation levels have the same explanation", () => {
  expect(new Set(LEVELS.map(({ name }) => explainProperty("isolation", name))).size).toBe(
    LEVELS.length,
  );
});

test("a long list of what was not tested takes two lines, and begins with what can be switched on", () => {
  const trials = { what: ["a", "b", "c", "d", "e"], why: "no time", isOptIn: true };
  const edgeCases = ["s1", "s2", "s3", "s4", "s5", "s6", "s7"].map((name) => ({
    what: [name],
    why: `no ${name}`,
  }));
  expect(abbreviateUntested(listGaps([...edgeCases, trials]), 22)).toEqual([
    "a and 4 more (no time)",
    "also s1, s2 and 5 more",
  ]);
});

const dir = freshDir();
afterAll(() => rmSync(dir, { recursive: true, force: true }));

const simulate = async (options: string): Promise<string> =>
  (await kvtestHere(`run --simulate --seed 1 --nodes 3 --rate 100 ${options}`.split(" "), dir))
    .stdout;

longTest(
  "a pass names the database and what was not tested, and leaves the rest to --verbose and the page",
  async () => {
    const brief = await simulate("--nemesis partition --time-limit 2");
    const lines = brief.split("\n");
    expect(lines[0]).toMatch(/^VALID .*reference store.*leader.*: linearizable, converges$/);
    expect(brief).toMatch(
      /not tested failovers .*\n +one follower isolated, .* and \d+ more \(no time/,
    );
    expect(brief).toMatch(/^ {2}faults +1 took effect; the nodes had 1 outage$/m);
    const verbose = (
      await kvtestHere(["check", "runs/latest", "--verbose"], dir)
    ).stdout.replaceAll(/\s+/g, " ");
    expect(verbose).toContain(lines[0]!.replace("  ", " "));
    const page = readFileSync(join(dir, "runs/latest/report.html"), "utf8");
    for (const detail of [
      "leader isolated (n1)",
      "Served by: n1",
      "Read back: the last write",
      "one follower cannot receive",
      "not tested, because these settings let no other node take over",
      "p99",
    ]) {
      expect(
        [brief, verbose, page].map((text) => text.includes(detail)),
        detail,
      ).toEqual([false, true, true]);
    }
  },
);

longTest(
  "a pass names its weaker model, its outages and the trials that are left out",
  async () => {
    const quorums = "--mode quorum --read-quorum 1 --write-quorum 3";
    const text = await simulate(`${quorums} --nemesis partition --time-limit 4`);
    expect(text).toMatch(/^VALID [^]* regular +yes [^]* Longest downtime: writes [^]* not tested /);
  },
);

const countLines = (text: string): number => text.trimEnd().split("\n").length;

longTest.each([
  "--nemesis partition,kill --time-limit 4",
  "--mode quorum --read-quorum 1 --write-quorum 3 --nemesis partition --time-limit 2",
])("the pass of %s takes at most 12 lines", async (options) => {
  const text = await simulate(options);
  expect(text).toMatch(/^VALID /);
  expect(countLines(text), text).toBeLessThanOrEqual(12);
});

test("a failure with three steps takes at most 20 lines beside its table, and --verbose has the rest", async () => {
  const args = "run --simulate --seed 1 --nodes 3 --rate 50 --time-limit 1 --write-quorum 0";
  const faults = "at 0.2s isolate n1 for 0.3s; at 0.5s wipe n1 for 0.2s";
  const { stdout } = await kvtestHere(
    [...args.split(" "), "--faults", faults, "--read-from", "leader"],
    dir,
  );
  const verbose = (await kvtestHere(["check", "runs/latest", "--verbose"], dir)).stdout;

  expect(stdout).toMatch(/^INVALID [^]*^ {2}3\. /m);
  expect(countLines(stdout.replace(/^ {2}trial [^]*?\n\n/m, "")), stdout).toBeLessThanOrEqual(20);
  for (const detail of [/It affects/, /\|-write/, /^ {2}settings /m, /^ {2}load /m]) {
    expect(
      [stdout, verbose].map((text) => detail.test(text)),
      `${detail}`,
    ).toEqual([false, true]);
  }
});

test("a pass with many reasons for what was not tested folds them", () => {
  const history = pairEvents(eventsOfPicture("0: |-w1-| |-r1-|"));
  const judged = judgeHistory(history, { expectedChecks: ["linearizable"] });
  const untested = ["a", "b", "c", "d", "e"].map((name) => ({
    what: [name],
    why: `the reason for ${name} is so long that it does not end on the line on which it begins`,
  }));
  const completed = {
    checker: "completed",
    status: "valid",
    because: "",
    witness: [],
    details: { untested, reached: null },
  } as const;
  const verdict = { ...judged, verdicts: [...judged.verdicts, completed] };
  const lines = summarize({ history, verdict }).split("\n");
  expect(lines.at(-1)).toBe("             also a, b, c, d and e");
});

test("a pass says that it had no fault, and which anomalies the test has allowed", async () => {
  const text = await simulate(
    "--time-limit 1 --write-quorum 0 --read-from any --replication-delay 50 --expect converges",
  );
  expect(text).toMatch(/^ {2}stale reads +\d+ +not required: .*of \d+ reads/m);
  expect(linesWith(text, "not tested")).toMatchInlineSnapshot(
    `"not tested faults (none was injected; see --nemesis)"`,
  );
});

test.each([
  [
    ["--expect", "p99 < 50ms", "--rate", "10"],
    "Raise --time-limit or --rate",
    "a-limit-could-not-be-measured",
  ],
  [["--faults", "at 0s kill all"], "Look for the cause", "the-run-did-not-finish"],
])(
  "with %j, the terminal and the page say what to do about the unknown verdict",
  async (args, advice, section) => {
    const { stdout } = await kvtestHere(
      ["run", "--simulate", "--seed", "1", "--time-limit", "1", ...args],
      dir,
    );
    expect(stdout.replaceAll(/\s+/g, " ")).toMatch(
      new RegExp(`^UNKNOWN .* what now .*${advice}.*unknown.md#${section}`),
    );
    expect(readFileSync(join(dir, "runs/latest/report.html"), "utf8")).toContain(advice);
  },
);

test("verbose progress describes each fault, and has no ids", async () => {
  const args = ["run", "--simulate", "--time-limit", "1", "--rate", "50", "--verbose"];
  const { stderr } = await kvtestHere([...args, "--faults", "at 0.2s kill n2 for 0.2s"], dir);
  expect(stderr).toMatch(/ s {2}kill begins: .*n2[^]* s {2}kill ends: /);
});
