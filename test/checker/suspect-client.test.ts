import { expect, test } from "vitest";
import type { Json } from "../../checker/history/event.js";
import { withInitial } from "../../checker/history/initial.js";
import { readHistory } from "../../checker/history/reader.js";
import { judgeHistory, type JudgeOptions } from "../../checker/judge.js";

/** `0 fail write 1 # timeout`: process, type, f, value as JSON, and the error. Events are a millisecond apart. */
function findSuspicion(
  lines: string,
  { hasTimes = true, ...options }: Partial<JudgeOptions> & { readonly hasTimes?: boolean } = {},
  initial: Json = null,
) {
  const events = lines
    .trim()
    .split("\n")
    .map((line, i) => {
      const [event = "", error] = line.trim().split(" # ");
      const [process, type, f, ...words] = event.split(" ");
      const value = JSON.parse(words.join(" ") || "null") as unknown;
      return { process: Number(process), type, f, value, error, time: hasTimes ? i * 1e6 : undefined };
    });
  const read = readHistory(events.map((event) => JSON.stringify(event)).join("\n"));
  if (!read.ok) throw new Error(JSON.stringify(read.problems));
  const common = { claims: ["linearizable"], plannedFaults: [], allowVacuous: true, convergenceTimeoutMs: 0 } as const;
  const { status, verdicts } = judgeHistory(withInitial(read.history, { kind: "value", value: initial }), {
    ...common,
    ...options,
  });
  return [status, verdicts.find(({ suspicion }) => suspicion !== undefined)?.suspicion ?? null] as const;
}

const isolation = {
  claims: ["isolation"],
  workload: { name: "list-append", consistency: ["strict-serializable"] },
} as const;

test("a write that was reported as failed and read later is named", () => {
  const history = `
    0 invoke write 1
    0 ok write 1
    1 invoke write 2
    1 fail write 2
    2 invoke write 3
    2 fail write 3
    3 invoke read
    3 ok read 2`;
  expect(findSuspicion(history)).toEqual([
    "invalid",
    {
      because:
        "the violation disappears if client 1's write of 2 reported as failed took effect: does the client report timeouts as failures?",
      operations: [2],
    },
  ]);
  expect(findSuspicion(history, { trustClient: true })).toEqual(["invalid", null]);
});

test("only the failed operations that explain the violation are named, even if values repeat", () => {
  const [, suspicion] = findSuspicion(`
    0 invoke write 1
    0 ok write 1
    0 invoke write 2
    0 ok write 2
    1 invoke write 1
    1 fail write 1 # timeout
    2 invoke write 2
    2 fail write 2 # timeout
    3 invoke read
    3 ok read 1`);
  expect(suspicion?.operations).toEqual([4]);
});

test("a release that was reported as failed but freed the lock is named", () => {
  const [status, suspicion] = findSuspicion(`
    0 invoke acquire
    0 ok acquire
    0 invoke release
    0 fail release # context deadline exceeded
    1 invoke acquire
    1 ok acquire`);
  expect([status, suspicion?.because]).toEqual([
    "invalid",
    expect.stringContaining("client 0's release reported as failed"),
  ]);
});

test("transactions that were reported as failed and read later are named", () => {
  const [status, suspicion] = findSuspicion(
    `
    0 invoke txn [["append","x",1]]
    0 fail txn [["append","x",1]]
    1 invoke txn [["append","x",2]]
    1 fail txn [["append","x",2]]
    2 invoke txn [["r","x",null]]
    2 ok txn [["r","x",[1,2]]]`,
    isolation,
  );
  expect([status, suspicion]).toEqual([
    "invalid",
    {
      because:
        'the violation disappears if 2 transactions reported as failed took effect (client 0\'s transaction of ["append","x",1], client 1\'s transaction of ["append","x",2]): does the client report timeouts as failures?',
      operations: [0, 2],
    },
  ]);
});

test("a write that took effect twice while it was in progress points to retries", () => {
  const [status, suspicion] = findSuspicion(`
    0 invoke write 1
    1 invoke read
    1 ok read 1
    1 invoke write 2
    1 ok write 2
    1 invoke read
    1 ok read 2
    1 invoke read
    1 ok read 1
    0 ok write 1`);
  expect([status, suspicion?.because]).toEqual([
    "invalid",
    "the violation disappears if client 0's write of 1 took effect twice: does the client retry writes?",
  ]);
});

test("a value that was read before its write began points to different clocks", () => {
  const register = `
    1 invoke read
    1 ok read 1
    0 invoke write 1
    0 ok write 1`;
  const [status, suspicion] = findSuspicion(register);
  expect([status, suspicion?.because]).toEqual([
    "invalid",
    "client 1's read (1) returned a value before its write began: do the times come from the clocks of several machines?",
  ]);
  const lists = `
    1 invoke txn [["r","x",null]]
    1 ok txn [["r","x",[1]]]
    0 invoke txn [["append","x",1]]
    0 ok txn [["append","x",1]]`;
  expect(findSuspicion(lists, isolation)[1]?.operations).toEqual([0]);
});

test("stale reads and phantom values are not attributed to the client", () => {
  const stale = "0 invoke write 1\n0 ok write 1\n0 invoke write 2\n0 ok write 2\n1 invoke read\n1 ok read 1";
  expect(findSuspicion(stale)).toEqual(["invalid", null]);
  const withFailure = `${stale}\n2 invoke write 3\n2 fail write 3`;
  expect(findSuspicion(withFailure)).toEqual(["invalid", null]);
  expect(findSuspicion("0 invoke read\n0 ok read 7")).toEqual(["invalid", null]);
});

test("clocks are not suspected without times, within one client, or if the violation would remain", () => {
  const early = (reader: number) => `${reader} invoke read\n${reader} ok read 1\n0 invoke write 1\n0 ok write 1`;
  expect(findSuspicion(early(1), { hasTimes: false })).toEqual(["invalid", null]);
  expect(findSuspicion(early(0))).toEqual(["invalid", null]);
  expect(findSuspicion(`${early(1)}\n2 invoke read\n2 ok read 9`)).toEqual(["invalid", null]);
});

test("an ordinary failure is no timeout", () => {
  const written = "0 invoke write 1\n0 ok write 1\n0 invoke write 2\n0 ok write 2";
  for (const failed of [
    "2 invoke cas [2,1]\n2 fail cas [2,1]",
    "2 invoke cas [2,1]\n2 fail cas [2,1] # mismatch: the value is 3",
    "2 invoke write 1\n2 fail write 1",
    "2 invoke write 1\n2 fail write 1 # connection refused",
  ])
    expect(findSuspicion(`${written}\n${failed}\n1 invoke read\n1 ok read 1`), failed).toEqual(["invalid", null]);
});

test("an error is questioned if the value of its write was read", () => {
  const [, suspicion] = findSuspicion("0 invoke write 1\n0 fail write 1 # status 503\n1 invoke read\n1 ok read 1");
  expect(suspicion?.because).toContain('does "status 503" really mean that nothing happened?');
});

test("a valid history gives no suspicion", () => {
  expect(findSuspicion("0 invoke write 1\n0 ok write 1\n1 invoke write 2\n1 fail write 2")).toEqual(["valid", null]);
});
