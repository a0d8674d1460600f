/**
 * Keeps secrets out of results, because people share those.
 *
 * A value is secret by its origin: whoever reads a variable, a header or a request template passes
 * it to `addSecrets`. Foreign text, such as a log or a reply, is hidden where it enters.
 * Verdicts and pages are made from hidden text, and are never searched again: a variable may well
 * hold one of kvtest's own words. A foreign text is cut only after it was
 * hidden, or by `cutOutsideSecrets`.
 */

import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { isPlain, LENGTH_MIN, SecretFinder, type SoughtValue } from "./find-secrets.js";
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
/**
 * Matches lists of paths, lists of addresses, and media types. These stay visible, because logs and
 * errors make no sense without them.
 */
const PLACE =
  /^(?:(?:\.{0,2}\/[^:=\n]*(?::|$))+|(?:(?:[\w-]+[=@])?(?:\w+:\/\/[\w.-]+(?::\d+)?\/?|[\w.-]*:\d+|\d+(?:\.\d+){3})(?:[,; ]|$))+|(?:application|text)\/[\w.+-]+(?:; ?charset=[\w-]+)?)$/;
/** Plain words and numbers such as "linearizable" or 60000, which kvtest writes too. */
const ORDINARY = /^(?:[a-z]{1,15}|[A-Z]{1,15}|[\d.]{1,10})$/;

interface Secret {
  /** Whether its name says that it is secret, and not only its origin. */
  readonly isNamed: boolean;
  /** Whether its parts are secret too. Those of a path, a URL or a list of options are not. */
  readonly hasParts: boolean;
}

/** The secret values. */
const secrets = new Map<string, Secret>();
/** The names that the user has declared to be secret. */
const declared = new Set<string>();
/** The values that are no secrets; see `showValues`. */
const shown = new Set<string>();
/** Values that are suspect only because the environment has them, such as the name of a CI job. */
const inherited = new Set<string>();
/**
 * "named" has the values whose names mark them as secret. "given" also has the other secrets that
 * are neither shown nor inherited, and "all" the inherited secrets too.
 */
type Selection = "all" | "given" | "named";
/** They are made when they are needed, and anew after each change of the values above. */
const finders = new Map<Selection, SecretFinder>();
/** The secrets of the process for which this one hides; see `addKnownSecrets`. */
let adopted: readonly SoughtValue[] = [];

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
  finders.clear();
}

/**
 * From now on, hides the values of these variables, headers or fields.
 *
 * @param which the values to hide. "named": only those with names such as TOKEN. "unusual": also
 * the others, except ordinary words and numbers. "any": those too, as in a file for secrets.
 */
export function addSecrets(values: Named, which: "any" | "unusual" | "named" = "unusual"): void {
  const add = (value: string, isNamed: boolean): void => {
    const hasParts = !isLocation(value) && (isNamed || /^[\w+/=.~-]+$/.test(value));
    // A short word or number may also occur with another meaning.
    const isDistinct = (form: string): boolean =>
      form.length >= LENGTH_MIN || (isNamed && form === value && !isPlain(form));

    // Programs may print a secret as JSON, in a URL, in a form, or line by line.
    const forms = [
      value,
      JSON.stringify(value).slice(1, -1),
      escapeForUrl(value),
      value.replaceAll(" ", "+"),
      ...value.split("\n"),
    ];
    for (const form of forms.map((untrimmed) => untrimmed.trim())) {
      if (!isDistinct(form) || form.includes(HIDDEN)) continue;
      const known = secrets.get(form);
      secrets.set(form, {
        isNamed: isNamed || known?.isNamed === true,
        hasParts: hasParts || known?.hasParts === true,
      });
      inherited.delete(form);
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
  finders.clear();
}

/** Whether it is an address or a path. A token in Base64 may begin with a slash too. */
function isLocation(value: string): boolean {
  if (!value.startsWith("/")) return PLACE.test(value) || value.includes("://");
  return dirname(value) !== "/" && existsSync(dirname(value));
}

const escapeForUrl = (text: string): string => encodeURIComponent(Buffer.from(text).toString());

addSecrets(process.env);
for (const value of secrets.keys()) inherited.add(value);
showValues(process.argv);

function listSought(selection: Selection): readonly SoughtValue[] {
  const isShown = (value: string): boolean =>
    [...shown].some((shownValue) => shownValue.includes(value));

  const own = [...secrets].flatMap(([value, { isNamed, hasParts }]): readonly SoughtValue[] => {
    const reach = hasParts ? "parts" : "encoded";
    if (isNamed && value.length >= LENGTH_MIN) return [{ value, reach }];
    if (isNamed) return shown.has(value) ? [] : [{ value, reach }];
    if (selection === "named" || isShown(value)) return [];
    if (!inherited.has(value)) return [{ value, reach }];
    return selection === "all" ? [{ value, reach: "whole" }] : [];
  });
  return [...own, ...adopted];
}

function chooseFinder(selection: Selection): SecretFinder {
  const finder = finders.get(selection) ?? new SecretFinder(listSought(selection));
  finders.set(selection, finder);
  return finder;
}

/**
 * Hides the selected values, except where `stays` says otherwise. The text keeps its number of lines,
 * because the times of a log are recorded by line.
 */
function hideSelected(
  text: string,
  selection: Selection,
  stays: (found: string, at: number) => boolean = () => false,
): string {
  let result = "";
  let end = 0;
  for (const [from, to] of chooseFinder(selection).find(text)) {
    const found = text.slice(from, to);
    result += text.slice(end, from);
    result += stays(found, from) ? found : found.replaceAll(/[^\r\n]+/g, HIDDEN);
    end = to;
  }
  return result + text.slice(end);
}

/** What another process needs in order to hide the same: the values, and the names that were declared. */
export interface KnownSecrets {
  readonly values: readonly SoughtValue[];
  readonly names: readonly string[];
}

export const listKnownSecrets = (): KnownSecrets => ({
  values: listSought("all"),
  names: [...declared],
});

export function addKnownSecrets({ values, names }: KnownSecrets): void {
  adopted = values;
  finders.clear();
  declareSecrets(names);
}

/** Hides the private keys in PEM format, and nothing else. */
export const hidePrivateKeys = (text: string): string => text.replace(PRIVATE_KEY, `$1${HIDDEN}`);

/** Hides the values that were added. */
export const hideValues = (text: string): string => hideSelected(text, "all");

/**
 * Hides the secrets in an error or a warning of kvtest, which may quote the user's own files. The
 * output of other programs in it must have been hidden already.
 */
export const hideInMessage = (text: string): string => hideSelected(text, "given");

/**
 * Like `hideInMessage`, for a message that is saved with the results. Such a message may quote a
 * URL or a command.
 */
export const hideInSavedMessage = (text: string): string => hideByPattern(hideInMessage(text));

const hideNamed = (text: string): string => hideSelected(text, "named");

const hideByPattern = (text: string): string =>
  [
    ...PATTERNS,
    ...[...declared].map((name) => new RegExp(String.raw`(\b${name}=)[^\s&;,'"]+`, "g")),
  ].reduce((rest, pattern) => rest.replace(pattern, `$1${HIDDEN}`), text);

/** Also hides the passwords of URLs, and what follows names such as PASSWORD= and --token. */
export const hideSecrets = (text: string): string => hideByPattern(hideValues(text));

/** A secret that begins before a cut is recognised within so many further characters. */
const LOOKAHEAD = 2000;

/**
 * Cuts a text to about this length, so that `hideSecrets` still finds all secrets in what remains: one
 * that the cut would divide is hidden here. The time does not depend on the length of the text.
 */
export function cutOutsideSecrets(text: string, length: number): string {
  if (text.length <= length) return text;

  const start = text.slice(0, length + LOOKAHEAD);
  const logins = [...start.matchAll(CREDENTIALS)].map(
    ({ 0: login, 1: user, index }) => [index + user!.length, index + login.length] as const,
  );
  const divided = [...chooseFinder("all").find(start), ...logins].filter(
    ([from, to]) => from < length && length < to,
  );
  const end = Math.min(length, ...divided.map(([from]) => from));
  return start.slice(0, end) + (divided.length > 0 ? HIDDEN : "");
}

/** Like `hideSecrets`, but wherever the text has one of these names, it stays whole. */
export function hideAroundNames(text: string, names: readonly string[]): string {
  const isInName = (value: string, at: number): boolean => {
    const isPartOf = (name: string): boolean => {
      const from = text.lastIndexOf(name, at);
      return from >= 0 && at + value.length <= from + name.length;
    };
    return names.some(isPartOf);
  };
  return hideByPattern(hideSelected(text, "all", isInName));
}

/**
 * Hides the secrets in a verdict about a user's model, which may quote a state of that model.
 * Secrets that are plain words stay, because they may be kvtest's own words.
 */
export function hideAroundWords(text: string): string {
  return hideByPattern(hideSelected(text, "given", (found) => /^[a-z -]+$/.test(found)));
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
    const isProgram = word === "kvtest" && ["", "npx", "--no-install"].includes(flag);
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
    if (field === "db") return hideByPattern(text);
    const isSetting = field.startsWith("set ");
    if (isSetting && isSecretName(field.slice("set ".length))) return HIDDEN;
    return isSetting || ["via", "hosts", "dbBin", "dbImage"].includes(field)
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
