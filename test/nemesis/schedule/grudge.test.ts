import * as fc from "fast-check";
import { expect, test } from "vitest";
import { majorityOf } from "../../../checker/base/quorum.js";
import { draw } from "../../../checker/base/random.js";
import { createDraw, shuffle } from "../../../nemesis/schedule/draw.js";
import {
  aimAtTraffic,
  bridge,
  completeGrudge,
  DEFAULT_PATTERNS,
  drawGrudge,
  type Grudge,
  invertGrudge,
  isolate,
  listCutLinks,
  majoritiesRing,
  minorityOf,
  minorityThirdOf,
  NODES_MIN,
  PARTITION_PATTERNS,
} from "../../../nemesis/schedule/grudge.js";
import { CLIENTS } from "../../../nemesis/system.js";
import { chooseSeed, rounds } from "../../support/rounds.js";

const seed = chooseSeed("grudge laws");
const laws = { seed, numRuns: rounds(1000) };

const names = (n: number): string[] => Array.from({ length: n }, (_, i) => `n${i + 1}`);
const listHeardNodes = (grudge: Grudge, nodes: readonly string[], node: string): string[] =>
  nodes.filter((other) => !(grudge[node] ?? []).includes(other));
const isMutual = (grudge: Grudge): boolean =>
  listCutLinks(grudge).every(({ from, to }) => grudge[from]?.includes(to));
/** Draws a grudge and expects it to be resolved. */
function drawResolved(
  pattern: (typeof PARTITION_PATTERNS)[number],
  nodes: readonly string[],
  at: number,
): Grudge {
  const grudge = drawGrudge(pattern, nodes, createDraw(at, 0, "test"));
  if (grudge === "isolate-leader") throw new Error("unresolved");
  return grudge;
}

test("a draw depends on its seed, index and label alone, and is uniform over [0, 1)", () => {
  expect(draw(7, 3, "key")).toBe(draw(7, 3, "key"));
  const buckets = Array.from({ length: 10 }, () => 0);
  for (let i = 0; i < 20_000; i++) {
    buckets[Math.floor(draw(i % 100, Math.floor(i / 100), "x") * 10)]! += 1;
  }
  for (const count of buckets) expect(Math.abs(count - 2_000)).toBeLessThan(250);
  const near = new Set([
    draw(1, 0, "a"),
    draw(0, 1, "a"),
    draw(1, 0, "b"),
    draw(2 ** 32 + 1, 0, "a"),
    draw(-1, 0, "a"),
  ]);
  expect(near.size).toBe(5);
});

test("shuffling keeps every item and favours no order", () => {
  const orders = new Map<string, number>();
  for (let i = 0; i < 6_000; i++) {
    const order = shuffle(["a", "b", "c"], createDraw(i, 0, "t"), "s").join("");
    orders.set(order, (orders.get(order) ?? 0) + 1);
  }
  expect(orders.size).toBe(6);
  for (const count of orders.values()) expect(Math.abs(count - 1_000)).toBeLessThan(200);
});

test("nodes hear only their own component", () => {
  expect(completeGrudge([["n1", "n2"], ["n3"]])).toEqual({
    n1: ["n3"],
    n2: ["n3"],
    n3: ["n1", "n2"],
  });
  expect(isolate("n2", names(3))).toEqual({ n2: ["n1", "n3"], n1: ["n2"], n3: ["n2"] });
  expect(completeGrudge([names(3)])).toEqual({});
});

test("inverting converts the nodes that each node hears into a grudge", () => {
  expect(invertGrudge(names(3), { n1: ["n2"], n2: ["n1", "n3"] })).toEqual({
    n1: ["n3"],
    n3: ["n1", "n2"],
  });
  fc.assert(
    fc.property(fc.integer({ min: 1, max: 9 }), fc.integer(), (n, at) => {
      const nodes = names(n);
      const may = Object.fromEntries(
        nodes.map((r) => [r, nodes.filter((s) => draw(at, 0, `${r}${s}`) < 0.5)]),
      );
      const grudge = invertGrudge(nodes, may);
      const heard = nodes.map((node) => listHeardNodes(grudge, nodes, node));
      expect(heard).toEqual(nodes.map((r) => nodes.filter((s) => r === s || may[r]!.includes(s))));
    }),
    laws,
  );
});

test("every pattern cuts links between the given nodes, and never a node from itself", () => {
  fc.assert(
    fc.property(
      fc.constantFrom(...PARTITION_PATTERNS),
      fc.integer({ min: 0, max: 6 }),
      fc.integer(),
      (pattern, more, at) => {
        const nodes = names(NODES_MIN[pattern] + more);
        const grudge = drawGrudge(pattern, nodes, createDraw(at, 0, "test"));
        if (pattern === "leader") {
          expect(grudge).toBe("isolate-leader");
          return;
        }
        const links = listCutLinks(grudge as Grudge);
        expect(links.length).toBeGreaterThan(0);
        const ends = pattern === "clients" ? [...nodes, CLIENTS] : nodes;
        expect(
          links.filter(({ from, to }) => !ends.includes(from) || !ends.includes(to) || from === to),
        ).toEqual([]);
      },
    ),
    laws,
  );
});

test("one, halves, majority and minority split the nodes in two by their size", () => {
  const sizes = new Set<string>();
  fc.assert(
    fc.property(fc.integer({ min: 3, max: 9 }), fc.integer(), (n, at) => {
      const nodes = names(n);
      const splits = (["one", "halves", "majority", "minority"] as const).map((pattern) => {
        const grudge = drawResolved(pattern, nodes, at);
        const groups = new Set(nodes.map((node) => listHeardNodes(grudge, nodes, node).join()));
        const sides = [...groups].map((group) => group.split(",").length).sort((a, b) => a - b);
        return isMutual(grudge) ? sides : "not mutual";
      });
      const few = Number(splits[3]![0]);
      expect(few).toBeLessThanOrEqual(minorityOf(n));
      expect(splits).toEqual([
        [1, n - 1],
        [Math.floor(n / 2), Math.ceil(n / 2)],
        [minorityOf(n), majorityOf(n)],
        [few, n - few],
      ]);
      sizes.add(`${n}:${few}`);
    }),
    laws,
  );
  expect(sizes.size, "minorities of many sizes").toBeGreaterThan(10);
});

test("in a ring of majorities every node hears exactly a majority, and no two nodes the same one", () => {
  for (let n = 3; n <= 15; n++) {
    const nodes = names(n);
    for (let at = 0; at < 5; at++) {
      const grudge = drawResolved("majorities-ring", nodes, at);
      const views = nodes.map((node) => listHeardNodes(grudge, nodes, node));
      expect(
        views.filter((view, i) => view.length !== majorityOf(n) || !view.includes(nodes[i]!)),
      ).toEqual([]);
      expect(new Set(views.map((view) => view.join())).size).toBe(n);
      if (majorityOf(n) % 2 === 1) expect(isMutual(grudge)).toBe(true);
    }
  }
  expect(majoritiesRing(names(5))["n1"]).toEqual(["n3", "n4"]);
});

test("a bridge has one node that hears all others, and two sides that hear only it", () => {
  for (let n = 3; n <= 9; n++) {
    const nodes = names(n);
    const grudge = drawResolved("bridge", nodes, n);
    const middle = nodes.filter((node) => listHeardNodes(grudge, nodes, node).length === n);
    expect(middle).toHaveLength(1);
    expect(isMutual(grudge)).toBe(true);
    const sides = new Set(
      nodes
        .filter((node) => !middle.includes(node))
        .map((node) => listHeardNodes(grudge, nodes, node).join()),
    );
    expect(sides.size).toBe(2);
  }
  expect(bridge(names(5))).toEqual(
    completeGrudge([
      ["n1", "n2"],
      ["n4", "n5"],
    ]),
  );
});

test("one-way cuts one direction of one node, either incoming or outgoing", () => {
  const directions = { incoming: 0, outgoing: 0 };
  fc.assert(
    fc.property(fc.integer({ min: 3, max: 9 }), fc.integer(), (n, at) => {
      const grudge = drawResolved("one-way", names(n), at);
      const links = listCutLinks(grudge);
      expect(links).toHaveLength(n - 1);
      // One end is the same for all links, so none of them is the opposite direction of another.
      const [senders, receivers] = [
        new Set(links.map((l) => l.from)),
        new Set(links.map((l) => l.to)),
      ];
      expect([senders.size, receivers.size].toSorted((a, b) => a - b)).toEqual([1, n - 1]);
      directions[receivers.size === 1 ? "incoming" : "outgoing"] += 1;
    }),
    laws,
  );
  expect(Math.min(directions.incoming, directions.outgoing)).toBeGreaterThan(rounds(150));
});

test("a minority third is always less than a third", () => {
  expect([3, 4, 6, 7, 9, 10].map(minorityThirdOf)).toEqual([0, 1, 1, 2, 2, 3]);
  for (let n = 4; n <= 12; n++) {
    const third = drawResolved("minority-third", names(n), n);
    const sizes = [
      ...new Set(names(n).map((node) => listHeardNodes(third, names(n), node).length)),
    ].sort((a, b) => a - b);
    expect(sizes[0]).toBe(Math.ceil(n / 3) - 1);
    expect(3 * sizes[0]!).toBeLessThan(n);
  }
});

test("a cut of clients loses requests, answers or both, and does not affect links between nodes", () => {
  const seen = new Set<string>();
  for (let at = 0; at < 200; at++) {
    const grudge = drawResolved("clients", names(3), at);
    const links = listCutLinks(grudge);
    const [requests, answers] = [
      links.filter(({ from }) => from === CLIENTS),
      links.filter(({ to }) => to === CLIENTS),
    ];
    expect(requests.length + answers.length).toBe(links.length);
    if (requests.length > 0 && answers.length > 0) {
      expect(requests.map(({ to }) => to).sort()).toEqual(answers.map(({ from }) => from).sort());
    }
    seen.add(
      `${Math.sign(requests.length)}${Math.sign(answers.length)} ${Math.max(requests.length, answers.length)}`,
    );
  }
  expect(seen.size, [...seen].join()).toBe(6);
});

test("the default patterns cut nodes from each other", () => {
  expect(DEFAULT_PATTERNS).toEqual([
    "one",
    "halves",
    "majority",
    "minority",
    "majorities-ring",
    "bridge",
    "one-way",
    "leader",
  ]);
});

test("a partition between idle nodes is moved to a busy link and keeps its pattern", () => {
  const star = [
    { from: "n1", to: "n2" },
    { from: "n2", to: "n1" },
    { from: CLIENTS, to: "n3" },
  ];
  const idle = { n2: ["n3"], n3: ["n2"] };
  expect(aimAtTraffic(idle, star)).toEqual({ n2: ["n1"], n1: ["n2"] });
  expect(aimAtTraffic({ n1: ["n3"] }, star), "one direction").toEqual({ n2: ["n1"] });
  expect(aimAtTraffic({ n2: [CLIENTS] }, star), "clients stay clients").toEqual({ n3: [CLIENTS] });
  expect(aimAtTraffic({ n3: ["n1"], n1: ["n2"] }, star), "it already cuts a busy link").toEqual({
    n3: ["n1"],
    n1: ["n2"],
  });
  expect(aimAtTraffic(idle, []), "nothing is busy").toEqual(idle);
});

const sizes = (grudge: Grudge): number[] =>
  Object.values(grudge)
    .map((senders) => senders.length)
    .toSorted((a, b) => a - b);

test("every partition can be moved to the only link with traffic", () => {
  const cases = fc.tuple(
    fc.constantFrom(...DEFAULT_PATTERNS),
    fc.integer({ min: 3, max: 7 }),
    fc.nat(),
    fc.nat(),
    fc.nat(),
  );
  fc.assert(
    fc.property(cases, ([pattern, size, at, a, b]) => {
      const nodes = names(size);
      const from = nodes[a % size]!;
      const to = nodes.filter((node) => node !== from)[b % (size - 1)]!;
      const resolved = drawGrudge(pattern, nodes, createDraw(at, 0, "test"));
      fc.pre(resolved !== "isolate-leader");
      const aimed = aimAtTraffic(resolved, [{ from, to }]);
      expect(aimed[to]).toContain(from);
      expect(sizes(aimed)).toEqual(sizes(resolved));
    }),
    laws,
  );
});
