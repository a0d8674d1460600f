/**
 * The requests that a walk sends to registers. They are few, so each must count: most writes create
 * a key, and a key is seldom written again, so that nothing covers a loss.
 */

import { isArray } from "../../checker/base/json.js";
import { uniformIndex } from "../../checker/base/random.js";
import { EDGE_CASES } from "../../checker/edge-cases.js";
import type { Json, OpEvent } from "../../checker/history/event.js";
import { generateObservingOps, type Op, type Random } from "./generate-ops.js";
import type { Generator } from "./generator.js";

interface Options {
  readonly seed: number;
  /** The number of the first request. A request uses its number as a new key and as its value. */
  readonly first: number;
  /** Values are below this number. Default: no limit. */
  readonly values?: number;
  readonly hasCas: boolean;
  readonly hasDeletes: boolean;
}

interface State {
  readonly hasSentCas: boolean;
  /** The keys of the latest writes, whatever became of these. */
  readonly sent: readonly string[];
  /** The latest acknowledged writes, one for each key, the newest last. */
  readonly acknowledged: readonly { readonly key: string; readonly value: Json }[];
}

/** Reads and changes go to so many of the latest keys. */
export const RECENT_KEYS = 6;

const WRITES = ["create", "create", "create", "create", "cas", "overwrite", "delete"] as const;

/** Generates the request that `context.wants` names. Its usual keys begin with "v". */
export const generateSingleRequests = (options: Options): Generator =>
  generateObservingOps<State>({
    seed: options.seed,
    state: { hasSentCas: false, sent: [], acknowledged: [] },
    op(n, random, _, state, { wants }) {
      if (wants === "write") return drawWrite(options.first + n, random, state, options);
      if (wants === "write-large") return createLarge(options.first + n, options);

      const latest = wants === "read-latest" ? state.acknowledged.at(-1)?.key : undefined;
      return { f: "read", key: latest ?? state.sent[n % state.sent.length] ?? `v${options.first}` };
    },
    observe: noteWrite,
  });

/** One of four such keys gets a very large value. */
function createLarge(number: number, { values = Infinity }: Options): Op {
  const { prefix } = EDGE_CASES[number % 4 === 3 ? "very large values" : "large values"];
  return { f: "write", key: `${prefix}${number}`, value: number % values };
}

function drawWrite(
  number: number,
  random: Random,
  { acknowledged, hasSentCas }: State,
  options: Options,
): Op {
  const value = number % (options.values ?? Infinity);
  // A pass needs a success of each kind of request, so the first change is a compare-and-set.
  const kind =
    options.hasCas && !hasSentCas ? "cas" : WRITES[uniformIndex(random("kind"), WRITES.length)];
  const existing = acknowledged.filter((write) => write.value !== null);
  if (kind === "create" || existing.length === 0) return { f: "write", key: `v${number}`, value };

  const { key, value: old } = existing[uniformIndex(random("key"), existing.length)]!;
  if (kind === "cas" && options.hasCas) return { f: "cas", key, value: [old, value] };
  return { f: "write", key, value: kind === "delete" && options.hasDeletes ? null : value };
}

function noteWrite(state: State, { type, f, key, value }: OpEvent): State {
  if (f === "read" || key === null) return state;
  if (type === "invoke") {
    const others = state.sent.filter((other) => other !== key);
    return {
      ...state,
      hasSentCas: state.hasSentCas || f === "cas",
      sent: [...others, key].slice(-RECENT_KEYS),
    };
  }
  if (type !== "ok") return state;

  const write = { key, value: isArray(value) ? (value[1] ?? null) : value };
  const others = state.acknowledged.filter((other) => other.key !== key);
  return { ...state, acknowledged: [...others, write].slice(-RECENT_KEYS) };
}
