/** The requests with which a trial or a run ends. The stores run in virtual time. */

import { expect, test } from "vitest";
import type { Json } from "../../checker/history/event.js";
import type { Trial } from "../../src/core/trial.js";
import { runService, sleep } from "./virtual-service.js";

const WRITE_AT_N3: Trial = {
  name: "one write",
  purpose: "walk",
  actions: [
    { kind: "load", load: { requests: "none" } },
    { kind: "send", request: "write", to: ["n3"], count: 1, limitMs: 100 },
  ],
};

/** The first write of the trial takes effect without a reply, at these nodes. */
function runOpenWrite(holders: readonly string[]) {
  const data = new Map<string, Json>();
  let hasBegun = false;
  let openKey: string | undefined;

  return runService(
    ({ call, node, time }) => ({
      async read(key) {
        if (node === "n3") await sleep(time, 100);
        return call(() =>
          key !== openKey || holders.includes(node) ? (data.get(key) ?? null) : null,
        );
      },
      write: (key, value) =>
        call(() => {
          if (key !== openKey) data.set(key, value);
          if (hasBegun) openKey ??= key;
          if (key === openKey) throw new Error("no reply");
        }),
    }),
    { nodes: "3", workload: "unique-register", expect: ["linearizable", "converges"] },
    { trials: [WRITE_AT_N3], observer: { phase: (name) => (hasBegun ||= name === "run") } },
  );
}

test.each([
  [["n3"], "invalid"],
  [["n1", "n2", "n3"], "valid"],
])("if an open write shows at %j, linearizability is %s", async (holders, status) => {
  const { verdict } = await runOpenWrite(holders);
  expect(verdict.verdicts.find(({ checker }) => checker === "linearizable")!.status).toBe(status);
});

test("an interrupted run does not wait for the timeout of its open requests", async () => {
  const data = new Map<string, Json>();
  const interruption = new AbortController();
  let hasBegun = false;
  let measureWait = (): number => Infinity;

  const { verdict } = await runService(
    ({ call, time }) => ({
      read: (key) => call(() => data.get(key) ?? null),
      async write(key, value) {
        await call(() => data.set(key, value));
        if (!hasBegun) return;

        const beganMs = time.nowMs();
        measureWait = () => time.nowMs() - beganMs;
        interruption.abort();
        await sleep(time, 100_000);
      },
    }),
    { workload: "unique-register", expect: "linearizable", timeout: "30s" },
    { signal: interruption.signal, observer: { phase: (name) => (hasBegun ||= name === "run") } },
  );

  expect(verdict.status).toBe("unknown");
  expect(measureWait()).toBeLessThan(1000);
});
