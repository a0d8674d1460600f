/** Serializable transactions under faults are valid with twenty seeds. */

import { expect, test } from "vitest";
import type { IsolationDetails } from "../../checker/isolation/details.js";
import type { RunVerdict } from "../../checker/judge.js";
import { freshDir, kvtest, listProcesses } from "../cli/kvtest.js";
import { rounds } from "../support/rounds.js";

const SEEDS = Array.from({ length: rounds(20) }, (_, i) => String(i + 1));

for (const workload of ["list-append", "rw-register"]) {
  test(`${workload} with serializable isolation is valid under partition and kill`, async () => {
    for (const seed of SEEDS) {
      const out = freshDir();
      const flags = [
        "--set",
        "isolation=serializable",
        "--nemesis",
        "partition,kill",
        "--time-limit",
        "6",
      ];
      const { stdout } = await kvtest([
        "run",
        "--workload",
        workload,
        ...flags,
        "--seed",
        seed,
        "--out",
        out,
        "--json",
      ]);
      const { status, because, verdicts } = JSON.parse(stdout) as RunVerdict;
      const details = verdicts.find(({ checker }) => checker === "isolation")
        ?.details as IsolationDetails;
      console.log(`${workload}, seed ${seed}: ${status}, ${JSON.stringify(details.transactions)}`);
      expect({ seed, status, because }).toEqual({ seed, status: "valid", because });
      expect(details.strongest).toEqual(["strict-serializable"]);
      expect(listProcesses(out)).toEqual([]);
    }
  });
}
