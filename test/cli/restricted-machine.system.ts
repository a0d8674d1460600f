/** Machines that limit or lack something: kvtest works there, or says what is missing and nothing else. */

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { expect, test } from "vitest";
import { freshDir, program } from "./kvtest.js";

const STORE = `
import { createServer } from "node:http";
import { text } from "node:stream/consumers";

const values = new Map();
createServer(async (request, response) => {
  const body = await text(request).catch(() => null);
  if (body === null) return;
  if (request.method === "PUT") values.set(request.url, body);
  response.writeHead(values.has(request.url) ? 200 : 404).end(values.get(request.url));
}).listen(Number(process.argv[2]));`;

/** Runs a correct store of one node, whose project has `tools` beside it, after a line of shell. */
async function runAfter(line: string, { tools = {}, flags = "--nemesis none" } = {}) {
  const dir = freshDir();
  const cwd = join(dir, "project");
  mkdirSync(cwd);
  mkdirSync(join(dir, "tools"));
  for (const [name, script] of Object.entries<string>(tools)) {
    writeFileSync(join(dir, "tools", name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  }

  const start = "server" in tools ? `${dir}/tools/server` : `${process.execPath} store.mjs $1`;
  const definition = {
    name: "store",
    start: { command: "sh", args: ["start.sh", "{port}"] },
    http: { read: { path: "/{key}" }, write: { path: "/{key}" } },
    edgeCases: [],
  };
  writeFileSync(join(cwd, "start.sh"), `exec ${start}\n`);
  writeFileSync(join(cwd, "store.mjs"), STORE);
  writeFileSync(join(cwd, "db.yaml"), JSON.stringify(definition));

  const run = `run --db db.yaml --nodes 1 --rate 50 --time-limit 1 --quiet ${flags}`;
  const words = ["-c", `${line}; exec "$@" ${run}`, "sh", process.execPath, program];
  return execa("sh", words, { cwd, reject: false, all: true });
}

test("requests over HTTP work under a limit of the address space", async () => {
  const { exitCode, all } = await runAfter("ulimit -v 8000000");
  expect(exitCode, all).toBe(0);
});

test("a strace that may start a program but not attach to one is refused, with its own words", async () => {
  const strace = 'case " $* " in *" -p "*) echo "attach: not permitted" >&2; exit 1 ;; esac';
  const { exitCode, all } = await runAfter('PATH="$PWD/../tools:$PATH"', {
    tools: { strace },
    flags: '--faults "at 0.2s disk n1 errors=fsync for 100ms"',
  });
  expect(all.replaceAll(/\s+/g, " ")).toContain("ptrace, which is denied (attach: not permitted)");
  expect(exitCode).toBe(254);
});

test("a program that has started and lacks a library is not said to be missing itself", async () => {
  const server =
    'echo "$0: error while loading shared libraries: libgone.so: No such file or directory" >&2; exit 127';
  const { all } = await runAfter("true", { tools: { server } });
  expect(all).toContain("lacks the library libgone.so");
  expect(all).not.toContain("its own /tmp");
});
