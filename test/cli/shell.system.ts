/** `kvtest cluster shell` with piped input, on a cluster of `kvtest cluster start`. */

import { rmSync } from "node:fs";
import { createInterface } from "node:readline";
import { afterAll, beforeAll, expect, test } from "vitest";
import { execa } from "execa";
import { freshDir, listProcesses, program } from "./kvtest.js";

// Shells look for clusters in the temporary directory, so a separate one hides other clusters.
const dir = freshDir();
const env = { TMPDIR: dir };
let stop: () => Promise<void>;

beforeAll(async () => {
  // Long enough for a reachable quorum on a busy machine.
  const timeout = ["--set", "quorum-timeout=2000"];
  const words = ["cluster", "start", "--nodes", "3", "--mode", "quorum", ...timeout, "--dir", `${dir}/cluster`];
  const nodes = execa(process.execPath, [program, ...words], { env, reject: false });
  stop = async () => {
    nodes.kill("SIGINT");
    await nodes;
  };
  for await (const line of createInterface({ input: nodes.stdout })) if (line.includes("Ctrl-C")) break;
});

afterAll(async () => {
  await stop();
  expect(listProcesses(dir)).toEqual([]);
  rmSync(dir, { recursive: true });
});

const shell = async (node: string, lines: readonly string[]) => {
  const ended = await execa(process.execPath, [program, "cluster", "shell", node, "--timeout", "20000"], {
    env,
    reject: false,
    input: lines.map((line) => `${line}\n`).join(""),
  });
  return { exitCode: ended.exitCode, lines: ended.stdout.split("\n"), stderr: ended.stderr };
};

test("the shell executes get, put, cas and del in order", async () => {
  const lines = ["put x 1", "get x", "cas x 1 2", "cas x 1 3", "get x", "del x", "get x"];
  expect(await shell("n1", lines)).toEqual({
    exitCode: 0,
    lines: ["ok", "1", "ok", "no: found 2", "2", "ok", "(nothing)"],
    stderr: "",
  });
});

test("the shell moves to another node when its node is killed, and a partition takes effect until heal", async () => {
  const { lines } = await shell("n2", [
    "put y 1",
    "kill n2",
    "get y",
    "partition n1 | n3",
    "get y",
    "heal",
    "get y",
    "start n2",
  ]);
  expect(lines).toEqual([
    "ok",
    "ok",
    "n2 does not answer: moved to n1",
    "1",
    "cut: n1 | n3 | n2",
    expect.stringMatching(/^no-quorum: 1 of 2 /),
    "ok",
    "1",
    "ok",
  ]);
});

test("a delay between nodes takes effect until heal", async () => {
  // The round trip is longer than the quorum timeout.
  const { lines } = await shell("n1", ["delay 1500", "put z 1", "heal", "put z 2"]);
  expect(lines).toEqual(["ok", "partial: stored at 1 of 2 replicas in time", "ok", "ok"]);
});

test("an invalid line is reported with its number, and later lines are not executed", async () => {
  const { exitCode, lines, stderr } = await shell("n1", ["put w 1", "", "gte w", "put w 2"]);
  expect({ exitCode, lines }).toEqual({ exitCode: 254, lines: ["ok"] });
  expect(stderr).toContain('line 3: "gte w"\n  gte: unknown command (expected one of get, ');
  expect((await shell("n1", ["get w"])).lines).toEqual(["1"]);
});

test("an unknown node and a missing cluster exit with 254", async () => {
  expect(await shell("n9", [])).toMatchObject({
    exitCode: 254,
    stderr: expect.stringContaining("no node n9 (expected one of"),
  });
  const nowhere = await execa(process.execPath, [program, "cluster", "shell"], {
    env: { TMPDIR: `${dir}/nowhere` },
    reject: false,
    input: "",
  });
  expect(nowhere).toMatchObject({
    exitCode: 254,
    stderr: expect.stringContaining("start one with kvtest cluster start"),
  });
});
