import { expect, test } from "vitest";
import { SharedFault } from "../../../nemesis/inject/shared-fault.js";

/** Records every applied value, and fails when the test says so. */
function createRecorded(fails: (value: string | null) => boolean = () => false) {
  const applied: (string | null)[] = [];
  const fault = new SharedFault<string>({
    apply: async (value) => {
      applied.push(value);
      await Promise.resolve();
      if (fails(value)) throw new Error(`no ${value}`);
    },
  });
  return { fault, applied };
}
const [a, b] = [Symbol("a"), Symbol("b")];

test("a fault with two references is reverted only when both are released", async () => {
  const { fault, applied } = createRecorded();
  await fault.acquire(a, "x");
  await fault.acquire(b, "x");
  await fault.release(a);
  expect([applied, fault.isInactive]).toEqual([["x"], false]);
  await fault.release(b);
  expect([applied, fault.isInactive]).toEqual([["x", null], true]);
});

test("the latest value is in effect, and the previous one again when it is released", async () => {
  const { fault, applied } = createRecorded();
  await fault.acquire(a, "x");
  await fault.acquire(b, "y");
  await fault.release(b);
  await fault.release(a);
  expect(applied).toEqual(["x", "y", "x", null]);
});

test("concurrent requests result in the last one", async () => {
  const { fault, applied } = createRecorded();
  await Promise.all([
    fault.acquire(a, "x"),
    fault.release(a),
    fault.acquire(b, "y"),
    fault.release(b),
  ]);
  expect(fault.isInactive).toBe(true);
  expect(applied).toEqual([]);
});

test("after a failed operation the fault counts as active until it is reverted", async () => {
  const { fault, applied } = createRecorded((value) => value === "x");
  await expect(fault.acquire(a, "x")).rejects.toThrow("no x");
  expect(fault.isInactive).toBe(false);
  await fault.revert();
  expect([applied, fault.isInactive]).toEqual([["x", null], true]);
  await fault.revert();
  expect(applied).toHaveLength(2);
});

test("a failed revert is retried", async () => {
  let broken = true;
  const { fault, applied } = createRecorded((value) => value === null && broken);
  await fault.acquire(a, "x");
  await expect(fault.release(a)).rejects.toThrow("no null");
  await expect(fault.revert()).rejects.toThrow("no null");
  broken = false;
  await fault.revert();
  expect([applied, fault.isInactive]).toEqual([["x", null, null, null], true]);
});
