/**
 * The requests that a walk sends to registers. They are few, so each must count: most writes create
 * a key, and a key is seldom written again, so that nothing covers a loss.
 */

import { isArray } from "../../../checker/base/json.js";
import { uniformIndex } from "../../../checker/base/random.js";
import { EDGE_CASES, PLAIN_PREFIX } from "../../../checker/edge-cases.js";
import type { Json, OpEvent } from "../../../checker/history/event.js";
import { generateObservingOps, type Op } from "./generate-ops.js";
import type { Generator, SentRequest } from "./generator.js";

interface Options {
  readonly seed: number;
  /** The number of the first request. A request uses its number as a new key and as its value. */
  readonly first: number;
  /** Values are below this number. Default: no limit. */
  readonly values?: number;
  readonly hasCas: boolean;
  readonly hasDeletes: boolean;
  /** Whether no key is changed while an earlier change of it may still take effect. Default: no. */
  readonly isSerial?: boolean;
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
/** Competing clients move to another key after so many requests, which keeps its check quick. */
const REQUESTS_PER_SHARED_KEY = 100;

const WRITES = ["create", "create", "create", "create", "cas", "overwrite", "delete"] as const;

/** Generates the request that `context.wants` names. Its usual keys are plain, such as "v17". */
export function generateSingleRequests(options: Options): Generator {
  const { seed, first, values = Infinity } = options;
  // These grow with the walk, so they are changed in place. The pacer sends whatever is drawn.
  const written = new Set<string>();
  /** The keys with a change that is open, or whose outcome is unknown. */
  const unsettled = new Set<string>();
  let unread = written.values();
  const takeUnread = (): string | undefined =>
    unread.next().value ?? (unread = written.values()).next().value;
  /** For each key of the walk that is being repeated, the key that stands for it now. */
  const standIns = new Map<string, string>();
  /** For each key that was created for such a one, which that is. */
  const originals = new Map<string, string>();

  return generateObservingOps<State>({
    seed,
    state: { hasSentCas: false, sent: [], acknowledged: [] },
    op(n, random, _, state, { wants = "read", same }) {
      const number = first + n;
      const value = number % values;
      const create = (prefix: string): Op => ({ f: "write", key: prefix + number, value });
      const read = (key = state.sent[n % state.sent.length] ?? PLAIN_PREFIX + first): Op => ({
        f: "read",
        key,
      });
      const shared = PLAIN_PREFIX + (number - (n % REQUESTS_PER_SHARED_KEY));
      const existing = state.acknowledged.filter(
        (write) => write.value !== null && !(options.isSerial && unsettled.has(write.key)),
      );
      const change = (
        kind: (typeof WRITES)[number],
        old: (typeof existing)[number] | undefined,
      ) => {
        if (kind === "create" || old === undefined) return create(PLAIN_PREFIX);
        if (kind === "cas" && options.hasCas) {
          return { f: "cas", key: old.key, value: [old.value, value] };
        }
        const isDelete = kind === "delete" && options.hasDeletes;
        return { f: "write", key: old.key, value: isDelete ? null : value };
      };

      const repeat = ({ access, key: original }: SentRequest): Op => {
        if (access === "create") {
          const op = create(PLAIN_PREFIX);
          originals.set(op.key!, original);
          standIns.set(original, op.key!);
          return op;
        }

        // If the step that created the key is left out, the latest key takes its place.
        const key = standIns.get(original) ?? existing.at(-1)?.key;
        if (key !== undefined) standIns.set(original, key);
        if (access === "read") return read(key);

        const old = existing.find((write) => write.key === key);
        if (old !== undefined || key === undefined) return change(access, old);
        // No value is known that a compare-and-set could expect.
        return { f: "write", key, value: access === "delete" ? null : value };
      };

      if (same !== undefined) return repeat(same);
      switch (wants) {
        case "read":
          return read();
        case "read-latest":
          return read(state.acknowledged.at(-1)?.key);
        case "read-sent":
          return read(state.sent.at(-1));
        case "read-shared":
          return read(shared);
        case "read-each":
          return read(takeUnread());
        case "write": {
          // A pass needs a success of each kind of request, so the first change is a compare-and-set.
          const needsCas = options.hasCas && !state.hasSentCas;
          const kind = needsCas ? "cas" : WRITES[uniformIndex(random("kind"), WRITES.length)]!;
          return change(kind, existing[uniformIndex(random("key"), existing.length)]);
        }
        case "write-shared": {
          const old = existing.find(({ key }) => key === shared);
          return old && random("kind") < 0.5
            ? change("cas", old)
            : { f: "write", key: shared, value };
        }
        case "write-new":
          return create(PLAIN_PREFIX);
        case "write-unusual":
          return create("u");
        case "write-large":
          return create(EDGE_CASES[n % 4 === 3 ? "very large values" : "large values"].prefix);
        case "write-latest":
          return change("cas", existing.at(-1));
        case "write-delete":
          return change("delete", existing[n % existing.length]);
        default:
          return wants satisfies never;
      }
    },
    observe(state, event) {
      if (event.f !== "read" && event.key !== null) {
        written.add(event.key);
        if (event.type === "invoke") unsettled.add(event.key);
        else if (event.type !== "info") unsettled.delete(event.key);
      }
      // Of several tries to create a key, the one that has succeeded counts.
      const original = event.type === "ok" && event.key !== null && originals.get(event.key);
      if (original && event.f === "write") standIns.set(original, event.key);
      return noteWrite(state, event);
    },
  });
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
