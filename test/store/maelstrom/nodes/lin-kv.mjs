#!/usr/bin/env node
/** Forwards every request to the service lin-kv. */
import { ask, hasBug, run } from "./node.mjs";

const cache = new Map();

const forward = async (request) => {
  const answer = await ask("lin-kv", request);
  cache.set(request.key, request.type === "read" ? answer.value : (request.to ?? request.value));
  return answer;
};

run({
  // The bug: reads return cached values, which other nodes may have overwritten.
  read: (request) =>
    hasBug && cache.has(request.key)
      ? { type: "read_ok", value: cache.get(request.key) }
      : forward(request),
  write: forward,
  cas: forward,
});
