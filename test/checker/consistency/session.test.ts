import { expect, test } from "vitest";
import { buildSessionAndReadEdges, computeCausalOrder } from "../../../checker/consistency/past.js";
import { checkSession, completeWitness } from "../../../checker/consistency/session.js";
import {
  SESSION_GUARANTEES,
  type SessionGuarantee,
} from "../../../checker/consistency/session-details.js";
import { groupBySession } from "../../../checker/consistency/sessions.js";
import { checkView } from "../../../checker/consistency/view.js";
import { createPramInput, saturateView } from "../../../checker/consistency/views.js";
import { listOperationsAt } from "../../../checker/history/operation.js";
import { between, type Draw, drawn, forAll, oneOf } from "../../support/drawn.js";
import { longTest } from "../../support/long-tests.js";
import { rounds } from "../../support/rounds.js";
import { cas, history, type Line, r, w } from "../staleness/histories.js";
import { showProof } from "../workload/shown-proofs.js";
import { BRUTE } from "./brute.js";

/**
 * One string per session: "wx1 rx1 ry_" writes 1 to x, reads 1 of x, reads the initial value of y.
 */
const sessions = (...lines: readonly string[]) => {
  let index = 0;
  return history(
    lines.flatMap((line, process) =>
      line.split(" ").map((step): Line => {
        const value = step.slice(2) === "_" ? null : Number(step.slice(2));
        const from = index++;
        return {
          process,
          key: step.charAt(1),
          from,
          to: index++,
          f: step.startsWith("w") ? "write" : "read",
          value,
        };
      }),
    ),
  );
};

const verdicts = (...lines: readonly string[]) => {
  const given = sessions(...lines);
  return Object.fromEntries(
    SESSION_GUARANTEES.map((name) => [name, checkSession(given, name).status]),
  );
};

const ALL_HOLD = Object.fromEntries(SESSION_GUARANTEES.map((name) => [name, "valid"]));

test("a session that reads its own writes in order satisfies all guarantees", () => {
  expect(verdicts("wx1 rx1 wx2 rx2", "rx_ rx1 rx2")).toEqual(ALL_HOLD);
});

test("reading the initial value after an own write breaks read-your-writes, and PRAM and causal with it", () => {
  expect(verdicts("wx1 rx_")).toEqual({
    ...ALL_HOLD,
    "read-your-writes": "invalid",
    pram: "invalid",
    causal: "invalid",
    "causal-convergence": "invalid",
    "causal-memory": "invalid",
  });
  const verdict = checkSession(sessions("wx1 rx_"), "read-your-writes");
  expect(verdict.because).toMatchInlineSnapshot(
    `"Violated (read-your-writes): client 0's read of key "x" = null (#2) should have seen client 0's write of key "x" = 1 (#0)."`,
  );
  expect(verdict.witness).toEqual([0, 1, 2, 3]);
});

test("two writers that each read the other's value cannot both have read their own", () => {
  expect(verdicts("wx1 rx2", "wx2 rx1")["read-your-writes"]).toBe("invalid");
  expect(verdicts("wx1 rx2", "wx2 rx2")["read-your-writes"]).toBe("valid");
});

test("returning to an older value violates monotonic reads", () => {
  const verdict = checkSession(sessions("wx1", "wx2", "rx1 rx2 rx1"), "monotonic-reads");
  expect(verdict.status).toBe("invalid");
  expect(verdict.witness).toEqual([0, 1, 2, 3, 6, 7, 8, 9]);
  expect(verdict.because).toMatchInlineSnapshot(
    `"Violated (monotonic-reads): client 2's read of key "x" = 2 (#6) had to see client 0's write of key "x" = 1 (#0), so #0 precedes #2; client 2's read of key "x" = 1 (#8) had to see client 1's write of key "x" = 2 (#2), so #2 precedes #0."`,
  );
});

test("two readers that see two writes in opposite orders break monotonic reads over one shared order, but not PRAM", () => {
  expect(verdicts("wx1", "wx2", "rx1 rx2", "rx2 rx1")).toEqual({
    ...ALL_HOLD,
    "monotonic-reads": "invalid",
    "monotonic-writes": "unknown",
    "writes-follow-reads": "unknown",
    "causal-convergence": "invalid",
  });
});

test("seeing one session's writes in the wrong order breaks monotonic writes, given monotonic reads", () => {
  const found = verdicts("wx1 wx2", "rx2 rx1");
  expect(found["monotonic-reads"]).toBe("valid");
  expect(found["monotonic-writes"]).toBe("invalid");
  expect(found["pram"]).toBe("invalid");
});

test("seeing a later write of a session on one key and not an earlier one on another breaks monotonic writes", () => {
  expect(verdicts("wx1 wy1", "ry1 rx_")).toMatchObject({
    "monotonic-writes": "invalid",
    "writes-follow-reads": "valid",
    pram: "invalid",
  });
});

test("seeing an answer without its question violates writes-follow-reads and causality, but not PRAM", () => {
  // Process 0 asks (x), process 1 reads it and answers (y), process 2 sees the answer and not the
  // question.
  expect(verdicts("wx1", "rx1 wy1", "ry1 rx_")).toEqual({
    ...ALL_HOLD,
    "writes-follow-reads": "invalid",
    causal: "invalid",
    "causal-convergence": "invalid",
    "causal-memory": "invalid",
  });
});

test("causal memory and causal convergence are different: two examples after Bouajjani et al.", () => {
  // (b) CCv but not CM: each session reads the other's second write, then its own first.
  const convergent = verdicts("wz1 wx1 wy1", "wx2 rz_ ry1 rx2");
  expect([convergent["causal-convergence"], convergent["causal-memory"]]).toEqual([
    "valid",
    "invalid",
  ]);
  // (a) CM but not CCv: two sessions that see each other's write over their own.
  const memory = verdicts("wx1 rx2", "wx2 rx1");
  expect([memory["causal"], memory["causal-convergence"], memory["causal-memory"]]).toEqual([
    "valid",
    "invalid",
    "valid",
  ]);
});

test("reads of later writes form a causality cycle", () => {
  const verdict = checkSession(sessions("rx1 wy1", "ry1 wx1"), "causal");
  expect(verdict.status).toBe("invalid");
  expect(verdict.details.pattern).toBe("circular causality");
  expect(verdicts("rx1 wy1", "ry1 wx1")).toMatchObject({
    pram: "valid",
    "writes-follow-reads": "invalid",
  });
});

test("a phantom value violates PRAM and causality, and leaves the session guarantees unknown", () => {
  expect(verdicts("wx1", "rx9 rx1")).toEqual({
    "read-your-writes": "unknown",
    "monotonic-reads": "unknown",
    "monotonic-writes": "unknown",
    "writes-follow-reads": "unknown",
    pram: "invalid",
    causal: "invalid",
    "causal-convergence": "invalid",
    "causal-memory": "invalid",
  });
});

test("repeated values make the verdict unknown, unless the other reads show a violation", () => {
  expect(verdicts("wx1 wx1", "rx1")["causal"]).toBe("unknown");
  expect(checkSession(sessions("wx1 wx1", "rx1"), "causal").because).toMatchInlineSnapshot(
    `"No violation found, but 1 of 1 reads are ambiguous (values must be written once per key)."`,
  );
  expect(verdicts("wx1 wx1 wy2 ry_", "rx1")["causal"]).toBe("invalid");
});

test("a cas is a read followed by a write", () => {
  const lines = [
    w(0, 1, 1, { process: 0 }),
    cas(2, 3, 1, 2, { process: 1 }),
    r(4, 5, 2, { process: 2 }),
  ];
  expect(checkSession(history([...lines, r(6, 7, 1, { process: 2 })]), "causal").status).toBe(
    "invalid",
  );
  expect(checkSession(history(lines), "causal").status).toBe("valid");
});

test("a write of unknown outcome counts once it was read, and a failed one never does", () => {
  const info = w(0, null, 1, { process: 0 });
  expect(checkSession(history([info, r(2, 3, null, { process: 1 })]), "causal")).toMatchObject({
    status: "valid",
    details: { writes: 0 },
  });
  const seen = [info, r(2, 3, 1, { process: 1 }), r(4, 5, null, { process: 1 })];
  expect(checkSession(history(seen), "monotonic-reads").status).toBe("invalid");
  const failed = [w(0, 1, 1, { process: 0, type: "fail" }), r(2, 3, 1, { process: 1 })];
  expect(checkSession(history(failed), "causal").details.pattern).toBe("thin air");
});

test("without reads the verdict is unknown", () => {
  expect(verdicts("wx1")["causal"]).toBe("unknown");
});

test("with an exhausted budget the verdict is unknown", () => {
  const given = sessions("wx1 rx1 wx2 rx2", "rx_ rx1 rx2");
  for (const name of [
    "monotonic-writes",
    "pram",
    "causal",
    "causal-convergence",
    "causal-memory",
  ] as const) {
    expect(checkSession(given, name, { stepsMax: 1 }).status).toBe("unknown");
  }
});

/**
 * Writes are distinct; a read returns the newest value, an older one, the initial one, or one from
 * the future.
 */
const randomSessions = (
  draw: Draw,
  { operations, processes, keys }: { operations: number; processes: number; keys: number },
  newest = 0.5,
) => {
  const under = (n: number): number => Math.floor(draw() * n);
  const plan = Array.from({ length: operations }, (_, i) => ({
    process: under(processes),
    key: "xy"[under(keys)]!,
    value: draw() < 0.45 ? i + 1 : null,
  }));
  const lines = plan.map((op, i): Line => {
    const to = 2 * i + 1;
    if (op.value !== null) {
      return { ...op, from: 2 * i, to: draw() < 0.05 ? null : to, f: "write", process: op.process };
    }
    const until = draw() < 0.03 ? operations : i;
    const values = plan
      .slice(0, until)
      .flatMap(({ key, value }) => (key === op.key && value !== null ? [value] : []));
    const older = [values[under(values.length)], null];
    const value = draw() < newest ? values.at(-1) : older[under(older.length)];
    return { ...op, from: 2 * i, to, f: "read", value: value ?? null };
  });
  // A process that reads a few values in random order, each once, so that its reads alone are
  // rarely a violation.
  const values = plan.filter(({ value }) => value !== null).sort(() => draw() - 0.5);
  for (const { key, value } of values.slice(0, 1 + under(3))) {
    const from = 2 * lines.length;
    lines.push({ process: 99, key, value, from, to: from + 1, f: "read" });
  }
  // An operation of unknown outcome is the last of its process.
  const retired = new Map<number, number>();
  return history(
    lines.map((line) => {
      const process = line.process! + (retired.get(line.process!) ?? 0);
      if (line.to === null) {
        retired.set(line.process!, (retired.get(line.process!) ?? 0) + processes);
      }
      return { ...line, process };
    }),
  );
};

test.each(SESSION_GUARANTEES)(
  "%s: random histories match the definition, and a proof alone is invalid too",
  (name: SessionGuarantee) => {
    const tally = { valid: 0, invalid: 0, unknown: 0 };
    const histories = drawn((draw, shorten) =>
      randomSessions(draw, {
        operations: shorten(between(draw, 4, 8)),
        processes: between(draw, 2, 3),
        keys: oneOf(draw, [1, 2, 2]),
      }),
    );
    forAll(histories, rounds(2500), (random) => {
      const verdict = checkSession(random, name);
      tally[verdict.status]++;
      if (verdict.details.reads === 0) return;
      const text = verdict.because;
      if (verdict.status === "unknown") expect(BRUTE["monotonic-reads"]!(random), text).toBe(false);
      else expect(verdict.status === "valid", text).toBe(BRUTE[name]!(random));
      if (verdict.status !== "invalid") return;

      // The proof has the writes that its reads returned, and breaks the guarantee by itself.
      const { shown, story } = showProof(random, {
        expectedChecks: ["consistency"],
        consistency: [name],
      });
      const operations = random.operations.filter(({ invoked }) => shown.includes(invoked));
      const written = operations.map(({ value }) => value);
      for (const { f, result } of operations) {
        if (f === "read" && result !== null) expect(written, story).toContain(result);
      }
      expect(BRUTE[name]!({ ...random, operations }), story).toBe(false);
    });
    console.log(name, tally);
    expect(Math.min(tally.valid, tally.invalid)).toBeGreaterThan(rounds(5));
  },
);

test("checking a view with clocks gives the same result as with edges, on longer random histories", () => {
  const tally = { holds: 0, broken: 0 };
  const histories = drawn((draw, shorten) => {
    const operations = shorten(between(draw, 20, 79));
    const shape = { operations, processes: between(draw, 2, 6), keys: between(draw, 1, 2) };
    return randomSessions(draw, shape, 0.9);
  });
  forAll(histories, rounds(400), (random) => {
    const found = groupBySession(random);
    const input = createPramInput(found, { steps: 0, stepsMax: 1e8 });
    for (const viewer of found.processes.keys()) {
      const edges = buildSessionAndReadEdges(found, (node) => found.session[node] === viewer);
      const slow = saturateView(input, viewer, edges).kind as "holds" | "broken";
      expect(checkView(input, viewer)).toBe(slow);
      tally[slow]++;
    }
  });
  console.log(tally);
  expect(Math.min(tally.holds, tally.broken)).toBeGreaterThan(rounds(100));
});

longTest("the proof in a long history has its links, whether they are near its ends or not", () => {
  const unrelated = Array<string>(15_000).fill("rz_").join(" ");
  const ends = ["wx1 wa1", "rb1 rx_"];
  const link = "ra1 wb1";
  for (const lines of [
    [...ends, link, unrelated],
    [...ends, unrelated, link],
  ]) {
    const given = sessions(...lines);
    const witness = listOperationsAt(given, checkSession(given, "causal").witness);
    const proof = completeWitness(given, "causal", witness)!;
    const steps = proof.map(({ f, key }) => `${f[0]}${key}`);
    expect(steps).toEqual(["wx", "wa", "rb", "rx", "ra", "wb"]);
  }
});

test("checking causal memory with clocks gives the same result as with edges, on longer random histories", () => {
  const tally = { valid: 0, invalid: 0, unknown: 0 };
  const histories = drawn((draw, shorten) => {
    const operations = shorten(between(draw, 12, 51));
    return randomSessions(draw, { operations, processes: between(draw, 3, 6), keys: 2 }, 0.95);
  });
  forAll(histories, rounds(1500), (random) => {
    const found = groupBySession(random);
    const { edges, found: causal } = computeCausalOrder(found);
    if (causal.kind === "cycle" || found.reads === 0) return;
    const slow = [...found.processes.keys()].every((viewer) => {
      const own = { from: [...edges.from], to: [...edges.to], by: [...edges.by] };
      const input = createPramInput(found, { steps: 0, stepsMax: 1e8 });
      return saturateView(input, viewer, own).kind === "holds";
    });
    const { status } = checkSession(random, "causal-memory");
    tally[status]++;
    expect(status).toBe(slow ? "valid" : "invalid");
  });
  console.log(tally);
  expect(Math.min(tally.valid, tally.invalid)).toBeGreaterThan(rounds(50));
});

test.each(SESSION_GUARANTEES)(
  "%s: sessions that have nothing to do with the others change no verdict",
  (name: SessionGuarantee) => {
    const tally = { valid: 0, invalid: 0, unknown: 0 };
    const cases = drawn((draw, shorten) => {
      const shape = { operations: shorten(between(draw, 8, 40)), processes: 6, keys: 2 };
      return { random: randomSessions(draw, shape, 0.9), gap: between(draw, 1, 60) };
    });
    forAll(cases, rounds(400), ({ random, gap }) => {
      // The strangers come between the sessions, and so move those to other branches of the clocks.
      const seen = new Set<number>();
      let index = 0;
      const lines = random.operations.flatMap((op): Line[] => {
        const strangers = Array.from({ length: seen.has(op.process) ? 0 : gap }, (): Line => {
          const from = index++;
          return { process: 1000 + from, key: "z", from, to: index++, f: "write", value: from };
        });
        seen.add(op.process);
        const { process, key, f, type } = op;
        const value = f === "read" ? op.result : op.value;
        const from = index++;
        const to = type === "ok" ? index++ : null;
        return [...strangers, { process, key, f, value, from, to }];
      });

      const { status } = checkSession(random, name);
      tally[status]++;
      expect(checkSession(history(lines), name).status).toBe(status);
    });
    expect(Math.min(tally.valid, tally.invalid + tally.unknown)).toBeGreaterThan(rounds(5));
  },
);

test.each(["writes-follow-reads", "causal", "causal-convergence", "causal-memory"] as const)(
  "%s: eight times the sessions take less than sixteen times the steps",
  (name) => {
    // One session writes x before it has read anything, as after a timeout. Another one knows all that
    // came before, and then reads that write.
    const countSteps = (pairs: number): number => {
      const lines = Array.from({ length: pairs }, (_, i) => [
        `wx${2 * i + 1}`,
        `rx${i === 0 ? "_" : 2 * i} rx${2 * i + 1} wx${2 * i + 2}`,
      ]);
      const { status, details } = checkSession(sessions(...lines.flat()), name);
      expect(status).toBe("valid");
      return details.steps;
    };
    expect(countSteps(1600) / countSteps(200)).toBeLessThan(16);
  },
);
