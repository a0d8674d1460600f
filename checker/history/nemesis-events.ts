/**
 * Converts nemesis events to faults with a begin and an end.
 *
 * kvtest records the begin and the end of each fault. Jepsen records two info events for every
 * operation of the nemesis, and only the names show which operations belong together:
 * `start-partition` and `stop-partition`, `kill` and `start`, `pause` and `resume`.
 *
 * Suites name their operations freely; for example, `stop-node` begins a fault. So an operation
 * with an unknown name is marked as uninterpreted, and lasts from its first event to its second.
 */

import { lookUp } from "../base/lists.js";
import type { FaultEvent, Json, RunEvent } from "./event.js";

export interface NemesisEvent {
  readonly index: number;
  readonly time: number;
  readonly f: string;
  readonly value: Json;
  /** Only kvtest's own histories have a phase. */
  readonly phase: Json;
  /** Only kvtest's own histories have the id of a fault. */
  readonly fault: Json;
  /** Jepsen records an exception of its nemesis here. */
  readonly error?: string;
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

/** Returns the begin and the end of each fault, in the order of their events. */
export function faultsOf(events: readonly NemesisEvent[]): FaultEvent[] {
  const faults: FaultEvent[] = [];
  /** The id of the active fault of each kind. */
  const active = new Map<string, string>();
  let count = 0;
  const add = (
    { index, time }: NemesisEvent,
    rest: Omit<FaultEvent, "index" | "time" | "process" | "type">,
  ): void => {
    faults.push({ index, time, process: "nemesis", type: "info", ...rest });
  };

  // `start` begins a fault in most suites, but in others it starts what was stopped or killed.
  const startsFault =
    events.find(({ f }) => f === "start" || f === "stop")?.f === "start" &&
    !events.some(({ f }) => f === "kill");

  const firstEvents = new Map(events.map(({ f }, position) => [f, position] as const).reverse());

  for (let i = 0; i < events.length; i++) {
    const event = events[i]!;
    const { f, phase, fault } = event;
    if (phase === "run") continue;
    if ((phase === "begin" || phase === "end") && typeof fault === "string") {
      add(event, { f, phase, fault, value: event.value, ...keepError(event) });
      continue;
    }

    // Jepsen's second event of an operation has its result.
    const next = events[i + 1];
    const done = next?.f === f && next.phase === null ? next : event;
    if (done !== event) i++;
    const { value } = done;

    // `start-partition` has the verb "start" and the subject "partition". Other names have no verb,
    // and are their own subject. First, end the active faults that this operation ends.
    const { verb, subject } = splitName(f, firstEvents);
    const endable = verb === "stop" ? [subject] : (lookUp(ENDS, f) ?? []);
    const ended = endable.filter((kind) => active.has(kind));
    for (const kind of ended) {
      add(done, { f: kind, phase: "end", fault: active.get(kind)!, value });
      active.delete(kind);
    }
    const onlyEnds = verb === "stop" || f === "heal" || (f === "stop" && startsFault);
    if (ended.length > 0 || onlyEnds) continue;

    // A second start changes nothing, unless the first has failed.
    const activeId = active.get(subject);
    const earlier =
      activeId === undefined ? undefined : faults.findLast((one) => one.fault === activeId);
    if (earlier !== undefined && earlier.error === undefined) continue;
    if (earlier !== undefined) {
      add(event, { f: subject, phase: "end", fault: earlier.fault, value });
    }

    // Otherwise the operation begins a fault.
    const begin = { f: subject, phase: "begin", fault: `${subject}-${++count}`, value } as const;
    const isLasting = f === "start" ? startsFault : verb === "start" || LASTING.has(f);
    if (isLasting) {
      add(event, { ...begin, ...keepError(done) });
      active.set(subject, begin.fault);
    } else {
      add(event, { ...begin, ...keepError(done), isUninterpreted: true });
      add(done, { ...begin, isUninterpreted: true, phase: "end" });
    }
  }
  return faults;
}

const keepError = ({ error }: NemesisEvent) => (error === undefined ? {} : { error });

/**
 * Finds the verb and the subject in the name of an operation. A nemesis that is composed of several
 * names its operations "net start" and "net stop". They begin and end a fault, unless the stop
 * comes first. `firstEvents` has the position at which each name first occurs.
 */
function splitName(
  f: string,
  firstEvents: ReadonlyMap<string, number>,
): { readonly verb: string | undefined; readonly subject: string } {
  const [, part, partVerb] = /^(.+) (start|stop)$/.exec(f) ?? [];
  const findFirst = (verb: string): number => firstEvents.get(`${part} ${verb}`) ?? Infinity;
  if (part !== undefined && findFirst("start") < findFirst("stop")) {
    return { verb: partVerb, subject: part };
  }

  const [, verb, subject = f] = START_OR_STOP.exec(f) ?? [];
  return { verb, subject };
}

/** Faults that last until another operation ends them. */
const LASTING: ReadonlySet<string> = new Set(Object.values(ENDS).flat());

/** The start or the stop of something that is certainly a fault, such as `start-partition-ring`. */
const START_OR_STOP = new RegExp(`^(start|stop)-((?:${[...LASTING].join("|")}|packet).*)$`);
