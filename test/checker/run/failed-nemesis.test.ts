/** Histories of Jepsen in which the nemesis has thrown an exception. */

import { assert, expect, test } from "vitest";
import { readHistory } from "../../../checker/history/reader.js";
import { checkTested } from "../../../checker/run/tested.js";

const FAILURE = ', :error "iptables: command not found"';

const start = (ending = ""): string => `
  {:process :nemesis, :type :info, :f :start-partition, :value :one}
  {:process :nemesis, :type :info, :f :start-partition, :value :one${ending}}`;

function judge(nemesis: string) {
  const read = readHistory(`${nemesis}
    {:process 0, :type :invoke, :f :write, :value 1}
    {:process 0, :type :ok, :f :write, :value 1}
    {:process 1, :type :invoke, :f :read, :value nil}
    {:process 1, :type :ok, :f :read, :value 1}`);
  assert(read.ok);
  const { status, because, details } = checkTested(read.history);
  return { status, because, notes: details.notes };
}

test("if every fault has failed, nothing was tested", () => {
  expect(judge(start(FAILURE))).toMatchObject({
    status: "unknown",
    because: expect.stringMatching(/^every fault ended with an error.*iptables/),
  });
});

test("a fault that succeeds at its second try counts, and the error is still quoted", () => {
  expect(judge(start(FAILURE) + start())).toMatchObject({
    status: "valid",
    notes: [expect.stringMatching(/^1 of 2 faults ended with an error.*iptables/)],
  });
});

test("a fault without an error gets no note", () => {
  expect(judge(start())).toMatchObject({ status: "valid", notes: [] });
});
