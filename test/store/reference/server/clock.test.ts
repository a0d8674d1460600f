import { expect, test } from "vitest";
import { now } from "../../../../src/store/reference/server/clock.js";

test("the clock agrees with the system clock to the millisecond, and has a higher resolution", () => {
  const times = Array.from({ length: 20_000 }, () => {
    const before = Date.now();
    const { clockMs } = now();
    expect(clockMs).toBeGreaterThanOrEqual(before);
    expect(clockMs).toBeLessThan(Date.now() + 1);
    return clockMs;
  });
  expect(new Set(times).size).toBeGreaterThan(5000);
});
