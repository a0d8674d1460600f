import { expect, test } from "vitest";
import type { HistoryEvent } from "../../checker/history/event.js";
import type { HealthyService } from "../../checker/run/run-record.js";
import { workloads } from "../../src/core/workload/presets.js";
import { RunTracker } from "../../src/run/run-tracker.js";

test.each([
  ["is redirected to a node", true, { node: "n2", redirectedTo: "n1" }],
  ["is sent to a node", false, { node: "n1" }],
])(
  "if a write fails that %s which is away, the others serve only some: %s",
  (_, expected, place) => {
    const tracker = new RunTracker(workloads.register(), {
      services: [],
    } as unknown as HealthyService);
    const write = { process: 0, f: "write", key: "a", value: 1, node: "n2" };
    const away = { fault: "f1", nodes: ["n1"], how: "down" };
    const events = [
      { process: "nemesis", type: "info", phase: "run", f: "away", value: away },
      { ...write, type: "invoke" },
      { ...write, type: "ok" },
      { ...write, type: "invoke", node: place.node },
      { ...write, type: "fail", error: "unreachable", ...place },
    ];
    for (const [index, event] of events.entries()) {
      tracker.add({ ...event, index, time: index } as HistoryEvent);
    }

    expect(tracker.servesOnlySome("write", events.length)).toBe(expected);
  },
);
