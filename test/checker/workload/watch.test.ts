import { expect, test } from "vitest";
import { checkHistory } from "../../../checker/check-history.js";
import type { Json, OpEvent } from "../../../checker/history/event.js";
import { endOf, type History, type Operation } from "../../../checker/history/operation.js";
import { pairEvents } from "../../../checker/history/pair.js";
import { checkWatch } from "../../../checker/workload/watch.js";
import { type Draw, drawn, forAll, oneOf, type Shorten } from "../../support/drawn.js";
import { longTest } from "../../support/long-tests.js";
import { rounds } from "../../support/rounds.js";
import { expectStatus } from "../../support/wording.js";
import { permutations } from "./permutations.js";
import { VerdictCounts } from "./random-history.js";
import { expectCompleteProof } from "./shown-proofs.js";

/** An operation from one time to another, by a client of its own. */
type Row = readonly [
  from: number,
  to: number,
  type: OpEvent["type"],
  f: string,
  value: Json,
  result: Json,
];

const eventsOf = (rows: readonly Row[]): readonly OpEvent[] =>
  rows
    .flatMap(([from, to, type, f, value, result], process) => {
      const common = { process, f, key: f === "write" ? "k" : null };
      return [
        { ...common, time: from, type: "invoke" as const, value },
        { ...common, time: to, type, value: result },
      ];
    })
    .sort((a, b) => a.time - b.time)
    .map((event, index) => ({ ...event, index, time: index }));

const write = (from: number, to: number, value: number, type: OpEvent["type"] = "ok"): Row =>
  [from, to, type, "write", value, value] as const;
const watch = (at: number, subscriber: number, stream: string, ...values: readonly number[]): Row =>
  [
    at,
    at + 0.001,
    "ok",
    "watch",
    { subscriber },
    { stream, changes: values.map((value) => ["k", value]) },
  ] as const;

function judge(...rows: readonly Row[]): string {
  const { status, because } = checkWatch(pairEvents(eventsOf(rows)));
  return `${status}: ${because}`;
}

const START = [write(1, 2, 1), write(3, 4, 2), write(5, 6, 3), watch(0, 0, "new")];

test("a subscriber that receives every write passes, also across a reconnect", () => {
  expect(
    expectStatus("valid", judge(...START, watch(7, 0, "open", 1), watch(8, 0, "resumed", 2, 3))),
  ).toMatchInlineSnapshot(
    `"1 subscriber received each change once and in order (3 writes, 1 reconnect)"`,
  );
});

test("each violation names the subscriber and the writes", () => {
  expect(
    expectStatus(
      "invalid",
      judge(...START, watch(7, 0, "open", 1, 2), watch(8, 0, "resumed", 2, 3)),
    ),
  ).toMatchInlineSnapshot(`"subscriber 0 received k = 2 twice, although client 1 wrote it once"`);
  expect(
    expectStatus("invalid", judge(...START, watch(7, 0, "open", 1), watch(8, 0, "resumed", 3))),
  ).toMatchInlineSnapshot(
    `"subscriber 0 never received k = 2, which client 1 wrote after it had subscribed, but it received the later write k = 3"`,
  );
  expect(
    expectStatus("invalid", judge(...START, watch(7, 0, "open", 1, 3, 2))),
  ).toMatchInlineSnapshot(
    `"subscriber 0 received k = 3 before k = 2, although the write of k = 2 had completed before the other began"`,
  );
  expect(
    expectStatus(
      "invalid",
      judge(...START, write(6.1, 6.2, 4, "fail"), watch(7, 0, "open", 1, 2, 3, 4, 5)),
    ),
  ).toMatchInlineSnapshot(
    `"subscriber 0 received k = 4, although client 4's write of it had failed (in all: 2 phantom)"`,
  );
});

test("all subscribers must agree on a write with an unknown outcome", () => {
  const start = [
    write(1, 2, 1),
    write(3, 4, 2, "info"),
    write(5, 6, 3),
    watch(0, 0, "new"),
    watch(0.5, 1, "new"),
  ];
  expect(judge(...start, watch(7, 0, "open", 1, 3), watch(8, 1, "open", 1, 3))).toMatch(/^valid/);
  expect(judge(...start, watch(7, 0, "open", 1, 3, 2), watch(8, 1, "open", 1, 3, 2))).toMatch(
    /^valid/,
  );
  expect(
    expectStatus(
      "invalid",
      judge(...start, watch(7, 0, "open", 1, 2, 3), watch(8, 1, "open", 1, 3)),
    ),
  ).toMatchInlineSnapshot(
    `"subscriber 0 received k = 1 and next k = 2, but subscriber 1 received k = 1 and next k = 3"`,
  );
});

test("a subscriber that received nothing, or stopped receiving, is no pass", () => {
  const first = [...START, watch(7, 0, "open", 1, 2, 3), watch(0.5, 1, "new")];
  expect(expectStatus("unknown", judge(...first))).toMatchInlineSnapshot(
    `"subscriber 1 received no change since it subscribed"`,
  );
  expect(expectStatus("unknown", judge(...first, watch(8, 1, "open", 1)))).toMatchInlineSnapshot(
    `"subscriber 1 did not catch up: it lacks 2 acknowledged writes, from k = 2 on"`,
  );
  expect(judge(write(1, 2, 1))).toBe("unknown: nobody subscribed");
});

test("a new subscription after a compaction owes only later writes, and must receive one", () => {
  const renewed = [...START, watch(2.5, 0, "open", 1), watch(4.5, 0, "new")];
  expect(expectStatus("valid", judge(...renewed, watch(7, 0, "resumed", 3)))).toMatchInlineSnapshot(
    `"1 subscriber received each change once and in order (3 writes, 1 reconnect), apart from 1 gap due to compaction"`,
  );
  expect(expectStatus("unknown", judge(...renewed, watch(7, 0, "open", 3)))).toMatchInlineSnapshot(
    `"no stream was resumed: the history was compacted every time"`,
  );
  expect(judge(...START, watch(2.5, 0, "open", 1), watch(7, 0, "new"))).toMatch(/^unknown/);
});

test("streams that have only the last changes are no pass", () => {
  const writes = [1, 2, 3, 4, 5].map((value) => write(2 * value, 2 * value + 1, value));
  const end = [watch(9.5, 0, "new"), watch(12, 0, "resumed", 5)];
  expect(expectStatus("unknown", judge(...writes, ...end))).toMatchInlineSnapshot(
    `"the subscribers received only 20.0 % of the changes: they subscribed late"`,
  );
  expect(
    expectStatus("unknown", judge(...writes, watch(0, 0, "new"), watch(3.5, 0, "open", 1), ...end)),
  ).toMatchInlineSnapshot(
    `"the subscribers received only 40.0 % of the changes: compaction left 1 gap"`,
  );
});

test("a history with repeated values or another format is not judged", () => {
  expect(expectStatus("unknown", judge(...START, write(7, 8, 1)))).toMatchInlineSnapshot(
    `"not a history that can be judged: event 8: k = 1 is written twice"`,
  );
  expect(judge([0, 1, "ok", "watch", null, [1]])).toMatch(/^unknown: .*expected watch/);
});

test("the workload is detected in a file", () => {
  const text = eventsOf([...START, watch(7, 0, "open", 1, 3)]).map((event) =>
    JSON.stringify(event),
  );
  expect(checkHistory(text.join("\n")).verdict).toMatchObject({
    status: "invalid",
    because: expect.stringContaining("never received k = 2"),
  });
});

/**
 * Tries every order of every possible set of writes. Each subscriber has one subscription. A poll
 * with an unknown outcome may have received anything.
 */
function isPossible({ operations }: History): boolean {
  const writes = operations.filter(({ f, type }) => f === "write" && type !== "fail");
  const polls = operations.filter(({ f }) => f === "watch");
  const valuesOf = ({ result }: Operation) =>
    (result as { changes: [string, Json][] }).changes.map(([, one]) => one);
  const explains = (order: readonly Operation[]): boolean =>
    order.every((a, i) => order.slice(i + 1).every((b) => endOf(b) > a.invoked)) &&
    [0, 1, 2].every((subscriber) => {
      const own = polls.filter(
        ({ value }) => (value as { subscriber: number }).subscriber === subscriber,
      );
      const places = [...order.keys(), order.length];
      const areWritten = (count: number, { completed }: Operation): boolean =>
        order.slice(0, count).every(({ invoked }) => invoked < completed!);

      // These are the places in the order at which the subscriber can be after each poll.
      let reached = places.filter((start) => own[0]!.type !== "ok" || areWritten(start, own[0]!));
      for (const poll of own) {
        const advance = (start: number): readonly number[] => {
          if (poll.type !== "ok") return places.slice(start);
          const values = valuesOf(poll);
          return values.every((value, i) => order[start + i]?.value === value)
            ? [start + values.length]
            : [];
        };
        reached = [...new Set(reached.flatMap(advance))].filter((end) => areWritten(end, poll));
      }
      return reached.length > 0;
    });
  return Array.from({ length: 2 ** writes.length }, (_, bits) =>
    writes.filter((_op, i) => (bits >> i) % 2 === 1),
  )
    .filter((chosen) => writes.every((op) => op.type === "info" || chosen.includes(op)))
    .some((chosen) => permutations(chosen).some(explains));
}

/**
 * Five writes, of which three subscribers receive a part. `slips`: how likely each is to get
 * something wrong.
 */
function drawRows(random: Draw, shorten: Shorten, slips: number): readonly Row[] {
  const pick = (count: number): number => Math.floor(random() * count);
  const writes = Array.from({ length: shorten(5) }, (_, value) => {
    const type = (["ok", "ok", "ok", "ok", "info", "fail"] as const)[pick(6)]!;
    const [from, length] = [10 * random(), 6 * random()];
    const hasEffect = type === "ok" || (type === "info" && random() < 0.7) || random() < slips / 4;
    return {
      row: write(from, from + length, value, type),
      at: from + length * random(),
      value,
      hasEffect,
    };
  });
  const log = writes.filter(({ hasEffect }) => hasEffect).sort((a, b) => a.at - b.at);
  const polls = [0, 1, 2].flatMap((subscriber) => {
    const since = 12 * random() - 2;
    let stream = log.filter(({ at }) => at > since).slice(0, 1 + pick(6));
    if (random() < slips && stream.length > 0) {
      const [i, other] = [pick(stream.length), log[pick(log.length)]!];
      const without = stream.toSpliced(i, 1);
      stream = [
        without,
        without.toSpliced(pick(stream.length), 0, stream[i]!),
        stream.with(i, other),
      ][pick(3)]!;
    }
    const middle = since + 0.01 + 8 * random();
    const early = stream.filter(({ at }) => at < middle).length;
    const values = stream.map(({ value }) => value);
    return [
      watch(since, subscriber, "new"),
      watch(middle, subscriber, "open", ...values.slice(0, early)),
      watch(30 + subscriber, subscriber, "resumed", ...values.slice(early)),
    ];
  });
  return [...writes.map(({ row }) => row), ...polls];
}

longTest(
  "a history is invalid exactly if no order of the writes explains it, and a correct one never is",
  () => {
    const counts = new VerdictCounts();
    const cases = drawn((draw, shorten) => {
      const slips = oneOf(draw, [0, 0.4, 0.4, 0.4]);
      return { slips, rows: drawRows(draw, shorten, slips) };
    });
    forAll(cases, rounds(4_000), ({ slips, rows }) => {
      const history = pairEvents(eventsOf(rows));
      const { status, witness } = checkWatch(history);
      expect(status === "invalid").toBe(slips > 0 && !isPossible(history));
      expect(witness.length > 0).toBe(status === "invalid");
      counts.add(status);
      if (status === "invalid") expectCompleteProof(history, { name: "watch" }, isPossible);
    });
    expect(counts.least("valid", "invalid", "unknown")).toBeGreaterThan(rounds(200));
  },
);
