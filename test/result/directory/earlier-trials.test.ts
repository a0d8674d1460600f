/** Users keep `faults.json` as regression tests, so its earlier form must stay readable. */

import { expect, test } from "vitest";
import { parseTrials } from "../../../src/result/directory/config-file.js";

const parse = (action: object) =>
  parseTrials({ trials: [{ name: "t", actions: [action] }] }, ["n1"]);
const fault = { f: "kill", who: ["n1"] };
const to = ["n1"];

test.each([
  [
    { inject: fault, as: "f1", forMs: 5 },
    { kind: "inject", fault, id: "f1", forMs: 5 },
  ],
  [
    { revert: "f1", limitMs: 0 },
    { kind: "revert", id: "f1", limitMs: 0 },
  ],
  [
    { send: "write", to, count: 2 },
    { kind: "send", request: "write", to, count: 2 },
  ],
  [
    { repeat: "write", to, limitMs: 9 },
    { kind: "repeat", request: "write", to, limitMs: 9 },
  ],
  [
    { pass: 3, limitMs: 9 },
    { kind: "pass", count: 3, limitMs: 9 },
  ],
  [{ load: {} }, { kind: "load", load: {} }],
  [
    { until: "time", limitMs: 9 },
    { kind: "sleep", ms: 9 },
  ],
  [
    { until: "asked", count: 4 },
    { kind: "await-requests", count: 4 },
  ],
  [{ until: "writes" }, { kind: "await-writes", count: 1 }],
  [
    { until: "takeover", holdMs: 9 },
    { kind: "await-takeover", holdMs: 9 },
  ],
  [{ until: "recovery" }, { kind: "await-recovery" }],
])("the action %j is read like %j", (earlier, action) => {
  const expected = { ok: true, value: [{ name: "t", purpose: "named", actions: [action] }] };
  expect([parse(earlier), parse(action)]).toEqual([expected, expected]);
});

const actions = [{ kind: "sleep", ms: 9 }];
const parseFields = (fields: object) =>
  parseTrials({ trials: [{ name: "t", actions, ...fields }] }, ["n1", "n2"]);

test.each([
  [{}, "named"],
  [{ measuresFailover: true, aims: ["all-served"] }, "failover"],
  [{ isWalk: true }, "walk"],
  [{ isWalk: true, aims: ["all-down"] }, "walk"],
  [{ isWalk: true, measuresFailover: true, aims: ["all-served"] }, "takeovers"],
  [{ isWalk: true, measuresFailover: true }, "survival"],
])("a trial with %j has the purpose %s", (flags, purpose) => {
  expect(parseFields(flags)).toMatchObject({ ok: true, value: [{ purpose }] });
});

test("the lines of a walk become its steps, and without them it still runs", () => {
  const lines = ["walk with waits of 9ms", "n1 killed, until read at n2", "again for each node"];
  const step = { away: ["n1"], way: "killed", until: "read", present: ["n2"] };

  expect(parseFields({ isWalk: true, lines })).toMatchObject({
    value: [{ walk: { holdMs: 9, steps: [step] } }],
  });
  expect(parseFields({ isWalk: true, lines: ["n1 asleep"] })).toEqual({
    ok: true,
    value: [{ name: "t", purpose: "walk", actions }],
  });
});

test("a wrong action is refused with its field", () => {
  expect([{ kind: "slep" }, { kind: "sleep", ms: -1 }].map(parse)).toMatchInlineSnapshot(`
    [
      {
        "ok": false,
        "problems": [
          "trials[0].actions[0].kind: "slep" is not a kind of action, such as inject, revert or sleep",
        ],
      },
      {
        "ok": false,
        "problems": [
          "trials[0].actions[0].ms: -1 is not a positive number",
        ],
      },
    ]
  `);
});
