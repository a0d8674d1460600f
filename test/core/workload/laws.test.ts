import { isDeepStrictEqual } from "node:util";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { OpEvent } from "../../../checker/history/event.js";
import { limit } from "../../../src/core/workload/bounds.js";
import type {
  Generator,
  GeneratorContext,
  GeneratorStep,
} from "../../../src/core/workload/generator.js";
import { rounds } from "../../support/rounds.js";
import { type Sample, trees } from "./arbitrary.js";
import { simulateGenerator, simulateHistory, validateInvocation } from "./simulate-generator.js";
import { atomicRegisters, instantStore, unreliableStore } from "./simulated-stores.js";

const settings: fc.Parameters<unknown> = {
  numRuns: rounds(800),
  seed: Number(process.env["SEED"] ?? 20_240_601),
};
const threads = fc.integer({ min: 2, max: 5 });
const opsMax = 60;
const store = (seed: number) => atomicRegisters({ seed, latencyNs: 3e6, lost: 0.3 });

/** A step without the generator that follows it. */
const withoutNext = (step: GeneratorStep): unknown => {
  if (step.kind === "done") return step.kind;
  return step.kind === "op" ? step.op : ["pending", step.until];
};

/** Calls `observer` with every context and the resulting step. */
function withObserver(
  child: Generator,
  observer: (child: Generator, context: GeneratorContext, step: GeneratorStep) => void,
): Generator {
  return {
    next(context) {
      const step = child.next(context);
      observer(child, context, step);
      return step.kind === "done"
        ? step
        : { ...step, next: withObserver(step.next ?? child, observer) };
    },
    update: (event) => withObserver(child.update(event), observer),
  };
}

const run = (
  { generator }: Sample,
  concurrency: number,
  seed: number,
  observer: Parameters<typeof withObserver>[1],
) => simulateGenerator(withObserver(generator, observer), store(seed), { concurrency, opsMax });

test("the same generator and context give the same step", () => {
  let steps = 0;
  fc.assert(
    fc.property(trees, threads, fc.nat(), (tree, concurrency, seed) => {
      run(tree, concurrency, seed, (child, context, step) => {
        steps++;
        if (!isDeepStrictEqual(withoutNext(child.next(context)), withoutNext(step))) {
          throw new Error(`another step for the same context: ${JSON.stringify(context)}`);
        }
      });
    }),
    settings,
  );
  expect(steps).toBeGreaterThan(rounds(50_000));
});

test("a generator saved during a run continues in the same way each time", () => {
  let events = 0;
  fc.assert(
    fc.property(trees, threads, fc.nat(), (tree, concurrency, seed) => {
      const saved: Generator[] = [];
      run(tree, concurrency, seed, (child) => saved.push(child));
      for (const generator of [tree.generator, saved[saved.length >> 1]!, saved.at(-1)!]) {
        const first = simulateHistory(generator, store(seed + 1), { concurrency, opsMax });
        expect(simulateHistory(generator, store(seed + 1), { concurrency, opsMax })).toEqual(first);
        events += first.length;
      }
    }),
    settings,
  );
  expect(events).toBeGreaterThan(rounds(50_000));
});

test("a generator that is done stays done, whatever the time, the free processes and the events", () => {
  let done = 0;
  fc.assert(
    fc.property(
      trees,
      threads,
      fc.nat(),
      fc.array(fc.boolean(), { minLength: 5 }),
      (tree, concurrency, seed, free) => {
        const { events } = simulateGenerator(tree.generator, store(seed), { concurrency, opsMax });
        run(tree, concurrency, seed, (child, context, step) => {
          if (step.kind !== "done") return;
          done++;
          let after = child;
          for (const [i, event] of [undefined, ...events.slice(-4)].entries()) {
            if (event !== undefined) after = after.update(event);
            const some = context.processes.filter((_, thread) => free[thread]);
            const later = { ...context, time: context.time + i * 1e6 };
            const steps = [[], some, context.processes].map(
              (processes) => after.next({ ...later, free: processes }).kind,
            );
            expect(steps).toEqual(["done", "done", "done"]);
          }
        });
      },
    ),
    settings,
  );
  expect(done).toBeGreaterThan(settings.numRuns! / 4);
});

test("an operation always names a free process", () => {
  let ops = 0;
  fc.assert(
    fc.property(
      trees,
      threads,
      fc.nat(),
      fc.array(fc.boolean(), { minLength: 5 }),
      (tree, concurrency, seed, free) => {
        run(tree, concurrency, seed, (child, context) => {
          const some = { ...context, free: context.free.filter((_, i) => free[i]) };
          const step = child.next(some);
          if (step.kind !== "op") return;
          ops++;
          const problems = validateInvocation(step.op, some);
          if (problems.length > 0) throw new Error(problems.join("; "));
        });
      },
    ),
    settings,
  );
  expect(ops).toBeGreaterThan(rounds(10_000));
});

test("update never creates an operation: a limited generator stays within its limit whatever events it receives", () => {
  let atLimit = 0;
  fc.assert(
    fc.property(
      trees,
      threads,
      fc.integer({ min: 0, max: 20 }),
      fc.nat(),
      (tree, concurrency, count, seed) => {
        // The generator also receives the events of an unrelated history.
        const foreign = simulateHistory(tree.generator, instantStore(), {
          concurrency,
          opsMax: 20,
        });
        const { events, exhausted } = simulateGenerator(
          withEvents(limit(count, tree.generator), foreign),
          store(seed),
          {
            concurrency,
            opsMax: 100,
          },
        );
        expect(exhausted).toBe(true);
        const invoked = events.filter(({ type }) => type === "invoke").length;
        expect(invoked).toBeLessThanOrEqual(count);
        if (invoked === count) atLimit++;
      },
    ),
    settings,
  );
  expect(atLimit).toBeGreaterThan(settings.numRuns! / 4);
});

function withEvents(child: Generator, foreign: readonly OpEvent[]): Generator {
  const [event, ...rest] = foreign;
  return {
    next(context) {
      const step = child.next(context);
      return step.kind === "done"
        ? step
        : { ...step, next: withEvents(step.next ?? child, foreign) };
    },
    update: (own) =>
      withEvents(event === undefined ? child.update(own) : child.update(event).update(own), rest),
  };
}

test("a generator never waits without an open operation, even if operations fail or are lost", () => {
  const endings = { exhausted: 0, stopped: 0 };
  fc.assert(
    fc.property(trees, threads, (tree, concurrency) => {
      // The simulation throws if a generator is pending without a time although no operation is
      // open.
      const { exhausted } = simulateGenerator(tree.generator, unreliableStore(1e6), {
        concurrency,
        opsMax,
      });
      endings[exhausted ? "exhausted" : "stopped"]++;
    }),
    settings,
  );
  expect(Math.min(endings.exhausted, endings.stopped)).toBeGreaterThan(settings.numRuns! / 10);
});
