import { expect, test } from "vitest";
import { describeExcuse, excuseOnce } from "../../checker/run/excuses.js";
import { repeatIfBusy, wasTooBusy } from "./repeat-if-busy.js";

const BUSY = excuseOnce("busy-machine", "n1 serves no operation");
const OTHER = excuseOnce("unknown-reply", "HTTP 202");

test.each([
  ["a verdict", { excuses: [BUSY] }],
  ["--json", { stdout: JSON.stringify({ excuses: [BUSY] }) }],
  ["the terminal", { stdout: describeExcuse(BUSY).replaceAll(" ", "\n   ") }],
])("the excuse of a busy machine is found in %s, and matters only without a verdict", (_, said) => {
  expect([0, 1, 2].map((exitCode) => wasTooBusy({ exitCode, ...said }))).toEqual([
    false,
    false,
    true,
  ]);
});

test.each([
  ["a pass", { exitCode: 0 }],
  ["an unknown verdict without an excuse", { exitCode: 2, stdout: "UNKNOWN" }],
  ["an unknown verdict with another excuse", { exitCode: 2, excuses: [OTHER] }],
])("%s is not repeated", async (_, outcome) => {
  const seeds: number[] = [];
  const result = await repeatIfBusy(async (seed) => {
    seeds.push(seed);
    return outcome;
  });
  expect([result, seeds]).toEqual([outcome, [1]]);
});
