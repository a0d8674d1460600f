/**
 * Reads the checkers' details from a verdict by name and validates them. A verdict.json can come
 * from another version or be edited by hand. Missing or invalid details are null, and their section
 * says so.
 */

// Imported as a namespace, so that bundles leave out unused parts.
import * as z from "zod";
import { memoize } from "../../checker/base/memoize.js";
import type { Json } from "../../checker/history/event.js";
import type { ConvergenceDetails } from "../../checker/run/convergence-details.js";
import type { IsolationDetails } from "../../checker/isolation/details.js";
import type { LinearizabilityDetails } from "../../checker/linearizability/details.js";
import type { StalenessDetails } from "../../checker/staleness/details.js";
import type { RunVerdict } from "../../checker/judge.js";
import type { SurvivalDetails } from "../../checker/run/survival.js";

export interface CheckerDetails {
  readonly isolation: IsolationDetails | null;
  readonly linearizable: LinearizabilityDetails | null;
  readonly fresh: Pick<StalenessDetails, keyof z.output<typeof staleness>> | null;
  readonly converges: ConvergenceDetails | null;
  readonly survived: Pick<SurvivalDetails, "crashes" | "crashCount"> | null;
  readonly consistency: z.output<typeof consistency> | null;
  readonly intact: { readonly shapes: readonly string[] } | null;
  readonly lostWrites: RunVerdict["lostWrites"];
}

export const readCheckerDetails = memoize(
  (verdict: Pick<RunVerdict, "verdicts" | "lostWrites">): CheckerDetails => {
    const details = (checker: string): unknown => detailsOf(verdict, checker);
    return {
      isolation: readIsolationDetails(verdict),
      linearizable: linearizability.safeParse(details("linearizable")).data ?? null,
      fresh: staleness.safeParse(details("fresh")).data ?? null,
      converges: convergence.safeParse(details("converges")).data ?? null,
      survived: survival.safeParse(details("survived")).data ?? null,
      consistency: consistency.safeParse(details("consistency")).data ?? null,
      intact: z.object({ shapes: z.array(z.string()) }).safeParse(details("intact")).data ?? null,
      lostWrites: verdict.lostWrites,
    };
  },
);

/** Reads the details of the isolation checker, or returns null if they are missing or invalid. */
const readIsolationDetails = (verdict: Pick<RunVerdict, "verdicts">): IsolationDetails | null =>
  isolation.safeParse(detailsOf(verdict, "isolation")).data ?? null;

const detailsOf = (verdict: Pick<RunVerdict, "verdicts">, checker: string): unknown =>
  verdict.verdicts.find((each) => each.checker === checker)?.details ?? null;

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

/** The fields that explain a counterexample. Verdicts of earlier versions lack them. */
const explanation = {
  deadEnds: z
    .array(
      z.object({
        order: z.array(index),
        holds: z.string(),
        steps: z.array(z.object({ operation: index, because: z.string() })),
      }),
    )
    .exactOptional(),
  deadEndCount: z.number().exactOptional(),
  longestOrder: z
    .object({
      earlier: index,
      before: z.string(),
      steps: z.array(ordered.extend({ state: z.string() })),
      rejected: z.array(ordered),
    })
    .exactOptional(),
};

const linearizability = z.object({
  model: z.string(),
  keys: z.number(),
  operations: z.number(),
  invalidKeys: z.array(z.string()),
  unknownKeys: z.array(z.string()),
  invalidKeyCount: z.number(),
  unknownKeyCount: z.number(),
  counterexamples: z.array(
    z.object({
      key: z.string().nullable(),
      because: z.string(),
      pattern: z.string(),
      operations: z.array(shownOperation),
      ...explanation,
    }),
  ),
  steps: z.number(),
  stepsMax: z.number(),
}) satisfies z.ZodType<LinearizabilityDetails>;

// Validates only fields that the report shows, so that additional ones do no harm.
const staleness = z.object({
  reads: z.number(),
  stale: z.number(),
  // Verdicts of earlier versions lack this field, because they counted inversions as stale.
  inversions: z.number().default(0),
  share: z.number().nullable(),
  interval: z.tuple([z.number(), z.number()]).nullable(),
  ambiguous: z.number(),
  staleForMs: z
    .object({ p50: z.number(), p95: z.number(), p99: z.number(), max: z.number() })
    .nullable(),
  versionsBehindMax: z.number(),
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
  agreed: z.boolean(),
  timeToAgreeMs: z.number().nullable(),
  differedForMs: z.number().exactOptional(),
  rounds: z.number(),
  keys: z.number(),
  replicas: z.array(z.object({ node: z.string(), dump: index, keys: z.number() })),
  missingReplicas: z.array(z.string()),
  disagreementCount: z.number(),
  disagreements: z.array(disagreement),
  lost: z.array(z.object({ key: z.string(), value: json, invoked: index })),
  lostAt: z.array(index).exactOptional(),
  phantoms: z.array(z.object({ key: z.string(), value: json, node: z.string() })),
  finalState: z.array(disagreement),
}) satisfies z.ZodType<ConvergenceDetails>;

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
  workload: z.enum(["list-append", "rw-register"]),
  models: z.array(z.string()),
  transactions: z.object({ ok: z.number(), info: z.number(), fail: z.number() }),
  decided: z.boolean(),
  anomalyTypes: z.array(z.string()),
  counts,
  tolerated: counts,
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
  certificate: z
    .object({
      level: z.string(),
      replayed: z.boolean(),
      transactions: z.number(),
      commits: z.array(index).nullable(),
    })
    .nullable(),
  problems: z.array(z.object({ line: z.number(), kind: z.string(), message: z.string() })),
  problemCount: z.number(),
}) satisfies z.ZodType<IsolationDetails>;
