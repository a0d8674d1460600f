/** The requests of a walk stay open after their timeout. The store runs in virtual time. */

import { expect, test } from "vitest";
import { NO_LOAD, wait } from "../../src/core/plan/cast.js";
import type { Instruction, Trial } from "../../src/core/trial.js";
import { type AilingStore, runAilingStore, SILENCE } from "./ailing-store.js";

const send = (request: "read-latest" | "write-new", node: string, count = 1): Instruction => ({
  kind: "send",
  request,
  to: [node],
  count,
  limitMs: 100,
});

const walk = (...actions: readonly Instruction[]): Trial => ({
  name: "walk",
  purpose: "walk",
  actions: [NO_LOAD, send("write-new", "n1"), send("read-latest", "n1"), ...actions],
});

/** In the walk, n2 answers reads after 3 s. The timeout is 1 s. */
const SLOW_READS: AilingStore = {
  delays: ({ kind, node, phase }) =>
    kind === "read" && node === "n2" && phase === "run" ? 3000 : 0,
};

test.each([
  ["a wrong answer after the timeout fails the walk", true, 4000, "invalid"],
  ["a right one does not", false, 4000, "valid"],
  ["no answer is awaited beyond the walk", true, 1000, "valid"],
])("%s", async (_, isWrong, lastsMs, status) => {
  const { summary } = await runAilingStore({
    ...SLOW_READS,
    misses: ({ node, phase }) => isWrong && node === "n2" && phase === "run",
    trials: [walk(send("read-latest", "n2"), wait(lastsMs))],
  });
  expect(summary.split(":")[0], summary).toBe(status);
});

test("requests that are never answered do not use up the clients of their node", async () => {
  const round = [send("write-new", "n2", 2), wait(1000)];
  const { requests, summary } = await runAilingStore({
    fails: ({ node, phase }) => node === "n2" && phase === "run" && SILENCE,
    trials: [walk(...Array.from({ length: 10 }, () => round).flat())],
  });

  expect(requests.filter(({ node, phase }) => node === "n2" && phase === "run")).toHaveLength(20);
  expect(summary).toMatch(/^valid/);
});
