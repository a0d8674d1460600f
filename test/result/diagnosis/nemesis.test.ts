/** Operations of another tool's nemesis whose meaning kvtest does not know. */

import { expect, test } from "vitest";
import { checkHistory, loadHistory } from "../../../checker/check-history.js";
import { writeHistory } from "../../../checker/history/convert.js";
import { checkTested } from "../../../checker/run/tested.js";
import { diagnose } from "../../../src/result/diagnosis/violations.js";
import { events, inTurn } from "../../checker/history/in-turn.js";

const staleReadAfter = (...names: readonly string[]): string =>
  [
    ...names.map((f) => events(`:nemesis info ${f} nil`, `:nemesis info ${f} nil`)),
    inTurn("write 1", "write 2", "read nil -> 1"),
  ].join("\n");

test("they are not counted as faults", () => {
  const count = (...names: readonly string[]): string =>
    checkTested(loadHistory(staleReadAfter(...names)).history).because;
  expect(count("stop-node", "start-node")).toMatchInlineSnapshot(
    `"3 operations succeeded, 0 failed, 0 unknown; the nemesis logged stop-node and start-node, which kvtest does not interpret."`,
  );
  expect(count("kill", "wobble")).toContain("3 operations ran during 1 fault");
});

test("a violation names all that the nemesis did before it", () => {
  const { violations } = diagnose(checkHistory(staleReadAfter("start-partition", "heal-network")));
  expect(violations[0]!.violation.circumstances).toMatchInlineSnapshot(
    `"It affects 1 read. Earlier, the nemesis logged partition and heal-network; kvtest does not know in what state that left the cluster."`,
  );
});

test.each(["jsonl", "edn"] as const)("they stay uninterpreted in %s", (format) => {
  const { history } = loadHistory(staleReadAfter("pause", "stop-node", "stop", "start", "resume"));
  const converted = loadHistory([...writeHistory(history, format)].join("")).history;
  const [before, after] = [history, converted].map(({ faults }) =>
    faults.map(({ f, phase, isUninterpreted }) => [f, phase, isUninterpreted]),
  );
  expect(after).toEqual(before);
});
