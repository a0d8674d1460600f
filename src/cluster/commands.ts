/**
 * Notices the programs that kvtest starts, and their exits, for its log.
 *
 * Node.js announces each child process on a diagnostics channel, whichever part or library starts
 * it. So other parts of kvtest need this module only if its commands are to be logged differently.
 * The few programs that are started synchronously are not announced.
 */

import type { ChildProcess } from "node:child_process";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { type EventEmitter, errorMonitor } from "node:events";
import { isForeignCode } from "../core/foreign-code.js";

export interface CommandEvent {
  /** An ISO date. */
  readonly time: string;
  /** The program and its arguments. Their secrets are not hidden yet. */
  readonly words: readonly string[];
  /** The process number, unless the program could not be started. */
  readonly pid?: number;
  /** The remote host of the program, unless it runs on this machine. */
  readonly host?: string;
  /** How the program ended. Absent in the event that reports its start. */
  readonly end?: {
    readonly code: number | null;
    readonly signal: string | null;
    readonly tookMs: number;
    /** Why the program could not be started. */
    readonly error?: string;
  };
}

type Listener = (event: CommandEvent) => void;

const listeners = new Set<Listener>();
const labels = new WeakMap<object, readonly string[] | null>();

/**
 * Calls `listener` for each start and exit, until the returned function is called. If a process has
 * several runs at once, each run gets the commands of all runs.
 */
export function watchCommands(listener: Listener): () => void {
  if (listeners.size === 0) subscribe("child_process", onChild);
  listeners.add(listener);
  return () => {
    listeners.delete(listener);
    if (listeners.size === 0) unsubscribe("child_process", onChild);
  };
}

/** Adds the events during `work` to `events`, for a log that does not exist yet. */
export async function collectCommands<T>(
  events: CommandEvent[],
  work: () => Promise<T>,
): Promise<T> {
  const stop = watchCommands((event) => events.push(event));
  return work().finally(stop);
}

/**
 * Sets the words that are logged for a child process in place of the real ones: the command without
 * its wrappers, or a name for a secret command. With null the child is not logged here, which suits
 * operations and nodes. Call this immediately after starting the child.
 */
export function labelCommand(child: object, words: readonly string[] | null): void {
  labels.set(child, words);
}

export function reportCommand(event: CommandEvent): void {
  for (const listener of listeners) listener(event);
}

function onChild(message: unknown): void {
  // Node.js documents this shape for the channel. The child has no command yet.
  const { process: child } = message as { readonly process: ChildProcess };
  const startMs = performance.now();
  // Programs that a user's client starts are not logged, because there may be one for each
  // operation.
  if (isForeignCode()) labels.set(child, null);

  const report = (end?: Omit<NonNullable<CommandEvent["end"]>, "tookMs">): void => {
    const words = labels.has(child) ? labels.get(child) : child.spawnargs;
    if (!words) return;

    const tookMs = Math.round(performance.now() - startMs);
    const time = new Date().toISOString();
    reportCommand({ time, words, pid: child.pid, end: end && { ...end, tookMs } });
  };
  child.once("spawn", () => report());
  child.once("exit", (code, signal) => report({ code, signal }));
  // Unlike a listener for "error", an error monitor leaves the error to whoever started the child.
  (child as EventEmitter).once(errorMonitor, ({ message: error }: Error) => {
    if (child.pid === undefined) report({ code: null, signal: null, error });
  });
}
