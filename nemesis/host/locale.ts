/**
 * Gives programs a locale that this machine has. SSH and containers pass on that of another machine,
 * and some programs, such as initdb, then refuse to start.
 */

import { spawnSync } from "node:child_process";

/** Every current Linux has this one. */
export const PLAIN_LOCALE = "C.UTF-8";

export const isLocaleVariable = (name: string): boolean => /^(?:LANG|LC_[A-Z]+)$/.test(name);

const known = new Map<string, boolean>(
  ["", "C", "POSIX", PLAIN_LOCALE].map((name) => [name, true]),
);

function exists(locale: string): boolean {
  if (!known.has(locale)) {
    // The program complains about a missing locale. Systems without it accept any name.
    const { stderr } = spawnSync("locale", { env: { ...process.env, LC_ALL: locale } });
    known.set(locale, !stderr?.length);
  }
  return known.get(locale)!;
}

/** A copy of the variables, with the plain locale in the place of each that is missing. */
export function replaceMissingLocales<Variables extends NodeJS.ProcessEnv>(
  env: Variables,
): Variables {
  const missing = Object.keys(env).filter(
    (name) => isLocaleVariable(name) && process.platform === "linux" && !exists(env[name] ?? ""),
  );
  return { ...env, ...Object.fromEntries(missing.map((name) => [name, PLAIN_LOCALE])) };
}
