/** An action that a node refuses is tried elsewhere or later, and holds nothing up. */

import { expect, test } from "vitest";
import { findDetails } from "../../checker/checks.js";
import { TimeoutError } from "../../nemesis/timeout.js";
import { kvtestHere } from "../cli/kvtest.js";
import { longTest } from "../support/long-tests.js";
import { type Mirror, runMirror } from "./virtual-mirror.js";

/** Replaces each node in turn. Times count from the first call. */
async function replaceEach(findError: (node: string, ms: number) => Error | null, mirror = {}) {
  const times: number[] = [];
  const onRemove: Mirror["onRemove"] = (node, time) => {
    times.push(time.nowMs());
    const error = findError(node, time.nowMs() - times[0]!);
    if (error !== null) throw error;
  };
  const result = await runMirror(
    { ...mirror, onRemove },
    { actions: { replace: { do: "true", undo: "true", wipe: true } } },
    { nemesis: "replace", trials: "replace", rate: "20" },
  );
  return { ...result, tookMs: times.at(-1)! - times[0]! };
}

const refuseAt = (leader: string) => (node: string) =>
  node === leader ? new Error("a leader cannot remove itself") : null;

longTest.each([
  ["n1", ["n2", "n3"]],
  ["n3", ["n1", "n2"]],
])("if %s refuses, the others are replaced at once, and the pass says so", async (node, others) => {
  const { verdict, emptied, tookMs } = await replaceEach(refuseAt(node));

  expect([verdict.status, emptied]).toEqual(["valid", others]);
  expect(tookMs).toBeLessThan(5000);
  expect(findDetails(verdict.verdicts, "completed")?.untested).toContainEqual(
    expect.objectContaining({
      what: ["some calls of replace"],
      why: expect.stringContaining("refused"),
    }),
  );
});

longTest("a refusal excuses no later violation", async () => {
  expect((await replaceEach(refuseAt("n1"), { repairMs: null })).verdict.status).toBe("invalid");
});

longTest(
  "a call that has timed out may have taken effect, and so excuses a later violation",
  async () => {
    const timeOut = (node: string) => (node === "n1" ? new TimeoutError("no answer") : null);
    expect((await replaceEach(timeOut, { repairMs: null })).verdict.status).toBe("unknown");
  },
);

test.each(["answers no request", "takes no write"])(
  "a refusal while the cluster is unwell, because it %s, is no reason to leave a node out",
  async (ailment) => {
    let isUnwell = false;
    const refuseAtFirst = (_: string, ms: number) => {
      isUnwell = ms < 2000;
      return isUnwell ? new Error("unhealthy cluster") : null;
    };
    const mirror: Partial<Mirror> =
      ailment === "takes no write"
        ? { refuses: (kind) => isUnwell && kind === "write" }
        : { isResponding: (node) => !isUnwell || node !== "n3" };

    const { verdict, emptied } = await replaceEach(refuseAtFirst, mirror);
    expect([verdict.status, emptied]).toEqual(["valid", ["n1", "n2", "n3"]]);
  },
);

test("if all nodes refuse at first, the last one is asked until it agrees", async () => {
  const { verdict, emptied } = await replaceEach((_, ms) =>
    ms < 10_000 ? new Error("busy") : null,
  );
  expect([verdict.status, emptied]).toEqual(["valid", ["n3"]]);
});

longTest("an action that every node always refuses is no pass", async () => {
  const { verdict, emptied } = await replaceEach(() => new Error("no such command"));
  expect([verdict.status, emptied]).toEqual(["unknown", []]);
  expect(verdict.because).toContain("no such command");
});

longTest("a pass shows the last reply of an action", async () => {
  const { dir } = await runMirror(
    {},
    { actions: { compact: "true" } },
    { nemesis: "compact", trials: "compact", rate: "20" },
  );
  expect(await kvtestHere(["check", dir])).toMatchObject({
    exitCode: 0,
    stdout: expect.stringMatching(/actions +the latest compact on .*compacted/),
  });
});
