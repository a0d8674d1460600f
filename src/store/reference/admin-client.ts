/**
 * Sends administrative requests directly to the nodes. They bypass the links (the proxies in which
 * network faults are injected), because a fault may have cut those.
 */

import { REAL_TIME } from "../../../nemesis/index.js";
import type { RunningNode } from "../../cluster/node-program.js";
import type { AdminClient } from "./admin.js";
import { ReplicaConnection } from "./connection.js";

const CONNECT_TIMEOUT_MS = 1_000;

export function createAdminClient(listNodes: () => readonly RunningNode[]): AdminClient {
  return {
    runningNodes: () => listNodes().map(({ name }) => name),
    async request(node, request, timeoutMs) {
      const address = listNodes().find(({ name }) => name === node);
      if (address === undefined) return null;

      const opened = await ReplicaConnection.open(address, Math.min(timeoutMs, CONNECT_TIMEOUT_MS));
      if (opened.kind === "unreachable") return null;
      const answer = await opened.connection.request(request, timeoutMs);
      opened.connection.close();
      return answer.ok === null ? null : answer;
    },
    time: REAL_TIME,
  };
}
