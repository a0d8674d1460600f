/** A client of a Maelstrom test: sends one request at a time and classifies its outcome. */

import { type JsonObject } from "../../../checker/base/json.js";
import type { Json } from "../../../checker/history/event.js";
import type { Client, Completion } from "../../core/client.js";
import type { Invocation } from "../../core/workload/generator.js";
import { type Body, createMessage, ERROR_CODES, type Message } from "./message.js";
import type { SimulatedNetwork } from "./network.js";
import { findReplyProblem, formatExample, type ReplyShape } from "./reply.js";

/**
 * Sends a request to the client's node and returns the body of the reply. Rejects with
 * `RequestError`.
 */
export type SendRequest = (request: Body, expected: ReplyShape) => Promise<JsonObject>;

/** Reports an accepted reply that differs from the protocol. */
type Warn = (what: string) => void;

/** Executes an operation through requests. The result is the value of its completion. */
export type ExecuteOperation = (op: Invocation, request: SendRequest, warn: Warn) => Promise<Json>;

export class RequestError extends Error {
  /** A name of `ERROR_CODES`, or unreachable, timeout, reset, closed, malformed-reply. */
  readonly code: string;
  /** Whether the request certainly had no effect. */
  readonly definite: boolean;

  constructor(code: string, definite: boolean, message: string) {
    super(message);
    this.name = "RequestError";
    this.code = code;
    this.definite = definite;
  }
}

export interface MalformedReply {
  readonly request: string;
  readonly reply: string;
  readonly problem: string;
  /** An example of the expected body. */
  readonly expected: string;
}

export interface MaelstromClientOptions {
  readonly network: SimulatedNetwork;
  /** The number in the client's name: c0, c1, ... */
  readonly number: number;
  readonly node: string;
  readonly isNodeUp: () => boolean;
  readonly timeoutMs: number;
  readonly execute: ExecuteOperation;
  /** Whether an operation has no effect, so that it counts as failed when there is no reply. */
  readonly isRead: (op: Invocation) => boolean;
  readonly onMalformedReply: (reply: MalformedReply) => void;
  readonly onWarning: Warn;
}

interface PendingRequest {
  readonly id: number;
  readonly text: string;
  readonly expected: ReplyShape;
  readonly resolve: (body: JsonObject) => void;
  readonly reject: (error: RequestError) => void;
  readonly timer: NodeJS.Timeout;
}

export class MaelstromClient implements Client {
  readonly #name: string;
  readonly #options: MaelstromClientOptions;
  readonly #endpoint = {
    kind: "client" as const,
    connection: 0,
    receive: (message: Message): void => this.#receive(message),
  };
  #lastId = 0;
  #pending: PendingRequest | null = null;

  constructor(options: MaelstromClientOptions) {
    this.#options = options;
    this.#name = `c${options.number}`;
    options.network.attach(this.#name, this.#endpoint);
  }

  nodeFor(): string {
    return this.#options.node;
  }

  async invoke(op: Invocation, operation = -1): Promise<Completion> {
    const { node, execute, isRead, onWarning } = this.#options;
    this.#endpoint.connection = operation + 1;
    try {
      return { type: "ok", value: await execute(op, this.request, onWarning), node };
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      const type = error.definite || isRead(op) ? "fail" : "info";
      return { type, value: op.value, node, error: `${error.code}: ${error.message}` };
    }
  }

  readonly request: SendRequest = (body, expected) => {
    const { network, node, isNodeUp, timeoutMs } = this.#options;
    const id = ++this.#lastId;
    const message = createMessage(this.#name, node, { ...body, msg_id: id });
    return new Promise((resolve, reject) => {
      if (!isNodeUp()) {
        reject(new RequestError("unreachable", true, `${node} is down`));
        return;
      }
      const timer = setTimeout(
        () => this.#fail("timeout", `no reply within ${timeoutMs} ms`),
        timeoutMs,
      );
      this.#pending = { id, text: message.text, expected, resolve, reject, timer };
      network.send(message);
    });
  };

  /** Fails the pending request if it was sent to this node, which has died and will not reply. */
  nodeDied(node: string): void {
    if (node === this.#options.node) this.#fail("reset", `${node} died before it replied`);
  }

  close(): void {
    this.#options.network.detach(this.#name);
    this.#fail("closed", "the test ended before the reply");
  }

  #fail(code: string, message: string): void {
    this.#takePending()?.reject(new RequestError(code, false, message));
  }

  #takePending(): PendingRequest | null {
    const pending = this.#pending;
    this.#pending = null;
    if (pending !== null) clearTimeout(pending.timer);
    return pending;
  }

  #receive({ body, text }: Message): void {
    const pending = this.#pending;
    if (pending === null || !mayAnswer(body, pending)) return;

    const { in_reply_to: inReplyTo, type } = body;
    const { id, expected } = pending;
    if (inReplyTo === id && type === "error") {
      this.#takePending()?.reject(parseError(body));
      return;
    }

    const problem =
      inReplyTo === id
        ? findReplyProblem(body, expected)
        : `its "in_reply_to" is ${JSON.stringify(inReplyTo ?? null)}, not ${id}`;
    if (problem === null) {
      this.#warnAboutUnknownFields(body, expected);
      this.#takePending()?.resolve(body);
      return;
    }

    this.#takePending()?.reject(new RequestError("malformed-reply", false, problem));
    this.#options.onMalformedReply({
      request: pending.text,
      reply: text,
      problem,
      expected: formatExample(expected, id),
    });
  }

  #warnAboutUnknownFields(body: JsonObject, { type, fields }: ReplyShape): void {
    const unknown = Object.keys(body).filter(
      (name) => !ENVELOPE_FIELDS.has(name) && !(name in fields),
    );
    if (unknown.length === 0) return;
    this.#options.onWarning(
      `sends ${type} with extra fields, which Maelstrom rejects: ${unknown.join(", ")}`,
    );
  }
}

const ENVELOPE_FIELDS = new Set(["type", "msg_id", "in_reply_to"]);

/**
 * Whether a message may be meant as the reply to the pending request, even if it is malformed.
 * False for late replies to earlier requests, and for messages that are no reply at all.
 */
const mayAnswer = (
  { in_reply_to: inReplyTo, type }: JsonObject,
  { id, expected }: PendingRequest,
): boolean =>
  typeof inReplyTo === "number" ? inReplyTo >= id : type === expected.type || type === "error";

function parseError({ code, text }: JsonObject): RequestError {
  const number = JSON.stringify(code ?? null);
  const known = ERROR_CODES[number] ?? { name: `error-${number}`, definite: false };
  return new RequestError(known.name, known.definite, typeof text === "string" ? text : "");
}
