import { expect, test } from "vitest";
import { checkConsistency } from "../../../checker/consistency/check.js";
import {
  CONSISTENCY_MODELS,
  CONSISTENCY_NAMES,
  type ConsistencyName,
  parseConsistencyName,
  strongerThan,
  weakerThan,
} from "../../../checker/consistency/models.js";
import { checkStrongest, strongestConsistency } from "../../../checker/consistency/strongest.js";
import type { History } from "../../../checker/history/operation.js";
import { between, drawn, forAll, oneOf } from "../../support/drawn.js";
import { rounds } from "../../support/rounds.js";
import { history, r, randomHistory, w } from "../staleness/histories.js";
import { BRUTE } from "./brute.js";
import { bruteSequential, programs, randomPrograms, textOf } from "./programs.js";

const strongest = (...texts: readonly string[]) => {
  const { holds, possible, violated, unknown } = strongestConsistency(programs(...texts));
  return { holds, possible, violated, unknown };
};

test("every name and alias is accepted in any case, and an unknown one lists the known ones", () => {
  for (const name of CONSISTENCY_NAMES) {
    for (const alias of [name, ...CONSISTENCY_MODELS[name].aliases]) {
      expect(parseConsistencyName(alias.toUpperCase())).toEqual({ kind: "model", model: name });
    }
  }
  expect(parseConsistencyName("read your writes")).toEqual({
    kind: "model",
    model: "read-your-writes",
  });
  const unknown = parseConsistencyName("eventual");
  expect(unknown.kind === "problem" && unknown.problem).toMatchInlineSnapshot(
    `"unknown consistency model "eventual": expected linearizable or linearizability or atomic or strong, sequential or sequential-consistency or sequentially-consistent or SC, causal-convergence or CCv or causal+ or convergent-causal, causal-memory or CM, causal or CC or causal-consistency or weak-causal, pram or FIFO or pipelined-ram, read-your-writes or RYW or read-my-writes, monotonic-reads or MR, monotonic-writes or MW, writes-follow-reads or WFR or session-causality, regular or regular-register, safe or safe-register"`,
  );
  expect(() => checkConsistency(programs("wx1 rx1"), "eventual")).toThrow(TypeError);
});

test("a model is listed before those that it implies, and does not imply itself", () => {
  for (const [at, name] of CONSISTENCY_NAMES.entries()) {
    expect(weakerThan(name).has(name)).toBe(false);
    for (const weaker of weakerThan(name)) {
      expect(CONSISTENCY_NAMES.indexOf(weaker)).toBeGreaterThan(at);
      expect(strongerThan(weaker).has(name)).toBe(true);
    }
  }
  expect([...weakerThan("linearizable")]).toHaveLength(CONSISTENCY_NAMES.length - 1);
});

test("a linearizable history satisfies all models, and only linearizability is named", () => {
  const given = history([w(0, 1, 1, { process: 0 }), r(2, 3, 1, { process: 1 })]);
  expect(strongestConsistency(given)).toMatchObject({
    holds: ["linearizable"],
    possible: ["linearizable"],
    violated: [],
    unknown: [],
  });
  expect(checkStrongest(given)).toMatchObject({
    status: "valid",
    because: "Holds: linearizable.",
    witness: [],
  });
});

test("a stale read of another process is sequentially consistent, but not a safe register", () => {
  const stale = history([
    w(0, 1, 1, { process: 0 }),
    w(2, 3, 2, { process: 0 }),
    r(4, 5, 1, { process: 1 }),
  ]);
  expect(strongestConsistency(stale)).toMatchObject({
    holds: ["sequential"],
    violated: ["safe"],
    unknown: [],
  });
});

test("store buffering is causal in every sense, and not sequential", () => {
  const { holds, violated } = strongest("wx1 ry_", "wy1 rx_");
  expect(holds).toEqual(expect.arrayContaining(["causal-convergence", "causal-memory"]));
  expect(violated).toContain("sequential");
});

test("independent reads of independent writes are causal, and not sequential", () => {
  const { holds, violated } = strongest("wx1", "wy1", "rx1 ry_", "ry1 rx_");
  expect(holds).toEqual(expect.arrayContaining(["causal-convergence", "causal-memory"]));
  expect(violated).toContain("sequential");
});

test("seeing an answer without its question satisfies PRAM, but not causal consistency", () => {
  const { holds, violated } = strongest("wx1", "rx1 wy1", "ry1 rx_");
  expect(holds).toContain("pram");
  expect(violated).toEqual(expect.arrayContaining(["causal", "writes-follow-reads"]));
});

test("two writers that each read the other's value satisfy causal memory, but not read-your-writes", () => {
  const { holds, violated } = strongest("wx1 rx2", "wx2 rx1");
  expect(holds).toContain("causal-memory");
  expect(violated).toContain("read-your-writes");
});

test("going back and forth between two concurrent writes is causal, and neither PRAM nor monotonic", () => {
  const { holds, violated } = strongest("wx1", "wx2", "rx1 rx2 rx1");
  expect(holds).toContain("causal");
  expect(violated).toEqual(expect.arrayContaining(["pram", "monotonic-reads"]));
});

test("the explanation names the strongest valid and the weakest violated models, with a reason", () => {
  const verdict = checkStrongest(programs("wx1", "wx2", "rx1 rx2 rx1"));
  expect(verdict.status).toBe("invalid");
  expect(verdict.because).toMatchInlineSnapshot(
    `"Holds: causal, read-your-writes. Not decided: monotonic-writes, writes-follow-reads. Weakest violated model: pram: Violated (no order of the writes explains the reads of client 2): client 2's read of key "x" = 2 (#8) follows client 0's write of key "x" = 1 (#2), so #2 precedes #4; client 2's read of key "x" = 1 (#10) follows client 1's write of key "x" = 2 (#4), so #4 precedes #2. Also violated: monotonic-reads, safe."`,
  );
  expect(verdict.details.models.map(({ model }) => model)).toEqual(CONSISTENCY_NAMES);
});

test("the verdict depends on the expected models", () => {
  const given = programs("wx1 ry_", "wy1 rx_");
  expect(checkStrongest(given, { expected: ["CCv", "PRAM"] })).toMatchObject({
    status: "valid",
    witness: [],
  });
  const broken = checkStrongest(given, { expected: ["CCv", "sequential"] });
  expect(broken.status).toBe("invalid");
  expect(broken.witness.length).toBeGreaterThan(0);
  expect(() =>
    checkStrongest(given, { expected: ["eventual"] }),
  ).toThrowErrorMatchingInlineSnapshot(
    `[TypeError: unknown consistency model "eventual": expected linearizable or linearizability or atomic or strong, sequential or sequential-consistency or sequentially-consistent or SC, causal-convergence or CCv or causal+ or convergent-causal, causal-memory or CM, causal or CC or causal-consistency or weak-causal, pram or FIFO or pipelined-ram, read-your-writes or RYW or read-my-writes, monotonic-reads or MR, monotonic-writes or MW, writes-follow-reads or WFR or session-causality, regular or regular-register, safe or safe-register]`,
  );
});

test("the witness contains all operations named in the explanation", () => {
  const { because, witness } = checkStrongest(programs("wx1 wy2", "ry2 rx_"), {
    expected: ["linearizable"],
  });
  const named = [...because.matchAll(/#(\d+)/g)].map(([, index]) => Number(index));
  expect(named.length).toBeGreaterThan(1);
  for (const index of named) expect(witness).toContain(index);
});

test("histories of other objects, or without reads, are unknown in every model", () => {
  const queue = history([{ from: 0, to: 1, f: "enqueue", value: 1 }, r(2, 3, 1)]);
  expect(strongestConsistency(queue).unknown).toEqual(CONSISTENCY_NAMES);
  expect(checkStrongest(queue)).toMatchObject({ status: "unknown" });
  expect(checkStrongest(programs("wx1")).because).toMatchInlineSnapshot(
    `"No model could be checked: No read succeeded, so there is nothing to check."`,
  );
});

test("models not decided within the budget are unknown", () => {
  const found = checkStrongest(programs("wx1 ry_", "wy1 rx_"), {
    stepsMax: 1,
    expected: ["sequential"],
  });
  expect(found.status).toBe("unknown");
  expect(found.because).toContain("Not decided");
});

/**
 * The definitions, which try every order. Those in `BRUTE` support only reads and writes of
 * distinct values.
 */
const definitions: { readonly [model in ConsistencyName]?: (given: History) => boolean } = {
  ...BRUTE,
  sequential: bruteSequential,
};

test("each implication between models holds by their definitions, and the models differ", () => {
  const apart = new Map<string, number>();
  const checkImplications = (given: History): void => {
    const holds = new Map(
      Object.entries(definitions).map(([name, definition]) => [name, definition(given)]),
    );
    for (const name of CONSISTENCY_NAMES) {
      if (!holds.has(name)) continue;
      for (const weaker of weakerThan(name)) {
        if (!holds.has(weaker)) continue;
        if (holds.get(name)! && !holds.get(weaker)!) {
          expect.fail(`${name} implies ${weaker}: ${textOf(given)}`);
        }
        if (!holds.get(name)! && holds.get(weaker)!) {
          apart.set(`${name} ${weaker}`, (apart.get(`${name} ${weaker}`) ?? 0) + 1);
        }
      }
    }
  };

  // Random histories rarely tell sequential consistency and causal convergence apart; store
  // buffering does.
  checkImplications(programs("wx1 ry_", "wy1 rx_"));
  const histories = drawn((draw, shorten) =>
    randomPrograms(draw, {
      operations: shorten(7),
      processes: 3,
      keys: 2,
      values: 0,
      cas: 0,
      info: 0,
      wrong: oneOf(draw, [0.5, 1]),
    }),
  );
  forAll(histories, rounds(3000), checkImplications);
  console.log(Object.fromEntries(apart));
  for (const [name, weaker] of [
    ["sequential", "causal-convergence"],
    ["causal-convergence", "monotonic-reads"],
    ["sequential", "pram"],
  ] as const) {
    expect(apart.get(`${name} ${weaker}`) ?? 0, `${name} and ${weaker}`).toBeGreaterThan(0);
  }
});

const ANY_HISTORIES = drawn((draw, shorten) =>
  draw() < 0.5
    ? randomPrograms(draw, {
        operations: shorten(between(draw, 6, 17)),
        processes: 3,
        keys: between(draw, 1, 3),
        values: oneOf(draw, [0, 3]),
        cas: 0.1,
        info: 0.2,
        wrong: 0.3,
      })
    : randomHistory(draw, {
        operations: shorten(between(draw, 6, 25)),
        processes: 3,
        values: oneOf(draw, [0, 0, 3]),
        casShare: 0.1,
        infoShare: 0.1,
        correct: 0.9,
      }),
);

test("the checkers never contradict the implications between models, for any kind of history", () => {
  const tally = { valid: 0, invalid: 0, unknown: 0 };
  forAll(ANY_HISTORIES, rounds(600), (one) => {
    const valid = new Map(
      CONSISTENCY_NAMES.map((name) => [
        name,
        checkConsistency(one, name, { stepsMax: 2e6 }).status,
      ]),
    );
    const wrong: string[] = [];
    for (const name of CONSISTENCY_NAMES) {
      tally[valid.get(name)!]++;
      if (valid.get(name) !== "valid") continue;
      for (const weaker of weakerThan(name)) {
        if (valid.get(weaker) === "invalid") wrong.push(`${name}, not ${weaker}`);
      }
    }
    const found = strongestConsistency(one, { stepsMax: 2e7 });
    for (const { model, status: implied } of found.models) {
      const own = valid.get(model)!;
      // An implication can decide a model that its own checker cannot, but never contradicts it.
      if (own !== "unknown" && implied !== "unknown" && implied !== own) {
        wrong.push(`${model} is ${own}, but ${implied} by implication`);
      }
    }
    for (const name of found.holds) {
      for (const other of found.violated) {
        if (weakerThan(name).has(other)) wrong.push(`holds ${name}, not ${other}`);
      }
    }
    expect(wrong).toEqual([]);
  });
  console.log(tally);
  expect(Math.min(tally.valid, tally.invalid)).toBeGreaterThan(rounds(500));
});
