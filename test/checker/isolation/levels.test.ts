import { expect, test } from "vitest";
import { rounds } from "../../support/rounds.js";
import { compareWithAxioms } from "./decisions.js";
import { smallEvents, wideEvents } from "./random-history.js";

for (const workload of ["list-append", "rw-register"] as const) {
  test(`${workload}: verdicts match the axioms of every level`, () => {
    const counts = compareWithAxioms(smallEvents(workload), workload, rounds(1000));
    for (const [level, { holds, violated }] of Object.entries(counts)) {
      expect(holds, level).toBeGreaterThan(rounds(150));
      // Registers never violate read uncommitted, and lists rarely do.
      if (!level.includes("read-uncommitted")) expect(violated, level).toBeGreaterThan(rounds(10));
    }
  });

  test(`${workload}: so do the verdicts on large transactions`, () => {
    const counts = compareWithAxioms(wideEvents(workload), workload, rounds(600));
    for (const level of ["read-atomic", "snapshot-isolation", "serializable"]) {
      expect(Math.min(counts[level]!.holds, counts[level]!.violated), level).toBeGreaterThan(
        rounds(10),
      );
    }
  });
}
