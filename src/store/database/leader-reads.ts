/**
 * With `clientNodes: leader`, decides which answers to reads count: those of a node that took itself for the
 * leader both before and after its answer. A deposed leader does, and a follower that is elected a moment
 * later does not.
 *
 * Where followers refuse reads, the answer itself says that. Otherwise kvtest asks the node, with the
 * `leader` request of the definition or else with a write.
 */

import type { ErrorName } from "../../../checker/history/outcome.js";
import { findForm } from "../../../checker/run/log-form.js";
import type { AbsentNodes } from "../../../nemesis/absent-nodes.js";
import { type Client, type Completion, overrideClient } from "../../core/client.js";
import type { Invocation } from "../../core/workload/generator.js";
import type { DatabaseDefinition } from "./definition.js";
import { CUT_OFF_FOLLOWER, FOLLOWER } from "./follower-replies.js";
import { ReplyForms } from "./reply-forms.js";

export interface LeaderOptions {
  readonly definition: DatabaseDefinition;
  readonly nodes: readonly string[];
  /** The nodes that accepted writes in the smoke test, if there was one. */
  readonly writers: readonly string[];
  /** Writes at a node, without following a redirect. */
  readonly write: (node: string) => Promise<Completion>;
  /** The leader that the definition reports. */
  readonly findLeader: () => Promise<string | null>;
  /** Sends the `leader` request to a node, if the definition has one. Resolves with null if no answer comes. */
  readonly claimsLead?: (node: string) => Promise<boolean | null>;
  /** What the followers were seen to reply to writes. Default: nothing. */
  readonly forms?: ReplyForms;
  readonly warn: (text: string) => void;
}

/**
 * What a node says about itself.
 *
 * - leads: it does, and has just shown it.
 * - persists: it cannot show that, but does not answer as a follower would.
 * - follows: it does not lead.
 * - silent: nothing is known.
 */
type Role = "leads" | "persists" | "follows" | "silent";

interface Outage extends AbsentNodes {
  isOver: boolean;
}

/** A time in which a node was seen to lead, and nothing has said otherwise. */
interface Term {
  /** Its latest crash before that. A further one ends the term. */
  readonly crash: Outage | undefined;
  /** The number of outages so far, when it last showed that it leads. */
  outages: number;
  /** Whether another node has shown that since. */
  isDeposed: boolean;
}

/** A leader that is cut off has these errors too. */
const UNDECIDED: readonly string[] = [
  "timeout",
  "no-quorum",
  "partial",
  "conflict",
] satisfies ErrorName[];
const DISCONNECTED: readonly string[] = ["unreachable", "reset"] satisfies ErrorName[];

export class LeaderReads {
  readonly #options: LeaderOptions;
  readonly #forms: ReplyForms;
  /** Followers that forward writes accept them too, so only the definition can name the leader. */
  readonly #isReported: boolean;
  readonly #outages: Outage[] = [];
  readonly #terms = new Map<string, Term>();
  readonly #hasLed = new Set<string>();
  /** For each node, the outage that has cut it off while it led. */
  readonly #cutWhileLeading = new Map<string, Outage>();
  #followersAnswer: boolean;

  constructor(options: LeaderOptions) {
    const { definition, nodes, writers, forms = new ReplyForms(), claimsLead } = options;
    const allAccept = nodes.length > 1 && writers.length === nodes.length;
    const { leader } = definition;
    this.#options = options;
    this.#forms = forms;
    this.#isReported = typeof leader === "string" || (typeof leader === "function" && allAccept);
    this.#followersAnswer = this.#isReported || claimsLead !== undefined || forms.hasAny(FOLLOWER);
    if (allAccept && leader === undefined) void this.#warnIfAllLead();
  }

  async #warnIfAllLead(): Promise<void> {
    const { nodes, write, warn } = this.#options;
    if ((await Promise.all(nodes.map(write))).every(({ type }) => type === "ok")) {
      warn(
        "every node accepts writes, so all get the reads of the leader; `leader` in the definition names it",
      );
    }
  }

  /** Returns the function to call before the outage ends. */
  noteOutage(absent: AbsentNodes): () => void {
    const outage = { ...absent, isOver: false };
    this.#outages.push(outage);
    for (const node of absent.how === "cut off" ? absent.nodes : []) {
      if (this.#findTerm(node) !== undefined) this.#cutWhileLeading.set(node, outage);
    }
    return () => void (outage.isOver = true);
  }

  /** Whether a node that has just answered a read should get those of the clients. */
  async leads(node: string): Promise<boolean> {
    if (this.#hasLed.has(node) && !this.#followersAnswer) return true;
    const role = await this.#ask(node);
    return role === "leads" || role === "persists";
  }

  /** Fails the reads that a node has not answered as a leader. */
  keepReads(client: Client, isRead: (op: Invocation) => boolean): Client {
    const read = async (
      op: Invocation,
      index: number | undefined,
      mayRepeat: boolean,
    ): Promise<Completion> => {
      const node = client.nodeFor(op);
      const term = this.#findTerm(node);
      const wasDeposed = term?.isDeposed === true;
      const done = await client.invoke(op, index);
      if (done.type !== "ok" || (this.#hasLed.has(node) && !this.#followersAnswer)) return done;
      // A follower has passed the read on to the node that it takes for the leader.
      if (done.redirectedTo !== undefined) return done;

      const role = await this.#ask(node);
      const isSameTerm = term !== undefined && term === this.#terms.get(node);
      if (role === "persists" && isSameTerm) return done;
      if (role === "leads") {
        // It may have followed another node meanwhile, unless it cannot have been elected again.
        const hasLedAllAlong = isSameTerm && (!wasDeposed || this.#isCutOff(node));
        if (hasLedAllAlong || !this.#followersAnswer) return done;
        if (mayRepeat) return read(op, index, false);
      }
      return { type: "fail", value: op.value, node, ...this.#excuse(node) };
    };

    return overrideClient(client, {
      invoke: (op, index) => (isRead(op) ? read(op, index, true) : client.invoke(op, index)),
    });
  }

  /** A leader that is cut off may refuse a write in just the words of a follower. */
  #excuse(node: string): Pick<Completion, "error" | "excuse"> {
    const mayBeDeposed = this.#cutWhileLeading.get(node)?.isOver === false;
    return mayBeDeposed && this.#options.claimsLead === undefined
      ? {
          error: "not-leader: it answered while it was cut off, and may still have led",
          excuse: "unknown-leader",
        }
      : { error: "not-leader: it answered, but was not seen to lead", excuse: "follower-read" };
  }

  /** Asks the node, and notes what it says. */
  async #ask(node: string): Promise<Role> {
    const crash = this.#findLatest(node, "down", "restarting");
    const mayCrashAgain = crash?.how === "restarting" && !crash.isOver;
    const role = await this.#findRole(node);

    if (role === "follows") this.#terms.delete(node);
    if (role !== "leads") return role;

    this.#hasLed.add(node);
    for (const other of this.#terms.values()) other.isDeposed = true;
    const term = this.#findTerm(node) ?? { crash };
    const renewed = Object.assign(term, { outages: this.#outages.length, isDeposed: false });
    if (!mayCrashAgain) this.#terms.set(node, renewed);
    return role;
  }

  async #findRole(node: string): Promise<Role> {
    const { claimsLead, findLeader, write } = this.#options;
    if (claimsLead !== undefined) {
      const claim = await claimsLead(node);
      if (claim === null) return "silent";
      return claim ? "leads" : "follows";
    }
    if (!this.#isReported) return this.#tryWrite(node);

    if ((await findLeader().catch(() => null)) === node) return "leads";
    // A leader that was cut off, and still acknowledges writes, does not forward them.
    if (!this.#isCutOff(node) || !this.#terms.has(node)) return "follows";
    return (await write(node)).type === "ok" && this.#isCutOff(node) ? "persists" : "silent";
  }

  async #tryWrite(node: string): Promise<Role> {
    const pause = this.#findLatest(node, "paused");
    const beganPaused = pause?.isOver === false;
    const { type, error = "" } = await this.#options.write(node);
    const name = error.split(":")[0]!;
    if (type === "ok" || name === "unsupported") return "leads";
    if (DISCONNECTED.includes(name)) {
      this.#terms.delete(node);
      return "silent";
    }

    // A follower would have refused the write, unless it was paused.
    const term = this.#findTerm(node);
    if (beganPaused || this.#findLatest(node, "paused") !== pause) return "silent";

    const form = findForm(error);
    const isOfFollower = [FOLLOWER, CUT_OFF_FOLLOWER].some((kind) => this.#forms.has(kind, form));
    if (!isOfFollower && UNDECIDED.includes(name)) {
      return term === undefined ? "silent" : "persists";
    }

    // Any other error says that it leads only if it is known what a follower says that is cut off.
    const hasControl = this.#forms.hasAny(CUT_OFF_FOLLOWER);
    const canPersist = term !== undefined && hasControl && name !== "not-leader";
    if (!isOfFollower && canPersist) return this.#wasCutOff(node, term) ? "persists" : "silent";

    this.#followersAnswer = true;
    return "follows";
  }

  #findTerm(node: string): Term | undefined {
    const term = this.#terms.get(node);
    return term?.crash === this.#findLatest(node, "down", "restarting") ? term : undefined;
  }

  #findLatest(node: string, ...hows: readonly Outage["how"][]): Outage | undefined {
    return this.#outages.findLast(({ how, nodes }) => hows.includes(how) && nodes.includes(node));
  }

  #isCutOff(node: string): boolean {
    return this.#outages.some(
      ({ isOver, how, nodes }) => !isOver && how === "cut off" && nodes.includes(node),
    );
  }

  /** Whether the node is cut off, or has been since it last showed that it leads. */
  #wasCutOff(node: string, { outages }: Term): boolean {
    const latest = this.#findLatest(node, "cut off");
    return (
      this.#isCutOff(node) || (latest !== undefined && this.#outages.indexOf(latest) >= outages)
    );
  }
}
