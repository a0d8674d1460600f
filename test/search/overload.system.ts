import { expect, test } from "vitest";
import { createGatePolicy } from "../../src/gate/policy.js";
import { countCores } from "../../src/search/machine.js";
import { runSearch } from "../../src/search/search.js";
import { freshDir, until } from "../cli/kvtest.js";
import { plan } from "../sweep/play-sweep.js";

test.runIf(countCores() > 1).each([
  ["its youngest cluster", false],
  ["the next one if the youngest has stopped serving", true],
])(
  "an overloaded search stops %s, without waiting for its trial, and records nothing of it",
  async (_, isSilent) => {
    const [setting] = (await plan({ mode: "raft" })).settings;
    const interruption = new AbortController();
    const stopped: number[] = [];
    let started = 0;

    const search = runSearch({
      policy: createGatePolicy({
        shares: setting!.shares.filter((share) => !("draw" in share)),
        forMs: 600_000,
      }),
      jobs: null,
      out: freshDir(),
      signal: interruption.signal,
      failFast: false,
      earlier: [],
      observer: {},
      onRecord() {},
      // Each cluster is a second late, and its first trial lasts until it is stopped.
      async runCluster(_test, { signal, observer, pickTrial }) {
        const number = started++;
        await pickTrial!(null);
        observer!.eventLoopLag!(1000);
        let ok = 1;
        const reports = setInterval(() => {
          if (!isSilent || number < started - 1) ok++;
          observer!.progress!({ ok, fail: 0, info: 0 });
        }, 100);
        await new Promise((resolve) => signal!.addEventListener("abort", resolve));
        clearInterval(reports);
        stopped.push(number);
        await pickTrial!({ effects: ["kill"], end: "cut", isLast: true });
        throw new Error("stopped");
      },
    });
    const [first] = await until(
      "a cluster is stopped",
      () => stopped,
      ({ length }) => length > 0,
    ).finally(() => interruption.abort());

    const { records } = await search;
    expect(first).toBe(started - (isSilent ? 2 : 1));
    expect(records.filter(({ cluster }) => cluster === first)).toEqual([]);
  },
);
