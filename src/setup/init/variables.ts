/** Keeps the secrets of a definition out of the files that `kvtest init` tells the user to commit. */

import { isSecretName, replaceTexts } from "../../core/secrets.js";
import type { DatabaseDefinition } from "../../store/database/definition.js";
import { formatVariable, replaceNamedSecrets } from "../../store/database/definition-secrets.js";

/** A variable that takes the place of a secret. */
export interface SecretVariable {
  readonly name: string;
  /** The header, field or flag that had the secret, or null if the environment has it under this name already. */
  readonly origin: string | null;
}

/** A shorter value of the environment may be in a definition by chance. */
const LENGTH_MIN = 6;

/** Returns the definition with {env.NAME} for each token or password, and those variables. */
export function referToSecrets(
  definition: DatabaseDefinition,
  environment: { readonly [name: string]: string | undefined },
): { readonly definition: DatabaseDefinition; readonly variables: readonly SecretVariable[] } {
  const byValue = new Map<string, SecretVariable>();
  const refer = (origin: string, value: string): string => {
    const variable = byValue.get(value) ?? chooseVariable(origin, value);
    byValue.set(value, variable);
    return formatVariable(variable.name);
  };
  const chooseVariable = (origin: string, value: string): SecretVariable => {
    const holders = Object.keys(environment).filter((name) => environment[name] === value);
    const own = holders.find(isSecretName) ?? (value.length < LENGTH_MIN ? undefined : holders[0]);
    if (own !== undefined) return { name: own, origin: null };

    const stem = `KVTEST_${origin.replace(/^-+/, "").replaceAll(/\W/g, "_").toUpperCase()}`;
    const alike = [...byValue.values()].filter(({ name }) => name.startsWith(stem)).length;
    return { name: alike === 0 ? stem : `${stem}_${alike + 1}`, origin };
  };

  // A token that was found by its name, or that the environment has, may also stand where no name says so.
  const named = replaceNamedSecrets(definition, refer);
  const ofEnvironment = Object.keys(environment)
    .filter(isSecretName)
    .map((name) => environment[name] ?? "");
  const known = [...byValue.keys(), ...ofEnvironment].filter(
    (value) => value.length >= LENGTH_MIN && !/^[a-z]+$|^[/.]/.test(value),
  );
  const whole = replaceTexts(named, (text) =>
    known.reduce((rest, value) => rest.replaceAll(value, () => refer("secret", value)), text),
  );
  return { definition: whole, variables: [...byValue.values()] };
}

/** What the user must do so that runs find the variable. */
export const describeVariable = ({ name, origin }: SecretVariable): string =>
  origin === null
    ? `the definition reads its secret from the variable ${name}; store it as a secret of your CI too`
    : `set the variable ${name} to the secret in ${origin}, here and as a secret of your CI; the definition has only that name`;
