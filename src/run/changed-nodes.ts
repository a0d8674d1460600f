/**
 * Waits for the nodes that a step has emptied or upgraded, before the next node is touched.
 *
 * That a node has started says little. An empty node is back when it has the data of the others, and
 * whoever empties the next one sooner loses data that no database could have kept. An upgraded node
 * is back when it shares writes with the nodes of the other version.
 */

import { union } from "es-toolkit";
import { errorMessage, formatCount, formatDuration, formatList } from "../../checker/base/text.js";
import type { NodeReturn, Remark } from "../../checker/run/run-record.js";
import { readTargets } from "../../nemesis/absent-nodes.js";
import { definitionOf, type Fault } from "../../nemesis/fault.js";
import type { ScheduleEvent } from "../../nemesis/run-schedule.js";
import { sleepUntil } from "../../nemesis/timeout.js";
import { REPAIR_MS } from "../core/database.js";
import { PROBE_PREFIX } from "../core/encoding.js";
import { shorten } from "../core/exchange-text.js";
import { countMissing } from "../core/log.js";
import { listFaults, type Trial } from "../core/trial.js";
import { identify, readDump } from "./replicas.js";
import type { ChangedNodes, Run } from "./run-context.js";
import { chooseRecoveryTimeout, SHORT_TIMEOUT_MS, waitFor } from "./wait-for.js";

/** Whether the nodes of this fault come back without their data. */
function empties({ system, database }: Run, fault: Fault): boolean {
  if (fault.f === "action") return system.actions?.[fault.name]?.wipes === true;
  if (fault.f === "wipe" || fault.f === "remove") return true;

  const { takesAway } = definitionOf(fault.f);
  const isInMemory = database.tolerance.withoutFaults?.includes("kill-all") === true;
  return isInMemory && (takesAway === "down" || takesAway === "restarting");
}

/**
 * Takes note of the begin or the end of a fault. If the fault empties a node, returns the other nodes
 * that may still lack their data. The history needs those, because they explain a loss.
 */
export function noteChange(run: Run, fault: Fault, event: ScheduleEvent): readonly string[] {
  const { changes } = run;
  const { id, phase, value } = event;
  if (phase === "end") {
    changes.calmSinceMs = run.time.nowMs();
    if (fault.f !== "action") return [];

    // An action deletes data only after it has succeeded.
    changes.openActions.delete(id);
    if (value["effective"] === true) changes.succeeded.add(fault.name);
    else changes.emptied.delete(id);
    return [];
  }

  const nodes = readTargets(value);
  if (fault.f === "upgrade") for (const node of nodes) changes.upgraded.add(node);
  if (nodes.length === 0 || !empties(run, fault)) return [];

  // A written schedule waits for no repair, and neither does one restart or upgrade of several nodes.
  // But an action waits for those that were open before it.
  const emptied =
    fault.f === "action" ? listEmptied(changes) : [...changes.emptied.values()].flat();
  const earlier = union(emptied, [...changes.unrepaired]);
  const unrepaired = union(
    earlier.filter((node) => !nodes.includes(node)),
    fault.f === "rolling" || fault.f === "upgrade" ? nodes.slice(0, -1) : [],
  );
  changes.emptied.set(id, nodes);
  if (fault.f === "action") changes.openActions.add(id);
  changes.hasRiskedData ||= unrepaired.length > 0;
  return unrepaired;
}

const listEmptied = ({ emptied, openActions }: ChangedNodes): readonly string[] => [
  ...new Set([...emptied].flatMap(([id, nodes]) => (openActions.has(id) ? [] : nodes))),
];

/** Waits for the nodes that were emptied so far. Resolves with whether they are known to have their data. */
export async function awaitKnownRepair(run: Run): Promise<boolean> {
  const missing = await awaitRepair(run);
  return missing === null && !run.signal.aborted && run.changes.unrepaired.size === 0;
}

/** Waits for the nodes that earlier trials have emptied, if this trial may empty another one. */
export async function awaitEarlierRepairs(run: Run, trial: Trial): Promise<void> {
  if (!listFaults([trial]).some(({ fault }) => empties(run, fault))) return;

  // If the time of the test is over, the trial injects nothing.
  await awaitRepair({ ...run, signal: AbortSignal.any([run.signal, run.endTrials]) });
}

/** Whether the wait for a repair compares dumps. They can be equal only while no client writes. */
export const needsQuiet = (run: Run): boolean =>
  run.changes.emptied.size > 0 && findDump(run) !== undefined;

/** What a workload does through its own methods of the client need not show in a dump. */
const findDump = ({ clients, workload }: Run) =>
  workload.methods === undefined ? clients.dump : undefined;

/**
 * Waits for all nodes that have been changed. No fault may be in effect. Resolves with the reason if
 * one of them is not back, and otherwise with null. What cannot be measured is added to `untested`.
 */
export async function awaitChangedNodes(run: Run, untested: Remark[]): Promise<string | null> {
  return (await awaitRepair(run)) ?? (await awaitMixedService(run, untested));
}

/** Resolves with the reason if the emptied nodes are seen to lack something, and otherwise with null. */
async function awaitRepair(run: Run): Promise<string | null> {
  const { changes, database, system, test, time, signal } = run;
  const nodes = listEmptied(changes);
  if (nodes.length === 0) return null;

  const { repair } = database.tolerance;
  if (typeof repair === "number") await sleepUntil(changes.calmSinceMs + repair, signal, time);

  const compareDumps = createDumpComparison(run);
  const explainNode = async (node: string): Promise<readonly string[]> => {
    // The probe key may not exist, and some nodes answer that with an error.
    const mayAsk = isReader(run, node) && !run.baseline.failAbsent.includes(node);
    const answer = mayAsk ? await run.prober?.send("read", node, "direct") : undefined;
    if (answer && answer.type !== "ok") return [`reads at ${node} fail (${answer.error})`];

    const failure = await system.checkRepair?.(node).then(() => undefined, errorMessage);
    return failure === undefined ? [] : [`repair.until fails (${failure})`];
  };
  const listMissing = async (): Promise<readonly string[]> => {
    const ofNodes = (await Promise.all(nodes.map(explainNode))).flat();
    return [...ofNodes, ...(await compareDumps())];
  };

  // Replicas that have failed to agree before are unlikely to do so now.
  const isHopeless =
    run.agreement.hasDiverged || (findDump(run) !== undefined && changes.unrepaired.size > 0);
  const usualMs = test.recoveryTimeoutMs ?? Math.max(REPAIR_MS, chooseRecoveryTimeout(run));
  const missing = await awaitReturn(run, {
    nodes,
    after: "wipe",
    listMissing,
    timeoutMs: () => (isHopeless || run.tracker.hasFailed ? SHORT_TIMEOUT_MS : usualMs),
  });
  if (signal.aborted) return null;

  for (const id of changes.emptied.keys()) {
    if (!changes.openActions.has(id)) changes.emptied.delete(id);
  }
  const isMeasured = (findDump(run) ?? repair) !== undefined;
  if (missing === null && findDump(run) !== undefined) changes.unrepaired.clear();
  for (const node of nodes) {
    if (missing === null && isMeasured) changes.unrepaired.delete(node);
    else changes.unrepaired.add(node);
  }
  return missing;
}

/** Returns a function that says what keeps the dumps from being equal, with an entry for each key. */
function createDumpComparison(run: Run): () => Promise<readonly string[]> {
  const { test, clients, prober, signal } = run;
  const dump = findDump(run);
  let earlier = Infinity;
  let hasRead = false;

  return async () => {
    if (dump === undefined) return [];

    const answers = await Promise.all(test.nodes.map(dump));
    const failed = answers.findIndex(({ type }) => type !== "ok");
    if (failed >= 0) return [`the dump of ${test.nodes[failed]} fails (${answers[failed]!.error})`];

    const states = answers.map(({ value }) => readDump(value));
    const keys = new Set(states.flatMap((state) => [...state.keys()]));
    const differing = [...keys].filter((key) => {
      const held = states
        .filter((state) => state.has(key))
        .map((state) => identify(state.get(key)!));
      const isEqual =
        held.length >= (clients.replicas ?? states.length) && new Set(held).size === 1;
      return !isEqual && !key.startsWith(PROBE_PREFIX);
    });

    // Some databases repair a key only when it is read.
    if (differing.length === earlier && !hasRead) {
      hasRead = true;
      for (const key of differing) {
        if (!signal.aborted) await prober?.send("read", clients.homes[0]!, "routed", key);
      }
    }
    earlier = differing.length;
    return differing.map(() => `the dumps differ in ${formatCount(differing.length, "key")}`);
  };
}

/** Whether this node must serve the reads of its own clients. */
const isReader = ({ serving, baseline }: Run, node: string): boolean =>
  serving.includes(node) &&
  baseline.services.some((service) => service.node === node && service.kind === "read");

/** The nodes that serve reads of clients, and those that must converge because they answer one now. */
async function listReaders(run: Run): Promise<readonly string[]> {
  const { test, clients, prober } = run;
  const mayAskOthers =
    test.convergesIfReadable === true && clients.replicas === null && findDump(run) === undefined;
  const answers = async (node: string): Promise<boolean> =>
    mayAskOthers && (await prober?.send("read", node, "direct", PROBE_PREFIX))?.type === "ok";

  const canRead = await Promise.all(
    test.nodes.map(async (node) => isReader(run, node) || answers(node)),
  );
  return test.nodes.filter((_, i) => canRead[i]);
}

/** Waits until new keys that are written through each node show at all nodes, of either version. */
async function awaitMixedService(run: Run, untested: Remark[]): Promise<string | null> {
  const { changes, system, database, clients, prober, test, history, baseline } = run;
  const nodes = [...changes.upgraded];
  changes.upgraded.clear();
  if (nodes.length === 0) return null;

  const skip = (why: string): null => {
    untested.push({ what: "service by nodes of both versions", why });
    return null;
  };
  if (database.tolerance.withoutFaults?.includes("mixed-versions")) {
    return skip("the definition lists it under `withoutFaults`");
  }
  if (new Set(system.targets.map((target) => target.startedVersion?.())).size < 2) return null;

  const dump = clients.replicas === null ? findDump(run) : undefined;
  const readers = await listReaders(run);
  const witnesses = dump === undefined ? readers : test.nodes;
  if (prober === null || !nodes.every((node) => witnesses.includes(node))) {
    return skip("kvtest cannot ask each node for a key; add a `dump`");
  }

  const explainUnseen = async (node: string, key: string): Promise<readonly string[]> => {
    const isRead = readers.includes(node);
    const { type, value, siblings, error } = await (isRead
      ? prober.send("read", node, "direct", key)
      : dump!(node));
    if (type !== "ok") return [`reads at ${node} fail (${error})`];

    const isSeen = isRead ? (siblings?.[0] ?? value) !== null : readDump(value).has(key);
    return isSeen ? [] : [`a new write does not reach ${node}`];
  };

  // Where only some nodes accept writes, a restart may have changed which.
  const mustEachWrite = clients.homes.every((home) =>
    baseline.services.some(({ node, kind }) => node === home && kind === "write"),
  );
  const attempts: (readonly string[])[] = [];
  let polls = 0;
  const listMissing = async (): Promise<readonly string[]> => {
    // A write may be lost on its way, so further ones follow at growing intervals.
    if (++polls >= 2 ** attempts.length) {
      const keys = clients.homes.map((_, i) => `${PROBE_PREFIX}${history.events}x${polls}x${i}`);
      const written: string[] = [];
      let failure: string | null = null;
      for (const [i, home] of clients.homes.entries()) {
        const { type, error } = await prober.send("write", home, "routed", keys[i]);
        if (type === "ok") written.push(keys[i]!);
        else failure ??= `writes at ${home} fail (${error})`;
      }
      if (failure !== null && (mustEachWrite || written.length === 0)) return [failure];
      attempts.push(written);
    }

    let missing: readonly string[] = [];
    for (const keys of attempts) {
      const asked = keys.flatMap((key) => witnesses.map((node) => explainUnseen(node, key)));
      missing = (await Promise.all(asked)).flat();
      if (missing.length === 0) break;
    }
    return missing.slice(0, 1);
  };
  return awaitReturn(run, {
    nodes,
    after: "upgrade",
    listMissing,
    timeoutMs: () => chooseRecoveryTimeout(run),
  });
}

interface ReturnWait extends Pick<NodeReturn, "nodes" | "after"> {
  /** What the nodes still lack. A list that is shorter than any before counts as progress. */
  readonly listMissing: () => Promise<readonly string[]>;
  readonly timeoutMs: () => number;
}

const PAUSE_MS = 200;

/** Waits until nothing is missing, and records how that ended. Resolves with the reason, or null. */
async function awaitReturn(
  run: Run,
  { nodes, after, listMissing, timeoutMs }: ReturnWait,
): Promise<string | null> {
  const who = formatList(nodes);
  const aim = after === "wipe" ? "get the data of the others" : "serve beside the other version";
  const startMs = run.time.nowMs();
  let missing: readonly string[] = [];
  let fewest = Infinity;

  const { isDone } = await waitFor(run, {
    what: `${who} to ${aim}`,
    describe: () => countMissing(1, missing.slice(0, 1)),
    timeoutMs,
    pauseMs: () => PAUSE_MS,
    async poll() {
      missing = await listMissing();
      const hasProgressed = missing.length < fewest;
      fewest = Math.min(fewest, missing.length);
      return missing.length === 0 || (hasProgressed && "progress");
    },
  });
  if (run.signal.aborted) return null;

  const waitedMs = Math.round(run.time.nowMs() - startMs);
  const why = isDone
    ? null
    : `${who} did not ${aim} within ${formatDuration(waitedMs)}: ${shorten(missing[0]!)}`;
  run.history.record("returned", { nodes, after, waitedMs, missing: why });
  return why;
}
