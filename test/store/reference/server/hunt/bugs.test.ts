/** Simulations detect the planted bugs, and the same clusters without the bugs are valid. */

import { describe, expect, test } from "vitest";
import { pairEvents } from "../../../../../checker/index.js";
import { isSoakRun } from "../../../../support/rounds.js";
import { createBugHunt, huntBug, huntWithSeed, withoutBug } from "./hunt.js";
import { PATCHED_BUGS } from "./patched-bugs.js";
import { ALL_BUGS, applyPatch } from "./variants.js";

const SEEDS_MAX = 2000;
/** Number of seeds for each cluster without its bug. */
const CLEAN_SEEDS = isSoakRun ? 30 : 1;

const HUNTS = ALL_BUGS.map((bug) => ({ name: bug.name, hunt: createBugHunt(bug) }));

/**
 * The first seeds that detect a bug, unless it is seed 1, to save half a minute of searching. Soak
 * runs search.
 */
const FIRST_SEEDS: { readonly [bug: string]: number } = {
  "abd-ack-before-fsync": 652,
  "abd-late-reply-counted": 17,
  "abd-no-query": 41,
  "abd-no-tie-break": 21,
  "abd-no-write-back": 16,
  "gossip-ack-before-fsync": 54,
  "leader-ack-before-fsync": 6,
  "leader-ack-before-quorum": 8,
  "leader-cas-not-atomic": 3,
  "leader-compaction-loses-last-key": 108,
  "leader-compaction-loses-vote": 1776,
  "leader-no-election-restriction": 13,
  "leader-no-fencing": 17,
  "leader-no-read-index": 5,
  "leader-no-version-check": 2,
  "leader-restart-no-resend": 6,
  "leader-snapshot-loses-last": 3,
  "leader-vote-not-durable": 1290,
  "quorum-ack-before-fsync": 144,
  "quorum-ack-before-quorum": 12,
  "quorum-dot-reused": 66,
  "quorum-hint-deleted-before-ack": 41,
  "quorum-hint-overwrites": 2,
  "quorum-merkle-skips-last-child": 5,
  "quorum-read-ignores-replies": 3,
  "quorum-read-repair-overwrites": 76,
  "quorum-tombstone-collected-early": 14,
  "quorum-transfer-dropped-before-ack": 95,
  "quorum-write-forwarded-twice": 4,
  "quorum-write-quorum-off-by-one": 2,
  "raft-ack-before-fsync": 62,
  "raft-ack-before-quorum": 15,
  "raft-commits-earlier-term": 137,
  "raft-config-before-own-term": 1123,
  "raft-config-not-logged": 32,
  "raft-conflict-not-truncated": 690,
  "raft-lease-unbounded": 586,
  "raft-no-election-restriction": 19,
  "raft-no-log-matching": 3,
  "raft-no-read-index": 16,
  "raft-read-before-own-term": 41,
  "raft-retry-applied-twice": 53,
  "raft-snapshot-drops-sessions": 19,
  "raft-term-not-durable": 1682,
  "raft-vote-not-durable": 45,
  "sequencer-ack-before-quorum": 4,
  "sequencer-read-without-waiting": 7,
  "sequencer-retry-ordered-twice": 64,
};

test.each(PATCHED_BUGS)("the patch $name applies to the current protocols", ({ name, patch }) => {
  expect(applyPatch(name, patch).size).toBeGreaterThan(0);
});

test("a patch whose text is missing or ambiguous is refused with its name, the file and the text", () => {
  const apply = (from: string) => () => applyPatch("old", [{ file: "raft/raft.ts", from, to: "" }]);
  expect(apply("no such code")).toThrow(
    "The patch old no longer applies: src/store/reference/server/raft/raft.ts contains this text 0 times: no such code",
  );
  expect(apply("return")).toThrow(/contains this text \d\d+ times: return/);
});

describe.each(HUNTS)("$name", ({ name, hunt }) => {
  const firstSeed = FIRST_SEEDS[name] ?? 1;

  test(`is detected within ${SEEDS_MAX} seeds, with a witness`, async () => {
    const found = await huntBug(hunt, SEEDS_MAX, isSoakRun ? 1 : firstSeed);
    expect(found?.verdict.witness.length).toBeGreaterThan(0);
    if (found?.seed !== firstSeed) console.log(`update FIRST_SEEDS: "${name}": ${found?.seed},`);
  });

  test("the same cluster without it is valid for the same seed, with successful operations and faults", async () => {
    const control = withoutBug(hunt);
    for (let seed = firstSeed; seed < firstSeed + CLEAN_SEEDS; seed++) {
      const { verdict, events } = await huntWithSeed(control, seed);
      expect(verdict.status, `seed ${seed}: ${verdict.because}`).not.toBe("invalid");
      const { operations, faults } = pairEvents(events);
      const successful = operations.filter(({ type }) => type === "ok").map(({ f }) => f);
      expect(successful, `seed ${seed}`).toEqual(expect.arrayContaining(["read", "write"]));
      if (control.simulation.faults !== "none") {
        expect(faults.length, `seed ${seed}`).toBeGreaterThan(4);
      }
    }
  });
});
