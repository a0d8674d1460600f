/** What `--like` advises about a defect that is too rare for a short confirmation. */

import { expect, test } from "vitest";
import { adviseAfterReruns } from "../../src/cli/rerun-advice.js";
import { requireDatabase } from "../../src/config/load.js";
import { requireResolved } from "../../src/config/resolve-test.js";
import type { DefectInGate } from "../../src/search/gate/rare-defect.js";
import type { EndedReruns } from "../../src/search/rerun/rerun-defect.js";

const IN_GATE: DefectInGate = { count: 2, trials: 40, tookMs: 120_000, next: "runs/b/hang" };
const RESOLVED = requireResolved(await requireDatabase("etcd"));
const HOURS_MS = 170 * 60_000;

function advise(
  confirmMs: number,
  isChanged: boolean,
  inGate: DefectInGate | null = IN_GATE,
  reruns = 70,
) {
  const baseline = { hits: 1, reruns, isComplete: false, confirmMs };
  const ended = {
    verdict: { baseline, confirmation: isChanged ? {} : null },
    tally: { counted: reruns },
    lacking: isChanged ? { passes: 2080, ms: confirmMs } : null,
    defect: { baseline },
    target: { resolved: RESOLVED },
  } as unknown as EndedReruns;
  return adviseAfterReruns(ended, inGate);
}

test.each([false, true])(
  "it offers a gate and another failure, and names no hours (changed: %s)",
  (isChanged) => {
    const { nextStep, other } = advise(HOURS_MS, isChanged);

    expect(nextStep).toContain(
      "only 1 of 70 reruns, which at their pace is too rare for a short confirmation",
    );
    expect(nextStep).toContain(
      "kvtest ci --for 3m, which makes about 60 walks. A pass could then well have missed a defect that shows in 1 of 21, and this one has shown in 2 of 40.",
    );
    expect(nextStep).not.toMatch(/2,080|\d h\b/);
    expect(other).toBe("npx --no-install kvtest run --like runs/b/hang");
  },
);

test("without the gate that has found it, no figure is made up", () => {
  expect(advise(HOURS_MS, false, null)).toEqual({
    nextStep: expect.stringContaining("Its line strength says"),
    other: null,
  });
});

test("one failure in two reruns is not called rare", () => {
  const confirmMs = 40 * 60_000;

  expect(advise(confirmMs, false, IN_GATE, 2)).toEqual({
    nextStep: expect.stringMatching(/^Run the same line again before you change the store/),
    other: null,
  });
  expect(advise(confirmMs, true, IN_GATE, 2).nextStep).toContain(
    "1 of 2 reruns, which are too few",
  );
});

test("a short confirmation needs neither", () => {
  expect(advise(60_000, true)).toEqual({
    nextStep: expect.stringContaining("2,080 more reruns in about 60 s"),
    other: null,
  });
});
