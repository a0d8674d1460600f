/** Replaces variables as Compose files and Dockerfiles do. */

/**
 * Returns the value of a variable, or undefined if it is not set. `hasDefault` is true where the
 * text says what holds without the variable.
 */
export type LookUp = (name: string, hasDefault: boolean) => string | undefined;

/** Matches $$ or a variable, with up to three levels of braces. */
const VARIABLE =
  /\$(?:\$|([A-Za-z_]\w*)|\{([A-Za-z_]\w*)(?:(:?[-+?])((?:[^{}]|\{(?:[^{}]|\{[^{}]*\})*\})*))?\})/g;

/**
 * Expands the variables in a text. It knows $A, ${A}, ${A:-default}, ${A:+other} and ${A:?message},
 * also without the colon, and $$ for a dollar sign (Compose Specification, "Interpolation").
 *
 * @param onValue called with what each variable with a value or a default stands for
 * @throws if a required variable is missing
 */
export function expandVariables(
  text: string,
  lookUp: LookUp,
  onValue: (name: string, value: string) => void = () => undefined,
): string {
  return text.replace(VARIABLE, (_, plain?: string, braced?: string, operator = "", word = "") => {
    const name = plain ?? braced;
    if (name === undefined) return "$";

    const given = lookUp(name, operator !== "");
    const isSet = given !== undefined && (given !== "" || !operator.startsWith(":"));
    const expandWord = (): string => expandVariables(word, lookUp, onValue);
    if (operator.endsWith("+")) return isSet ? expandWord() : "";
    if (!isSet && operator.endsWith("?")) {
      throw new Error(
        `${name} is required${word === "" ? "" : `: ${word}`} (set it with --set ${name}=VALUE)`,
      );
    }

    const value = isSet ? given : expandWord();
    onValue(name, value);
    return value;
  });
}
