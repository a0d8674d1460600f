/**
 * A doubt is something that a history file leaves open. A verdict counts only if it does not depend
 * on any doubt (see `../check-history.ts`).
 *
 * A *reading* is the history under one interpretation of what is open. A doubt is tested with the
 * most lenient or the strictest reading that is plausible. A violation stands if the lenient
 * reading has a violation too. A valid verdict stands if the strict reading is valid too.
 */

import type { ModelName } from "../model/models.js";
import { answerOf, MODEL_OPERATIONS, returnsValue, type Signatures } from "../model/signatures.js";
import { canonical } from "./canonical.js";
import type { Json } from "./event.js";
import type { Mapper } from "./mapper.js";
import { patternOf, selects } from "./mapping.js";
import { endOf, type History, type Operation } from "./operation.js";
import {
  columnsOf,
  NEVER,
  OK,
  type OperationTable,
  withChanges,
  withUnknownOutcome,
} from "./operation-columns.js";
import { isEmptyWord, proposeOutcome } from "./proposals.js";
import { suggestModel } from "./suggest-model.js";
import { FALSE, isNumberText, NULL, TRUE } from "./values.js";
import { addTo } from "../base/lists.js";
import { isGet, isPut } from "../model/kv.js";
import { nameKey } from "../model/predicate.js";
import { casPair } from "../model/register.js";
import { isArray, sameJson } from "../base/json.js";
import type { Verdict } from "../verdict.js";

/**
 * The history under another reading, and a sentence that names the doubt and the option that
 * settles it.
 */
export interface Reading {
  readonly history: History;
  readonly because: string;
  /**
   * Whether the reading is possible, but too unlikely to cast doubt on a violation. Such a reading
   * is only mentioned.
   */
  readonly isRemote?: boolean;
  /**
   * Whether there were too many readings to try. Then the violation does not count, whatever
   * `history` shows.
   */
  readonly isOpen?: boolean;
}

export interface Doubt {
  /**
   * What happens if the verdict depends on this doubt: true refuses the file, and false makes the
   * verdict unknown.
   */
  readonly refuses: boolean;
  /**
   * The most lenient reading, or null if this history has none. `judge` checks a reading, which
   * helps to choose among several.
   */
  lenient?(
    history: History,
    judge: (reading: History) => readonly Verdict<unknown>[],
  ): Reading | null;
  /** The strictest reading, or null if this history has none. */
  strict?(history: History): Reading | null;
  /**
   * Tests a doubt for which no other reading can be built. `witness` lists the events that prove
   * the verdict, and `model` is the built-in model that gave the verdict, if any. Returns a
   * sentence that names the doubt if the verdict may depend on it, and otherwise null.
   */
  affects?(witness: readonly number[], model: ModelName | null): string | null;
}

/** The hash of an event that has no unused fields. See `HistoryRecord.unused`. */
const NO_UNUSED_FIELDS = 0;

/**
 * Doubts the fields that no rule mentions, because they may be keys, arguments or outcomes. They
 * are harmless if they have the same values in all operations of the witness or, without a witness,
 * of the history. `unused` holds a hash of these fields for each event.
 */
export function doubtUnusedFields(
  mapper: Mapper,
  history: History,
  unused: Int32Array,
): readonly Doubt[] {
  const names = mapper.unused();
  if (unused.length === 0) return [];

  const { count, invoked, completed, f, names: operations } = columnsOf(history);
  const affects = (witness: readonly number[]): string | null => {
    // Jepsen's checkers ignore other members.
    if (mapper.isJepsen && witness.length === 0) return null;

    const events = new Set(witness);
    const invocationHashes = new Set<number>();
    const completionHashes = new Set<number>();
    for (let row = 0; row < count; row++) {
      if (events.size > 0 && !events.has(invoked[row]!) && !events.has(completed[row]!)) continue;
      invocationHashes.add(unused[invoked[row]!] ?? NO_UNUSED_FIELDS);
      // A limit or a direction changes what a scan misses, even if all scans have the same one. So
      // for a scan, any unused field counts as a difference.
      if (events.size > 0 && operations[f[row]!] === "scan") invocationHashes.add(NO_UNUSED_FIELDS);
      if (completed[row] !== NEVER) {
        completionHashes.add(unused[completed[row]!] ?? NO_UNUSED_FIELDS);
      }
    }

    // A nested name, such as `Input.Ttl`, has a dot.
    const isPartOfCall = witness.length === 0 && names.some((name) => name.includes("."));
    const isSameEverywhere = invocationHashes.size <= 1 && completionHashes.size <= 1;
    if (isSameEverywhere && !isPartOfCall) return null;

    const ignore = names.map((name) => `ignore=${name}`).join(",");
    const key =
      mapper.nameOf("key") === undefined
        ? names.find((name) => !mapper.flags.has(name))
        : undefined;
    const asKey = key === undefined ? "" : `--map key=${key} if it names the object, `;
    return `the verdict may depend on ${names.join(", ")}, which kvtest did not use: add ${asKey}--map ${ignore} if it does not matter, or say what it means with --map FIELD=NAME or a function (--map FILE)`;
  };

  return [{ refuses: true, affects }];
}

/**
 * Doubts the outcomes that were guessed. `rows` are the operations with an error or a status that
 * may stand for a failure, an unknown outcome or a negative answer. The lenient reading makes their
 * outcomes unknown, and the strict reading takes them as negative answers.
 */
export function doubtOutcomes({ guesses }: Mapper, rows: readonly number[]): readonly Doubt[] {
  if (rows.length === 0) return [];

  const rules = (outcome: string): string =>
    `--map '${[...guesses].map((guess) => `${guess}=${outcome}`).join(",")}'`;
  const because = `the verdict depends on what a failure means: add ${rules("info")} if the operation may have happened, =fail if it did not, or =no if the key was missing or the condition was false`;

  const guessed = new Set(rows);
  const asNegativeAnswer = ({ f }: Operation, row: number): Partial<Operation> => {
    const kind = guessed.has(row) ? answerOf(f) : "none";
    if (kind === "none" || kind === "other") return {};
    if (kind === "condition") return { type: "fail", result: false, error: null };
    const emptyValue = f === "versioned-get" ? [null, 0] : null;
    return {
      type: "ok",
      result: returnsValue(f) ? emptyValue : false,
    };
  };

  return [
    {
      refuses: true,
      lenient: (history) => ({ history: withUnknownOutcome(history, rows), because }),
      strict: (history) => ({ history: withChanges(history, asNegativeAnswer), because }),
    },
  ];
}

export interface UninvokedWrite extends Pick<Operation, "f" | "key" | "value"> {
  readonly line: number;
}

/**
 * Doubts writes that have no invocation, because they may have begun at any time. The lenient
 * reading removes the operations that may have seen such a write. Those operations can be
 * determined only for registers and key-value maps. With any other model, no violation stands.
 */
export const doubtUninvokedWrites = (writes: readonly UninvokedWrite[]): Doubt => ({
  refuses: false,
  lenient(history) {
    if (writes.length === 0) return null;
    const because = `the write of line ${writes[0]!.line} has no invocation, so it may explain a violation: add the invocation, or remove the line if nothing was sent`;
    if (!["register", "cas-register", "kv"].includes(suggestModel(history) ?? "")) {
      return { history, because, isOpen: true };
    }

    const excused = new Set(writes.flatMap((write) => listAffected(history, write)));
    return { history: withChanges(history, (op) => (excused.has(op) ? null : {})), because };
  },
});

/** The operations whose answers may depend on the write. */
function listAffected(history: History, write: UninvokedWrite): readonly Operation[] {
  // The write may still have Jepsen's form `[key value]`, see `tuples.ts`.
  let { key, value } = write;
  if (key === null && columnsOf(history).keys.length > 0 && isArray(value) && value.length === 2) {
    key = nameKey(value[0]!);
    value = value[1]!;
  }

  const isValueKnown =
    ["write", "put"].includes(write.f) && typeof value !== "object" && value !== "";
  const isOtherValue = (seen: Json): boolean =>
    isValueKnown &&
    (seen === null || (typeof seen !== "object" && nameKey(seen) !== nameKey(value)));
  // An operation is independent of the write if it saw another value, or does not read at all.
  const isIndependent = (op: Operation): boolean => {
    if (isGet(op)) return isOtherValue(op.result);
    if (op.f === "cas") return op.type !== "fail" && isOtherValue(casPair(op)?.[0] ?? null);
    return isPut(op);
  };

  // An update that built on the write may have passed it on to any other operation on the key.
  const ofKey = history.operations.filter((op) => key === null || (op.key ?? key) === key);
  const observers = ofKey.filter((op) => !isIndependent(op));
  return observers.every((op) => isGet(op) || op.type === "fail") ? observers : ofKey;
}

const hasRule = ({ mapping }: Mapper, f: string, text: string): boolean =>
  mapping.outcomes.some((rule) => rule.of === f && selects(rule.text, text));

/**
 * Doubts answers that the model does not use, such as the result of a write. Such an answer may say
 * what was written, or contradict other operations. With a witness, only its keys are examined.
 */
export const doubtUnusedAnswers = ({ mapping }: Mapper, history: History): Doubt => ({
  refuses: true,
  affects(witness, model) {
    if (model === null) return null;

    const { count, names, f, key, type, value, result, values, invoked, lines } =
      columnsOf(history);
    const signatures: Signatures = MODEL_OPERATIONS[model];
    const answers = names.map((name) => signatures[name]?.answer ?? "other");
    const events = new Set(witness);
    const accused = new Set(
      events.size === 0 ? [] : key.filter((_, row) => events.has(invoked[row]!)),
    );

    for (let row = 0; row < count; row++) {
      const answer = answers[f[row]!];
      const code = result[row]!;
      const isHarmless = code === value[row] || code === NULL || code === TRUE;
      if (isHarmless || type[row] !== OK) continue;
      const isUsedByModel =
        answer === "value" ||
        answer === "element" ||
        answer === "other" ||
        (answer !== "none" && code === FALSE);
      if (isUsedByModel) continue;

      const name = names[f[row]!]!;
      const text = values.text(code);
      const isDeleteCount = name === "delete" && (code === 0 || code === 1);
      if (isDeleteCount || text === "" || proposeOutcome(text) === "ok") continue;
      if (mapping.returns === "argument" && values.itemsOf(value[row]!)[1] === code) continue;
      if (events.size > 0 && !accused.has(key[row]!)) continue;

      const isMappedToOk = mapping.outcomes.some(
        (rule) => rule.of === name && rule.kind === "ok" && selects(rule.text, text),
      );
      if (isMappedToOk) continue;

      return `the ${name} of line ${lines[invoked[row]!]} answered ${text.slice(0, 60)}, which the model ${model} does not use: add --model FILE with a model that does, or --map '${name}:*=ok' if these answers do not matter`;
    }
    return null;
  },
});

/**
 * Doubts reads that returned what nobody wrote. In the log of another tool, such a result may be
 * the outcome of the read, or an envelope around the value. The lenient reading makes the outcomes
 * of the suspicious reads unknown.
 */
export function doubtResults(mapper: Mapper): readonly Doubt[] {
  const lenient = (history: History): Reading | null => {
    const { count, names, f, type, value, result, values } = columnsOf(history);
    const kinds = names.map(answerOf);
    const written = new Set(value.filter((_, row) => kinds[f[row]!] !== "value"));
    for (const code of written) for (const member of values.itemsOf(code)) written.add(member);

    // Whether a read has a written value in the field for arguments. Its result may then be only a
    // status. Clients fill in 0 for an argument that they do not have, so 0 does not count.
    const hasOtherValue = (row: number): boolean =>
      mapper.nameOf("result") !== undefined &&
      value[row] !== NULL &&
      value[row] !== 0 &&
      written.has(value[row]!);
    const rows = Array.from({ length: count }, (_, row) => row).filter((row) => {
      const isRead = type[row] === OK && kinds[f[row]!] === "value";
      if (!isRead || result[row] === NULL || written.has(result[row]!)) return false;

      const text = values.text(result[row]!);
      const isOdd =
        proposeOutcome(text) !== null ||
        /^error|^true$|^false$|"value":/i.test(text) ||
        hasOtherValue(row);
      return isOdd && !hasRule(mapper, names[f[row]!]!, text);
    });

    const [first] = rows;
    if (first === undefined) return null;

    const name = names[f[first]!];
    const text = values.text(result[first]!);
    const rule = `${name}:${patternOf(text)}`;
    const fields = hasOtherValue(first)
      ? `type=${mapper.nameOf("result")}`
      : "type=NAME,result=NAME";
    return {
      history: withUnknownOutcome(history, rows),
      because: `a ${name} returned ${text.slice(0, 60)}, which nobody wrote: add --map '${rule}=ok' if that is its value, =info or =no if it is its outcome, or name the fields with --map ${fields}`,
    };
  };
  return mapper.isForeign ? [{ refuses: true, lenient }] : [];
}

/** Updates of a counter that all return their argument may instead have returned the count. */
export function doubtEchoes(mapper: Mapper, hasEchoes: boolean): readonly Doubt[] {
  if (mapper.isJepsen || !hasEchoes || mapper.mapping.returns !== undefined) return [];

  const because =
    "every update of the counter returned its argument: add --map returns=state if updates return the count, or --map returns=argument if not";
  const strict = (history: History): Reading | null => {
    const counted = withCounts(history);
    return counted === history ? null : { history: counted, because };
  };
  return [{ refuses: true, strict }];
}

/** Marks the results of a counter's updates as counts, if they could be taken for the arguments. */
export function withCounts(history: History): History {
  const { names } = columnsOf(history);
  const isCounter = names.includes("add")
    ? suggestModel(history) === "counter"
    : names.includes("increment") || names.includes("decrement");
  const isAnswer = ({ f, type, result }: Operation): boolean =>
    f !== "read" && type === "ok" && typeof result === "number";

  const answers = isCounter ? history.operations.filter(isAnswer) : [];
  if (answers.length === 0 || answers.some(({ value, result }) => value !== result)) return history;
  return withChanges(history, (op) => (isAnswer(op) ? { result: { count: op.result } } : {}));
}

/**
 * Returns the history under the assumption that updates return the state. A cas that found another
 * value than it expected becomes a read of that value.
 */
export function withReturnedStates(history: History): History {
  if (!columnsOf(history).names.includes("cas")) return withCounts(history);

  return withChanges(history, ({ f, type, value, result }) => {
    if (f !== "cas" || type !== "ok" || !isArray(value)) return {};
    // A cas succeeded if it returned the value that it expected, or its whole argument.
    const isDone = [value, value[0] ?? null].some((one) => canonical(one) === canonical(result));
    return isDone ? { result: value } : { f: "read", value: null };
  });
}

/**
 * Doubts what the only version field of a log means. The model takes it as the version that a put
 * requires, but it may be a revision that the store returned. Revisions rise with each put, but
 * need not count the changes of one key. The lenient reading drops the versions.
 */
export const doubtVersions = (mapper: Mapper): Doubt => ({
  refuses: true,
  lenient(history) {
    const putField = mapper.nameOf("version");
    const getField = mapper.nameOf("result-version");
    const hasOneField = (putField === undefined) !== (getField === undefined);
    if (!hasOneField || mapper.mapping.returns === "argument") return null;

    const puts = history.operations.filter(({ f }) => f === "versioned-put");
    // A version that is known at the invocation, or that leads to a refusal, is a condition of the
    // put. It cannot be a revision that the store returned.
    const isAnswer = ({ value, result }: Operation): boolean =>
      result !== null && !sameJson(value, result);
    if (puts.some(({ result }) => result === false)) return null;
    if (putField !== undefined && !mapper.hasCalls && !puts.some(isAnswer)) return null;
    if (!mayBeRevisions(history)) return null;

    const name = putField ?? getField;
    const plain = withChanges(history, ({ f, value, result }) => {
      if (f === "versioned-put") {
        return { f: "put", value: isArray(value) ? value[1]! : value, result: null };
      }
      return f === "versioned-get"
        ? { f: "get", result: isArray(result) ? result[0]! : result }
        : {};
    });
    return {
      history: plain,
      because: `the verdict depends on what ${name} means: use --map ignore=${name} instead if it is a revision that the store returned, or add --map returns=argument if it counts the changes of the key, and a put names the version that it replaces`,
    };
  },
});

/**
 * Whether the successful puts of each key have different versions, in an order that agrees with
 * real time.
 */
function mayBeRevisions({ operations }: History): boolean {
  const byKey = new Map<string | null, { readonly put: Operation; readonly version: number }[]>();
  // Some stores count from the start after a delete.
  const deleted = new Set(operations.filter(({ f }) => f === "delete").map(({ key }) => key));
  for (const put of operations) {
    if (put.f !== "versioned-put" || put.type !== "ok" || deleted.has(put.key)) continue;
    const pair = casPair({ value: put.result }) ?? casPair(put);
    addTo(byKey, put.key, { put, version: Number(pair?.[0]) });
  }

  // In the order of versions, no put may have ended before a put with a lower version began.
  return [...byKey.values()].every((puts) => {
    let latestStart = -1;
    return puts
      .sort((a, b) => a.version - b.version)
      .every(({ put, version }, i) => {
        latestStart = Math.max(latestStart, put.invoked);
        return version !== puts[i - 1]?.version && endOf(put) > latestStart;
      });
  });
}

/**
 * Marks the results of queues and stacks that mean that nothing was found, such as "empty", unless
 * an element with that value was added. Only the built-in models use the marks.
 */
export function markEmptyAnswers(mapper: Mapper, table: OperationTable): void {
  const { count, names, f, type, value, result, values } = table;
  const isTaking = names.names.map((name) => answerOf(name) === "element");
  if (!isTaking.includes(true)) return;

  const added = new Set(value.subarray(0, count).filter((_, row) => isTaking[f[row]!] === false));
  for (let row = 0; row < count; row++) {
    const code = result[row]!;
    // Words such as "empty" have codes below that of null.
    const mayBeWord = code < NULL;
    if (type[row] !== OK || isTaking[f[row]!] === false || !mayBeWord || added.has(code)) {
      continue;
    }

    const name = names.names[f[row]!]!;
    const text = values.text(code);
    if (!isEmptyWord(text) || hasRule(mapper, name, text)) continue;
    mapper.addRule(`${name}:${text}=no`);
    table.emptyAnswers.add(table.invoked[row]!);
  }
}

/** Doubts the order of calls with equal times. `events` is `CallTable.strictOrder`. */
export function doubtTies(events: Int32Array): Doubt {
  const reorder = ({ completed }: Operation, row: number): Partial<Operation> => ({
    invoked: events[2 * row]!,
    completed: completed === null ? null : events[2 * row + 1]!,
  });
  const because =
    "the clock is too coarse to order the calls of each client, which may hide a violation: record finer times, or add --map ties=concurrent";
  return {
    refuses: false,
    strict: (history) => ({ history: withChanges(history, reorder), because }),
  };
}

/**
 * Doubts what the values of acquire and release mean. They count as the owners of one lock, but may
 * be the names of several locks. The lenient reading takes them as keys.
 */
export const NAMED_LOCKS: Doubt = {
  refuses: true,
  lenient(history) {
    const { names, keys, values, value, process } = columnsOf(history);
    if (keys.length > 0 || !names.every((name) => name === "acquire" || name === "release")) {
      return null;
    }

    if (value.includes(NULL) || value.every((code, row) => code === process[row])) return null;
    return {
      history: withChanges(history, (_, row) => ({ key: values.text(value[row]!) })),
      because:
        "the values of acquire and release are either the names of several locks (add --map key=value) or the owners of one lock (add --model lock)",
    };
  },
};

/**
 * Doubts that 15 and "15" differ, because some clients write numbers and read their texts. There is
 * no doubt if two notations of one number were written, which shows that they are different values.
 * `isExact` says that the format distinguishes numbers from texts, as Jepsen's does.
 */
export const doubtTextsOfNumbers = (isExact: boolean): Doubt => ({
  refuses: false,
  lenient(history) {
    const { values } = columnsOf(history);

    // Most histories have no text of a number among their values. Texts have negative codes, so
    // the search has failed when it reaches 0.
    let code = -values.count;
    while (code < 0 && !(values.isScalar(code) && isNumberText(values.value(code)))) code++;
    if (code === 0) return null;

    const written = new Set<Json>();
    const returned = new Set<Json>();
    for (const { f, value, result } of history.operations) {
      // Records of whole operations may have the result of a read as its value.
      if (!returnsValue(f)) mapScalars(value, (scalar) => written.add(scalar).size);
      mapScalars(result, (scalar) => returned.add(scalar).size);
    }

    // Find a value that was read in one notation and written in the other.
    const numbers = new Set([...written].map(toNumber));
    const asRead = [...returned].find(
      (scalar) => !written.has(scalar) && numbers.has(toNumber(scalar)),
    );
    const wroteBothNotations = numbers.size < written.size;
    if (asRead === undefined || wroteBothNotations) return null;

    const asWritten = [...written].find((scalar) => toNumber(scalar) === toNumber(asRead));
    return {
      history: withNumbers(history),
      because: `${JSON.stringify(asWritten)} was written and ${JSON.stringify(asRead)} was read: add --map values=numbers if they are equal, or --map values=exact if not`,
      isRemote: isExact,
    };
  },
});

/** The same history, with numbers instead of texts such as "15". */
export const withNumbers = (history: History): History =>
  withChanges(history, ({ value, result }) => ({
    value: mapScalars(value, toNumber),
    result: mapScalars(result, toNumber),
  }));

const toNumber = (scalar: Json): Json => (isNumberText(scalar) ? Number(scalar) : scalar);

function mapScalars(value: Json, change: (scalar: Json) => Json): Json {
  if (value === null || typeof value !== "object") return change(value);
  if (isArray(value)) return value.map((member) => mapScalars(member, change));
  return Object.fromEntries(
    Object.entries(value).map(([name, member]) => [name, mapScalars(member, change)]),
  );
}
