/** What the smoke test makes of a node that exits during its requests. */

import { expect, test } from "vitest";
import type { NodeExit } from "../../../checker/run/run-record.js";
import type { ReachableCluster } from "../../../src/store/database/reachable-cluster.js";
import { inspectCluster } from "../../../src/store/database/smoke-test/check-definition.js";
import { VirtualTime } from "../../nemesis/virtual-time.js";

const ASSERTION = "Assertion failed: entry.applied == 0 (apply.c:41)";

interface Crash {
  /** Whether the write of this value leads to the crash. */
  readonly isFatal: (value: string) => boolean;
  /** The time from that write to the crash. With 0 the write gets no answer. */
  readonly afterMs: number;
  readonly logs?: string;
}

/** Tries the edge cases one by one, on a node that answers nothing after its crash. */
async function inspect({ isFatal, afterMs, logs = ASSERTION }: Crash) {
  const time = new VirtualTime();
  const data = new Map<string, string>();
  let report: (exit: NodeExit) => void;
  let isDown = false;
  const crash = (): void => {
    isDown = true;
    report({ node: "n1", state: "running", status: "exit code 2", log: [logs], allowed: null });
  };
  const silence = new Promise<never>(() => {});
  const client = () => ({
    read: async (key: string) => (isDown ? silence : JSON.parse(data.get(key) ?? "null")),
    async write(key: string, value: unknown) {
      const text = JSON.stringify(value);
      if (isFatal(text)) time.after(afterMs, crash);
      if (isDown || (isFatal(text) && afterMs === 0)) await silence;
      data.set(key, text);
    },
  });

  const node = { name: "n1", host: "n1", port: 80, connect: expect.unreachable };
  const cluster: ReachableCluster = {
    nodes: [node],
    time,
    system: { targets: [] },
    endpointOf: () => node,
    watchExits(listener) {
      report = listener;
      return () => undefined;
    },
    isResponding: async () => true,
    killNow: () => undefined,
    stop: async () => undefined,
  };
  const { survey, mistake } = await time.advanceUntil(
    inspectCluster(cluster, {
      definition: { name: "notes", client },
      cwd: ".",
      keyPrefix: "kvtest",
      signal: new AbortController().signal,
      edgeCases: ["large values", "Unicode values"],
      isOneByOne: true,
    }),
  );
  return { mistake, crash: survey.crash, harm: survey.results.edgeCases?.harm, ms: time.nowMs() };
}

test("a crash some time after any write ends the smoke test at once, and no edge case is blamed", async () => {
  const { mistake, harm, ms } = await inspect({ isFatal: () => true, afterMs: 500 });
  expect([mistake, harm?.edgeCase, ms]).toEqual([null, null, 500]);
  expect(harm?.why).toContain(ASSERTION);
});

test("a crash is blamed on an edge case if plain values have worked", async () => {
  const { harm } = await inspect({ isFatal: (value) => value.includes("😀"), afterMs: 0 });
  expect(harm?.edgeCase).toBe("Unicode values");
});

test("a failed assertion at the very first write is a crash, and no mistake in the definition", async () => {
  const { mistake, crash, ms } = await inspect({ isFatal: () => true, afterMs: 0 });
  expect([mistake, crash?.node, ms]).toEqual([null, "n1", 0]);
});

test("another exit before any request has worked accuses nobody", async () => {
  const logs = "panic: invalid value for --peers";
  const { mistake, crash } = await inspect({ isFatal: () => true, afterMs: 0, logs });
  expect(crash).toBeUndefined();
  expect(mistake?.evidence?.join()).toContain(logs);
});
