/** The test of a shell that replays nothing. Its trials never run, but its cluster is set up for their faults. */

import { omit } from "es-toolkit";
import { withOptions } from "../../config/options.js";
import { requireResolved, resolveTest } from "../../config/resolve-test.js";
import type { GivenOptions } from "../../core/option.js";
import type { ResolvedTest, TestSource } from "../../core/resolved-test.js";
import type { RunControls } from "../../run/placement/run-controls.js";

export interface PlainTest {
  readonly resolved: ResolvedTest;
  readonly controls: Pick<RunControls, "measured" | "skipsBaseline">;
}

const NODE_FAULTS = ["kill", "pause"] as const;
const LINK_FAULTS = ["partition", "delay"] as const;

/** @throws UsageError with the problems of the options */
export function resolvePlainTest(source: TestSource, options: GivenOptions): PlainTest {
  const withoutPlan = { ...source, options: omit(source.options, ["faults", "trials"]) };
  const change = (more: GivenOptions) => withOptions(withoutPlan, { ...more, ...options });
  // No workload runs, but a store that is set up for transactions refuses the usual one.
  const fits = (more: GivenOptions) => resolveTest(change({ nemesis: "none", ...more })).ok;
  const workload = [{}, { workload: "list-append" }].find(fits);
  const resolve = (nemesis: string) => requireResolved(change({ nemesis, ...workload }));

  const { test, database } = resolve("none");
  const kinds = [...NODE_FAULTS, ...(test.nodes.length > 1 ? LINK_FAULTS : [])].filter((kind) =>
    database.support.faults.kinds.includes(kind),
  );
  const resolved = resolve(kinds.join() || "none");

  // Neither unusual keys nor the measurement of a rate should fill the logs and the data. The reference
  // store gets no request at all, so that its dumps have only the keys and versions of the user.
  const nemesis = { ...resolved.test.nemesis, plainData: true } as const;
  return {
    resolved: { ...resolved, test: { ...resolved.test, nemesis } },
    controls: {
      measured: { baseline: { rate: null, leader: null } },
      skipsBaseline: test.database.isBuiltIn,
    },
  };
}
