/** Turns the notifications of a run into the status of the command, and into lines on stderr. */

import { formatDuration } from "../../checker/base/text.js";
import type { ScheduleEvent } from "../../nemesis/index.js";
import type { WaitObserver } from "../core/log.js";
import { completeObserver, type RunObserver } from "../core/observer.js";
import { describeRecordedFault } from "../result/diagnosis/fault-text.js";
import { escapeInvisible, truncate } from "../result/diagnosis/format.js";
import type { Shutdown } from "./signals.js";
import { showStatus } from "./status.js";

/** The rate of operations is measured over about a second, not between two notifications. */
const RATE_WINDOW_MS = 900;

const PHASES = {
  start: "starting the cluster",
  run: "running",
  recover: "waiting for the nodes to recover",
  read: "reading back",
  final: "final reads",
  check: "checking the history",
  done: "finishing",
} as const;

type Counts = Parameters<RunObserver["progress"]>[0];

export class ProgressLine
  implements
    Omit<
      RunObserver,
      "cluster" | "measured" | "eventLoopLag" | "processorTime" | "waiting" | "trialEnded"
    >
{
  readonly #quiet: boolean;
  readonly #verbose: boolean;
  /** The kinds of the faults that are in effect, by their ids. */
  readonly #active = new Map<string, string>();
  readonly #notes = new Set<string>();
  /** The timeout of each wait in progress, by what it is for. */
  readonly #waits = new Map<string, number>();
  #phase: keyof typeof PHASES = "start";
  #trial = "";
  #counts: Counts | null = null;
  #summary: string | null = null;
  #showsWaits = false;
  #title = "";
  #rate: number | null = null;
  /** The time and the number of answered operations from which the current rate is measured. */
  #last = { at: performance.now(), answered: 0 };

  /** With `verbose`, every phase and fault is also printed on a line of its own. */
  constructor(quiet: boolean, verbose = false) {
    this.#quiet = quiet;
    this.#verbose = verbose;
  }

  progress(counts: Counts): void {
    this.#counts = counts;
    const now = performance.now();
    const answered = counts.ok + counts.fail + counts.info;
    if (now - this.#last.at > RATE_WINDOW_MS) {
      this.#rate = (1000 * Math.max(0, answered - this.#last.answered)) / (now - this.#last.at);
      this.#last = { at: now, answered };
    }
    this.#show();
  }

  /**
   * Shows `text` instead of the phase and the counts of a single run. Null brings those back. Among
   * many clusters, the wait of one says little, so it is shown only if nothing `hasEnded` yet.
   */
  summarize(text: string | null, hasEnded = true): void {
    this.#summary = text;
    this.#showsWaits = !hasEnded;
    this.#show();
  }

  /** Shows a new run, and forgets the one before. Its status begins with `title`. */
  beginRun(title: string, phase: keyof typeof PHASES = "start"): void {
    this.#title = title;
    this.#summary = null;
    this.#counts = null;
    this.#last = { at: performance.now(), answered: Infinity };
    this.#waits.clear();
    this.#active.clear();
    this.phase(phase, "");
  }

  waitContinues(what: string, timeoutMs: number): void {
    this.#waits.set(what, timeoutMs);
    this.#show();
  }

  waitEnded(what: string): void {
    this.#waits.delete(what);
    this.#show();
  }

  phase(
    name: "start" | "run" | "recover" | "read" | "final" | "check" | "done",
    detail: string,
  ): void {
    this.#phase = name;
    this.#trial = name === "run" && detail !== "" ? `: ${escapeInvisible(detail)}` : "";
    // One line may show several runs in turn, and each counts from zero.
    if (name === "start") {
      this.#last = { at: performance.now(), answered: 0 };
      this.#rate = null;
    }
    if (name !== "done") this.#log(`${PHASES[name]}${detail === "" ? "" : ` (${detail})`}`);
    this.#show();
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
    if (!this.#quiet) printWithTime(`violation: ${text}`);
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
    if (!this.#notes.has(text)) process.stderr.write(`${escapeInvisible(text)}\n`);
    this.#notes.add(text);
  }

  /** Returns an observer for a run. It lets `shutdown` kill the run's cluster in an emergency. */
  observe(shutdown: Shutdown): RunObserver {
    return {
      ...completeObserver(this),
      cluster: (cluster) => shutdown.onEmergency(() => cluster.killNow()),
    };
  }

  /** Returns an observer that only updates the status, for runs whose findings are not printed. */
  observeStatus(): WaitObserver & Partial<RunObserver> {
    return {
      phase: (name, detail) => this.phase(name, detail),
      fault: (event) => this.fault(event),
      progress: (counts) => this.progress(counts),
      waitContinues: (what, timeoutMs) => this.waitContinues(what, timeoutMs),
      waitEnded: (what) => this.waitEnded(what),
    };
  }

  #log(words: string): void {
    if (!this.#quiet && this.#verbose) printWithTime(words);
  }

  #show(): void {
    const wait = this.#describeWait();
    // Outside of a trial, the wait says all that the phase would.
    const phase = wait !== "" && this.#trial === "" ? "" : PHASES[this.#phase] + this.#trial;
    const parts = [this.#title, phase, wait || this.#describeLoad()];
    const summary = this.#summary && ((this.#showsWaits && wait) || this.#summary);
    showStatus(summary ?? parts.filter((part) => part !== "").join(" · "));
  }

  #describeWait(): string {
    const latest = [...this.#waits].at(-1);
    if (latest === undefined) return "";

    const [what, timeoutMs] = latest;
    const timeout = Number.isFinite(timeoutMs) ? ` (timeout ${formatDuration(timeoutMs)})` : "";
    return `waiting for ${what}${timeout}`;
  }

  #describeLoad(): string {
    if (this.#phase !== "run" || this.#counts === null || this.#rate === null) return "";

    const { ok, fail, info } = this.#counts;
    const faults = [...new Set(this.#active.values())].join(", ") || "no fault";
    return `${this.#rate.toFixed(0)} ops/s · ${ok} succeeded, ${fail + info} did not · ${faults}`;
  }
}

function printWithTime(text: string): void {
  process.stderr.write(`${process.uptime().toFixed(1).padStart(6)} s  ${escapeInvisible(text)}\n`);
}

/** Formats the evidence that a fault took effect, if the event of its end has any. */
const formatEvidence = (value: unknown): string =>
  typeof value === "object" && value !== null && "evidence" in value
    ? `: ${String(value.evidence)}`
    : "";
