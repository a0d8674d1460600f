/**
 * Applies a mapping to records, and proposes rules for the names and values that it does not
 * mention.
 *
 * Records of kvtest and Jepsen need no rules. For other logs, every rule that was used can be
 * printed, and a proposal that has a plausible alternative is a guess, which `doubts.ts` tests
 * against the verdict.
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
  readonly path: string;
  /** A position in `FIELDS`, or IGNORED, UNUSED or NESTED. */
  readonly field: number;
  /** Distinguishes the unused columns in `HistoryRecord.unused`. */
  readonly salt: number;
  /**
   * Of a nested column: which names are proposed for its members, and their columns by the codes of
   * their names.
   */
  readonly place: Place | null;
  readonly members: Map<number, Column>;
}

/** What a value says, and the rule that says so. `outcome` null: no rule does. */
interface Meaning {
  readonly outcome: Outcome | null;
  readonly selector: string;
  readonly isGiven: boolean;
}

interface OperationName {
  readonly code: number;
  readonly name: string;
  /** `other` if nothing declares the operation. */
  readonly answer: Signature["answer"];
}

const [F, KEY, TYPE, START, VERSION, RESULT_VERSION] = (
  ["f", "key", "type", "start", "version", "result-version"] as const
).map((field) => FIELDS.indexOf(field));
const TYPES = { invoke: INVOKE, ok: OK_WORD, fail: FAIL_WORD, info: INFO_WORD };
/** The only names that mean something in an operation of Jepsen. */
const OF_JEPSEN =
  /^(?:index|time|process|type|f|key|value|result|node|redirectedTo|error|siblings|phase|fault|final\?)$/;
/**
 * The key-value service of MIT's course 6.5840, in which a put names the version that it replaces.
 */
const VERSIONED = ["Input.Version", "Output.Version", "Output.Err"];
const RULES_SHOWN = 24;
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
  readonly #values: Values;
  readonly #problems: Problems;
  readonly #empty: number;
  readonly keepResults: boolean;
  readonly #columns = new Map<string, Column>();
  /** The first name of each field. */
  readonly #taken = new Map<number, string>();
  readonly #operations = new Map<number, OperationName>();
  readonly #meanings = new Map<string, Map<number, Meaning>>();
  readonly #rules = new Set<string>();
  /**
   * Whether the type is called "type" and the operation "f". Then invoke, ok, fail and info need no
   * other evidence.
   */
  #hasOwnNames = true;
  /** Whether the first call without an error had a type. */
  #hasType: boolean | null = null;

  /** `keepResults`: results are data whatever the operation is called. */
  constructor(mapping: Mapping, values: Values, problems: Problems, keepResults: boolean) {
    this.mapping = mapping;
    this.#values = values;
    this.#problems = problems;
    this.#empty = values.code("");
    this.keepResults = keepResults;
    this.isPlain = mapping.operations.size === 0 && mapping.outcomes.length === 0;
  }

  /** Whether anything but the names and types of kvtest and Jepsen was read. */
  get isForeign(): boolean {
    return !this.#hasOwnNames || this.#meanings.size > 0;
  }

  /** The name of a field in the log, if it has the field. */
  nameOf(field: Field): string | undefined {
    return this.#taken.get(FIELDS.indexOf(field));
  }

  /** Proposes the fields from the first record: the codes of its values by name. */
  begin(first: ReadonlyMap<string, number>, isEdn: boolean): void {
    const values = this.#values;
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
    const named = (field: string): string | undefined =>
      [...first.keys()].find(
        (name) => !fields.has(name) && proposeField(name, "top")?.field === field,
      );
    const names = [...first.keys()].map((name) => ({ name, parent: null as Column | null }));
    const input = named("value");
    const output = named("result");
    const type = first.get("type");
    const hasNoName =
      named("f") === undefined &&
      [...fields].every(([path, outcome]) => outcome !== "f" || path.includes("."));
    if (hasNoName && input !== undefined && values.entriesOf(first.get(input)!) !== null) {
      for (const [path, place] of [
        [input, "input"],
        [output ?? "Output", "output"],
      ] as const) {
        const parent = this.#add(path, NESTED, place);
        for (const [name] of values.entriesOf(first.get(path) ?? NULL) ?? []) {
          names.push({ name: values.text(name), parent });
        }
      }
    } else if (
      hasNoName &&
      !this.#taken.has(F!) &&
      type !== undefined &&
      signatureOf(operationNamed(values.text(type))) !== null
    ) {
      this.#add("type", F!);
    }
    const paths = names.map(({ name, parent }) => pathOf(name, parent));
    if (VERSIONED.every((path) => paths.includes(path) && !fields.has(path))) {
      this.#add(VERSIONED[0]!, VERSION!);
      this.#add(VERSIONED[1]!, RESULT_VERSION!);
    }
    const rank = ({ name, parent }: (typeof names)[number]): number =>
      proposeField(name, parent?.place ?? "top")?.rank ?? 99;
    for (const { name, parent } of names.sort((a, b) => rank(a) - rank(b))) {
      this.column(name, parent);
    }
    this.hasCalls = this.#taken.has(START!);
  }

  /** The column of a name. A field is proposed for one name only. */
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
    if (field !== -1 && !this.#taken.has(field)) return this.#add(path, field);
    return this.#add(
      path,
      isBookkeeping(name) || (path === "id" && this.#taken.has(KEY!)) ? IGNORED : UNUSED,
    );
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
    if (!this.#taken.has(field)) this.#taken.set(field, path);
    if ((field === TYPE || field === F) && path !== FIELDS[field]) {
      this.isPlain = this.#hasOwnNames = false;
    }
    if (FIELDS[field] === "unknown") this.isPlain = this.#hasOwnNames = false;
    if (/^(?:expected|version|result-version)$/.test(FIELDS[field] ?? "")) this.isPlain = false;
    return column;
  }

  /** Stores the value of a column in the record. */
  assign(record: HistoryRecord, column: Column, code: number): void {
    const values = this.#values;
    if (column.field === NESTED) {
      const entries = values.entriesOf(code);
      if (column.place === "output") record.result = entries === null ? code : NULL;
      else if (column.place === "input") record.value = NULL;
      for (const [name, member] of entries ??
        (column.place === null ? values.itemsOf(code).entries() : [])) {
        if (!column.members.has(name)) {
          column.members.set(name, this.column(values.text(name), column));
        }
        this.assign(record, column.members.get(name)!, member);
      }
    } else if (isTime(column.field)) {
      this.#problems.add(
        record.line,
        `${column.path}: times cannot be nested; move them with a function (--map FILE)`,
      );
    } else if (column.field !== UNUSED) record.set(column.field, code);
    else if (code !== NULL) {
      if (code === TRUE || code === FALSE) this.flags.add(column.path);
      record.unused =
        (record.unused + Math.imul(code ^ (code >>> 15) ^ 0x5bd1e995, column.salt)) | 0;
    }
  }

  /** Translates the name, the arguments and the outcome of a record. */
  apply(record: HistoryRecord): void {
    if (record.process === NEMESIS) return;
    const operation = this.#operations.get(record.f) ?? this.#addOperation(record.f);
    record.f = operation.code;
    // Porcupine's gets have an empty text as their argument.
    if (operation.answer === "value" && record.result !== ABSENT && record.value === this.#empty) {
      record.value = NULL;
    }
    const argument = record.value;
    if (!this.#hasOwnNames || !isType(record.type) || this.mapping.outcomes.length > 0) {
      this.#decide(record, operation);
    }
    const { name } = operation;
    if (name === "cas" && record.expected !== ABSENT) {
      record.value = this.#pair(record.expected, argument);
    } else if (name === "versioned-put" && record.version !== ABSENT) {
      record.value = this.#pair(record.version, argument);
    } else if (
      name === "versioned-get" &&
      record.type === OK_WORD &&
      this.#taken.has(RESULT_VERSION!)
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
    const isOfPorcupine = this.#taken.get(F!)?.includes(".") === true && this.#taken.has(KEY!);
    const renamed =
      this.mapping.operations.get(text) ??
      (typeof value === "number" && isOfPorcupine ? NUMBERED_OPERATIONS[value] : undefined);
    if (renamed !== undefined) this.#rules.add(`f:${patternOf(text)}=${renamed}`);
    let name = renamed ?? operationNamed(text);
    if (answerOf(name) === "none" && name !== "append" && this.#taken.has(VERSION!)) {
      name = "versioned-put";
    }
    if (answerOf(name) === "value" && this.#taken.has(RESULT_VERSION!)) name = "versioned-get";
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
   * Sets the type from all that the record says: its flag for unknown outcomes, its error, its type
   * and its result.
   */
  #decide(record: HistoryRecord, { name, answer }: OperationName): void {
    const { type, error, result, unknown } = record;
    const isPending = this.hasCalls && Number.isNaN(record.end);
    // An event without a type is rejected later.
    if (type === ABSENT && !this.hasCalls) return;
    const byType = type === ABSENT ? null : this.#meaning("type", type);
    const byError = error === ABSENT || error === NULL ? null : this.#meaning("error", error);
    const isAnswered = answer !== "none" && answer !== "other";
    let outcome = byType === null ? "ok" : byType.outcome;
    let guess: Meaning | null = null;
    if (outcome === "invoke") record.type = INVOKE;
    if (outcome === "invoke") return;
    if (
      isPending ||
      (unknown !== ABSENT && unknown !== NULL && unknown !== FALSE && unknown !== 0)
    ) {
      outcome = "info";
    } else if (
      byError !== null &&
      byError.outcome !== "ok" &&
      (byError.isGiven || !this.#hasOwnNames || !isType(type))
    ) {
      if (byError.outcome !== null) outcome = byError.outcome;
      else if (outcome === "ok" && byType !== null) return this.#refuse(record, byError);
      // An error does not say that nothing happened.
      else if (outcome !== "fail") [outcome, guess] = ["info", isAnswered ? byError : null];
    } else if ((this.#hasType ??= this.#taken.has(TYPE!)) !== (byType !== null)) {
      return this.#problems.add(
        record.line,
        `"${this.#taken.get(TYPE!)}" is in some lines and missing in others`,
      );
    } else if (byType?.outcome === null) {
      const isError = /error/i.test(byType.selector);
      if (type !== FALSE && !isError) return this.#refuse(record, byType);
      // In the output of a cas, false is the answer. Elsewhere it may stand for any failure.
      if (!isError && answer === "condition" && this.#taken.get(TYPE!)!.includes(".")) {
        outcome = "no";
      } else [outcome, guess] = [isError ? "info" : "fail", isError && !isAnswered ? null : byType];
    }
    if (outcome === "ok" && result !== ABSENT && result !== NULL) {
      const isData = this.keepResults || (name === "cas" && this.mapping.returns === "state");
      if (name === "cas" && !isData && this.#mayBeFound(record)) return this.#refuseCas(record);
      const isOutcome =
        (answer === "none" || answer === "condition") && !isData && result !== record.value;
      const byResult =
        isOutcome || this.#hasRules(name) ? this.#meaning(name, result, isOutcome) : null;
      if (isOutcome && byResult!.outcome === null) return this.#refuse(record, byResult!);
      outcome = byResult?.outcome ?? outcome;
      if (outcome === "no" && answer === "none" && !byResult!.isGiven) guess = byResult;
      if (outcome === "ok" && isOutcome) record.result = ABSENT;
    }
    if (outcome === "no" && isAnswered) {
      [record.result, record.error] = [returnsValue(name) ? NULL : FALSE, ABSENT];
    }
    // Otherwise false would count as a refusal.
    else if (outcome !== "ok" && record.result === FALSE && !(this.#hasOwnNames && isType(type))) {
      record.result = ABSENT;
    }
    const refusalType = isAnswered ? OK_WORD : FAIL_WORD;
    record.type = outcome === "no" ? refusalType : TYPES[outcome ?? "info"];
    if (guess === null) return;
    record.isGuess = true;
    if (this.guesses.size < RULES_SHOWN) this.guesses.add(guess.selector);
    if (guess.outcome === null && this.#rules.size < RULES_SHOWN) {
      this.#rules.add(`${guess.selector}=${outcome}`);
    }
  }

  /**
   * Whether a cas would have the opposite outcome if its result were the value that it found, and
   * no rule says.
   */
  #mayBeFound({ result, value, expected }: HistoryRecord): boolean {
    const isPair = expected === ABSENT && value !== ABSENT && this.#values.lengthOf(value) === 2;
    const from = isPair ? this.#values.member(value, 0) : expected;
    const isOpposite =
      result === value
        ? this.mapping.returns === undefined && from !== ABSENT && result !== from
        : (result === 0 && from === 0) || (result === 1 && from !== 1);
    const text = isOpposite ? this.#values.text(result) : "";
    return (
      isOpposite &&
      !this.mapping.outcomes.some((rule) => rule.of === "cas" && selects(rule.text, text))
    );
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

  #refuse(record: HistoryRecord, { selector }: Meaning): void {
    const [of, text] = selector.split(/:(.*)/);
    const what =
      of === "type" || of === "error"
        ? `"${this.#taken.get(FIELDS.indexOf(of))}"`
        : `the result of ${of}`;
    const outcomes =
      this.hasCalls || of !== "type" ? "ok, fail, info or no" : "invoke, ok, fail or info";
    const advice = `--map '${selector}=OUTCOME' says which it means${of === "cas" ? `, or ${IF_FOUND}` : ""}`;
    const asData =
      of === "type" || of === "error"
        ? ""
        : "; a model of your own gets it with --model FILE or keepResults";
    this.#reject(record, `${what} is ${text} (expected ${outcomes}; ${advice}${asData})`);
  }

  #reject(record: HistoryRecord, message: string): void {
    this.#problems.add(record.line, message);
    record.type = ABSENT;
    record.isRefused = true;
  }

  /** `of`: type, error, or the operation that returned the value. */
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
    this.#meanings.set(of, meanings.set(code, meaning));
    return meaning;
  }

  /** The names that no rule mentions. */
  unused(): readonly string[] {
    return [...this.#columns.values()]
      .filter(({ field }) => field === UNUSED)
      .map(({ path }) => path);
  }

  /**
   * The rules that were used, except for fields under their own names; and the names that were not
   * used.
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
    const rules = [
      ...fields,
      ...this.#rules,
      ...(values ? [`values=${values}`] : []),
      ...(ties ? [`ties=${ties}`] : []),
      ...(returns ? [`returns=${returns}`] : []),
    ];
    const unused = this.unused();
    return [
      ...(rules.length === 0 ? [] : [`read with --map '${rules.join(",")}'`]),
      ...(unused.length === 0 ? [] : [`not used: ${unused.slice(0, RULES_SHOWN).join(", ")}`]),
    ];
  }

  addRule(rule: string): void {
    this.#rules.add(rule);
  }
}

const pathOf = (name: string, parent: Column | null): string =>
  parent === null ? name : `${parent.path}.${name}`;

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
