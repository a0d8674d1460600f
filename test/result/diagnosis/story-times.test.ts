import { expect, test } from "vitest";
import type { Json } from "../../../checker/base/json.js";
import { formatStory, tellStory } from "../../../src/result/diagnosis/story-text.js";
import { diagnose } from "../../../src/result/diagnosis/violations.js";
import { renderBugReport } from "../../../src/result/report/bug-report.js";
import type { ReportInput } from "../../../src/result/report/report.js";
import { end, isolate, mark, read, recordRun, WALK, write } from "../report/failed-walk.js";

// The events of these runs are 200 ms apart.

const findDefect = (run: ReportInput) => diagnose(run).violations[0]!;
const tell = (run: ReportInput): string =>
  formatStory(tellStory(findDefect(run)), 200)
    .join("\n")
    .replaceAll("\u00a0", " ");

const status = (node: string, fields: Json) => mark("status", { node, fields });

function loseSlowWrite(value: number, start = {}): ReportInput {
  const [request, answer] = write("n1", "v1", value);
  const parts = [
    [WALK, status("n1", { role: "leader", term: 1, version: "1.0" })],
    status("n2", { role: "follower", term: 1, version: "1.0" }),
    write("n1", "v0", 9),
    [isolate("partition 1", "n1"), request, write("n2", "v2", 8), answer],
    status("n1", { role: "leader", term: 1, version: "1.0" }),
    status("n2", { role: "leader", term: 2, version: "1.0" }),
    [end("partition 1"), mark("reverted"), read("n2", "v1", null)],
    mark("status", { node: "n1", error: "connection refused" }),
  ];
  return recordRun(parts, [], start);
}

test("each request of a proof says how long it was open, and how long after a fault it was sent", () => {
  const story = tell(loseSlowWrite(7));
  expect(story).toMatch(/v1 = 7\.\n +\[open for 600 ms, sent 200 ms after the fault of step 2\]/);
  expect(story).toMatch(/expected 7\n +\[open for 200 ms, sent 1.80 s after the fault of step 2\]/);
});

test("a request before any fault says how long before the first one it was sent", () => {
  const parts = [WALK, write("n1", "v1", 7), isolate("partition 1", "n1"), read("n2", "v1", null)];
  expect(tell(recordRun(parts))).toContain("sent 400 ms before the fault of step 2]");
});

test("a story has the values that the store got, and names those of the history", () => {
  const story = tell(loseSlowWrite(0, { avoidsZero: true }));
  expect(story).toContain("n1 acknowledges v1 = 1000000000 (0 in the history).");
  expect(story).toContain("<- expected 1000000000");
});

test("a status has only what has changed, and no field that is always the same", () => {
  const { statuses } = findDefect(loseSlowWrite(7)).story!;
  expect(statuses.map(({ node, text }) => `${node} ${text}`)).toEqual([
    "n1 role: leader, term: 1",
    "n2 role: follower, term: 1",
    "n2 role: follower → leader, term: 1 → 2",
    "n1 no answer (connection refused)",
  ]);
});

test("a bug report has the times beside the literal requests, and the statuses between the steps", () => {
  const run = loseSlowWrite(7);
  const defect = findDefect(run);
  const operation = defect.violation.operations[0]!;
  const exchanges = [{ operation, node: "n1", request: "PUT /v1", reply: "200", isCut: false }];
  const requests = { starts: [], exchanges };
  const text = renderBugReport({ config: run.config!, defect, requests, trace: null, script: "" });

  expect(text).toMatch(/# to n1, open for 600.ms, sent 200.ms after the fault of step 2\n> PUT/);
  expect(text).toMatch(/step 2: n1 cut off\.\n.* n2 +role: follower → leader.*\n.*step 3/);
});
