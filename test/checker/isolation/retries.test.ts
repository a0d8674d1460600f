/** Elements of lists that are appended again after a timeout. */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Json } from "../../../checker/history/event.js";
import { LEVELS } from "../../../checker/isolation/levels.js";
import { drawn, forAll, oneOf } from "../../support/drawn.js";
import { longTest } from "../../support/long-tests.js";
import { rounds } from "../../support/rounds.js";
import { holdsByAxioms } from "./axioms.js";
import { smallEvents } from "./random-history.js";
import { check, fromEvents, lists, type TxnEvent } from "./txns.js";

test.each([
  ["[1]", "valid"],
  ["[1 1]", "valid"],
  ["[1 1 1]", "invalid"],
  ["[]", "invalid"],
])("after a timeout and a retry, a read of %s is %s", (read, status) => {
  const retried = "0 invoke append x 1\n0 info append x 1\n1 invoke append x 1\n1 ok append x 1";
  expect(lists(`${retried}\n2 invoke r x\n2 ok r x ${read}`).status).toBe(status);
});

test("an element that is read before its retry began is that of the first attempt", () => {
  const picture =
    "0 invoke append x 1\n0 info append x 1\n2 invoke r x\n2 ok r x [1]\n1 invoke append x 1\n1 ok append x 1";
  expect(lists(picture).status).toBe("valid");
  expect(lists(`${picture}\n2 invoke r x\n2 ok r x [1]`).because).toMatchInlineSnapshot(
    `"not strict-serializable: G1c-realtime. T1 precedes T2, because T2 read x with 1 as its last element, which T1 appended; yet T2 precedes T1, because T2 completed (event 3) 1.000 ms before T1 was invoked (event 4). An element was appended again after a timeout, and every other order of these appends has a violation too"`,
  );
});

type Mop = readonly [f: string, key: string, value: Json];
const mopsOf = ({ value }: TxnEvent) => value as readonly Mop[];
const product = <Item>(choices: readonly (readonly Item[])[]): Item[][] =>
  choices.reduce<Item[][]>(
    (some, next) => some.flatMap((one) => next.map((item) => [...one, item])),
    [[]],
  );

longTest(
  "an expectation holds exactly if the axioms hold for some choice of the append behind each occurrence",
  () => {
    const counts = { valid: 0, invalid: 0, unknown: 0 };
    const cases = fc.tuple(
      smallEvents("list-append"),
      drawn((draw) => oneOf(draw, LEVELS.slice(3))),
    );
    forAll(cases, rounds(8000), ([all, level]) => {
      const appendsOf = (type: string) =>
        all
          .filter((event) => event.type === type)
          .flatMap(mopsOf)
          .filter(([f]) => f === "append");
      const [first] = appendsOf("info");
      const second = appendsOf("ok").find(([, key]) => key === first?.[1]);
      if (first === undefined || second === undefined) return;
      const isRetried = (key: string, element: Json): boolean =>
        key === first[1] && (element === first[2] || element === second[2]);
      /**
       * All histories in which the two elements are replaced by these in reads, and by `written` in
       * appends.
       */
      const replace = (read: readonly Json[], written?: Json): TxnEvent[][] => {
        const inMop = ([f, key, value]: Mop): Mop[] =>
          Array.isArray(value)
            ? product(value.map((one: Json) => (isRetried(key, one) ? read : [one]))).map(
                (list) => [f, key, list],
              )
            : [[f, key, isRetried(key, value) ? (written ?? value) : value]];
        return product(
          all.map((event) =>
            product(mopsOf(event).map(inMop)).map((value) => ({ ...event, value })),
          ),
        );
      };
      const readings = replace([first[2], second[2]]);
      if (readings.length > 32) return;
      const { status } = check(fromEvents(replace([first[2]], first[2])[0]!, "list-append"), {
        consistency: [level.name],
      });
      const holds = readings.some((reading) =>
        holdsByAxioms(fromEvents(reading, "list-append"), level),
      );
      counts[status]++;
      expect(status).toBe(holds ? "valid" : "invalid");
    });
    expect(Math.min(counts.valid, counts.invalid)).toBeGreaterThan(rounds(80));
  },
);
