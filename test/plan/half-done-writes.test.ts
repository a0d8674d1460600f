/** A write that failed may be on one node only. Majorities alone do not hide that from the readers. */

import { expect } from "vitest";
import { runResolvedTest } from "../../src/harness/run-test.js";
import { createCast } from "../../src/plan/cast.js";
import { drawWalk } from "../../src/plan/mixes.js";
import { plan } from "../batch/play-sweep.js";
import { freshDir } from "../cli/kvtest.js";
import { oneIn } from "../support/long-tests.js";

oneIn(3).each([
  ["quorum", "invalid"],
  ["abd", "valid"],
  ["raft", "valid"],
])("in a busy walk, the majorities of %s are %s", async (mode, status) => {
  const { settings } = await plan({
    simulate: true,
    mode,
    nodes: "3",
    writeQuorum: mode === "quorum" ? "2" : undefined,
    expect: "linearizable",
  });
  const { resolved } = settings[0]!;
  const cast = createCast(resolved, { leader: null });
  const trial = drawWalk(resolved, cast, { mix: "busy", number: 0, isAimed: true });
  const { verdict } = await runResolvedTest(resolved, {
    out: freshDir(),
    pickTrial: async (ended) => (ended === null ? { trial } : null),
  });
  const { status: found, because } = verdict.verdicts.find(
    ({ checker }) => checker === "linearizable",
  )!;
  expect(found, because).toBe(status);
});
