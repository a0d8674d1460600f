import { expect, test } from "vitest";
import { draw } from "../../../checker/base/random.js";
import { checkLinearizable } from "../../../checker/check-linearizable.js";
import type { OpEvent } from "../../../checker/history/event.js";
import type { History } from "../../../checker/history/operation.js";
import { pairEvents } from "../../../checker/history/pair.js";

/**
 * Concurrent appends to a few strings, and one read of each. Only a search can decide such a
 * history.
 */
function createHardHistory(
  keys: number,
  appends: number,
  readValue: (key: number) => string,
): History {
  const events: OpEvent[] = [];
  const push = (event: Omit<OpEvent, "index" | "time">): void => {
    events.push({ ...event, index: events.length, time: events.length });
  };
  for (let n = 0; n < keys; n++) {
    const base = n * (appends + 1);
    const key = `k${n}`;
    const order = Array.from({ length: appends }, (_, i) => i).toSorted(
      (a, b) => draw(n, a, "end") - draw(n, b, "end"),
    );
    for (let i = 0; i < appends; i++) {
      push({ process: base + i, type: "invoke", f: "append", key, value: `${i % 3}` });
    }
    for (const i of order) {
      push({ process: base + i, type: "ok", f: "append", key, value: `${i % 3}` });
    }
    push({ process: base + appends, type: "invoke", f: "get", key, value: null });
    push({ process: base + appends, type: "ok", f: "get", key, value: readValue(n) });
  }
  return pairEvents(events);
}

test("each key has a budget of its own", () => {
  const history = createHardHistory(20, 9, () => "012012012");
  const { status, details } = checkLinearizable(history);
  expect(status).toBe("valid");
  expect(checkLinearizable(history, { stepsMax: Math.ceil(details.steps / 2) }).status).toBe(
    "valid",
  );
  expect(checkLinearizable(history, { stepsMax: 1 }).status).toBe("unknown");
});

test("a violation in one key is found between hard keys", () => {
  const history = createHardHistory(3, 9, (key) => (key === 1 ? "222222222" : "210210210"));
  expect(checkLinearizable(history).details.invalidKeys).toEqual(["k1"]);
});
