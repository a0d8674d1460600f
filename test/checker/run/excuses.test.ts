/** Which exits and answers of a run do not count, and that its verdict says so. */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { judgeHistory } from "../../../checker/judge.js";
import { rounds } from "../../support/rounds.js";
import { COMPLETE, exit, type Line, note, toHistory } from "./complete-run.js";

function judgeWith(events: readonly Line[], changes: Partial<typeof COMPLETE> = {}) {
  const pieces = { ...COMPLETE, during: [...COMPLETE.during, ...events], ...changes };
  return judgeHistory(toHistory(...Object.values(pieces)), {
    expectedChecks: ["linearizable"],
    informational: [],
  });
}

test.each([
  "warning: address already in use, trying the next port",
  "warning: cannot cache: Read-only file system",
  "note: the writer waits on ENOSPC (no space left on device)",
])("a crash counts although its log also says %j", (line) => {
  for (const state of ["running", "starting"]) {
    const crash = exit({ state, log: [line, "panic: index out of range"] });
    expect(judgeWith(crash)).toMatchObject({ status: "invalid", excuses: undefined });
  }
});

test("a node that says that its disk is full is excused only if that was measured", () => {
  const crash = exit({ log: ["fatal: no space left on device"] });

  expect(judgeWith(crash).status).toBe("invalid");
  expect(judgeWith([...note("unwritable", "The disk is full."), ...crash])).toMatchObject({
    status: "unknown",
    excuses: expect.arrayContaining([expect.objectContaining({ reason: "full-disk" })]),
  });
});

const exits = fc.record({
  state: fc.constantFrom("running", "starting", "not-ready"),
  status: fc.constantFrom("exit code 2", "signal SIGTERM", "signal SIGSEGV"),
  log: fc.subarray(["EADDRINUSE", "ENOSPC", "Read-only file system", "panic: oops", "bye"]),
  allowed: fc.constantFrom(null, null, "its definition allows that"),
});

test("any exit fails the run, or is counted among its excuses", () => {
  fc.assert(
    fc.property(
      fc.array(exits, { maxLength: 4 }),
      fc.nat(30),
      fc.boolean(),
      (drawn, replies, interrupted) => {
        const reply = note("excused", { reason: "unknown-reply", example: "HTTP 202" });
        const events = [
          ...drawn.map((one) => exit(one)),
          ...Array<typeof reply>(replies).fill(reply),
        ];
        const { status, excuses = [] } = judgeWith(events.flat(), {
          end: note("end", { interrupted }),
        });
        const excused = excuses.reduce((sum, { count }) => sum + count, 0);

        expect(status === "invalid").toBe(excused < drawn.length + replies);
        expect(excused).toBeGreaterThanOrEqual(replies);
      },
    ),
    { numRuns: rounds(500) },
  );
});
