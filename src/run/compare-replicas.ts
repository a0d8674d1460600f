/**
 * Reads the state of every replica until they agree and hold every acknowledged write, and records
 * how that ended.
 *
 * A timeout alone proves nothing: TCP retransmits late after a long partition, and a replica may
 * have much to catch up on. So kvtest writes new keys (probes). A replica has diverged if it gets
 * them and still lacks old writes, or if it stays without them for as long as a recovery may take.
 *
 * A poll is one reading of all replicas, and the timeout is how long the wait may go on without
 * progress (see wait-for.ts). A dump is the whole state of a node, read with one request.
 */

import type { Pattern } from "../../checker/pattern.js";
import { checkConvergence } from "../../checker/run/convergence.js";
import type { ReplicaWait, RunEventValues } from "../../checker/run/run-record.js";
import { shorten } from "../core/exchange-text.js";
import { AgreementTimeout, REST_MS } from "./agreement-timeout.js";
import { Comparison } from "./comparison.js";
import { chooseReplicas, type Replicas } from "./replicas.js";
import type { Run } from "./run-context.js";
import { awaitServed, listLostWriting, tryReadsAndWrites } from "./serving.js";
import { chooseProgressTimeout, chooseRecoveryTimeout, SHORT_TIMEOUT_MS } from "./wait-for.js";
import { checkDisk } from "./watches.js";

/** Replicas that keep changing for this many times the timeout count as never coming to rest. */
const TIMEOUTS_MAX = 6;
/** The pause between two polls begins at this length, and grows by a factor up to `REST_MS`. */
const FIRST_PAUSE_MS = 30;
const PAUSE_GROWTH = 1.6;
/** A pause may be this share of the wait so far, which bounds the error of the measured time. */
const PAUSE_SHARE = 0.02;
/** The replicas of a parked cluster are read for this share of the time, but at least every few seconds. */
const PARKED_SHARE = 0.05;
const IDLE_MAX_MS = 5000;

/** Called once if the replicas rest without agreeing, with the keys in which they were seen to differ. */
type Repair = (differing: readonly string[]) => Promise<void>;

/**
 * Waits until the replicas agree on `keys`, and records the outcome.
 *
 * Resolves with whether the replicas came to rest, equal or not. The result is also false if kvtest
 * gave up early, which it does when the verdict does not depend on their agreement.
 */
export async function compareReplicas(
  run: Run,
  replicas: Replicas,
  keys: readonly string[],
  repair: Repair,
): Promise<boolean> {
  const wait = new AgreementWait(run, replicas, keys, repair);
  const waited = await wait.run();

  const { missingKey } = wait.comparison.dumps;
  if (missingKey !== null) {
    giveUpDumps(run, missingKey);
    const byReads = await chooseReplicas(run, replicas.isLast);
    return byReads !== null && compareReplicas(run, byReads, keys, repair);
  }
  if (run.signal.aborted) return false;

  const outcome = wait.findOutcome(waited);
  run.agreement.isLacking = replicas.isRequired && outcome !== "agreed";
  if (outcome !== "agreed") checkDisk(run);
  run.history.record("replicas", wait.describe(outcome, waited));
  if (outcome === "stalled" && wait.comparison.differing.length > 0) noteDivergence(run);
  return outcome === "agreed" || outcome === "stalled";
}

function giveUpDumps({ history, observer, agreement }: Run, missingKey: string): void {
  history.record("partial-dump", missingKey);
  observer.warning(
    "the dump lacks keys that reads return, so kvtest reads the keys instead; a dump must have all keys, and not a first page",
  );
  agreement.isDumpPartial = true;
}

/** The checker decides whether replicas have diverged, because a busy machine may excuse them. */
function noteDivergence(run: Run): void {
  const soFar = !run.agreement.hasDiverged && run.checks.readHistory();
  if (!soFar || checkConvergence(soFar).status !== "invalid") return;

  run.agreement.hasDiverged = true;
}

type Waited = Awaited<ReturnType<typeof awaitServed>>;

/** One wait for the replicas to agree. */
class AgreementWait {
  readonly comparison: Comparison;
  readonly #run: Run;
  readonly #replicas: Replicas;
  readonly #keys: readonly string[];
  readonly #repair: Repair;
  readonly #timeout: AgreementTimeout;
  readonly #startMs: number;
  /** When the replicas last changed, or were given something that should change them. */
  #actedMs: number;
  #isRepaired: boolean;
  /** Whether they have kept changing for longer than any wait may take. */
  #isEndless = false;
  #isParked = false;
  /** How long the latest poll took to read them. */
  #readMs = 0;
  #pauseMs = FIRST_PAUSE_MS;

  constructor(run: Run, replicas: Replicas, keys: readonly string[], repair: Repair) {
    this.#run = run;
    this.#replicas = replicas;
    this.#keys = keys;
    this.#repair = repair;
    this.comparison = new Comparison(run, replicas, keys);
    this.#timeout = new AgreementTimeout(run, replicas, this.comparison);
    this.#startMs = run.time.nowMs();
    this.#actedMs = this.#startMs;
    // Reading has not repaired the replicas before, and without a dump each poll reads the keys anyway.
    this.#isRepaired = run.agreement.hasDiverged && replicas.source === "reads";
  }

  async run(): Promise<Waited> {
    const run = this.#run;
    // Probes will be needed in the end, and each poll until they arrive reads all keys that differ.
    if (run.agreement.hasDiverged && this.#replicas.isLast) await this.comparison.writeProbes();

    return awaitServed(run, {
      what: "the nodes to agree",
      describe: () => this.comparison.describe(),
      timeoutMs: () => this.#timeout.choose().ms,
      isRecovery: () => this.#timeout.choose().kind === "recovery" && !run.tracker.hasFailed,
      poll: () => this.#poll(),
      pauseMs: () => this.#choosePause(),
      onParked: () => (this.#isParked = true),
      suspected: "diverged replicas",
      isKnown: (accepted) => this.#isKnown(accepted),
      explain: () => this.#explain(),
    });
  }

  /** A wait that ends without any write being served proves a hang, and one with probes a divergence. */
  #isKnown(accepted: readonly Pattern[]): boolean {
    const { comparison } = this;
    const isHung = listLostWriting(this.#run, { node: null, kind: "write" }).length > 0;
    if (this.#timeout.hasExpectedTime || (isHung && !accepted.includes("no service"))) return false;
    if (!comparison.hasProbed) return isHung;

    // A divergence counts as a part of the known loss that it comes with.
    const isDamaged = comparison.lacksWrites() || this.#run.agreement.hasDiverged;
    return accepted.includes("diverged replicas") || (isDamaged && accepted.includes("lost write"));
  }

  findOutcome({ isDone, lost }: Waited): ReplicaWait["outcome"] {
    const { comparison } = this;
    if (this.#isEndless) return "changing";
    if (isDone && comparison.isAgreed()) return "agreed";
    const isGivenUp = !this.#timeout.isWorthWaiting() && !comparison.isLoss && lost.length === 0;
    if (isGivenUp) return "abandoned";
    return comparison.hasProbed ? "stalled" : "not-replicating";
  }

  /** The event of the history for this wait. The writes that it names as lost are no longer expected. */
  describe(
    outcome: ReplicaWait["outcome"],
    { waitedMs, load, wasShortened }: Waited,
  ): RunEventValues["replicas"] {
    const { clients, tracker, workload } = this.#run;
    const { readers, skipped, source, isLast, expectsConvergence } = this.#replicas;
    const shortfall = this.comparison.takeShortfall(outcome);
    const isStalled = outcome === "stalled";
    const hasOnlySomeKeys = !isLast || (source === "reads" && tracker.settledKeys.size > 0);
    // The lost writes of registers are found in the history, which shows what each node had seen.
    const needsShortfall = (workload.writesOf ?? workload.mapping) !== undefined;
    const limit = isStalled && this.#timeout.isRecovering() ? "recovery" : this.#timeout.limit;
    return {
      outcome,
      waitedMs: isStalled ? waitedMs : Math.round(this.#elapsedMs),
      ...load,
      limit: isStalled && wasShortened ? "shortened" : limit,
      nodes: readers.map(({ node }) => node),
      skipped,
      behind: isStalled ? this.comparison.listBehind() : [],
      replicas: clients.replicas,
      source,
      ...(expectsConvergence === true && { expectsConvergence }),
      ...(hasOnlySomeKeys && { keys: this.#keys }),
      ...(needsShortfall && shortfall !== null && { shortfall }),
    };
  }

  get #elapsedMs(): number {
    return this.#run.time.nowMs() - this.#startMs;
  }

  /** Reads the replicas once. Resolves with true if the wait is over. */
  async #poll(): Promise<boolean | "progress"> {
    const { comparison } = this;
    const { time, agreement } = this.#run;
    const readFromMs = time.nowMs();
    const change = await comparison.read();
    this.#readMs = time.nowMs() - readFromMs;
    if (comparison.dumps.missingKey !== null || comparison.isAgreed()) return true;
    if (agreement.hasDiverged && !this.#timeout.isWorthWaiting()) return true;

    // A replica that replays its log may show a value twice. But one that has the probes has caught up,
    // and then such a change shows only that its reads reach copies that differ.
    const hasChanged = change === "new" || (change === "repeated" && !comparison.isReplicating);
    if (change === "repeated") await comparison.writeProbes();

    this.#isEndless = hasChanged && this.#elapsedMs > this.#findLongestWait();
    if (hasChanged) {
      this.#actedMs = time.nowMs();
      return this.#isEndless || "progress";
    }
    return time.nowMs() - this.#actedMs >= REST_MS && this.#disturbRest();
  }

  #findLongestWait(): number {
    const run = this.#run;
    const worthMs = this.#timeout.isWorthWaiting()
      ? TIMEOUTS_MAX * chooseProgressTimeout(run) + chooseRecoveryTimeout(run)
      : 0;
    return worthMs + TIMEOUTS_MAX * SHORT_TIMEOUT_MS;
  }

  /** Replicas that rest without agreeing get the repair once, and probes from then on. */
  async #disturbRest(): Promise<false | "progress"> {
    const { comparison } = this;
    const { time } = this.#run;
    if (this.#isRepaired) {
      await comparison.writeProbes();
      this.#actedMs = time.nowMs();
      return false;
    }

    this.#isRepaired = true;
    await this.#repair(comparison.isRead ? comparison.differing : []);
    // If the repair has changed nothing, the next poll writes probes at once.
    this.#actedMs = time.nowMs() - REST_MS;
    return "progress";
  }

  /** Every poll is recorded, so the pauses grow to keep the history of a long wait small. */
  #choosePause(): number {
    this.#pauseMs = Math.min(REST_MS, PAUSE_GROWTH * this.#pauseMs);
    // A parked cluster must leave the machine to the others, unless the time is to be measured.
    const isIdle = this.#isParked && !this.#timeout.hasExpectedTime;
    const idleMs = isIdle ? Math.min(this.#readMs / PARKED_SHARE, IDLE_MAX_MS) : 0;
    return Math.max(this.#pauseMs, PAUSE_SHARE * this.#elapsedMs, idleMs);
  }

  /** Says why the cluster is to be parked, or nothing if it is not. */
  async #explain(): Promise<string> {
    const { comparison } = this;
    if (!this.#timeout.isWorthParking()) return "";

    const failures = comparison.isReplicating ? "" : await tryReadsAndWrites(this.#run);
    const isEqual = comparison.isRead && comparison.differing.length === 0;
    const what = isEqual ? "no node returns an acknowledged write" : "the nodes do not agree";
    return failures || `${what} (${shorten(comparison.describe().missing[0] ?? "")})`;
  }
}
