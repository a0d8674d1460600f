/** Prints progress to stderr: one updated line on a terminal, otherwise occasional plain lines. */

import type { ScheduleEvent } from "../../nemesis/index.js";
import { type RunObserver, completeObserver } from "../core/observer.js";
import { truncate, escapeInvisible } from "../diagnosis/format.js";
import { describeRecordedFault } from "../diagnosis/fault-text.js";
import type { Shutdown } from "./signals.js";

/**
 * How often progress is drawn. In a log each update takes a new line, so updates are rare there.
 */
const TERMINAL_EVERY_MS = 100;
const PLAIN_EVERY_MS = 10_000;
/** The rate of operations is measured over about a second, not between two redraws. */
const RATE_WINDOW_MS = 900;

const PHASES = {
  start: "starting the cluster",
  run: "running",
  recover: "waiting for the nodes to recover",
  read: "reading back",
  final: "final reads",
  check: "checking the history",
  done: "done",
} as const;

type Counts = Parameters<RunObserver["progress"]>[0];

export class ProgressLine
  implements Omit<RunObserver, "cluster" | "learned" | "lateness" | "waiting">
{
  readonly #out: NodeJS.WriteStream;
  readonly #quiet: boolean;
  readonly #verbose: boolean;
  readonly #began = performance.now();
  /** The kinds of the faults that are in effect, by their ids. */
  readonly #active = new Map<string, string>();
  readonly #notes = new Set<string>();
  #phase: keyof typeof PHASES = "start";
  #trial = "";
  #counts: Counts | null = null;
  #summary: string | null = null;
  /** The time and the number of answered operations from which the current rate is measured. */
  #last = { at: performance.now(), answered: 0 };
  #timer: NodeJS.Timeout | null = null;

  /** With `verbose`, every phase and fault is also printed on a line of its own. */
  constructor(out: NodeJS.WriteStream, quiet: boolean, verbose = false) {
    this.#out = out;
    this.#quiet = quiet;
    this.#verbose = verbose;
    if (!quiet) {
      this.#timer = setInterval(() => this.#draw(), out.isTTY ? TERMINAL_EVERY_MS : PLAIN_EVERY_MS);
    }
    this.#timer?.unref();
  }

  progress(counts: Counts): void {
    this.#counts = counts;
  }

  /** Shows `text` instead of the phase and the counts of a single run. Null brings those back. */
  summarize(text: string | null): void {
    this.#summary = text;
  }

  phase(
    name: "start" | "run" | "recover" | "read" | "final" | "check" | "done",
    detail: string,
  ): void {
    this.#phase = name;
    this.#trial = name === "run" && detail !== "" ? `: ${escapeInvisible(detail)}` : "";
    // One line may show several runs in turn, and each counts from zero.
    if (name === "start") this.#last = { at: performance.now(), answered: 0 };
    if (name !== "done") this.#log(`${PHASES[name]}${detail === "" ? "" : ` (${detail})`}`);
    if (this.#out.isTTY) this.#draw();
  }

  fault({ id, f, phase, value }: ScheduleEvent): void {
    if (phase === "begin") {
      this.#active.set(id, f);
      this.#log(`${f} begins: ${truncate(describeRecordedFault(f, value), 100)}`);
    } else {
      this.#active.delete(id);
      this.#log(`${f} ends${formatEvidence(value)}`);
    }
  }

  violation(text: string): void {
    if (this.#quiet) return;
    this.#clear();
    this.#out.write(`${this.#clock()}  violation: ${escapeInvisible(text)}\n`);
  }

  clientError(node: string, message: string): void {
    this.warning(
      `uncaught exception in the client library, client of ${node} replaced: ${truncate(message, 200)}`,
    );
  }

  /** Prints a note that is marked as coming from kvtest. */
  warning(text: string): void {
    this.note(`kvtest: ${text}`);
  }

  /** Prints a line, even in quiet mode. The same text is printed only once. */
  note(text: string): void {
    this.#clear();
    if (!this.#notes.has(text)) this.#out.write(`${escapeInvisible(text)}\n`);
    this.#notes.add(text);
  }

  /** Returns an observer for a run. It lets `shutdown` kill the run's cluster in an emergency. */
  observe(shutdown: Shutdown): RunObserver {
    return {
      ...completeObserver(this),
      cluster: (cluster) => shutdown.onEmergency(() => cluster.killNow()),
    };
  }

  close(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
    this.#timer = null;
    this.#clear();
  }

  #log(words: string): void {
    if (this.#quiet || !this.#verbose) return;
    this.#clear();
    this.#out.write(`${this.#clock()}  ${escapeInvisible(words)}\n`);
    if (this.#out.isTTY) this.#draw();
  }

  #draw(): void {
    if (this.#timer === null || (this.#phase === "done" && this.#summary === null)) return;

    const parts = [`${this.#clock()}  ${this.#summary ?? PHASES[this.#phase] + this.#trial}`];
    if (this.#summary === null && this.#counts !== null && this.#phase === "run") {
      const { ok, fail, info } = this.#counts;
      const now = performance.now();
      const answered = ok + fail + info;
      const rate =
        (Math.max(0, answered - this.#last.answered) / Math.max(1, now - this.#last.at)) * 1000;
      if (now - this.#last.at > RATE_WINDOW_MS) this.#last = { at: now, answered };
      parts.push(`${rate.toFixed(0)} ops/s`, `${ok} ok`, `${fail + info} not ok`);
      parts.push([...new Set(this.#active.values())].join(", ") || "no fault");
    }

    const line = parts.join(" · ");
    if (this.#out.isTTY) {
      this.#out.write(`\r\u001B[2K${line.slice(0, (this.#out.columns ?? 80) - 1)}`);
    } else this.#out.write(`${line}\n`);
  }

  #clear(): void {
    if (this.#out.isTTY && !this.#quiet) this.#out.write("\r\u001B[2K");
  }

  #clock(): string {
    return `${((performance.now() - this.#began) / 1000).toFixed(1).padStart(6)} s`;
  }
}

/** Formats the evidence that a fault took effect, if the event of its end has any. */
const formatEvidence = (value: unknown): string =>
  typeof value === "object" && value !== null && "evidence" in value
    ? `: ${String(value.evidence)}`
    : "";
