/** `runTest` in a program of an ordinary user. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, test } from "vitest";
import { runSweep, runTest, UsageError } from "../../src/index.js";
import type { FinishedRun } from "../../src/run/result.js";
import { freshDir, repoRoot } from "../cli/kvtest.js";
import { HAS_NAMESPACES, kvtestAsUser } from "../cli/ordinary-user.js";
import { missingFor } from "../store/database/installed.js";

const store = join(repoRoot, "test/store/database/fixture/loopback.mjs");
const DEFINITION = {
  name: "loopback",
  start: {
    command: "node",
    args: [store, "{host}", "{index}", "{port}", "{peers}"],
    peer: "{port}",
  },
  http: { read: { path: "/{key}" }, write: { path: "/{key}" } },
  edgeCases: [],
};

/** `fields`: of the test, as code. */
async function runAsUser(fields: string): Promise<Pick<FinishedRun, "config" | "warnings">> {
  const dir = freshDir();
  writeFileSync(join(dir, "db.yaml"), JSON.stringify(DEFINITION));
  writeFileSync(
    join(dir, "main.mjs"),
    `import { etcd, runTest } from ${JSON.stringify(pathToFileURL(join(repoRoot, "dist/src/index.js")))};
    const { config, warnings } = await runTest({ timeLimit: "1s", rate: 50, concurrency: 3, seed: 1, ${fields} });
    console.log(JSON.stringify({ config, warnings }));`,
  );
  const { exitCode, stdout, stderr } = await kvtestAsUser([], dir, { main: "main.mjs" });
  expect(exitCode, stdout + stderr).toBe(0);
  return JSON.parse(stdout) as FinishedRun;
}

test.skipIf(missingFor("etcd"))("etcd gets namespaces", async () => {
  expect((await runAsUser("database: etcd()")).config.network).toBe("namespaces");
});

test.runIf(HAS_NAMESPACES)("a definition in a file gets namespaces", async () => {
  expect((await runAsUser('database: "./db.yaml"')).config.network).toBe("namespaces");
});

test.runIf(HAS_NAMESPACES)("a test with functions says that it got none", async () => {
  const checkers = '[{ name: "mine", check: () => ({ status: "valid", because: "fine" }) }]';
  const { config, warnings } = await runAsUser(
    `database: "./db.yaml", nodes: 1, checkers: ${checkers}`,
  );
  expect([config.network, warnings.join("\n")]).toEqual([
    "proxies",
    expect.stringContaining("the test has functions"),
  ]);
});

test.runIf(HAS_NAMESPACES)(
  "a mistake that shows in the child process keeps its problems",
  async () => {
    const http = { ...DEFINITION.http, read: { path: "/{key}", value: "/nowhere" } };
    const error = await runTest(
      { database: { ...DEFINITION, http }, nodes: 1 },
      { out: freshDir() },
    ).catch((thrown) => thrown);
    expect(error).toBeInstanceOf(UsageError);
    expect(error.problems).toContainEqual(expect.stringContaining("http.read"));
  },
);

test("a sweep whose definition fits no setting ends with that mistake", async () => {
  const out = freshDir();
  const database = join(out, "db.yaml");
  const http = { ...DEFINITION.http, read: { path: "/{key}", value: "/nowhere" } };
  writeFileSync(database, JSON.stringify({ ...DEFINITION, http }));
  const sweep = runSweep({ database, nodes: 1, compare: { rate: [20, 50] } }, { out });
  await expect(sweep).rejects.toThrow(UsageError);
  await expect(sweep).rejects.toThrow("http.read");
});
