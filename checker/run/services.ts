/**
 * A service is a kind of request that a node answers. The baseline lists them, and a recovery must
 * bring them back.
 */

import type { Baseline, FailedService } from "./run-record.js";

/** Such as `n2 serves no write ("error: HTTP 503")`. */
export const describeFailure = ({ node, kind, error, key }: FailedService): string =>
  `${node === null ? `no ${kind} succeeds` : `${node} serves no ${kind}`}${key === undefined ? "" : ` of ${key}`} ("${error}")`;

/**
 * The nodes that should serve clients, but answered no probe although other nodes did. With any, a
 * run cannot pass.
 */
export const listSilentNodes = (
  serving: readonly string[],
  { services }: Baseline,
): readonly string[] =>
  services.length === 0
    ? []
    : serving.filter((node) => !services.some((service) => service.node === node));
