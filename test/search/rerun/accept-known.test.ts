/** Confirming the fix of one defect in a store that has known ones. */

import { expect, test } from "vitest";
import type { StoryText } from "../../../src/result/diagnosis/story-text.js";
import { acceptKnownInReruns } from "../../../src/search/rerun/accept-known.js";

const KNOWN = [{ defect: "lost-writes", trigger: "restart" }, { defect: "changed-data" }];

function judge(isConfirmed: boolean, ...failures: readonly (readonly string[])[]) {
  const reruns = failures.map(([signature, ...traits]) => ({
    result: "failed" as const,
    run: {
      dir: null,
      failures: [{ signature: signature!, title: "", text: {} as StoryText, traits }],
    },
  }));
  return acceptKnownInReruns(KNOWN, { sought: { signature: "changed-data" }, reruns, isConfirmed });
}

test("a known defect neither spoils a confirmation, nor makes one", () => {
  const accepted = ["lost-writes"];
  expect(judge(true, ["lost-writes", "restart"])).toEqual({ status: "valid", accepted });
  expect(judge(false, ["lost-writes", "restart"])).toEqual({ status: "unknown", accepted });
});

test("the same name without the trigger is a new defect", () => {
  expect(judge(true, ["lost-writes", "restart"], ["lost-writes", "pause"])).toEqual({
    status: "invalid",
    accepted: [],
  });
});

test("the defect that is rerun counts, even if it is known", () => {
  expect(judge(false, ["changed-data"])).toEqual({ status: "invalid", accepted: [] });
});

test("a failure that was not recorded is not accepted", () => {
  const reruns = [{ result: "failed" as const }];
  const { status } = acceptKnownInReruns(KNOWN, {
    sought: { signature: "hang" },
    reruns,
    isConfirmed: true,
  });
  expect(status).toBe("invalid");
});
