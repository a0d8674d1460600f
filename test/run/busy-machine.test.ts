/** What becomes of a cluster that is waited for in vain on a busy machine. It runs in virtual time. */

import { expect, test } from "vitest";
import { blameMachine } from "../../checker/run/machine.js";
import { type AilingStore, runAilingStore } from "./ailing-store.js";

/** Nothing runs from soon after the cluster is parked until long after every limit. */
const STALL = [9500, 200_000] as const;

/** Runs a cluster of a search. `describe` gets a function that says whether it has been given room. */
async function runInSearch(describe: (hasRoom: () => boolean) => AilingStore) {
  let requests = 0;
  const { summary } = await runAilingStore({
    searchMs: 0,
    staysDown: null,
    makeRoom: async () => void requests++,
    ...describe(() => requests > 0),
  });
  return { status: summary.split(":")[0], requests };
}

const SYMPTOMS = {
  serving: (isOver: () => boolean): AilingStore => ({
    fails: ({ isAfter }) => isAfter("recover") && !isOver(),
  }),
  agreeing: (isOver: () => boolean): AilingStore => ({
    options: { expect: "converges", recoveryTimeout: undefined },
    misses: ({ node, isProbe, trials }) => node === "n2" && trials > 0 && !isProbe && !isOver(),
  }),
};

test.each(Object.entries(SYMPTOMS))(
  "a cluster that stops %s on a busy machine gets room, and fails only if that does not help",
  async (_, describe) => {
    const lasting = await runInSearch(() => ({ ...describe(() => false), stall: STALL }));
    const passing = await runInSearch((hasRoom) => ({ ...describe(hasRoom), stall: STALL }));
    const quiet = await runInSearch(() => describe(() => false));

    expect({ lasting, passing, quiet }).toEqual({
      lasting: { status: "invalid", requests: 1 },
      passing: { status: "valid", requests: 1 },
      quiet: { status: "invalid", requests: 0 },
    });
  },
);

test("once a cluster has had room, only the load of that time excuses it", () => {
  const wait = { index: 9, time: 100e9, waitedMs: 100_000, aloneMs: 30_000 };
  const blame = (endS: number, ms: number) =>
    blameMachine({ unwritable: null, late: [{ index: 1, time: endS * 1e9, ms }] }, wait);

  expect(blame(70, 60_000)).toBeNull();
  expect(blame(100, 20_000)?.why).toMatch(/too busy to run kvtest for 20 s/);
});
