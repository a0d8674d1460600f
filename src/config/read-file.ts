/** Finds and reads the files that define suites and databases: YAML, TypeScript or JavaScript. */

import { existsSync } from "node:fs";
import { extname, join } from "node:path";
import { type Document, isMap, isNode, isScalar, LineCounter } from "yaml";
import { isTooDeep, TOO_DEEP } from "../../checker/base/nesting.js";
import { errorMessage } from "../../checker/base/text.js";
import { parseYaml } from "../../nemesis/schedule/parse-yaml.js";
import { readInput } from "../core/inputs.js";
import { describeByPath } from "../core/option.js";
import { hideSecrets } from "../core/secrets.js";
import { importUserModule } from "../core/user-module.js";
import { findMisplaced } from "./misplaced-fields.js";

/** The names that the file of a suite can have, in the order of precedence. */
export const SUITE_FILES = [
  "kvtest.config.ts",
  "kvtest.config.mts",
  "kvtest.config.js",
  "kvtest.config.mjs",
  "kvtest.config.yaml",
  "kvtest.config.yml",
] as const;

/** Reads YAML, or imports a module. The code of a module is executed. */
export const readConfigFile = (file: string): Promise<ReadSuccess | ReadFailure> =>
  /^\.ya?ml$/i.test(extname(file)) ? Promise.resolve(readYaml(file)) : readModule(file);

/**
 * Finds the file of a suite. `given` is a file, or a directory to search. Returns null if there is
 * no such file.
 */
export function findSuiteFile(given: string): string | null {
  const fileName = SUITE_FILES.find((name) => existsSync(join(given, name)));
  if (fileName !== undefined) return given === "." ? fileName : join(given, fileName);
  return existsSync(given) && extname(given) !== "" ? given : null;
}

export interface ReadSuccess {
  readonly data: unknown;
  /**
   * The line of a value, given its path in the data, or of the closest enclosing value. It is null
   * if the file is not YAML.
   */
  readonly lineOf: (path: readonly (string | number)[]) => number | null;
}

/** Gives "file:line" for the fields of the value at this path. */
export const locateIn =
  (
    file: string,
    { lineOf }: ReadSuccess,
    path: readonly (string | number)[],
  ): ((field: readonly string[]) => string) =>
  (field: readonly string[]): string =>
    [file, lineOf([...path, ...field]) ?? []].flat().join(":");

interface ReadFailure {
  readonly problems: readonly string[];
}

function readYaml(file: string): ReadSuccess | ReadFailure {
  const lines = new LineCounter();
  let document: ReturnType<typeof parseYaml>;
  let data: unknown;
  try {
    document = parseYaml(readInput(file), lines);
    const wrong = [...document.errors, ...document.warnings];
    if (wrong.length > 0) {
      return {
        problems: wrong.map(({ pos, message }) => `line ${lines.linePos(pos[0]).line}: ${message}`),
      };
    }
    data = document.toJS();
    // Aliases can nest a value more deeply than its text, and even within itself.
    if (isTooDeep(data)) return { problems: [TOO_DEEP] };
  } catch (error) {
    return { problems: [errorMessage(error)] };
  }

  const misplaced = findMisplaced(data).map(({ path, problem }) => {
    const offset = findName(document, path);
    const line = offset === undefined ? "" : `line ${lines.linePos(offset).line}: `;
    return line + describeByPath(path, problem);
  });
  if (misplaced.length > 0) return { problems: misplaced };

  return {
    data,
    lineOf: (path) => {
      for (let length = path.length; length > 0; length--) {
        const node = document.getIn(path.slice(0, length), true);
        if (isNode(node) && node.range !== null && node.range !== undefined) {
          return lines.linePos(node.range[0]).line;
        }
      }
      return 1;
    },
  };
}

/** Where the name of a field stands. Its value may begin in a later line. Undefined behind an alias. */
function findName(document: Document, path: readonly (string | number)[]): number | undefined {
  const parent = document.getIn(path.slice(0, -1), true);
  const names = isMap(parent) ? parent.items.map(({ key }) => key).filter(isScalar) : [];
  return names.find(({ value }) => value === path.at(-1))?.range?.[0];
}

/** Loads TypeScript and JavaScript without a build step. */
async function readModule(file: string): Promise<ReadSuccess | ReadFailure> {
  try {
    const data = await importUserModule(file);
    return { data, lineOf: () => null };
  } catch (error) {
    const message = hideSecrets(String(error));
    return { problems: [message] };
  }
}
