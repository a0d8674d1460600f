/** What Jepsen's `assign` and its transactions mean for the polls of a client. */

import { expect, test } from "vitest";
import { checkHistory, loadHistory } from "../../../checker/check-history.js";
import { writeHistory } from "../../../checker/history/convert.js";
import { withChanges } from "../../../checker/history/operation-columns.js";
import { checkKafka } from "../../../checker/workload/kafka.js";
import { between, drawn, forAll } from "../../support/drawn.js";
import { rounds } from "../../support/rounds.js";
import { events, inTurn } from "../history/in-turn.js";
import { VerdictCounts } from "./random-history.js";
import { showProof } from "./shown-proofs.js";

const OFFSETS = [0, 1, 2, 3];
const SENT = inTurn(
  ...OFFSETS.map((at) => `send [[:send 7 1${at}]] -> [[:send 7 [${at} 1${at}]]]`),
);

const poll = (process: number, offsets: readonly number[], type = "ok"): string => {
  const messages = offsets.map((at) => `[${at} 1${at}]`).join(" ");
  const answer = type === "ok" ? `[[:poll {7 [${messages}]}]]` : "[[:poll]]";
  return events(`${process} invoke poll [[:poll]]`, `${process} ${type} poll ${answer}`);
};
const assign = (process: number, logs: string, type = "ok"): string =>
  events(`${process} invoke assign ${logs}`, `${process} ${type} assign ${logs}`);
const SEEK = "[7] :seek-to-beginning? true";

const check = (...parts: readonly string[]) => checkKafka(loadHistory(parts.join("\n")).history);
const kindsOf = (...parts: readonly string[]): string =>
  Object.keys(check(...parts).details.counts).join();
/** Client 2 has read everything, and client 1 two messages. */
const BEGUN = [SENT, poll(2, OFFSETS), poll(1, [0, 1])].join("\n");

test.each([
  ["an assign that keeps the log", assign(1, "[7 8]"), ["nonmonotonic-poll", "", "skip"]],
  ["an assign that failed", assign(1, SEEK, "fail"), ["nonmonotonic-poll", "", "skip"]],
  ["a poll that failed", poll(1, [], "fail"), ["nonmonotonic-poll", "", "skip"]],
  ["a seek to the beginning", assign(1, SEEK), ["", "skip", "skip"]],
  ["giving the log up", `${assign(1, "[8]")}\n${assign(1, "[7]")}`, ["", "", ""]],
])("where a client may continue after %s", (_, step, kinds) => {
  expect([0, 2, 3].map((first) => kindsOf(BEGUN, step, poll(1, [first])))).toEqual(kinds);
});

test("the proof of a poll that goes back has the poll before it", () => {
  expect(check(BEGUN, assign(1, "[7]"), poll(1, [1])).witness).toEqual([10, 11, 14, 15]);
});

test("a converted history keeps its seeks, and a log of Jepsen may have had any", () => {
  const text = [BEGUN, assign(1, SEEK), poll(1, [0])].join("\n");
  const log = text
    .replaceAll(" :seek-to-beginning? true", "")
    .replaceAll(/^\{:process (\d) :type (\S+) :f (\S+) :value (.*)\}$/gm, "$1\t$2\t$3\t$4");
  const { history } = loadHistory(text);
  const copies = (["jsonl", "edn"] as const).map((to) => [...writeHistory(history, to)].join(""));
  for (const one of [log, ...copies]) expect(checkHistory(one).verdict.status).toBe("valid");
});

test("a transaction polls neither its own message, nor in a cycle that of another", () => {
  const begin = (process: number): string => `${process} invoke txn [[:send ${process} 5] [:poll]]`;
  const end = (process: number, polled: string): string =>
    `${process} ok txn [[:send ${process} [0 5]] [:poll {${polled}}]]`;
  const both = (polled: string): string =>
    events(begin(1), begin(2), end(1, polled), end(2, "1 [[0 5]]"));
  expect(kindsOf(events(begin(1), end(1, "1 [[0 5]]")))).toBe("precommitted-read");
  expect([kindsOf(both("2 [[0 5]]")), kindsOf(both(""))]).toEqual(["circular-read", ""]);
});

test("if one message of a transaction that timed out is polled, the others are due", () => {
  const judge = (answer: string, ...polls: readonly string[]): string =>
    check(
      events("3 invoke txn [[:send 7 10] [:send 7 11]]", `3 info txn ${answer}`),
      inTurn("send [[:send 7 12]] -> [[:send 7 [2 12]]]"),
      ...polls,
    ).status;
  const withOffsets = "[[:send 7 [0 10]] [:send 7 [1 11]]]";
  const polled = [[2], [0, 1, 2], [0, 2]].map((offsets) => poll(1, offsets));
  expect(polled.map((one) => judge(withOffsets, one))).toEqual(["valid", "valid", "invalid"]);
  expect(judge("[[:send 7 10] [:send 7 11]]", poll(1, [0, 2]), poll(1, []))).toBe("unknown");
});

/**
 * Asserts that the proof alone has the first error of the history. The sends that it lacks stay
 * with an unknown outcome, so that no message becomes a phantom.
 */
function expectSameErrorInProof(text: string): void {
  const { history } = loadHistory(text);
  const { shown, story } = showProof(history, {
    workload: { name: "kafka" },
    expectedChecks: ["kafka"],
  });
  const alone = withChanges(history, ({ f, type, invoked }) => {
    if (shown.includes(invoked) || type === "fail") return {};
    return f === "send" || f === "txn" ? { type: "info", result: null } : null;
  });
  const [first] = checkKafka(history).details.errors;
  expect(Object.keys(checkKafka(alone).details.counts), story).toContain(first!.kind);
}

/** A consumer with failures and timeouts that sometimes jumps, and whether it was bound not to. */
const CONSUMERS = drawn((draw, shorten) => {
  const parts = [SENT, poll(2, OFFSETS)];
  let process = 3;
  let position: number | null = null;
  let hasJumped = false;

  for (let n = 0; n < shorten(8); n++) {
    const type = (["fail", "info"] as const)[between(draw, 0, 7)] ?? "ok";
    const logs = [SEEK, "[7 8]", "[8]"][between(draw, 0, 6)];
    const first: number = position === null || draw() < 0.2 ? between(draw, 0, 3) : position;
    const offsets = OFFSETS.slice(first, first + 1);
    parts.push(logs === undefined ? poll(process, offsets, type) : assign(process, logs, type));

    if (type === "info") process++;
    if (type === "fail") continue;
    if (type === "info" || logs === "[8]") position = null;
    else if (logs === SEEK) position = 0;
    else if (logs === undefined && offsets.length > 0) {
      hasJumped ||= position !== null && position !== first;
      position = first + 1;
    }
  }
  return { parts, hasJumped };
});

test("invalid exactly if a consumer leaves a position that it has", () => {
  const answers = new VerdictCounts();
  const count = 100 + rounds(2000);
  forAll(CONSUMERS, count, ({ parts, hasJumped }) => {
    const { status } = check(...parts);
    answers.add(status);
    expect(status).toBe(hasJumped ? "invalid" : "valid");
    if (hasJumped) expectSameErrorInProof(parts.join("\n"));
  });
  expect(answers.least("valid", "invalid")).toBeGreaterThan(count / 20);
});

/** Concurrent transactions. Each sends two messages to a log of its own, and polls any of the logs. */
const TRANSACTIONS = drawn((draw, shorten) => {
  const clients = Array.from({ length: 1 + shorten(3) }, (_, client) => client);
  const begin = (client: number): string =>
    `${client} invoke txn [[:send ${client} 5] [:send ${client} 6] [:poll]]`;
  const end = (client: number): string => {
    const polled = clients
      .filter((log) => draw() < (log === client ? 0.05 : 0.3))
      .map((log) => `${log} [${draw() < 0.9 ? "[0 5] " : ""}[1 6]]`);
    const type = draw() < 0.3 ? "info" : "ok";
    return `${client} ${type} txn [[:send ${client} [0 5]] [:send ${client} [1 6]] [:poll {${polled.join(" ")}}]]`;
  };
  return events(...clients.map(begin), ...clients.map(end));
});

test("the proof against transactions alone has their error too", () => {
  const errors = new VerdictCounts();
  const count = 200 + rounds(2000);
  forAll(TRANSACTIONS, count, (text) => {
    const [first] = check(text).details.errors;
    if (first === undefined) return;
    errors.add(first.kind);
    expectSameErrorInProof(text);
  });
  expect(errors.least("skip", "precommitted-read", "circular-read")).toBeGreaterThan(count / 100);
});
