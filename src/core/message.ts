/** A message between two nodes, or between a client and a node, as a link recorded it. */

export interface RecordedMessage {
  /** Name of a node, or `clients`. */
  readonly from: string;
  readonly to: string;
  /** When the link received it, ns since the start of the run. */
  readonly sent: number;
  /** When the link delivered it; null: it was not delivered before the end of the run. */
  readonly arrived: number | null;
  /**
   * Identifies the connection. Both directions have the same number. In Maelstrom tests: 1 + the
   * client's latest invocation.
   */
  readonly connection: number;
  /**
   * Index of the invocation to which a request or reply belongs; null: nodes among themselves, or
   * unknown.
   */
  readonly operation: number | null;
  /** Length of the whole message. */
  readonly bytes: number;
  /** The beginning of the message. */
  readonly text: string;
}
