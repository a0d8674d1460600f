/** A rerun counts at once only if its read-back could have shown a defect of the replicas. */

import { expect, test } from "vitest";
import type { PickTrial, TrialReport } from "../../src/core/trial.js";
import { CALM } from "./ailing-store.js";
import { runMirror } from "./virtual-mirror.js";

test.each([
  ["waits for the verdict of its cluster if a replica cannot be read", "n2", true, "unknown"],
  ["counts at once if all replicas were compared", "none", false, "valid"],
])("a rerun %s", async (_, hidden, isLast, status) => {
  const reports: TrialReport[] = [];
  const pickTrial: PickTrial = async (ended) => {
    if (ended === null) return { trial: CALM, isRerun: true };
    reports.push(ended);
    return null;
  };
  let isInTrials = false;
  const observer = { phase: (name: string) => void (isInTrials ||= name === "run") };
  const { verdict } = await runMirror(
    { refuses: (kind, { name }) => isInTrials && kind === "dump" && name === hidden },
    {},
    {},
    [CALM],
    { pickTrial, observer },
  );

  expect([reports.map((report) => report.isLast), verdict.status]).toEqual([[isLast], status]);
});
