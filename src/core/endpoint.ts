/** Where a node is reached. */

import type { Duplex } from "node:stream";
import type { Address } from "../../nemesis/index.js";

export type { Address };

/** How a client reaches one node. */
export interface Endpoint extends Address {
  readonly name: string;
  /**
   * Opens a stream to the node through the in-process end of the link, which is cheaper than a TCP connection to `host`
   * and `port`. It emits "connect", or an error with a `code`, as a socket does.
   */
  readonly connect: () => Duplex;
}
