/** Whom a search blames for a failed smoke test. Its clusters are played by the test. */

import { expect, test } from "vitest";
import { createGatePolicy } from "../../../src/search/gate/policy.js";
import { runSearch } from "../../../src/search/pool/search.js";
import { listClusterRecords } from "../../../src/search/record/records.js";
import { DefinitionError } from "../../../src/store/database/smoke-test/mistake.js";
import { freshDir } from "../../cli/kvtest.js";
import { plan } from "../sweep/play-sweep.js";

const MISTAKE = { field: ["http"], problem: "a read was refused", advice: "change it" };

/** The first cluster fails its smoke test. The second one does so too, or gets as far as a trial. */
async function searchTwice(doesSecondWork: boolean) {
  const [setting] = (await plan({ mode: "raft" })).settings;
  const interruption = new AbortController();
  let onSecond = (): void => undefined;
  const hasSecond = new Promise<void>((resolve) => (onSecond = resolve));
  let onRecord = (): void => undefined;
  const hasRecord = new Promise<void>((resolve) => (onRecord = resolve));

  const { records, mistake } = await runSearch({
    policy: createGatePolicy({
      shares: setting!.shares.filter((share) => !("draw" in share)),
      forMs: 600_000,
    }),
    jobs: 2,
    out: freshDir(),
    signal: interruption.signal,
    failFast: false,
    earlier: [],
    observer: {},
    onRecord,
    async runCluster(_test, { id, pickTrial }) {
      if (id !== "1") onSecond();
      await (id === "1" ? hasSecond : hasRecord);
      if (id === "1" || !doesSecondWork) throw new DefinitionError("store", MISTAKE);

      await pickTrial!(null);
      interruption.abort();
      throw new Error("ended");
    },
  });
  return { mistake, because: listClusterRecords(records)[0]!.because };
}

test("a definition is blamed if no cluster has worked with it", async () => {
  expect((await searchTwice(false)).mistake?.message).toContain("does not fit the store");
});

test("once a cluster has worked with it, only what was seen remains", async () => {
  expect(await searchTwice(true)).toEqual({
    mistake: null,
    because: "in its smoke test, a read was refused",
  });
});
