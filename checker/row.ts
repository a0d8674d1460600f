/** This schema is apart from `verdict.ts`, because the script of a report must not carry zod. */

import * as z from "zod/mini";

export const rowSchema = z.object({
  /** Continues the answer, such as `of 5,754 reads`. After "?", it is the reason. */
  detail: z.string(),
  /** The number of stale reads or lost writes. It takes the place of yes or no. */
  count: z.optional(z.int()),
  /** The number of operations of which a share is given. */
  total: z.optional(z.int()),
  /** How many of `count` are among those operations. */
  among: z.optional(z.int()),
  /** The time that the detail names. Of several runs, the one with the longest is shown. */
  ms: z.optional(z.number()),
});

/** The figures and words of a row of the scorecard. */
export type Row = Readonly<z.output<typeof rowSchema>>;
