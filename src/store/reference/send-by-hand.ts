/**
 * Sends a request of the shell to a node of the reference store. Unlike a client of a test, it looks for no
 * leader, and returns the contexts and versions that a person wants to see.
 */

import { isArray } from "../../../checker/base/json.js";
import { completionTypeOf } from "../../../checker/history/outcome.js";
import type { HoldReply, HoldRequest } from "../../core/hold.js";
import type { Dial, RequestResult } from "./connection.js";
import type { Request } from "./server/protocol/wire.js";

export async function sendByHand(dial: Dial, request: HoldRequest): Promise<HoldReply> {
  const { node, f, timeoutMs } = request;
  const answer = await exchange(dial, request);
  if (answer.ok === true) {
    const { value, siblings, context, versions } = answer;
    return { type: "ok", node, value, siblings, context, versions };
  }

  const type = completionTypeOf(answer.error, f);
  const error = `${answer.error}: ${answer.message}`;
  let explanation = error;
  if (answer.error === "mismatch") explanation = `no: ${answer.message}`;
  if (answer.error === "timeout") {
    explanation = `no answer in ${timeoutMs} ms${type === "info" ? ": outcome unknown" : ""}`;
  }
  return { type, node, value: null, error, explanation };
}

/** Each request has a connection of its own, which shows whether the node is there before it is sent. */
async function exchange(dial: Dial, request: HoldRequest): Promise<RequestResult> {
  const opened = await dial(request.node, request.timeoutMs);
  if (opened.kind === "unreachable") return { ok: null, error: "unreachable", message: opened.why };

  const answer = await opened.connection.request(buildRequest(request), request.timeoutMs);
  opened.connection.close();
  return answer;
}

function buildRequest({ f, key, value, context }: HoldRequest): Request {
  if (key === null) return { op: "dump", versions: true };
  if (f === "cas" && isArray(value)) return { op: "cas", key, from: value[0]!, to: value[1]! };
  return f === "read" ? { op: "read", key } : { op: "write", key, value, context };
}
