/** Keeps the data of a file from exhausting the stack of the code that walks through it. */

/** The most levels of lists and objects in a file of the user. */
export const NESTING_MAX = 100;

export const TOO_DEEP = `nested too deeply (expected at most ${NESTING_MAX} levels)`;

/** Whether a value has more levels than that. A value that contains itself has. */
export function isTooDeep(value: unknown, levelsLeft: number = NESTING_MAX): boolean {
  if (typeof value !== "object" || value === null) return false;
  return levelsLeft === 0 || Object.values(value).some((one) => isTooDeep(one, levelsLeft - 1));
}
