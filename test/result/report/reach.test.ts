import { expect, test } from "vitest";
import { groupCuts } from "../../../src/result/diagnosis/cuts.js";
import { drawCut } from "../../../src/result/report/reach.js";
import { longTest } from "../../support/long-tests.js";

/** `ab` is the link from a to b. */
const group = (links: string) =>
  groupCuts(links.split(" ").map(([from, to]) => ({ from: from!, to: to! })));

test("a node that cannot send and one that cannot receive have different pictures", () => {
  const [mute, deaf] = [group("ab ac"), group("ba ca")];

  expect(mute).toEqual([{ left: ["a"], right: ["b", "c"], canSend: false, canReceive: true }]);
  expect(deaf).toEqual([{ left: ["a"], right: ["b", "c"], canSend: true, canReceive: false }]);
  expect(/aria-label="(.*?)"/.exec(drawCut(mute[0]!).markup)![1]).toMatchInlineSnapshot(
    `"can receive from, but not send to"`,
  );
  expect(/aria-label="(.*?)"/.exec(drawCut(deaf[0]!).markup)![1]).toMatchInlineSnapshot(
    `"can send to, but not receive from"`,
  );
});

test("a cut in both directions is shown once, from its smaller side", () => {
  expect(group("ac bc ca cb")).toEqual([
    { left: ["c"], right: ["a", "b"], canSend: false, canReceive: false },
  ]);
});

longTest(
  "for every partition of four nodes, the crossed arrows are exactly the links that were cut",
  () => {
    const all = "ab ac ad ba bc bd ca cb cd da db dc".split(" ");

    for (let subset = 1; subset < 2 ** all.length; subset++) {
      const links = all.filter((_, i) => (subset >> i) % 2 === 1);
      const arrows = group(links.join(" ")).flatMap(({ left, right, canSend, canReceive }) =>
        left.flatMap((a) =>
          right.flatMap((b) => [
            { link: a + b, isOpen: canSend },
            { link: b + a, isOpen: canReceive },
          ]),
        ),
      );
      const list = (isOpen: boolean): string[] =>
        arrows.flatMap((arrow) => (arrow.isOpen === isOpen ? arrow.link : []));

      expect([...new Set(list(false))].sort()).toEqual(links);
      expect(list(true).filter((link) => links.includes(link))).toEqual([]);
    }
  },
);
