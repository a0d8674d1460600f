/** Every protocol mode keeps its promises. More seeds: `npm run soak -- conformance`. */

import { describe, expect, test } from "vitest";
import { longTest } from "../../../support/long-tests.js";
import { rounds } from "../../../support/rounds.js";
import { simulateCluster } from "./hunt/simulate-cluster.js";
import { NO_PROMISES, PROMISES } from "./modes.js";
import { firstWithout, seedsWhere } from "./protocol/simulated.js";

/** Three at least, because one seed may have hardly any operation between its faults. */
const SEEDS = Math.max(3, rounds(15));
const SEEDS_MAX = 300;

describe("under crashes, pauses, partitions, lost and duplicated messages", () => {
  for (const { mode, simulated, properties } of PROMISES) {
    test(`${mode}: ${Object.keys(properties).join(", ")}`, async () => {
      const failures: string[] = [];
      const { counts } = await seedsWhere(SEEDS, simulated, (run) => {
        for (const [name, holds] of Object.entries(properties)) {
          if (!holds(run)) failures.push(name);
        }
        return true;
      });
      expect(failures).toEqual([]);
      for (const what of ["read ok", "write ok"]) {
        expect(counts[what], what).toBeGreaterThan(2 * SEEDS);
      }
    });
  }

  for (const { mode, simulated, properties } of NO_PROMISES) {
    for (const [name, holds] of Object.entries(properties)) {
      longTest(`${mode}: does not guarantee: ${name}`, async () => {
        expect(await firstWithout(SEEDS_MAX, simulated, holds)).not.toBeNull();
      });
    }
  }
});

/** One simulation of each protocol. */
const PROTOCOLS = new Map(PROMISES.map(({ simulated }) => [simulated.protocol.mode, simulated]));

test.each([...PROTOCOLS])(
  "%s: the same seed gives the same events, and another seed different ones",
  async (_, simulated) => {
    const traceOf = async (seed: number): Promise<string> => {
      const lines: string[] = [];
      await simulateCluster({
        ...simulated,
        seed,
        durationMs: 500,
        network: { trace: (line) => lines.push(line) },
      });
      expect(lines.length).toBeGreaterThan(100);
      return lines.join("\n");
    };
    const trace = await traceOf(7);
    expect(await traceOf(7)).toBe(trace);
    expect(await traceOf(8)).not.toBe(trace);
  },
);
