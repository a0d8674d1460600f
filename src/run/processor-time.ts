/** Measures the processor time of the nodes of a cluster, by which a search divides the machine. */

import { sum } from "es-toolkit";
import { type ProcessInfo, readProcesses } from "../../nemesis/host/processes.js";
import type { Target } from "../../nemesis/system.js";
import { sleepUntil } from "../../nemesis/timeout.js";
import type { Run } from "./run-context.js";

/** A node that is killed loses at most the time of one such interval from its count. */
const INTERVAL_MS = 1000;

/** Reports the time since the nodes were started, until `stopped` is aborted. Nodes elsewhere have none. */
export function watchProcessorTime(run: Run, stopped: AbortSignal): void {
  const { system, test, time, observer } = run;
  if (test.simulated === true || test.network === "hosts") return;

  const nodes = system.targets.map((target) => new NodeClock(target));
  const watch = async (): Promise<void> => {
    while (await sleepUntil(time.nowMs() + INTERVAL_MS, stopped, time)) {
      observer.processorTime(sum(await Promise.all(nodes.map((node) => node.read()))));
    }
  };
  void watch();
}

/** The processor time of one node, through all its restarts. */
class NodeClock {
  readonly #target: Target;
  #latest: readonly ProcessInfo[] = [];
  #totalMs = 0;

  constructor(target: Target) {
    this.#target = target;
  }

  async read(): Promise<number> {
    const earlier = this.#latest;
    this.#latest = await this.#readProcesses().catch(() => earlier);
    for (const { pid, cpuMs } of this.#latest) {
      this.#totalMs += Math.max(0, cpuMs - (earlier.find((one) => one.pid === pid)?.cpuMs ?? 0));
    }
    return this.#totalMs;
  }

  /** To list the processes of a node may mean to look at all of the machine, so that waits until one has ended. */
  async #readProcesses(): Promise<readonly ProcessInfo[]> {
    const known = await readProcesses(this.#latest.map(({ pid }) => pid));
    if (known.length > 0 && known.length === this.#latest.length) return known;

    const listed = (await this.#target.processes?.()) ?? [];
    return listed.length === 0 ? [] : readProcesses(listed.map(({ pid }) => pid));
  }
}
