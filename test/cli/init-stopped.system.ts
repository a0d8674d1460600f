import { copyFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { expect, test } from "vitest";
import { freshDir, listProcesses, program, repoRoot } from "./kvtest.js";

const REQUESTS = ["--write", "curl -X PUT localhost/kv/a -d b", "--read", "curl localhost/kv/a"];

test.each([
  ["starting n1", "tail -f store.mjs {data} {port}"],
  ["measuring the failover", "node store.mjs {host} {port} {data} {name} {n1.host}:{n1.port}"],
])("init leaves no file and no process if it is stopped while %s", async (phase, start) => {
  const project = freshDir();
  const temporary = freshDir();
  copyFileSync(join(repoRoot, "src/docs/examples/store/store.mjs"), join(project, "store.mjs"));
  const init = execa("node", [program, "init", "--start", start, "--nodes", "2", ...REQUESTS], {
    cwd: project,
    env: { TMPDIR: temporary },
    reject: false,
  });
  let printed = "";
  init.stderr.on("data", (chunk) => (printed += String(chunk)));
  await expect.poll(() => printed).toContain(phase);
  await expect.poll(() => listProcesses(temporary)).not.toEqual([]);

  process.kill(init.pid!, "SIGINT");

  expect(await init).toMatchObject({
    exitCode: 254,
    stderr: expect.stringContaining("interrupted"),
  });
  expect(readdirSync(project)).toEqual(["store.mjs"]);
  expect(readdirSync(temporary).filter((name) => /smoke-test|failover/.test(name))).toEqual([]);
  await expect.poll(() => listProcesses(temporary)).toEqual([]);
});
