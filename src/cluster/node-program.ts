/** The interface between a cluster and the program that its nodes run. */

import type { System, Target } from "../../nemesis/index.js";
import type { Framing } from "../../nemesis/network/message-faults.js";
import type { Address, Endpoint } from "../core/endpoint.js";
import type { ClusterDefinition, LaunchCommand, NodeDefinition, NodeSpec } from "./launch.js";
import type { ExitStatus, NodeLaunch } from "./local-host.js";
import type { NodeFiles } from "./node-files.js";
import type { NodeHardware, NodeHardwareOptions, ReadyLine } from "./node-hardware.js";

/** The name and listen address of a node whose process is running. */
export type RunningNode = Address & { readonly name: string };

export interface NodeProgram {
  /** The command of a node. `ready` is its latest ready line, or null at its first start. */
  launch(
    spec: NodeSpec,
    ready: ReadyLine | null,
  ): LaunchCommand & Pick<NodeLaunch, "files" | "withoutRoot" | "dataDir" | "pipes" | "sandbox">;
  /**
   * The boundary around the files of the nodes. By default the nodes have the files of their host.
   */
  readonly files?: NodeFiles;
  /**
   * The files of clients and of the commands after a start. The cluster closes them. Default: there
   * are no such programs.
   */
  readonly clientFiles?: NodeFiles;
  /**
   * How to detect that a node is ready: it prints a ready line on stdout, `isReady` is polled, or a
   * handshake succeeds. A handshake has its own timeout, and explains its own failures, also an
   * early exit.
   */
  readonly readyBy: "ready line" | "polling" | ((spec: NodeSpec) => Promise<void>);
  readonly readyTimeoutMs: number;
  /**
   * The definition of a node. By default a node is a replica that starts at once and must not exit
   * by itself.
   */
  describeNode?(name: string): NodeDefinition & Pick<ClusterDefinition, "mayExit">;
  /**
   * Whether the node answers. `nodeAddress` is its own port, `clientAddress` the link that clients
   * use. Never rejects.
   */
  isReady(
    at: { readonly name: string; readonly nodeAddress: Address; readonly clientAddress: Address },
    timeoutMs: number,
  ): Promise<boolean>;
  /** Why `isReady` has last said no about this node, or with null, what `isFormed` has last thrown. */
  lastProblem?(node: string | null): string | undefined;
  /** The ports that the nodes will listen on. */
  ports(count: number): Promise<readonly number[]>;
  /**
   * How the byte stream between nodes is divided into messages; null: unknown, so single messages
   * cannot be lost or recorded.
   */
  readonly framing: Framing | null;
  /**
   * Whether the nodes also listen on Unix sockets, and prefer them for their connections. Default:
   * false.
   */
  readonly unixSockets?: boolean;
  /**
   * Whether the nodes are known to reach each other only at the addresses of their peers. Default:
   * false.
   */
  readonly usesOnlyLinks?: boolean;
  /** Whether the nodes may assume that they all run on 127.0.0.1. Default: false. */
  readonly expectsLoopback?: boolean;
  /** Whether a node may return at another address. Default: no. */
  readonly survivesNewAddress?: boolean;
  /** Restricts who may connect to the nodes. By default anybody may. */
  readonly closed?: ClusterDefinition["closed"];
  /** Sets up the hardware faults of a node. @throws when this machine does not support them */
  openHardware(spec: NodeSpec, options: NodeHardwareOptions): Promise<NodeHardware>;
  /**
   * Finds the current leader among the running nodes; null: the program has no leader, or cannot
   * report it.
   */
  readonly leader: ((up: readonly RunningNode[]) => Promise<string | null>) | null;
  /** For a program with two versions. */
  readonly versions?: (node: string) => Pick<Target, "setVersion" | "startedVersion">;
  readonly actions?: System["actions"];
  readonly checkRepair?: System["checkRepair"];
  readonly status?: System["status"];
  /** Whether others can join this node, which is ready. Never rejects. Default: always. */
  isJoinable?(node: Endpoint): Promise<boolean>;
  /**
   * Runs after a start. `signal` is aborted when the process ends. A failure rejects only at the
   * first start.
   */
  afterStart?(spec: NodeSpec, signal: AbortSignal): Promise<void>;
  /** Called when nothing runs for a node any more. `status` is null if kvtest ended the node. */
  afterEnd?(name: string, status: ExitStatus | null): void;
  /**
   * Whether the nodes have formed a cluster. Never rejects. Default: as soon as all of them are
   * ready.
   */
  isFormed?(): Promise<boolean>;
  /** Called once, when the cluster has formed for the first time. */
  prepare?(): Promise<void>;
  /** For nodes that add and remove members or promote leaders while they run. */
  administer?(
    this: void,
    up: () => readonly RunningNode[],
  ): Pick<System, "members" | "remove" | "add" | "promote">;
  /**
   * For members that stop when they leave. `remove` is called before the node stops, `add` before
   * it starts without data.
   */
  readonly membership?: Required<Pick<System, "members" | "remove" | "add">>;
}
