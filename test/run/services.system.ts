/** A workload with client methods of its own, in real time. `services.test.ts` has all of them. */

import { createServer } from "node:net";
import { afterAll, beforeAll, expect, test } from "vitest";
import { REAL_TIME } from "../../nemesis/time.js";
import { type DatabaseClient, runTest, type Test } from "../../src/index.js";
import { freshDir } from "../cli/kvtest.js";
import { createWatchService } from "./watch-service.js";

/** A node must accept connections to count as running. */
const listener = createServer((socket) => socket.destroy());
beforeAll(() => new Promise<void>((resolve) => void listener.listen(0, "127.0.0.1", resolve)));
afterAll(() => void listener.close());

async function run(client: () => DatabaseClient, options: Partial<Test<never>>) {
  const endpoint = `127.0.0.1:${(listener.address() as { port: number }).port}`;
  const database = {
    name: "service",
    attach: { endpoints: [endpoint, endpoint] },
    client,
  };
  const { verdict } = await runTest({ database, seed: 1, ...options }, { out: freshDir() });
  return `${verdict.status}: ${verdict.because}`;
}

const WATCH = { workload: "watch", rate: 1000, operations: 2000 } as const;

test.each([
  [null, /^valid: 4 subscribers .* [1-9]\d* reconnect/],
  ["resumes early", /^invalid: Subscribers missed or repeated changes/],
] as const)("watch: a service is accused exactly if it has a bug (%s)", async (bug, expected) => {
  const open = createWatchService(bug);
  expect(await run(() => open({ time: REAL_TIME }), WATCH)).toMatch(expected);
});

test("a workload is refused if the client lacks its methods", async () => {
  await expect(
    run(() => ({ write: async () => undefined }), WATCH),
  ).rejects.toThrowErrorMatchingInlineSnapshot(`
    [UsageError: invalid test:
      \`workload\` watch requires a client with watch, which service does not have (it supports no workload of kvtest)]
  `);
  await expect(runTest({ database: "reference", ...WATCH })).rejects.toThrow(
    /`workload` watch .*reference/,
  );
});
