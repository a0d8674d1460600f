/** The summary of a violation shows the operations that prove it. */

import { expect, test } from "vitest";
import { type CheckOptions, checkHistory } from "../../../checker/check-history.js";
import { drawPicture } from "../../../src/result/diagnosis/diagnosis-text.js";
import { toShownOperation } from "../../../src/result/diagnosis/format.js";
import { diagnose } from "../../../src/result/diagnosis/violations.js";
import { events, inTurn } from "../../checker/history/in-turn.js";

function drawProof(operations: readonly string[], options?: CheckOptions): readonly string[] {
  const { violations } = diagnose(checkHistory(inTurn(...operations), options));
  return drawPicture(violations[0]!.picture, 80);
}

test("a poll is drawn with the offsets that it returned", () => {
  const sends = [0, 1, 2].map((at) => `send [[:send 1 1${at}]] -> [[:send 1 [${at} 1${at}]]]`);
  const poll = (messages: string): string => `poll [[:poll]] -> [[:poll {1 [${messages}]}]]`;
  const proof = drawProof([...sends, poll("[0 10] [1 11] [2 12]"), poll("[1 11] [2 12]")]);
  expect(proof[0]).toMatch(/poll log 1 at 0\.\.2.*poll log 1 at 1\.\.2/);
});

test("a proof that is too wide to draw is listed", () => {
  const additions = Array.from({ length: 10 }, () => "add 1");
  expect(drawProof([...additions, "read nil -> 3"], { workload: { name: "counter" } })).toEqual([
    "  client 0: add 1 (10 times, #0 to #19)",
    "  client 0: read → 3 (#20 to #21)",
  ]);
});

test("operations without invocations are listed", () => {
  const { violations } = diagnose(
    checkHistory(events("0 ok write 1", "0 ok write 2", "0 ok read 1")),
  );
  expect(drawPicture(violations[0]!.picture, 80)).toEqual([
    "  client 0: write 1 (#0)",
    "  client 0: write 2 (#1)",
    "  client 0: read → 1 (#2)",
  ]);
});

test("a long list keeps its beginning and its end, and says how to see the rest", () => {
  const additions = Array.from({ length: 20 }, (_, i) => `add ${i}`);
  const { operations } = checkHistory(inTurn(...additions, "read nil -> 3")).history;
  const lines = drawPicture(
    { kind: "intervals", operations: operations.map(toShownOperation) },
    80,
  );
  expect([lines[0], lines[6], lines.at(-1)]).toEqual([
    "  client 0: add 0 (#0 to #1)",
    "  … 9 more operations, which kvtest check --html FILE shows",
    "  client 0: read → 3 (#40 to #41)",
  ]);
});
