/** How a search sheds clusters on an overloaded machine. Its clusters are played by the test. */

import { describe, expect, test } from "vitest";
import { requireDatabase } from "../../../src/config/load.js";
import { withOptions } from "../../../src/config/options.js";
import { requireResolved } from "../../../src/config/resolve-test.js";
import type { KnownDefect } from "../../../src/core/traits.js";
import { runResolvedTest } from "../../../src/run/placement/run-test.js";
import type { FinishedRun } from "../../../src/run/result.js";
import { createGatePolicy } from "../../../src/search/gate/policy.js";
import { countCores } from "../../../src/search/pool/processors.js";
import { runSearch } from "../../../src/search/pool/search.js";
import { listClusterRecords, listTrialRecords } from "../../../src/search/record/records.js";
import { freshDir, until } from "../../cli/kvtest.js";
import { plan } from "../sweep/play-sweep.js";

interface Overload {
  /** Whether the youngest cluster has stopped serving. */
  readonly isSilent?: boolean;
  readonly known?: readonly KnownDefect[];
  /** What each cluster has shown when it is stopped. Default: nothing. */
  readonly shown?: FinishedRun;
}

/** Each cluster is a second late, and its first trial lasts until it is stopped. */
async function startSearch({ isSilent = false, known, shown }: Overload) {
  const [setting] = (await plan({ mode: "raft" })).settings;
  const interruption = new AbortController();
  const seen = { started: 0, stopped: [] as number[], ticks: 0 };

  const search = runSearch({
    policy: createGatePolicy({
      shares: setting!.shares.filter((share) => !("draw" in share)),
      forMs: 600_000,
    }),
    jobs: null,
    out: freshDir(),
    signal: interruption.signal,
    failFast: false,
    known,
    earlier: [],
    observer: {},
    onRecord() {},
    onTick: () => void seen.ticks++,
    async runCluster(_test, { signal, observer, pickTrial }) {
      const number = seen.started++;
      await pickTrial!(null);
      observer!.eventLoopLag!(1000);
      let ok = 1;
      const reports = setInterval(() => {
        if (!isSilent || number < seen.started - 1) ok++;
        observer!.progress!({ ok, fail: 0, info: 0 });
      }, 100);
      await new Promise((resolve) => signal!.addEventListener("abort", resolve));
      clearInterval(reports);
      seen.stopped.push(number);
      await pickTrial!({ effects: ["kill"], traits: ["restart"], end: "cut", isLast: true });
      if (shown === undefined) throw new Error("stopped");
      return shown;
    },
  });
  const end = async () => {
    interruption.abort();
    return (await search).records;
  };
  const endAfterStop = async () => {
    const [first] = await until(
      "a cluster is stopped",
      () => seen.stopped,
      ({ length }) => length > 0,
    ).finally(() => interruption.abort());
    return { first, records: await end() };
  };
  return { seen, end, endAfterStop };
}

describe.runIf(countCores() > 1)("an overloaded search", () => {
  test.each([
    ["its youngest cluster", false],
    ["the next one if the youngest has stopped serving", true],
  ])("stops %s, without waiting for its trial, and records nothing of it", async (_, isSilent) => {
    const { seen, endAfterStop } = await startSearch({ isSilent });
    const { first, records } = await endAfterStop();

    expect(first).toBe(seen.started - (isSilent ? 2 : 1));
    expect(records.filter(({ cluster }) => cluster === first)).toEqual([]);
  });

  test("keeps the failure and the trial of a stopped cluster that has failed", async () => {
    const flags = { simulate: true, writeQuorum: 0, readFrom: "any", timeLimit: "2s", seed: 1 };
    const resolved = requireResolved(withOptions(await requireDatabase(), flags));
    const shown = await runResolvedTest(resolved, { out: freshDir() });
    const { first, records } = await (await startSearch({ shown })).endAfterStop();

    const record = listClusterRecords(records).find(({ cluster }) => cluster === first)!;
    const trials = listTrialRecords(records).filter(({ cluster }) => cluster === first);
    expect(record).toMatchObject({ status: "invalid", end: { kind: "judged" } });
    expect(record.summary!.findings).not.toEqual([]);
    expect(trials).toMatchObject([{ traits: ["restart"] }]);
  });

  test("cuts no trial short if it has to tell known defects from new ones", async () => {
    const known = [{ defect: "lost-writes", trigger: "restart" }];
    const [plain, accepting] = await Promise.all([startSearch({}), startSearch({ known })]);
    await plain.endAfterStop();

    const { seen } = accepting;
    const enough = 2 * plain.seen.ticks;
    const countTicks = () => seen.ticks;
    await until("it has had twice that time", countTicks, (ticks) => ticks > enough);
    const stopped = [...seen.stopped];
    await accepting.end();
    expect(stopped).toEqual([]);
  });
});
