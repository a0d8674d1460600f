/**
 * Administration of a reference-store cluster: add and remove members, read the member list,
 * promote a leader.
 */

import { isArray, isObject } from "../../../checker/base/json.js";
import type { System, Time } from "../../../nemesis/index.js";
import { poll } from "../../../nemesis/timeout.js";
import type { RequestResult } from "./connection.js";
import { leaderTerm } from "./leadership.js";
import type { Json, NodeRequest, Request } from "./server/protocol/wire.js";

/** Sends administrative requests to the nodes of a cluster. */
export interface AdminClient {
  /** Names of the nodes whose processes are running. */
  runningNodes(): readonly string[];
  /** Returns null when the node does not answer. */
  request(
    node: string,
    request: Request | NodeRequest,
    timeoutMs: number,
  ): Promise<RequestResult | null>;
  readonly time: Time;
}

/**
 * The timeout of a membership change. It is longer than a node's own timeout for the change, and
 * shorter than the time that the nemesis allows for injecting a fault.
 */
const CHANGE_TIMEOUT_MS = 25_000;
const PROMOTION_TIMEOUT_MS = 5_000;
const REQUEST_TIMEOUT_MS = 8_000;
const HEALTH_TIMEOUT_MS = 300;
const RETRY_DELAY_MS = 100;

/**
 * The parts of `System` that administer the cluster. Contains only the actions that `can` allows.
 */
export function createAdminActions(
  admin: AdminClient,
  can: { readonly members: boolean; readonly leader: boolean },
): Pick<System, "remove" | "add" | "members" | "promote"> {
  const memberActions: Pick<System, "remove" | "add" | "members"> = {
    remove: (node) => changeMembers(admin, "remove", node),
    add: (node) => changeMembers(admin, "add", node),
    members: () => fetchMembers(admin),
  };
  return {
    ...(can.members && memberActions),
    ...(can.leader && { promote: (node) => promote(admin, node) }),
  };
}

/** Asks the running nodes in turn until one reports success. The request is idempotent. */
async function changeMembers(
  admin: AdminClient,
  change: "add" | "remove",
  node: string,
): Promise<void> {
  let lastProblem = "no node is running";
  const done = await poll(
    CHANGE_TIMEOUT_MS,
    async () => {
      for (const asked of admin.runningNodes()) {
        const answer = await admin.request(
          asked,
          { op: "voters", change, node },
          REQUEST_TIMEOUT_MS,
        );
        if (answer?.ok === true) return true;
        if (answer === null) continue;

        lastProblem = `${asked}: ${answer.message}`;
        if (answer.error === "bad-request" || answer.error === "unsupported") {
          throw new Error(lastProblem);
        }
        if (answer.error !== "not-leader") return null;
      }
      return null;
    },
    admin.time,
    RETRY_DELAY_MS,
  );
  if (done === null) throw new Error(`${change} ${node}: ${lastProblem}`);
}

/**
 * Reads the member list from a node that has the latest list: the raft leader, or a ring member
 * with no change in progress.
 */
async function fetchMembers(admin: AdminClient): Promise<readonly string[]> {
  const members = await poll(
    CHANGE_TIMEOUT_MS,
    async () => {
      for (const node of admin.runningNodes()) {
        const answer = await admin.request(node, { op: "health" }, HEALTH_TIMEOUT_MS);
        const latest = answer?.ok === true ? readMembers(answer.value) : null;
        if (latest !== null) return latest;
      }
      return null;
    },
    admin.time,
    RETRY_DELAY_MS,
  );
  if (members === null) throw new Error("no running node returned the current member list");
  return members;
}

/**
 * Reads the members from a health reply: the `voters` in raft mode, or the `ring` in quorum mode.
 * Returns null if the list of this node may be out of date.
 */
function readMembers(health: Json): readonly string[] | null {
  if (!isObject(health)) return null;
  const { ring, step, voters } = health;
  const isLatest = voters === undefined ? step === undefined : leaderTerm(health) !== null;
  const names = isLatest ? (voters ?? ring) : undefined;
  return isArray(names) ? names.filter((name) => typeof name === "string") : null;
}

/**
 * Repeats the request until the node leads, because the node can win the election only once it has
 * the latest writes.
 */
async function promote(admin: AdminClient, node: string): Promise<void> {
  let lastProblem = "it does not answer";
  const done = await poll(
    PROMOTION_TIMEOUT_MS,
    async () => {
      const answer = await admin.request(node, { op: "promote" }, REQUEST_TIMEOUT_MS);
      if (answer?.ok === true) return true;
      lastProblem = answer?.message ?? "it does not answer";
      return null;
    },
    admin.time,
    RETRY_DELAY_MS,
  );
  if (done === null) throw new Error(`${node} did not become leader: ${lastProblem}`);
}
