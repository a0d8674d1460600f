/** Where a node is reached. */

import type { Duplex } from "node:stream";
import type { Address } from "../../nemesis/index.js";

export type { Address };

/** How a client reaches one node. */
export interface Endpoint extends Address {
  readonly name: string;
  /**
   * With the login, such as redis://:secret@127.0.0.1:6379. Only for a `client` whose definition
   * has `url`.
   */
  readonly url?: string;
  /** Opens a socket to the node. It emits "connect", or an error with a `code`. */
  readonly connect: () => Duplex;
}
