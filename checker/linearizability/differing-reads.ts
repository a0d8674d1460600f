/**
 * Finds two reads of a built-in object that differ although no update can have taken effect from
 * the beginning of the first to the end of the second, such as two final reads.
 *
 * Sound but not complete. O(size of all reads).
 */

import { isArray, type Json } from "../base/json.js";
import { formatShort } from "../counterexample/counterexample.js";
import { canonical } from "../history/canonical.js";
import { clientOf, endOf, type Operation } from "../history/operation.js";
import type { Model } from "../model/model.js";
import { answerOf } from "../model/signatures.js";
import type { KvContradiction } from "./kv-contradiction.js";

/** What a read returned for one part of the object. */
interface Sighting {
  readonly op: Operation;
  readonly value: Json;
}

/** `operations` are in order of invocation, without failed ones. */
export function findDifferingReads(
  model: Model<unknown>,
  operations: readonly Operation[],
): KvContradiction | null {
  /** The reads since the latest update that began after all updates had completed. */
  let reads: Operation[] = [];
  let busyUntil = -1;
  for (const op of operations) {
    if (model.effect(op) === "read") {
      if (op.type === "ok" && op.invoked > busyUntil) reads.push(op);
      continue;
    }

    const earlier = reads.filter((read) => endOf(read) < op.invoked);
    const found = compareReads(model, earlier);
    if (found !== null) return found;
    reads = [];
    busyUntil = Math.max(busyUntil, endOf(op));
  }
  return compareReads(model, reads);
}

function compareReads(model: Model<unknown>, reads: readonly Operation[]): KvContradiction | null {
  if (reads.length < 2) return null;

  const firstOfPart = new Map<string, Sighting>();
  for (const op of reads) {
    for (const [part, value] of listParts(model, op)) {
      const first = firstOfPart.get(part) ?? { op, value };
      firstOfPart.set(part, first);
      if (first.op === op || normalize(first.value) === normalize(value)) continue;

      return {
        operations: [first.op, op],
        pattern: "no order",
        because: `client ${clientOf(first.op)} read ${formatShort(first.value)} and client ${clientOf(op)} read ${formatShort(value)}, although nothing was written in between`,
      };
    }
  }
  return null;
}

/** The parts of the object that a read shows, each with its value. */
function listParts(model: Model<unknown>, op: Operation): readonly (readonly [string, Json])[] {
  if (answerOf(op.f) === "value") return [[`${op.f} ${op.key}`, op.result]];
  const steps = op.f === "txn" ? model.registers?.listSteps(op) : null;
  return steps?.map(({ key, value }) => [key, value] as const) ?? [];
}

/**
 * A text that is equal for all values that may stand for the same state. A set can be listed in any
 * order, and an untouched object reads as null or as its empty value.
 */
function normalize(value: Json): string {
  if (isArray(value)) return [...new Set(value.map((member) => canonical(member)))].sort().join();
  return value === null || value === 0 || value === "" ? "" : canonical(value);
}
