/**
 * Applies a mapping to records, and proposes rules for the names and values that it does not
 * mention.
 *
 * A *rule* says what a name or a value in a log means (`mapping.ts`). The user gives some rules,
 * and kvtest *proposes* the others. A proposal that has a plausible alternative is a *guess*, and
 * `doubts.ts` tests whether the verdict depends on it. Records of kvtest and Jepsen need no rules.
 * For other logs, the rules that were used are printed.
 */

import { answerOf, returnsValue, type Signature, signatureOf } from "../model/signatures.js";
import { type Field, FIELDS, type HistoryRecord, isTime, isType } from "./history-record.js";
import { type Mapping, type Outcome, patternOf, selects } from "./mapping.js";
import type { Problems } from "./problems.js";
import {
  isBookkeeping,
  NUMBERED_OPERATIONS,
  operationNamed,
  type Place,
  proposeField,
  proposeOutcome,
} from "./proposals.js";
import { ABSENT, IGNORED, NESTED, UNUSED } from "./record-constants.js";
import {
  FAIL_WORD,
  FALSE,
  INFO_WORD,
  INVOKE,
  NEMESIS,
  NULL,
  OK_WORD,
  TRUE,
  type Values,
} from "./values.js";

/** A name in the log, and where its values go. */
export interface Column {
  /** The name, preceded by the names that it is nested in, such as `Input.Key`. */
  readonly path: string;
  /** A position in `FIELDS`, or IGNORED, UNUSED or NESTED. */
  readonly field: number;
  /** Distinguishes the unused columns in `HistoryRecord.unused`. */
  readonly salt: number;
  /** For a nested column, the table of names that are proposed for its members. */
  readonly place: Place | null;
  /** For a nested column, the columns of its members by the codes of their names. */
  readonly members: Map<number, Column>;
}

/** What a value says about an operation, and the rule that says so. */
interface Meaning {
  /** null if no rule applies to the value. */
  readonly outcome: Outcome | null;
  /** The left side of the rule, such as `error:ErrNoKey`. */
  readonly selector: string;
  /** Whether the user gave the rule. Otherwise kvtest proposed it. */
  readonly isGiven: boolean;
}

/** A name in the first record, with the column in which it is nested. */
interface FirstName {
  readonly name: string;
  readonly parent: Column | null;
}

/** An operation after the mapping has renamed it. */
interface OperationName {
  /** The code that `f` gets in the record. */
  readonly code: number;
  readonly name: string;
  /** What the operation returns; `other` if no built-in model knows the operation. */
  readonly answer: Signature["answer"];
}

const F = FIELDS.indexOf("f");
const KEY = FIELDS.indexOf("key");
const TYPE = FIELDS.indexOf("type");
const START = FIELDS.indexOf("start");
const VERSION = FIELDS.indexOf("version");
const RESULT_VERSION = FIELDS.indexOf("result-version");

const TYPES = { invoke: INVOKE, ok: OK_WORD, fail: FAIL_WORD, info: INFO_WORD };
/** The only names that mean something in an operation of Jepsen. */
const OF_JEPSEN =
  /^(?:index|time|process|type|f|key|value|result|node|redirectedTo|error|siblings|phase|fault|final\?)$/;
/**
 * The names by which a log of MIT's course 6.5840 is recognised. In its key-value service, a put
 * names the version that it replaces.
 */
const VERSIONED = ["Input.Version", "Output.Version", "Output.Err"];
/** The most rules, guesses or unused names that a message lists. */
const RULES_SHOWN = 24;
/** Names for which no field is proposed come after all others. */
const LAST_RANK = 99;
const IF_FOUND = "--map returns=state if it is the value that the cas found";

export class Mapper {
  /**
   * Whether records have the names of kvtest and Jepsen, so that `apply` changes nothing if their
   * type is known.
   */
  isPlain: boolean;
  /** Whether the records are operations of Jepsen, which may have any other members. */
  isJepsen = false;
  /** Whether each record is a whole operation instead of an event. */
  hasCalls = false;
  /** The selectors of the proposals that were guesses. */
  readonly guesses = new Set<string>();
  /** The unused names that held true or false. */
  readonly flags = new Set<string>();
  readonly mapping: Mapping;
  /** Whether results are data, whatever the operation is called. */
  readonly keepResults: boolean;

  readonly #values: Values;
  readonly #problems: Problems;
  /** The code of the empty text. */
  readonly #emptyTextCode: number;
  /** The columns by their paths. */
  readonly #columns = new Map<string, Column>();
  /** For each field, the path of the first column that was assigned to it. */
  readonly #pathOfField = new Map<number, string>();
  /** The operations by the codes of their names in the log. */
  readonly #operations = new Map<number, OperationName>();
  /** The cache of `#meaning`, by its arguments `of` and `code`. */
  readonly #meanings = new Map<string, Map<number, Meaning>>();
  /** The rules about operations and outcomes that were used, for `describe`. */
  readonly #rules = new Set<string>();
  /**
   * Whether the type is called "type" and the operation "f". Then invoke, ok, fail and info need no
   * other evidence.
   */
  #hasOwnNames = true;
  /** Whether the first record without an error had a type. All such records must agree. */
  #hasType: boolean | null = null;

  constructor(mapping: Mapping, values: Values, problems: Problems, keepResults: boolean) {
    this.mapping = mapping;
    this.#values = values;
    this.#problems = problems;
    this.#emptyTextCode = values.code("");
    this.keepResults = keepResults;
    this.isPlain = mapping.operations.size === 0 && mapping.outcomes.length === 0;
  }

  /** Whether anything but the names and types of kvtest and Jepsen was read. */
  get isForeign(): boolean {
    return !this.#hasOwnNames || this.#meanings.size > 0;
  }

  /** The name of a field in the log, if it has the field. */
  nameOf(field: Field): string | undefined {
    return this.#pathOfField.get(FIELDS.indexOf(field));
  }

  /** Proposes the fields from the first record, which is given as the codes of values by name. */
  begin(first: ReadonlyMap<string, number>, isEdn: boolean): void {
    const { fields } = this.mapping;
    this.isJepsen =
      isEdn &&
      first.has("process") &&
      first.has("f") &&
      isType(first.get("type") ?? ABSENT) &&
      !first.has("start");
    for (const [path, field] of fields) {
      this.#add(path, field === "ignore" ? IGNORED : FIELDS.indexOf(field));
    }
    if (this.isJepsen) return;

    const topNames = [...first.keys()].map((name): FirstName => ({ name, parent: null }));
    const names = [...topNames, ...this.#locateOperation(first)];
    const paths = names.map(({ name, parent }) => pathOf(name, parent));
    if (VERSIONED.every((path) => paths.includes(path) && !fields.has(path))) {
      this.#add(VERSIONED[0]!, VERSION);
      this.#add(VERSIONED[1]!, RESULT_VERSION);
    }

    // If several names fit a field, the one with the lowest rank gets it.
    const rank = ({ name, parent }: FirstName): number =>
      proposeField(name, parent?.place ?? "top")?.rank ?? LAST_RANK;
    for (const { name, parent } of names.sort((a, b) => rank(a) - rank(b))) {
      this.column(name, parent);
    }
    this.hasCalls = this.#pathOfField.has(START);
  }

  /**
   * If no member of the first record names the operation, the operation may be nested in the input
   * and the output, or be called "type". Adds the columns for that, and returns the nested names.
   */
  #locateOperation(first: ReadonlyMap<string, number>): readonly FirstName[] {
    const values = this.#values;
    const { fields } = this.mapping;
    const named = (field: string): string | undefined =>
      [...first.keys()].find(
        (name) => !fields.has(name) && proposeField(name, "top")?.field === field,
      );
    const hasNoName =
      named("f") === undefined &&
      [...fields].every(([path, field]) => field !== "f" || path.includes("."));
    if (!hasNoName) return [];

    const nest = (path: string, place: Place): FirstName[] => {
      const parent = this.#add(path, NESTED, place);
      const members = values.entriesOf(first.get(path) ?? NULL) ?? [];
      return members.map(([name]) => ({ name: values.text(name), parent }));
    };
    const input = named("value");
    if (input !== undefined && values.entriesOf(first.get(input)!) !== null) {
      return [...nest(input, "input"), ...nest(named("result") ?? "Output", "output")];
    }

    const type = first.get("type");
    if (this.#pathOfField.has(F) || type === undefined) return [];
    if (signatureOf(operationNamed(values.text(type))) !== null) this.#add("type", F);
    return [];
  }

  /** Finds or adds the column of a name. Each field is proposed for at most one name. */
  column(name: string, parent: Column | null = null): Column {
    const path = pathOf(name, parent);
    const known = this.#columns.get(path);
    if (known !== undefined) return known;
    if ([...this.mapping.fields.keys()].some((other) => other.startsWith(`${path}.`))) {
      return this.#add(path, NESTED);
    }

    const place = parent === null ? "top" : parent.place;
    const proposed =
      place === null || (this.isJepsen && !OF_JEPSEN.test(path)) ? null : proposeField(name, place);
    const field = proposed === null ? -1 : FIELDS.indexOf(proposed.field);
    if (field !== -1 && !this.#pathOfField.has(field)) return this.#add(path, field);

    const isIgnored = isBookkeeping(name) || (path === "id" && this.#pathOfField.has(KEY));
    return this.#add(path, isIgnored ? IGNORED : UNUSED);
  }

  #add(path: string, field: number, place: Place | null = null): Column {
    const column = {
      path,
      field,
      place,
      salt: Math.imul(this.#columns.size + 1, 0x9e3779b1) | 1,
      members: new Map(),
    };
    this.#columns.set(path, column);
    if (!this.#pathOfField.has(field)) this.#pathOfField.set(field, path);

    const isRenamed = (field === TYPE || field === F) && path !== FIELDS[field];
    if (isRenamed || FIELDS[field] === "unknown") {
      this.isPlain = false;
      this.#hasOwnNames = false;
    }
    if (/^(?:expected|version|result-version)$/.test(FIELDS[field] ?? "")) this.isPlain = false;
    return column;
  }

  /** Stores the value of a column in the record. */
  assign(record: HistoryRecord, column: Column, code: number): void {
    if (column.field === NESTED) {
      this.#assignMembers(record, column, code);
    } else if (isTime(column.field)) {
      this.#problems.add(
        record.line,
        `${column.path}: times cannot be nested; move them with a function (--map FILE)`,
      );
    } else if (column.field !== UNUSED) {
      record.set(column.field, code);
    } else if (code !== NULL) {
      if (code === TRUE || code === FALSE) this.flags.add(column.path);

      // The hashes are summed, so that the order of the members does not matter.
      record.unused =
        (record.unused + Math.imul(code ^ (code >>> 15) ^ 0x5bd1e995, column.salt)) | 0;
    }
  }

  #assignMembers(record: HistoryRecord, column: Column, code: number): void {
    const values = this.#values;
    const entries = values.entriesOf(code);
    if (column.place === "output") record.result = entries === null ? code : NULL;
    else if (column.place === "input") record.value = NULL;

    // The members of a list are named by their positions.
    const members = entries ?? (column.place === null ? values.itemsOf(code).entries() : []);
    for (const [name, member] of members) {
      if (!column.members.has(name)) {
        column.members.set(name, this.column(values.text(name), column));
      }
      this.assign(record, column.members.get(name)!, member);
    }
  }

  /** Translates the name, the arguments and the outcome of a record. */
  apply(record: HistoryRecord): void {
    if (record.process === NEMESIS) return;
    const operation = this.#operations.get(record.f) ?? this.#addOperation(record.f);
    record.f = operation.code;

    // Porcupine's gets have an empty text as their argument.
    if (
      operation.answer === "value" &&
      record.result !== ABSENT &&
      record.value === this.#emptyTextCode
    ) {
      record.value = NULL;
    }

    const argument = record.value;
    if (!this.#hasOwnNames || !isType(record.type) || this.mapping.outcomes.length > 0) {
      this.#decideType(record, operation);
    }

    // Conditions and versions that have fields of their own become part of a pair.
    const { name } = operation;
    if (name === "cas" && record.expected !== ABSENT) {
      record.value = this.#pair(record.expected, argument);
    } else if (name === "versioned-put" && record.version !== ABSENT) {
      record.value = this.#pair(record.version, argument);
    } else if (
      name === "versioned-get" &&
      record.type === OK_WORD &&
      this.#pathOfField.has(RESULT_VERSION)
    ) {
      record.result = this.#pair(
        record.result === ABSENT ? argument : record.result,
        Math.max(0, record.resultVersion),
      );
    } else if (
      record.expected !== ABSENT &&
      record.expected !== NULL &&
      operation.answer === "none"
    ) {
      this.#problems.add(
        record.line,
        `this ${name} expects a value: if it is a compare-and-set, add --map f:${name}=cas`,
      );
    }
  }

  #pair(a: number, b: number): number {
    return this.#values.ofList([a === ABSENT ? NULL : a, b === ABSENT ? NULL : b], 0, 2);
  }

  #addOperation(code: number): OperationName {
    const value = code === ABSENT ? null : this.#values.value(code);
    const text = code === ABSENT ? "" : this.#values.text(code);
    const isOfPorcupine =
      this.#pathOfField.get(F)?.includes(".") === true && this.#pathOfField.has(KEY);
    const renamed =
      this.mapping.operations.get(text) ??
      (typeof value === "number" && isOfPorcupine ? NUMBERED_OPERATIONS[value] : undefined);
    if (renamed !== undefined) this.#rules.add(`f:${patternOf(text)}=${renamed}`);

    let name = renamed ?? operationNamed(text);
    if (answerOf(name) === "none" && name !== "append" && this.#pathOfField.has(VERSION)) {
      name = "versioned-put";
    }
    if (answerOf(name) === "value" && this.#pathOfField.has(RESULT_VERSION)) name = "versioned-get";

    const isNamed = renamed !== undefined || typeof value === "string";
    const operation = {
      code: isNamed ? this.#values.code(name) : code,
      name,
      answer: answerOf(name),
    };
    this.#operations.set(code, operation);
    return operation;
  }

  /**
   * Sets the type of a record from everything that the record says about its outcome. The first of
   * these that applies decides:
   *
   * 1. A call without an end, or a record with the flag `unknown`, has an unknown outcome.
   * 2. An error decides, unless it means "no error". In a record with Jepsen's own type, an error
   *    decides only if the user gave a rule for it.
   * 3. The type decides. A call without a type has succeeded.
   *
   * If the operation then seems to have succeeded, its result may still say otherwise.
   */
  #decideType(record: HistoryRecord, { name, answer }: OperationName): void {
    const { type, error, result, unknown } = record;
    // An event without a type is rejected later.
    if (type === ABSENT && !this.hasCalls) return;

    const byType = type === ABSENT ? null : this.#meaning("type", type);
    const byError = error === ABSENT || error === NULL ? null : this.#meaning("error", error);
    let outcome = byType === null ? "ok" : byType.outcome;
    if (outcome === "invoke") {
      record.type = INVOKE;
      return;
    }

    const isPending = this.hasCalls && Number.isNaN(record.end);
    const isFlagged = unknown !== ABSENT && unknown !== NULL && unknown !== FALSE && unknown !== 0;
    const hasOwnType = this.#hasOwnNames && isType(type);
    const isAnswered = answer !== "none" && answer !== "other";
    let guess: Meaning | null = null;
    if (isPending || isFlagged) {
      outcome = "info";
    } else if (byError !== null && byError.outcome !== "ok" && (byError.isGiven || !hasOwnType)) {
      // The error decides. An unknown error in a record whose type says ok is a contradiction.
      if (byError.outcome !== null) {
        outcome = byError.outcome;
      } else if (outcome === "ok" && byType !== null) {
        return this.#refuse(record, byError);
      } else if (outcome !== "fail") {
        // An unknown error does not prove that nothing happened.
        outcome = "info";
        if (isAnswered) guess = byError;
      }
    } else {
      // The type decides.
      this.#hasType ??= this.#pathOfField.has(TYPE);
      if (this.#hasType !== (byType !== null)) {
        return this.#problems.add(
          record.line,
          `"${this.#pathOfField.get(TYPE)}" is in some lines and missing in others`,
        );
      }

      // No rule applies to the type. Only false and texts that mention an error are accepted.
      if (byType?.outcome === null) {
        if (/error/i.test(byType.selector)) {
          outcome = "info";
          if (isAnswered) guess = byType;
        } else if (type !== FALSE) {
          return this.#refuse(record, byType);
        } else if (answer === "condition" && this.#pathOfField.get(TYPE)!.includes(".")) {
          // In the output of a cas, false is the answer. Elsewhere it may stand for any failure.
          outcome = "no";
        } else {
          outcome = "fail";
          guess = byType;
        }
      }
    }

    // The result of an operation that seems to have succeeded may say otherwise.
    if (outcome === "ok" && result !== ABSENT && result !== NULL) {
      const isData = this.keepResults || (name === "cas" && this.mapping.returns === "state");
      if (name === "cas" && !isData && this.#mayBeFound(record)) return this.#refuseCas(record);

      // For a write or a conditional update, a result other than the argument is a status.
      const isOutcome =
        (answer === "none" || answer === "condition") && !isData && result !== record.value;
      const byResult =
        isOutcome || this.#hasRules(name) ? this.#meaning(name, result, isOutcome) : null;
      if (isOutcome && byResult!.outcome === null) return this.#refuse(record, byResult!);

      outcome = byResult?.outcome ?? outcome;
      if (outcome === "no" && answer === "none" && !byResult!.isGiven) guess = byResult;
      if (outcome === "ok" && isOutcome) record.result = ABSENT;
    }

    // A negative answer, such as "not found", is a successful operation with an empty result. For
    // an operation that has no answer, it is a failure.
    if (outcome === "no" && isAnswered) {
      record.result = returnsValue(name) ? NULL : FALSE;
      record.error = ABSENT;
    } else if (outcome !== "ok" && record.result === FALSE && !hasOwnType) {
      // A result of false would count as a refusal.
      record.result = ABSENT;
    }
    const refusalType = isAnswered ? OK_WORD : FAIL_WORD;
    record.type = outcome === "no" ? refusalType : TYPES[outcome ?? "info"];
    if (guess !== null) this.#noteGuess(record, guess, outcome);
  }

  #noteGuess(record: HistoryRecord, guess: Meaning, outcome: Outcome | null): void {
    record.isGuess = true;
    if (this.guesses.size < RULES_SHOWN) this.guesses.add(guess.selector);
    if (guess.outcome === null && this.#rules.size < RULES_SHOWN) {
      this.#rules.add(`${guess.selector}=${outcome}`);
    }
  }

  /**
   * Whether a cas would have the opposite outcome if its result were the value that it found, and
   * no rule says what the result means.
   */
  #mayBeFound({ result, value, expected }: HistoryRecord): boolean {
    const isPair = expected === ABSENT && value !== ABSENT && this.#values.lengthOf(value) === 2;
    const from = isPair ? this.#values.member(value, 0) : expected;

    // A result that repeats the new value suggests success, and so does 1, whereas 0 suggests a
    // refusal. As the value found, a result means success only if it equals `from`.
    const isOpposite =
      result === value
        ? this.mapping.returns === undefined && from !== ABSENT && result !== from
        : (result === 0 && from === 0) || (result === 1 && from !== 1);
    if (!isOpposite) return false;

    const text = this.#values.text(result);
    return !this.mapping.outcomes.some((rule) => rule.of === "cas" && selects(rule.text, text));
  }

  #hasRules(of: string): boolean {
    return this.mapping.outcomes.length > 0 && this.mapping.outcomes.some((rule) => rule.of === of);
  }

  #refuseCas(record: HistoryRecord): void {
    const other =
      record.result === record.value
        ? "returns=argument if it repeats the new value"
        : "'cas:1=ok,cas:0=no' if it says whether the cas succeeded";
    const text = this.#values.text(record.result);
    this.#reject(record, `the result of cas is ${text}: add --map ${other}, or ${IF_FOUND}`);
  }

  /** Rejects a record because no rule says what one of its values means. */
  #refuse(record: HistoryRecord, { selector }: Meaning): void {
    const [of, text] = selector.split(/:(.*)/);
    const isOfField = of === "type" || of === "error";
    const what = isOfField
      ? `"${this.#pathOfField.get(FIELDS.indexOf(of))}"`
      : `the result of ${of}`;

    const outcomes =
      this.hasCalls || of !== "type" ? "ok, fail, info or no" : "invoke, ok, fail or info";
    const ifCas = of === "cas" ? `, or ${IF_FOUND}` : "";
    const advice = `--map '${selector}=OUTCOME' says which it means${ifCas}`;
    const asData = isOfField
      ? ""
      : "; a model of your own gets it with --model FILE or keepResults";
    this.#reject(record, `${what} is ${text} (expected ${outcomes}; ${advice}${asData})`);
  }

  #reject(record: HistoryRecord, message: string): void {
    this.#problems.add(record.line, message);
    record.type = ABSENT;
    record.isRefused = true;
  }

  /** Finds what a value means. `of` is "type", "error", or the operation that returned it. */
  #meaning(of: string, code: number, mayPropose = true): Meaning {
    const meanings = this.#meanings.get(of) ?? new Map<number, Meaning>();
    const known = meanings.get(code);
    if (known !== undefined) return known;

    const text = this.#values.text(code);
    const rule = this.mapping.outcomes.find((each) => each.of === of && selects(each.text, text));
    const outcome = rule?.kind ?? (mayPropose ? propose(of, code, text) : null);
    const meaning = {
      outcome,
      selector: `${of}:${rule?.text ?? patternOf(text)}`,
      isGiven: rule !== undefined,
    };

    const isObvious = rule === undefined && (text === outcome || text === "");
    if (outcome !== null && !isObvious && this.#rules.size < RULES_SHOWN) {
      this.#rules.add(`${meaning.selector}=${outcome}`);
    }
    meanings.set(code, meaning);
    this.#meanings.set(of, meanings);
    return meaning;
  }

  /** The names that no rule mentions. */
  unused(): readonly string[] {
    return [...this.#columns.values()]
      .filter(({ field }) => field === UNUSED)
      .map(({ path }) => path);
  }

  /**
   * Notes for the user: the rules that were used, except for fields under their own names, and the
   * names that were not used.
   */
  describe(): readonly string[] {
    const fields = [...this.#columns.values()]
      .filter(
        ({ path, field }) =>
          field <= IGNORED &&
          path !== FIELDS[field] &&
          path !== "final?" &&
          !(this.isJepsen && isBookkeeping(path)),
      )
      .sort((a, b) => a.field - b.field)
      .map(({ path, field }) => `${FIELDS[field] ?? "ignore"}=${path}`);

    const { values, ties, returns } = this.mapping;
    const rules = [...fields, ...this.#rules];
    if (values) rules.push(`values=${values}`);
    if (ties) rules.push(`ties=${ties}`);
    if (returns) rules.push(`returns=${returns}`);

    const notes: string[] = [];
    const unused = this.unused();
    if (rules.length > 0) notes.push(`read with --map '${rules.join(",")}'`);
    if (unused.length > 0) notes.push(`not used: ${unused.slice(0, RULES_SHOWN).join(", ")}`);
    return notes;
  }

  addRule(rule: string): void {
    this.#rules.add(rule);
  }
}

const pathOf = (name: string, parent: Column | null): string =>
  parent === null ? name : `${parent.path}.${name}`;

/** The outcome that a value usually means, or null if it is unclear. `of` is as for `#meaning`. */
function propose(of: string, code: number, text: string): Outcome | null {
  const word = proposeOutcome(text);
  if (of === "type") {
    if (code === TRUE) return "ok";
    return code === NULL ? "info" : word;
  }

  if (word === "invoke") return null;
  if (of === "error") {
    if (code === FALSE || code === 0 || /^(?:|<?nil>?|none)$/i.test(text)) return "ok";
    return word === "fail" ? null : word;
  }

  // Where there is no condition, a number may as well be a version, a position or a count.
  const isFlag = answerOf(of) === "condition";
  if (code === TRUE || (code === 1 && isFlag) || text === "") return "ok";
  return code === FALSE || (code === 0 && isFlag) ? "no" : word;
}
