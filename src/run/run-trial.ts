/**
 * Runs one trial: carries out its instructions while the clients work, and waits for the recovery.
 *
 * A trial may name its targets by role, such as "leader", because the node that has a role is known
 * only when the trial begins.
 */

import { setMaxListeners } from "node:events";
import { formatNumber } from "../../checker/base/text.js";
import type { OpEvent } from "../../checker/history/event.js";
import { isRefusal } from "../../checker/history/outcome.js";
import { findFailoverMs, hasFailedOver, type Outage } from "../../checker/run/outages.js";
import { mayFailOver, type Remark, type TrialStart } from "../../checker/run/run-record.js";
import { nameFault } from "../../nemesis/fault.js";
import { createDraw, pickOne } from "../../nemesis/schedule/draw.js";
import { restrictFault } from "../../nemesis/schedule/restrict-fault.js";
import { sleepUntil, startTimer } from "../../nemesis/timeout.js";
import { homeOfThread } from "../core/client.js";
import { fitToDatabase } from "../core/load.js";
import { countMissing } from "../core/log.js";
import {
  hasInstruction,
  type Instruction,
  type InstructionOf,
  isWait,
  isWalk,
  type Load,
  listFaults,
  listRoles,
  losesParts,
  measuresFailover,
  needsSyncs,
  type Trial,
  UNCOUNTED_MESSAGES,
} from "../core/trial.js";
import type { RequestKind } from "../core/workload/generator.js";
import { awaitChangedNodes, awaitEarlierRepairs, needsQuiet } from "./changed-nodes.js";
import { listFillerKeys } from "./filler-keys.js";
import { findFixedLeader, findLeader, noteLeader } from "./find-leader.js";
import { describeStep } from "./hold/steps.js";
import { interpret } from "./interpreter.js";
import type { RequestOptions } from "./pacer.js";
import { probeKeys, probeLastKeys, recordBlockedKeys } from "./probe-keys.js";
import { awaitRecovery } from "./recovery.js";
import type { Run } from "./run-context.js";
import { drawsRequests, SentRequests } from "./sent-requests.js";
import { ANY_WRITE, awaitServed, listLostWriting, type ServiceWait } from "./serving.js";
import { StatusWatch } from "./status-watch.js";
import { timeService } from "./time-service.js";
import { TrialFaults } from "./trial-faults.js";
import type { TrialOutcome } from "./trial-source.js";
import {
  choosePatience,
  chooseProgressTimeout,
  chooseRecoveryTimeout,
  findRecoveryLimit,
  SHORT_TIMEOUT_MS,
  type Waited,
  waitFor,
} from "./wait-for.js";
import { watchStarvation } from "./watches.js";

/** Runs one trial. Afterwards all faults are reverted, and the clients have stopped. */
export async function runTrial(run: Run, trial: Trial): Promise<TrialOutcome> {
  const { name, family, aims } = trial;
  await awaitEarlierRepairs(run, trial);
  // Syncs are watched with strace, which slows the nodes down. So some plans do it only in these trials.
  const watches = needsSyncs(trial)
    ? await Promise.all(
        run.system.targets.map(async (target) => target.watchSyncs?.(losesParts(trial))),
      )
    : [];
  const { names, cast } = await assignRoles(run, trial);

  // The faults that must begin. A drawn fault may turn out to be impossible when its time comes,
  // and a trial may end at a recovery.
  const planned =
    run.plan.drawsFaults === true || isWalk(trial) ? [] : listFaults([trial]).map(({ id }) => id);
  const mayEndEarly = hasInstruction(trial, "await-recovery");
  const faults = mayEndEarly ? planned.slice(0, 1) : planned;
  run.history.record("trial", {
    name,
    family,
    faults,
    aims,
    cast,
    isWalk: isWalk(trial) || undefined,
  });
  run.observer.phase("run", name);

  try {
    const interpreter = new ActionInterpreter(run, trial, names);
    const outcome = await interpreter.run();
    return { ...outcome, sent: interpreter.requests.describe() };
  } finally {
    for (const endWatch of watches) await endWatch?.();
  }
}

/**
 * Lets the clients work without a fault until the database serves them. This is no trial of the plan.
 * Resolves with whether it does so within the time of a recovery.
 */
export const awaitFirstService = async (run: Run): Promise<boolean> =>
  (await new ActionInterpreter(run, { name: "", purpose: "named", actions: [] }, null).run())
    .hasRecovered;

/** The node of each role, or null if the faults name nodes and not roles. */
type Names = ReadonlyMap<string, string> | null;

/** The longest wait for further writes, once the first write of the run has been acknowledged. */
const WARM_UP_MAX_MS = 30_000;

/** A request is repeated at most this often within its limit. */
const REPETITIONS_MAX = 25;

/** Of many requests that are to be served, so many are open at a time. */
const REQUESTS_AT_ONCE = 8;

/**
 * Competing clients read what another one has just written, and change one key. They stop after some
 * requests, and do not wait long for an answer, or soon all of them would wait for a slow node.
 */
const COMPETITION = { clients: 6, requests: 40, waitMs: 100 };
const COMPETING_REQUESTS: readonly RequestKind[] = [
  "read-latest",
  "read-shared",
  "read-shared",
  "write-shared",
  "write-shared",
  "write-new",
];

/** A wait until the clients have done something `count` times. */
interface ClientWait {
  readonly what: string;
  readonly unit: "requests" | "writes";
  readonly count: number;
  readonly countDone: () => number;
  readonly timeoutMs: () => number;
  readonly isRecovery: () => boolean;
  /** Whether the trial stalls without any, even if the database need not go on without a node. */
  readonly isRequired?: boolean;
}

class ActionInterpreter {
  readonly requests = new SentRequests();
  readonly #whole: Run;
  /** The run, with a signal that is also aborted if the trial ends early. */
  readonly #run: Run;
  readonly #trial: Trial;
  readonly #faults: TrialFaults;
  readonly #clients: ReturnType<typeof startClients>;
  readonly #statuses: StatusWatch | null;
  readonly #untested: Remark[] = [];
  /** The answers to the requests of `send`. */
  readonly #answers: Promise<unknown>[] = [];
  #names: Names;
  #load: Load = {};
  /** The place of the instruction that is being performed. */
  #position = 0;
  /** When the latest instruction was due to end. Times count from here, so that delays do not add up. */
  #dueMs: number;
  /** The writes of the current wait that nodes which are not away have acknowledged. */
  #writes = { fromEvent: 0, count: 0 };
  /** Whether the database did not go on when it was expected to. */
  #hasStalled = false;
  #starvedShare: number | undefined;
  #hasInjected = false;
  /** Set at a recovery after which the trial cannot go on. */
  #hasEndedEarly = false;
  /** Set if that is because a node that was emptied or upgraded has not come back. */
  #lacksNode = false;
  /** Whether the network holds all messages between the nodes. */
  #isHolding = false;
  /** Aborted when the time of the trial is over. */
  readonly #overdue = new AbortController();
  /** Aborted when the clients that compete now are to stop. */
  #competition = new AbortController();

  constructor(run: Run, trial: Trial, names: Names) {
    const { pacer, history, tracker, rate } = run;
    rate.follow(undefined);
    pacer.substitute = undefined;
    this.#clients = startClients(run, () => (rate.isFullSpeed ? rate.requestsAtOnce : Infinity));
    this.#whole = run;
    this.#run = {
      ...run,
      signal: AbortSignal.any([
        run.signal,
        run.endTrials,
        this.#clients.ended,
        this.#overdue.signal,
      ]),
    };
    // Each request that is waited for adds a listener.
    setMaxListeners(0, this.#run.signal);
    this.#trial = trial;
    this.#names = names;
    this.#faults = new TrialFaults(this.#run, (name) => this.#comesAgain(name));
    this.#statuses = StatusWatch.open(run);
    this.#dueMs = run.time.nowMs();

    tracker.onWrite = ({ index, time }, node) => {
      const tookMs = (history.now() - time) / 1e6;
      this.#faults.noteWrite(tookMs);
      if (index < this.#writes.fromEvent || tracker.timeline.isAway(node)) return;

      this.#writes.count++;
    };
  }

  /** Whether an operator's action gets another turn, later in this trial or in other walks. */
  #comesAgain(name: string): boolean {
    const rest = { ...this.#trial, actions: this.#trial.actions.slice(this.#position + 1) };
    return isWalk(rest) || listFaults([rest]).some(({ fault }) => nameFault(fault) === name);
  }

  async run(): Promise<TrialOutcome> {
    const { tracker, prober, time, signal, endTrials, hold } = this.#whole;
    const { limitMs } = this.#trial;
    const cancelLimit =
      limitMs === undefined ? null : time.after(limitMs, () => this.#overdue.abort());
    const earlierOutages = tracker.timeline.outages.length;
    try {
      let actions;
      try {
        actions = await this.#performAll();
        if (this.#statuses) await this.#statuses.askBriefly();
        if (hold) await hold.beforeInstruction(this.#trial, this.#trial.actions.length);
      } finally {
        this.#competition.abort();
        await this.#releaseMessages();
      }
      await this.#faults.revert("all");
      if (hold) await hold.beforeRecovery();
      // After a measurement, as after a walk, single requests show the recovery sooner than a load.
      const isQuiet = isWalk(this.#trial) || this.#whole.test.nemesis.onlyMeasures === true;
      const isLight = isQuiet || this.#load.requests === "few";
      this.#setLoad(isLight ? { requests: isQuiet ? "none" : "few" } : {});

      // Without a write nothing is tested, and the time of a short run may be over before a slow
      // database has acknowledged one.
      const isCalm = listFaults([this.#trial]).length === 0;
      if (isCalm && prober !== null && tracker.succeeded.writes === 0) {
        await this.#awaitWrites({ count: 1 });
      }

      // The recovery must see that a write has failed.
      const writeOnce = (node: string) => this.#request("write", node, { isPatient: false });
      const write = isQuiet ? writeOnce : undefined;
      const isComplete = !signal.aborted && !endTrials.aborted && !this.#clients.ended.aborted;
      const outcome: TrialOutcome = {
        actions,
        untested: this.#untested,
        isCut: this.#overdue.signal.aborted,
        hasStalled: this.#hasStalled,
        starvedShare: this.#starvedShare,
        effective: this.#faults.effective,
        outages: tracker.timeline.outages.slice(earlierOutages),
        hasRecovered:
          (await awaitRecovery(this.#whole, { clientsEnded: this.#clients.ended, write })) &&
          isComplete,
      };
      if (this.#statuses) await this.#statuses.ask();
      return outcome;
    } catch (error) {
      await this.#faults.revert("all");
      throw error;
    } finally {
      cancelLimit?.();
      this.#statuses?.close();
      this.#whole.pacer.endPatience();
      await this.#clients.stop();
    }
  }

  /**
   * Resolves with the instructions that a repetition needs. If the trial ends early, they include the
   * rest of the outage in which that happened.
   */
  async #performAll(): Promise<readonly Instruction[]> {
    const { actions } = this.#trial;
    const { hold } = this.#run;

    for (const [i, instruction] of actions.entries()) {
      this.#position = i;
      if (this.#statuses && describeStep(this.#trial, i) !== null) {
        await this.#statuses.askBriefly();
      }
      if (hold) await hold.beforeInstruction(this.#trial, i);
      if (this.#overdue.signal.aborted) return actions.slice(0, i);
      // Where keys have stayed blocked, the loss of further nodes would measure nothing.
      const isPointless = this.#hasStalled && measuresFailover(this.#trial);
      if (isPointless && instruction.kind === "inject") return actions.slice(0, i);
      if (isWait(instruction) || instruction.kind === "repeat") await this.#releaseMessages();

      // A trial that was cut short skips its instructions up to the next recovery, where it ends.
      if (this.#run.signal.aborted && instruction.kind !== "await-recovery") continue;
      await this.#perform(instruction);
      if (this.#lacksNode) return actions.slice(0, i + 1);
      if (this.#hasEndedEarly) return this.#hasInjected ? actions.slice(0, i) : actions;
    }
    return actions;
  }

  #perform(instruction: Instruction): Promise<unknown> {
    switch (instruction.kind) {
      case "load":
        return Promise.resolve(this.#setLoad(instruction.load));
      case "sleep":
        return this.#sleep(instruction.ms);
      case "inject":
        return this.#inject(instruction);
      case "revert":
        return this.#takeTime(this.#revert(instruction));
      case "send":
        return this.#takeTime(this.#send(instruction));
      case "repeat":
        return this.#takeTime(
          instruction.count ? this.#repeatMany(instruction) : this.#repeat(instruction),
        );
      case "read-back":
        return this.#takeTime(this.#readBack(instruction));
      case "pass":
        return this.#takeTime(this.#pass(instruction));
      case "time-service":
        return this.#takeTime(
          timeService(this.#run, instruction, (to, limitMs) =>
            this.#repeat({ kind: "repeat", request: "write", to, limitMs }),
          ),
        );
      case "await-answers":
        return this.#takeTime(this.#awaitAnswers());
      case "await-requests":
        return this.#waitUnderLoad(this.#awaitRequests(instruction));
      case "await-writes":
        return this.#waitUnderLoad(this.#awaitWrites(instruction));
      case "await-takeover":
        return this.#waitUnderLoad(this.#awaitKeys(instruction));
      case "await-recovery":
        return this.#takeTime(this.#recover(instruction));
      default:
        return instruction satisfies never;
    }
  }

  /** Waits for work whose length is not planned, so that the next sleep counts from its end. */
  async #takeTime(work: Promise<unknown>): Promise<void> {
    await work;
    this.#dueMs = this.#run.time.nowMs();
  }

  #waitUnderLoad(wait: Promise<void>): Promise<void> {
    const { rate, test } = this.#run;
    rate.easeAfterTimeouts(() =>
      this.#untested.push({
        what: `faults at ${test.rate} operations per second`,
        why: "requests timed out before any fault, so kvtest lowered the rate",
      }),
    );
    return this.#takeTime(wait.finally(() => rate.hold()));
  }

  /**
   * A wait while no fault is in effect is one for a recovery, so that a database that hangs gets its
   * limit only once. A node that has failed to start gets another try after the trial.
   */
  async #wait(wait: ServiceWait): Promise<Waited> {
    const { tracker, rate } = this.#run;
    if (!this.#faults.isCalm || tracker.hasExits) return waitFor(this.#run, wait);

    const { requests } = this.#load;
    let hasBackedOff = false;
    const onParked = (): void => {
      hasBackedOff = requests !== "none";
      if (hasBackedOff) rate.backOff();
    };
    const waited = await awaitServed(this.#run, { ...wait, onParked });
    if (hasBackedOff) rate.follow(requests);
    return waited;
  }

  async #sleep(ms: number): Promise<void> {
    this.#dueMs += ms;
    await sleepUntil(this.#dueMs, this.#run.signal, this.#run.time);
  }

  async #recover({ limitMs, leader }: InstructionOf<"await-recovery">): Promise<void> {
    const { signal, tracker } = this.#run;
    const mustEnd = (): boolean => this.#hasStalled || signal.aborted || tracker.hasFailed;

    // Blocked keys are the answer of a walk that asks how many nodes may be down.
    const isAnswered = this.#hasStalled && this.#trial.purpose === "survival";
    if (!mustEnd()) await this.#waitUnderLoad(this.#awaitKeys({ limitMs, isRequired: true }));
    if (this.#hasStalled && !isAnswered) {
      this.#untested.push({
        what: `some outages of ${this.#trial.name}`,
        why: "writes did not go on in time",
      });
    }

    if (!mustEnd() && this.#faults.isCalm) await this.#awaitChangedNodes();

    this.#hasEndedEarly = mustEnd() || this.#lacksNode;
    // A walk that takes each node away once must keep its names.
    if (this.#hasInjected && !this.#hasEndedEarly && this.#trial.purpose !== "survival") {
      this.#names = (await assignRoles(this.#run, this.#trial)).names;
    }
    if (leader !== undefined && !this.#hasEndedEarly) {
      this.#names = (await exchangeWithLeader(this.#run, leader)) ?? this.#names;
    }
  }

  async #awaitChangedNodes(): Promise<void> {
    const load = this.#load;
    const isQuiet = needsQuiet(this.#run);
    if (isQuiet) this.#setLoad({ requests: "none" });
    const why = await awaitChangedNodes(this.#run, this.#untested);
    if (isQuiet) this.#setLoad(load);

    this.#lacksNode = why !== null;
    if (why !== null) this.#untested.push({ what: `the rest of ${this.#trial.name}`, why });
  }

  async #inject(instruction: InstructionOf<"inject">): Promise<void> {
    this.#hasInjected = true;
    const begun = this.#beginFault(instruction);
    if (instruction.forMs === undefined) {
      await this.#takeTime(this.#within(instruction.limitMs, begun));
    }
  }

  #beginFault({
    fault: planned,
    id,
    forMs = Infinity,
    after,
    withinMs,
  }: InstructionOf<"inject">): Promise<void> {
    // `restrictFault` leaves the word "leader" alone where it stands for whichever node leads when
    // the fault begins.
    const fault = (this.#names && restrictFault(planned, this.#names)) ?? planned;

    // The fault would have to wait for that node, which in turn may wait for one that is away.
    if (this.#faults.hitsReturningNode(fault)) return Promise.resolve();
    return this.#faults.inject({ id, fault, atMs: this.#dueMs, forMs, after, withinMs });
  }

  async #revert({ id, limitMs }: InstructionOf<"revert">): Promise<void> {
    if (id === "all" && !isWalk(this.#trial)) await probeLastKeys(this.#run);
    await this.#within(limitMs, this.#faults.revert(id));
  }

  async #send(instruction: InstructionOf<"send">): Promise<void> {
    const { request, to, count, same, limitMs } = instruction;
    const note = this.#noteRequests(instruction);
    // Otherwise a wrong answer that only comes after the timeout would look like none.
    const timeoutMs = this.#trial.walk?.isSlow ? choosePatience(this.#run.test) : undefined;
    const answers = Array.from({ length: count }, async (_, i) => {
      const answer = await this.#request(request, to[i % to.length]!, {
        same: same?.[i],
        timeoutMs,
      });
      note(i, answer);
    });
    this.#answers.push(...answers);
    if (limitMs !== undefined) await this.#within(limitMs, Promise.all(answers));
  }

  async #awaitAnswers(): Promise<void> {
    await this.#within(chooseRecoveryTimeout(this.#run), Promise.all(this.#answers));
  }

  /**
   * Resolves with whether a request was served. Each node gets one at a time, so a node that cannot
   * answer holds up no other.
   */
  async #repeat(instruction: InstructionOf<"repeat">): Promise<boolean> {
    const { request, to, limitMs } = instruction;
    const note = this.#noteRequests(instruction);
    let same = instruction.same?.[0];
    const { time, tracker, signal } = this.#run;
    const served = new AbortController();
    const ended = AbortSignal.any([served.signal, signal]);
    const asked = new Set<string>();

    const ask = async (node: string): Promise<void> => {
      asked.add(node);
      const answer = await this.#request(request, node, { same });
      asked.delete(node);
      if (!served.signal.aborted) note(0, answer);
      // An earlier try may have taken effect, and the same compare-and-set would never be served.
      if (isRefusal(answer?.error ?? "")) same = undefined;
      if (isServed(answer, tracker)) served.abort();
    };

    for (let turn = 0; turn < REPETITIONS_MAX && !ended.aborted; turn++) {
      const node = to[turn % to.length]!;
      if (!asked.has(node)) void ask(node);
      await sleepUntil(time.nowMs() + limitMs / REPETITIONS_MAX, ended, time);
    }
    return served.signal.aborted;
  }

  /** Goes on until `count` requests are served, one is not, or the time is over. */
  async #repeatMany(instruction: InstructionOf<"repeat">): Promise<void> {
    const { request, to, count = 1, withinMs = Infinity } = instruction;
    const { time, signal, tracker } = this.#run;
    const endMs = time.nowMs() + withinMs;
    let begun = 0;
    let served = 0;

    const work = async (first: number): Promise<void> => {
      // Each worker stays with its node for as long as that one serves.
      for (let turn = first; begun < count && time.nowMs() < endMs && !signal.aborted; ) {
        begun++;
        const asked = this.#request(request, to[turn % to.length]!);
        if (!isServed(await this.#within(instruction.limitMs, asked), tracker)) {
          turn++;
          if (!(await this.#repeat(instruction))) return;
        }
        served++;
      }
    };
    await Promise.all(Array.from({ length: REQUESTS_AT_ONCE }, (_, first) => work(first)));

    if (served < count && time.nowMs() >= endMs && !signal.aborted) {
      const what = `${formatNumber(count)} writes in one outage`;
      this.#untested.push({ what, why: "the database did not acknowledge them in time" });
    }
  }

  async #readBack({ to, limitMs }: InstructionOf<"read-back">): Promise<void> {
    // The read-back after the walk has the keys that have only filled the log.
    const count = this.#run.tracker.recentKeys.size - listFillerKeys(this.#run).length;
    for (const node of to) {
      await this.#repeatMany({ kind: "repeat", request: "read-each", to: [node], limitMs, count });
    }
  }

  /** Lets a few clients compete, until they have sent their requests or the load changes. */
  #compete(): void {
    const { test, history, time, tracker } = this.#run;
    const signal = AbortSignal.any([this.#competition.signal, this.#run.signal]);
    const pick = createDraw(test.seed, history.events, "competition");

    const work = async (client: number): Promise<void> => {
      for (let n = 0; n < COMPETITION.requests && !signal.aborted; n++) {
        const kind = pickOne(COMPETING_REQUESTS, pick(`${client}/${n}/kind`));
        const node = pickOne(test.nodes, pick(`${client}/${n}/node`));
        const dueMs = time.nowMs() + COMPETITION.waitMs / 2;
        const answer = await this.#within(COMPETITION.waitMs, this.#request(kind, node));
        // A node that refuses at once would use up the requests.
        const isAnswered = isServed(answer, tracker) || isRefusal(answer?.error ?? "");
        if (!isAnswered) await sleepUntil(dueMs, signal, time);
      }
    };
    for (let client = 0; client < COMPETITION.clients; client++) void work(client);
  }

  /** If the node has no clients of its own, any client sends the request wherever it usually does. */
  #request(kind: RequestKind, node: string, options?: RequestOptions): Promise<OpEvent | null> {
    const { pacer, threads } = this.#run;
    const all = [...Array(threads.count).keys()];
    const own = all.filter((client) => this.#isAt(client, node));
    // A store may repeat a request only after seconds, and only for a client that still waits.
    const isPatient = isWalk(this.#trial);
    return pacer.request(kind, own.length > 0 ? own : all, { isPatient, ...options });
  }

  /** Returns a function that records the requests of the current instruction, if a rerun needs them. */
  #noteRequests(instruction: Instruction): (place: number, answer: OpEvent | null) => void {
    const position = this.#position;
    const isRecorded =
      this.#trial.walk !== undefined &&
      this.#run.workload.walk !== undefined &&
      instruction === this.#trial.actions[position] &&
      drawsRequests(instruction);
    return (place, answer) => {
      if (isRecorded && answer !== null) this.requests.note(position, place, answer);
    };
  }

  async #pass({ count, silenceMs, limitMs }: InstructionOf<"pass">): Promise<void> {
    const { system, history } = this.#run;
    const counted = system.network?.holdAfter?.({ count, silenceMs });
    if (counted === undefined) {
      this.#untested.push(UNCOUNTED_MESSAGES);
      return;
    }

    this.#isHolding = true;
    const passed = await this.#within(limitMs, counted);
    if (passed !== null) history.record("held", { messages: count, passed });
    else await this.#releaseMessages();
  }

  async #releaseMessages(): Promise<void> {
    if (this.#isHolding) await this.#run.system.network?.holdAfter?.(null);
    this.#isHolding = false;
  }

  /** Resolves like `work`. With a limit, it resolves with null after it or when the trial ends early. */
  async #within<T>(limitMs: number | undefined, work: Promise<T>): Promise<T | null> {
    if (limitMs === undefined) return work;

    const { time, signal } = this.#run;
    // This runs for each request of a walk, and a signal of its own would cost as much as the request.
    const { ended, end } = startTimer(time.nowMs() + limitMs, signal, time);
    return Promise.race([work, ended.then(() => null)]).finally(end);
  }

  /** Whether the client belongs to the node with this name or role. */
  #isAt(client: number, name: string): boolean {
    return homeOfThread(this.#run.clients.homes, client) === (this.#names?.get(name) ?? name);
  }

  #setLoad(load: Load): void {
    const { threads, test } = this.#run;
    const { timeout } = load;
    // Competing clients send single requests, as all others in a walk.
    const requests = load.requests === "competing" ? "none" : load.requests;
    this.#competition.abort();
    this.#competition = new AbortController();

    threads.chooseTimeout = (client) => {
      const isElsewhere = timeout?.at !== undefined && !this.#isAt(client, timeout.at);
      return isElsewhere || timeout?.clients?.includes(client) === false ? undefined : timeout?.ms;
    };
    const isSamePace = requests === this.#load.requests;
    this.#load = { ...load, requests };
    if (!isSamePace && test.rate !== 0) this.#setPace(requests);
    if (load.requests === "competing") this.#compete();
  }

  #setPace(requests: Load["requests"]): void {
    const { pacer, history, workload, database, parameters, rate } = this.#run;
    rate.follow(requests);
    if (requests === "none") {
      const { isSerial } = this.#whole.current;
      const single = workload.walk?.({ ...parameters, first: history.counts.invoke, isSerial });
      pacer.substitute = single && fitToDatabase(single, workload, database.support);
      history.record("quiet", null);
    } else {
      pacer.substitute = requests === "fill" ? workload.fill?.(parameters) : undefined;
    }
  }

  /** How long a wait may last. Without `limitMs`, that is as long as a recovery, up to `maxMs`. */
  #chooseTimeout(limitMs: number | undefined, maxMs = Infinity): number {
    if (this.#run.tracker.hasFailed || this.#hasStalled) {
      return Math.min(SHORT_TIMEOUT_MS, limitMs ?? Infinity);
    }
    return limitMs ?? Math.min(chooseRecoveryTimeout(this.#run), maxMs);
  }

  /** Whether a wait with this limit now has the whole time of a recovery. */
  #isRecovery(limitMs: number | undefined, maxMs = Infinity): boolean {
    const isCutShort = this.#run.tracker.hasFailed || this.#hasStalled;
    return limitMs === undefined && !isCutShort && findRecoveryLimit(this.#run) <= maxMs;
  }

  async #awaitRequests({ count, limitMs }: InstructionOf<"await-requests">): Promise<void> {
    const { history, tracker } = this.#run;

    // A leader may have been replaced although no takeover was seen.
    const mayBeReplaced = (outage: Outage): boolean =>
      this.#trial.hasRoles ? findFailoverMs(outage.keys) !== null : hasFailedOver(outage);
    if (!tracker.timeline.open.some(mayBeReplaced)) return;

    const sentBefore = history.counts.invoke;
    await this.#awaitClients({
      what: "requests of the clients",
      unit: "requests",
      count,
      countDone: () => history.counts.invoke - sentBefore,
      timeoutMs: () => this.#chooseTimeout(limitMs),
      isRecovery: () => this.#isRecovery(limitMs),
    });
  }

  async #awaitWrites({
    count,
    limitMs,
  }: Omit<InstructionOf<"await-writes">, "kind">): Promise<void> {
    const { tracker, pacer } = this.#run;

    // The first write may take as long as a recovery. The wait for later writes is capped, so that
    // it does not grow with the length of earlier faults.
    const findMaxMs = (): number => (tracker.succeeded.writes > 0 ? WARM_UP_MAX_MS : Infinity);
    const timeoutMs = (): number => this.#chooseTimeout(limitMs, findMaxMs());
    const isRecovery = (): boolean => this.#isRecovery(limitMs, findMaxMs());

    pacer.wantsWrites = true;
    await this.#awaitClients({ ...this.#countWrites(count), timeoutMs, isRecovery });
    pacer.wantsWrites = false;
  }

  /** Begins to count acknowledged writes, of which `count` are wanted. */
  #countWrites(count: number): Omit<ClientWait, "timeoutMs" | "isRecovery"> {
    const { history, tracker } = this.#run;

    // If the trial fills the database, the keys of earlier trials replace up to half of its writes.
    const earlierKeys = Math.min(tracker.keys.size, Math.floor(count / 2));
    this.#writes = {
      fromEvent: history.events,
      count: this.#load.requests === "fill" ? earlierKeys : 0,
    };
    return {
      what: "acknowledged writes",
      unit: "writes",
      count,
      countDone: () => this.#writes.count,
    };
  }

  /** Waits until every probe key is served. Without probes, one write must do for all keys. */
  async #awaitKeys({
    limitMs,
    holdMs,
    readsWithinMs,
    isRequired,
  }: Omit<InstructionOf<"await-takeover">, "kind"> &
    Pick<ClientWait, "isRequired">): Promise<void> {
    const run = this.#run;
    const { history, tracker, baseline, signal } = run;
    const { timeline } = tracker;
    const timeoutMs = (): number => this.#chooseTimeout(limitMs);
    const isRecovery = (): boolean => this.#isRecovery(limitMs);
    // Nothing can take over from the only router. That is an answer only to how many nodes may be down.
    const { onlyRouter } = run.database.support;
    const lacksRouter = onlyRouter !== undefined && timeline.isAway(onlyRouter);
    if (run.test.rate === 0 || (lacksRouter && this.#trial.purpose !== "survival")) return;

    if (!baseline.canProbeKeys && this.#load.requests === "none") {
      const to = run.test.nodes.filter((node) => !timeline.isAway(node));
      await this.#repeat({ kind: "repeat", request: "write", to, limitMs: timeoutMs() });
      return;
    }
    if (!baseline.canProbeKeys) {
      return this.#awaitClients({ ...this.#countWrites(1), timeoutMs, isRecovery, isRequired });
    }

    const measureStarvation = this.#trial.purpose === "walk" ? null : await watchStarvation(run);
    const startMs = run.time.nowMs();
    const keys = await probeKeys(run, timeoutMs, (_, wait) => this.#wait({ ...wait, isRecovery }));
    // A wait that is cut short measures no failover, but its probes may have had their whole time.
    const ms = Math.floor(run.time.nowMs() - startMs);
    if (signal.aborted && timeline.open.length > 0 && ms > run.test.timeoutMs) {
      history.record("last-keys", { kind: "write", blocked: keys.blocked, ms });
    }
    if (signal.aborted || tracker.hasFailed) return;

    if (timeline.open.length > 0) history.record("keys", keys);
    // Only a walk that measures the failover gives each takeover its whole time.
    const hadWholeTime = isRequired === true || this.#trial.purpose !== "walk";
    this.#hasStalled ||= keys.blocked.length > 0 && hadWholeTime;

    if (readsWithinMs !== undefined && keys.blocked.length === 0) {
      this.#hasStalled ||= await recordBlockedKeys(run, "read", readsWithinMs);
    }
    if (this.#hasStalled) this.#starvedShare ??= measureStarvation?.();

    if (holdMs !== undefined && keys.blocked.length === 0 && !timeline.open.some(hasFailedOver)) {
      await sleepUntil(startMs + holdMs, signal, run.time);
    }
  }

  async #awaitClients({
    what,
    unit,
    count,
    countDone,
    timeoutMs,
    isRecovery,
    isRequired = false,
  }: ClientWait): Promise<void> {
    const run = this.#run;
    const { tracker, signal, test } = run;
    if (run.test.rate === 0) return;

    const present = test.nodes.filter((node) => !tracker.timeline.isAway(node));
    const { isDone } = await this.#wait({
      what,
      describe: () => ({
        done: countDone(),
        of: count,
        missing: [`${unit} at ${present.join(", ")}`],
      }),
      timeoutMs,
      isRecovery,
      poll: () => countDone() >= count,
      listLost: () => listLostWriting(run, ANY_WRITE),
    });
    if (isDone || signal.aborted) return;

    // If the other nodes do not go on, each further outage would take its whole time too.
    const mustGoOn = present.length < test.nodes.length && mayFailOver(run.baseline.failover);
    const isStuck = countDone() === 0 && (isRequired || mustGoOn);
    this.#hasStalled ||= isStuck || tracker.succeeded.writes === 0;
    if (!run.rate.isFullSpeed) return;

    const counts = `${formatNumber(countDone())} of ${formatNumber(count)}`;
    const why = `it ran with only ${counts} writes, because no more were acknowledged in time`;
    // A trial that aims at a situation needs the writes for it. Any other has still had its faults.
    const { name, aims = [] } = this.#trial;
    const missed = aims.length > 0 ? name : `${formatNumber(count)} writes in the trial "${name}"`;
    this.#untested.push({ what: missed, why });
  }
}

/** Whether a node that is not away has itself served the request, after any redirect. */
const isServed = (answer: OpEvent | null, { timeline }: Run["tracker"]): boolean =>
  answer?.type === "ok" && !timeline.isAway(answer.redirectedTo ?? answer.node ?? null);

/** The names by which `node` and the leader take each other's place, or null without a leader. */
async function exchangeWithLeader(run: Run, node: string): Promise<Names> {
  const { nodes } = run.test;
  const leader = nodes.includes(node) ? await findLeader(run) : null;
  if (leader === null) return null;
  return new Map([...nodes.map((one) => [one, one] as const), [node, leader], [leader, node]]);
}

const LEADER_POLL_MS = 100;

/** Finds the nodes that have the roles of a trial now. */
async function assignRoles(
  run: Run,
  trial: Trial,
): Promise<{ names: Names } & Pick<TrialStart, "cast">> {
  if (trial.hasRoles !== true) return { names: null };
  const { nodes } = run.test;
  let foundLeader = null as string | null;
  const hasLeader = async (): Promise<boolean> => {
    foundLeader = findFixedLeader(run) ?? (await findLeader(run));
    return foundLeader !== null;
  };

  const timeoutMs =
    run.system.leader === undefined ? chooseProgressTimeout(run) : chooseRecoveryTimeout(run);
  await waitFor(run, {
    what: "a leader",
    describe: () => countMissing(1, [`none of ${nodes.join(", ")} is known to lead`]),
    timeoutMs: () => timeoutMs,
    poll: hasLeader,
    pauseMs: () => LEADER_POLL_MS,
  });
  noteLeader(run, foundLeader);

  const leader = foundLeader ?? run.baseline.leader ?? nodes[0]!;
  const inOrder = [leader, ...nodes.filter((node) => node !== leader)];
  const names = new Map(listRoles(nodes.length).map((role, i) => [role, inOrder[i]!]));
  const node = names.get(trial.subject ?? "");
  const isConfirmed = foundLeader !== null;
  return {
    names,
    cast:
      node === undefined ? { node: leader, role: "leader", isConfirmed } : { node, isConfirmed },
  };
}

/**
 * Lets the clients send the operations of the load. In the result, `ended` is aborted when the
 * generator has no more operations, and `stop` waits for the open ones and throws what went wrong.
 */
function startClients(
  { threads, history, time, startNs, signal, interruption, pacer }: Run,
  openMax: () => number,
) {
  const stopped = new AbortController();
  const ended = new AbortController();
  const options = { generator: pacer, threads, history, time, startNs, openMax, hasStandIns: true };
  const working = interpret({
    ...options,
    interruption,
    onStart: (wake) => (pacer.wake = wake),
    signal: AbortSignal.any([signal, stopped.signal]),
  }).finally(() => ended.abort());
  working.catch(() => undefined);
  return {
    ended: ended.signal,
    stop: (): Promise<void> => {
      stopped.abort();
      return working;
    },
  };
}
