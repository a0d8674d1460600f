/** Gives every long command something that never ends, and listens to what it prints meanwhile. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { split } from "shlex";
import { expect, test } from "vitest";
import { findExecutable } from "../../nemesis/host/run-program.js";
import { freshDir, kvtest, program } from "./kvtest.js";
import { createQuirkyProject } from "./suite-project.js";

const SILENCE_MAX_MS = 10_000;

const FILES = {
  // The node of this store never gets ready.
  "kvtest.config.yaml": `
database:
  name: asleep
  start: { command: sleep, args: ["600", "{port}"] }
  readyWithin: 50s
  http: { read: { path: "/{key}" }, write: { path: "/{key}" } }
run: { nodes: 1 }`,
  // This blocks the main thread as a hard history does, but uses no processor.
  "blocks.mjs":
    "export default () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);",
  // The nodes of the reference store never get ready either.
  "delays-nodes.cjs": `if (process.argv[1]?.endsWith("server/main.js")) {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
}`,
  // This node of Maelstrom answers only its first message.
  "deaf.cjs": `#!/usr/bin/env node
require("readline").createInterface(process.stdin).once("line", (line) => {
  const { src, dest, body } = JSON.parse(line);
  console.log(JSON.stringify({ src: dest, dest: src, body: { type: "init_ok", in_reply_to: body.msg_id } }));
});`,
  "history.jsonl": '{"client":0,"op":"write","key":"x","value":3,"start":10,"end":25}\n',
};

function createProject(): string {
  const dir = freshDir();
  for (const [name, text] of Object.entries(FILES)) {
    writeFileSync(join(dir, name), text, { mode: 0o755 });
  }
  return dir;
}

/** Runs a command until it has printed the status twice. Silences count from its first output. */
async function listen(line: string, status: RegExp, cwd = createProject(), env = {}) {
  const running = execa(process.execPath, [program, ...split(line)], {
    cwd,
    env: { ...env, TMPDIR: freshDir() },
    all: true,
    reject: false,
    timeout: 120_000,
  });

  const lines: string[] = [];
  const times: number[] = [];
  const countStatuses = (): number => lines.filter((text) => status.test(text)).length;
  for await (const text of running.iterable({ from: "all" })) {
    lines.push(text);
    if (countStatuses() <= 2) times.push(performance.now());
    if (countStatuses() !== 2 || !status.test(text)) continue;

    // The second signal ends kvtest without waiting for the store.
    process.kill(running.pid!, "SIGINT");
    process.kill(running.pid!, "SIGTERM");
  }
  await running;

  const silenceMs = Math.max(...times.slice(1).map((time, i) => time - times[i]!));
  return { output: lines.join("\n"), statuses: countStatuses(), silenceMs };
}

const REQUESTS = '--write "curl -X PUT localhost/kv/a -d b" --read "curl localhost/kv/a"';
const WAIT = /^ +\d+ s {2}.*waiting for the nodes to be ready \(timeout 50[.0]*\ss\)$/;

test.concurrent.each([
  [`init --start "sleep 600 {port}" --nodes 1 --in-memory --set readyWithin=50s ${REQUESTS}`, WAIT],
  ["doctor", WAIT],
  ["run", WAIT],
  ["ci --jobs 1", WAIT],
  ["sweep --rate 10,20 --runs 1", /rate=10 \(1 of 2\) · waiting for the nodes to be ready/],
  ["campaign --for 10m --jobs 1", WAIT],
  ["maelstrom test -w echo --bin deaf.cjs --node-count 1 --time-limit 600", /^ +\d+ s {2}running/],
  ["check history.jsonl --map blocks.mjs", /checking the history/],
  ["convert history.jsonl history.edn --map blocks.mjs", /converting the history/],
  ["report - --out page.html", /checking and drawing/],
])("kvtest %s is never silent for ten seconds", async (line, status) => {
  expectProgress(await listen(line, status));
});

test.concurrent("kvtest demo is never silent for ten seconds", async () => {
  const dir = createProject();
  const env = { NODE_OPTIONS: `--require "${join(dir, "delays-nodes.cjs")}"` };
  expectProgress(await listen("demo eventual", /running the demonstration/, dir, env));
});

test("kvtest run --like is never silent for ten seconds", async () => {
  const dir = createQuirkyProject("ignores-updates", { fields: "readyWithin: 50s" });
  const failed = await kvtest(split("run --nemesis none --time-limit 10m --fail-fast"), dir);
  expect(failed.exitCode, failed.stderr).toBe(1);

  writeFileSync(join(dir, "store.cjs"), "setTimeout(() => {}, 600_000);");
  expectProgress(await listen("run --db kvtest.config.yaml --like runs/latest", WAIT, dir));
});

function expectProgress({ output, statuses, silenceMs }: Awaited<ReturnType<typeof listen>>): void {
  expect(statuses, output).toBeGreaterThanOrEqual(2);
  expect(silenceMs, output).toBeLessThan(SILENCE_MAX_MS);
  expect(output).not.toContain("\u001B[2K");
}

test.runIf(process.platform === "linux" && findExecutable("script") !== null)(
  "in a terminal the status fits one line, which is erased before the result",
  async () => {
    const cwd = createProject();
    const input = "until [ -e go ]; do sleep 0.1; done; cat history.jsonl";
    const line = `stty cols 24; (${input}) | ${process.execPath} ${program} check - --allow-untested`;
    const running = execa("script", ["-qec", line, "/dev/null"], { cwd, env: { NO_COLOR: "1" } });
    let output = "";
    running.stdout.on("data", (chunk) => (output += String(chunk)));
    try {
      await expect.poll(() => output).toContain("checking");
    } finally {
      writeFileSync(join(cwd, "go"), "");
    }

    const parts = (await running).stdout.split("\r\u001B[2K");
    expect(parts[1]).toMatch(/^[ \d]{4} s {2}checking…istory$/);
    expect(parts.find((part) => part.includes("VALID"))).toMatch(/^VALID/);
    expect(parts.at(-1)).not.toContain("checking…");
  },
);
