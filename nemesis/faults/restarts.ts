/** Restarts nodes repeatedly, or one after the other. The evidence is the process state. */

import * as z from "zod";
import { formatNumber } from "../../checker/base/text.js";
import { type FaultDefinition, needNodeMethods } from "../fault-definition.js";
import { explainUnusable, joinParts, proveStates } from "../inject/halt-nodes.js";
import {
  type Begin,
  describeTargets,
  type InjectionContext,
  waitForAll,
} from "../inject/injection-context.js";
import { type ObservedState, waitForState } from "../inject/node-fault.js";
import { shuffle } from "../schedule/draw.js";
import { drawNodes } from "../schedule/draw-targets.js";
import { MILLISECONDS, numberParam, type Values } from "../schedule/fault-params.js";
import { parseTime } from "../schedule/statement-values.js";
import { NODE_LIST, NODES, parseNodes } from "../schedule/target-fields.js";
import type { InjectionResult, Target } from "../system.js";
import { poll } from "../timeout.js";
import { findSignalProblem, parseSignal, SIGNALS } from "./kill.js";

const UP = numberParam("crash-loop.up", [50, 500], { unit: "ms" });
const DOWN = numberParam("crash-loop.down", [50, 500], { unit: "ms" });

const crashFields = {
  who: NODES,
  upMs: UP.schema,
  downMs: DOWN.schema,
  atSlowCalls: z.literal(true, "true").exactOptional(),
};

const parseDowntime = (text: string) => ({ downMs: parseTime(text) });

/**
 * Kills the node, restarts it after `downMs`, kills it again `upMs` after it is ready, and so on.
 * The node is restarted when the fault ends.
 *
 * With `atSlowCalls`, the node need not become ready. It is killed during the first call that a
 * slow disk holds. After the next start it is killed during the second such call, and so on. Each
 * kill comes after `upMs` at the latest. The crashes then fall between any two steps of its
 * recovery.
 */
export const CRASH_LOOP: FaultDefinition<typeof crashFields> = {
  fields: crashFields,
  findMissingCapability: needNodeMethods({ kill: "kill", start: "start" }),
  parseSubject: parseNodes,
  words: {
    up: (text) => ({ upMs: parseTime(text) }),
    down: parseDowntime,
    "at-slow-calls": () => ({ atSlowCalls: true }),
  },
  params: [UP, DOWN],
  takesAway: "restarting",
  draw: (context) => ({
    who: drawNodes(context, "one"),
    upMs: UP.draw(context, "up"),
    downMs: DOWN.draw(context, "down"),
  }),
  inject: injectCrashLoop,
  describe: ({ upMs, downMs, atSlowCalls }, nodes) => {
    const when = atSlowCalls ? " during slow disk calls: at most" : ":";
    const times = `${formatNumber(upMs)} ms up, ${formatNumber(downMs)} ms down`;
    return `SIGKILL ${nodes} repeatedly${when} ${times}`;
  },
};

/** Runs an independent crash loop for each node. */
async function injectCrashLoop(
  context: InjectionContext,
  { who, upMs, downMs, atSlowCalls }: Values<typeof crashFields>,
  begin: Begin,
): Promise<InjectionResult> {
  const selected = await context.selectTargets(who, (target) => explainUnusable(target, "killed"));
  if ("why" in selected) return selected;

  const { targets } = selected;
  const value = { ...describeTargets(selected), upMs, downMs, ...(atSlowCalls && { atSlowCalls }) };
  begin(value);

  const reference = Symbol("crash-loop");
  const crashes = new Map<string, number>();
  const crash = async (target: Target): Promise<void> => {
    await context.nodeFault(target).acquire(reference, "killed");
    if ((await waitForState(target, "gone", context.time))?.isExpected === true) {
      crashes.set(target.name, (crashes.get(target.name) ?? 0) + 1);
    }
  };
  const release = (): Promise<void> =>
    waitForAll(targets.map((target) => context.nodeFault(target).release(reference)));
  await context.applyOrRevert(waitForAll(targets.map(crash)), release);

  // Starts the node and kills it during a slow call. For other faults the node counts as down
  // meanwhile, because they would wait until it is ready.
  const interruptStart = async (target: Target): Promise<void> => {
    const countCalls = async (): Promise<number> =>
      (await target.diskHits?.("slow").catch(() => 0)) ?? 0;
    const fatalCall = (await countCalls()) + (crashes.get(target.name) ?? 1);
    const starting = target.start!().catch(() => undefined);
    await poll(upMs, async () => (await countCalls()) >= fatalCall || null, context.time);
    await target.kill!();
    await starting;
    await crash(target);
  };

  const repeaters = targets.map((target) =>
    context.repeat(
      atSlowCalls
        ? [{ afterMs: downMs, act: () => interruptStart(target) }]
        : [
            { afterMs: downMs, act: () => context.nodeFault(target).release(reference) },
            { afterMs: upMs, act: () => crash(target) },
          ],
    ),
  );

  let after: readonly (string | null)[] = [];
  return {
    kind: "done",
    value,
    undo: async () => {
      await Promise.all(repeaters.map((repeater) => repeater.stop()));
      await release();
      after = await context.describeRecovery(targets);
    },
    evidence: async () => ({
      effective: targets.every(({ name }) => (crashes.get(name) ?? 0) > 0),
      evidence: targets
        .map(({ name }, i) => {
          const times = `${name} crashed ${crashes.get(name) ?? 0} times${repeaters[i]?.describeFailure()}`;
          return joinParts(times, after[i]);
        })
        .join("; "),
    }),
  };
}

const rollingFields = {
  who: NODE_LIST,
  downMs: MILLISECONDS,
  gapMs: MILLISECONDS,
  signal: SIGNALS.schema.exactOptional(),
};

/** Minimum time per node of a rolling restart: down, starting, and up for a moment. */
const TURN_MS = 700;
/** In a drawn rolling restart, a node is down for this share of its turn. */
const DOWN_SHARE = 0.3;
/** The share of a turn in which all nodes are up. */
const GAP_SHARE = 0.1;

/** Restarts the nodes one by one in the given order: down for `downMs`, then all up for `gapMs`. */
export const ROLLING: FaultDefinition<typeof rollingFields> = {
  fields: rollingFields,
  findMissingCapability: needNodeMethods({ kill: "kill", start: "start" }),
  findUnsupportedOption: (limits, { signal = "SIGTERM" }) => findSignalProblem(limits, { signal }),
  parseSubject: parseNodes,
  words: { down: parseDowntime, gap: (text) => ({ gapMs: parseTime(text) }), signal: parseSignal },
  takesAway: "restarting",
  draw: ({ nodes, pick, forMs }) => {
    // The restart covers as many nodes as there is time for.
    const count = Math.max(1, Math.min(nodes.length, Math.floor(forMs / TURN_MS)));
    const who = shuffle(nodes, pick, "who").slice(0, count);
    return {
      who,
      downMs: Math.ceil((DOWN_SHARE * forMs) / count),
      gapMs: Math.ceil((GAP_SHARE * forMs) / count),
    };
  },
  inject: injectRollingRestart,
  describe: ({ downMs, gapMs, signal = "SIGTERM" }, nodes) =>
    `${signal} ${nodes} one by one: ${formatNumber(downMs)} ms down, ${formatNumber(gapMs)} ms in between`,
};

/** Resolves when the first node is down; the rest happens in the background. */
async function injectRollingRestart(
  context: InjectionContext,
  // The default signal is that of an operator's rolling restart.
  { who, downMs, gapMs, signal = "SIGTERM" }: Values<typeof rollingFields>,
  begin: Begin,
): Promise<InjectionResult> {
  const state = signal === "SIGKILL" ? "killed" : "terminated";
  const selected = await context.selectTargets(who, (target) => explainUnusable(target, state));
  if ("why" in selected) return selected;

  const { targets } = selected;
  const value = { ...describeTargets(selected), downMs, gapMs, signal };
  begin(value);

  const reference = Symbol("rolling");
  const seen: (ObservedState | null)[] = [];
  const down = async (target: Target): Promise<void> => {
    await context.nodeFault(target).acquire(reference, state);
    seen.push(await waitForState(target, "gone", context.time));
  };
  const release = (): Promise<void> =>
    waitForAll(targets.map((target) => context.nodeFault(target).release(reference)));
  const [first, ...others] = targets;
  if (first !== undefined) await context.applyOrRevert(down(first), release);

  const up = (target: Target) => ({
    afterMs: downMs,
    act: () => context.nodeFault(target).release(reference),
  });
  const steps = others.flatMap((target, i) => [
    up(targets[i] ?? target),
    { afterMs: gapMs, act: () => down(target) },
  ]);
  const last = targets.at(-1);
  const repeater = context.repeat(last === undefined ? steps : [...steps, up(last)], true);

  let after: readonly (string | null)[] = [];
  return {
    kind: "done",
    value,
    undo: async () => {
      await repeater.stop();
      await release();
      after = await context.describeRecovery(targets);
    },
    evidence: async () => {
      const { effective, evidence } = proveStates(targets.slice(0, seen.length), seen, after);
      const missed = targets.slice(seen.length).map(({ name }) => name);
      const shortfall =
        missed.length === 0 ? "" : `; the fault ended before reaching ${missed.join(", ")}`;
      return {
        effective: effective && missed.length === 0,
        evidence: evidence + shortfall + repeater.describeFailure(),
      };
    },
  };
}
