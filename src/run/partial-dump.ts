/**
 * Finds out whether the dumps of a store leave out keys, as a first page does.
 *
 * If one dump lacks a key, that node may lack it, even if it passes reads on to another. But a key that a
 * read returns is somewhere. So if no dump has it before that read or after it, the dumps are not whole.
 */

import type { Run } from "./run-context.js";

export class DumpCheck {
  /** A key that proves the dumps to be partial, once there is one. */
  missingKey: string | null = null;
  readonly #run: Run;
  /** Whether a read has returned a value, for each key that was read because no dump had it. */
  readonly #isFound = new Map<string, boolean>();

  constructor(run: Run) {
    this.#run = run;
  }

  /** Called after each round of dumps, with the keys that should exist and that none of them has. */
  async inspect(lacking: readonly string[]): Promise<void> {
    const { prober, baseline, clients, signal } = this.#run;
    this.missingKey ??= lacking.find((key) => this.#isFound.get(key) === true) ?? null;
    const reading = baseline.services.find(({ kind }) => kind === "read");
    if (this.missingKey !== null || prober === null || reading === undefined) return;

    for (const key of lacking.filter((one) => !this.#isFound.has(one))) {
      const { type, value } = await prober.send(
        "read",
        reading.node ?? clients.homes[0]!,
        "routed",
        key,
      );
      if (type !== "ok" || signal.aborted) return;

      this.#isFound.set(key, value !== null);
      if (value !== null) return;
    }
  }
}
