import { expect, test } from "vitest";
import { checkHistory } from "../../../checker/check-history.js";
import type { HistoryEvent } from "../../../checker/history/event.js";
import { pairEvents } from "../../../checker/history/pair.js";
import { checkLock } from "../../../checker/workload/lock.js";
import { drawn, forAll } from "../../support/drawn.js";
import { rounds } from "../../support/rounds.js";
import { expectStatus } from "../../support/wording.js";
import { permutations } from "./permutations.js";
import { VerdictCounts } from "./random-history.js";

/** Times in ms: when the lock was asked for, granted, and released. The lease is 100 ms. */
type Holder = readonly [
  asked: number,
  granted: number,
  released: number | null,
  token: number | null,
];

interface Options {
  readonly fencing?: boolean;
  readonly clockFault?: readonly [from: number, to: number];
  readonly hasRefusal?: boolean;
}

function eventsOf(
  holders: readonly Holder[],
  { fencing = true, clockFault, hasRefusal = true }: Options = {},
) {
  const event = (ms: number, process: number, type: string, f: string, rest: object) =>
    ({ time: Math.round(ms * 1e6), process, type, f, key: "a", ...rest }) as HistoryEvent;
  const acquire = (ms: number, owner: number) =>
    event(ms, owner, "invoke", "acquire", { value: { owner, leaseMs: 100, fencing } });
  const events = [
    ...holders.flatMap(([asked, granted, released, token], owner) => [
      acquire(asked, owner),
      event(granted, owner, "ok", "acquire", { value: token }),
      ...(released === null ? [] : ["invoke", "ok"]).map((type) =>
        event(released!, owner, type, "release", { value: { owner } }),
      ),
    ]),
    ...(hasRefusal
      ? [acquire(1, 9), event(2, 9, "fail", "acquire", { value: null, error: "mismatch: held" })]
      : []),
    ...(clockFault ?? []).map((ms, i) =>
      event(ms, 0, "info", "clock", {
        process: "nemesis",
        phase: i === 0 ? "begin" : "end",
        fault: "f1",
        value: null,
      }),
    ),
  ];
  return events.sort((a, b) => a.time - b.time).map((one, index) => ({ ...one, index }));
}

function judge(first: Holder, second: Holder, options?: Options): string {
  const { status, because } = checkLock(pairEvents(eventsOf([first, second], options)));
  return `${status}: ${because}`;
}

test("a lock may change hands after a release or a lease, but not before", () => {
  expect(expectStatus("valid", judge([0, 5, 20, 1], [10, 25, 30, 2]))).toMatchInlineSnapshot(
    `"each lock had one holder at a time, with increasing fencing tokens (2 grants, 1 refusal)"`,
  );
  expect(judge([0, 5, null, 1], [80, 95, 99, 2])).toMatch(/^valid/);
  expect(expectStatus("invalid", judge([0, 5, null, 1], [80, 85, 99, 2]))).toMatchInlineSnapshot(
    `"client 1 acquired the lock a while client 0 still held it: only 85 ms of its lease of 100 ms had passed"`,
  );
});

test("a holder that outlasts its lease is a violation only without fencing", () => {
  expect(judge([0, 5, 300, 1], [150, 155, 160, 2])).toMatch(/^valid/);
  expect(
    expectStatus("invalid", judge([0, 5, 300, 1], [150, 155, 160, 2], { fencing: false })),
  ).toMatchInlineSnapshot(
    `"client 1 acquired the lock a while client 0 still held it: it had asked for a lease of 100 ms 155 ms before, and without fencing nothing stops a holder whose lease has run out"`,
  );
});

test("tokens must differ and follow the order of the holders, not that of the replies", () => {
  expect(judge([0, 200, 210, 1], [150, 155, 160, 2])).toMatch(/^valid/);
  expect(expectStatus("invalid", judge([0, 5, 10, 2], [20, 25, 30, 1]))).toMatchInlineSnapshot(
    `"client 1 got the fencing token 1 for the lock a, although client 0 had held it before with the greater token 2"`,
  );
  expect(expectStatus("invalid", judge([0, 5, 10, 2], [20, 25, 30, 2]))).toMatchInlineSnapshot(
    `"client 0 and client 1 both got the fencing token 2 for the lock a"`,
  );
  expect(expectStatus("valid", judge([0, 5, 10, null], [20, 25, 30, null]))).toMatchInlineSnapshot(
    `"each lock had one holder at a time, no fencing tokens checked (2 grants, 1 refusal)"`,
  );
});

test("a clock fault may end a lease, but excuses no token", () => {
  expect(judge([0, 5, null, 1], [50, 55, 60, 2], { clockFault: [30, 40] })).toMatch(/^valid/);
  expect(judge([0, 5, null, 2], [50, 55, 60, 1], { clockFault: [30, 40] })).toMatch(/^invalid/);
  expect(judge([0, 5, null, 1], [50, 55, 60, 2], { clockFault: [300, 400] })).toMatch(/^invalid/);
});

test("a history without competition is no pass", () => {
  expect(
    expectStatus("unknown", judge([0, 5, 10, 1], [20, 25, 30, 2], { hasRefusal: false })),
  ).toMatchInlineSnapshot(`"no lock was refused because it was held"`);
  expect(checkLock(pairEvents(eventsOf([[0, 5, 10, 1]]))).because).toMatchInlineSnapshot(
    `"no lock had a second holder"`,
  );
});

test("the workload is detected in a file", () => {
  const events = eventsOf([
    [0, 5, 10, 2],
    [20, 25, 30, 1],
  ]);
  const { verdict } = checkHistory(events.map((event) => JSON.stringify(event)).join("\n"));
  expect(verdict.status).toBe("invalid");
  expect(verdict.because).toMatchInlineSnapshot(
    `"lock: client 1 got the fencing token 1 for the lock a, although client 0 had held it before with the greater token 2"`,
  );
});

/**
 * Plays every order of the holders through: each gets the lock as early as it can, and gives it up
 * as early as it may.
 */
const isPossible = (holders: readonly Holder[], fencing: boolean): boolean =>
  permutations(holders).some((order) => {
    let [freeAt, highest] = [0, -1];
    return order.every(([asked, granted, released, token]) => {
      const start = Math.max(freeAt, asked);
      if (start > granted || (fencing && token !== null && token <= highest)) return false;
      let end = released ?? asked + 90;
      if (fencing) end = Math.min(end, asked + 90);

      [freeAt, highest] = [Math.max(start, end), token ?? highest];
      return true;
    });
  });

test("a history is invalid exactly if the holders cannot follow each other", () => {
  const counts = new VerdictCounts();
  const cases = drawn((random, shorten) => {
    const [fencing, hasTokens] = [random() < 0.7, random() < 0.7];
    // With a single holder the verdict would be unknown.
    const holders = Array.from({ length: 1 + shorten(3) }, (_, i): Holder => {
      // Each history has a refusal that ends at 2 ms. After a release it would be a violation.
      const asked = 2 + 70 * i + 100 * random();
      const granted = asked + 0.01 + 150 * random() ** 2;
      const token = random() < 0.9 ? 2 * i : Math.floor(8 * random());
      return [
        asked,
        granted,
        random() < 0.2 ? null : granted + 0.01 + 150 * random() ** 3,
        hasTokens ? token : null,
      ];
    });
    return { fencing, holders };
  });
  forAll(cases, rounds(10_000), ({ fencing, holders }) => {
    const history = pairEvents(eventsOf(holders, { fencing }));
    const { status, witness } = checkLock(history);
    expect(status).toBe(isPossible(holders, fencing) ? "valid" : "invalid");
    counts.add(status);
    if (status !== "invalid") return;

    // A finding shows the witness, so the holders whose grants it has must conflict by themselves.
    // A release that it lacks may have come at once.
    const isShown = (owner: number, name: string): boolean =>
      history.operations.some(
        ({ process, f, invoked }) => process === owner && f === name && witness.includes(invoked),
      );
    const shown = holders
      .map(([asked, granted, released, token], owner): Holder => {
        const isKnown = released === null || isShown(owner, "release");
        return [asked, granted, isKnown ? released : granted, token];
      })
      .filter((_, owner) => isShown(owner, "acquire"));
    expect(isPossible(shown, fencing)).toBe(false);
  });
  expect(counts.least("valid", "invalid")).toBeGreaterThan(rounds(2_000));
});
