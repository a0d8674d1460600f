/** Reads the exceptions that Jepsen records, which have the form of Clojure's `Throwable->map`. */

import { isArray, isObject, type Json } from "../base/json.js";

/**
 * The message of the root cause. If there is none, it is the last message in the chain `via`, or
 * else the class of the root cause. An exception in another form is returned as it is.
 */
export function describeException(exception: Json): Json {
  if (!isObject(exception)) return exception;

  const { cause, message, via = null } = exception;
  const chain = (isArray(via) ? via : []).filter(isObject).toReversed();
  const candidates = [
    cause,
    message,
    ...chain.map((link) => link["message"]),
    ...chain.map((link) => link["type"]),
  ];
  return candidates.find((text) => typeof text === "string" && text !== "") ?? exception;
}
