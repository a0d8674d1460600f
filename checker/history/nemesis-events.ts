/**
 * Converts nemesis events to faults with a begin and an end.
 *
 * kvtest records both. Jepsen records two info events for every nemesis operation, and only their
 * names show which belong together: `start-partition` and `stop-partition`, `kill` and `start`,
 * `pause` and `resume`. Operations without a counterpart, such as a clock change, last from their
 * first event to the second.
 */

import type { FaultEvent, Json, RunEvent } from "./event.js";

export interface NemesisEvent {
  readonly index: number;
  readonly time: number;
  readonly f: string;
  readonly value: Json;
  /** Only in kvtest's own histories. */
  readonly phase: Json;
  readonly fault: Json;
}

/** Operations that end faults, and the faults that they end. */
const ENDS: { readonly [f: string]: readonly string[] } = {
  stop: ["start"],
  resume: ["pause"],
  start: ["kill"],
  restart: ["kill"],
  heal: ["partition", "isolate", "split", "start"],
  fast: ["slow", "flaky"],
};

export const runEventsOf = (events: readonly NemesisEvent[]): RunEvent[] =>
  events.flatMap(({ index, time, f, phase, value }) =>
    phase === "run" ? [{ index, time, process: "nemesis", type: "info", f, phase, value }] : [],
  );

export function faultsOf(events: readonly NemesisEvent[]): FaultEvent[] {
  const faults: FaultEvent[] = [];
  /** The id of the active fault of each kind. */
  const active = new Map<string, string>();
  let count = 0;
  const add = (
    event: NemesisEvent,
    phase: "begin" | "end",
    kind: string,
    fault: string,
    value: Json,
  ): void => {
    faults.push({
      index: event.index,
      time: event.time,
      process: "nemesis",
      type: "info",
      f: kind,
      phase,
      fault,
      value,
    });
  };
  for (let i = 0; i < events.length; i++) {
    const event = events[i]!;
    const { f, phase, fault } = event;
    if (phase === "run") continue;
    if ((phase === "begin" || phase === "end") && typeof fault === "string") {
      add(event, phase, f, fault, event.value);
      continue;
    }
    const next = events[i + 1];
    const done = next?.f === f && next.phase === null ? next : event;
    if (done !== event) i++;
    const [, verb = "", what = ""] = /^(start|stop)-(.+)$/.exec(f) ?? [];
    const ended = verb === "stop" ? [what] : (ENDS[f] ?? []).filter((kind) => active.has(kind));
    if (ended.length > 0) {
      for (const kind of ended) {
        const id = active.get(kind);
        if (id !== undefined) add(done, "end", kind, id, done.value);
        active.delete(kind);
      }
      continue;
    }
    // A stop without a start only ensures that nothing is left.
    if (f === "stop" || f === "heal") continue;
    const kind = verb === "start" ? what : f;
    const known = active.get(kind);
    const id = known ?? `${kind}-${++count}`;
    if (known === undefined) add(event, "begin", kind, id, done.value);
    if (verb === "start" || LASTING.has(f)) active.set(kind, id);
    else add(done, "end", kind, id, done.value);
  }
  return faults;
}

/** Faults that last until another operation ends them. */
const LASTING: ReadonlySet<string> = new Set(Object.values(ENDS).flat());
