/**
 * Validates the records of a search when they are read. The schemas have the fields that decide a verdict
 * or shape a text. They let all others pass, because the checksums show that kvtest has written those.
 */

import * as z from "zod";
import { TRIAL_PURPOSES } from "../../core/plan/shares.js";
import { storedKnownDefect as known, rerunCommand } from "../../core/test-spec.js";
import { TRIAL_ENDS } from "../../core/trial.js";
import { excuseSchema, validity } from "../../result/diagnosis/result-schemas.js";
import type { StoryText } from "../../result/diagnosis/story-text.js";
import { CAUSES, type ClusterEnd, SIGNS, STOPPERS } from "./cluster.js";

const count = z.int().nonnegative();
const texts = z.array(z.string()).readonly();

export const storyTextSchema: z.ZodType<StoryText> = z.object({
  steps: z.array(z.object({ number: count.nullable(), faults: z.string(), texts })),
  conclusion: z.string(),
  excerpt: texts.nullable(),
  hints: z
    .object({
      heading: z.string(),
      lines: z.array(z.object({ source: z.string(), text: z.string(), count })),
    })
    .optional(),
});

export const observationsSchema = z
  .array(
    z.object({
      signature: z.string(),
      kind: z.string(),
      mayBe: z.array(z.string()).readonly().optional(),
      place: z.string().optional(),
      lost: count.optional(),
      isTotal: z.boolean().optional(),
      traits: texts,
      isImplied: z.boolean().optional(),
    }),
  )
  .min(1)
  .readonly();

const outlineSchema = z.object({
  title: z.string(),
  reason: z.string(),
  expected: texts,
  scorecard: z.array(z.object({ name: z.string(), status: validity, answer: z.string() })),
  untested: z.array(z.object({ what: texts, why: z.string() })),
  excuses: z.array(excuseSchema).optional(),
  assertions: z
    .array(
      z.object({
        kind: z.string(),
        message: z.string(),
        place: z.string(),
        isReached: z.boolean(),
      }),
    )
    .optional(),
  serviceGaps: z
    .array(z.object({ during: z.string(), waitedMs: z.number(), isServed: z.boolean() }))
    .optional(),
  blocked: z.object({ outages: count, keys: count, ms: z.number(), during: z.string() }).optional(),
  origins: z.record(z.string(), z.enum(["new", "known", "new and known"])).optional(),
  known: z.array(known.extend({ count, trials: count, narrower: known.optional() })).optional(),
});

const violationSchema = z.object({ signature: z.string(), title: z.string() });

const label = z.object({
  share: z.string(),
  number: z.int(),
  purpose: z.enum(TRIAL_PURPOSES).optional(),
});

const clusterEnd: z.ZodType<ClusterEnd> = z.discriminatedUnion("kind", [
  z.object({ kind: z.literal("judged"), sign: z.enum(SIGNS).optional() }),
  z.object({ kind: z.literal("not-started"), cause: z.enum(CAUSES) }),
  z.object({ kind: z.literal("suspect"), sign: z.enum(SIGNS), cause: z.enum(CAUSES).optional() }),
  z.object({ kind: z.literal("stopped"), by: z.enum(STOPPERS) }),
]);

const summary = z.object({
  dir: z.string().nullable(),
  command: z.string(),
  rerun: rerunCommand.optional(),
  proven: validity,
  outline: outlineSchema,
  findings: z.array(
    z.object({
      violation: violationSchema,
      signatures: texts,
      text: storyTextSchema,
      traits: texts.optional(),
      observations: observationsSchema.optional(),
      seenMs: z.number().optional(),
    }),
  ),
  trials: count,
  hasRecovered: z.boolean(),
});

const RECORD_SCHEMAS = [
  label.extend({
    kind: z.literal("trial"),
    cluster: count,
    effects: texts,
    traits: texts.optional(),
    end: z.enum(TRIAL_ENDS),
    tookMs: z.number(),
  }),
  z.object({
    kind: z.literal("cluster"),
    cluster: count,
    end: clusterEnd,
    status: validity,
    because: z.string(),
    neighbours: count,
    first: label.optional(),
    whole: label.optional(),
    summary: summary.optional(),
  }),
] as const;

const attempt = z.object({
  dir: z.string().nullable(),
  otherDirs: texts,
  command: z.string(),
  verdict: validity,
  outcome: z.enum(["pass", "fail", "unknown"]),
  because: z.string(),
  defects: z.array(
    z.object({
      name: z.string(),
      title: z.string(),
      story: texts,
      text: storyTextSchema,
      novelty: z.string().optional(),
      entries: z.array(known).optional(),
      rerun: z.object(rerunCommand.omit({ start: true }).shape).nullish(),
    }),
  ),
  violations: z.array(violationSchema),
  details: texts,
  logged: texts,
  outline: outlineSchema.optional(),
});

const shares = z.array(z.object({ name: z.string(), subject: z.string(), effects: texts }));

/** Every line of `results.jsonl` after its header, whichever command has written it. */
export const lineSchema = z.discriminatedUnion("kind", [
  ...RECORD_SCHEMAS,
  z.object({ kind: z.literal("end") }),
  z.object({
    kind: z.literal("search"),
    test: z.string(),
    scope: z.object({ shares, known: z.array(known).optional() }),
  }),
  z.object({
    kind: z.literal("result"),
    result: z.object({
      name: z.string(),
      outcome: attempt.shape.outcome,
      attempts: z.array(attempt).min(1),
    }),
  }),
  z.object({
    kind: z.literal("scope"),
    scope: z.object({ settings: z.array(z.object({ name: z.string(), index: count, shares })) }),
  }),
  z.object({
    kind: z.literal("report"),
    report: z.object({
      settings: z.array(
        z.object({ name: z.string(), status: validity, properties: outlineSchema.shape.scorecard }),
      ),
    }),
  }),
]);
