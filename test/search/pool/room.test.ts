/** How a search makes room for a cluster that was starved. Its clusters are played by the test. */

import { expect, test } from "vitest";
import type { RunControls } from "../../../src/run/placement/run-controls.js";
import { createGatePolicy } from "../../../src/search/gate/policy.js";
import { runSearch } from "../../../src/search/pool/search.js";
import { listClusterRecords, type SearchRecord } from "../../../src/search/record/records.js";
import { freshDir, until } from "../../cli/kvtest.js";
import { plan } from "../sweep/play-sweep.js";

const PASSED = { effects: ["kill"], end: "whole", isLast: false } as const;

/** Resolves once three clusters have begun their first trials. */
async function startSearch() {
  const records: SearchRecord[] = [];
  const [setting] = (await plan({ mode: "raft" })).settings;
  const interruption = new AbortController();
  const clusters: (RunControls & { readonly end: () => void })[] = [];
  const search = runSearch({
    policy: createGatePolicy({
      shares: setting!.shares.filter((share) => !("draw" in share)),
      forMs: 600_000,
    }),
    jobs: 3,
    out: freshDir(),
    signal: interruption.signal,
    failFast: false,
    earlier: [],
    observer: {},
    onRecord: (record) => void records.push(record),
    async runCluster(_test, controls) {
      await controls.pickTrial!(null);
      await new Promise<void>((end) => {
        clusters.push({ ...controls, end });
        controls.signal!.addEventListener("abort", () => end());
      });
      throw new Error("ended");
    },
  });
  const count = () => clusters.length;
  await until("three clusters work", count, (started) => started === 3);
  const end = async (): Promise<void> => {
    interruption.abort();
    await search;
  };
  return { clusters, records, count, end };
}

test("suspects get the machine in turn once no other cluster works, and then the search goes on", async () => {
  const { clusters, count, end } = await startSearch();
  const [first, second, healthy] = clusters;
  const given: string[] = [];
  const rooms = [first, second].map((one, i) =>
    one!.makeRoom!().then(() => given.push(`suspect ${i + 1}`)),
  );
  expect(await healthy!.pickTrial!(PASSED)).toBeNull();
  expect(given).toEqual([]);

  healthy!.end();
  await rooms[0];
  expect([given, count()]).toEqual([["suspect 1"], 3]);

  first!.end();
  await rooms[1];
  expect(count()).toBe(3);

  second!.end();
  await until("the search goes on", count, (started) => started > 3);
  await end();
});

test("a suspect that is still starved gets rid of the parked clusters, and none of them is forgotten", async () => {
  const { clusters, records, end } = await startSearch();
  const [suspect, ...parked] = clusters;
  for (const { observer } of parked) observer!.waiting!(undefined, 1000);

  await suspect!.makeRoom!();
  expect(parked.map(({ signal }) => signal!.aborted)).toEqual([false, false]);

  await suspect!.makeRoom!(true);
  expect(parked.map(({ signal }) => signal!.aborted)).toEqual([true, true]);
  expect(listClusterRecords(records)).toMatchObject([
    { end: { kind: "suspect" } },
    { end: { kind: "suspect" } },
  ]);
  expect(suspect!.signal!.aborted).toBe(false);
  await end();
});
