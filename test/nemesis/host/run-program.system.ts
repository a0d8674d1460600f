import { expect, test } from "vitest";
import { describeEnd, runSystemTool, runWithin } from "../../../nemesis/host/run-program.js";
import { killGroup } from "../../../nemesis/host/signal.js";

test("a tool gets its input, and a failure quotes what it has printed", async () => {
  expect(await runSystemTool("cat", [], "a\n")).toBe("a\n");
  await expect(runSystemTool("sh", ["-c", "echo no >&2; exit 1"])).rejects.toThrow("exit 1: no");
});

test.each([
  [["sh", "-c", "exit 3", "secret"], "exit code 3"],
  [["sh", "-c", "kill -KILL $$", "secret"], "SIGKILL"],
  [["/no-such-tool", "secret"], "spawn /no-such-tool ENOENT"],
])("the end of %j is described without its arguments", async (words, text) => {
  expect(describeEnd(await runWithin(60_000, words))).toBe(text);
});

test("a command ends at its timeout, even if a daemon keeps its output open", async () => {
  const { exitCode, stdout } = await runWithin(1000, ["sh", "-c", "setsid sleep 900 & echo $!"]);
  killGroup({ pid: Number.parseInt(stdout, 10) || undefined });
  expect(exitCode).toBe(0);
});

test("running a command installs no handlers of signals", async () => {
  const before = process.listenerCount("SIGINT");
  const running = runWithin(60_000, ["true"]);
  expect(process.listenerCount("SIGINT")).toBe(before);
  await running;
});
