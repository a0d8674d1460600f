/**
 * Reads the checkers' details from a verdict by name and validates them. A verdict.json can come
 * from another version or be edited by hand. Missing or invalid details are null, and their section
 * says so. Only the fields that a diagnosis or a page shows are read.
 */

// Imported as a namespace, so that bundles leave out unused parts.
import * as z from "zod";
import { memoize } from "../../checker/base/memoize.js";
import type { Json } from "../../checker/history/event.js";
import type { RunVerdict } from "../../checker/judge.js";

export type CheckerDetails = ReturnType<typeof readCheckerDetails>;

export const readCheckerDetails = memoize(
  ({ verdicts, lostWrites }: Pick<RunVerdict, "verdicts" | "lostWrites">) => {
    const read = <Details>(name: string, schema: z.ZodType<Details>): Details | null =>
      schema.safeParse(verdicts.find(({ checker }) => checker === name)?.details).data ?? null;
    return {
      isolation: read("isolation", isolation),
      linearizable: read("linearizable", linearizability),
      fresh: read("fresh", staleness),
      converges: read("converges", convergence),
      survived: read("survived", survival),
      consistency: read("consistency", consistency),
      intact: read("intact", z.object({ shapes: z.array(z.string()) })),
      lostWrites,
    };
  },
);

const json: z.ZodType<Json> = z.json();
const index = z.int().nonnegative();
const outcome = z.enum(["ok", "fail", "info"]);

const shownOperation = z.object({
  invoked: index,
  completed: index.nullable(),
  start: z.number(),
  end: z.number().nullable(),
  process: z.number(),
  node: z.string().nullable(),
  type: outcome,
  f: z.string(),
  key: z.string().nullable(),
  value: json,
});
const ordered = z.object({ operation: shownOperation, text: z.string() });

const longestOrder = z.object({
  earlier: index,
  before: z.string(),
  steps: z.array(ordered.extend({ state: z.string() })),
  rejected: z.array(ordered),
});

const linearizability = z.object({
  model: z.string(),
  counterexamples: z.array(
    z.object({
      key: z.string().nullable(),
      because: z.string(),
      pattern: z.string(),
      operations: z.array(shownOperation),
      longestOrder: longestOrder.optional(),
    }),
  ),
});

const staleness = z.object({
  stale: z.number(),
  worst: z.array(
    z.object({
      invoked: index,
      key: z.string().nullable(),
      time: z.number(),
      node: z.string().nullable(),
      staleForMs: z.number(),
      versionsBehind: z.number(),
      overwrittenBy: index,
    }),
  ),
});

const consistency = z.object({
  models: z.array(
    z.object({
      status: z.string(),
      because: z.string(),
      witness: z.array(index),
      by: z.string().nullable(),
    }),
  ),
});

const disagreement = z.object({
  key: z.string(),
  values: z.record(z.string(), z.array(json).nullable()),
});

const convergence = z.object({
  comparisons: z
    .array(
      z.object({
        at: index,
        agreement: z.enum(["valid", "unknown", "invalid"]),
        lost: z.number().nullable(),
        older: z.number(),
      }),
    )
    .exactOptional(),
  at: index.exactOptional(),
  source: z.enum(["dump", "reads"]).exactOptional(),
  replicas: z.array(z.object({ node: z.string(), dump: index, keys: z.number() })),
  missingReplicas: z.array(z.string()),
  disagreementCount: z.number(),
  disagreements: z.array(disagreement),
  lost: z.array(z.object({ key: z.string(), value: json, invoked: index })),
  lostAt: z.array(index).exactOptional(),
  phantoms: z.array(z.object({ key: z.string(), value: json, node: z.string() })),
  finalState: z.array(disagreement),
});

const survival = z.object({
  crashCount: z.number(),
  crashes: z.array(
    z.object({
      node: z.string(),
      state: z.enum(["running", "starting", "not-ready"]),
      status: z.string(),
      log: z.array(z.string()),
      allowed: z.string().nullable(),
      index,
      time: z.number(),
    }),
  ),
});

const counts = z.record(z.string(), z.number());
const position = index.nullable();

const isolation = z.object({
  workload: z.string(),
  models: z.array(z.string()),
  decided: z.boolean(),
  counts,
  anomalies: z.array(
    z.object({
      type: z.string(),
      because: z.string(),
      transactions: z.array(
        z.object({
          name: z.string(),
          invoked: index.nullable(),
          completed: index.nullable(),
          invokedTime: z.number().nullable(),
          completedTime: z.number().nullable(),
          process: z.number(),
          type: outcome,
          value: z.array(z.tuple([z.string(), json, json])),
        }),
      ),
      edges: z.array(
        z.object({
          from: z.string(),
          to: z.string(),
          kind: z.enum([
            "ww",
            "wr",
            "rw",
            "wwp",
            "wrp",
            "rwp",
            "process",
            "realtime",
            "own",
            "differs",
          ]),
          because: z.string(),
          key: json,
          value: json,
          nextValue: json,
          unseenOrder: z.enum(["missing", "inferred"]).optional(),
          fromMop: position,
          toMop: position,
        }),
      ),
      omitted: z.number(),
    }),
  ),
  not: z.array(z.string()),
  alsoNot: z.array(z.string()),
  strongest: z.array(z.string()),
  undecided: z.array(z.string()),
});
