/** Keeps the keys, names and logs of a user from giving commands to what shows kvtest's output. */

import { escapeInvisible } from "./format.js";

/**
 * Escapes what a terminal or a CI server would act on. GitHub Actions takes a line that begins with
 * `::` for a command, and like other servers also `##[` or `##name[` anywhere. The escapes are those
 * of JSON, so a text of JSON keeps its meaning. The address `::1` is no command.
 */
export const makeInert = (text: string): string =>
  escapeInvisible(text)
    .replaceAll(/^([^\S\n\r\u2028\u2029]*):(?=:(?!\d))/gm, String.raw`$1\u003a`)
    .replaceAll(/##(?=\w*\[)/g, String.raw`#\u0023`);
