import { expect, test } from "vitest";
import { reportsFailure } from "../../../checker/run/error-reports.js";

test.each([
  ["journal read: 12 good, 0 corrupted", false],
  ["no corruption found", false],
  ["checked segments=3 corrupted=0", false],
  ["journal read: 2 good, 10 corrupted", true],
  ["checked segments=3 corrupted=1", true],
  ["corruption: 0x1f is no checksum", true],
])("%j reports a failure: %s", (line, expected) => {
  expect(reportsFailure(line)).toBe(expected);
});
