/**
 * Checks the history while its run goes on: to announce the first violation, for `--fail-fast`, and to
 * end a rerun that has shown its defect. The verdict comes from the whole history afterwards.
 */

import type { History } from "../../checker/history/operation.js";
import { type JudgeOptions, judgeBeginning } from "../../checker/judge.js";
import type { Pattern } from "../../checker/pattern.js";
import { finishSentence, sentenceText } from "../../checker/sentence.js";
import { findMisses } from "../../checker/staleness/misses.js";
import type { Time } from "../../nemesis/time.js";
import { listProvenSymptoms } from "../result/check/proven.js";
import { listEarlierTraits } from "../result/diagnosis/earlier-traits.js";
import { hasTrigger } from "../result/diagnosis/known-entries.js";
import { type Observation, observeSymptom } from "../result/diagnosis/observations.js";
import { LOST_WRITES, nameSignature, WRONG_ANSWERS } from "../result/diagnosis/signature.js";
import { selectSought } from "../result/diagnosis/sought.js";
import type { Symptom } from "../result/diagnosis/symptoms.js";
import { HistoryTail } from "../result/directory/history-tail.js";
import type { HistoryWriter } from "../result/directory/history-writer.js";
import type { RunChecks } from "./run-context.js";
import type { RunOptions } from "./run-options.js";

interface LiveCheckOptions
  extends Pick<RunOptions, "observer" | "signal" | "failFast" | "sought" | "known"> {
  readonly file: string;
  readonly history: HistoryWriter;
  readonly time: Time;
  readonly judging: JudgeOptions;
  /** In a simulation, neither checks nor waits take any time. */
  readonly isSimulated: boolean;
  /** Records what the nodes have said against themselves, and the history does not have yet. */
  readonly catchUp: () => void;
  /** Called when a check has found the first violation. */
  readonly onViolation: () => void;
}

/** The shortest pause between two checks of --fail-fast. */
const CHECK_MS = 1000;
/** The checks of --fail-fast take at most this share of the time. */
const CHECK_SHARE = 0.1;
/** By which factor the history must have grown before it is checked again. That bounds the total cost. */
const GROWTH = { inSimulations: 1.1, betweenTrials: 1.5 };
/** The events that prove a violation by themselves. */
const PROOFS = ["exit", "logged", "assertion"];
/** The violations that only the end of a wait proves. */
const AWAITED: readonly Pattern[] = ["no service", "diverged replicas", "lost write"];

/** Whether a write was missed and not seen again. Only a read-back tells whether it is late or lost. */
const mayHideLoss = (history: History, signatures: readonly string[]): boolean =>
  signatures.includes(WRONG_ANSWERS) &&
  !signatures.includes(LOST_WRITES) &&
  findMisses(history).some(({ fate }) => fate === "missing");

export class LiveCheck implements RunChecks {
  /** The number of runs in this process, which divide `CHECK_SHARE` among themselves. */
  static #runs = 0;

  needsLastReadBack = true;
  hasShownKnown = false;
  #hasShownSought = false;
  readonly #options: LiveCheckOptions;
  readonly #tail: HistoryTail;
  readonly #refuted = new AbortController();
  #accepted: readonly string[] = [];
  #checkedEvents = 0;
  /** Whether a check has found a violation, and whether one was reported from outside of the history. */
  #isFound = false;
  #isReported = false;
  #cancelTimer = (): void => undefined;
  #cancelProof = (): void => undefined;

  constructor(options: LiveCheckOptions) {
    const { file, history, time, failFast, sought } = options;
    this.#options = options;
    this.#tail = new HistoryTail(file, history);
    LiveCheck.#runs++;

    // The check waits until every listener has the event.
    history.listen(({ f }) => {
      if (sought === undefined || !PROOFS.includes(f)) return;
      this.#cancelProof();
      this.#cancelProof = time.after(0, () => this.#check(1, false));
    });
    if (failFast) this.#cancelTimer = time.after(CHECK_MS, () => this.#checkRegularly());
  }

  get refuted(): AbortSignal {
    return this.#refuted.signal;
  }

  readHistory(): History | null {
    return this.#tail.read();
  }

  hasViolation(): boolean {
    this.#options.catchUp();
    return this.#isReported || this.#check(1, false);
  }

  listAccepted(): readonly Pattern[] {
    const { known = [], sought } = this.#options;
    const soFar = known.length > 0 && sought === undefined && this.readHistory();
    if (!soFar) return [];

    const traits = listEarlierTraits(soFar, soFar.events);
    return AWAITED.filter((pattern) =>
      known.some(
        (entry) => entry.defect === nameSignature({ pattern }) && hasTrigger(entry, { traits }),
      ),
    );
  }

  accept(signatures: readonly string[]): void {
    this.#accepted = signatures;
  }

  afterReadBack(isSettled: boolean): void {
    const { failFast, sought } = this.#options;
    this.#check(failFast || sought !== undefined ? 1 : GROWTH.betweenTrials, isSettled);
  }

  /** Takes a violation that was found before the history began. */
  report(because: string): void {
    this.#isReported = true;
    this.#announce(because);
  }

  /** Ends the checks that follow a timer, once the clients have stopped. */
  endTimer(): void {
    this.#cancelTimer();
  }

  close(): void {
    LiveCheck.#runs--;
    this.#cancelTimer();
    this.#cancelProof();
    this.#tail.close();
  }

  /**
   * A check holds up the clients and so adds to their latency. So the history is checked during a trial
   * only with --fail-fast. These checks follow a timer, because the history hardly grows while the run
   * waits for a broken database.
   */
  #checkRegularly(): void {
    const { time, isSimulated } = this.#options;
    const beganMs = time.nowMs();
    const before = process.cpuUsage();
    this.#check(isSimulated ? GROWTH.inSimulations : 1, false);

    // On a busy machine, most of the time that has passed went to other processes.
    const { user, system } = process.cpuUsage(before);
    const tookMs = Math.min(time.nowMs() - beganMs, (user + system) / 1000);
    const pauseMs = Math.max(CHECK_MS, (LiveCheck.#runs * tookMs) / CHECK_SHARE);
    this.#cancelTimer = time.after(pauseMs, () => this.#checkRegularly());
  }

  /**
   * Checks the history, if it is `growth` times as long as at the previous check. `isSettled` is passed on
   * to `judgeBeginning`. Returns whether any check so far has found a violation.
   */
  #check(growth: number, isSettled: boolean): boolean {
    const { history, judging, sought, onViolation } = this.#options;
    // The checks go on after other violations until the defect that is sought has shown.
    const isSeeking = sought !== undefined && !this.#hasShownSought;
    const isDue = history.events > growth * this.#checkedEvents && (isSeeking || !this.#isFound);
    if (!isDue) return this.#isFound;

    this.#checkedEvents = history.events;
    const soFar = this.readHistory();
    if (soFar === null) return this.#isFound;

    const early = judgeBeginning(soFar, judging, isSettled);
    const [violation] = early.proven;
    const symptoms = listProvenSymptoms(soFar, early);
    const signatures = symptoms.map(nameSignature);
    const isOld = signatures.length > 0 && this.#passesOver(signatures);
    if (violation !== undefined && !this.#isFound && !isOld) {
      this.#isFound = true;
      onViolation();
      this.#announce(violation.because);
    }
    const observe = (symptom: Symptom): readonly Observation[] =>
      observeSymptom(symptom, { history: soFar, verdict: early.verdict });
    if (isSeeking && selectSought(sought, symptoms.flatMap(observe)).length > 0) {
      this.#hasShownSought = true;
      this.needsLastReadBack = mayHideLoss(soFar, signatures);
      this.#refuted.abort();
    }
    return this.#isFound;
  }

  /** Whether each of these signatures is accepted, or may be that of a known defect. */
  #passesOver(signatures: readonly string[]): boolean {
    const known = (this.#options.known ?? []).map(({ defect }) => defect);
    const others = signatures.filter((one) => !this.#accepted.includes(one));
    this.hasShownKnown ||= others.some((one) => known.includes(one));
    return others.every((one) => known.includes(one));
  }

  #announce(because: string): void {
    const { observer, failFast, signal } = this.#options;
    const goesOn =
      failFast || signal.aborted ? "" : " The run goes on to look for more; Ctrl-C ends it.";
    observer.violation(`${sentenceText(finishSentence([because]))}${goesOn}`);
    if (failFast) this.#refuted.abort();
  }
}
