import { expect, test } from "vitest";
import { learnReplies } from "../../src/setup/init/learn.js";
import type { DatabaseDefinition } from "../../src/store/database/definition.js";
import type { ReachableCluster } from "../../src/store/database/reachable-cluster.js";
import { inspectCluster } from "../../src/store/database/smoke-test/check-definition.js";
import { VirtualTime } from "../nemesis/virtual-time.js";
import { type Reply, type Request, serveInMemory } from "../store/database/http-store.js";

interface Store {
  /** The reply to a read of a key with these versions, the oldest first. */
  readonly answer: (values: readonly string[], context: readonly number[]) => Reply;
  /** Whether a write replaces only the versions in its context, and not all that its node has. */
  readonly needsContext?: boolean;
  /** Finds the context of a write, as JSON. Default: in the member `seen` of its body. */
  readonly findContext?: (request: Request) => string | null | undefined;
  /** Whether it refuses writes during a cut. A write then never replaces what the other node has written. */
  readonly needsQuorum?: boolean;
}

/** Runs `init` on two nodes. A version that was written during a cut reaches the other node after it. */
async function learn({ answer, findContext, needsContext = false, needsQuorum = false }: Store) {
  const time = new VirtualTime();
  const cuts = new Set<string>();
  let versions: { id: number; path: string; value: string; node: string }[] = [];
  let count = 0;
  const nodes = ["n1", "n2"].map((node) =>
    serveInMemory((request) => {
      const { method, body } = request;
      const path = request.path.split("?")[0]!;
      const held = versions.filter(
        (one) => one.path === path && (cuts.size === 0 || one.node === node),
      );
      if (method === "GET") {
        const ids = held.map(({ id }) => id);
        const values = held.map(({ value }) => value);
        return held.length === 0 ? [404] : answer(values, ids);
      }

      if (needsQuorum && cuts.size > 0) return [503];
      const { value, seen: inBody = [] } = JSON.parse(body) as { value: string; seen?: number[] };
      const seen = findContext ? (JSON.parse(findContext(request) ?? "[]") as number[]) : inBody;
      const replaced = held
        .filter(({ id }) => !needsContext || seen.includes(id))
        .filter((one) => !needsQuorum || one.node === node);
      versions = [
        ...versions.filter((one) => !replaced.includes(one)),
        { id: count++, path, value, node },
      ];
      return [200];
    }, node),
  );
  const network = {
    cut: async (from: string, to: string) => void cuts.add(from + to),
    heal: async (from: string, to: string) => void cuts.delete(from + to),
    counters: async () => [],
  };
  const cluster: ReachableCluster = {
    nodes,
    time,
    system: { targets: [], network },
    endpointOf: (node) => nodes.find(({ name }) => name === node)!,
    isResponding: async () => true,
    killNow: () => undefined,
    stop: async () => undefined,
  };

  const { signal } = new AbortController();
  const smokeTest = (definition: DatabaseDefinition) =>
    inspectCluster(cluster, { definition, cwd: ".", keyPrefix: `kvtest${count++}`, signal });
  const http = { read: { path: "/{key}" }, write: { path: "/{key}", body: '{"value":"{value}"}' } };
  const lesson = await time.advanceUntil(
    learnReplies(smokeTest, { name: "carts", http }, { http }),
  );
  expect([cuts.size, lesson.open]).toEqual([0, null]);
  return { ...lesson.learned.http!, facts: lesson.facts.join("\n") };
}

const orSingle =
  (several: Store["answer"]): Store["answer"] =>
  (values, context) =>
    values.length === 1 ? [200, { value: values[0] }] : several(values, context);

test.each<[string, Store["answer"], string | undefined]>([
  ["always in a list", (values) => [200, { all: values.map((v) => ({ v })) }], "/all/*/v"],
  ["as a bare list", (values) => [200, values], "/*"],
  ["with status 300", orSingle((values) => [300, { values }]), "/values/*"],
  ["with status 409", orSingle((values) => [409, { error: "conflict", values }]), "/values/*"],
  ["in the place of the value", orSingle((value) => [200, { value }]), "/value/*"],
  ["beside a winner", orSingle(([value, ...more]) => [200, { value, more }]), "/more/*"],
  ["never", (values) => [200, { value: values.at(-1), nodes: [1, 2] }], undefined],
  ["never, beside a version number", (values) => [200, [values.at(-1), 7]], undefined],
])("init finds the siblings of a store that returns them %s", async (_, answer, siblings) => {
  const { read } = await learn({ answer });
  expect([read.siblings, read.context]).toEqual([siblings, undefined]);
});

test("init finds siblings that come only from writes at the same time, and takes no history for them", async () => {
  const conflicts = orSingle((values) => [409, { values }]);
  const { read, facts } = await learn({ answer: conflicts, needsQuorum: true });
  expect(read.siblings).toBe("/values/*");
  expect(facts).toContain("at the same time");

  const history: Store["answer"] = (values) => [
    200,
    { value: values.at(-1), earlier: values.slice(0, -1) },
  ];
  const ordered = await learn({ answer: history, needsQuorum: true, needsContext: true });
  expect(ordered.read.siblings).toBeUndefined();
});

test("init finds the context with which a write replaces the siblings", async () => {
  const answer: Store["answer"] = (values, seen) => [200, { node: "n1", values, seen }];
  const { read, write } = await learn({ answer, needsContext: true });
  expect([read.siblings, read.context, write.body]).toEqual([
    "/values/*",
    "/seen",
    '{"value":"{value}","seen":{context}}',
  ]);
});

test("init finds a context that travels in a header", async () => {
  const { read, write } = await learn({
    answer: (values, seen) => [
      200,
      { values },
      { "X-Node": "n1", "X-Clock": JSON.stringify(seen) },
    ],
    findContext: ({ headers }) => headers["x-clock"]?.toString(),
    needsContext: true,
  });
  expect([read.context, write.headers]).toEqual(["x-clock", { "x-clock": "{context}" }]);
});

test("init finds a context that a write takes as a parameter", async () => {
  const { read, write } = await learn({
    answer: (values, seen) => [200, { node: "n1", values, seen }],
    findContext: ({ path }) => new URLSearchParams(path.split("?")[1]).get("seen"),
    needsContext: true,
  });
  expect([read.context, write.path]).toEqual(["/seen", "/{key}?seen={context}"]);
});

test("init says so if siblings pile up, and it finds no context", async () => {
  const answer: Store["answer"] = (values, clock) => [200, { values, clock }];
  const { read, facts } = await learn({ answer, needsContext: true });
  expect(read.context).toBeUndefined();
  expect(facts).toContain("leaves the earlier version beside it, also with clock");
});

test("init says so if it cannot read the siblings", async () => {
  const { read, facts } = await learn({ answer: orSingle(() => [300, "Siblings:\n4v5x\n6zY2"]) });
  expect(read.siblings).toBeUndefined();
  expect(facts).toContain("several versions, and kvtest cannot find their values");
});
