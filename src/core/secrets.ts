/**
 * Keeps secrets out of results, because people share those.
 *
 * A value is secret by its origin: whoever reads a variable, a header or a request template passes
 * it to `addSecrets`. Foreign text, such as a log or a reply, is hidden where it enters.
 * Verdicts and pages are made from hidden text, and are never searched again: a variable may well
 * hold one of kvtest's own words.
 */

import { quoteArgument } from "./quote-argument.js";

/** The text that takes the place of a secret. */
export const HIDDEN = "***";

type Named = { readonly [name: string]: string | undefined };

/** The names that mark a value as secret, such as PASSWORD, token or api_key. */
const SECRET_NAME = String.raw`(?:passw(?:or)?d|pass(?:phrase)?|_pwd|secret|token|auth|credentials?|(?:api|access|secret|private|signing|encryption|master|jwt)[-_]?key)`;
const SECRET_VARIABLE = new RegExp(`(?:${SECRET_NAME}|authorization|cookie)$`, "i");
/** The pattern of user:password@host, which does not match image:tag@digest. */
const CREDENTIALS =
  /((?:\/\/|^|[\s='",])[\w.%~+-]{0,100}:)(?!\/\/)([^\s@'"]{1,200})(?=@(?!sha256:))/g;
/** A private key in PEM format, also if its end is cut off or its lines have prefixes. */
const PRIVATE_KEY =
  /(-----BEGIN [A-Z ]*PRIVATE KEY-----)(?:[^]{0,20000}?(?=-----END )|[\w+/=\s\\]+)/g;
/** What looks like a secret. The first group of each pattern stays, and the rest is hidden. */
const PATTERNS = [
  PRIVATE_KEY,
  CREDENTIALS,
  new RegExp(String.raw`(${SECRET_NAME}=)(?!\*{3},)(?:"[^"\n]*"|'[^'\s]+'|[^\s&;'"]+)`, "gi"),
  new RegExp(String.raw`(${SECRET_NAME}" ?: ?")(?:[^"\\\n]|\\.)+`, "gi"),
  new RegExp(
    String.raw`(--[\w-]{0,30}${SECRET_NAME} +|sshpass +-p *)(?:'[^'\n]*'|[^\s'"-][^\s'"]*)`,
    "gi",
  ),
];
/** Values below this length are not hidden, because they would match ordinary text. */
const LENGTH_MIN = 6;
/**
 * Matches lists of paths, lists of addresses, and media types. These stay visible, because logs and
 * errors make no sense without them.
 */
const PLACE =
  /^(?:(?:\.{0,2}\/[^:=\n]*(?::|$))+|(?:(?:[\w-]+[=@])?(?:\w+:\/\/[\w.-]+(?::\d+)?\/?|[\w.-]*:\d+|\d+(?:\.\d+){3})(?:[,; ]|$))+|(?:application|text)\/[\w.+-]+(?:; ?charset=[\w-]+)?)$/;
/** Plain words and numbers such as "linearizable" or 60000, which kvtest writes too. */
const ORDINARY = /^(?:[a-z]{1,15}|[A-Z]{1,15}|[\d.]{1,10})$/;

/**
 * A longer value is recognised by so many of its first characters, because patterns are limited.
 */
const PATTERN_LENGTH_MAX = 2000;

/** The secret values. Each is mapped to whether its name says so, and not only its origin. */
const secrets = new Map<string, boolean>();
/** The names that the user has declared to be secret. */
const declared = new Set<string>();
/** The values that are no secrets; see `showValues`. */
const shown = new Set<string>();
/** Values that are suspect only because the environment has them, such as the name of a CI job. */
const inherited = new Set<string>();
/**
 * The patterns for the values above, which are made anew after each change. `named` matches the
 * values whose names mark them as secret. `given` also matches the other secrets that are neither
 * shown nor inherited, and `all` the inherited secrets too.
 */
let compiled: Readonly<Record<"all" | "given" | "named", RegExp>> | null = null;

export const isSecretName = (name: string): boolean =>
  SECRET_VARIABLE.test(name) || declared.has(name);

/** From now on, settings and variables with these names are secret. */
export function declareSecrets(names: readonly string[]): void {
  for (const name of names) declared.add(name);
}

/**
 * These values are no secrets, unless their name says so: what the user has set, and the names of
 * nodes.
 */
export function showValues(values: readonly string[]): void {
  for (const value of values) shown.add(value);
  compiled = null;
}

/**
 * From now on, hides the values of these variables, headers or fields.
 *
 * @param which the values to hide. "named": only those with names such as TOKEN. "unusual": also
 * the others, except ordinary words and numbers. "any": those too, as in a file for secrets.
 */
export function addSecrets(values: Named, which: "any" | "unusual" | "named" = "unusual"): void {
  const add = (value: string, isNamed: boolean): void => {
    // Programs may print a secret as JSON, in a URL, or line by line.
    const forms = [
      value,
      JSON.stringify(value).slice(1, -1),
      escapeForUrl(value),
      ...value.split("\n"),
    ];
    for (const form of forms.map((untrimmed) => untrimmed.trim())) {
      if (form.length >= LENGTH_MIN && !form.includes(HIDDEN)) {
        secrets.set(form, isNamed || secrets.get(form) === true);
        inherited.delete(form);
      }
    }
  };

  for (const [name, text = ""] of Object.entries(values)) {
    const value = text.replace(/^(?:Bearer|Basic|Token) /, "");
    for (const [, , password] of value.matchAll(CREDENTIALS)) {
      if (!PLACE.test(value)) add(password!, true);
    }
    if (text.startsWith("Basic ")) {
      add(Buffer.from(value, "base64").toString().replace(/^.*?:/, ""), true);
    }
    if (/^cookie$/i.test(name)) {
      for (const part of value.split(";")) add(part.replace(/^.*?=/, ""), true);
    }

    const isSuspect =
      which !== "named" && !PLACE.test(value) && (which === "any" || !ORDINARY.test(value));
    if (isSecretName(name)) add(value, true);
    else if (isSuspect) add(value, false);
  }
  compiled = null;
}

const escapeForUrl = (text: string): string => encodeURIComponent(Buffer.from(text).toString());

addSecrets(process.env);
for (const value of secrets.keys()) inherited.add(value);
showValues(process.argv);

function compile(): NonNullable<typeof compiled> {
  const toPattern = (isWanted: (value: string, isNamed: boolean) => boolean): RegExp => {
    const values = [...secrets].flatMap(([value, isNamed]) =>
      isWanted(value, isNamed) ? [value] : [],
    );
    const escape = (value: string): string => {
      const start = value.slice(0, PATTERN_LENGTH_MAX).replaceAll(/[^\w]/g, "\\$&");
      return value.length > PATTERN_LENGTH_MAX ? `${start}[^\\s"']*` : start;
    };

    // The longest value comes first, because it may contain a shorter one. (?!) matches nothing.
    const escaped = values.toSorted((a, b) => b.length - a.length).map(escape);
    return new RegExp(["(?!)", ...escaped].join("|"), "g");
  };

  const isShown = (value: string): boolean =>
    [...shown].some((shownValue) => shownValue.includes(value));
  return {
    all: toPattern((value, isNamed) => isNamed || !isShown(value)),
    given: toPattern((value, isNamed) => isNamed || (!isShown(value) && !inherited.has(value))),
    named: toPattern((_, isNamed) => isNamed),
  };
}

/** What another process needs in order to hide the same: the values, and the names that were declared. */
export interface KnownSecrets {
  readonly values: readonly string[];
  readonly names: readonly string[];
}

export const listKnownSecrets = (): KnownSecrets => ({
  values: [...secrets.keys()].filter((value) => hideValues(value) !== value),
  names: [...declared],
});

export function addKnownSecrets({ values, names }: KnownSecrets): void {
  for (const value of values) addSecrets({ secret: value }, "named");
  declareSecrets(names);
}

/** Hides the private keys in PEM format, and nothing else. */
export const hidePrivateKeys = (text: string): string => text.replace(PRIVATE_KEY, `$1${HIDDEN}`);

/** Hides the values that were added. */
export const hideValues = (text: string): string =>
  text.replace((compiled ??= compile()).all, HIDDEN);

/**
 * Hides the secrets in an error or a warning of kvtest, which may quote the user's own files. The
 * output of other programs in it must have been hidden already.
 */
export const hideInMessage = (text: string): string =>
  text.replace((compiled ??= compile()).given, HIDDEN);

/**
 * Like `hideInMessage`, for a message that is saved with the results. Such a message may quote a
 * URL or a command.
 */
export const hideInSavedMessage = (text: string): string => hideByPattern(hideInMessage(text));

const hideNamed = (text: string): string => text.replace((compiled ??= compile()).named, HIDDEN);

const hideByPattern = (text: string): string =>
  [
    ...PATTERNS,
    ...[...declared].map((name) => new RegExp(String.raw`(\b${name}=)[^\s&;,'"]+`, "g")),
  ].reduce((rest, pattern) => rest.replace(pattern, `$1${HIDDEN}`), text);

/** Also hides the passwords of URLs, and what follows names such as PASSWORD= and --token. */
export const hideSecrets = (text: string): string => hideByPattern(hideValues(text));

/** Like `hideSecrets`, but wherever the text has one of these names, it stays whole. */
export function hideAroundNames(text: string, names: readonly string[]): string {
  const hide = (value: string, at: number): string => {
    const isPartOf = (name: string): boolean => {
      const from = text.lastIndexOf(name, at);
      return from >= 0 && at + value.length <= from + name.length;
    };
    return names.some(isPartOf) ? value : HIDDEN;
  };
  return hideByPattern(text.replace((compiled ??= compile()).all, hide));
}

/**
 * Hides the secrets in a verdict about a user's model, which may quote a state of that model.
 * Secrets that are plain words stay, because they may be kvtest's own words.
 */
export function hideAroundWords(text: string): string {
  const hide = (value: string): string => (/^[a-z -]+$/.test(value) ? value : HIDDEN);
  return hideByPattern(text.replace((compiled ??= compile()).given, hide));
}

/**
 * Hides the secrets in a command line that the user has typed. Its words are shown unless a name
 * says that they are secret. The line stays correctly quoted.
 */
export function hideInCommand(command: string): string {
  const hideSetting = (setting: string, name: string): string =>
    isSecretName(name) ? `${name}=${HIDDEN}` : setting;

  const hideWord = (word: string, flag: string): string => {
    if (flag.startsWith("--") && isSecretName(flag) && !word.startsWith("-")) return HIDDEN;

    // A password may be the name of the database, or of kvtest itself.
    const isProgram = word === "kvtest" && (flag === "" || flag === "npx");
    const known = isProgram || flag === "--db" ? word : hideNamed(word);
    return hideByPattern(
      flag === "--set"
        ? known.replace(/(?<![\w.-])([\w.-]+)=(?:(?!,[\w.-]+=).)*/gs, hideSetting)
        : known,
    );
  };

  let previous = "";
  return command.replace(/(?:[^\s'\\]|'[^']*'|\\.)+/g, (quoted) => {
    const word = quoted.replace(/'([^']*)'|\\(.)/g, "$1$2");
    const hidden = hideWord(word, previous);
    previous = word;
    return hidden === word ? quoted : quoteArgument(hidden);
  });
}

/** Hides the secrets in what the user has typed: the commands and settings within plain data. */
export const hideInOptions = <T>(data: T): T =>
  replaceTexts(data, (text, field) => {
    if (field === "command" || field === "start") return hideInCommand(text);
    const isSetting = field.startsWith("set ");
    if (isSetting && isSecretName(field.slice("set ".length))) return HIDDEN;
    return isSetting || field === "via" || field === "hosts"
      ? hideByPattern(hideNamed(text))
      : text;
  });

/**
 * A copy of plain data with other texts. `field` is the name of the nearest field around a text.
 */
export function replaceTexts<T>(data: T, replace: (text: string, field: string) => string): T {
  const copy = (value: unknown, field: string): unknown => {
    if (typeof value === "string") return replace(value, field);
    if (Array.isArray(value)) return value.map((item) => copy(item, field));
    if (
      typeof value !== "object" ||
      value === null ||
      Object.getPrototypeOf(value) !== Object.prototype
    ) {
      return value;
    }
    return Object.fromEntries(
      Object.entries(value).map(([name, item]) => [name, copy(item, name)]),
    );
  };
  // The copy has the type of `data`, because only its texts have changed.
  return copy(data, "") as T;
}
