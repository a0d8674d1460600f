/**
 * Writes the history of a run: numbers each event, checks its order, and appends it to the file.
 *
 * Events are written in order and at most 20 ms late. If kvtest is killed, the file contains a
 * prefix of the history, which is itself a valid history: if the prefix has a read of a value, it
 * also has the invocation that wrote the value. While the disk is full, the events wait in memory.
 */

import { closeSync, ftruncateSync, openSync, writeSync } from "node:fs";
import { errorMessage } from "../../../checker/base/text.js";
import type { HistoryEvent, Json, OpEvent } from "../../../checker/history/event.js";
import { isDump, isProbe } from "../../../checker/history/operation.js";
import { lineOf } from "../../../checker/history/write.js";
import type { RunEventValues } from "../../../checker/run/run-record.js";
import { REAL_TIME, type Time } from "../../../nemesis/time.js";
import { type Completion, UNKNOWN_NODE } from "../../core/client.js";
import { UsageError } from "../../core/usage-error.js";
import type { Invocation } from "../../core/workload/generator.js";
import { hideInEvent } from "./hide-in-event.js";

/** Events are written when this many characters have gathered, or after `FLUSH_MS`. */
const FLUSH_BYTES = 64 * 1024;
const FLUSH_MS = 20;
/** After a write has failed, the next attempt waits this long. */
const RETRY_MS = 1000;

/** The facts that only measure something, and so do not begin a new epoch. */
const MEASUREMENTS = ["unsent", "late", "away", "keys", "last-keys", "back", "status"];

export interface EventCounts {
  ok: number;
  fail: number;
  info: number;
  invoke: number;
}

export interface HistoryWriterOptions {
  /** Called with every event, in order. */
  readonly listener?: ((event: HistoryEvent) => void) | null;
  readonly time?: Time;
  /** Called once if the file cannot be written, so that the run can end early. */
  readonly onFailure?: ((error: unknown) => void) | null;
}

export class HistoryWriter {
  /** The open file, or null if events are only passed to the listeners. */
  readonly #fd: number | null;
  readonly #time: Time;
  #startMs: number;
  readonly #listeners: ((event: HistoryEvent) => void)[];
  readonly #onFailure: ((error: unknown) => void) | null;
  readonly #file: string | null;

  /** Probes are not counted. */
  readonly counts: EventCounts = { ok: 0, fail: 0, info: 0, invoke: 0 };
  /** The highest process that has invoked an operation. */
  lastProcess = -1;
  /** A counter that grows when a fault begins or ends, and with each phase of the run. */
  epoch = 0;

  #index = 0;
  #lastTime = 0;

  #buffer: string[] = [];
  #bufferLength = 0;
  #timer: NodeJS.Timeout | null = null;
  #closed = false;
  /** Bytes of completely written events. */
  #written = 0;
  #failure: { readonly error: unknown } | null = null;

  /** The operation that each process is waiting for. */
  readonly #open = new Map<number, Invocation>();
  /** The processes that ended with an unknown outcome, and so must not invoke anything more. */
  readonly #retired = new Set<number>();
  /** The operations for which `no-result` has been recorded. */
  readonly #withoutResult = new Set<string>();

  constructor(
    file: string | null,
    { listener = null, time = REAL_TIME, onFailure = null }: HistoryWriterOptions = {},
  ) {
    this.#listeners = listener === null ? [] : [listener];
    this.#onFailure = onFailure;
    this.#file = file;
    this.#fd = file === null ? null : openSync(file, "ax");
    this.#time = time;
    this.#startMs = time.nowMs();
  }

  /** Makes the present the time 0 of the history. It must be called before the first event. */
  startClock(): void {
    this.#startMs = this.#time.nowMs();
  }

  /** The time since the history began, in nanoseconds. */
  now(): number {
    return Math.round((this.#time.nowMs() - this.#startMs) * 1e6);
  }

  listen(listener: (event: HistoryEvent) => void): void {
    this.#listeners.push(listener);
  }

  get events(): number {
    return this.#index;
  }

  /** Records that a process has sent an operation to a node. */
  invoke(op: Invocation, node: string): OpEvent {
    if (this.#open.has(op.process)) {
      throw new Error(`process ${op.process} already has an open operation`);
    }
    if (this.#retired.has(op.process)) {
      throw new Error(
        `process ${op.process} has ended with an unknown outcome and cannot invoke ${op.f}`,
      );
    }

    this.#open.set(op.process, op);
    if (op.process > this.lastProcess && !isDump(op)) this.lastProcess = op.process;

    const { process, f, key, value } = op;
    const event: OpEvent = {
      index: this.#index++,
      time: this.#nextTime(),
      process,
      type: "invoke",
      f,
      key,
      value,
      node: node === UNKNOWN_NODE ? undefined : node,
    };
    this.#append(event);
    return event;
  }

  /** Records the outcome of an operation that was invoked. */
  complete(op: Invocation, completion: Completion): OpEvent {
    if (this.#open.get(op.process) !== op) {
      throw new Error(`completion without invocation: process ${op.process}, ${op.f}`);
    }

    this.#open.delete(op.process);
    if (completion.type === "info") this.#retired.add(op.process);

    const { process, f, key } = op;
    const { type, value, node, redirectedTo, error, siblings, hasNoResult } = completion;
    if (hasNoResult === true && !this.#withoutResult.has(f)) {
      this.#withoutResult.add(f);
      this.record("no-result", f);
    }
    if (completion.excuse !== undefined) {
      this.record("excused", { reason: completion.excuse, example: `${f} at ${node}, ${error}` });
    }

    // The event is not built with spread syntax, because this code runs for every operation while
    // latencies are measured.
    const event: OpEvent = {
      index: this.#index++,
      time: this.#nextTime(),
      process,
      type,
      f,
      key,
      value,
      node: node === UNKNOWN_NODE ? undefined : node,
    };
    const isPlain = redirectedTo === undefined && error === undefined && siblings === undefined;
    const whole = isPlain ? event : withExtras(event, completion);
    this.#append(whole);
    return whole;
  }

  /** Records the begin or the end of a fault. */
  fault(event: {
    readonly id: string;
    readonly f: string;
    readonly phase: "begin" | "end";
    readonly value: Json;
  }): void {
    const { id, f, phase, value } = event;
    const index = this.#index++;
    this.#append({
      index,
      time: this.#nextTime(),
      process: "nemesis",
      type: "info",
      f,
      phase,
      fault: id,
      value,
    });
  }

  /** Records a fact about the run. */
  record<F extends keyof RunEventValues>(f: F, value: RunEventValues[F]): void {
    const index = this.#index++;
    this.#append({
      index,
      time: this.#nextTime(),
      process: "nemesis",
      type: "info",
      f,
      phase: "run",
      value,
    });
  }

  /**
   * Writes all recorded events to the file. If the write fails, the events stay for the next
   * attempt.
   */
  flush(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    if (this.#fd === null || this.#buffer.length === 0) return;

    const bytes = Buffer.from(this.#buffer.join(""), "utf8");
    this.#bufferLength = 0;
    try {
      for (let at = 0; at < bytes.length; ) at += writeSync(this.#fd, bytes, at);
      this.#written += bytes.length;
      this.#buffer = [];
    } catch (error) {
      // Remove what was written of the last events, so that the file ends with a whole line.
      ftruncateSync(this.#fd, this.#written);
      // The failure is reported later, because the current event has not reached all listeners yet.
      if (this.#failure === null) queueMicrotask(() => this.#closed || this.#onFailure?.(error));
      this.#failure = { error };
    }
  }

  /**
   * Writes the remaining events and closes the file.
   * @throws UsageError if the events still cannot be written
   */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.flush();
    if (this.#fd !== null) closeSync(this.#fd);
    if (this.#buffer.length > 0) {
      throw new UsageError(`cannot write ${this.#file}, so the run has no verdict:`, [
        `${errorMessage(this.#failure?.error)} (free some space, or choose another disk with --out)`,
      ]);
    }
  }

  #write(line: string): void {
    this.#buffer.push(line);
    this.#bufferLength += line.length;
    if (this.#bufferLength >= FLUSH_BYTES) {
      this.flush();
    } else {
      this.#timer ??= setTimeout(() => this.flush(), this.#failure === null ? FLUSH_MS : RETRY_MS);
    }
  }

  /** The time of the next event. It never decreases, because readers reject such histories. */
  #nextTime(): number {
    this.#lastTime = Math.max(this.#lastTime, this.now());
    return this.#lastTime;
  }

  #append(event: HistoryEvent): void {
    if (this.#closed) throw new Error("the history writer is closed");

    if (event.process !== "nemesis") this.counts[event.type] += Number(!isProbe(event));
    else if (!MEASUREMENTS.includes(event.f)) this.epoch++;

    if (this.#fd !== null) this.#write(`${lineOf(hideInEvent(event))}\n`);
    for (const listener of this.#listeners) listener(event);
  }
}

const withExtras = (event: OpEvent, { redirectedTo, error, siblings }: Completion): OpEvent => ({
  ...event,
  ...(redirectedTo === undefined ? {} : { redirectedTo }),
  ...(error === undefined ? {} : { error }),
  ...(siblings === undefined ? {} : { siblings }),
});
