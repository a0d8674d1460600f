#!/usr/bin/env node
import { hasBug, node, run } from "./node.mjs";

let last = 0;

run({
  // The bug: ids are timestamps, so requests in the same millisecond get the same id.
  generate: () => ({ type: "generate_ok", id: hasBug ? Date.now() : `${node.id}-${++last}` }),
});
