/** A rerun ends as soon as it has shown its own defect, and no other ends it. It runs in virtual time. */

import { expect, test } from "vitest";
import type { Json } from "../../checker/base/json.js";
import type { NodeExit } from "../../checker/run/run-record.js";
import { inject, REVERT_ALL, wait } from "../../src/core/plan/cast.js";
import type { Trial } from "../../src/core/trial.js";
import { selectUnaccepted } from "../../src/result/diagnosis/known-entries.js";
import { readRecordedHistory } from "../result/directory/recorded-history.js";
import { CALM, WALK } from "./ailing-store.js";
import { type Mirror, runMirror } from "./virtual-mirror.js";
import { type Library, runService } from "./virtual-service.js";

/** The writes of the workload stay at the node that has acknowledged them. */
const KEEPS_WRITES: Partial<Mirror> = { spreads: (key) => key.includes("probe") };

async function seek(sought: string | undefined, mirror: Partial<Mirror>) {
  const { verdict, violations, run } = await runMirror(
    { hasDump: false, ...mirror },
    { smokeTest: false },
    { workload: "unique-register", expect: "linearizable,converges" },
    [WALK],
    { sought },
  );
  const signatures = new Set(violations.flatMap(({ signatures = [] }) => signatures));
  return { status: verdict.status, signatures, seconds: run.at(-1)!.time / 1e9 };
}

test("a rerun of wrong answers does not wait for the nodes to agree once it has one", async () => {
  const { signatures, seconds } = await seek("wrong-answers", KEEPS_WRITES);

  expect([...signatures]).toEqual(["wrong-answers"]);
  expect(seconds).toBeLessThan(3);
});

test.each(["diverged-replicas", "lost-writes", undefined])(
  "a wrong answer does not end that wait if %s is sought",
  async (sought) => {
    const { signatures, seconds } = await seek(sought, KEEPS_WRITES);

    expect(signatures).toContain("diverged-replicas");
    expect(seconds).toBeGreaterThan(8);
  },
);

test.each([
  ["diverged-replicas", undefined, true],
  ["diverged-replicas", "restart", false],
  ["hang", undefined, false],
])(
  "with a known %s (trigger: %s), it is %s that this wait is short",
  async (defect, trigger, isShort) => {
    const { violations, run } = await runMirror(
      KEEPS_WRITES,
      { smokeTest: false },
      { workload: "unique-register", expect: "converges" },
      [WALK],
      { known: [{ defect, trigger }] },
    );

    expect(violations.map(({ violation }) => violation.signature)).toEqual(["diverged-replicas"]);
    expect(run.at(-1)!.time / 1e9 < 30).toBe(isShort);
  },
);

test("nodes that differ after a known loss get the short wait, and are a part of that defect", async () => {
  const restart = [inject({ f: "kill", who: ["n1"] }), REVERT_ALL];
  const known = [{ defect: "lost-writes" }];
  const { violations, run } = await runMirror(
    { ...KEEPS_WRITES, isInMemory: true, repairMs: null },
    { smokeTest: false },
    { workload: "unique-register", expect: "converges,durable" },
    [{ ...WALK, actions: [...WALK.actions, ...restart] }],
    { known },
  );

  expect(violations.map(({ signatures }) => signatures)).toEqual([
    ["lost-writes", "diverged-replicas"],
  ]);
  expect(selectUnaccepted(known, violations[0]!.observed!.observations)).toEqual([]);
  expect(run.at(-1)!.time / 1e9).toBeLessThan(30);
});

test("a rerun of lost writes keeps them, although it leaves out the last read-back", async () => {
  const { violations, run } = await runMirror(
    { isInMemory: true },
    { smokeTest: false },
    { workload: "unique-register", expect: "linearizable,durable" },
    [
      {
        ...WALK,
        actions: [...WALK.actions, inject({ f: "kill", who: ["n1", "n2", "n3"] }), REVERT_ALL],
      },
      WALK,
    ],
    { sought: "lost-writes" },
  );

  expect(violations[0]!.violation.signature).toBe("lost-writes");
  expect(run.filter(({ f }) => f === "trial" || f === "final")).toHaveLength(1);
});

test("a rerun of wrong answers still calls a write that is gone lost", async () => {
  const restart = [inject({ f: "kill", who: ["n1", "n2", "n3"] }), REVERT_ALL];
  const { violations } = await runMirror(
    { isInMemory: true, hasDump: false },
    { smokeTest: false },
    { workload: "unique-register", expect: "linearizable" },
    [{ ...WALK, actions: [...WALK.actions, ...restart] }, WALK],
    { sought: "wrong-answers" },
  );

  expect(violations.map(({ violation }) => violation.signature)).toEqual(["lost-writes"]);
});

test("a rerun on a correct store runs to its end", async () => {
  expect((await seek("wrong-answers", {})).status).toBe("valid");
});

/** Runs a trial of a minute, in whose first second a node exits with this line. */
async function crash(line: string, sought?: string) {
  const exit: NodeExit = {
    node: "n2",
    state: "running",
    status: "exit code 2",
    log: [line],
    allowed: null,
  };
  let onExit: (exit: NodeExit) => void = () => undefined;
  let hasExited = false;
  let trials = 0;
  const values = new Map<string, Json>();
  const client = ({ call }: Library) => ({
    read: (key: string) => call(() => values.get(key) ?? null),
    write: (key: string, value: Json) =>
      call(() => {
        values.set(key, value);
        if (trials === 2 && !hasExited) onExit(exit);
        hasExited ||= trials === 2;
      }),
  });
  const long: Trial = { ...CALM, actions: [wait(60_000)] };

  const { violations, dir } = await runService(
    client,
    { nodes: "3", rate: "2", expect: "linearizable" },
    {
      sought,
      trials: [CALM, long],
      fields: { smokeTest: false, edgeCases: [], scans: false },
      health: { watchExits: (listener) => ((onExit = listener), () => undefined) },
      observer: { phase: (name) => void (name === "run" && trials++) },
    },
  );
  const { run } = await readRecordedHistory(dir);
  const { signature } = violations.find(
    ({ violation }) => violation.pattern === "crash",
  )!.violation;
  return { signature, seconds: run!.at(-1)!.time / 1e9 };
}

test("a rerun of a crash ends at that crash, and goes on after one with another error", async () => {
  const first = await crash("panic: index out of range");
  const same = await crash("panic: index out of range", first.signature);
  const other = await crash("panic: nil map", first.signature);

  expect(same.signature).toBe(first.signature);
  expect([first, same, other].map(({ seconds }) => seconds > 60)).toEqual([true, false, true]);
});
