/** The counts of situations, as sweeps and campaigns save them. Checkers need only the types. */

import * as z from "zod/mini";

const situationCount = z.object({
  id: z.string(),
  name: z.string(),
  count: z.int().check(z.nonnegative()),
  /** What stood in the way of the situation; null if nothing is known to. */
  obstacle: z.nullable(z.string()),
  /** Set if the definition or the test rules the situation out. */
  isRuledOut: z.optional(z.literal(true)),
  /** The names of the trials that ran in order to bring the situation about. */
  trials: z.readonly(z.array(z.string())),
});

/** How often a situation happened in one or more runs. */
export type SituationCount = Readonly<z.output<typeof situationCount>>;

export const reachedSchema = z.object({
  situations: z.readonly(z.array(situationCount)),
  /** The times that nodes were away, that one was restarted, and that counted messages were held. */
  totals: z.optional(
    z.object({
      outages: z.int(),
      restarts: z.int(),
      holds: z.int(),
      /** The faults whose nodes vanished in silence. Earlier versions did not count them, or the next. */
      silences: z.optional(z.int()),
      /** The faults that interrupted a catch-up. */
      interruptions: z.optional(z.int()),
    }),
  ),
  /** How often each kind of fault took effect. */
  faults: z.optional(z.readonly(z.array(z.object({ name: z.string(), count: z.int() })))),
  /** For each takeover that probes saw: the time from the loss of the nodes until every key was served. */
  takeoversMs: z.optional(z.readonly(z.array(z.number()))),
  /** For each kill whose nodes came back: the time from their start until all were ready. */
  restartsMs: z.optional(z.readonly(z.array(z.number()))),
  /** How long the cluster took each time that it was parked and then went on. Absent if it never was. */
  slowRecoveriesMs: z.optional(z.readonly(z.array(z.number()))),
});

/** What the database went through. */
export type Reached = Readonly<z.output<typeof reachedSchema>>;
