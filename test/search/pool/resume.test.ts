import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  listEndedTrials,
  listOpenClusters,
  recordLateVerdicts,
} from "../../../src/search/pool/resume.js";
import {
  keepSettled,
  listClusterRecords,
  listTrialRecords,
  type SearchRecord,
} from "../../../src/search/record/records.js";
import { recordCluster, recordTrial } from "./search-records.js";

/** What a process appends before it goes on with a search, if every history passes. */
const recover = (records: readonly SearchRecord[]): readonly SearchRecord[] =>
  recordLateVerdicts(
    records,
    listOpenClusters(records)
      .map(listEndedTrials)
      .filter((trials) => trials.length > 0)
      .map((trials) => ({ end: { kind: "judged" }, status: "valid", because: "", trials })),
  );

const cluster = fc.record({
  walks: fc.nat(3),
  end: fc.constantFrom("verdict", "Ctrl-C", "SIGKILL"),
});
const stoppedProcess = fc.record({
  clusters: fc.array(cluster, { maxLength: 3 }),
  /** If set, it is killed after it has saved so many records of the process before. */
  killedAfter: fc.option(fc.nat(4), { freq: 2 }),
});

test("however often a search is stopped, it keeps each walk that had ended once, and no other", () => {
  let savedWalks = 0;
  fc.assert(
    fc.property(fc.array(stoppedProcess, { maxLength: 4 }), (processes) => {
      const records: SearchRecord[] = [];
      const ended: number[] = [];
      let nowMs = 0;
      let lastWalkMs = 0;

      for (const { clusters, killedAfter } of processes) {
        records.push(...recover(records).slice(0, killedAfter ?? Infinity));
        for (const { walks, end } of killedAfter === null ? clusters : []) {
          const number = Math.max(-1, ...records.map((one) => one.cluster)) + 1;
          const folder = `folder ${number}`;
          for (let walk = 0; walk < walks; walk++) {
            lastWalkMs = ++nowMs;
            ended.push(nowMs);
            records.push(recordTrial(number, { folder, number: nowMs, endedMs: nowMs }));
          }

          const endedMs = ++nowMs;
          if (end === "verdict") records.push(recordCluster(number, "valid", { endedMs }));
          if (end !== "Ctrl-C") continue;
          records.push(
            recordTrial(number, { folder, number: -1, end: "cut", isLast: true, endedMs }),
            recordCluster(number, "unknown", { end: { kind: "stopped", by: "user" }, endedMs }),
          );
        }
      }

      const saved = recover(records);
      savedWalks += listTrialRecords(saved).length;
      const kept = keepSettled([...records, ...saved]);
      const numbers = listTrialRecords(kept).map(({ number }) => number);
      expect(numbers.toSorted((a, b) => a - b)).toEqual(ended);
      expect(listClusterRecords(kept).filter(({ status }) => status !== "valid")).toEqual([]);

      const goesOnFromMs = listClusterRecords(kept).at(-1)?.endedMs ?? 0;
      expect(goesOnFromMs).toBeGreaterThanOrEqual(lastWalkMs);
      expect(goesOnFromMs).toBeLessThanOrEqual(nowMs);
    }),
    { numRuns: 300 },
  );
  expect(savedWalks).toBeGreaterThan(50);
});
