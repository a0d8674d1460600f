import { copyFileSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { expect, test } from "vitest";
import { freshDir, listProcesses, program, repoRoot } from "./kvtest.js";

const REQUESTS = ["--write", "curl -X PUT localhost/kv/a -d b", "--read", "curl localhost/kv/a"];

/** Interrupts init once it has printed `phase`, and checks that it leaves no process and no stray file. */
async function interrupt(phase: string, start: string) {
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

  const ended = await init;
  expect(readdirSync(temporary).filter((name) => /smoke-test|failover/.test(name))).toEqual([]);
  await expect.poll(() => listProcesses(temporary)).toEqual([]);
  return { ended, project };
}

test("init writes no file if it is stopped before the requests work", async () => {
  const { project, ended } = await interrupt("starting n1", "tail -f store.mjs {data} {port}");
  expect(ended).toMatchObject({ exitCode: 254, stderr: expect.stringContaining("interrupted") });
  expect(readdirSync(project)).toEqual(["store.mjs"]);
});

test("init keeps its file if it is stopped while it measures the failover", async () => {
  const start = "node store.mjs {host} {port} {data} {name} {n1.host}:{n1.port}";
  const { project, ended } = await interrupt("measuring the failover", start);
  expect(ended).toMatchObject({ exitCode: 2, stdout: expect.stringContaining("not measured") });
  expect(readFileSync(join(project, "kvtest.config.yaml"), "utf8")).toContain("/kv/{key}");
});
