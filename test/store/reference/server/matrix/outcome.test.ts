import { expect, test } from "vitest";
import { checkSession } from "../../../../../checker/index.js";
import { historyOfPicture } from "../../../../checker/history/picture.js";
import { inferRoamingSessions } from "./outcome.js";

test("consecutive operations of different clients form a session that changes nodes", () => {
  const history = historyOfPicture(`
    0: |-w1-|
    1:        |-r_-|`);
  // The session of each client is valid: the first only writes, the second only reads.
  expect(checkSession(history, "read-your-writes").status).toBe("valid");
  const roaming = inferRoamingSessions(history);
  expect(new Set(roaming.operations.map(({ process }) => process)).size).toBe(1);
  expect(checkSession(roaming, "read-your-writes").status).toBe("invalid");
});

test("overlapping operations are in different sessions, and an indefinite operation ends its session", () => {
  const overlapping = inferRoamingSessions(
    historyOfPicture(`
    0: |-----w1-----|
    1:    |-r_-|`),
  );
  expect(new Set(overlapping.operations.map(({ process }) => process)).size).toBe(2);
  const open = inferRoamingSessions(
    historyOfPicture(`
    0: |-w1-
    1:         |-r_-|`),
  );
  expect(new Set(open.operations.map(({ process }) => process)).size).toBe(2);
});
