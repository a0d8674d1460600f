/**
 * Tests the templates or the client of a definition before the database is judged, because a
 * mistake there looks like a lost write.
 *
 * It refuses only what a change of the definition can explain. Slow, stale and failing nodes are
 * left to the run.
 */

import { stringify } from "yaml";
import { isArray, isObject, type Json, sameJson } from "../../../checker/base/json.js";
import { errorMessage } from "../../../checker/base/text.js";
import type { NodeExit } from "../../../checker/run/run-record.js";
import type { ShapeName } from "../../../checker/shapes.js";
import type { SharedBoundary } from "../../../nemesis/host/shared-boundary.js";
import type { Time } from "../../../nemesis/time.js";
import { sleep } from "../../../nemesis/timeout.js";
import type { Exchange } from "../../core/client.js";
import type { Endpoint } from "../../core/endpoint.js";
import { formatExchange, shorten } from "../../core/exchange-text.js";
import { UsageError } from "../../core/usage-error.js";
import {
  createDatabaseClient,
  type DatabaseClient,
  type DatabaseDefinition,
  DefiniteError,
  hasOwnClient,
  listOperations,
} from "../definition.js";
import { runForeignCode, runOwnCode } from "../../core/foreign-code.js";
import { awaitConnected, requireJson } from "../adapter-client.js";
import { findTemplates, type Templates } from "../templates/protocols.js";
import { type FindEndpoint, isMismatch, lacksValue } from "../templates/template-client.js";
import {
  extractValue,
  isOk,
  isSuccess,
  matches,
  NOT_FOUND,
  type Operation,
  type ParsedReply,
  parseReply,
  type ReplyRules,
  TemplateError,
} from "../templates/template.js";
import type { DefinitionSource } from "../configure.js";
import type { Operate, Attempt } from "./attempt.js";
import {
  describeAbsence,
  describeAbsenceExactly,
  describeDifference,
  describeReply,
  describeSuccess,
  findAddress,
  findTemplateMistake,
  findValue,
  isEncodedValue,
  type KeyedReply,
  listWriteVariants,
  type Mistake,
  saysAbsent,
} from "./corrections.js";
import { type TriedShapes, tryShapes } from "./try-shapes.js";

const formatSetting = (value: Json): string =>
  stringify(value, { collectionStyle: "flow", lineWidth: 0 }).trim();

export class DefinitionError extends UsageError {
  readonly mistake: Mistake;

  constructor(name: string, mistake: Mistake, locate?: DefinitionSource["locate"]) {
    const { field, problem, evidence = [], correction, advice, hint } = mistake;
    const value = correction === undefined ? "" : formatSetting(correction);
    const change = correction === "" ? `remove ${field.at(-1)}` : `use ${field.at(-1)}: ${value}`;
    const fixes = [correction === undefined ? hint : change, advice].filter(
      (fix) => fix !== undefined,
    );
    super(`the definition of ${name} does not fit the store, so nothing was tested:`, [
      [locate?.(field), field.join("."), problem].filter(Boolean).join(": "),
      ...evidence.map((line) => `  ${line}`),
      ...fixes.map((fix, i) => `${i === 0 ? "to fix it" : "or"}: ${fix}`),
    ]);
    this.mistake = mistake;
  }
}

export interface PreflightOptions {
  readonly definition: DatabaseDefinition;
  /** The folder of the definition. */
  readonly cwd: string;
  readonly boundary?: SharedBoundary;
  readonly endpoints: readonly Endpoint[];
  readonly findEndpoint?: FindEndpoint;
  /** All keys that the preflight writes begin with this prefix. */
  readonly keyPrefix: string;
  readonly signal: AbortSignal;
  readonly time: Time;
  /** The shapes to try. Default: none. */
  readonly shapes?: readonly ShapeName[];
  /** Whether the shapes are tried one after the other. Default: no. */
  readonly isOneByOne?: boolean;
  /** The nodes that have exited so far. Default: that cannot be seen. */
  readonly exits?: readonly NodeExit[];
  /** Whether the test claims that a read returns the latest write. Default: no. */
  readonly isFresh?: boolean;
}

export interface PreflightResult {
  /** Null if the definition fits. */
  readonly mistake: Mistake | null;
  /**
   * A change that would let runs see more, although they are right without it, or null.
   */
  readonly improvement: Mistake | null;
  /** Whether a value was written and read back. */
  readonly hasWorked: boolean;
  /** The nodes that accepted a write. */
  readonly writers: readonly string[];
  /** The nodes that returned a value. */
  readonly readers: readonly string[];
  /** Client nodes that answered no read. */
  readonly failing: readonly string[];
  /**
   * Nodes that do not seem to have the path of the read, or are behind a router and may hold only
   * some keys.
   */
  readonly unreadable: readonly string[];
  /** The reply to a write that could be read afterwards. */
  readonly acknowledgement: ParsedReply | null;
  /** Whether a node returned the old value after a write was acknowledged. */
  readonly isStale: boolean;
  /** The duration of the slowest successful operation. */
  readonly slowestMs: number;
  /** What went wrong without being a mistake of the definition. */
  readonly warnings: readonly string[];
  /** Null if the preflight did not get to the shapes. */
  readonly data: TriedShapes | null;
}

/**
 * Writes, reads back, reads a missing key, overwrites, and tries the other requests and the shapes.
 * Rejects only if the signal is aborted.
 */
export const runPreflight = (options: PreflightOptions): Promise<PreflightResult> =>
  new Preflight(options).run();

export const canTryRequests = (operations: readonly string[]): boolean =>
  operations.includes("read") && operations.includes("write");

/** How long to wait for an election or for replication, unless `readyWithinMs` is set. */
const WAIT_MS = 15_000;
/** How long to wait for the other nodes, after one has shown that the request is right. */
const GRACE_MS = 2000;
/** How long it may take until a value has reached a follower and its exit is seen. */
const EXIT_MS = 150;
/**
 * A key or value has blocked a store if it then accepts no write for so long, without any fault.
 */
const WEDGED_MS = 30_000;
/** How long to wait for an acknowledgement, after a write has been stored without one. */
const QUORUM_WAIT_MS = 8000;
const REQUEST_TIMEOUT_MS = 10_000;
/** The pause between attempts grows by this factor, from the first to the longest. */
const RETRY = { firstMs: 100, factor: 1.3, longestMs: 500 };
/** These statuses do not change when the cluster has settled. */
const FINAL_STATUSES = [401, 404, 405, 411, 415, 422, 501];
/** Values that replies are unlikely to contain for another reason. */
const FIRST_VALUE = 731_901;
const NEW_VALUE = 842_017;
const CAS_VALUE = 953_129;
const WRONG_VALUE = 964_231;

const RETURN_NULL = "return null for a key that does not exist";

const MAY_BE_FAILURE =
  "the reply for a missing key could also mean a failure, so a key that vanishes shows only as reads that fail, and deletes are not tested; if it never means a failure, rename absentOrFailed to absent";

/** A key of the preflight, and the node that wrote it. */
interface Written {
  readonly writer: string;
  readonly key: string;
  readonly value: number;
}

/** An attempt, with the key and value that it was about. */
type Keyed = Attempt & { readonly of: Written };

const toKeyedReply = ({ reply, of }: Keyed): KeyedReply => ({ reply: reply!, key: of.key });
const isAbsent = ({ value }: Attempt): boolean => value === null;
const hasSucceeded = ({ value }: Attempt): boolean => value !== undefined;
/** Whether the read returned the value that was written. */
const shows = ({ value, of }: Keyed): boolean => value === of.value;
const locateValue = ({ reply, of }: Keyed): string | null =>
  reply !== null && isSuccess(reply.status) ? findValue(reply, of.key, of.value) : null;
/** Whether the reply has the value anywhere, even if the definition does not extract it. */
const hasValue = (read: Keyed): boolean => shows(read) || locateValue(read) !== null;
const isRemote = ({ node, of }: Keyed): boolean => node !== of.writer;
/** Whether the node has understood the request and refused it. */
const isRefused = (attempt: Attempt): boolean =>
  !hasSucceeded(attempt) && (attempt.reply?.status ?? 500) < 500;
const isConflict = ({ error }: Attempt): boolean =>
  error instanceof DefiniteError && error.error === "conflict";
const isFinal = (attempt: Attempt): boolean =>
  !hasSucceeded(attempt) && FINAL_STATUSES.includes(attempt.reply?.status ?? 0);
const listNodes = (attempts: readonly Attempt[]): readonly string[] => [
  ...new Set(attempts.map(({ node }) => node)),
];

/** Whether one of the others got the same reply, apart from its key, its value and its node. */
function hasSameReply(own: Keyed, others: readonly Keyed[]): boolean {
  const describe = ({ reply, of, node }: Keyed): string =>
    [of.key, String(of.value), node].reduce(
      (text, part) => text.replaceAll(part, ""),
      `${reply?.status} ${reply?.text}`,
    );
  return others.map(describe).includes(describe(own));
}

const listDistinct = (patterns: readonly Json[]): readonly Json[] => [
  ...new Map(patterns.map((pattern) => [JSON.stringify(pattern), pattern])).values(),
];

interface RepeatLimits<Result> {
  readonly isDone: (result: Result) => boolean;
  /** Whether the results suffice to start the grace period. Default: one of them is done. */
  readonly isEnough?: (results: readonly Result[]) => boolean;
  readonly waitMs?: number;
  readonly graceMs?: number;
}

/** Ends the preflight with a mistake. */
class Refusal extends Error {
  readonly mistake: Mistake;

  constructor(mistake: Mistake) {
    super(mistake.problem);
    this.mistake = mistake;
  }
}

class Preflight {
  readonly #options: PreflightOptions;
  /** Null if the definition has a client. */
  readonly #templates: Templates | null;
  readonly #operations: readonly string[];
  readonly #time: Time;
  readonly #nodes: readonly string[];
  readonly #clientNodes: readonly string[];
  readonly #waitMs: number;
  readonly #result = {
    improvement: null as Mistake | null,
    hasWorked: false,
    writers: [] as readonly string[],
    readers: [] as readonly string[],
    failing: [] as readonly string[],
    unreadable: [] as readonly string[],
    acknowledgement: null as ParsedReply | null,
    isStale: false,
    slowestMs: 0,
    warnings: [] as string[],
    data: null as TriedShapes | null,
  };

  constructor(options: PreflightOptions) {
    const { clientNodes, readyWithinMs = WAIT_MS } = options.definition;
    this.#options = options;
    this.#templates = findTemplates(options.definition);
    this.#operations = listOperations(options.definition);
    this.#time = options.time;
    this.#nodes = options.endpoints.map(({ name }) => name);
    this.#clientNodes = typeof clientNodes === "object" ? clientNodes : this.#nodes;
    this.#waitMs = readyWithinMs;
  }

  async run(): Promise<PreflightResult> {
    try {
      const mistake = this.#templates && findTemplateMistake(this.#templates);
      if (mistake === null && canTryRequests(this.#operations)) await this.#tryRequests();
      await this.#tryTransaction();
      return { ...this.#result, mistake };
    } catch (error) {
      if (error instanceof Refusal) return { ...this.#result, mistake: error.mistake };
      throw error;
    }
  }

  async #tryRequests(): Promise<void> {
    const writes = await this.#writeUntilStored();
    if (writes.length === 0) return;

    // Until the replies are listed, a follower's refusal may look like a replica that is behind,
    // which is waited for. So outside of HTTP, the replies are checked early.
    if (this.#templates !== null && writes[0]!.reply?.code !== undefined) {
      const early = await this.#readBack(writes, {
        isEnough: (all) => all.some(hasValue) || all.every(isFinal),
        graceMs: 0,
      });
      await this.#checkReplies(writes, early);
    }

    const reads = await this.#readBack(writes);
    const shown = reads.filter(shows);
    const missing = await this.#checkReplies(writes, reads);
    const kept = writes.filter(({ of }) => shown.some((read) => read.of === of));
    const unseen = writes.filter((write) => !kept.includes(write));
    this.#result.acknowledgement = kept[0]!.reply;
    if (unseen.length > 0) await this.#refuseIfOnlyFirstIsKept(shown[0]!);
    await this.#refuseHiddenRefusals("write", kept, unseen, shows);
    await this.#findUnreadable(shown[0]!.of, missing);
    this.#checkReaders(reads);

    // A write that was surely acknowledged, and that no node has, is lost. The run must see that.
    const isListed = this.#options.definition.http?.write.ok !== undefined;
    const lost = unseen.filter(
      (write) => isListed || (this.#templates !== null && hasSameReply(write, kept)),
    );
    for (const write of lost) {
      this.#warn("a write was acknowledged, but no read returned it", write);
    }
    this.#checkReplication(reads.filter((read) => !lost.some(({ of }) => of === read.of)));

    const written = await this.#overwrite(shown[0]!.of, shown);
    if (written === null) return;
    await this.#tryDump(written);
    await this.#tryCas(written);

    const findReader = (writer: string): string => {
      const nodes = listNodes(shown.filter(({ of }) => of.writer === writer));
      return nodes.includes(writer) ? writer : nodes[0]!;
    };
    const { keyPrefix, shapes = [], isFresh = false, isOneByOne = false } = this.#options;
    this.#result.data = await tryShapes(shapes, {
      templates: this.#templates,
      operations: this.#operations,
      keyPrefix,
      time: this.#time,
      isFresh,
      isOneByOne,
      findHarm: () => this.#findHarm(written.writer),
      missing: [...missing, ...(await this.#tryDelete(written, findReader(written.writer)))],
      accesses: [...new Set(shown.map(({ of }) => of.writer))].map((writer) => ({
        write: (operate) => this.#attempt(writer, operate),
        read: (operate, isDone) =>
          this.#retry(() => this.#attempt(findReader(writer), operate), isDone),
      })),
    });
  }

  /**
   * Says how the store has been harmed, or resolves with null if it still works. A value may crash
   * a node, and one that a store refuses may stay in its log and block all that follows.
   */
  async #findHarm(writer: string): Promise<string | null> {
    const { exits = [], isOneByOne = false } = this.#options;
    const nodes = [...new Set([writer, ...this.#clientNodes])];
    const write = (node: string) =>
      this.#write({ ...this.#keyOf(node), key: `${this.#keyOf(node).key}z` });
    const first = await write(writer);

    const retry = () =>
      this.#repeat(nodes, write, {
        isDone: hasSucceeded,
        waitMs: isOneByOne ? WEDGED_MS : GRACE_MS,
        graceMs: 0,
      });
    const works = hasSucceeded(first) || exits.length > 0 || (await retry()).some(hasSucceeded);

    // A follower gets the value a moment later, and its exit takes another moment to be seen.
    if (isOneByOne) await sleep(EXIT_MS, this.#time);
    const exit = exits.find(({ allowed }) => allowed === null);
    if (exit !== undefined) {
      const lastLines = exit.log.slice(-3).join(" | ");
      const ending = exit.log.length === 0 ? "" : `; its log ends with: ${lastLines}`;
      return `${exit.node} exited (${exit.status})${ending}`;
    }
    if (works) return null;
    return `no write succeeded any more ("${shorten(errorMessage(first.error), 80)}")`;
  }

  /** Checks the rules for the replies to writes and reads. Resolves with reads of a missing key. */
  async #checkReplies(
    writes: readonly Keyed[],
    reads: readonly Keyed[],
  ): Promise<readonly Keyed[]> {
    const shown = reads.filter(shows);
    const stored = writes.filter(({ of }) => shown.some((read) => read.of === of));
    this.#requireOk("write", stored);

    const missing = await this.#readMissingKey(shown[0]);
    this.#requireOk(
      "read",
      shown.filter(({ reply }) => isObject(reply?.json)),
    );
    return missing;
  }

  /** The field of the definition that says how an operation is sent, or what its replies mean. */
  #field(f: Operation, ...rest: readonly string[]): readonly string[] {
    return this.#templates === null ? ["client", f] : [this.#templates.name, f, ...rest];
  }

  #rules(f: Operation): ReplyRules {
    return this.#templates?.requests[f] ?? {};
  }

  /** The advice for templates, or that for a client. */
  #advise(forTemplates: string, forClient: string): string {
    return this.#templates === null ? forClient : forTemplates;
  }

  /**
   * Requires that `ok` lists the replies to `done`, which are operations that are known to have
   * worked. Outside of HTTP, "ask the leader" may have the status of a success.
   */
  #requireOk(
    f: Operation,
    done: readonly (Attempt & { readonly of: { readonly key: string } })[],
  ): void {
    const { ok } = this.#rules(f);
    const unlisted = done.filter(
      ({ reply, of }) =>
        reply !== null &&
        (reply.code === "" || ok !== undefined) &&
        !matches(ok ?? [], reply, of.key),
    );
    const patterns = unlisted.map(({ reply, of }) => describeReply(reply!, of.key, this.#values));

    if (this.#templates === null || unlisted.length === 0) return;
    // A message without a flag leaves errors to the status.
    if (patterns.includes(null) && ok === undefined && isObject(unlisted[0]!.reply!.json)) return;
    throw new Refusal({
      field: this.#field(f, "ok"),
      problem:
        "the reply to a request that worked is not listed, so an error could pass for a success",
      evidence: unlisted[0]!.lines,
      ...(patterns.includes(null)
        ? { advice: "list a text that only this reply has" }
        : { correction: [...(ok ?? []), ...listDistinct(patterns)] }),
    });
  }

  /**
   * A follower may refuse with the status of a success. That shows in another reply than those to
   * the requests that `worked`, after which no read sees an effect. If the reply is the same, or
   * `ok` lists it, the store has acknowledged the request, and the run judges that.
   */
  async #refuseHiddenRefusals(
    f: Operation,
    worked: readonly Keyed[],
    doubted: readonly Keyed[],
    hasEffect: (read: Keyed) => boolean,
  ): Promise<void> {
    if (this.#templates === null || this.#rules(f).ok !== undefined) return;

    const differing = doubted.filter((one) => hasSucceeded(one) && !hasSameReply(one, worked));
    const isApplied = ({ of }: Keyed, reads: readonly Keyed[]): boolean =>
      reads.some((read) => read.of === of && hasEffect(read));
    const reads = await this.#readEverywhere(differing, {
      isDone: hasEffect,
      isEnough: (all) => differing.every((one) => isApplied(one, all)),
      graceMs: 0,
    });
    const idle = differing.filter((one) => !isApplied(one, reads));
    if (idle.length > 0) throw new Refusal(this.#explainHiddenRefusal(f, worked, idle));
  }

  /** Explains the requests in `idle`, which count as a success but had no effect. */
  #explainHiddenRefusal(f: Operation, worked: readonly Keyed[], idle: readonly Keyed[]): Mistake {
    const refused = idle[0]!;
    const reply = refused.reply!;
    const mistake = {
      field: this.#field(f, "ok"),
      problem: `${refused.node} answered a ${f} differently from ${worked[0]!.node}, and it had no effect, so a refusal could pass for a success`,
      evidence: [...worked[0]!.lines, ...refused.lines],
    };
    const ifAcknowledged = `if ${refused.node} has acknowledged the ${f}, list both replies in ok, and runs judge the loss`;
    const ok = listDistinct(
      worked.map((one) =>
        describeDifference(toKeyedReply(one), idle.map(toKeyedReply), this.#values),
      ),
    );

    // Only the user knows what a number means, or a reply that calls itself a success.
    if (ok.includes(null) || describeSuccess(reply) !== null) {
      const ifRefused = ok.includes(null)
        ? "list in ok what only a success has, such as { /result: 1 }"
        : `use ok: ${formatSetting(ok)}`;
      return { ...mistake, advice: `if that is a refusal, ${ifRefused}; ${ifAcknowledged}` };
    }

    const pointer = findAddress(toKeyedReply(refused), (url) =>
      worked.some(({ node }) => this.#options.findEndpoint?.(url)?.name === node),
    );
    const redirect =
      pointer === null
        ? ""
        : `. If a reply that names the leader never has an effect, also add redirect: ${pointer}`;
    return { ...mistake, correction: ok, advice: ifAcknowledged + redirect };
  }

  /**
   * Nodes that refuse a write with the status of a success may refuse other changes in that way.
   * Runs send them some while the leader changes. `worked` is such a change at the leader.
   */
  async #tryAtFollowers(
    f: "cas" | "delete",
    worked: Keyed,
    change: (written: Written) => Operate,
  ): Promise<void> {
    const { ok, redirect } = this.#rules("write");
    const hasFixedWriters = typeof this.#options.definition.writeNodes === "object";
    if (ok === undefined || hasFixedWriters || this.#rules(f).ok !== undefined) return;

    const followers = this.#clientNodes.filter(
      (node) => redirect !== undefined || !this.#result.writers.includes(node),
    );
    const tryAt = async (node: string): Promise<readonly Keyed[]> => {
      const of = { ...worked.of, key: `${this.#keyOf(node).key}${f}` };
      if (!hasSucceeded(await this.#write(of))) return [];
      return [{ ...(await this.#attempt(node, change(of))), of }];
    };
    const attempts = (await Promise.all(followers.map(tryAt))).flat();
    const hasEffect = (read: Keyed): boolean =>
      read.node === this.#readerFor(worked.node) && hasSucceeded(read) && !shows(read);
    await this.#refuseHiddenRefusals(f, [worked], attempts, hasEffect);
  }

  /** What a transaction reads of a key that was never written must not pass for a value. */
  async #tryTransaction(): Promise<void> {
    const hasOwnWorkloads = this.#options.definition.workloads !== undefined;
    if (!this.#operations.includes("transact") || hasOwnWorkloads) return;

    const operate: Operate = (client, options) =>
      client.transact!([["r", `${this.#options.keyPrefix}u`, null]], options);
    const attempts = await Promise.all(
      this.#clientNodes.map((node) => this.#attempt(node, operate)),
    );
    for (const { value, lines } of attempts) {
      const [step = null] = value !== undefined && isArray(value) ? value : [];
      const found = isArray(step) ? (step[2] ?? null) : null;
      if ([null, [], 0].some((empty) => sameJson(found, empty))) continue;
      const problem = `a key that was never written is read as ${shorten(JSON.stringify(found), 80)}`;
      throw new Refusal({
        field: ["client", "transact"],
        problem,
        evidence: lines,
        advice: RETURN_NULL,
      });
    }
  }

  /** All values that the preflight writes. */
  get #values(): readonly number[] {
    return [...this.#nodes.map((node) => this.#keyOf(node).value), NEW_VALUE, CAS_VALUE];
  }

  #keyOf(writer: string): Written {
    const index = this.#nodes.indexOf(writer);
    return { writer, key: `${this.#options.keyPrefix}${index}`, value: FIRST_VALUE + index };
  }

  /**
   * Repeats the writes until a value can be read. Until the replies are listed, an error such as
   * "there is no leader yet" may look like a success.
   */
  async #writeUntilStored(): Promise<readonly Keyed[]> {
    const untilMs = this.#time.nowMs() + this.#waitMs;
    for (;;) {
      const writes = await this.#writeEverywhere();
      if (this.#templates === null || this.#rules("write").ok !== undefined) return writes;

      const limits = { isDone: hasValue, waitMs: GRACE_MS / 2, graceMs: 0 };
      const reads = await this.#readEverywhere(writes, limits);
      if (reads.some(hasValue) || reads.every(isFinal)) return writes;
      if (this.#time.nowMs() > untilMs) {
        // The time for the values to arrive is over too.
        await this.#readBack(writes, { waitMs: 0 });
        return writes;
      }
    }
  }

  /**
   * Writes a key at each node. Resolves with the writes that were acknowledged, or with none if the
   * store keeps writes without acknowledging them.
   */
  async #writeEverywhere(): Promise<readonly Keyed[]> {
    const { writeNodes, clientNodes } = this.#options.definition;
    const nodes = typeof writeNodes === "object" ? writeNodes : this.#clientNodes;
    const write = async (node: string) => ({
      ...(await this.#write(this.#keyOf(node))),
      of: this.#keyOf(node),
    });
    const graceMs = (writeNodes ?? clientNodes) === "leader" ? 0 : GRACE_MS / 2;
    const startMs = this.#time.nowMs();
    const elapsedMs = (): number => this.#time.nowMs() - startMs;

    for (;;) {
      const attempts = await this.#repeat(nodes, write, {
        isDone: hasSucceeded,
        waitMs: GRACE_MS / 2,
        graceMs,
      });
      const accepted = attempts.filter(hasSucceeded);
      if (accepted.length > 0) {
        this.#result.writers = listNodes(accepted);
        const refused = attempts.find(isRefused);
        if (typeof writeNodes !== "object" || refused === undefined) return accepted;
        const problem = `${refused.node} refuses writes`;
        const correction = this.#nameRole(listNodes(accepted));
        throw new Refusal({ field: ["writeNodes"], problem, evidence: refused.lines, correction });
      }

      // No write was acknowledged, but one may have been stored.
      const failed = attempts.find(({ reply }) => reply !== null) ?? attempts[0]!;
      const kept = await this.#findKeptWrite(attempts);
      if (kept !== null) {
        if (elapsedMs() < Math.min(this.#waitMs, QUORUM_WAIT_MS)) continue;
        Object.assign(this.#result, { hasWorked: true, readers: [kept.node] });
        this.#warn("a write was stored but not acknowledged", kept);
        await this.#readMissingKey();
        return [];
      }

      // Another node or another form of the request may work.
      const mistake = await this.#findWorkingWrite(nodes, failed);
      if (mistake !== null) {
        // The nodes may have elected a leader meanwhile.
        const again = await Promise.all(nodes.map(write));
        if (!again.some(hasSucceeded)) throw new Refusal(mistake);
      } else if (attempts.every(isFinal) || elapsedMs() > this.#waitMs) {
        throw new Refusal(this.#explainNoWrite(attempts, failed));
      }
    }
  }

  #explainNoWrite(attempts: readonly Attempt[], failed: Attempt): Mistake {
    const within = attempts.every(isFinal) ? "" : ` within ${this.#waitMs / 1000} s`;
    // Each status is shown, because a follower's reply does not show what is wrong at the leader.
    const linesByStatus = new Map(attempts.map(({ reply, lines }) => [reply?.status, lines]));
    return {
      field: this.#field("write"),
      problem: `no node accepted a write${within}`,
      evidence: [...linesByStatus.values()].flat(),
      advice: isFinal(failed)
        ? "compare the request with one that works"
        : "check the request, and in the logs whether the nodes find each other; readyWithinMs allows more time",
    };
  }

  /** The value for `writeNodes`. A single node that accepts writes may have been elected. */
  #nameRole(writers: readonly string[]): Json {
    return writers.length === 1 && this.#clientNodes.includes(writers[0]!) ? "leader" : writers;
  }

  /**
   * Finds a failed write whose value can be read. The request is then right, and the store may have
   * a quorum that cannot be reached.
   */
  async #findKeptWrite(attempts: readonly Keyed[]): Promise<Keyed | null> {
    const reads = await Promise.all(
      attempts.map((attempt) => this.#read(attempt.node, attempt.of)),
    );
    this.#refuseMisread(reads);
    const kept = attempts.find((_, i) => shows(reads[i]!));
    if (kept === undefined) return null;

    if (this.#templates !== null && kept.reply !== null && isOk({}, kept.reply, kept.of.key)) {
      const field = this.#rules("write").ok === undefined ? "notDone" : "ok";
      const problem = "the value was stored, but the reply does not count as a success";
      throw new Refusal({
        field: this.#field("write", field),
        problem,
        evidence: kept.lines,
        correction: "",
      });
    }

    if (kept.error instanceof DefiniteError) {
      const problem =
        "the value was stored, although the reply is listed as a write that had no effect";
      const fix =
        this.#templates === null
          ? { advice: "throw a DefiniteError only if nothing was stored" }
          : { correction: "" };
      throw new Refusal({
        field: this.#field("write", "notDone"),
        problem,
        evidence: kept.lines,
        ...fix,
      });
    }
    return kept;
  }

  /** Tries the other nodes, and other forms of the request. */
  async #findWorkingWrite(nodes: readonly string[], failed: Attempt): Promise<Mistake | null> {
    const accept = async (
      those: readonly string[],
      definition?: DatabaseDefinition,
    ): Promise<readonly string[]> => {
      const write = (node: string) =>
        this.#write({ ...this.#keyOf(node), key: `${this.#keyOf(node).key}x` }, definition);
      return listNodes((await Promise.all(those.map(write))).filter(hasSucceeded));
    };

    const evidence = failed.lines;
    const others = await accept(this.#nodes.filter((node) => !nodes.includes(node)));
    if (others.length > 0) {
      return {
        field: ["writeNodes"],
        problem: `${failed.node} refuses writes`,
        evidence,
        correction: this.#nameRole(others),
      };
    }

    const { definition } = this.#options;
    const { http } = definition;
    if (failed.reply === null || http === undefined) return null;
    for (const [field, correction] of listWriteVariants(http.write, failed.reply.status)) {
      const variant = { ...http, write: { ...http.write, [field]: correction } };
      const accepting = await accept(nodes, { ...definition, http: variant });
      if (accepting.length > 0) {
        return {
          field: ["http", "write", field],
          problem: "the store refuses the write",
          evidence,
          correction,
        };
      }
    }
    return null;
  }

  #readEverywhere(writes: readonly Keyed[], limits: RepeatLimits<Keyed>) {
    const pairs = writes.flatMap(({ of }) => this.#clientNodes.map((node) => [node, of] as const));
    return this.#repeat(pairs, ([node, written]) => this.#read(node, written), limits);
  }

  /** Reads every written key on every node until the values have arrived. Refuses if none does. */
  async #readBack(
    writes: readonly Keyed[],
    limits: Partial<RepeatLimits<Keyed>> = {},
  ): Promise<readonly Keyed[]> {
    const reads = await this.#readEverywhere(writes, {
      isDone: hasValue,
      isEnough: (all) => {
        if (all.every(isFinal)) return true;
        if (all.some(shows)) return findSilentWriters(all).length === 0;
        return all.some((read) => locateValue(read) !== null);
      },
      graceMs: this.#options.definition.clientNodes === "leader" ? 0 : GRACE_MS,
      ...limits,
    });

    this.#result.readers = listNodes(reads.filter(shows));
    this.#result.hasWorked = reads.some(shows);
    this.#refuseMisread(reads);
    if (reads.some(shows)) return reads;

    const read = reads.find((one) => !isRemote(one)) ?? reads[0]!;
    const compare =
      this.#options.definition.http === undefined
        ? "compare the read and the write"
        : "compare the path of the read, and the names in the body of the write,";
    const lookForAwait = this.#advise("", ", and look for a missing await");
    throw new Refusal({
      field: this.#field("read"),
      problem: `no read returned ${read.of.value}, which was written`,
      evidence: [...writes.find(({ of }) => of === read.of)!.lines, ...read.lines],
      advice: `${compare} with requests that work${lookForAwait}; if they are right, the nodes may not find each other`,
    });
  }

  /** Refuses the definition if a reply has the value, and the read does not return it. */
  #refuseMisread(reads: readonly Keyed[]): void {
    const misread = reads.find((read) => !shows(read) && locateValue(read) !== null);
    if (misread !== undefined) {
      throw new Refusal(this.#explainMisread(misread, locateValue(misread)!));
    }
  }

  #explainMisread({ value, of, lines, reply }: Keyed, place: string): Mistake {
    const read = this.#rules("read");
    const result =
      value === undefined ? "finds no value" : `gives ${shorten(JSON.stringify(value), 80)}`;
    const mistake = { problem: `${of.value} was written, but the read ${result}`, evidence: lines };

    if (this.#templates === null) {
      return {
        ...mistake,
        field: this.#field("read"),
        advice: "return only the value, or its text",
      };
    }

    if (place !== (read.value ?? "")) {
      return { ...mistake, field: this.#field("read", "value"), correction: place };
    }

    const { base64 = [] } = read;
    const found = extractValue(read.value, reply!, of.key);
    if (isEncodedValue(found, of.value) && !base64.includes("value")) {
      return { ...mistake, field: this.#field("read", "base64"), correction: [...base64, "value"] };
    }

    const field = isOk(read, reply!, of.key) ? "absent" : "ok";
    if (read[field] !== undefined) {
      return { ...mistake, field: this.#field("read", field), correction: "" };
    }
    return { ...mistake, field: this.#field("read", "ok"), correction: [reply!.status] };
  }

  /**
   * Finds the nodes that cannot be read, such as the backends of a router. Their 404 must not pass
   * for an empty replica.
   */
  async #findUnreadable(written: Written, absent: readonly Keyed[]): Promise<void> {
    const describe = ({ reply, of }: Keyed): string =>
      `${reply?.status} ${reply?.text.replaceAll(of.key, "")}`;
    const others = this.#nodes.filter((node) => !this.#result.readers.includes(node));
    const hasRouters = Object.values(this.#options.definition.nodes ?? {}).some(
      ({ role }) => role === "router",
    );

    const limits = { isDone: shows, waitMs: hasRouters ? GRACE_MS : 0, isEnough: () => false };
    const reads = await this.#repeat(others, (node) => this.#read(node, written), limits);
    const isForeign = (read: Keyed) =>
      read.reply?.status === 404 && !absent.map(describe).includes(describe(read));
    this.#result.unreadable =
      hasRouters && !reads.every(shows) ? others : listNodes(reads.filter(isForeign));
  }

  /** Reads a key that was never written. `found` is a read of a key that exists. */
  async #readMissingKey(found?: Attempt): Promise<readonly Keyed[]> {
    const missing = { writer: "", key: `${this.#options.keyPrefix}u`, value: 0 };
    const reads = await this.#repeat(this.#result.readers, (node) => this.#read(node, missing), {
      isDone: (read) => hasSucceeded(read) || isRefused(read),
      waitMs: GRACE_MS,
    });

    const rules = this.#rules("read");
    const { absent, absentOrFailed, value: place } = rules;
    // Outside of HTTP the defaults are too vague: a follower may answer `found: false` too, or
    // NOT_FOUND for its leader.
    const isVague = ({ reply }: Attempt): boolean =>
      this.#templates !== null &&
      (absent ?? absentOrFailed) === undefined &&
      reply?.code !== undefined &&
      (reply.code !== "" || isObject(reply.json));
    const read = reads.find((one) => !isAbsent(one) || isVague(one));
    if (read === undefined) {
      this.#warnIfAbsenceIsAmbiguous(reads);
      return reads;
    }

    const known = read.reply && { place, found: found?.reply ?? read.reply };
    const pattern = known && this.#describeMissing(read, known);
    const field =
      pattern === null || saysAbsent(read.reply!, missing.key, known!)
        ? "absent"
        : "absentOrFailed";
    const isOtherKey = this.#nodes.some((node) => read.value === this.#keyOf(node).value);
    const isAnswer =
      hasSucceeded(read) || isRefused(read) || NOT_FOUND.test(read.reply?.text ?? "");
    if (isOtherKey || (pattern === null && !isAnswer)) {
      const problem = "a key that was never written was not reported as missing";
      this.#warn(problem, read);
      const { reply } = read;
      if (!isOtherKey && reply !== null && this.#templates !== null) {
        const status = reply.code ?? reply.status;
        const correction = [
          ...(absentOrFailed ?? []),
          { status, ...describeReply(reply, missing.key) },
        ];
        this.#result.improvement = {
          field: this.#field("read", "absentOrFailed"),
          problem,
          correction,
        };
      }
      return reads;
    }

    throw new Refusal({
      field: this.#field("read", field),
      problem: "the reply for a key that was never written does not count as absent",
      evidence: read.lines,
      ...(pattern === null
        ? {
            advice: this.#advise(
              "list what only this reply has, such as { /version: 0 }",
              RETURN_NULL,
            ),
          }
        : { correction: [...(rules[field] ?? []), pattern] }),
    });
  }

  /** Warns if the reply that counts as absent could also mean a failure. */
  #warnIfAbsenceIsAmbiguous(reads: readonly Keyed[]): void {
    if (this.#rules("read").absentOrFailed !== undefined) {
      this.#warn(MAY_BE_FAILURE, reads[0]!);
      return;
    }

    const error = reads.find(
      ({ reply }) =>
        reply?.code !== undefined &&
        !isOk({}, reply, "") &&
        reply.status !== 404 &&
        !NOT_FOUND.test(reply.text),
    );
    if (error === undefined) return;
    this.#warn(
      "if this reply for a missing key can also mean a failure, list it in absentOrFailed",
      error,
    );
  }

  #describeMissing(
    { reply, of }: Keyed,
    known: { readonly place?: string; readonly found: ParsedReply },
  ) {
    if (reply === null || this.#templates === null) return null;
    if (reply.code === undefined) return describeAbsence(reply, of.key, known.place);
    return describeAbsenceExactly(reply, of.key, known);
  }

  /** Checks that all client nodes answer reads. */
  #checkReaders(reads: readonly Keyed[]): void {
    const { readers, writers } = this.#result;
    if (this.#options.definition.clientNodes === "leader") return;

    const answering = listNodes(reads.filter(hasSucceeded));
    const failed = reads.filter(({ node }) => !answering.includes(node));
    this.#result.failing = listNodes(failed);
    const correction = readers.length === 1 && writers.includes(readers[0]!) ? "leader" : answering;

    const refused = failed.find(
      (read) =>
        !lacksValue(read.error) &&
        (isRefused(read) || (read.error instanceof DefiniteError && read.reply !== null)),
    );
    if (refused !== undefined) {
      const problem = `${listNodes(failed).join(", ")} refused reads`;
      throw new Refusal({ field: ["clientNodes"], problem, evidence: refused.lines, correction });
    }
    const [first] = failed;
    if (first === undefined) return;
    const what = lacksValue(first.error) ? "never returned the value" : "answered no read";
    const nodes = listNodes(failed).join(", ");
    this.#warn(`${nodes} ${what} (clientNodes names the nodes that must)`, first);
  }

  /** Checks that the writes at each node reach another node. */
  #checkReplication(reads: readonly Keyed[]): void {
    const silent = findSilentWriters(reads);
    const behind = reads.filter((read) => hasSucceeded(read) && !shows(read));
    const read = behind.find(({ of }) => silent.includes(of.writer));
    if (read === undefined) {
      if (behind.length > 0) {
        this.#warn(`a write to ${behind[0]!.of.writer} has not arrived yet`, behind[0]!);
      }
      return;
    }

    const evidence = read.lines;
    const { readers, unreadable } = this.#result;
    if (behind.every(({ node }) => unreadable.includes(node))) {
      const problem = `${listNodes(behind).join(", ")} do not seem to have the path of the read`;
      throw new Refusal({ field: ["clientNodes"], problem, evidence, correction: readers });
    }

    const problem = `no write to ${silent.join(", ")} reached another node within ${this.#waitMs / 1000} s`;
    const replicating = this.#result.writers.filter((node) => !silent.includes(node));
    const advice =
      "if replication is slower, raise readyWithinMs; if this is a defect of the store, preflight: false tests it";
    if (replicating.length > 0) {
      throw new Refusal({
        field: ["writeNodes"],
        problem,
        evidence,
        correction: replicating,
        advice,
      });
    }
    throw new Refusal({
      field: [],
      problem,
      evidence,
      advice: `check the addresses that the nodes get of each other; ${advice}`,
    });
  }

  /** Replaces the value of a key. Resolves with null if the new value does not show. */
  async #overwrite(first: Written, shown: readonly Keyed[]): Promise<Written | null> {
    const written = { ...first, value: NEW_VALUE };
    const write = await this.#retry(() => this.#write(written), hasSucceeded);
    const mayBeDone = write.reply !== null && isOk({}, write.reply, first.key);
    if (!hasSucceeded(write) && mayBeDone) {
      const read = await this.#retry(() => this.#read(shown[0]!.node, written), shows);
      if (shows(read)) this.#requireOk("write", [{ ...write, of: written }]);
    }

    if (isRefused(write) && !isSuccess(write.reply!.status)) {
      const problem = "the store refuses to overwrite a key";
      const advice = "use the request that creates and replaces, often PUT";
      throw new Refusal({ field: this.#field("write"), problem, evidence: write.lines, advice });
    }
    if (!hasSucceeded(write)) {
      this.#warn("a key could not be overwritten", write);
      return null;
    }

    const nodes = listNodes(shown.filter(({ of }) => of.key === first.key));
    const readOn = async (node: string): Promise<Keyed> => {
      const read = await this.#read(node, written);
      this.#result.isStale ||= read.value === first.value;
      return read;
    };
    const reads = await this.#repeat(nodes, readOn, {
      isDone: shows,
      waitMs: GRACE_MS,
      graceMs: 0,
    });
    if (reads.some(shows)) return written;

    const other = reads.find(
      ({ reply }) => reply !== null && findValue(reply, first.key, NEW_VALUE) !== null,
    );
    if (other !== undefined) {
      const problem = `${first.value} was replaced by ${NEW_VALUE}, but the reply has that in another place`;
      const advice =
        "use a write that replaces the value, and a read that returns only the latest one";
      throw new Refusal({
        field: this.#field("read", "value"),
        problem,
        evidence: other.lines,
        advice,
      });
    }
    await this.#refuseIfOnlyFirstIsKept(shown[0]!);
    this.#warn(`${first.value} was replaced by ${NEW_VALUE}, which has not shown yet`, reads[0]!);
    return null;
  }

  /**
   * A store that takes every write for a repetition of the first acknowledges it and drops it.
   * `first` is a read that has returned a value. The second write and its read go to the same
   * nodes.
   */
  async #refuseIfOnlyFirstIsKept(first: Keyed): Promise<void> {
    const second = { ...first.of, key: `${first.of.key}y` };
    const write = await this.#write(second);
    if (!hasSucceeded(write)) return;

    const readAgain = () => this.#read(first.node, second);
    const [read] = await this.#repeat([null], readAgain, { isDone: shows });
    if (read!.value !== null) return;

    const addIds = this.#advise(
      "if the request has an id or a sequence number, write {requestId} in its place, or {clientId} and {sequence}",
      "if the store wants an id or a sequence number, send a new one with each write",
    );
    throw new Refusal({
      field: this.#field("write"),
      problem: `the first write to ${second.writer} was kept, but the next one was acknowledged and lost, without any fault`,
      evidence: [...write.lines, ...read!.lines],
      advice: `${addIds}; if this is a defect of the store, preflight: false tests it`,
    });
  }

  async #tryDump({ writer, key, value }: Written): Promise<void> {
    if (!this.#operations.includes("dump")) return;
    const placeOf = ({ reply }: Attempt) => reply && findValue(reply, key, value);

    const dumps = await this.#repeat(
      this.#nodes,
      (node) => this.#attempt(node, (client, options) => client.dump!({ ...options, prefix: key })),
      { isDone: (dump) => placeOf(dump) !== null || isFinal(dump), graceMs: 0 },
    );
    if (dumps.some((dump) => isObject(dump.value) && dump.value[key] === value)) return;

    const dump =
      dumps.find((one) => placeOf(one) !== null) ?? dumps.find(({ node }) => node === writer)!;
    if (!hasSucceeded(dump) && !isRefused(dump)) return this.#warn("a dump failed", dump);
    const place = placeOf(dump);
    throw new Refusal({
      field: this.#field("dump", "value"),
      problem: `the dump is not an object in which ${key} is ${value}`,
      evidence: dump.lines,
      ...(this.#templates !== null && place?.endsWith("/{key}") === true
        ? { correction: place.slice(0, -"/{key}".length) }
        : { advice: "check the path, or remove dump: kvtest then reads every key" }),
    });
  }

  async #tryCas({ writer, key, value }: Written): Promise<void> {
    if (!this.#operations.includes("cas")) return;
    const cas = (from: number, to: number) => () =>
      this.#attempt(writer, (client, options) => client.cas!(key, from, to, options));
    const right = (await this.#repeat([null], cas(value, CAS_VALUE), { isDone: hasSucceeded }))[0]!;
    const isNotDone = ({ reply }: Attempt): boolean =>
      reply !== null && matches(this.#rules("cas").notDone ?? [], reply, key);

    // A busy store and a wrong request look the same, unless the definition lists the busy reply.
    if (isRefused(right) && !isNotDone(right) && !isConflict(right)) {
      const problem = "a compare-and-set with the current value was refused";
      const advice = this.#advise(
        'if this reply means "try again", list it in notDone of cas. Otherwise check the request; {from} needs quotes if {value} has them',
        'check the comparison; if the store meant "try again", throw DefiniteError("conflict")',
      );
      throw new Refusal({ field: this.#field("cas"), problem, evidence: right.lines, advice });
    }
    if (!hasSucceeded(right)) return this.#warn("a compare-and-set failed", right);

    const replaced = { writer, key, value: CAS_VALUE };
    if (right.reply?.code === "" && this.#templates !== null) {
      const read = await this.#retry(() => this.#read(this.#readerFor(writer), replaced), shows);
      if (shows(read)) this.#requireOk("cas", [{ ...right, of: replaced }]);
      else if (this.#rules("cas").ok === undefined) {
        const problem = "a compare-and-set with the current value had no effect";
        throw new Refusal({
          field: this.#field("cas"),
          problem,
          evidence: [...right.lines, ...read.lines],
          advice: "check the request",
        });
      }
    }

    await this.#tryAtFollowers(
      "cas",
      { ...right, of: { writer, key, value } },
      (of) => (client, options) => client.cas!(of.key, of.value, CAS_VALUE, options),
    );

    const wrong = await this.#retry(
      cas(WRONG_VALUE, FIRST_VALUE),
      (one) => hasSucceeded(one) || isMismatch(one.error),
    );
    const { reply } = wrong;
    if (isMismatch(wrong.error) || isNotDone(wrong)) return;
    if (isConflict(wrong)) {
      return this.#warn(
        'refusals are not checked, because the client does not report "mismatch"',
        wrong,
      );
    }

    // A bare "error" may also follow a write that has timed out.
    const isClear =
      this.#templates !== null &&
      !hasSucceeded(wrong) &&
      reply?.code !== undefined &&
      (isOk({}, reply, key) || /mismatch|not match/i.test(reply.text));
    if (!hasSucceeded(wrong) && !isRefused(wrong) && !isClear) {
      return this.#warn("a compare-and-set failed", wrong);
    }
    const pattern = isClear
      ? describeReply(reply, key, [CAS_VALUE, WRONG_VALUE, FIRST_VALUE])
      : null;
    throw new Refusal({
      field: this.#field("cas", "mismatch"),
      problem: "the reply to a compare-and-set with another value does not count as a mismatch",
      evidence: wrong.lines,
      ...(pattern === null
        ? {
            advice: this.#advise(
              "list what only this reply has, such as 409 or { /swapped: false }",
              'throw DefiniteError("mismatch")',
            ),
          }
        : { correction: [pattern] }),
    });
  }

  #readerFor(writer: string): string {
    return this.#result.readers.includes(writer) ? writer : this.#result.readers[0]!;
  }

  /** Deletes the key, and resolves with the read that follows. */
  async #tryDelete(written: Written, reader: string): Promise<readonly Keyed[]> {
    if (!this.#operations.includes("delete")) return [];
    const { writer, key } = written;
    const remove = () => this.#attempt(writer, (client, options) => client.delete!(key, options));
    const done = await this.#retry(remove, (one) => hasSucceeded(one) || isRefused(one));
    if (!hasSucceeded(done) && !isRefused(done)) this.#warn("a delete failed", done);

    const read = await this.#retry(() => this.#read(reader, written), isAbsent);
    const evidence = [...done.lines, ...read.lines];
    const isOld = typeof read.value === "number" && read.value >= FIRST_VALUE;

    if ((isRefused(done) || isFinal(done)) && !(isMismatch(done.error) && isAbsent(read))) {
      const advice = "compare the request with one that works";
      throw new Refusal({
        field: this.#field("delete"),
        problem: "the store refuses the delete",
        evidence,
        advice,
      });
    }
    if (!isOld && !isAbsent(read) && (hasSucceeded(read) || isRefused(read))) {
      const problem = "the reply for a deleted key does not count as absent";
      throw new Refusal({
        field: this.#field("read", "absent"),
        problem,
        evidence,
        advice: this.#advise("list what only it has", RETURN_NULL),
      });
    }

    if (done.reply?.code === "" && this.#templates !== null) {
      await this.#checkDeleteReplies({ ...done, of: written }, isAbsent(read), remove);
    }
    if (hasSucceeded(done) && isAbsent(read)) {
      await this.#tryAtFollowers(
        "delete",
        { ...done, of: written },
        (of) => (client, options) => client.delete!(of.key, options),
      );
    }

    if (!isAbsent(read)) this.#warn("a delete has not shown yet", { ...read, lines: evidence });
    else if (this.#operations.includes("dump")) await this.#checkDumpAfterDelete(key, reader);
    return [read];
  }

  async #checkDumpAfterDelete(key: string, reader: string): Promise<void> {
    const list: Operate = async (client, options) =>
      (await client.dump!({ ...options, prefix: key }))[key] ?? null;
    const dump = await this.#retry(() => this.#attempt(reader, list), isAbsent);
    if (hasSucceeded(dump) && !isAbsent(dump) && typeof dump.value !== "number") {
      throw new Refusal({
        field: this.#field("dump"),
        problem: `the dump still has ${key}, which was deleted`,
        evidence: dump.lines,
        advice: "remove dump or delete",
      });
    }
  }

  /**
   * Outside of HTTP, `ok` must list the reply to a delete, and `absent` the reply to a delete that
   * finds nothing.
   */
  async #checkDeleteReplies(
    done: Keyed,
    hasWorked: boolean,
    remove: () => Promise<Attempt>,
  ): Promise<void> {
    const { ok, absent } = this.#rules("delete");
    if (!hasWorked && ok === undefined) {
      const advice = "check the request; if it is right, list its reply in ok";
      throw new Refusal({
        field: this.#field("delete"),
        problem: "the delete had no effect",
        evidence: done.lines,
        advice,
      });
    }
    if (hasWorked) this.#requireOk("delete", [done]);

    const { reply, error, lines } = await remove();
    if (error === null || isMismatch(error) || reply === null || absent !== undefined) return;
    const pattern =
      isOk({}, reply, done.of.key) || NOT_FOUND.test(reply.text)
        ? describeReply(reply, done.of.key)
        : null;
    const problem = "the reply to a delete that finds nothing is not listed";
    if (pattern !== null) {
      throw new Refusal({
        field: this.#field("delete", "absent"),
        problem,
        evidence: lines,
        correction: [pattern],
      });
    }
  }

  #warn(what: string, { lines }: Attempt): void {
    const { warnings } = this.#result;
    const start = `preflight: ${what}: `;
    if (!warnings.some((one) => one.startsWith(start))) warnings.push(start + lines.join("; "));
  }

  #write({ writer, key, value }: Written, definition?: DatabaseDefinition): Promise<Attempt> {
    return this.#attempt(
      writer,
      (client, options) => client.write(key, value, options),
      definition,
    );
  }

  async #read(node: string, of: Written): Promise<Keyed> {
    const operate: Operate = async (client, options) =>
      requireJson(await client.read(of.key, options));
    return { ...(await this.#attempt(node, operate)), of };
  }

  /** Performs one operation with a new client, and records what was sent and received. */
  async #attempt(
    node: string,
    operate: Operate,
    definition = this.#options.definition,
  ): Promise<Attempt> {
    const { endpoints, findEndpoint, signal, cwd, boundary } = this.#options;
    const exchanges: Exchange[] = [];
    const run = hasOwnClient(definition) ? runOwnCode : runForeignCode;
    const stop = new AbortController();
    const options = {
      signal: stop.signal,
      onExchange: (one: Exchange) => void exchanges.push(one),
    };

    let startMs = this.#time.nowMs();
    let close = (): void => undefined;
    let cancelTimeout = (): void => undefined;
    const outcome = await new Promise<Json | void>((resolve, reject) => {
      // A client need not listen to its signal.
      const giveUp = (): void => {
        stop.abort();
        setImmediate(reject, new Error("timeout"));
      };
      // The listener is on a derived signal, because the shared one would warn about its many
      // listeners.
      AbortSignal.any([signal]).addEventListener("abort", giveUp, { signal: stop.signal });
      run(reject, async () => {
        const client = createDatabaseClient(definition, node, {
          endpoints,
          cwd,
          boundary,
          findEndpoint,
        });
        close = () => run(reject, () => client.close?.());
        if (client.connect !== undefined) await awaitConnected(client.connect(), this.#time);
        startMs = this.#time.nowMs();
        cancelTimeout = this.#time.after(Math.min(REQUEST_TIMEOUT_MS, this.#waitMs), giveUp);
        const recording =
          this.#templates === null ? recordCalls(client, node, options.onExchange) : client;
        // The cast is safe, because only operations that the client has are tried.
        return operate(recording as Parameters<Operate>[0], options);
      }).then(resolve, reject);
    }).then(
      (value) => ({ value: value ?? null, error: null }),
      (error: unknown) => ({ value: undefined, error }),
    );

    cancelTimeout();
    try {
      close();
    } catch {
      // The run reports a client that cannot be closed.
    }
    stop.abort();
    signal.throwIfAborted();

    const { error: thrown } = outcome;
    if (thrown === null) {
      this.#result.slowestMs = Math.max(this.#result.slowestMs, this.#time.nowMs() - startMs);
    }
    const lines =
      exchanges.length > 0
        ? exchanges.slice(-2).flatMap(formatExchange)
        : [`${node}: ${shorten(errorMessage(thrown))}`];
    // Once the requests have worked, an error that has a correction is only a failed operation. A
    // large value can cause one.
    if (
      thrown instanceof TemplateError &&
      this.#templates !== null &&
      !(this.#result.hasWorked && thrown.correction !== undefined)
    ) {
      const { field, message: problem, correction } = thrown;
      throw new Refusal({
        field: [this.#templates.name, ...field],
        problem,
        evidence: lines.slice(0, 1),
        correction,
      });
    }

    const last = exchanges.at(-1)?.reply ?? null;
    try {
      return { node, ...outcome, reply: last && parseReply(last), lines };
    } catch (error) {
      return { node, ...outcome, reply: null, lines: [...lines, shorten(errorMessage(error))] };
    }
  }

  async #retry<Result>(
    attempt: () => Promise<Result>,
    isDone: (attempt: Result) => boolean,
  ): Promise<Result> {
    const [last] = await this.#repeat([null], attempt, { isDone, waitMs: GRACE_MS });
    return last!;
  }

  /**
   * Repeats the attempt of each item until it is done. Gives up after `waitMs`, or `graceMs` after
   * the latest attempts were enough. Resolves with the latest attempts.
   */
  async #repeat<Item, Result>(
    items: readonly Item[],
    attempt: (item: Item) => Promise<Result>,
    limits: RepeatLimits<Result>,
  ): Promise<readonly Result[]> {
    const {
      isDone,
      isEnough = (all) => all.some(isDone),
      waitMs = this.#waitMs,
      graceMs = GRACE_MS,
    } = limits;

    const deadlineMs = this.#time.nowMs() + waitMs;
    let enoughMs: number | null = null;
    let results: readonly Result[] = await Promise.all(items.map(attempt));
    let pauseMs = RETRY.firstMs;
    for (;;) {
      enoughMs = isEnough(results) ? (enoughMs ?? this.#time.nowMs()) : null;
      const endMs = enoughMs === null ? deadlineMs : enoughMs + graceMs;
      if (results.every(isDone) || this.#time.nowMs() >= endMs) return results;

      await sleep(pauseMs, this.#time);
      pauseMs = Math.min(RETRY.factor * pauseMs, RETRY.longestMs);
      results = await Promise.all(
        results.map(async (result, i) => (isDone(result) ? result : attempt(items[i]!))),
      );
    }
  }
}

/**
 * Reports each call of a `client` as a request, and its result as the reply, so that it is judged
 * as templates are.
 */
function recordCalls(
  client: DatabaseClient,
  node: string,
  record: (exchange: Exchange) => void,
): DatabaseClient {
  const call = async (method: string, args: readonly unknown[]): Promise<unknown> => {
    const body = args
      .slice(0, -1)
      .map((one) => JSON.stringify(one))
      .join(" ");
    const sent = { node, request: { method, path: "", headers: {}, body }, tookMs: 0 };
    try {
      const result: unknown = await Reflect.apply(
        Reflect.get(client, method) as () => unknown,
        client,
        args,
      );
      record({
        ...sent,
        reply: { status: 200, code: "", text: JSON.stringify(result) ?? "undefined", isJson: true },
      });
      return result;
    } catch (error) {
      const text = errorMessage(error);
      const code = error instanceof DefiniteError ? error.error : "error";
      record({
        ...sent,
        error: text,
        reply: code === "unreachable" ? null : { status: code === "error" ? 500 : 400, code, text },
      });
      throw error;
    }
  };

  const get =
    (_: object, method: string) =>
    (...args: readonly unknown[]) =>
      call(method, args);
  return new Proxy({}, { get });
}

/**
 * Finds the writers whose value no other node has, although some answer. A writer that gets no
 * values from the others either is left out, unless all are like that: it is cut off, which the
 * run must judge.
 */
function findSilentWriters(reads: readonly Keyed[]): readonly string[] {
  const remote = reads.filter((read) => isRemote(read) && hasSucceeded(read));
  const arrived = remote.filter(shows);
  const writers = [...new Set(remote.map(({ of }) => of.writer))];
  if (arrived.length === 0) return writers;
  return writers.filter(
    (writer) =>
      arrived.some(({ node }) => node === writer) &&
      !arrived.some(({ of }) => of.writer === writer),
  );
}
