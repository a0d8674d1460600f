/**
 * Histories that random tests rarely draw. A plausible one-line mistake gives each of them the
 * wrong verdict.
 */

import { expect, test } from "vitest";
import { checkLinearizable, checkWorkload, readHistory } from "../../checker/index.js";
import { historyOfPicture } from "./history/picture.js";

function read(events: readonly object[]) {
  const result = readHistory(events.map((event) => JSON.stringify(event)).join("\n"));
  if (!result.ok) throw new Error(JSON.stringify(result.problems));
  return result.history;
}
const txn = (process: number, value: unknown[][], type = "ok") => [
  {
    process,
    type: "invoke",
    f: "txn",
    value: value.map(([f, k, v]) => [f, k, f === "r" ? null : v]),
  },
  { process, type, f: "txn", value },
];
const level = (name: string, events: object[]) =>
  checkWorkload(read(events), { name: "rw-register", consistency: [name] }).status;

test("a stale read is found after a cas whose write is still open", () => {
  const picture = `
    0: |-----------w1-------------|
    1:  |-c1,2-| |-w3-| |-r2-|`;
  expect(checkLinearizable(historyOfPicture(picture)).status).toBe("invalid");
});

test("a poll may return a message that is sent while it is open", () => {
  const history = read([
    { process: 0, type: "invoke", f: "poll", value: null },
    { process: 1, type: "invoke", f: "send", key: "a", value: 7 },
    { process: 1, type: "ok", f: "send", key: "a", value: 0 },
    { process: 0, type: "ok", f: "poll", value: { a: { from: 0, messages: [[0, 7]] } } },
  ]);
  expect(checkWorkload(history, { name: "kafka" }).status).toBe("valid");
});

test("a fractured read is found for every key of a large transaction", () => {
  const writes = Array.from({ length: 12 }, (_, k) => ["w", k, 1]);
  for (let k = 1; k < 12; k++) {
    expect(
      level("read-atomic", [
        ...txn(0, writes),
        ...txn(1, [
          ["r", 0, 1],
          ["r", k, null],
        ]),
      ]),
    ).toBe("invalid");
  }
});
