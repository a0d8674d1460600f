/**
 * Declares and validates options. An option is one zod schema, declared next to the code that uses
 * it. The flag, the field in YAML, the type and its hover text, the help and the validation all
 * derive from that schema. Every schema accepts a typed value, such as 5, and the same value as
 * text, such as "5".
 *
 * Functions that validate append to a list of `problems` instead of throwing, so that the user
 * learns of all mistakes at once.
 */

import * as z from "zod";
import { invalidValue, toKebabCase } from "../../checker/base/text.js";

/**
 * `Help` is part of the type, so that the build can copy it into the declarations as hover text.
 */
export interface Option<Help extends string = string, Input = unknown, Value = unknown>
  extends z.ZodType<Value, Input> {
  readonly description?: Help;
}

/** Options by their names in camel case: `timeLimit` is `time-limit` on the command line. */
export type Options = { readonly [name: string]: Option };
export type Inputs<Shape extends Options> = {
  readonly [name in keyof Shape]?: z.input<Shape[name]>;
};
export type Values<Shape extends Options> = {
  readonly [name in keyof Shape]: z.output<Shape[name]>;
};
/** Values that have not been validated, by name. */
export type Given = { readonly [name: string]: unknown };

/**
 * The options of a test by their names in camel case, with pairs as objects. Their values have not been
 * validated.
 */
export type GivenOptions = Given & { readonly set?: Given; readonly nodeCommand?: Given };

export interface OptionMeta {
  /** Stands for the value in help, such as `<n>`. It is empty for a flag without a value. */
  readonly placeholder?: string;
  /**
   * If set, repeating the flag extends its value. The values of a "list" are joined by commas, and
   * those of "pairs" are collected in an array.
   */
  readonly form?: "list" | "pairs";
  /** Set for a duration or a range of them, which a program must write with a unit. */
  readonly isTime?: boolean;
  readonly default?: string | number | boolean;
  /**
   * The section of the short help that shows the option. Without a group, the option is shown only
   * on request.
   */
  readonly group?: "Test:" | "Faults:" | "Cluster:" | "The reference store, without --db:";
  /**
   * The values that `kvtest campaign` draws from, where null stands for the default. What the
   * database promises must not depend on these values. An option without this field is not drawn.
   */
  readonly drawn?: readonly (string | null)[];
}

// Only this file writes the metadata of options, so the cast is safe.
export const readMeta = (schema: z.ZodType): OptionMeta => (schema.meta() ?? {}) as OptionMeta;

/** Declares an option. Without a default its value may be undefined. */
export function option<const Help extends string, Input, Value>(
  help: Help,
  schema: z.ZodType<Value, Input>,
  meta: OptionMeta & Required<Pick<OptionMeta, "default">>,
): Option<Help, Input, Value>;
export function option<const Help extends string, Input, Value>(
  help: Help,
  schema: z.ZodType<Value, Input>,
  meta?: OptionMeta,
): Option<Help, Input, Value | undefined>;
export function option(help: string, schema: z.ZodType, meta: OptionMeta = {}): Option {
  const whole = meta.default === undefined ? schema.optional() : schema.prefault(meta.default);
  return whole.meta({ ...readMeta(schema), ...meta, description: help });
}

/** The calls of the library that programs have made, and that have not ended. */
let callsOfPrograms = 0;

/** The command line and the library share their validation. During this work, its messages name options and not flags. */
export async function speakToProgram<Result>(work: () => Promise<Result>): Promise<Result> {
  callsOfPrograms++;
  try {
    return await work();
  } finally {
    callsOfPrograms--;
  }
}

export const toFlag = (name: string): string => `--${toKebabCase(name)}`;

/** An option as the user writes it: `--time-limit`, or `timeLimit` in a program. */
export function nameOption(name: string): string {
  if (callsOfPrograms === 0) return toFlag(name);
  return name === "db" ? "database" : name;
}

/** The same within a sentence, where a name without dashes would be taken for a word. */
export const spell = (name: string): string =>
  callsOfPrograms === 0 ? toFlag(name) : `\`${nameOption(name)}\``;

/** The same as a field: `time-limit`, or `timeLimit` in a program. */
export const nameField = (name: string): string =>
  callsOfPrograms === 0 ? toKebabCase(name) : name;

/** Writes a value as on the command line, where lists and pairs have commas. */
export const formatValue = (value: unknown): string =>
  typeof value === "object" && value !== null && !Array.isArray(value)
    ? Object.entries(value)
        .map((pair) => pair.join(":"))
        .join(",")
    : String(value);

/**
 * Finds the name of the option that the user wrote in camel case or in kebab case.
 */
export const findOption = (shape: Options, written: string): string | undefined =>
  Object.hasOwn(shape, written)
    ? written
    : Object.keys(shape).find((name) => toKebabCase(name) === written);

/**
 * Validates the values of these options, and ignores other names. An invalid value adds a problem
 * and is replaced by the default, so that validation can go on. `write` gives a name its form in
 * messages.
 */
export function readOptions<Shape extends Options>(
  shape: Shape,
  given: Given,
  problems: string[],
  write: (name: string) => string = nameOption,
): Values<Shape> {
  const entries = Object.entries(shape).map(([name, schema]) => {
    const value = given[name] ?? given[toKebabCase(name)];
    const parsed = schema.safeParse(value);
    if (parsed.success) return [name, parsed.data];
    problems.push(invalidValue(write(name), formatValue(value), parsed.error.issues[0]!.message));
    return [name, schema.parse(undefined)];
  });
  return Object.fromEntries(entries) as Values<Shape>; // each was parsed by its schema
}

/** Such as `--set workload.keys`. */
export const nameSetting = (name: string, prefix = ""): string =>
  `${spell("set")} ${prefix}${toKebabCase(name)}`;

/** Validates a single flag. Returns undefined if there is no text, or after adding a problem. */
export const parseValue = <Value>(
  flag: string,
  text: unknown,
  schema: z.ZodType<Value>,
  problems: string[],
): Value | undefined =>
  readOptions({ "": schema.optional() }, { "": text }, problems, () => flag)[""];

/**
 * Like `readOptions`, for `--set`. A name that is not in `shape` is a problem too. `owner` says in
 * messages whose settings they are, such as "the workload bank".
 */
export function readSettings<Shape extends Options>(
  shape: Shape,
  given: Given,
  problems: string[],
  { owner, prefix = "" }: { readonly owner: string; readonly prefix?: string },
): Values<Shape> {
  const names = Object.keys(shape).map((name) => prefix + toKebabCase(name));
  for (const [name, value] of Object.entries(given)) {
    if (value !== undefined && findOption(shape, name) === undefined) {
      const expected =
        names.length === 0 ? `${owner} has no settings` : `${owner} has ${names.join(", ")}`;
      problems.push(
        invalidValue(nameOption("set"), `${prefix}${name}=${formatValue(value)}`, expected),
      );
    }
  }
  return readOptions(shape, given, problems, (name) => nameSetting(name, prefix));
}

/**
 * A database, workload or fault that has a name and options. Call it to get the value.
 * @throws RangeError for invalid options
 */
export interface Preset<Shape extends Options, T> {
  (options?: Inputs<Shape>): T;
  readonly options: Shape;
  /** The value of options that have been validated. */
  create(values: Values<Shape>): T;
}

/**
 * The property that records which preset returned a value. It is not enumerable, so that a copy
 * with changes is no longer taken for the preset.
 */
const CALL = Symbol.for("kvtest.preset");

/** Creates a preset. `name` is the name by which kvtest knows it, or null for a user's preset. */
export function createPreset<Shape extends Options, T extends object>(
  name: string | null,
  options: Shape,
  create: (values: Values<Shape>) => T,
): Preset<Shape, T> {
  const preset = (given: Inputs<Shape> = {}): T => {
    const problems: string[] = [];
    const values = readSettings(options, given, problems, { owner: name ?? "it" });
    if (problems.length > 0) throw new RangeError(problems.join("\n"));
    return name === null ? create(values) : markPresetCall(create(values), name, given);
  };
  return Object.assign(preset, { options, create });
}

export const markPresetCall = <T extends object>(value: T, name: string, given: Given): T =>
  Object.defineProperty(value, CALL, { value: { name, given } });

/**
 * The name and the options of the preset that returned this value. With them, another process can
 * create the same value.
 */
export const findPresetCall = (
  value: unknown,
): { readonly name: string; readonly given: Given } | undefined =>
  typeof value === "object" && value !== null ? Reflect.get(value, CALL) : undefined;

/**
 * Defines a type of option. `parse` gets the text of the value, and returns undefined if it is
 * invalid. `Input` is how a program writes the value.
 */
export const defineType = <Input, Value>(
  placeholder: string,
  expected: string | ((text: string) => string),
  parse: (text: string) => Value | undefined,
): z.ZodType<Value, Input> =>
  z
    .custom<Input>()
    .transform((input, context) => {
      const text = formatValue(input).trim();
      const value = parse(text);
      if (value !== undefined) return value;
      context.addIssue(typeof expected === "string" ? `expected ${expected}` : expected(text));
      return z.NEVER;
    })
    .meta({ placeholder });

export interface Bounds {
  readonly min: number;
  readonly max: number;
}

const within = (value: number, { min, max }: Bounds): number | undefined =>
  value >= min && value <= max ? value : undefined;

export const integer = (bounds: Bounds) =>
  defineType<number, number>("<n>", `an integer from ${bounds.min} to ${bounds.max}`, (text) =>
    text !== "" && Number.isInteger(Number(text)) ? within(Number(text), bounds) : undefined,
  );

export const decimal = (bounds: Bounds) =>
  defineType<number, number>("<number>", `a number from ${bounds.min} to ${bounds.max}`, (text) =>
    text === "" ? undefined : within(Number(text), bounds),
  );

const MS_PER_UNIT: { readonly [unit: string]: number } = {
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
};

/** A time with its unit, such as "500ms", "10s", "2m" or "1h". */
export type Duration = `${number}${"ms" | "s" | "m" | "h"}`;
export type Range<End extends string | number> = End | `${End | number}..${End}`;

/** Parses a duration, or returns NaN for invalid text. A number without a unit is in `unit`. */
export function toMilliseconds(text: string, unit = "ms"): number {
  const [, amount, writtenUnit = unit] = /^(\d+(?:\.\d+)?) ?(ms|s|m|h)?$/.exec(text) ?? [];
  return Number(amount) * MS_PER_UNIT[writtenUnit]!;
}

/** Parses "1500ms", "10s", "2m" or "1h" to ms. The bounds and plain numbers are in `unit`. */
export const duration = ({ min, max }: Bounds, unit: "s" | "ms") =>
  defineType<Duration, number>(
    `<${unit}>`,
    unit === "s"
      ? `${min} to ${max} seconds, such as 15, 1500ms or 2m`
      : `${min} to ${max} ms, such as 500 or 2s`,
    (text) =>
      within(toMilliseconds(text, unit), {
        min: min * MS_PER_UNIT[unit]!,
        max: max * MS_PER_UNIT[unit]!,
      }),
  ).meta({ isTime: true });

function toRange(low: number, high: number, bounds: Bounds): readonly [number, number] | undefined {
  return low <= high && within(low, bounds) !== undefined && within(high, bounds) !== undefined
    ? [low, high]
    : undefined;
}

const describeBounds = ({ min, max }: Bounds): string =>
  max === Number.MAX_VALUE ? `of at least ${min}` : `from ${min} to ${max}`;

/**
 * Parses a range such as "5..200" or "200ms..2s" to ms. In "1..2s" both ends are seconds. A single
 * time means a range of length 0.
 */
export const timeRange = (bounds: Bounds) =>
  defineType<Range<Duration>, readonly [number, number]>(
    "<min..max>",
    `LOW..HIGH or a time ${describeBounds(bounds)} ms, such as 5..200 or 200ms..2s`,
    (text) => {
      const [low = "", high = low, ...more] = text.split("..");
      const unit = /(ms|s|m|h)$/.exec(high)?.[1] ?? "ms";
      return more.length > 0
        ? undefined
        : toRange(toMilliseconds(low, unit), toMilliseconds(high, "ms"), bounds);
    },
  ).meta({ isTime: true });

export const numberRange = (bounds: Bounds) =>
  defineType<Range<number>, readonly [number, number]>(
    "<min..max>",
    `LOW..HIGH or a number ${describeBounds(bounds)}`,
    (text) => {
      const [, low, high = low] = /^(\d+(?:\.\d+)?)(?:\.\.(\d+(?:\.\d+)?))?$/.exec(text) ?? [];
      return toRange(Number(low), Number(high), bounds);
    },
  );

/** Words that look like numbers or booleans may be written as such. */
type Spelt<Word> = Word | (Word extends `${infer Value extends number | boolean}` ? Value : never);

export const choice = <const Word extends string>(among: readonly Word[]) =>
  defineType<Spelt<Word>, Word>(
    `<${among.join("|")}>`,
    `${among.length === 1 ? "" : "one of "}${among.join(", ")}`,
    (text) => among.find((word) => word === text),
  );

const TRUTHS: ReadonlyMap<string, boolean> = new Map(
  Object.entries({ on: true, true: true, off: false, false: false }),
);
export const ON_OFF = defineType<boolean, boolean>("<on|off>", "one of on, off", (text) =>
  TRUTHS.get(text),
);
/** A flag without a value. */
export const SWITCH = z.boolean("expected true or false").meta({ placeholder: "" });

/** Extends a type by a word such as "off", which becomes null. */
export const orWord = <const Word extends string, Input, Value>(
  word: Word,
  other: z.ZodType<Value, Input>,
) =>
  defineType<Input | Word, Value | null>(
    readMeta(other).placeholder!.replace(">", `|${word}>`),
    (text) => `${other.safeParse(text).error?.issues[0]?.message}, or "${word}"`,
    (text) => (text === word ? null : other.safeParse(text).data),
  ).meta({ isTime: readMeta(other).isTime });

const splitList = (text: string): string[] => [
  ...new Set(text.split(",").map((part) => part.trim())),
];

export const someOf = <const Word extends string>(among: readonly Word[], note = "") =>
  defineType<Word | readonly Word[], readonly Word[]>(
    "<names>",
    (text) => {
      const unknown = splitList(text).filter((part) => !among.some((word) => word === part));
      const which =
        unknown.join() === text
          ? ""
          : `unknown: ${unknown.map((part) => JSON.stringify(part)).join(", ")}; `;
      return `${which}expected some of ${among.join(", ")} ${note}`.trim();
    },
    (text) => {
      const words = splitList(text).map((part) => among.find((word) => word === part));
      return words.every((word) => word !== undefined) ? words : undefined;
    },
  ).meta({ placeholder: "<names>", form: "list" });

/**
 * Any text. This is for values whose meaning depends on other options, so the code that uses such a
 * value must validate it.
 */
export const text = <Input = string>() =>
  defineType<Input, string>("<text>", "a text", (given) => given);

export const list = <Input = string | readonly string[]>() =>
  defineType<Input, readonly string[]>("", "a list", (given) =>
    given.split(",").map((part) => part.trim()),
  ).meta({
    form: "list",
  });

/**
 * A setting of a database with a few values, the first of which is the default.
 * @param help what the setting does, for the help and for hover texts
 * @param values the words that it accepts
 *
 * @example
 * const settings = { reads: setting("where reads are answered", ["leader", "any"]) };
 */
export const setting = <const Help extends string, const Word extends string>(
  help: Help,
  values: readonly [Word, ...Word[]],
): Option<Help, Spelt<Word>, Word> => option(help, choice(values), { default: values[0] });

/** Says what is wrong with a field. The reader of a file may add the line of that field. */
export type DescribeField = (path: readonly PropertyKey[], message: string) => string;

export const describeByPath: DescribeField = (path, message) =>
  `${path.join(".") || "default export"}: ${message}`;
