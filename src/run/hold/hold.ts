/**
 * Holds a run for a person: at its start, before each step of its trials, and as soon as it has shown
 * a defect. The run tells it whenever it is about to change its faults, so that a defect is noticed
 * while they are still in effect. A held run sends no request, and its clock stands still.
 */

import { once } from "node:events";
import type { OpEvent } from "../../../checker/history/event.js";
import { type History, isDump, isProbe } from "../../../checker/history/operation.js";
import { type JudgeOptions, judgeBeginning, judgeHistory } from "../../../checker/judge.js";
import { readRunRecord } from "../../../checker/run/run-record.js";
import type { Time } from "../../../nemesis/index.js";
import { overrideClient } from "../../core/client.js";
import type { ClusterClients } from "../../core/database.js";
import type { Attend, HoldOrder, HoldStop } from "../../core/hold.js";
import type { Trial } from "../../core/trial.js";
import { listProvenSymptoms } from "../../result/check/proven.js";
import { nameSignature } from "../../result/diagnosis/signature.js";
import { formatStory, tellStory } from "../../result/diagnosis/story-text.js";
import { diagnose } from "../../result/diagnosis/violations.js";
import type { EndableFaults, Run, RunHold } from "../run-context.js";
import { ManualControl } from "./manual-control.js";
import { describeEnding, describeOperation, describeStep } from "./steps.js";
import { StoppableTime } from "./stoppable-time.js";

/** A stop without its operations. */
type Place = HoldStop extends infer Stop
  ? Stop extends HoldStop
    ? Omit<Stop, "kind" | "operations" | "omitted">
    : never
  : never;

/** A stop lists so many of the operations before it. */
const OPERATIONS_MAX = 12;
/** The shortest pause between two checks of the history while the faults stay the same. */
const CHECK_MS = 200;
/** Those checks take at most this share of the time. */
const CHECK_SHARE = 0.1;

export class Hold implements RunHold {
  /** The clock of the run. */
  readonly time: StoppableTime;
  readonly #attend: Attend;
  readonly #judging: JudgeOptions;
  readonly #clients: ClusterClients;
  #attended: { readonly run: Run; readonly control: ManualControl } | null = null;
  #order: Extract<HoldOrder, { do: "run" }> | null = null;
  /** Resolves when the run may go on. Null while it does. */
  #held: Promise<void> | null = null;
  #operations: OpEvent[] = [];
  #omitted = 0;
  /** The number of orders that have got an answer, or will. */
  #orders = 0;
  #checkedEvents = 0;
  #cancelCheck = (): void => undefined;

  constructor(
    attend: Attend,
    cluster: { time: Time; clients: ClusterClients },
    judging: JudgeOptions,
  ) {
    this.time = new StoppableTime(cluster.time);
    this.#attend = attend;
    this.#clients = cluster.clients;
    this.#judging = judging;
  }

  /** The clients for the run. While it is held, they send nothing, and keep their answers back. */
  get clients(): ClusterClients {
    const { open, openDirect } = this.#clients;
    const delay =
      (openClient: ClusterClients["open"]): ClusterClients["open"] =>
      (...args) => {
        const client = openClient(...args);
        return overrideClient(client, {
          invoke: async (op, index) => {
            await this.#awaitRelease();
            const completion = await client.invoke(op, index);
            await this.#awaitRelease();
            return completion;
          },
        });
      };
    return { ...this.#clients, open: delay(open), openDirect: openDirect && delay(openDirect) };
  }

  /** Holds the run before its first trial. */
  async begin(run: Run): Promise<void> {
    this.#attended = { run, control: new ManualControl(run, this.#clients) };
    run.history.listen((event) => {
      if (event.process === "nemesis" || event.type === "invoke") return;
      if (isProbe(event) || isDump(event)) return;
      this.#operations.push(event);
      this.#omitted += this.#operations.splice(0, this.#operations.length - OPERATIONS_MAX).length;
    });
    await this.#stop({ at: "start" });
    this.#checkLater(CHECK_MS);
  }

  /** From now on, the faults of the run are these. */
  follow(faults: EndableFaults): void {
    this.#attended?.control.follow(faults);
  }

  /** To be awaited before the instruction at this position, and at the position after the last one. */
  beforeInstruction(trial: Trial, position: number): Promise<void> {
    const next = describeStep(trial, position);
    const kind = trial.actions[position]?.kind;
    const mayChangeFaults = kind === "inject" || kind === "revert" || kind === "await-recovery";
    return next !== null || mayChangeFaults ? this.#pass(next) : this.#awaitRelease();
  }

  /** To be awaited before a fault ends because its time is over. */
  beforeEnd(id: string): Promise<void> {
    return this.#pass(describeEnding(this.#attended!.control.listFaults(), id));
  }

  /** To be awaited before the nodes that are down are started again. */
  beforeRecovery(): Promise<void> {
    return this.#pass(null);
  }

  /** To be awaited before kvtest restarts a cluster that hangs. */
  async beforeRestart(): Promise<void> {
    await this.#awaitRelease();
    await this.#stop(this.#findDefect({ isFinal: true }));
  }

  /** Holds the run after its last reads. Some defects are proven only by those. */
  async end(): Promise<void> {
    await this.#awaitRelease();
    this.#cancelCheck();
    await this.#stop(this.#findDefect({ isFinal: true }) ?? { at: "end" });
  }

  /** Reverts the faults that the person has injected. */
  async close(): Promise<void> {
    this.#cancelCheck();
    await this.#attended?.control.close();
  }

  async #pass(next: string | null): Promise<void> {
    await this.#awaitRelease();
    const isWanted = next !== null && this.#order?.until === "step";
    await this.#stop(
      this.#findDefect({ isFinal: false }) ?? (isWanted ? { at: "step", next } : null),
    );
  }

  #checkLater(ms: number): void {
    this.#cancelCheck = this.time.after(ms, () => {
      const beganMs = this.time.nowMs();
      const found = this.#findDefect({ isFinal: false });
      if (found !== null) void this.#stop(found);
      else this.#checkLater(Math.max(CHECK_MS, (this.time.nowMs() - beganMs) / CHECK_SHARE));
    });
  }

  /** With `isFinal`, the history is judged as if nothing could follow. */
  #findDefect({ isFinal }: { readonly isFinal: boolean }): Place | null {
    const { run } = this.#attended!;
    const hasGrown = run.history.events > this.#checkedEvents;
    if (this.#order === null || run.interruption.aborted || !(hasGrown || isFinal)) return null;
    this.#checkedEvents = run.history.events;

    const history = run.checks.readHistory();
    if (!history) return null;
    const { signature } = this.#order;
    const early = isFinal ? null : judgeBeginning(history, this.#judging, false);
    const proven = early && listProvenSymptoms(history, early).map(nameSignature);
    if (proven !== null && !proven.includes(signature)) return null;

    const verdict = early?.verdict ?? judgeHistory(history, this.#judging);
    const found = diagnose({ history, verdict, config: run.test }).violations.find(
      ({ violation, signatures = [violation.signature] }) => signatures.includes(signature),
    );
    if (found === undefined) return null;

    const { title, observed } = found.violation;
    const node = observed?.node ?? findExitedNode(history);
    return { at: "defect", title, story: formatStory(tellStory(found)), node };
  }

  async #awaitRelease(): Promise<void> {
    while (this.#held !== null) await this.#held;
  }

  /** Resolves when the person lets the run go on, or ends it. */
  async #stop(place: Place | null): Promise<void> {
    if (place === null) return;
    await this.#awaitRelease();
    if (this.#attended!.run.interruption.aborted) return;

    this.time.stop();
    this.#held = this.#takeOrders(place).finally(() => {
      this.#held = null;
      this.time.resume();
    });
    await this.#held;
  }

  async #takeOrders(place: Place): Promise<void> {
    const { run, control } = this.#attended!;
    const operations = this.#operations.splice(0).map(describeOperation);
    const stop: HoldStop = { kind: "stop", operations, omitted: this.#omitted, ...place };
    this.#omitted = 0;

    const ended = once(run.interruption, "abort").then(() => null);
    let order = await Promise.race([this.#attend(stop), ended]);
    while (order !== null && order.do !== "run") {
      const answered = { kind: "answer", order: this.#orders++ } as const;
      void control.carryOut(order).then((answer) => this.#attend({ ...answered, answer }));
      order = await Promise.race([this.#attend({ kind: "ready" }), ended]);
    }
    this.#order = order;
  }
}

const findExitedNode = (history: History): string | null =>
  readRunRecord(history)?.exits.find(({ allowed }) => allowed === null)?.node ?? null;
