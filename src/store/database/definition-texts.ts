/** Changes the texts of a definition, and knows which of them a shell will read. */

import { isPlainObject } from "../../../checker/history/from-code.js";
import { isShellScript } from "../../cluster/shell-line.js";

/** The fields of a definition whose text is a line of shell. */
const SHELL_FIELD =
  /^(?:actions\/[^/]+(?:\/(?:do|undo))?|repair\/until|status(?:\/do)?|shell\/\w+\/run|attach\/commands\/\w+)$/;

/** Copies a definition, and applies `change` to every string in it. */
export function mapTexts<T>(data: T, change: (text: string, isShellLine: boolean) => string): T {
  const map = (value: unknown, path: readonly string[], command?: unknown): unknown => {
    if (typeof value === "string") return change(value, SHELL_FIELD.test(path.join("/")));
    if (Array.isArray(value)) {
      return value.map((item: unknown, index) =>
        typeof item === "string"
          ? change(item, isShellScript([command, ...value], index + 1))
          : map(item, [...path, String(index)]),
      );
    }
    if (typeof value !== "object" || value === null || !isPlainObject(value)) return value;
    return Object.fromEntries(
      Object.entries(value).map(([name, inner]) => [
        name,
        map(inner, [...path, name], Reflect.get(value, "command")),
      ]),
    );
  };
  // The cast is safe, because only texts have changed.
  return map(data, []) as T;
}
