/** Keys that stayed blocked are reported if the nodes that were there could have served them. */

import { expect, test } from "vitest";
import { describeBlockedKeys, findBlockedKeys } from "../../../checker/run/blocked-keys.js";
import { readRunRecord } from "../../../checker/run/run-record.js";
import { note } from "./complete-run.js";
import { recordStory } from "./story.js";

function findBlocked(...story: Parameters<typeof recordStory>) {
  const history = recordStory(...story);
  return findBlockedKeys(history, readRunRecord(history)!);
}

const BLOCKED = "cut n3, probe served partly, back n3 10";

test("a key that stayed blocked beside a majority is named with its outage, and such outages are counted", () => {
  const blocked = findBlocked(`${BLOCKED}, kill n1, probe served partly, back n1`)!;

  expect(blocked).toMatchObject({ outages: 2, keys: 1 });
  expect(describeBlockedKeys({ ...blocked, ms: 12_000, during: "n3 was cut off" })).toBe(
    "1 key stayed blocked for 12\u00a0s while n3 was cut off, although the other nodes were a majority. That was the longest of 2 such outages.",
  );
});

test.each([
  ["every key was served", "cut n3, probe served, back n3"],
  ["most nodes were away", "kill n1+n2, probe served partly, back n1+n2"],
  ["two faults took most nodes away", "kill n1, cut n3, probe served partly, back n3 10, back n1"],
])("nothing is reported if %s", (_, story) => {
  expect(findBlocked(story)).toBeUndefined();
});

test("nothing is reported for a store that says that it has no failover", () => {
  expect(findBlocked(BLOCKED, { more: note("measured", { state: "never" }) })).toBeUndefined();
});
