import { expect, test } from "vitest";
import { checkHistory } from "../../../checker/index.js";
import { diagnose } from "../../../src/result/diagnosis/violations.js";
import { drawViolation } from "../../../src/result/report/picture.js";

/** Draws the proof against a write of 1 and 2 at n1, and a later compare-and-set at `node`. */
function draw(node: string, type: string, value: readonly number[]): string {
  const call = (process: number, fields: object, end: object = { type: "ok" }) => [
    { process, key: "k", type: "invoke", ...fields },
    { process, key: "k", ...fields, ...end },
  ];
  const events = [
    // Only in a run of kvtest is a mismatch an answer.
    { process: "nemesis", type: "info", phase: "run", f: "start", value: {} },
    ...call(0, { f: "write", value: 1, node: "n1" }),
    ...call(0, { f: "write", value: 2, node: "n1" }),
    ...call(1, { f: "cas", value, node }, type === "ok" ? { type } : { type, error: "mismatch" }),
  ];
  const checked = checkHistory(events.map((event) => JSON.stringify(event)).join("\n"));
  return drawViolation(diagnose(checked).violations[0]!, [], 880).markup;
}

test.each(["n1", "n2"])(
  "a compare-and-set at %s looks failed if it was refused, and only then",
  (node) => {
    const refused = draw(node, "fail", [2, 3]);
    expect(refused).toMatch(/class="bar bad refused".*>✕ cas 2 → 3<.*, failed</);
    expect(draw(node, "ok", [1, 3])).not.toMatch(/class="bar [^"]*refused|✕ cas|, failed</);
  },
);
