import { expect, test } from "vitest";
import {
  chooseNodes,
  describeAnswers,
  findOpenRole,
  listAnswers,
  type NodeAnswers,
} from "../../src/setup/init/node-roles.js";
import type { DatabaseDefinition } from "../../src/store/database/definition.js";
import type { ReachableCluster } from "../../src/store/database/reachable-cluster.js";
import { inspectCluster } from "../../src/store/database/smoke-test/check-definition.js";
import { VirtualTime } from "../nemesis/virtual-time.js";
import { type Reply, type Request, serveInMemory } from "../store/database/http-store.js";

const DEFINITION = { name: "db", http: { read: { path: "/{key}" }, write: { path: "/{key}" } } };

/** Runs the smoke test on nodes with these handlers. */
async function askNodes(
  handlers: readonly Parameters<typeof serveInMemory>[0][],
  definition: DatabaseDefinition,
) {
  const nodes = handlers.map((handle, i) => serveInMemory(handle, `n${i + 1}`));
  const time = new VirtualTime();
  const cluster: ReachableCluster = {
    nodes,
    time,
    system: { targets: [] },
    endpointOf: (node) => nodes.find(({ name }) => name === node)!,
    isResponding: async () => true,
    killNow: () => undefined,
    stop: async () => undefined,
  };
  const { signal } = new AbortController();
  const { survey } = await time.advanceUntil(
    inspectCluster(cluster, { definition, cwd: ".", keyPrefix: "kvtest", signal }),
  );
  return listAnswers(survey);
}

test("a backup that keeps a write to itself does not make the primary seem behind", async () => {
  const backup = new Map<string, string>();
  const primary = new Map<string, string>();
  const answers = await askNodes(
    [backup, primary].map((own) => ({ method, path, body }) => {
      if (method !== "GET") for (const data of [own, backup]) data.set(path, body);
      return own.has(path) ? [200, own.get(path)] : [404];
    }),
    { ...DEFINITION, writeNodes: ["n2"] },
  );
  expect(answers.map(({ write, read }) => [write.kind, read.kind])).toEqual([
    ["not asked", "ok"],
    ["ok", "ok"],
  ]);
});

test("a refusal is told from a failure by its status or its words", async () => {
  const replies: readonly Reply[] = [
    [421],
    [500, "not the leader"],
    [503, "no leader"],
    [500, "oops"],
  ];
  const data = new Map<string, string>();
  const serve = ({ method, path, body }: Request): Reply => {
    if (method !== "GET") data.set(path, body);
    return data.has(path) ? [200, data.get(path)] : [404];
  };
  const answers = await askNodes([serve, ...replies.map((reply) => () => reply)], DEFINITION);
  expect(answers.map(({ write }) => write.kind)).toEqual([
    "ok",
    "refused",
    "refused",
    "failed",
    "failed",
  ]);
  expect(answers[4]!.read).toEqual({ kind: "failed", text: "HTTP 500 oops" });
});

/** For each node, the first letters of its answers to a write and a read. */
function parseAnswers(letters: string): readonly NodeAnswers[] {
  const parse = (letter = "") => ({
    kind: (["ok", "refused", "failed", "no value"] as const).find((one) => one.startsWith(letter))!,
    text: "",
  });
  return letters
    .split(" ")
    .map((two, i) => ({ node: `n${i + 1}`, write: parse(two[0]), read: parse(two[1]) }));
}

test.each([
  ["oo oo oo", {}, 0],
  ["ro oo ro", { writeNodes: "leader" }, 0],
  ["rr oo rr", { clientNodes: "leader", writeNodes: "leader" }, 0],
  ["oo ff ff", { writeNodes: ["n1", "n2", "n3"] }, 2],
  ["oo fo fo", { writeNodes: ["n1", "n2", "n3"] }, 1],
  ["oo oo fo", { writeNodes: ["n1", "n2", "n3"] }, 1],
  ["oo rn rn", { writeNodes: "leader" }, 1],
  ["oo rr ff", { clientNodes: ["n1", "n3"], writeNodes: ["n1", "n3"] }, 2],
])("nodes that answer %s get %j, with %i findings", (letters, nodes, count) => {
  const answers = parseAnswers(letters);
  const chosen = chooseNodes(answers, {});
  expect(chosen).toEqual(nodes);
  expect(
    describeAnswers(answers, { name: "db", ...chosen }).filter((line) =>
      line.startsWith("FINDING"),
    ),
  ).toHaveLength(count);
});

test("failures that the user intends are no findings, and the expectation that they cost is named", () => {
  const answers = parseAnswers("oo ff ff");
  const lines = describeAnswers(answers, {
    name: "db",
    ...chooseNodes(answers, { clientNodes: "leader" }),
  }).join("\n");
  expect(lines).toMatch(/n2 +failed +failed\n[^]*\(converges\)/);
  expect(lines).not.toContain("FINDING");
});

test("only the user can say that followers whose writes fail need not take any", () => {
  const answers = parseAnswers("oo fo fo");
  expect(findOpenRole(answers, chooseNodes(answers, {}), {})?.problem).toMatchInlineSnapshot(
    `"writes fail at n2, n3"`,
  );
  const chosen = { writeNodes: "leader" } as const;
  expect(findOpenRole(answers, chooseNodes(answers, chosen), chosen)).toBeNull();
});
