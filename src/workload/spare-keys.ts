/**
 * Gives a client whose last write went wrong a spare key for its next one: a key with a known
 * value, which the workload does not use.
 *
 * Such a write reaches a node that is starting, stepping down or without a quorum. There a reply is
 * most likely to be wrong, and on a key that is in use the next write would cover that at once. On
 * a spare key, the read-back shows what has really happened.
 *
 * If the write gets no answer, the key is read. If that shows the write, the key is overwritten
 * once. A database that sends the write a second time then brings the old value back for good.
 */

import type { OpEvent } from "../../checker/history/event.js";
import { isErrorOf, isRefusal } from "../../checker/history/outcome.js";
import type { Generator, Invocation } from "./generator.js";
import { wrapStep } from "./step.js";

interface Options {
  /** The number of client threads. So many spare keys are kept ready. */
  readonly concurrency: number;
  /** Whether about half of the changes are a compare-and-set. */
  readonly hasCas: boolean;
}

/** The next operation in the life of a key. */
type Stage = "create" | "change" | "read" | "overwrite";

interface SpareKey {
  readonly key: string;
  readonly stage: Stage;
  /** Whether the operation of its stage is under way. */
  readonly isOpen: boolean;
}

interface SpareKeys {
  /** The spare keys that still have an operation to come. */
  readonly keys: readonly SpareKey[];
  /** The threads that have had no answer since one of their writes went wrong. */
  readonly troubled: readonly number[];
  /**
   * The number of operations on spare keys so far. It names new keys, and is the value of later
   * writes.
   */
  readonly sent: number;
}

const PREFIX = "s";
const FIRST_VALUE = 0;

/**
 * Replaces a few operations of `child`, whose keys must not begin with "s". Only a read is replaced
 * by a read.
 */
export const addSpareKeys = (child: Generator, options: Options): Generator =>
  continueFrom(child, options, { keys: [], troubled: [], sent: 0 });

function continueFrom(child: Generator, options: Options, state: SpareKeys): Generator {
  const self: Generator = {
    next(context) {
      const step = wrapStep(child.next(context), (next) => continueFrom(next, options, state));

      if (step.kind !== "op") return step;
      const own = chooseOperation(state, options, step.op);
      return own === undefined ? step : { ...step, op: { ...step.op, ...own } };
    },
    update(event) {
      const noted = noteTrouble(state, event, event.process % options.concurrency);
      if (event.key?.startsWith(PREFIX) === true) {
        return continueFrom(child, options, advance(noted, event));
      }
      const after = child.update(event);
      return after === child && noted === state ? self : continueFrom(after, options, noted);
    },
  };
  return self;
}

/** Returns what replaces an operation of the workload, or undefined if that operation stays. */
function chooseOperation(
  { keys, troubled, sent }: SpareKeys,
  { concurrency, hasCas }: Options,
  { f, process }: Invocation,
): Pick<Invocation, "f" | "key" | "value"> | undefined {
  const isTroubled = troubled.includes(process % concurrency);
  let wanted: Stage = "overwrite";
  if (f === "read") wanted = "read";
  else if (isTroubled) wanted = "change";

  const key = keys.find(({ stage, isOpen }) => stage === wanted && !isOpen)?.key;
  if (key !== undefined) {
    if (wanted === "read") return { f, key, value: null };
    const isCas = wanted === "change" && hasCas && sent % 2 === 0;
    return isCas ? { f: "cas", key, value: [FIRST_VALUE, sent] } : { f: "write", key, value: sent };
  }

  // No key is added while a client is in trouble, so even a long fault leaves only a few to read
  // back.
  if (f === "read" || troubled.length > 0 || keys.length >= concurrency) return undefined;
  if (keys.some(({ isOpen }) => isOpen)) return undefined;
  return { f: "write", key: PREFIX + sent, value: FIRST_VALUE };
}

const isAnswered = ({ type, error = "" }: OpEvent): boolean => type === "ok" || isRefusal(error);

/** A thread is troubled from a write that got no answer until its next answer. */
function noteTrouble(state: SpareKeys, event: OpEvent, thread: number): SpareKeys {
  const { troubled } = state;
  if (event.type === "invoke") return state;
  if (troubled.includes(thread)) {
    return isAnswered(event)
      ? { ...state, troubled: troubled.filter((one) => one !== thread) }
      : state;
  }
  return isAnswered(event) || event.f === "read"
    ? state
    : { ...state, troubled: [...troubled, thread] };
}

/** The state after an event on a spare key. */
function advance(state: SpareKeys, event: OpEvent): SpareKeys {
  const key = event.key!;
  const others = state.keys.filter((one) => one.key !== key);
  const stage = state.keys.find((one) => one.key === key)?.stage ?? "create";
  if (event.type === "invoke") {
    return { ...state, sent: state.sent + 1, keys: [...others, { key, stage, isOpen: true }] };
  }

  const next = chooseNextStage(stage, event);
  return {
    ...state,
    keys: next === null ? others : [...others, { key, stage: next, isOpen: false }],
  };
}

/** The stage of a key after a completion, or null if the key is left alone from now on. */
function chooseNextStage(stage: Stage, completion: OpEvent): Stage | null {
  const { type, value, error = "" } = completion;
  if (stage === "create") return type === "ok" ? "change" : null;
  // A change that was never carried out, as at a node that is down, gives its key back.
  if (stage === "change" && !isAnswered(completion)) return type === "info" ? "read" : "change";
  if (stage !== "read") return null;
  if (isErrorOf(["timeout"], error)) return "read";
  return type === "ok" && value !== FIRST_VALUE ? "overwrite" : null;
}
