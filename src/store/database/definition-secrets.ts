/**
 * The secrets of a definition: where its requests and commands have them, and the placeholder {env.NAME},
 * which keeps them out of its file.
 */

import { quoteInLine } from "../../cluster/shell-line.js";
import { addSecrets, isSecretName, replaceTexts } from "../../core/secrets.js";
import type { ParseResult } from "../../core/test-spec.js";
import { listActionSteps } from "./actions.js";
import type { DatabaseDefinition } from "./definition.js";
import { mapTexts } from "./definition-texts.js";
import type { HttpRequest } from "./templates/http.js";

/** Gives the text that takes the place of a secret. `name` is that of its header, field or flag. */
type ReplaceSecret = (name: string, value: string) => string;

/** Texts in which a name says that a value is secret. `name` is absent if the form alone says so. */
const FORMS: readonly RegExp[] = [
  /(?<=["'])(?<name>[\w-]{1,60}): ?(?:(?:Bearer|Basic|Token) )?(?<value>[^"'\\]+)/dg, // a header of curl
  /"(?<name>[\w.-]{1,60})" ?: ?"(?<value>[^"\\]+)/dg,
  /(?<![\w.-])(?<name>[\w.-]{1,60})=["']?(?<value>[^\s&;"']+)/dg,
  /(?<![\w-])(?<name>--?[\w-]{1,60}) +["']?(?<value>[^\s"'-][^\s"']*)/dg,
  /(?<![\w-])(?:-u ?|--user[ =])["']?[\w.@-]{1,100}:(?<value>[^\s"']+)/dg,
  /\/\/[\w.%~+-]{0,100}:(?<value>[^\s@/"']{1,200})@/dg,
  /\b(?:redis|valkey)-cli\b[^|;&]{0,200}? -a +["']?(?<value>[^\s"']+)/dg,
  /\b(?:mysql|mariadb)\w*\b[^|;&]{0,200}? -p["']?(?<value>[^\s"']+)/dg,
];

/** A switch such as `--auth off`, or a value that is filled in later. */
const NO_SECRET = /^(?:true|false|on|off|yes|no|none|\d{1,3})$|[{$]/i;

/** Returns the definition with another text for each value whose name says that it is secret. */
export function replaceNamedSecrets<Part>(definition: Part, replace: ReplaceSecret): Part {
  // The texts of a list come in their order, so this is the flag of an argument.
  let previous = "";
  return replaceTexts(definition, (text, field) => {
    const name = field === "args" ? previous : field;
    previous = text;

    const isUser = field === "args" && ["-u", "--user"].includes(name);
    const [, prefix = "", value = text] =
      (isUser ? /^([^:]*:)(.+)/ : /^((?:Bearer|Basic|Token) )(.+)/).exec(text) ?? [];
    const isSecret = isUser
      ? prefix !== ""
      : isSecretName(name) && (field !== "args" || name.startsWith("-"));
    if (isSecret && !NO_SECRET.test(value) && !value.startsWith("-")) {
      return prefix + replace(isUser ? "password" : name, value);
    }

    // An argument may be a whole header, without the quotes of a shell.
    const quoted = `'${text}`;
    return FORMS.reduce((rest, form) => replaceInText(rest, form, replace), quoted).slice(1);
  });
}

function replaceInText(text: string, form: RegExp, replace: ReplaceSecret): string {
  return [...text.matchAll(form)].reduceRight((rest, { groups, indices }) => {
    const { name = "password", value } = groups!;
    if (!isSecretName(name) || NO_SECRET.test(value!)) return rest;

    const [from, to] = indices!.groups!["value"]!;
    return rest.slice(0, from) + replace(name, value!) + rest.slice(to);
  }, text);
}

/** Those values, wherever the definition has them. HTTP sends a login in base64, so that is listed too. */
export function listNamedSecrets(
  definition: DatabaseDefinition,
): readonly { readonly name: string; readonly value: string }[] {
  const secrets: { name: string; value: string }[] = [];
  replaceNamedSecrets(definition, (name, value) => (secrets.push({ name, value }), value));

  const texts = JSON.stringify(definition);
  const logins = secrets.flatMap(({ name, value }) => {
    const before = texts.split(`:${value}`).slice(0, -1);
    const users = before.flatMap((text) => /[\w.@-]+$/.exec(text.slice(-100))?.[0] ?? []);
    return users.map((user) => ({
      name,
      value: Buffer.from(`${user}:${value}`).toString("base64"),
    }));
  });
  return [...secrets, ...logins];
}

/** The requests over HTTP that are not those of the clients: of actions, of `afterStart` and of `leader`. */
export function listOtherRequests(definition: DatabaseDefinition): readonly Partial<HttpRequest>[] {
  const { afterStart, nodes = {}, leader } = definition;
  const steps = [
    ...[afterStart, ...Object.values(nodes).map((node) => node.afterStart)].flat(),
    ...listActionSteps(definition).map(({ step }) => step),
    leader,
  ];
  return steps.flatMap((step) => (typeof step === "object" && "path" in step ? step : []));
}

const VARIABLE = /(?<![\\$])\{env\.(\w+)\}/g;

export const formatVariable = (name: string): string => `{env.${name}}`;

/**
 * Fills each {env.NAME} with that variable, whose value is a secret from now on.
 * @param variables those of the environment, and of the `.env` beside the definition
 */
export function fillVariables(
  definition: DatabaseDefinition,
  variables: { readonly [name: string]: string | undefined },
): ParseResult<DatabaseDefinition> {
  const missing = new Set<string>();
  const value = mapTexts(definition, (text, isShellLine) =>
    text.replaceAll(VARIABLE, (whole, name: string, at: number) => {
      // GitHub gives a secret that nobody has stored as an empty text.
      const found = variables[name] || undefined;
      if (found === undefined) missing.add(name);
      addSecrets({ token: found }, "named");
      if (found === undefined || !isShellLine) return found ?? whole;

      // With an escape inside, the secret would no longer be recognised in a log.
      const quoted = quoteInLine(found, text, at);
      if (!quoted.includes(found)) addSecrets({ token: quoted }, "named");
      return quoted;
    }),
  );
  const problems = [...missing].map(
    (name) =>
      `${formatVariable(name)}: the variable ${name} is not set (expected it in the environment, or in .env)`,
  );
  return problems.length > 0 ? { ok: false, problems } : { ok: true, value };
}
