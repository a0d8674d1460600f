/**
 * Random generators built from all combinators, to test the generator laws. They need at least two
 * threads.
 */

import * as fc from "fast-check";
import { limit, timeLimit, untilOk, untilResult } from "../../../src/core/workload/bounds.js";
import {
  generateObservingOps,
  generateOps,
  generateStatefulOps,
  once,
  repeatOp,
} from "../../../src/core/workload/generate-ops.js";
import type { Generator } from "../../../src/core/workload/generator.js";
import { concurrentKeys } from "../../../src/core/workload/keys.js";
import { mix } from "../../../src/core/workload/mix.js";
import { pace } from "../../../src/core/workload/pacing.js";
import { andThen, phases } from "../../../src/core/workload/sequence.js";
import { keySlots } from "../../../src/core/workload/slots.js";
import { eachThread } from "../../../src/core/workload/threads.js";

/** A generator with a description, which failing tests print. */
export interface Sample {
  readonly description: string;
  readonly generator: Generator;
}

const sample = (description: string, generator: Generator): Sample => ({ description, generator });
const read = { f: "read", key: "x", value: null };
const seeds = fc.integer({ min: 0, max: 1000 });
const counts = fc.integer({ min: 0, max: 6 });

const leaf = fc.oneof(
  seeds.map((seed) =>
    sample(
      `each(${seed})`,
      generateOps(seed, (n, pick) => (pick("f") < 0.5 ? read : { f: "write", key: "x", value: n })),
    ),
  ),
  seeds.map((seed) =>
    sample(
      `observing(${seed})`,
      generateObservingOps<number>({
        seed,
        state: 0,
        op: (n, _pick, thread, events) => ({ f: "write", key: "y", value: [n, thread, events] }),
        observe: (events) => events + 1,
      }),
    ),
  ),
  seeds.map((seed) =>
    sample(
      `stateful(${seed})`,
      generateStatefulOps<number>({
        seed,
        state: 0,
        op: (n, _pick, thread, issued) => [
          { f: "write", key: "y", value: [n, thread, issued] },
          issued + 1,
        ],
      }),
    ),
  ),
  fc.constant(sample("once", once(read))),
  fc.constant(sample("repeatOp", repeatOp({ f: "cas", key: "x", value: [1, 2] }))),
);

const one = (
  name: string,
  child: fc.Arbitrary<Sample>,
  wrap: (n: number, child: Generator) => Generator,
) =>
  fc
    .tuple(counts, child)
    .map(([n, { description, generator }]) =>
      sample(`${name}(${n}, ${description})`, wrap(n, generator)),
    );

const many = (
  name: string,
  child: fc.Arbitrary<Sample>,
  wrap: (children: readonly Generator[], n: number) => Generator,
) =>
  fc.tuple(fc.array(child, { maxLength: 3 }), counts).map(([children, n]) =>
    sample(
      `${name}(${[n, ...children.map(({ description }) => description)].join(", ")})`,
      wrap(
        children.map(({ generator }) => generator),
        n,
      ),
    ),
  );

export const trees: fc.Arbitrary<Sample> = fc.letrec<{ tree: Sample; node: Sample }>((tie) => {
  const t = tie("tree");
  return {
    tree: fc.oneof({ maxDepth: 4, withCrossShrink: true }, leaf, tie("node")),
    node: fc.oneof(
      one("limit", t, limit),
      one("timeLimit", t, (n, child) => timeLimit(n * 1e6, child)),
      one("untilOk", t, (_, child) => untilOk(child)),
      one("untilResult", t, (n, child) =>
        untilResult(child, (value) => n % 2 === 0 || value === null),
      ),
      one("pace", t, (n, child) => pace(200 * (n + 1), child)),
      many("mix", t, (children, n) =>
        mix(
          n,
          children.map((child, i) => [i + 1, child] as const),
        ),
      ),
      many("andThen", t, (children) => andThen(...children)),
      many("phases", t, (children) => phases(...children)),
      one("eachThread", t, (_, child) => eachThread(child)),
      one("eachThread with limits", t, (n, child) =>
        eachThread((thread) => limit(thread + n, child)),
      ),
      one("concurrentKeys", t, (n, child) =>
        concurrentKeys(
          2,
          (i) => (i < 2 * n ? `c${i}` : null),
          () => limit(3, child),
        ),
      ),
      one("keySlots", leaf, (n, child) =>
        keySlots({ seed: n, slots: n + 1, skew: 1, child: () => limit(2, child) }),
      ),
    ),
  };
}).tree;
