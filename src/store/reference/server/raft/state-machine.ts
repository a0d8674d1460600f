/**
 * The replicated state machine: the values, and the last reply to each client.
 *
 * Every replica applies the same commands in the same order, so the result must not depend on
 * anything else. A client that got no reply repeats its request with the same sequence number,
 * possibly at another leader, although the first request may already be in the log. The session
 * identifies the duplicate: it changes nothing and gets the reply to the first request (Ongaro
 * 2014, "Consensus: Bridging Theory and Practice", 6.3).
 */

import { isArray, isObject, sameJson } from "../../../../../checker/base/json.js";
import { runMicroOps } from "../../../../../checker/base/micro-op.js";
import type { Json, MicroOp, Reply, Session } from "../protocol/wire.js";
import type { RaftCommand } from "./message.js";

/**
 * Number of sessions that are remembered. Beyond that, the least recently used session is
 * forgotten.
 */
const SESSIONS_MAX = 4096;

interface LastReply {
  readonly seq: number;
  readonly reply: Reply;
}

export class StateMachine {
  #values = new Map<string, Json>();
  /** The last reply to each client, least recently used first. */
  #sessions = new Map<string, LastReply>();

  get size(): number {
    return this.#values.size;
  }

  keys(): Iterable<string> {
    return this.#values.keys();
  }

  valueOf(key: string): Json {
    return this.#values.get(key) ?? null;
  }

  dump(): Json {
    return Object.fromEntries([...this.#values].map(([key, value]) => [key, [value]]));
  }

  apply(command: RaftCommand): Reply {
    switch (command.op) {
      case "noop":
        return DONE;
      case "voters":
        return { ok: true, value: command.voters };
      case "write":
        this.#values.set(command.key, command.value);
        return DONE;
      case "cas":
        if (!sameJson(this.valueOf(command.key), command.from)) {
          return mismatch(`found ${JSON.stringify(this.valueOf(command.key))}`);
        }
        this.#values.set(command.key, command.to);
        return DONE;
      case "txn":
      default: {
        const { reply, writes } = this.run(command.ops);
        for (const [key, value] of writes) this.#values.set(key, value);
        return reply;
      }
    }
  }

  /** Runs all micro-operations atomically, or none if one of them fails. */
  run(ops: readonly MicroOp[]): {
    readonly reply: Reply;
    readonly writes: ReadonlyMap<string, Json>;
  } {
    const ran = runMicroOps(ops, this);
    if (typeof ran === "string") return { reply: mismatch(ran), writes: new Map() };
    return { reply: { ok: true, value: ran.results }, writes: ran.writes };
  }

  /** The reply to this request if it was already applied; null if it was not. */
  findReply({ client, seq }: Session): Reply | null {
    const last = this.#sessions.get(client);
    if (last === undefined || last.seq < seq) return null;
    if (last.seq === seq) return last.reply;
    const message = `${client} has already sent request ${last.seq}, so request ${seq} is outdated`;
    return { ok: false, error: "bad-request", message };
  }

  remember({ client, seq }: Session, reply: Reply): void {
    this.#sessions.delete(client);
    this.#sessions.set(client, { seq, reply });
    const [longestSilent] = this.#sessions.keys();
    if (this.#sessions.size > SESSIONS_MAX && longestSilent !== undefined) {
      this.#sessions.delete(longestSilent);
    }
  }

  encode(): Json {
    const sessions = [...this.#sessions].map(
      ([client, { seq, reply }]): Json => [client, seq, reply as Json],
    );
    return { values: [...this.#values], sessions };
  }

  /** Restores the result of `encode`. */
  decode(json: Json): void {
    if (!isObject(json)) return;
    const { values, sessions } = json as { readonly values?: Json; readonly sessions?: Json };
    // The input comes from `encode`: via the log, which has checksums, or from a peer that runs the
    // same program.
    this.#values = new Map(isArray(values) ? (values as readonly (readonly [string, Json])[]) : []);
    const replies = isArray(sessions)
      ? (sessions as readonly (readonly [string, number, Reply])[])
      : [];
    this.#sessions = new Map(replies.map(([client, seq, reply]) => [client, { seq, reply }]));
  }
}

const DONE: Reply = { ok: true, value: null };

function mismatch(message: string): Reply {
  return { ok: false, error: "mismatch", message };
}
