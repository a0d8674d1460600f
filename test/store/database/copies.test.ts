import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { createPlan } from "../../../src/config/choose-plan.js";
import { loadDatabase } from "../../../src/config/load.js";
import { withOptions } from "../../../src/config/options.js";
import { requireResolved } from "../../../src/config/resolve-test.js";
import type { StartContext } from "../../../src/core/database.js";
import { SILENT_OBSERVER } from "../../../src/core/observer.js";
import { run } from "../../../src/run/run.js";
import { formatOwnSuite } from "../../../src/setup/init/files.js";
import { learnReplies } from "../../../src/setup/init/learn.js";
import {
  connectClients,
  type DefinedDatabase,
} from "../../../src/store/database/create-database.js";
import type { DatabaseDefinition } from "../../../src/store/database/definition.js";
import type { ReachableCluster } from "../../../src/store/database/reachable-cluster.js";
import { inspectCluster } from "../../../src/store/database/smoke-test/check-definition.js";
import { freshDir, kvtestHere } from "../../cli/kvtest.js";
import { VirtualTime } from "../../nemesis/virtual-time.js";
import { longTest } from "../../support/long-tests.js";
import { serveInMemory } from "./http-store.js";

/**
 * After how many milliseconds a node has a write. `place` is the node's distance from the owner of
 * the key on a ring of three, and `version` counts the writes of the key from 0.
 */
type Delay = (copy: { node: string; place: number; version: number }) => number;

const NEVER = Infinity;
const TWO_COPIES: Delay = ({ place }) => [0, 50, NEVER][place]!;
const ONE_COPY: Delay = ({ place }) => (place === 0 ? 0 : NEVER);
const EMPTY_N3: Delay = ({ node }) => (node === "n3" ? NEVER : 0);

const BY_KEY = { path: "/kv/{key}" };
const http = { read: BY_KEY, write: BY_KEY, dump: { path: "/all" } };
const { signal } = new AbortController();

/** Reads always return the latest write, so only the dumps show what is wrong. */
function startStore(delay: Delay) {
  const time = new VirtualTime();
  const writes = new Map<string, { value: string; atMs: number }[]>();
  const listHeld = (node: string, index: number) =>
    [...writes].map(([key, versions]) => {
      const place = Buffer.from(key).reduce((sum, byte) => sum + byte, index) % 3;
      const held = versions.findLast(
        ({ atMs }, version) => atMs + delay({ node, place, version }) <= time.nowMs(),
      );
      return [key, held?.value];
    });

  const nodes = ["n1", "n2", "n3"].map((node, index) =>
    serveInMemory(({ method, path, body }) => {
      if (path === "/all") return [200, Object.fromEntries(listHeld(node, index))];
      const key = decodeURIComponent(path.slice("/kv/".length));
      const versions = writes.get(key) ?? [];
      if (method === "GET") return writes.has(key) ? [200, versions.at(-1)!.value] : [404];
      writes.set(key, [...versions, { value: body, atMs: time.nowMs() }]);
      return [200];
    }, node),
  );
  return {
    nodes,
    time,
    system: { targets: nodes.map(({ name }) => ({ name, state: async () => "running" as const })) },
    endpointOf: (node) => nodes.find(({ name }) => name === node)!,
    isResponding: async () => true,
    drive: (work) => time.advanceUntil(work),
    killNow: () => undefined,
    stop: async () => undefined,
  } satisfies ReachableCluster;
}

/** A whole run in virtual time. */
async function runStore(delay: Delay, fields: Partial<DatabaseDefinition> = {}) {
  const out = freshDir();
  const attach = { endpoints: ["n1:80", "n2:80", "n3:80"] };
  const loaded = await loadDatabase({ name: "ring", attach, http, ...fields }, out);
  if (!loaded.ok) throw new Error(loaded.problems.join("\n"));

  const resolved = requireResolved(
    withOptions(loaded.value, { timeLimit: "1", recoveryTimeout: "5", rate: "100", seed: "1" }),
  );
  const database = resolved.database as DefinedDatabase;
  const cluster = startStore(delay);
  const start = (context: StartContext) =>
    cluster.drive(connectClients(cluster, database.chosen, context));
  return run(
    { ...resolved, plan: createPlan(resolved), database: { ...database, start } },
    { out, allowUntested: false, command: "kvtest run", signal, observer: SILENT_OBSERVER },
  );
}

longTest(
  "a store with two copies of each key is valid, and gets unusual keys and values",
  async () => {
    const { verdict, dir } = await runStore(TWO_COPIES, { copies: 2 });
    expect(verdict.status).toBe("valid");
    expect(readFileSync(join(dir, "history.jsonl"), "utf8")).not.toContain(
      "the dump does not show",
    );
  },
);

test.each<[string, Partial<DatabaseDefinition>, RegExp]>([
  ["no number", {}, /each key on 2 nodes of 3[^]*use copies: 2\n/],
  ["no copy", { copies: 0 }, /copies: /],
  ["more copies than nodes", { copies: 4 }, /copies: "4" \(expected at most 3/],
  ["no dump", { copies: 2, http: { read: BY_KEY, write: BY_KEY } }, /copies requires a dump/],
])("a definition of that store with %s is refused", async (_, fields, says) => {
  await expect(runStore(TWO_COPIES, fields)).rejects.toThrow(says);
});

longTest.each<[string, Delay, Partial<DatabaseDefinition>, RegExp]>([
  ["too few copies", ONE_COPY, { copies: 2 }, /k\d+ has 1 of 2 copies [^:]*: n\d has \d+\./],
  [
    "holders that differ",
    (copy) => (copy.version === 0 ? TWO_COPIES(copy) : ONE_COPY(copy)),
    { copies: 2 },
    /disagree on key k\d+ [^:]*: n\d has \d+; n\d has \d+\./,
  ],
  ["a node that gets nothing", EMPTY_N3, {}, /n3 has nothing/],
  ["two copies in place of all", TWO_COPIES, { copies: "all" }, /n\d has nothing/],
])("a store with %s is invalid", async (_, delay, fields, says) => {
  const { verdict, dir } = await runStore(delay, fields);
  expect(verdict.status).toBe("invalid");
  const { stdout } = await kvtestHere(["check", dir]);
  expect(stdout.replaceAll(/\s+/g, " ")).toMatch(says);
});

test.each<[string, string | undefined, Delay]>([
  ["one copy", "1", ONE_COPY],
  ["two copies", "2", TWO_COPIES],
  ["a slow second copy", "2", ({ place }) => [0, 12_000, NEVER][place]!],
  ["a slow third copy", undefined, ({ place }) => [0, 0, 12_000][place]!],
  ["a node that gets nothing", undefined, EMPTY_N3],
  [
    "a node that has only its own keys",
    undefined,
    (copy) => (copy.node === "n3" ? ONE_COPY(copy) : TWO_COPIES(copy)),
  ],
])("for a store with %s, the copies that init writes are %s", async (_, copies, delay) => {
  const cluster = startStore(delay);
  let count = 0;
  const smokeTest = (definition: DatabaseDefinition) =>
    cluster.drive(
      inspectCluster(cluster, { definition, cwd: ".", keyPrefix: `kvtest${count++}`, signal }),
    );
  const { learned } = await learnReplies(smokeTest, { name: "ring", http }, { http });
  const suite = formatOwnSuite({ name: "ring", ...learned }, { nodes: 3, slowestMs: 0 });
  expect(/^ {2}copies: (.*)/m.exec(suite)?.[1]).toBe(copies);
});

test("the smoke test does not wait for copies that a node with all keys has failed to pass on", async () => {
  // n1 has every key. The copies of some keys reach n2, and those of others reach no node.
  const isCopied = (node: string, place: number) => node === "n2" && place > 0;
  const cluster = startStore(({ node, place }) =>
    node === "n1" || isCopied(node, place) ? 0 : NEVER,
  );
  const definition = { name: "leader", http, readyWithin: "45s" } as const;
  const { mistake } = await cluster.drive(
    inspectCluster(cluster, { definition, cwd: ".", keyPrefix: "kvtest", signal }),
  );
  expect(mistake).toBeNull();
  expect(cluster.time.nowMs()).toBeLessThan(10_000);
});
