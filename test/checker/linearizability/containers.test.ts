/** The monitors of containers, against the search that knows only the model. */

import { expect, test } from "vitest";
import { checkLinearizable } from "../../../checker/check-linearizable.js";
import { pairEvents } from "../../../checker/history/pair.js";
import { monitorOf } from "../../../checker/linearizability/monitor.js";
import { effective } from "../../../checker/linearizability/split.js";
import { createModel } from "../../../checker/model/models.js";
import { between, drawn, forAll, oneOf } from "../../support/drawn.js";
import { rounds } from "../../support/rounds.js";
import { randomObjectEvents } from "./objects.js";

test.each(["queue", "stack", "priority-queue", "max-priority-queue"] as const)(
  "%s: the monitor agrees with a search, and rarely declines a history with timeouts",
  (name) => {
    const model = createModel(name);
    const counts = { valid: 0, invalid: 0, declined: 0 };
    const histories = drawn((draw, shorten) =>
      randomObjectEvents(draw, name, {
        processes: between(draw, 1, 5),
        operations: shorten(between(draw, 6, 24)),
        values: "shuffled",
        info: oneOf(draw, [0, 0.1, 0.3]),
        wrong: oneOf(draw, [0, 0.1]),
        forgotten: oneOf(draw, [0, 0.1]),
      }).filter(({ f }) => f !== "peek"),
    );

    forAll(histories, rounds(1500), (events) => {
      const history = pairEvents(events.map((event, index) => ({ ...event, index })));
      // A copy of a built-in model gets no shortcuts.
      const { status } = checkLinearizable(history, { model: { ...model }, explain: false });
      if (status === "unknown") return;

      const answer = monitorOf(name)!(effective(history, model));
      counts[answer]++;
      if (answer !== "declined") expect(answer).toBe(status);
    });
    expect(Math.min(counts.valid, counts.invalid)).toBeGreaterThan(rounds(75));
    expect(counts.declined).toBeLessThan(counts.valid / 50);
  },
);
