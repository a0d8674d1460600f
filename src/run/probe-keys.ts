/**
 * Measures, key by key, whether the nodes that are not away accept writes. The keys of the workload
 * would not do, because most of them are retired before they are served again.
 */

import type { ProbedKeys, ServedKey } from "../../checker/run/run-record.js";
import { TIMEOUT_MIN_MS } from "../../checker/run/samples.js";
import type { Time } from "../../nemesis/time.js";
import { sleepUntil } from "../../nemesis/timeout.js";
import { countMissing } from "../core/log.js";
import { PROBE_KEYS } from "./prober.js";
import type { Run } from "./run-context.js";
import { waitFor } from "./wait-for.js";

/** The pause between two probes of blocked keys. */
const PAUSE_MS = 50;

export interface Probed {
  readonly keys: ProbedKeys;
  /** The longest time that a successful probe took. */
  readonly slowestMs: number;
}

/**
 * Writes each probe key until a node that is not away has itself acknowledged it, or `limitMs` is
 * over. `usualMs` is how long a write took before the outage. A key is served at once if its first
 * probes succeed in about that time.
 */
export async function probeKeys(
  run: Run,
  { limitMs, usualMs }: { readonly limitMs: () => number; readonly usualMs: number },
): Promise<Probed> {
  const { prober, clients, history, signal, test } = run;
  const { timeline } = run.tracker;
  const nowMs = (): number => history.now() / 1e6;
  const startMs = nowMs();
  const atOnceMs = TIMEOUT_MIN_MS + 2 * usualMs;
  const ended = new AbortController();
  const isOverdue = startCountdown(atOnceMs, ended.signal, run.time);

  let nodes = (clients.writing ?? clients.homes).filter((node) => !timeline.isAway(node));
  const pending = new Set(PROBE_KEYS);
  const atOnce: ServedKey[] = [];
  const takenOver: ServedKey[] = [];
  let slowestMs = 0;
  let looks = 0;

  // Asks one node after the other, and resolves with whether the key was served.
  const probe = async (key: string): Promise<boolean> => {
    for (const asked of nodes) {
      // A probe that was passed on to an absent node must not hide the takeover for long. But the
      // database may have become slower, so the probes get more time as the wait goes on.
      const sentMs = nowMs();
      const timeoutMs = Math.max(atOnceMs, Math.min(test.timeoutMs, (sentMs - startMs) / 4));
      const client = prober!.open(asked, "direct");
      const answer = await client.write(key, Math.ceil(timeoutMs)).finally(() => client.close());

      const node = answer.redirectedTo ?? answer.node;
      if (answer.type === "ok" && !timeline.isAway(node)) {
        const isAtOnce = looks === 0 && !isOverdue();
        const ms = Math.ceil(nowMs() - (timeline.open[0]?.fromMs ?? startMs));
        (isAtOnce ? atOnce : takenOver).push({ key, node, ms, index: history.events });
        slowestMs = Math.max(slowestMs, nowMs() - sentMs);
        nodes = [asked, ...nodes.filter((other) => other !== asked)];
        return pending.delete(key);
      }
      if (signal.aborted || nowMs() - startMs >= limitMs()) break;
    }
    return false;
  };

  // While keys are blocked, they take turns, so that the probes add little to the load.
  const look = async (): Promise<boolean> => {
    const isWorthAll = looks === 0 || (await probe([...pending][looks % pending.size]!));
    if (isWorthAll) await Promise.all([...pending].map(probe));
    looks++;
    return pending.size === 0;
  };
  await waitFor(run, {
    what: `${nodes.join(", ")} to serve every key that kvtest tries`,
    describe: () => countMissing(PROBE_KEYS.length, [...pending]),
    patienceMs: limitMs,
    look,
    pauseMs: () => PAUSE_MS,
  }).finally(() => ended.abort());
  return { keys: { atOnce, takenOver, blocked: [...pending] }, slowestMs };
}

const COUNTDOWN_STEPS = 10;

/**
 * Returns whether kvtest has waited for `ms`. The time is counted in steps, of which a stall uses up
 * only one. Otherwise a reply that kvtest was late to read would look like a takeover.
 */
function startCountdown(ms: number, ended: AbortSignal, time: Time): () => boolean {
  let steps = COUNTDOWN_STEPS;
  const count = async (): Promise<void> => {
    while (steps > 0 && (await sleepUntil(time.nowMs() + ms / COUNTDOWN_STEPS, ended, time))) {
      steps--;
    }
  };
  void count();
  return () => steps === 0;
}
