/** Copies to kvtest's own log what a run shows to the user, and what it records about itself. */

import { isObject } from "../../checker/base/json.js";
import { type HistoryEvent, isOpEvent } from "../../checker/history/event.js";
import type { RunVerdict } from "../../checker/judge.js";
import type { RunEventValues } from "../../checker/run/run-record.js";
import type { Log } from "../core/log.js";
import { completeObserver, type RunObserver } from "../core/observer.js";

/** Logs each notification and forwards it to `observer`. `logEvent` logs the faults. */
export const logObserver = (observer: RunObserver, log: Log): RunObserver => ({
  ...completeObserver(observer),
  phase(name, detail) {
    log(`the phase "${name}" begins`, { detail: detail || undefined });
    observer.phase(name, detail);
  },
  violation(text) {
    log(text, {}, "warn");
    observer.violation(text);
  },
  clientError(node, error) {
    log(`the client of ${node} threw an error`, { error }, "warn");
    observer.clientError(node, error);
  },
  warning(text) {
    log(text, {}, "warn");
    observer.warning(text);
  },
  note(text) {
    log(text);
    observer.note(text);
  },
});

/**
 * The line that the log gets for each event of a run. It is null if the event is about single
 * operations, or if a phase says the same.
 */
const MESSAGES: { readonly [F in keyof RunEventValues]: string | null } = {
  start: "the history begins",
  baseline: "measured the cluster without faults",
  exit: "a node failed by itself",
  missed: null,
  logged: "a node logged a failure",
  assertion: null,
  service: "timed the service",
  unsent: null,
  trial: "a trial begins",
  keys: "tried to write keys during an outage",
  "last-keys": "the probe keys were tried at the end of an outage",
  returned: "waited for nodes that were emptied or upgraded",
  measured: "measured the failover",
  away: "an outage has begun",
  back: null,
  held: "all further messages between the nodes are held",
  quiet: "the clients rest",
  reverted: "the faults of the trial are reverted",
  parked: "the cluster does not serve, and is given more time",
  unparked: "the cluster serves again",
  unrecovered: "the database did not recover",
  restarted: "restarted the nodes that did not recover",
  "read-back": null,
  leader: "the known leader changed",
  status: null,
  late: "a timer of kvtest was late",
  unwritable: "files cannot be written",
  "read-only": "a folder is read-only",
  excused: "an answer or a wait does not count",
  "partial-dump": "the dump lacks a key that reads return",
  stopping: "the run is asked to stop",
  "no-result": "the client returned nothing for an operation",
  "left-out": "the trials are over",
  final: null,
  "final-reads": "every final read succeeded",
  replicas: "compared the nodes",
  end: "the history ends",
  files: "the nodes used files besides their own",
};
const MESSAGE_BY_EVENT = new Map(Object.entries(MESSAGES));

/** The events that can explain an unknown verdict. */
const TROUBLES: ReadonlySet<string> = new Set<keyof RunEventValues>([
  "exit",
  "logged",
  "parked",
  "unrecovered",
  "late",
  "unwritable",
  "read-only",
  "no-result",
]);

/** Logs an event of the run or of a fault, with its time in the history as the report shows it. */
export function logEvent(event: HistoryEvent, log: Log): void {
  if (isOpEvent(event)) return;

  const facts = { seconds: Math.round(event.time / 1e6) / 1000, value: event.value };
  if (event.phase === "run") {
    const message = MESSAGE_BY_EVENT.get(event.f);
    if (typeof message === "string") log(message, facts, TROUBLES.has(event.f) ? "warn" : "info");
    return;
  }

  const message = `the fault ${event.fault} (${event.f}) ${event.phase}s`;
  const { effective, errors } = isObject(event.value) ? event.value : {};
  if (effective === false) log(`${message} without an effect`, facts, "warn");
  else log(message, facts, errors === undefined ? "info" : "warn");
}

/** Logs the reason of each check that did not pass, and then the verdict. */
export function logVerdict({ status, because, verdicts }: RunVerdict, log: Log): void {
  for (const check of verdicts.filter((verdict) => verdict.status !== "valid")) {
    log(`the check "${check.checker}" is ${check.status}`, { because: check.because }, "warn");
  }
  log(`the verdict is ${status}`, { because }, status === "valid" ? "info" : "warn");
}
