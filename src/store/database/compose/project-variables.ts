/** The variables of a Compose project: where their values come from, and which of them it uses. */

import { existsSync } from "node:fs";
import { join, relative } from "node:path";
import { errorMessage } from "../../../../checker/base/text.js";
import { isFolder } from "../../../../nemesis/host/file-boundary.js";
import { expandVariables } from "../../../cluster/container/variables.js";
import { readInput } from "../../../core/inputs.js";
import { addSecrets } from "../../../core/secrets.js";
import { parseEnvFile } from "./env-file.js";

export type Variables = { readonly [name: string]: string };
/** A variable without a value takes that of the project. */
type Written = { readonly [name: string]: string | null };

interface EnvFileEntry {
  readonly path: string;
  readonly format?: "raw";
}

const PROJECT_NAME = "COMPOSE_PROJECT_NAME";

export class ProjectVariables {
  /** For the user: what was not set, and what is not honoured. */
  readonly notes: Set<string> = new Set();
  readonly #folder: string;
  #available: Map<string, string | undefined>;
  /** What each variable that the project uses has stood for. */
  readonly #used = new Map<string, Set<string>>();

  /** A setting has precedence over the environment, and that over the `.env` of the folder. */
  constructor(folder: string, settings: Variables) {
    this.#folder = folder;
    this.#available = new Map(Object.entries({ ...process.env, ...settings }));
    const path = join(folder, ".env");
    if (existsSync(path) && !isFolder(path)) this.#readDotEnv(path);
    for (const name of ["COMPOSE_ENV_FILES", "COMPOSE_DISABLE_ENV_FILE"]) {
      if (this.get(name)) this.notes.add(`not honoured: ${name}`);
    }
  }

  #readDotEnv(path: string): void {
    // Compose takes its own variables from the file first, so any line can use them.
    for (const prefix of ["COMPOSE_", ""]) {
      const ofFile = new Map<string, string>();
      this.notes.clear();
      this.#readEnvFile({ path }, {}, ofFile);
      const taken = [...ofFile].filter(([name]) => name.startsWith(prefix));
      this.#available = new Map([...taken, ...this.#available]);
    }
  }

  get(name: string): string | undefined {
    return this.#available.get(name);
  }

  /** Gives the project this name, unless the user has chosen one. */
  nameProject(name: string): void {
    if (this.get(PROJECT_NAME)) return;
    const valid = name.toLowerCase().replaceAll(/[^\w-]/g, "");
    this.#available.set(PROJECT_NAME, valid.replace(/^[_-]+/, ""));
  }

  /** Replaces the variables in a value of a Compose file. */
  expand(text: string): string {
    const lookUp = (name: string, hasDefault: boolean): string | undefined => {
      const value = this.#use(name);
      if (value === undefined && !hasDefault) this.notes.add(`${name} is not set, so it is empty`);
      return value;
    };
    return expandVariables(text, lookUp, (name, value) => this.#used.get(name)?.add(value));
  }

  /** Gives the variables without a value that of the project, or leaves them out. */
  complete(written: Written): Variables {
    return Object.fromEntries(
      Object.entries(written).flatMap(([name, given]) => {
        const value = given ?? this.#use(name);
        return value === undefined ? [] : [[name, value]];
      }),
    );
  }

  /** The variables of a service. Its `environment` has precedence, even where it has no value. */
  readEnvironment(environment: Written, files: readonly EnvFileEntry[]): Variables {
    const own = this.complete(environment);
    const ofFiles = new Map<string, string>();
    for (const file of files) this.#readEnvFile(file, own, ofFiles);
    const added = [...ofFiles].filter(([name]) => !Object.hasOwn(environment, name));
    return { ...Object.fromEntries(added), ...own };
  }

  /** The value of each variable that was used; empty if it has none, or different defaults. */
  listUsed(): Variables {
    return Object.fromEntries(
      Array.from(this.#used, ([name, seen]) => [name, seen.size === 1 ? [...seen][0]! : ""]),
    );
  }

  #use(name: string): string | undefined {
    if (!this.#used.has(name)) this.#used.set(name, new Set());
    return this.get(name);
  }

  /** Adds the variables of a file to `values`. Those of the project and then `own` hide them. */
  #readEnvFile({ path, format }: EnvFileEntry, own: Variables, values: Map<string, string>): void {
    const shown = relative(this.#folder, path);
    const { assignments, problems } = parseEnvFile(readInput(path), format);
    if (problems.length > 0) throw new Error(problems.map((one) => `${shown}: ${one}`).join("\n"));

    for (const { line, name, template } of assignments) {
      const lookUp = (other: string, hasDefault: boolean): string | undefined => {
        const ofService = Object.hasOwn(own, other) ? own[other] : values.get(other);
        const value = this.get(other) ?? ofService;
        if (value === undefined && !hasDefault) {
          // What looks like a name may be the end of a password, so it is shown nowhere.
          this.notes.add(
            `${name} in ${shown} has a $ and a name that is not set (single quotes keep them)`,
          );
        } else if (ofService === undefined) {
          this.#use(other);
        }
        return value;
      };
      try {
        const value =
          template === null
            ? lookUp(name, true)
            : expandVariables(template, lookUp, (one, seen) => this.#used.get(one)?.add(seen));
        if (value === undefined) continue;
        values.set(name, value);
        addSecrets({ [name]: value }, "any");
      } catch (error) {
        throw new Error(`${shown}: line ${line}: ${errorMessage(error)}`, { cause: error });
      }
    }
  }
}
