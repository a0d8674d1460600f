/** The status of a node, from its request in a definition to the shell and the pages. */

import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { freshDir, kvtest } from "../../cli/kvtest.js";

/** It forgets everything at a restart, and logs nothing. */
const STORE = `import { createServer } from "node:http";
import { text } from "node:stream/consumers";
const data = new Map();
createServer(async (request, response) => {
  const body = await text(request).catch(() => "");
  if (request.url === "/status") return response.end(JSON.stringify({ pid: process.pid, keys: data.size }));
  if (request.method === "PUT") data.set(request.url, body);
  response.writeHead(data.has(request.url) ? 200 : 404).end(data.get(request.url));
}).listen(process.argv[3], process.argv[2]);`;

function createProject(status: string): string {
  const dir = freshDir();
  writeFileSync(join(dir, "store.mjs"), STORE);
  writeFileSync(
    join(dir, "kvtest.config.yaml"),
    `database:
  name: store
  start: { command: node, args: [store.mjs, "{host}", "{port}"] }
  http: { read: { path: "/kv/{key}" }, write: { path: "/kv/{key}" } }
  edgeCases: []
  status: ${status}
run: { nodes: 1, rate: 50 }
`,
  );
  return dir;
}

const hasStatus = (run: string): boolean =>
  readFileSync(join(run, "history.jsonl"), "utf8").includes('"f":"status"');

test("a run asks for no status, but its reruns and its shell do, and show what has changed", async () => {
  const dir = createProject("{ path: /status }");
  const faults = ["--faults", "at 500ms kill n1 for 100ms", "--time-limit", "1"];
  expect((await kvtest(["run", ...faults], dir)).exitCode).toBe(1);
  expect(hasStatus(join(dir, "runs/latest"))).toBe(false);

  const [run] = readdirSync(join(dir, "runs")).filter((name) => /^\d/.test(name));
  const like = ["--db", "kvtest.config.yaml", "--like", `runs/${run}`];
  const shell = await kvtest(["shell", ...like, "--step"], dir, "nodes\nstep\ncontinue\nquit\n");
  expect(shell.stdout).toMatch(/n1 +up .*\n +status +pid: \d+, keys: \d+/);
  expect(shell.stdout).toMatch(/status of n1: pid: \d+/);

  await kvtest(["run", ...like, "--fail-fast"], dir);
  const reruns = join(
    dir,
    "runs",
    readdirSync(join(dir, "runs")).find((name) => name.endsWith("-reruns"))!,
  );
  const failed = readdirSync(reruns)
    .map((name) => join(reruns, name))
    .find((rerun) => existsSync(join(rerun, "bug-report-lost-writes.md")))!;
  expect(readFileSync(join(failed, "bug-report-lost-writes.md"), "utf8")).toMatch(
    /said about themselves[^]*n1 .*keys: \d+/,
  );
  expect(readFileSync(join(failed, "report.html"), "utf8")).toContain("<b>status</b>");
});

test("doctor shows a status that a line of shell prints, and refuses a request that no node answers", async () => {
  const printed = await kvtest(
    ["doctor"],
    createProject(`"printf 'a: 1\\\\nb: 2\\\\nc: 3\\\\nd: {name}'"`),
  );
  expect(printed.stdout).toContain("status of n1: a: 1, b: 2, c: 3, d: n1");

  const wrong = await kvtest(["doctor"], createProject("{ path: /state }"));
  expect(wrong.exitCode).toBe(254);
  expect(wrong.stderr).toMatch(/no node answers the request status:\n.*GET \/state: 404/);
});

test.each([
  ["etcd", /status +leads: true, raftTerm: \d+, raftIndex: \d+/],
  ["redis", /status +role: master, master_repl_offset: \d+/],
  ["nats", /status +leader: n\d, current: /],
])("the shell shows the status of the nodes of %s", async (db, status) => {
  expect((await kvtest(["shell", "--db", db], freshDir(), "nodes\n")).stdout).toMatch(status);
});
