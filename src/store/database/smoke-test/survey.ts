/**
 * The results of the smoke test's probes, and the facts that follow from them. The smoke test tries
 * a definition before a run. probes.ts sends its requests, and diagnose.ts words its findings.
 */

import type { Json } from "../../../../checker/base/json.js";
import type { EdgeCaseName } from "../../../../checker/edge-cases.js";
import { reportsDefect } from "../../../../checker/run/error-reports.js";
import type { NodeExit, Remark, Service } from "../../../../checker/run/run-record.js";
import { PROBE_PREFIX } from "../../../core/encoding.js";
import type { WaitObserver } from "../../../core/log.js";
import { toMilliseconds } from "../../../core/option.js";
import { type DatabaseDefinition, DefiniteError, listOperations } from "../definition.js";
import type { ReachableCluster } from "../reachable-cluster.js";
import { ReplyForms } from "../reply-forms.js";
import { findTemplates } from "../templates/protocols.js";
import type { ReplyRules } from "../templates/template.js";
import {
  type Entry,
  hasSameReply,
  hasSucceeded,
  listNodes,
  looksOk,
  type SentRequest,
  type SentRequests,
  shows,
} from "./attempt.js";

/** The result of each probe, by its name. `probes.ts` says what the probe sends. */
export interface Results {
  firstWrites: FirstWrites;
  missingKey: SentRequests;
  readBack: SentRequests;
  secondWrite: Change;
  doubtfulWrites: IdleRequests;
  otherReads: SentRequests;
  overwrite: Change & {
    /** Whether a node returned the old value after the write was acknowledged. */
    readonly isStale?: boolean;
    /** If the write has failed: whether the same node then accepted one of a new key. */
    readonly acceptsNewKey?: boolean;
  };
  dumps: SentRequests;
  /** The nodes that hold each of some keys. Empty if a key is on all, or a request has failed. */
  holders: readonly (readonly string[])[];
  cas: Change;
  casAtFollowers: IdleRequests;
  wrongCas: SentRequest;
  deletion: Required<Change>;
  secondDeletion: SentRequest;
  deletionAtFollowers: IdleRequests;
  dumpAfterDeletion: SentRequests;
  list: TriedList;
  transaction: TriedTransaction;
  edgeCases: TriedEdgeCases;
  transactions: SentRequests;
}

export interface FirstWrites {
  /** The latest write at each node. */
  readonly writes: SentRequests;
  readonly reads: SentRequests;
  /** If all writes failed: the other nodes that accepted one. */
  readonly otherWriters?: readonly string[];
  /** If all writes failed: a change of the request with which one succeeded. */
  readonly variant?: readonly [field: string, setting: string];
}

/** A request that should change a key, and the read that looked for its effect, if one did. */
interface Change {
  readonly request: SentRequest;
  readonly read?: SentRequest;
}

/** Two appends to a new list, one after the other, with a read before and a read after them. */
export interface TriedList {
  readonly before: SentRequest;
  /** The appends end with the first that has failed. */
  readonly appends: SentRequests;
  readonly after: SentRequest;
}

/** A transaction that writes two keys, and one that reads them and a third key. */
export interface TriedTransaction {
  readonly writing: SentRequest;
  /** Absent if the first one has failed. */
  readonly reading?: SentRequest;
  /** What that should find. */
  readonly expected: Json;
}

/** The `idle` requests count as successes, but got other replies than those that `worked`. */
export interface IdleRequests {
  readonly worked: SentRequests;
  /** No read has seen an effect of these requests. */
  readonly idle: SentRequests;
}

/**
 * An edge case that is neither `untested` nor `changed` was kept, or is left to the run to judge.
 */
export interface TriedEdgeCases {
  readonly untested: readonly Remark[];
  readonly changed: readonly Remark[];
  /**
   * What ended the attempts, or null if the store still works. The edge case that did the harm is
   * known only if the edge cases were tried one by one.
   */
  readonly harm:
    | ({ readonly edgeCase: EdgeCaseName | null } & Pick<Remark, "why" | "exchanges">)
    | null;
}

export interface SmokeTestOptions {
  readonly definition: DatabaseDefinition;
  /** The folder of the definition. */
  readonly cwd: string;
  /** All keys that the smoke test writes begin with this prefix. */
  readonly keyPrefix: string;
  readonly signal: AbortSignal;
  /** Shows the waits. Default: nobody does. */
  readonly observer?: WaitObserver;
  /** Finds a failure, such as a panic, that a node has logged during the smoke test. Default: none. */
  readonly findLogged?: (node: string) => string | undefined;
  /** The edge cases to try. Default: none. */
  readonly edgeCases?: readonly EdgeCaseName[];
  /** If true, one edge case is tried after the other, so that harm can be traced to one of them. */
  readonly isOneByOne?: boolean;
  /** Whether the test expects that a read returns the latest write. Default: no. */
  readonly isFresh?: boolean;
  /** Set if a write that reads miss for this long counts against the store. They are then tried for as long. */
  readonly allowedLagMs?: number;
  /** Called while reads have been missing a write for that long, or for the grace period, with the time that is left. */
  readonly onMissedWrite?: (leftMs: number) => void;
  /** If true, the probes end once the store has stopped answering, because a run will judge that. */
  readonly endsAtHang?: boolean;
  /** How many smoke tests this cluster has had before. Each has its own keys. Default: none. */
  readonly round?: number;
}

/**
 * The values of the probes, which replies are unlikely to contain for another reason. The node
 * with index i first writes `first` + i.
 */
export const VALUES = { first: 731_901, second: 842_017, swapped: 953_129, neverWritten: 964_231 };

/** How long to wait for an election or for replication, unless `readyWithin` is set. */
const WAIT_MS = 15_000;

/** What is known about a store: its definition, and the results of the probes that have run. */
export class Survey {
  /** The forms in which the reads have returned values and missing keys. */
  readonly forms = new ReplyForms();
  readonly results: Partial<Results> = {};
  /** The nodes that have exited since the first probe began. */
  readonly exits: NodeExit[] = [];
  /** The duration of the slowest successful operation. */
  slowestMs = 0;
  /** When a value was first written and read back, on the cluster's clock. */
  workedAtMs: number | null = null;
  /** A request of a kind that has worked, and that no node answers any more. */
  hang: SentRequest | null = null;
  /** The last line of each request that has failed since then, or was sent to another node. */
  readonly failures = new Set<string>();
  /** Called for each request that has had no reply for the grace period. */
  onSlowRequest: (() => void) | null = null;
  /** Aborted when the smoke test is interrupted, or the store has failed. It ends all requests. */
  readonly signal: AbortSignal;
  readonly #failed = new AbortController();

  readonly cluster;
  readonly options;
  readonly definition;
  /** Null if the definition has a client. */
  readonly templates;
  readonly operations;
  readonly nodes;
  /** The nodes that may get requests of clients. */
  readonly clientNodes;
  readonly waitMs;
  /** How long an acknowledged write may take to show at another node. */
  readonly replicationMs;
  readonly keyPrefix;

  constructor(cluster: ReachableCluster, options: SmokeTestOptions) {
    const { definition } = options;
    const { clientNodes, readyWithin } = definition;
    this.cluster = cluster;
    this.options = options;
    this.signal = AbortSignal.any([options.signal, this.#failed.signal]);
    this.definition = definition;
    this.templates = findTemplates(definition);
    this.operations = listOperations(definition);
    this.nodes = cluster.nodes.map(({ name }) => name);
    this.clientNodes = typeof clientNodes === "object" ? clientNodes : this.nodes;
    this.waitMs = readyWithin ? toMilliseconds(readyWithin) : WAIT_MS;
    this.replicationMs = Math.max(this.waitMs, options.allowedLagMs ?? 0);
    this.keyPrefix = `${options.keyPrefix}${PROBE_PREFIX}P${"r".repeat(options.round ?? 0)}`;
  }

  get hasWorked(): boolean {
    return this.workedAtMs !== null;
  }

  /**
   * The exit that is a failure of the store, if there is one. Before the requests have worked, a
   * mistake in the definition may explain an exit, unless the node has logged a defect of its own.
   */
  get crash(): NodeExit | undefined {
    return this.exits.find(
      ({ allowed, log }) => allowed === null && (this.hasWorked || log.some(reportsDefect)),
    );
  }

  /** Ends the smoke test if a node has crashed, because no further request could change the verdict. */
  endAfterCrash(): void {
    if (this.crash !== undefined) this.#failed.abort();
  }

  /** Whether the store has crashed or hangs, which explains whatever else has gone wrong. */
  get hasFailed(): boolean {
    return this.crash !== undefined || this.hang !== null;
  }

  /** Whether a node has answered a read without a write that was acknowledged. */
  get hasMissedWrite(): boolean {
    const reads = [...this.reads, this.results.overwrite?.read ?? []].flat();
    return this.accepted.length > 0 && reads.some((read) => hasSucceeded(read) && !shows(read));
  }

  endAtHang(unanswered: SentRequest): void {
    this.hang = unanswered;
    this.#failed.abort();
  }

  /** What the definition says about the replies to an operation. A client has no such rules. */
  rules(f: SentRequest["f"]): ReplyRules {
    return (f !== "transact" && this.templates?.requests[f]) || {};
  }

  /** Unless `ok` lists the successes of a template, a refusal may pass for one. */
  mayHideRefusals(f: SentRequest["f"]) {
    return this.templates !== null && this.rules(f).ok === undefined;
  }

  /** Whether a template got a reply without a status, so that only its text can show an error. */
  lacksStatus({ reply }: SentRequest) {
    return this.templates !== null && reply?.code === "";
  }

  /**
   * Whether the definition is to blame if this failed write was stored: it has taken a success for
   * a failure, or an unknown outcome for a definite one.
   */
  isMisjudged(write: SentRequest) {
    return write.error instanceof DefiniteError || (this.templates !== null && looksOk(write));
  }

  /** The key that a node writes first. Its further keys add a suffix to it. */
  entryOf(writer: string, suffix = ""): Entry {
    const index = this.nodes.indexOf(writer);
    return { writer, key: this.keyPrefix + index + suffix, value: VALUES.first + index };
  }

  /** A key that no probe writes. */
  get missingEntry(): Entry {
    return { writer: "", key: `${this.keyPrefix}u`, value: VALUES.neverWritten };
  }

  /** The key that has got a second value, with that value. The later probes change this key. */
  get overwritten(): Entry | null {
    const { request, read } = this.results.overwrite ?? {};
    return request && read && hasSucceeded(request) && shows(read) ? request.of : null;
  }

  /** The first writes that were acknowledged. */
  get accepted() {
    return this.results.firstWrites?.writes.filter(hasSucceeded) ?? [];
  }

  /** The latest reads of the first writes. */
  get reads() {
    return this.results.readBack ?? this.results.firstWrites?.reads ?? [];
  }

  /** The reads that returned the value that was written. */
  get shown() {
    return this.reads.filter(shows);
  }

  /** The acknowledged writes whose value some read has returned. */
  get kept() {
    return this.accepted.filter(({ of }) => this.shown.some((read) => read.of === of));
  }

  /** The acknowledged writes whose value no read has returned. */
  get unseen() {
    return this.accepted.filter((write) => !this.kept.includes(write));
  }

  /** The nodes that accepted a write. */
  get writers() {
    return listNodes(this.accepted);
  }

  /** The nodes that returned a written value. */
  get readers() {
    return listNodes(this.shown);
  }

  /** A node at which the writes to `writer` show, if possible that node itself. */
  chooseReader(writer: string) {
    const nodes = listNodes(this.shown.filter(({ of }) => of.writer === writer));
    return nodes.includes(writer) ? writer : nodes[0]!;
  }

  /** The nodes in whose dumps to look for a key that `reader` has returned. */
  listPossibleHolders(reader: string) {
    return typeof this.definition.copies === "number" ? this.nodes : [reader];
  }

  /**
   * Maps each node that serves reads to whether it fails for a missing key, for the baseline of a
   * run with this timeout. Returns undefined if the store has been harmed since, or if the clients
   * of the run would have given up on some request.
   */
  describeReaders(timeoutMs: number) {
    const { edgeCases, missingKey = [] } = this.results;
    if (edgeCases?.harm !== null || this.exits.length > 0 || this.slowestMs >= timeoutMs) {
      return undefined;
    }
    return new Map(missingKey.map((read) => [read.node, !hasSucceeded(read)]));
  }

  /**
   * If the store has worked and then stopped, this lists what it served at first. The list is empty if a
   * crash or an edge case explains that, or if the clients of a run with this timeout would have given
   * up on some request anyway.
   */
  listEndedServices(timeoutMs: number): readonly Service[] {
    const { overwrite, edgeCases } = this.results;
    const hasStopped =
      this.hang !== null ||
      (overwrite !== undefined && !hasSucceeded(overwrite.request)) ||
      edgeCases?.harm?.edgeCase === null;
    if (!hasStopped || this.exits.length > 0 || this.slowestMs >= timeoutMs) return [];

    return [
      ...this.writers.map((node) => ({ node, kind: "write" })),
      ...this.readers.map((node) => ({ node, kind: "read" })),
    ];
  }

  get hasRouters() {
    return Object.values(this.definition.nodes ?? {}).some(({ role }) => role === "router");
  }

  /**
   * The nodes that do not seem to have the path of the read, or are behind a router and may hold
   * only some keys. Their 404 must not pass for an empty replica.
   */
  get unreadable() {
    const { otherReads = [], missingKey = [] } = this.results;
    if (this.hasRouters && !otherReads.every(shows)) return listNodes(otherReads);
    return listNodes(
      otherReads.filter((read) => read.reply?.status === 404 && !hasSameReply(read, missingKey)),
    );
  }
}
