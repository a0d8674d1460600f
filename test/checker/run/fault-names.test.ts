import { expect, test } from "vitest";
import type { HistoryEvent } from "../../../checker/history/event.js";
import { pairEvents } from "../../../checker/history/pair.js";
import { nameFaults } from "../../../checker/run/fault-names.js";

function describeFault(line: string) {
  const [f, signal] = line.split(" ");
  return { f, value: signal === undefined ? null : { signal } };
}

/** A line is a trial, or else a fault that begins. Line i happens at `i * stepMs`. */
function listNames(lines: readonly string[], stepMs = 1000): readonly string[] {
  const events = lines.map((line, index) => ({
    index,
    time: index * stepMs * 1e6,
    process: "nemesis",
    type: "info",
    ...(line.startsWith("trial ")
      ? { f: "trial", phase: "run", value: { name: line.slice(6) } }
      : { phase: "begin", fault: `f${index}`, ...describeFault(line) }),
  }));
  return [...nameFaults(pairEvents(events as HistoryEvent[])).values()];
}

test("a fault has the name of its trial, unless another fault of its kind would have it too", () => {
  expect(
    listNames(["trial leader isolated", "partition", "trial outages", "kill", "kill", "clock"]),
  ).toEqual([
    'the partition in the trial "leader isolated"',
    "the kill at 3.000 s",
    "the kill at 4.000 s",
    'the clock fault in the trial "outages"',
  ]);
});

test("the faults of a single trial have their times, or their events if there are no times", () => {
  expect(listNames(["trial scheduled faults", "pause"])).toEqual(["the pause at 1.000 s"]);
  expect(listNames(["trial scheduled faults", "pause"], 0)).toEqual(["the pause at event 1"]);
});

test("a kill with SIGTERM is called a shutdown", () => {
  expect(listNames(["trial scheduled faults", "kill SIGTERM", "kill"])).toEqual([
    "the shutdown at 1.000 s",
    "the kill at 2.000 s",
  ]);
});
