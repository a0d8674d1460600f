/**
 * Keeps a stock of spare keys: keys with a known value, which the workload does not use. A write
 * that is likely to go wrong is sent to a spare key, which is then left alone, so that the
 * read-back shows what has really happened. On a key that is in use, the next write would cover it.
 *
 * A key is read while it is absent, created, and then waits in stock for one of two uses:
 *
 * - Whenever a fault begins or ends, one key is overwritten and one is deleted. A replica that
 *   misses this change keeps its old value.
 * - A *troubled* client, whose last write got no answer, changes a key with its next write. That
 *   write reaches a node that is starting, stepping down or without a quorum, where a reply is most
 *   likely to be wrong. If there is no reply, the key is read, and if it shows the change, it is
 *   overwritten. A database that sends the change a second time then brings it back for good.
 */

import type { OpEvent } from "../../../checker/history/event.js";
import { isErrorOf, isRefusal } from "../../../checker/history/outcome.js";
import type { Op } from "./generate-ops.js";
import type { Generator, Invocation } from "./generator.js";
import { wrapStep } from "./step.js";

interface Options {
  /** The number of client threads. */
  readonly concurrency: number;
  /**
   * How many keys troubled clients get until all have recovered. So even a long fault leaves only a
   * few keys to read back.
   */
  readonly forTroubled: number;
  /** What is done to one key each whenever a fault begins or ends. */
  readonly atFaults: readonly ("delete" | "overwrite")[];
  /** Whether the workload reads. If it does not, a key is created without being read first. */
  readonly hasReads: boolean;
  /** Whether about half of the changes of troubled clients are a compare-and-set. */
  readonly hasCas: boolean;
}

/** What a key is waiting for. A key that is "stocked" waits for a fault or a troubled client. */
type Stage = "read-absent" | "create" | "stocked" | "read-changed" | "overwrite" | "delete";

interface SpareKey {
  readonly name: string;
  readonly stage: Stage;
  /** Whether an operation on the key is under way. */
  readonly isOpen: boolean;
}

interface State {
  /** The keys that still have an operation to come, the oldest first. */
  readonly keys: readonly SpareKey[];
  /** The threads that have had no answer since one of their writes went wrong. */
  readonly troubled: readonly number[];
  /** How many keys troubled threads have used up since the last moment without any. */
  readonly usedUp: number;
  /** The latest epoch for which keys were set aside. */
  readonly epoch?: number;
  /** The number of keys so far, which names the next one. */
  readonly added: number;
  /** The number of operations on spare keys so far. As a value, it is never written twice. */
  readonly sent: number;
  /**
   * Whether a write of `SCHEDULED_WRITES` has failed, and no write has succeeded since. Those then
   * wait, so that they neither crowd out the workload nor use up the stock during an outage.
   */
  readonly isStalled: boolean;
}

const PREFIX = "s";
const FIRST_VALUE = 0;
/** The stages whose writes are sent by clients that are not troubled. */
const SCHEDULED_WRITES: readonly Stage[] = ["create", "overwrite", "delete"];
/**
 * The stock is refilled this many keys at a time. That is quick enough for faults in close
 * succession, and leaves most clients to the workload.
 */
const PREPARING_MAX = 4;
/** The stock lasts for this many epochs, since a fault may begin soon after another event. */
const EPOCHS_IN_STOCK = 2;

/**
 * Replaces a few operations of `child`, whose keys must not begin with "s". A read is replaced by a
 * read, and any other operation by a write or a compare-and-set. A write of null deletes a key.
 */
export const addSpareKeys = (child: Generator, options: Options): Generator =>
  continueFrom(child, options, {
    keys: [],
    troubled: [],
    usedUp: 0,
    added: 0,
    sent: 0,
    isStalled: false,
  });

function continueFrom(child: Generator, options: Options, state: State): Generator {
  const self: Generator = {
    next(context) {
      const planned = restock(enterEpoch(state, options, context.epoch), options);
      const step = wrapStep(child.next(context), (next) => continueFrom(next, options, planned));
      if (step.kind !== "op") return step;

      const key = chooseKey(planned, options, step.op);
      if (key === undefined) return step;
      const own = createOperation(key.stage, planned, options);
      return { ...step, op: { ...step.op, ...own, key: key.name } };
    },
    update(event) {
      const noted = noteAnswer(state, event, event.process % options.concurrency);
      const key = state.keys.find(({ name }) => name === event.key);
      if (key !== undefined) return continueFrom(child, options, advance(noted, key, event));

      const after = child.update(event);
      return after === child && noted === state ? self : continueFrom(after, options, noted);
    },
  };
  return self;
}

const listStock = ({ keys }: State): readonly SpareKey[] =>
  keys.filter(({ stage, isOpen }) => stage === "stocked" && !isOpen);

const countIn = ({ keys }: State, stages: readonly Stage[]): number =>
  keys.filter(({ stage }) => stages.includes(stage)).length;

/** Sets keys aside when a fault begins or ends, unless those of the last time are still waiting. */
function enterEpoch(state: State, { atFaults }: Options, epoch: number | undefined): State {
  if (epoch === state.epoch) return state;

  const due = atFaults.filter((stage) => countIn(state, [stage]) === 0);
  return due.reduce(setAside, { ...state, epoch });
}

/** Moves the oldest key of the stock, if there is one, to this stage. */
function setAside(state: State, stage: Stage): State {
  const [oldest] = listStock(state);
  return oldest === undefined ? state : moveKey(state, oldest, stage);
}

/** Adds a key if the stock is short of one. */
function restock(state: State, options: Options): State {
  const { keys, added } = state;
  const wanted = EPOCHS_IN_STOCK * options.atFaults.length + options.forTroubled;
  const preparing = countIn(state, ["read-absent", "create"]);
  if (preparing >= PREPARING_MAX || listStock(state).length + preparing >= wanted) return state;
  // A change that keeps failing moves on from key to key, so the stock must be able to run out.
  if (countIn(state, ["overwrite", "delete"]) > 0) return state;

  const stage = options.hasReads ? "read-absent" : "create";
  const key = { name: PREFIX + added, stage, isOpen: false } as const;
  return { ...state, keys: [...keys, key], added: added + 1 };
}

/** Returns the key that takes over an operation of the workload, or undefined if that one stays. */
function chooseKey(state: State, options: Options, op: Invocation): SpareKey | undefined {
  const findWaiting = (stages: readonly Stage[]): SpareKey | undefined =>
    state.keys.find(({ stage, isOpen }) => stages.includes(stage) && !isOpen);

  if (op.f === "read") return findWaiting(["read-absent", "read-changed"]);
  if (state.troubled.includes(op.process % options.concurrency)) {
    // The oldest keys are kept for the next fault.
    const [key] = listStock(state).slice(options.atFaults.length);
    return state.usedUp < options.forTroubled ? key : undefined;
  }
  return state.isStalled ? undefined : findWaiting(SCHEDULED_WRITES);
}

function createOperation(stage: Stage, { sent }: State, { hasCas }: Options): Op {
  if (stage === "read-absent" || stage === "read-changed") return { f: "read", value: null };
  if (stage === "create") return { f: "write", value: FIRST_VALUE };
  if (stage === "delete") return { f: "write", value: null };

  const isCas = stage === "stocked" && hasCas && sent % 2 === 0;
  return isCas ? { f: "cas", value: [FIRST_VALUE, sent] } : { f: "write", value: sent };
}

const isAnswered = ({ type, error = "" }: OpEvent): boolean => type === "ok" || isRefusal(error);

/** Records what the completion of any operation says about its thread and about the database. */
function noteAnswer(before: State, event: OpEvent, thread: number): State {
  if (event.type === "invoke") return before;

  const isWrite = event.f !== "read";
  const hasRecovered = before.isStalled && isWrite && event.type === "ok";
  const state = hasRecovered ? { ...before, isStalled: false } : before;

  const { troubled, usedUp } = state;
  const wasTroubled = troubled.includes(thread);
  const isTroubled = !isAnswered(event) && (isWrite || wasTroubled);
  if (isTroubled === wasTroubled) return state;
  if (wasTroubled) return { ...state, troubled: troubled.filter((one) => one !== thread) };
  return { ...state, troubled: [...troubled, thread], usedUp: troubled.length > 0 ? usedUp : 0 };
}

/** Returns the state after an event on a spare key. */
function advance(state: State, key: SpareKey, event: OpEvent): State {
  if (event.type === "invoke") {
    const keys = state.keys.map((one) => (one === key ? { ...key, isOpen: true } : one));
    return { ...state, keys, sent: state.sent + 1 };
  }

  const next = chooseNextStage(key.stage, event);
  const moved = moveKey(state, key, next);
  if (key.stage === "stocked" && next !== "stocked") return { ...moved, usedUp: state.usedUp + 1 };
  if (event.type === "ok" || !SCHEDULED_WRITES.includes(key.stage)) return moved;

  // A change that may have taken effect is tried again on another key, because some stores refuse
  // to delete a key a second time.
  const stalled = { ...moved, isStalled: true };
  return next === null && key.stage !== "create" ? setAside(stalled, key.stage) : stalled;
}

/** Returns the stage of a key after a completion, or null if the key is left alone from now on. */
function chooseNextStage(stage: Stage, completion: OpEvent): Stage | null {
  const { type, value, error = "" } = completion;
  // Some stores answer the read of an absent key with an error.
  if (stage === "read-absent") return "create";
  if (stage === "create") return type === "ok" ? "stocked" : null;
  if (stage === "read-changed") {
    if (isErrorOf(["timeout"], error)) return stage;
    return type === "ok" && value !== FIRST_VALUE ? "overwrite" : null;
  }

  if (isAnswered(completion)) return null;
  // A change that was never carried out, as at a node that is down, leaves the key as it was.
  if (type === "fail") return stage;
  return stage === "stocked" ? "read-changed" : null;
}

/** Lets a key wait in this stage, or forgets it if the stage is null. */
function moveKey(state: State, key: SpareKey, stage: Stage | null): State {
  const moved = stage === null ? [] : [{ name: key.name, stage, isOpen: false }];
  return { ...state, keys: state.keys.flatMap((one) => (one === key ? moved : one)) };
}
