import { expect, test } from "vitest";
import type { Json } from "../../../checker/base/json.js";
import { describeCircumstances } from "../../../src/result/diagnosis/circumstances.js";

const describe = (done: Json, value: Json = {}): string =>
  describeCircumstances({ done, end: { value } });

test("a story says that a fault was silent, unless a packet got through", () => {
  expect(describe({ silent: true }, { wasSilent: true })).toBe(" (in silence)");
  expect(describe({ silent: true }, { wasSilent: false })).toBe("");
  expect(describe({ nodes: ["n1"] })).toBe("");
});

test("a story names the catch-up that a fault has interrupted", () => {
  expect(describe({ interrupts: { from: "n1", to: "n3" } })).toBe(" (while n3 catches up from n1)");
});
