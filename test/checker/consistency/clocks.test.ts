import { expect, test } from "vitest";
import { Clocks, EMPTY } from "../../../checker/consistency/clocks.js";
import { groupBySession } from "../../../checker/consistency/sessions.js";
import { between, drawn, forAll } from "../../support/drawn.js";
import { rounds } from "../../support/rounds.js";
import { history, type Line } from "../staleness/histories.js";

const NODES_PER_SESSION = 3;

const createSessions = (count: number) =>
  groupBySession(
    history(
      Array.from({ length: count * NODES_PER_SESSION }, (_, i): Line => {
        const process = Math.floor(i / NODES_PER_SESSION);
        return { process, from: 2 * i, to: 2 * i + 1, f: "write", value: i };
      }),
    ),
  );

test("clocks that share their branches answer like plain sets of nodes", () => {
  const cases = drawn((draw, shorten) => {
    const sessionCount = shorten(between(draw, 1, 300));
    const nodeCount = sessionCount * NODES_PER_SESSION;
    const steps = Array.from({ length: shorten(60) }, (_, made) => ({
      node: between(draw, 0, nodeCount - 1),
      a: between(draw, 0, made),
      b: between(draw, 0, made),
    }));
    const listed = Array.from({ length: nodeCount }, (_, node) => node).filter(() => draw() < 0.5);
    return { sessionCount, steps, listed };
  });

  let visits = 0;
  forAll(cases, rounds(200), ({ sessionCount, steps, listed }) => {
    const sessions = createSessions(sessionCount);
    const clocks = new Clocks(sessions, { steps: 0, stepsMax: Infinity });
    const made = [{ clock: EMPTY, set: new Set<number>() }];

    for (const { node, a, b } of steps) {
      const first = made[a]!;
      const second = made[b]!;
      const clock = clocks.including(clocks.merge(first.clock, second.clock), node);
      const set = new Set([...first.set, ...second.set]);
      for (let own = sessions.start[sessions.session[node]!]!; own <= node; own++) set.add(own);
      made.push({ clock, set });

      const contained = [...sessions.session.keys()].filter((one) => clocks.contains(clock, one));
      expect(new Set(contained)).toEqual(set);
      expect(clocks.covers(first.clock, second.clock)).toBe(
        [...second.set].every((one) => first.set.has(one)),
      );

      const visited: number[] = [];
      const difference = { past: clock, known: second.clock };
      clocks.visitLast(Int32Array.from(listed), difference, (one) => void visited.push(one));
      const lastBySession = new Map(
        listed.filter((one) => set.has(one)).map((one) => [sessions.session[one], one]),
      );
      expect(visited.reverse()).toEqual(
        [...lastBySession.values()].filter((one) => !second.set.has(one)),
      );
      visits += visited.length;
    }
  });
  expect(visits).toBeGreaterThan(rounds(200));
});

test("a node in the past of a visited one is left out, and any other is not", () => {
  const sessions = createSessions(1000);
  const clocks = new Clocks(sessions, { steps: 0, stepsMax: Infinity });
  const nodes = Int32Array.from(sessions.session.keys());

  // One session stands outside of the chain.
  const lonely = sessions.start[500]!;
  let past = EMPTY;
  const pasts = nodes.map((node) => {
    if (sessions.session[node] === sessions.session[lonely]) return clocks.including(EMPTY, node);
    past = clocks.including(past, node);
    return past;
  });

  const visited: number[] = [];
  const difference = { past: clocks.including(past, lonely), known: EMPTY };
  clocks.visitLatest(
    nodes,
    difference,
    (node) => pasts[node]!,
    (node) => void visited.push(node),
  );
  expect(visited).toEqual([nodes.length - 1, lonely]);
});
