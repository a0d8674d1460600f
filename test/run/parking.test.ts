/** What becomes of a cluster that stops serving. The store runs in virtual time. */

import { once } from "node:events";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Json } from "../../checker/base/json.js";
import { describeReached } from "../../checker/run/situations.js";
import { formatSummary } from "../../src/cli/result-text.js";
import type { GivenOptions } from "../../src/core/option.js";
import { inject, REVERT_ALL, wait } from "../../src/core/plan/cast.js";
import { createNumbering } from "../../src/core/plan/written-plan.js";
import type { KnownDefect } from "../../src/core/traits.js";
import type { Trial } from "../../src/core/trial.js";
import { findReached } from "../../src/result/diagnosis/outline.js";
import { runPool, type Slot } from "../../src/search/pool/pool.js";
import { DefiniteError } from "../../src/store/database/database-client.js";
import { freshDir } from "../cli/kvtest.js";
import { longTest } from "../support/long-tests.js";
import { rounds } from "../support/rounds.js";
import { type Library, runService } from "./virtual-service.js";

const TRIAL: Trial = { name: "first", purpose: "named", actions: [wait(2000)] };
/** The store works until shortly before the end of the trial. */
const HEALTHY_S = 1.8;

const RESTART_NOTE = expect.stringMatching(
  /not recovered within the limit\. Its nodes are restarted/,
);

/** A request, and what the store knows when it arrives. */
interface Moment {
  readonly kind: "read" | "write";
  readonly node: string;
  readonly seconds: number;
  readonly isRestarted: boolean;
  readonly readsSinceWrite: number;
  /** The number of requests that it has served. */
  readonly served: number;
}

interface Circumstances {
  readonly options?: GivenOptions;
  readonly fields?: object;
  /** For how long a search goes on beside the cluster. */
  readonly searchMs?: number;
  /** Whether the user presses Ctrl-C once the cluster is parked. */
  readonly interrupts?: boolean;
  /** Whether a restart empties the store. */
  readonly forgets?: boolean;
  /** Whether failing requests get no answer, instead of a refusal. It may name the one node that is so. */
  readonly isSilent?: boolean | string;
  /** For how long the store works. Default: `HEALTHY_S`. */
  readonly healthyS?: number;
  readonly trial?: Trial;
  readonly known?: readonly KnownDefect[];
  readonly stall?: readonly [fromMs: number, toMs: number];
}

/** Tests three nodes that share their data, and refuse the requests for which `fails` holds. */
async function testStore(fails: (moment: Moment) => boolean, given: Circumstances = {}) {
  const values = new Map<string, Json>();
  const state = { isRestarted: false, readsSinceWrite: 0, served: 0 };
  const { healthyS = HEALTHY_S, trial = TRIAL } = given;
  let seconds = 0;
  const client = ({ time, node, call }: Library) => {
    const serve = <T>(kind: Moment["kind"], answer: () => T): Promise<T> =>
      call((): T | Promise<T> => {
        seconds = time.nowMs() / 1000;
        if (seconds > healthyS && fails({ kind, node, seconds, ...state })) {
          if ([true, node].includes(given.isSilent ?? false)) {
            return new Promise<T>(() => undefined);
          }
          throw new DefiniteError("conflict", "no quorum");
        }
        state.served++;
        state.readsSinceWrite = kind === "read" ? state.readsSinceWrite + 1 : 0;
        return answer();
      }).then((result) => result);
    return {
      read: (key: string) => serve("read", () => values.get(key) ?? null),
      write: (key: string, value: Json) => serve("write", () => void values.set(key, value)),
    };
  };

  const kill = async (): Promise<void> => {
    state.isRestarted = true;
    if (given.forgets) values.clear();
  };
  const targets = ["n1", "n2", "n3"].map((name) => ({ name, kill, start: async () => {} }));
  const notes: string[] = [];
  const interruption = new AbortController();
  let parkedAt: number | null = null;

  const run = await runService(
    client,
    { nodes: "3", rate: "20", concurrency: "3", expect: "linearizable", ...given.options },
    {
      trials: [trial],
      pickTrial: async (ended) => (ended ? null : { trial, leftMs: given.searchMs }),
      fields: given.fields,
      stall: given.stall,
      known: given.known,
      signal: interruption.signal,
      system: () => ({ targets }),
      restartNodes: async () => [],
      observer: {
        waiting: () => void (parkedAt ??= seconds),
        note(text) {
          notes.push(text);
          if (given.interrupts) interruption.abort();
        },
      },
    },
  );
  const { verdict } = run;
  const failed = verdict.verdicts.filter(({ status }) => status === "invalid");
  return {
    ...verdict,
    failed: failed.map(({ checker }) => checker),
    variants: failed.flatMap(({ findings = [] }) => findings.map(({ variant }) => variant)),
    summary: formatSummary(run, { colour: false, columns: 100 }),
    notes,
    parkedAt,
    endedAt: seconds,
    state,
  };
}

test.each<[string, (moment: Moment) => boolean, RegExp]>([
  ["all requests", () => true, /n1, n2 and n3 serve no read .* serve no write \(.*no quorum"\)\./],
  ["writes", ({ kind }) => kind === "write", /n3 serve no write .*, although reads succeed\./],
  [
    "the reads of one node",
    ({ kind, node }) => kind === "read" && node === "n2",
    /but n2 serves no read .*, although writes succeed\./,
  ],
])("if %s fail, the user hears that once, after three failovers", async (_, fails, says) => {
  const { status, notes, parkedAt } = await testStore(fails);

  expect(status).toBe("invalid");
  expect(notes).toEqual([expect.stringMatching(says), RESTART_NOTE]);
  expect(notes[0]).toMatch(/The limit is 36\ss \(--recovery-timeout\)/);
  expect(parkedAt).toBeGreaterThan(8);
  expect(parkedAt).toBeLessThan(10);
});

test.each<[string, KnownDefect, RegExp]>([
  [
    "is short if the suite accepts that hang",
    { defect: "hang" },
    /6\.00\ss \(the suite accepts this defect\)/,
  ],
  ["is whole if the known one needs a restart", { defect: "hang", trigger: "restart" }, /36\ss/],
])("the wait for a store that hangs without a fault %s", async (_, entry, limit) => {
  const { failed, notes, endedAt } = await testStore(() => true, { known: [entry] });

  expect(failed).toContain("recovered");
  expect(notes[0]).toMatch(limit);
  expect(endedAt < 36).toBe(entry.trigger === undefined);
});

test.each([
  [60_000, /limit is 12\ss \(the suite accepts this defect\)\.$/],
  [0, /limit is 6\.00\ss \(the suite accepts this defect\)\.$/],
])("a known hang does not hold up a search that has %d ms left", async (searchMs, limit) => {
  const known = [{ defect: "hang" }];
  const { failed, notes, endedAt, state } = await testStore(() => true, { known, searchMs });

  expect(failed).toContain("recovered");
  expect(notes).toEqual([expect.stringMatching(limit)]);
  expect(endedAt).toBeLessThan(searchMs === 0 ? 12 : 18);
  expect(state.isRestarted).toBe(false);
});

test("a known divergence does not shorten the wait for a hang", async () => {
  const known = [{ defect: "diverged-replicas" }];
  const { status } = await testStore(({ seconds }) => seconds < 25, { known });

  expect(status).toBe("valid");
});

test("if the clients follow the leader, the user still hears what each node replies", async () => {
  const { notes } = await testStore(({ node, seconds }) => node !== "n1" || seconds > HEALTHY_S, {
    fields: { clientNodes: "leader" },
    isSilent: "n1",
    healthyS: 0,
  });

  expect(notes.join()).toMatch(
    /n1 serves no write \("timeout.* n2 and n3 serve no write .*no quorum/,
  );
});

longTest("a store fails exactly if its outage outlasts the limit and the search", async () => {
  interface Case {
    readonly outageS: number;
    readonly failoverS: number;
    readonly searchS: number;
    readonly userS: number | undefined;
  }
  const cases = fc.record<Case>({
    outageS: fc.integer({ min: 1, max: 130 }),
    failoverS: fc.constantFrom(0.5, 2, 4),
    searchS: fc.constantFrom(0, 60, 100),
    userS: fc.constantFrom(undefined, undefined, 15, 110),
  });
  const property = fc.asyncProperty(cases, async ({ outageS, failoverS, searchS, userS }) => {
    const limitS = userS ?? Math.max(30 + 3 * failoverS, searchS);
    // The trial takes some of the time of the search, and the clients send only now and then.
    fc.pre(Math.abs(outageS - limitS) > 4);

    const { status } = await testStore(({ seconds }) => seconds < HEALTHY_S + outageS, {
      fields: { failover: `${failoverS}s` },
      options: userS === undefined ? {} : { recoveryTimeout: `${userS}s` },
      searchMs: 1000 * searchS,
    });
    expect(status).toBe(outageS > limitS ? "invalid" : "valid");
  });

  // Each of the four things that can set the limit, with an outage just below it and one just above.
  const limits = [
    { limitS: 32, failoverS: 0.5, searchS: 0, userS: undefined },
    { limitS: 42, failoverS: 4, searchS: 0, userS: undefined },
    { limitS: 60, failoverS: 2, searchS: 60, userS: undefined },
    { limitS: 15, failoverS: 2, searchS: 60, userS: 15 },
  ] as const;
  const examples = limits.flatMap(({ limitS, ...given }) =>
    [limitS - 5, limitS + 5].map((outageS): [Case] => [{ ...given, outageS }]),
  );
  await fc.assert(property, { examples, numRuns: examples.length + rounds(60) });
});

longTest("a slow recovery passes with its time, and may take what the user expects", async () => {
  const slow = await testStore(({ seconds }) => seconds < 27);
  expect(slow.status).toBe("valid");
  expect(slow.notes[1]).toMatch(/the wait has ended after 25/);

  const options = { expect: "linearizable, outage < 2m" };
  expect((await testStore(({ seconds }) => seconds < 90, { options })).failed).toEqual([]);
});

/** A trial in whose middle the database must recover from a restart. */
const KILL = { f: "kill", who: ["n1"] } as const;
const WITH_RECOVERY = createNumbering()({
  name: "restart",
  purpose: "named",
  actions: [wait(2000), inject(KILL), wait(100), REVERT_ALL, { kind: "await-recovery" }, wait(500)],
});

test("a store that hangs in the middle of a trial is parked there, and gets its limit once", async () => {
  const { failed, notes, parkedAt, endedAt } = await testStore(() => true, {
    trial: WITH_RECOVERY,
  });

  expect([failed, notes.slice(1)]).toEqual([["recovered"], [RESTART_NOTE]]);
  expect(parkedAt).toBeLessThan(10);
  // After the limit of 36 s, the restart and the read-back take some more.
  expect(endedAt).toBeLessThan(60);
});

test("a store that recovers slowly in the middle of a trial passes, with that time as a figure", async () => {
  const verdict = await testStore(({ seconds }) => seconds < 27, { trial: WITH_RECOVERY });

  expect(verdict.status, verdict.because).toBe("valid");
  expect(describeReached(findReached([verdict])!)).toMatch(/, a slow recovery of 2[45]/);
});

longTest.each([
  ["all requests", () => true, /no (write|read) succeeds|serves? no/],
  ["reads", ({ kind }: Moment) => kind === "read", /serves? no read/],
])("if %s hang after the first few, the store fails within its limit", async (_, fails, says) => {
  const hangs = (moment: Moment): boolean => moment.served >= 15 && fails(moment);
  const { failed, because, notes, parkedAt } = await testStore(hangs, {
    isSilent: true,
    healthyS: 0,
  });

  expect(failed).toEqual(["recovered"]);
  expect(because).toMatch(/3\d s after its first requests/);
  expect(notes).toEqual([expect.stringMatching(says), RESTART_NOTE]);
  expect(parkedAt).toBeLessThan(35);
});

longTest("a store that stalls in its first requests for half a minute passes", async () => {
  const stalls = ({ served, seconds }: Moment): boolean => served >= 15 && seconds < 30;
  const { status, because } = await testStore(stalls, { isSilent: true, healthyS: 0 });
  expect(status, because).toBe("valid");
});

longTest("hangs count as one if the same requests fail in the same way, at any node", async () => {
  const name = async (kind: string, at: string, isSilent = false) => {
    const fails = (moment: Moment): boolean => moment.kind === kind && moment.node === at;
    return (await testStore(fails, { isSilent })).variants.join();
  };
  const first = await name("read", "n2");

  expect(await name("read", "n3")).toBe(first);
  expect(await name("write", "n2")).not.toBe(first);
  expect(await name("read", "n2", true)).not.toBe(first);
});

longTest("a cluster that does not recover is restarted, and then read back", async () => {
  const untilRestart = ({ isRestarted }: Moment): boolean => !isRestarted;
  const helped = await testStore(untilRestart);
  expect(helped.because).toContain("After a restart of all nodes, reads and writes succeeded");
  expect(helped.failed).toEqual(["recovered"]);

  expect((await testStore(untilRestart, { forgets: true })).failed).toContain("linearizable");
  expect((await testStore(() => true)).because).toContain("restart of all nodes did not help");
});

longTest("a store that need not survive the loss of all nodes is not restarted", async () => {
  const fields = { withoutFaults: ["kill-all"] };
  const { status, state } = await testStore(() => true, { fields });
  expect([status, state.isRestarted]).toEqual(["invalid", false]);
});

longTest("a machine that was too busy accuses nobody, and restarts nothing", async () => {
  const { status, state } = await testStore(() => true, { stall: [10_000, 41_000] });
  expect([status, state.isRestarted]).toEqual(["unknown", false]);
});

longTest("reads that wait for the next write are no pass, and the reason says so", async () => {
  const { status, because, notes, summary } = await testStore(
    ({ kind, readsSinceWrite }) => kind === "read" && readsSinceWrite >= 12,
  );
  expect([status, notes]).toEqual(["unknown", []]);
  expect(because).toMatch(/serve no read .*, but reads succeeded again after a write/);
  expect(summary, "it claims no availability").not.toMatch(/^ +service /m);
});

longTest("an interrupted run says what its parked cluster lacked", async () => {
  const { status, because } = await testStore(({ kind }) => kind === "write", { interrupts: true });
  expect(status).toBe("unknown");
  expect(because).toMatch(/interrupted after .* because n1, n2 and n3 serve no write/);
});

test("a pool replaces parked clusters, until as many are parked as it has places", async () => {
  const slots: Slot[] = [];
  const end = new AbortController();
  const pool = runPool({
    jobs: 2,
    out: freshDir(),
    take: () => (end.signal.aborted ? null : "job"),
    async run(_, slot) {
      slots.push(slot);
      await once(end.signal, "abort");
    },
  });

  expect(slots.map((slot) => slot.park())).toEqual([true, true]);
  await expect.poll(() => slots.length).toBe(4);
  expect(slots.slice(2).map((slot) => slot.park())).toEqual([false, false]);
  end.abort();
  await pool;
});
