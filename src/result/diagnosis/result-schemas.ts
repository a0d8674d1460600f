/**
 * The parts of a result that files contain. The modules that compute them import only types from
 * here, so that printing a result does not load all of zod.
 */

import * as z from "zod";
import type { CheckerName } from "../../../checker/checker-names.js";
import { rowSchema } from "../../../checker/row.js";
import { EXCUSE_REASONS } from "../../../checker/run/excuses.js";

export const validity = z.enum(["valid", "unknown", "invalid"]);

/** Any text, because users name their own checkers. */
export const checkerName = z.string() as z.ZodType as z.ZodType<CheckerName>;

export const excuseSchema = z.object({
  reason: z.enum(EXCUSE_REASONS),
  count: z.int().positive(),
  example: z.string(),
});

export const subjectSchema = z.object({
  database: z.string(),
  /** The version of the database, or null if it is not known. */
  version: z.string().nullable(),
  nodes: z.int(),
  /** Set if the nodes were simulated instead of being real processes. */
  simulated: z.literal(true).optional(),
  settings: z.array(z.string()).readonly(),
  expected: z.array(z.string()).readonly(),
});

export const scoreSchema = z.object({
  /** Such as `linearizable`, `stale reads`, `converges`, `serializable` or `p99 < 50ms`. */
  name: z.string(),
  /** The checker that decides it. Absent in files of earlier versions. */
  checker: checkerName.optional(),
  /** Valid is the good answer, whether that is `yes` or `none`. */
  status: validity,
  /** `yes`, `no`, `none`, a number such as `1,204`, or `?`. */
  answer: z.string(),
  ...rowSchema.shape,
  /** Whether the test expects it by name, so that it decides the exit code. */
  isExpected: z.boolean(),
});

export const tableRowSchema = z.object({
  /** The name of the trial. */
  name: z.string(),
  /** How many trials have this name. Default: 1. */
  times: z.int().optional(),
  /** That name with remarks, such as the node that the trial hit. */
  trial: z.string(),
  cells: z
    .array(z.object({ text: z.string(), status: validity, count: z.int().optional() }))
    .readonly(),
  /** Such as `yes` or `writes stop`; empty if that was not measured. */
  available: z.string(),
  /** Set if that names an outage which ended before the fault did. */
  hasPause: z.literal(true).optional(),
  /** Set if it names one which lasted until the fault ended. */
  hasStop: z.literal(true).optional(),
});

export const tableSchema = z.object({
  /** The properties. A property is required if the verdict depends on it. */
  columns: z.array(z.object({ name: z.string(), isRequired: z.boolean() })).readonly(),
  rows: z.array(tableRowSchema).readonly(),
});
