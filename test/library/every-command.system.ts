/**
 * Every kind of database works with every command. Each of them has a bug, which each command must
 * find.
 */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { runTest, type Test } from "../../src/index.js";
import "../../src/vitest.js";
import { freshDir, repoRoot } from "../cli/kvtest.js";
import { askKvtest } from "../cli/resident.js";

/** Acknowledges writes, and keeps only the first one of each key. */
const FORGETFUL_STORE = `
  const values = new Map();
  require("node:http").createServer(async (request, response) => {
    let body = "";
    for await (const chunk of request) body += chunk;
    if (request.method === "PUT" && !values.has(request.url)) values.set(request.url, body);
    response.end(values.get(request.url) ?? "null");
  }).listen(process.argv[3], process.argv[2]);`;

const program = freshDir();
writeFileSync(join(program, "store.cjs"), FORGETFUL_STORE);
writeFileSync(
  join(program, "node"),
  `#!/bin/sh\nexec node ${join(repoRoot, "test/store/maelstrom/nodes/echo.mjs")} --bug\n`,
  { mode: 0o755 },
);

const SHORT = { timeLimit: "1s", rate: 200, concurrency: 2, nodes: 2 } as const;
const TESTS: { readonly [name: string]: Test } = {
  "the reference store": {
    ...SHORT,
    database: "reference",
    simulate: true,
    writeQuorum: 0,
    readFrom: "any",
    replicationDelay: "200ms",
    expect: "linearizable",
  },
  "a definition": {
    ...SHORT,
    nodes: 1,
    database: {
      name: "forgetful",
      start: { command: "node", args: [join(program, "store.cjs"), "{host}", "{port}"] },
      http: { read: { path: "/{key}" }, write: { path: "/{key}" } },
      edgeCases: [],
    },
  },
  "Maelstrom nodes": { ...SHORT, database: `maelstrom:${join(program, "node")}`, workload: "echo" },
};

describe.each(Object.entries(TESTS))("%s", (_, value) => {
  const dir = freshDir();
  writeFileSync(join(dir, "test.mjs"), `export default ${JSON.stringify(value)};`);
  async function expectExit(line: string, code: number): Promise<void> {
    const { exitCode, stdout, stderr } = await askKvtest(line.split(" "), dir);
    expect(exitCode, stdout + stderr).toBe(code);
  }

  test("run and run --like", async () => {
    await expectExit("run --db test.mjs --out first", 1);
    const code = value.database === "reference" ? "" : " --db test.mjs";
    await expectExit(`run --like first/latest${code} --fail-fast`, 1);
  });
  test("ci", () => expectExit("ci test.mjs --fail-fast", 1));
  test("sweep", () =>
    expectExit("sweep --db test.mjs --rate 150,200 --nemesis none --for 0 --runs 1", 1));
  test("campaign", () =>
    expectExit("campaign --db test.mjs --runs 1 --nemesis none --fail-fast", 1));
  test("vitest", async () => expect(await runTest(value, { out: dir })).not.toBeValid());
});
