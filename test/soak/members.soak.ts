/** Runs with membership changes and promotions. */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { RunVerdict } from "../../checker/judge.js";
import { freshDir, kvtest, listProcesses } from "../cli/kvtest.js";
import { repeatIfBusy } from "../support/repeat-if-busy.js";

async function runValid(...flags: string[]) {
  const out = freshDir();
  const common = ["run", "--time-limit", "4", "--out", out, "--json"];
  const run = await repeatIfBusy(
    async (seed) => kvtest([...common, "--seed", String(seed), ...flags]),
    3,
  );
  const verdict = JSON.parse(run.stdout) as RunVerdict & { readonly dir: string };
  expect([run.exitCode, verdict.status], run.stderr + verdict.because).toEqual([0, "valid"]);
  const events = readFileSync(join(verdict.dir, "history.jsonl"), "utf8")
    .split("\n")
    .filter((line) => line.includes('"nemesis"'))
    .map(
      (line) =>
        JSON.parse(line) as {
          f: string;
          phase: string;
          value: { effective?: boolean; evidence?: string };
        },
    );
  expect(listProcesses(out)).toEqual([]);
  return { ends: events.filter(({ phase }) => phase === "end") };
}

async function expectRejected(...flags: string[]): Promise<string> {
  const run = await kvtest(["run", "--time-limit", "2", "--out", freshDir(), ...flags]);
  expect(run.exitCode).toBe(254);
  return run.stderr;
}

const evidenceOf = (
  ends: Awaited<ReturnType<typeof runValid>>["ends"],
): readonly (string | undefined)[] => ends.map(({ value }) => value.evidence);

test("membership changes of the ring take effect while clients write, and the promises of quorums hold", async () => {
  const { ends } = await runValid(
    "--mode",
    "quorum",
    "--nodes",
    "5",
    "--set",
    "replicas=3",
    "--nemesis",
    "remove",
    "--expect",
    "fresh,converges",
  );
  expect(ends.length).toBeGreaterThan(1);
  for (const { f, value } of ends) expect([f, value.effective]).toEqual(["remove", true]);
  // On a busy machine, the next node may have left before the members are listed.
  for (const evidence of evidenceOf(ends)) expect(evidence).toMatch(/, then n\d(, n\d){3,4}$/);
  expect(evidenceOf(ends).at(-1)).toMatch(/, then n1, n2, n3, n4, n5$/);
});

test("raft stays linearizable while voters are removed and added", async () => {
  const { ends } = await runValid("--mode", "raft", "--nodes", "5", "--nemesis", "remove");
  for (const { f, value } of ends) expect([f, value.effective]).toEqual(["remove", true]);
});

test("promotions from a schedule take effect, and the run is linearizable", async () => {
  const schedule = join(freshDir(), "faults.yaml");
  writeFileSync(schedule, "- at 1s promote n2\n- at 2500ms promote n3\n");
  const { ends } = await runValid("--set", "failover=manual", "--faults", schedule);
  // Another node with newer writes may lead in between, and a lagging node becomes the leader late.
  const leaders = evidenceOf(ends).map(
    (evidence) => /^leader was n\d, then (n\d)$/.exec(evidence ?? "")?.[1],
  );
  expect(new Set(leaders)).toEqual(new Set(["n2", "n3"]));
  expect(leaders).toHaveLength(2);
  for (const { value } of ends) expect(value.effective).toBe(true);
});

test("random promotions take effect", async () => {
  const { ends } = await runValid("--set", "failover=manual", "--nemesis", "promote");
  expect(ends.length).toBeGreaterThan(1);
  // On a busy machine a follower may be too far behind to win its election.
  expect(ends.some(({ f, value }) => f === "promote" && value.effective === true)).toBe(true);
});

test("unsupported promotions and membership changes are rejected before the start", async () => {
  const fixedLeader = await expectRejected("--nemesis", "promote");
  expect(fixedLeader).toContain(
    "promote: the system cannot change its leader; this cluster supports partition, kill",
  );
  expect(await expectRejected("--mode", "raft", "--nemesis", "promote")).toContain(
    "the system cannot change its leader",
  );
  const fixedMembers = await expectRejected("--mode", "quorum", "--nemesis", "remove");
  expect(fixedMembers).toContain("remove: the system cannot change its members");
});
