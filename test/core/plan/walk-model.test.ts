/** The actions of generated walks, held against a plain model of what their steps say. */

import * as fc from "fast-check";
import { beforeAll, expect, test } from "vitest";
import type { Fault } from "../../../nemesis/fault.js";
import { createCast, REVERT_ALL } from "../../../src/core/plan/cast.js";
import { drawWalk, listMixes, MIXES, type Mix } from "../../../src/core/plan/mixes.js";
import { repeatWalk } from "../../../src/core/plan/repeat-walk.js";
import { buildWalk, findStep } from "../../../src/core/plan/walk.js";
import { formatWalk, parseWalk } from "../../../src/core/plan/walk-text.js";
import { createNumbering } from "../../../src/core/plan/written-plan.js";
import type { ResolvedTest } from "../../../src/core/resolved-test.js";
import { listEffects, listFaults, type Trial } from "../../../src/core/trial.js";
import type { WalkStep } from "../../../src/core/walk.js";
import { parseTrials } from "../../../src/result/directory/config-file.js";
import { rounds } from "../../support/rounds.js";
import { planStore } from "./plan-store.js";

let tests: readonly ResolvedTest[];
beforeAll(async () => {
  const definitions = [
    {},
    { failover: "never" },
    { actions: { compact: "true" } },
    { actions: { replace: { do: { path: "/", to: "any" }, undo: "true" } }, repair: "1s" },
    { survives: ["power-failure"] },
    { survives: ["power-failure", "disk-errors", "file-damage"] },
  ];
  tests = await Promise.all(
    [1, 2, 3, 4, 5].flatMap((nodes) =>
      definitions.map((definition) => planStore(definition, { nodes, trials: "all" })),
    ),
  );
});

/** Checks drawn walks of all mixes, on clusters of all sizes. */
function forAllWalks(check: (walk: Trial, resolved: ResolvedTest) => void): void {
  const seen = new Set<string>();
  const property = fc.property(fc.nat(), fc.nat(), fc.boolean(), (index, number, isAimed) => {
    const resolved = tests[index % tests.length]!;
    for (const { name: mix, hasShortWalk } of listMixes(resolved)) {
      seen.add(mix);
      const cast = createCast(resolved, { leader: null });
      const isShort = isAimed && hasShortWalk && number % 2 === 1;
      check(drawWalk(resolved, cast, { mix, number, isAimed, isShort }), resolved);
    }
  });
  const examples = tests.map((_, i): [number, number, boolean] => [i, i, false]);
  fc.assert(property, { numRuns: tests.length + rounds(400), examples });

  // The faults of disks need a program that this machine may lack.
  const ofDisks = ["disk", "power", "errors", "damage"];
  expect([...seen]).toEqual(
    expect.arrayContaining(Object.keys(MIXES).filter((one) => !ofDisks.includes(one))),
  );
}

/** What a cluster is like: the nodes that are stopped, and the directions in which nothing arrives. */
interface Condition {
  readonly down: readonly string[];
  readonly paused: readonly string[];
  readonly cut: readonly string[];
}

const sorted = (texts: readonly string[]): readonly string[] => [...new Set(texts)].sort();
const directions = (senders: readonly string[], receivers: readonly string[]) =>
  senders.flatMap((from) => receivers.map((to) => `${from}>${to}`));
const between = (a: readonly string[], b: readonly string[]) => [
  ...directions(a, b),
  ...directions(b, a),
];

/** The model: the condition that the words of a step describe. */
function describeStep({ way, away, present }: WalkStep): Condition {
  const cuts: { readonly [way in WalkStep["way"]]?: readonly string[] } = {
    "cut off": between(away, present),
    disconnected: between(away, present),
    "paused and cut off": between(away, present),
    "cannot send": directions(away, present),
    "cannot receive": directions(present, away),
    "cut off from one": between(away, present.slice(0, 1)),
    "split from as many": between(away, present.slice(0, away.length)),
  };
  return {
    down: way === "killed" ? sorted(away) : [],
    paused: way.startsWith("paused") ? sorted(away) : [],
    cut: sorted(cuts[way] ?? []),
  };
}

function describeFaults(faults: readonly Fault[]): Condition {
  const listNodes = (kind: string) =>
    sorted(faults.flatMap((fault) => (fault.f === kind && "who" in fault ? fault.who : [])));
  const cut = faults.flatMap((fault) =>
    fault.f === "partition"
      ? Object.entries(fault.grudge).flatMap(([to, senders]) => directions(senders, [to]))
      : [],
  );
  return { down: listNodes("kill"), paused: listNodes("pause"), cut: sorted(cut) };
}

/** Carries out the actions. For each step: the faults at its last reads, and the nodes that it killed. */
function replay({ actions }: Trial) {
  const active = new Map<string, Fault>();
  const steps = [];
  let killed: string[] = [];
  for (const action of actions) {
    if (action.kind === "inject") {
      active.set(action.id, action.fault);
      const { fault } = action;
      const asKill: Fault = fault.f === "damage" ? { f: "kill", who: fault.who } : fault;
      killed.push(...describeFaults([asKill]).down);
    } else if (action === REVERT_ALL) {
      active.clear();
    } else if (action.kind === "revert") {
      expect(active.delete(action.id), "only a fault that is in effect is reverted").toBe(true);
    } else if (action.kind === "send" && action.request === "read-latest") {
      steps.push({ condition: describeFaults([...active.values()]), killed });
      killed = [];
    }
  }
  return steps;
}

test("each step leaves the cluster as its words say, and restarts the nodes that it names", () => {
  forAllWalks((trial) => {
    const { steps } = trial.walk!;
    const replayed = replay(trial);
    expect(replayed.map(({ condition }) => condition)).toEqual(steps.map(describeStep));

    for (const [i, step] of steps.entries()) {
      // A node that is stopped for the whole step is not restarted in it, and one that the step before
      // has killed need not be killed again.
      const { down, paused } = describeStep(step);
      const dead = i === 0 ? [] : describeStep(steps[i - 1]!).down;
      const isLeftOut = (node: string): boolean => [...down, ...dead].includes(node);
      const restarted = step.restarts.filter((node) => !isLeftOut(node) && !paused.includes(node));
      const killed = replayed[i]!.killed.filter((node) => !isLeftOut(node));
      expect(sorted(killed)).toEqual(sorted(restarted));
    }
  });
});

test("a long walk keeps each of three nodes away once, so that the leader is among them", () => {
  const resolved = tests.find(({ test: { nodes } }) => nodes.length === 3)!;
  const cast = createCast(resolved, { leader: null });
  const check = (number: number, isAimed: boolean): void => {
    const { steps } = drawWalk(resolved, cast, { mix: "long", number, isAimed }).walk!;
    expect(steps.flatMap(({ away }) => away).sort()).toEqual(resolved.test.nodes);
  };
  fc.assert(fc.property(fc.nat(), fc.boolean(), check));
});

test("a short walk has the steps that a pass needs, and at most one more for the fault that it must have", () => {
  const seen = new Set<string>();
  const check = (resolved: ResolvedTest, number: number, isAimed: boolean): void => {
    const cast = createCast(resolved, { leader: null });
    for (const { name: mix, effects } of listMixes(resolved).filter((one) => one.hasShortWalk)) {
      const { neededSteps }: Mix = MIXES[mix];
      const request = { mix, number, isAimed, isShort: true };
      if (isAimed) {
        const whole = drawWalk(resolved, cast, { mix, number, isAimed }).walk!.steps;
        const needed = neededSteps!.map((position) => whole.at(position));
        expect(drawWalk(resolved, cast, request).walk!.steps).toEqual(needed);
      }
      for (const effect of effects) {
        const trial = drawWalk(resolved, cast, { ...request, effect });
        expect(listEffects(listFaults([trial]).map(({ fault }) => fault))).toContain(effect);
        expect(trial.walk!.steps.length).toBeLessThanOrEqual(isAimed ? neededSteps!.length + 1 : 1);
        seen.add(effect);
      }
    }
  };
  fc.assert(fc.property(fc.constantFrom(...tests), fc.nat(), fc.boolean(), check), {
    numRuns: tests.length + rounds(200),
    examples: tests.map((one): [ResolvedTest, number, boolean] => [one, 0, false]),
  });
  expect([...seen]).toEqual(expect.arrayContaining(["kill", "pause", "delay", "compact"]));
});

test("the steps of a walk give the same walk again, also from its lines", () => {
  forAllWalks((trial, resolved) => {
    const parsed = parseWalk(formatWalk(trial.walk!), resolved.test.nodes);
    expect(parsed).toEqual({ ok: true, value: trial.walk });
    expect(buildWalk(resolved, trial.walk!)).toEqual(trial);
  });
});

test("a walk of each mix is read from its file as it was written", () => {
  for (const [number, resolved] of tests.entries()) {
    const cast = createCast(resolved, { leader: null });
    const trials = listMixes(resolved)
      .map(({ name: mix }) => drawWalk(resolved, cast, { mix, number }))
      .map(createNumbering());
    const file: unknown = JSON.parse(JSON.stringify({ trials }));
    expect(parseTrials(file, resolved.test.nodes)).toEqual({ ok: true, value: trials });
  }
});

test("each step has one read of the latest write, and the first requests belong to no step", () => {
  forAllWalks((trial) => {
    const stepsOfReads = trial.actions.flatMap((one, position) =>
      one.kind === "send" && one.request === "read-latest" ? [findStep(trial, position)] : [],
    );
    expect(stepsOfReads).toEqual([...trial.walk!.steps.keys()]);
    expect([findStep(trial, 3), findStep(trial, 4)]).toEqual([null, 0]);
  });
});

test("a turned walk is the same walk with the names of all nodes shifted", () => {
  forAllWalks((trial, resolved) => {
    const { nodes } = resolved.test;
    const shift = (line: string, turn: number): string =>
      line.replaceAll(/\bn(\d)\b/g, (_, number) => nodes[(number - 1 + turn) % nodes.length]!);

    expect(nodes.map((_, turn) => formatWalk(repeatWalk(trial, resolved, { turn }).walk!))).toEqual(
      nodes.map((_, turn) => formatWalk(trial.walk!).map((line) => shift(line, turn))),
    );
  });
});

test("a walk that is drawn for a fault of its mix has that fault", () => {
  for (const resolved of tests) {
    const cast = createCast(resolved, { leader: null });
    for (const { name: mix, effects } of listMixes(resolved)) {
      for (const effect of effects) {
        const walk = drawWalk(resolved, cast, { mix, number: 0, isAimed: true, effect });
        expect(listEffects(listFaults([walk]).map(({ fault }) => fault))).toContain(effect);
      }
    }
  }
});

test("the second try at a situation takes another node away than the first", () => {
  for (const resolved of tests.filter(({ test }) => test.nodes.length > 1)) {
    const cast = createCast(resolved, { leader: null });
    const property = fc.property(fc.nat(1000), (first) => {
      const [one, other] = [first, first + 1].map((number) => {
        const { walk } = drawWalk(resolved, cast, { mix: "bulk", number, isAimed: true });
        return walk!.steps.find(({ until }) => until === "snapshot")!.away[0];
      });
      expect(other).not.toBe(one);
    });
    // The first try, and the one after which the turn comes back to the first node.
    const examples: [number][] = [[0], [resolved.test.nodes.length - 1]];
    fc.assert(property, { examples, numRuns: examples.length + rounds(40) });
  }
});
