/**
 * Learns how a follower refuses a write, in a store whose followers answer reads. A leader that is cut off
 * fails writes too, and only a reply that no follower gives shows that it still takes itself for the leader.
 * So a follower is cut off once, before the trials, as the control of that experiment.
 */

import { findForm } from "../../../checker/run/log-form.js";
import { sleepUntil } from "../../../nemesis/timeout.js";
import type { Completion } from "../../core/client.js";
import type { TestCluster } from "../../core/test-cluster.js";
import type { ReplyForms } from "./reply-forms.js";

/** The kinds of `ReplyForms` whose forms are the errors of writes at a follower. */
export const FOLLOWER = "follower";
export const CUT_OFF_FOLLOWER = "cut-off follower";

interface FollowerOptions {
  readonly cluster: Pick<TestCluster, "system" | "time">;
  readonly nodes: readonly string[];
  /** Sends a request to a node, without following a redirect. */
  readonly probe: (f: "read" | "write", node: string) => Promise<Completion>;
  readonly forms: ReplyForms;
  /** How long an election takes. Null if the trials cut no node off, so that no control is needed. */
  readonly failoverMs: number | null;
  readonly signal: AbortSignal;
}

const PAUSE_MS = 100;
/** A follower is cut off for so many failovers, after which it must have given up its leader. */
const CUT_FAILOVERS = 2;
/** Its return may cause an election, for which the cluster gets so many. */
const RETURN_FAILOVERS = 10;

/** Adds the replies to `forms`, unless an earlier cluster has done so. */
export async function learnFollowerReplies(options: FollowerOptions): Promise<void> {
  const { cluster, nodes, probe, forms, failoverMs, signal } = options;
  const { time, system } = cluster;
  if (forms.hasAny(CUT_OFF_FOLLOWER)) return;

  const writes = await Promise.all(nodes.map((node) => probe("write", node)));
  const place = writes.findIndex(({ type }) => type !== "ok");
  const follower = nodes[place];
  if (follower === undefined || writes.every(({ type }) => type !== "ok")) return;
  if ((await probe("read", follower)).type !== "ok") return;

  forms.add(FOLLOWER, findForm(writes[place]!.error ?? ""));
  const { network } = system;
  if (failoverMs === null || network === undefined) return;

  /** Repeats an attempt until it succeeds, or this time is over. */
  const repeat = async (forMs: number, attempt: () => Promise<boolean>): Promise<void> => {
    const endMs = time.nowMs() + forMs;
    for (let isLast = false; !isLast; ) {
      isLast = time.nowMs() >= endMs;
      if ((await attempt()) || !(await sleepUntil(time.nowMs() + PAUSE_MS, signal, time))) return;
    }
  };

  const others = nodes.filter((node) => node !== follower);
  const links = others.flatMap(
    (node) =>
      [
        [follower, node],
        [node, follower],
      ] as const,
  );
  const seen: string[] = [];
  try {
    await Promise.all(links.map(([from, to]) => network.cut(from, to)));
    await repeat(CUT_FAILOVERS * failoverMs, async () => {
      const { type, error = "" } = await probe("write", follower);
      if (type !== "ok") seen.push(findForm(error));
      return false;
    });
  } finally {
    await Promise.all(links.map(([from, to]) => network.heal(from, to)));
  }
  for (const form of signal.aborted ? [] : seen) forms.add(CUT_OFF_FOLLOWER, form);

  // The trials begin when one node leads, and all others know it.
  await repeat(RETURN_FAILOVERS * failoverMs, async () => {
    const replies = await Promise.all(nodes.map((node) => probe("write", node)));
    const refusals = replies.filter(({ type }) => type !== "ok");
    const isUsual = ({ error = "" }: Completion): boolean => forms.has(FOLLOWER, findForm(error));
    return refusals.length < nodes.length && refusals.every(isUsual);
  });
}
