/** A message between two nodes, or between a client and a node, as a link recorded it. */

import * as z from "zod";

export const messageSchema = z.object({
  /** Name of a node, or `clients`. */
  from: z.string(),
  to: z.string(),
  /** When the link received it, ns since the start of the run. */
  sent: z.number(),
  /** When the link delivered it; null: it was not delivered before the end of the run. */
  arrived: z.number().nullable(),
  /**
   * Identifies the connection. Both directions have the same number. In Maelstrom tests: 1 + the
   * client's latest invocation.
   */
  connection: z.number(),
  // Absent in files of earlier versions.
  /**
   * Index of the invocation to which a request or reply belongs; null: nodes among themselves, or
   * unknown.
   */
  operation: z.number().nullable().default(null),
  /** Length of the whole message. */
  bytes: z.number(),
  /** The beginning of the message. */
  text: z.string(),
});

export type RecordedMessage = Readonly<z.output<typeof messageSchema>>;
