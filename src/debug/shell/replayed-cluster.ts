/** The cluster of a shell that replays a defect. It runs the story, if need be on one new cluster after another. */

import { formatCount, formatDuration } from "../../../checker/base/text.js";
import { removeTree } from "../../cluster/remove-tree.js";
import type { ClusterOrder, HoldAnswer, HoldStop } from "../../core/hold.js";
import type { RunObserver } from "../../core/observer.js";
import { capitalize } from "../../result/diagnosis/format.js";
import { StatusChanges } from "../../result/diagnosis/story-statuses.js";
import type { StoryWord } from "./commands.js";
import { describeCluster, HeldRun, type ShellCluster } from "./held-run.js";
import type { Replay } from "./replay.js";
import { formatFaults, formatOperations, formatState } from "./state-text.js";

interface ReplayOptions {
  /** The folder for the directory of each cluster. */
  readonly out: string;
  /** For so long `continue` starts further clusters. */
  readonly forMs: number;
  readonly signal: AbortSignal;
  readonly observer: Pick<RunObserver, "warning" | "note">;
}

type Lines = readonly string[];

export class ReplayedCluster implements ShellCluster {
  readonly nodes: readonly string[];
  readonly #replay: Replay;
  readonly #options: ReplayOptions;
  #run: HeldRun | null = null;
  #stop: HoldStop | null = null;
  #attempts = 0;
  /** Whether the user has done something to this cluster that the checks of the story do not know. */
  #isChanged = false;
  #statuses = new StatusChanges();

  constructor(replay: Replay, options: ReplayOptions) {
    this.#replay = replay;
    this.#options = options;
    this.nodes = replay.buildTest(0).resolved.test.nodes;
  }

  /** Where the cluster stands, if that is at the defect. */
  get defect(): Extract<HoldStop, { at: "defect" }> | null {
    return this.#stop?.at === "defect" ? this.#stop : null;
  }

  /** Starts a cluster in place of any earlier one, and stops before its first trial. */
  async start(): Promise<void> {
    const { out, signal, observer } = this.#options;
    await this.end();
    // Of many attempts, only the last one is of interest.
    if (this.#run?.dir && this.defect === null) removeTree(this.#run.dir);

    const { resolved, controls } = this.#replay.buildTest(this.#attempts++);
    this.#isChanged = false;
    this.#statuses = new StatusChanges();
    const { warning } = observer;
    this.#run = new HeldRun(resolved, { ...controls, out, signal, observer: { warning } });
    this.#stop = await this.#run.started;
  }

  async end(): Promise<void> {
    await this.#run?.end();
  }

  async ask(order: ClusterOrder): Promise<HoldAnswer> {
    const answer = await this.#run!.ask(order);
    const isWrite = order.do === "request" && (order.f === "write" || order.f === "cas");
    this.#isChanged ||=
      answer.kind === "reply" ? answer.isOfStory && isWrite : answer.kind === "done";
    return answer;
  }

  /** Executes a command about the story, and returns its output. */
  async do(word: StoryWord): Promise<Lines> {
    if (word === "story") return [capitalize(this.#replay.title), "", ...this.#replay.story];
    if (word === "step") return this.#step();
    if (word === "continue") return this.#continue();

    await this.start();
    return [
      ...formatState(await describeCluster(this, { asksStatus: true })),
      "the story has not begun",
    ];
  }

  async #step(): Promise<Lines> {
    if (this.#isOver()) return ["the story is over; again starts a new cluster"];

    const ran = this.#stop?.at === "step" ? [`ran: ${this.#stop.next}`] : [];
    const stop = await this.#goOn("step");
    const done = [...ran, ...formatOperations(stop)];
    if (stop.at === "defect") return [...done, ...(await this.#describeDefect(stop))];

    const next =
      stop.at === "step" ? `next: ${stop.next}` : "the story is over, and the defect has not shown";
    const { faults, statuses = [] } = await describeCluster(this, { asksStatus: true });
    const changes = statuses.flatMap((status) => {
      const text = this.#statuses.describe(status);
      return text === null ? [] : `status of ${status.node}: ${text}`;
    });
    return [...done, ...changes, ...formatFaults(faults), next];
  }

  async #continue(): Promise<Lines> {
    if (this.defect !== null) return ["the defect has shown; again starts a new cluster"];

    const { forMs, observer } = this.#options;
    const { signature } = this.#replay;
    const endMs = performance.now() + forMs;
    for (let reruns = 1; ; reruns++) {
      if (this.#isOver()) await this.start();
      const stop = await this.#goOn("end");
      if (stop.at === "defect") return this.#describeDefect(stop);

      const tally = `${signature} has not shown in ${formatCount(reruns, "rerun")}`;
      if (performance.now() >= endMs) {
        return [`${tally}, within the ${formatDuration(forMs)} of --for`];
      }
      observer.note(`${tally}; starting another cluster`);
    }
  }

  #isOver(): boolean {
    return this.#stop?.at === "defect" || this.#stop?.at === "end";
  }

  async #goOn(until: "step" | "end"): Promise<HoldStop> {
    this.#stop = await this.#run!.run(until, this.#replay.signature);
    return this.#stop;
  }

  async #describeDefect(stop: Extract<HoldStop, { at: "defect" }>): Promise<Lines> {
    const doubt = "You have changed this cluster by hand, which may be the cause.";
    return [
      `stopped at ${this.#replay.signature}: ${stop.title}`,
      "",
      ...stop.story.map((line) => line && `  ${line}`),
      ...(this.#isChanged ? [doubt] : []),
      ...formatState(await describeCluster(this, { asksStatus: true })),
    ];
  }
}
