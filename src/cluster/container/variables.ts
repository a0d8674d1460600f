/** Replaces variables as Compose files and Dockerfiles do. */

import { NESTING_MAX, TOO_DEEP } from "../../../checker/base/nesting.js";

/**
 * Returns the value of a variable, or undefined if it is not set. `hasDefault` is true where the
 * text says what holds without the variable.
 */
export type LookUp = (name: string, hasDefault: boolean) => string | undefined;

type OnValue = (name: string, value: string) => void;

/** Variables that double each other would fill the memory. Linux passes no longer one to a program. */
const VALUE_LENGTH_MAX = 2 ** 17;

/**
 * Expands the variables in a text. It knows $A, ${A}, ${A:-default}, ${A:+other} and ${A:?message},
 * also without the colon, and $$ for a dollar sign (Compose Specification, "Interpolation").
 *
 * @param onValue called with what each variable with a value or a default stands for
 * @throws if a required variable is missing, or if braces hold anything else
 */
export function expandVariables(
  text: string,
  lookUp: LookUp,
  onValue: OnValue = () => undefined,
  depth = 0,
): string {
  if (depth > NESTING_MAX) throw new RangeError(`a variable is ${TOO_DEEP}`);

  // Matches $$, $A, or a brace with what is known to follow it.
  const beginning = /\$(?:\$|([A-Za-z_]\w*)|(\{)(?:([A-Za-z_]\w*)(\}|:?[-+?]))?)/g;
  let expanded = "";
  let end = 0;
  for (let found = beginning.exec(text); found !== null; found = beginning.exec(text)) {
    const [, plain, brace, braced, sign = "}"] = found;
    const name = plain ?? braced;
    expanded += text.slice(end, found.index);
    end = beginning.lastIndex;
    if (name === undefined && brace === undefined) {
      expanded += "$";
      continue;
    }

    const operator = sign === "}" ? "" : sign;
    const closing = operator === "" ? end - 1 : findClosingBrace(text, end);
    if (name === undefined || closing < 0) {
      throw new SyntaxError(
        "unknown form of a variable (expected ${A}, ${A:-default}, ${A:+other} or ${A:?message})",
      );
    }
    const word = text.slice(end, closing);
    end = beginning.lastIndex = closing + 1;

    const given = lookUp(name, operator !== "");
    const isSet = given !== undefined && (given !== "" || !operator.startsWith(":"));
    const expandWord = (): string => expandVariables(word, lookUp, onValue, depth + 1);
    if (operator.endsWith("+")) {
      if (isSet) expanded += expandWord();
    } else if (!isSet && operator.endsWith("?")) {
      throw new Error(
        `${name} is required${word === "" ? "" : `: ${word}`} (set it with --set ${name}=VALUE)`,
      );
    } else {
      const value = isSet ? given : expandWord();
      onValue(name, value);
      expanded += value;
    }
    if (expanded.length > VALUE_LENGTH_MAX) {
      throw new RangeError(`with ${name}, a value is longer than 128 KiB`);
    }
  }
  return expanded + text.slice(end);
}

/**
 * Finds the end of a default that begins at `start`, or returns -1. If its braces are not in pairs,
 * Compose takes the last one.
 */
function findClosingBrace(text: string, start: number): number {
  let open = 1;
  let last = -1;
  for (let at = start; at < text.length && open > 0; at++) {
    if (text[at] === "{") open++;
    if (text[at] !== "}") continue;
    open--;
    last = at;
  }
  return last;
}
