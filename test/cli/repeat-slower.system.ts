/** `kvtest run --like` after a change that only makes a Raft store slower. */

import { join } from "node:path";
import { expect, test } from "vitest";
import { runInProject } from "../run/broken-stores.js";
import { freshDir } from "./kvtest.js";
import { LIKE, measure, writeSuite } from "./repeat.js";

test("an election or a stale answer that outlasts the steps of a walk is no fix", async () => {
  const dir = freshDir();
  const raft = join(import.meta.dirname, "../run/raft-store.mjs");
  const start = { command: "node", args: [raft, "{name}", "{port}", "{data}", "{peers}"] };
  const faults = [
    "walk with waits of 2000ms",
    "n1 cut off, until write at n2 n3, 6 reads",
    "n2 cut off, until write at n1 n3, 6 reads",
    "n3 cut off, until write at n1 n2, 6 reads",
  ].join(";");
  writeSuite(dir, { faults }, { start });
  const broken = { BUGS: "reads-without-quorum", ELECT_MS: "500" };
  const ci = await runInProject(dir, ["ci", "--quiet", "--fail-fast", "--runs", "5"], broken);
  expect(ci.exitCode, ci.output).toBe(1);

  await measure(dir, broken);

  const slower = await runInProject(dir, [...LIKE, "--fail-fast"], { ...broken, ELECT_MS: "4500" });
  expect(slower.exitCode, slower.output).toBe(1);

  // This answer comes after the timeout of the clients, too.
  const late = await runInProject(dir, [...LIKE, "--fail-fast"], { ...broken, ASK_MS: "3000" });
  expect(late.exitCode, late.output).toBe(1);

  const regression = await runInProject(dir, ["ci", "--quiet", "--fail-fast", "--runs", "5"], {
    ...broken,
    ELECT_MS: "4500",
  });
  expect(regression.exitCode, regression.output).toBe(1);

  const fixed = await runInProject(dir, ["ci", "--quiet"], { ELECT_MS: "500" });
  expect(fixed.exitCode, fixed.output).toBe(0);
});
