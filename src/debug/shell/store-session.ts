/** The shell of any store: one client at one node at a time, which executes commands and formats their results. */

import { setTimeout as sleep } from "node:timers/promises";
import type { Json } from "../../../checker/base/json.js";
import { isErrorOf } from "../../../checker/history/outcome.js";
import type { Guardian } from "../../cluster/guardian.js";
import type { ClusterOrder, HoldAnswer, HoldReply, HoldRequest } from "../../core/hold.js";
import { hideSecrets } from "../../core/secrets.js";
import type { NodeDescription } from "../../core/test-cluster.js";
import { readEnd } from "../../result/directory/node-logs.js";
import { formatHelp, readFault, type ShellCommand, type StoryWord } from "./commands.js";
import { describeCluster, type ShellCluster } from "./held-run.js";
import { runBesideNode } from "./own-program.js";
import { ReplayedCluster } from "./replayed-cluster.js";
import {
  formatFaults,
  formatReply,
  formatState,
  formatStates,
  readDump,
  type StoredValues,
} from "./state-text.js";

export interface SessionOptions {
  /** The timeout of each request. */
  readonly timeoutMs: number;
  /** Ends a `delay` early. */
  readonly signal: AbortSignal;
  /** Whether the commands come from a terminal, which `exec` then lends to its program. */
  readonly hasTerminal: boolean;
  /** It ends whatever a program of `exec` leaves behind. */
  readonly guardian: Guardian;
}

/** `log` searches so much of the end of a log. */
const LOG_BYTES = 2 ** 20;

const DUMP = { f: "dump", key: null, value: null } as const;

type Lines = readonly string[];
type KeyRequest = Pick<HoldRequest, "f" | "value"> & { readonly key: string };

export class StoreSession {
  /** The keys that commands have named, for tab completion. */
  readonly keys = new Set<string>();
  readonly nodes: readonly string[];
  /** The node that gets the requests. */
  at: string;
  readonly #cluster: ShellCluster;
  readonly #replayed: ReplayedCluster | null;
  readonly #options: SessionOptions;
  /** The causal context of the last read of each key, which its writes then have. */
  readonly #contexts = new Map<string, Json>();

  constructor(cluster: ShellCluster, options: SessionOptions, at = cluster.nodes[0]!) {
    this.#cluster = cluster;
    this.#replayed = cluster instanceof ReplayedCluster ? cluster : null;
    this.#options = options;
    this.nodes = cluster.nodes;
    this.at = at;
  }

  get hasStory(): boolean {
    return this.#replayed !== null;
  }

  /**
   * Executes a command, and returns its output.
   * @throws ClusterGone
   */
  async do(command: ShellCommand): Promise<Lines> {
    switch (command.kind) {
      case "nothing":
      case "quit":
        return [];
      case "help":
        return formatHelp(this.hasStory);
      case "get":
        return this.#request({ f: "read", key: command.key, value: null });
      case "put":
        return this.#request({ f: "write", key: command.key, value: command.value });
      case "del":
        return this.#request({ f: "write", key: command.key, value: null });
      case "cas":
        return this.#request({ f: "cas", key: command.key, value: [command.from, command.to] });
      case "dump":
        return this.#dump(command.node ?? this.at);
      case "at":
        this.at = command.node;
        return [];
      case "delay":
        await sleep(command.ms, null, { signal: this.#options.signal }).catch(() => null);
        return [];
      case "nodes":
        return formatState(await describeCluster(this.#cluster, { asksStatus: true }));
      case "log":
        return readLog(await this.#findNode(command.node), command.lines);
      case "exec": {
        const { guardian, hasTerminal: hasInput } = this.#options;
        return runBesideNode(await this.#findNode(command.node), command.line, {
          guardian,
          hasInput,
        });
      }
      case "partition":
        return this.#partition(command.groups);
      case "latency":
        await this.#revertKinds("delay");
        return command.ms === 0 ? ["ok"] : this.#inject(`delay all latency=${command.ms}ms`);
      case "heal":
        return this.#revertKinds("partition", "delay", "bandwidth", "packet");
      case "kill":
      case "pause":
        return this.#inject(`${command.kind} ${command.node}`);
      case "start":
      case "resume":
      case "promote":
        return this.#change({ do: command.kind, node: command.node });
      case "fault":
        return this.#change({ do: "inject", fault: command.fault, lasts: command.lasts });
      case "undo":
        return this.#undo(command.id);
      case "story":
      case "step":
      case "continue":
      case "again":
        return this.#replay(command.kind);
      default:
        return command satisfies never;
    }
  }

  /** The values that a node holds, or null if it does not reply. */
  async readState(node: string): Promise<StoredValues | null> {
    return readDump(await this.#send(node, DUMP));
  }

  async #findNode(name: string): Promise<NodeDescription> {
    return (await describeCluster(this.#cluster)).nodes.find((node) => node.name === name)!;
  }

  #send(
    node: string,
    request: Omit<HoldRequest, "do" | "node" | "timeoutMs">,
  ): Promise<HoldAnswer> {
    const { timeoutMs } = this.#options;
    return this.#cluster.ask({ do: "request", node, timeoutMs, ...request });
  }

  async #request(request: KeyRequest): Promise<Lines> {
    const { key } = request;
    this.keys.add(key);
    const answer = await this.#send(this.at, { ...request, context: this.#contexts.get(key) });
    if (answer.kind !== "reply") return formatAnswer(answer);

    const { reply } = answer;
    if (request.f === "read" && reply.context !== undefined) this.#contexts.set(key, reply.context);
    return (await this.#moveOn(request, reply)) ?? [hideSecrets(formatReply(request.f, reply))];
  }

  /** Moves to another node if the request has failed because this one is down or paused. Otherwise returns null. */
  async #moveOn(request: KeyRequest, { error = "" }: HoldReply): Promise<Lines | null> {
    if (!isErrorOf(["unreachable", "reset"], error)) return null;
    const { nodes } = await describeCluster(this.#cluster);
    const { state = "running" } = nodes.find(({ name }) => name === this.at)!;
    if (state === "running") return null;

    const wasSent = isErrorOf(["reset"], error);
    const failure = `${this.at} ${wasSent ? "stopped before it answered" : "does not answer"}`;
    const next = nodes.find((node) => node.state === "running")?.name;
    if (next === undefined) return [`${failure}, and no other node is running`];

    this.at = next;
    // A write that was sent may have taken effect, so it is not repeated.
    if (wasSent && request.f !== "read") return [`${failure}: outcome unknown. Moved to ${next}`];
    return [`${failure}: moved to ${next}`, ...(await this.#request(request))];
  }

  async #dump(wanted: string): Promise<Lines> {
    const nodes = this.nodes.filter((name) => wanted === "all" || wanted === name);
    const answers = await Promise.all(nodes.map((node) => this.#send(node, DUMP)));
    const refusal = answers.find(({ kind }) => kind === "refused");
    if (refusal !== undefined) return formatAnswer(refusal);
    return formatStates(nodes.map((node, i) => [node, readDump(answers[i]!)])).map(hideSecrets);
  }

  async #change(order: ClusterOrder): Promise<Lines> {
    return formatAnswer(await this.#cluster.ask(order));
  }

  /** Replaces any earlier partition. */
  async #partition(groups: readonly (readonly string[])[]): Promise<Lines> {
    await this.#revertKinds("partition");
    const sides = groups.map((group) => group.join()).join(" | ");
    return this.#inject(`partition ${sides}`, `cut: ${sides}`);
  }

  /** `success` is the output if the fault could be injected. */
  async #inject(statement: string, success = "ok"): Promise<Lines> {
    const parsed = readFault(statement, this.nodes);
    if (!parsed.ok) return [`failed: ${parsed.problem}`];

    const { fault, lasts } = parsed.command;
    const answer = await this.#cluster.ask({ do: "inject", fault, lasts });
    return answer.kind === "done" ? [success] : formatAnswer(answer);
  }

  async #revertKinds(...kinds: readonly string[]): Promise<Lines> {
    const { faults } = await describeCluster(this.#cluster);
    const ids = faults.filter(({ kind }) => kinds.includes(kind)).map(({ id }) => id);
    return ids.length === 0 ? ["ok"] : this.#change({ do: "revert", ids });
  }

  async #undo(wanted: string | null): Promise<Lines> {
    const { faults } = await describeCluster(this.#cluster);
    const ids = faults.map(({ id }) => id).filter((id) => wanted === null || id === wanted);
    if (ids.length > 0) return this.#change({ do: "revert", ids });
    return wanted === null ? formatFaults([]) : [`failed: no fault ${wanted} is in effect`];
  }

  /** At the defect, the session moves to the node that has shown it. */
  async #replay(word: StoryWord): Promise<Lines> {
    const replayed = this.#replayed!;
    const before = replayed.defect;
    const lines = await replayed.do(word);

    const node = replayed.defect === before ? null : replayed.defect?.node;
    if (node && this.nodes.includes(node)) this.at = node;
    return lines;
  }
}

function formatAnswer(answer: HoldAnswer): Lines {
  if (answer.kind === "refused") return [`failed: ${answer.why}`];
  return answer.kind === "done" && answer.remarks.length > 0 ? answer.remarks : ["ok"];
}

function readLog({ name, log }: NodeDescription, count: number): Lines {
  if (log === undefined) return [`failed: kvtest has not started ${name}, and so has no log of it`];
  const { text } = readEnd(log, LOG_BYTES);
  return text === "" ? ["(empty)"] : hideSecrets(text).split("\n").slice(-count);
}
