/** Records what the nodes report about the assertions in their own code. */

import { RECORDED_MAX } from "../../checker/run/assertions.js";
import type { TestCluster } from "../core/test-cluster.js";
import type { HistoryWriter } from "../result/directory/history-writer.js";

/** A step of a walk mostly takes longer, so a story has the assertion in the step that broke it. */
const POLL_MS = 100;

export class AssertionWatch {
  readonly #cluster: TestCluster;
  readonly #history: HistoryWriter;
  /** The states that were recorded, by the name of their assertion. */
  readonly #recorded = {
    broken: new Map<string, Set<string>>(),
    unreadable: new Map<string, Set<string>>(),
    wanted: new Map<string, Set<string>>(),
  };
  readonly #timer: NodeJS.Timeout;

  constructor(cluster: TestCluster, history: HistoryWriter) {
    this.#cluster = cluster;
    this.#history = history;
    this.#timer = setInterval(() => this.recordNew(), POLL_MS).unref();
  }

  /** Each start of a node repeats its assertions. Only the first time that one has a state is recorded. */
  recordNew(): void {
    // The clock of the history starts with its first event, after the baseline.
    if (this.#history.events === 0) return;

    for (const assertion of this.#cluster.readAssertions?.() ?? []) {
      const { node, kind, message, state } = assertion;
      const group = state === "broken" || state === "unreadable" ? state : "wanted";
      const name = JSON.stringify([kind, message, group === "wanted" ? "" : node]);
      const recorded = this.#recorded[group];
      const states = recorded.get(name) ?? new Set();
      const hasNoRoom = states.size === 0 && recorded.size >= RECORDED_MAX[group];
      if (states.has(state) || hasNoRoom) continue;

      recorded.set(name, states.add(state));
      this.#history.record("assertion", assertion);
    }
  }

  stop(): void {
    clearInterval(this.#timer);
  }
}
