/** Sends and repeats the requests with which the smoke test tries a definition before a run. */

import { isArray, type Json, type JsonObject } from "../../../../checker/base/json.js";
import { errorMessage } from "../../../../checker/base/text.js";
import { sleep } from "../../../../nemesis/timeout.js";
import type { Exchange } from "../../../core/client.js";
import { formatExchange, shorten } from "../../../core/exchange-text.js";
import { runForeignCode, runOwnCode } from "../../../core/foreign-code.js";
import { countMissing, logWait } from "../../../core/log.js";
import { resultAt } from "../../../core/workload/txn.js";
import { awaitConnected, requireJson } from "../adapter-client.js";
import {
  createDatabaseClient,
  type DatabaseClient,
  DefiniteError,
  hasOwnClient,
  type OperationOptions,
} from "../definition.js";
import { findEndpoint, listEndpoints } from "../reachable-cluster.js";
import { NO_SIBLINGS, UnreadSiblings } from "../templates/siblings.js";
import { FOLLOWER, parseReply, TemplateError } from "../templates/template.js";
import { TLS_ADVICE, TLS_MISTAKE } from "../tls.js";
import { isAbsent, type Request, type SentRequest, type SentRequests, shows } from "./attempt.js";
import type { Mistake } from "./mistake.js";
import type { Survey } from "./survey.js";

/** How long to wait for the other nodes, after one node has shown that the request is right. */
export const GRACE_MS = 2000;
/** The run judges a slow store, so this limit is much longer than the timeout of a run. */
const REQUEST_TIMEOUT_MS = 10_000;
/** The pause between attempts grows by this factor, from the first to the longest. */
const RETRY = { firstMs: 100, factor: 1.3, longestMs: 500 };

interface RepeatLimits {
  readonly isDone: (attempt: SentRequest) => boolean;
  /** Whether the attempts suffice to start the grace period. Default: any attempt is done. */
  readonly isEnough?: (attempts: SentRequests) => boolean;
  /** How long to repeat the requests. Default: as long as an election may take. */
  readonly waitMs?: number;
  /** The grace period: how long to go on after the attempts were enough. Default: 0. */
  readonly graceMs?: number;
}

/** Ends a probe because its protocol has found a mistake in the template. Retries cannot help. */
export class UnusableTemplate extends Error {
  declare readonly cause: Mistake;
}

/** The error of a request that has timed out. */
export class NoReply extends Error {}

interface SenderOptions {
  /** How long a request may take. Default: much longer than in a run. */
  readonly timeoutMs?: number;
  /** If true, a reply with siblings that the definition does not read is left to the caller. */
  readonly needsReplies?: boolean;
}

/** The methods of a sender reject only with `UnusableTemplate`, or if the survey's signal is aborted. */
export class Sender {
  readonly #survey;
  readonly #definition;
  readonly #options;

  constructor(survey: Survey, definition = survey.definition, options: SenderOptions = {}) {
    this.#options = options;
    this.#survey = survey;
    this.#definition = definition;
  }

  /** Repeats a request until it is done, and resolves with the latest attempt. */
  async retry(request: Request, isDone: RepeatLimits["isDone"], waitMs = GRACE_MS) {
    const [latest] = await this.repeat([request], { isDone, waitMs });
    return latest!;
  }

  /**
   * Repeats each request until it is done. Gives up after `waitMs`, or `graceMs` after the latest
   * attempts were enough. Resolves with the latest attempts. `requests` may hold earlier attempts,
   * which are sent again only if they are not done.
   */
  async repeat(
    requests: readonly (Request | SentRequest)[],
    limits: RepeatLimits,
  ): Promise<SentRequests> {
    const { time } = this.#survey.cluster;
    const {
      isDone,
      isEnough = (latest) => latest.some(isDone),
      waitMs = this.#survey.waitMs,
      graceMs = 0,
    } = limits;
    const { allowedLagMs = Infinity, onMissedWrite } = this.#survey.options;
    const advance = async (request: Request | SentRequest) =>
      "reply" in request && isDone(request) ? request : this.send(request);

    const startMs = time.nowMs();
    const deadlineMs = startMs + waitMs;
    let enoughMs: number | null = null;
    let attempts = await Promise.all(requests.map(advance));
    let pauseMs = RETRY.firstMs;
    for (;;) {
      enoughMs = isEnough(attempts) ? (enoughMs ?? time.nowMs()) : null;
      const endMs = enoughMs === null ? deadlineMs : enoughMs + graceMs;
      const isMissed =
        enoughMs === null && attempts.some((one) => one.f === "read" && isAbsent(one));
      const isOverdue = time.nowMs() - startMs >= Math.min(GRACE_MS, allowedLagMs);
      if (isMissed && isOverdue) onMissedWrite?.(deadlineMs - time.nowMs());
      if (attempts.every(isDone) || time.nowMs() >= endMs) return attempts;

      await sleep(pauseMs, time);
      pauseMs = Math.min(RETRY.factor * pauseMs, RETRY.longestMs);
      attempts = await Promise.all(attempts.map(advance));
    }
  }

  sendAll(requests: readonly Request[]) {
    return Promise.all(requests.map((request) => this.send(request)));
  }

  /** Performs one operation, and records what was sent and received. */
  async send(request: Request): Promise<SentRequest> {
    const survey = this.#survey;
    survey.signal.throwIfAborted();
    const { node } = request;
    const exchanges: Exchange[] = [];
    const { value, error } = await this.#perform(
      request,
      (exchange) => void exchanges.push(exchange),
    );
    survey.signal.throwIfAborted();

    const last = exchanges.at(-1);
    const lines = exchanges.slice(-2).flatMap(formatExchange);
    let reply = null;
    try {
      if (last?.reply) reply = parseReply(last.reply);
    } catch (unparsed) {
      lines.push(shorten(errorMessage(unparsed)));
    }
    if (last === undefined) lines.push(`${node}: ${shorten(errorMessage(error))}`);

    const { node: lastNode = node, headerNames = [] } = last ?? {};
    const attempt = { ...request, value, error, reply, headerNames, lastNode, lines };
    if (shows(attempt)) survey.workedAtMs ??= survey.cluster.time.nowMs();
    const hasFailed = value === undefined || FOLLOWER.test(reply?.text ?? "");
    if (hasFailed && survey.hasWorked) survey.failures.add(lines.at(-1)!);
    survey.endAfterCrash();
    // Once the requests have worked, an error that has a correction is only a failed operation. A
    // large value can cause such an error.
    if (error instanceof TemplateError && !(survey.hasWorked && error.correction !== undefined)) {
      const { message: problem, correction } = error;
      const field = [survey.templates!.name, ...error.field];
      const cause = { field, problem, correction, evidence: lines.slice(0, 1) };
      throw new UnusableTemplate(problem, { cause });
    }

    if (error instanceof UnreadSiblings && this.#options.needsReplies !== true) {
      const problem = "a read returned several versions, and the definition does not read them all";
      const advice =
        error.place === null
          ? 'say where the reply has them, as in "/values/*"; if it is an error, list it in notDone'
          : `if those are no versions of the key, use siblings: ${NO_SIBLINGS}`;
      const field = [survey.templates!.name, "read", "siblings"];
      const correction = error.place ?? undefined;
      throw new UnusableTemplate(problem, {
        cause: { field, problem, evidence: lines, correction, advice },
      });
    }

    const isFirstContact = !survey.hasWorked && survey.clientNodes.includes(node);
    if (isFirstContact && this.#definition.tls && TLS_MISTAKE.test(last?.error ?? "")) {
      const problem = `no encrypted connection to ${node}`;
      const cause = { field: ["tls"], problem, evidence: lines, advice: TLS_ADVICE };
      throw new UnusableTemplate(problem, { cause });
    }
    return attempt;
  }

  /** Opens a new client, lets it perform the operation within the timeout, and closes it. */
  async #perform(request: Request, onExchange: (exchange: Exchange) => void) {
    const survey = this.#survey;
    const definition = this.#definition;
    const { cluster, options } = survey;
    const { time } = cluster;
    const run = hasOwnClient(definition) ? runOwnCode : runForeignCode;
    const { timeoutMs = Math.min(REQUEST_TIMEOUT_MS, survey.waitMs) } = this.#options;
    const stop = new AbortController();
    let close = (): void => undefined;
    let cancelTimeout = (): void => undefined;
    const cancelWatch = time.after(GRACE_MS, () => survey.onSlowRequest?.());
    const endWait = logWait(
      { time, observer: options.observer },
      {
        what: `${request.node} to answer a ${request.f} of the smoke test`,
        describe: () => countMissing(1, [request.node]),
        timeoutMs: () => timeoutMs,
      },
    );

    try {
      let startMs = 0;
      const value = await new Promise<Json | undefined>((resolve, reject) => {
        // A client may ignore its signal, so the promise is rejected here too.
        const giveUp = (): void => {
          stop.abort();
          setImmediate(reject);
        };
        // The listener is on a derived signal, because the shared one would warn about its many
        // listeners.
        const { signal } = stop;
        AbortSignal.any([survey.signal]).addEventListener("abort", giveUp, { signal });

        run(reject, async () => {
          const client = createDatabaseClient(definition, request.node, {
            endpoints: listEndpoints(cluster),
            cwd: options.cwd,
            boundary: cluster.boundary,
            pools: cluster.pools,
            forms: survey.forms,
            findEndpoint: (url) => findEndpoint(cluster, definition, url),
          });
          close = () => run(reject, () => client.close?.());
          if (client.connect !== undefined) await awaitConnected(client.connect(), time);

          startMs = time.nowMs();
          cancelTimeout = time.after(timeoutMs, giveUp);
          const call = survey.templates === null ? callAndRecord : callMethod;
          return findValueOfKey(request, await call(client, request, { signal, onExchange }));
        }).then(resolve, reject);
      });
      survey.slowestMs = Math.max(survey.slowestMs, time.nowMs() - startMs);
      return { value: value ?? null, error: null };
    } catch (error) {
      // A protocol may know why no reply was complete.
      const hasTimedOut = stop.signal.aborted && !(error instanceof TemplateError);
      const timeout = `no reply within ${timeoutMs / 1000} s`;
      return { value: undefined, error: hasTimedOut ? new NoReply(timeout) : error };
    } finally {
      cancelTimeout();
      cancelWatch();
      endWait("finished");
      try {
        close();
      } catch {
        // The run reports a client that cannot be closed.
      }
      stop.abort();
    }
  }
}

function listOperands({ f, of: { key, value }, to = value, steps }: Request): readonly Json[] {
  return {
    read: [key],
    write: [key, value],
    cas: [key, value, to],
    delete: [key],
    dump: [],
    transact: [steps ?? [["r", key, null]]],
    readList: [[["r", key, null]]],
    append: [[["append", key, value]]],
  }[f];
}

/** The probes send only requests for which the client has a method. */
function callMethod(client: DatabaseClient, request: Request, options: OperationOptions) {
  const { f, of } = request;
  const args = [...listOperands(request), { ...options, ...(f === "dump" && { prefix: of.key }) }];
  const method = f === "append" || f === "readList" ? "transact" : f;
  return Reflect.apply(Reflect.get(client, method)!, client, args) as Promise<Json | undefined>;
}

/** Reports the call of a `client` as a request and a reply, so that the same rules apply to it. */
const callAndRecord: typeof callMethod = async (client, request, options) => {
  const { f: method, node } = request;
  const operands = listOperands(request).map((operand) => JSON.stringify(operand));
  const sent = {
    node,
    request: { method, path: "", headers: {}, body: operands.join(" ") },
    tookMs: 0,
  };

  try {
    const result = await callMethod(client, request, options);
    const text = JSON.stringify(result) ?? "undefined";
    options.onExchange!({ ...sent, reply: { status: 200, code: "", text, isJson: true } });
    return result;
  } catch (error) {
    const text = errorMessage(error);
    const code = error instanceof DefiniteError ? error.error : "error";
    const reply = { status: code === "error" ? 500 : 400, code, text };
    options.onExchange!({ ...sent, error: text, reply: code === "unreachable" ? null : reply });
    throw error;
  }
};

/** Takes from the result of a method what it says about the key. An invalid result throws. */
function findValueOfKey({ f, of, listsKeys, steps }: Request, result: Json | undefined) {
  if (steps !== undefined) return steps.map((_, i) => resultAt(result as readonly Json[], i));
  if (f === "read") return requireJson(result);
  if (listsKeys) return Object.keys(result as JsonObject);
  if (f === "dump") return (result as JsonObject)[of.key];
  const [step = null] = f === "transact" || f === "readList" ? (result as readonly Json[]) : [];
  return isArray(step) ? step[2] : null;
}
