/**
 * Reads a Compose project as `docker compose config` does: finds its files, replaces their
 * variables, and merges them. test/config/compose-config.system.ts compares the two.
 */

import { existsSync } from "node:fs";
import { basename, delimiter, dirname, join, relative, resolve } from "node:path";
import { isArray, isObject, type Json, type JsonObject } from "../../../../checker/base/json.js";
import { NESTING_MAX } from "../../../../checker/base/nesting.js";
import { errorMessage } from "../../../../checker/base/text.js";
import type { Build } from "../../../cluster/launch.js";
import { readInput } from "../../../core/inputs.js";
import { type ComposeYaml, type Path, parseComposeYaml } from "./compose-yaml.js";
import { mergeService, omitPaths, REMOTE_CONTEXT, toLongForms } from "./merge-services.js";
import { ProjectVariables, type Variables } from "./project-variables.js";
import { serviceSchema, type WrittenService } from "./service-schema.js";

type Resolved = "build" | "environment" | "env_file" | "depends_on" | "links" | "profiles";

export interface Service extends Omit<WrittenService, Resolved> {
  readonly build: Build | undefined;
  /** With the variables of `env_file`. */
  readonly environment: Variables;
  /** The condition for each service that this one waits for. */
  readonly depends_on: Variables;
  /** The names that the `links` of other services give to this one. */
  readonly linkNames: readonly string[];
  /** Whether `docker compose up` starts it, which its profiles decide. */
  readonly isActive: boolean;
  /** The keys that kvtest does not read, such as `cap_add` or `build.secrets`. */
  readonly otherKeys: readonly string[];
  /** The keys without which the service would be another program. */
  readonly refusedKeys: readonly string[];
}

export interface ComposeFile {
  /** The services, with absolute paths. */
  readonly services: { readonly [name: string]: Service };
  /** The value of each ${VARIABLE}; empty if it has none, or different defaults. */
  readonly variables: Variables;
  readonly notes: readonly string[];
}

/** Both lists are in the order in which Compose looks for the files. */
const FILE_NAMES = ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];
const OVERRIDE_NAMES = ["compose", "docker-compose"].flatMap((stem) => [
  `${stem}.override.yml`,
  `${stem}.override.yaml`,
]);

const findFirst = (folder: string, names: readonly string[]): string | null =>
  names.map((name) => join(folder, name)).find(existsSync) ?? null;

/** The Compose file in a folder, or null if it has none. */
export const findComposeFile = (folder: string): string | null => findFirst(folder, FILE_NAMES);

/**
 * Reads a Compose file, with `.env` and the files that Compose would add to it. `settings` have
 * precedence over the environment.
 * @throws with a line for each problem
 */
export function readComposeFile(given: string, settings: Variables): ComposeFile {
  const file = resolve(given);
  const variables = new ProjectVariables(dirname(file), settings);
  const files = listFiles(file, variables);
  const project = new Project(file, files, variables);
  const merged = project.mergeFiles();

  const problems: string[] = [];
  const written = Object.entries(merged).flatMap(([name, service]) => {
    const { data, error } = serviceSchema.safeParse(service);
    for (const { path, message } of error?.issues ?? []) {
      problems.push(`${["services", name, ...path].join(".")}: ${message}`);
    }
    if (data === undefined || !isObject(service)) return [];
    const otherKeys = Object.keys(service).filter((key) => !(key in serviceSchema.shape));
    return [{ name, service: data, otherKeys }];
  });
  if (problems.length > 0) throw new Error(problems.join("\n"));

  const profiles = (variables.get("COMPOSE_PROFILES") ?? "").split(",").map((one) => one.trim());
  const links = written.flatMap(({ service }) => service.links.map((link) => link.split(":")));
  const services = written.map(({ name, service, otherKeys }): readonly [string, Service] => {
    const { context = project.folder, dockerfile, target, args, ...ofBuild } = service.build ?? {};
    const build = service.build && {
      context,
      ...(dockerfile && { dockerfile }),
      ...(target && { target }),
      ...(args && { args: variables.complete(args) }),
    };
    const linked = service.links.map((link) => [link.split(":")[0]!, "service_started"] as const);
    const awaited = Object.entries(service.depends_on)
      .filter(([other, { required }]) => required || Object.hasOwn(merged, other))
      .map(([other, { condition }]) => [other, condition] as const);

    const isActive =
      service.profiles.length === 0 ||
      ["*", ...service.profiles].some((profile) => profiles.includes(profile));
    // Compose does not miss the files of a service that it leaves out.
    const envFiles = service.env_file.filter(
      ({ path, required }) => (required && isActive) || existsSync(path),
    );
    const resolved = {
      build,
      environment: variables.readEnvironment(service.environment, envFiles),
      depends_on: Object.fromEntries([...linked, ...awaited]),
      linkNames: links.flatMap(([other, alias]) => (other === name ? (alias ?? []) : [])),
      isActive,
      otherKeys: [...otherKeys, ...Object.keys(ofBuild).map((key) => `build.${key}`)],
      refusedKeys: [
        ...("dockerfile_inline" in ofBuild ? ["build.dockerfile_inline"] : []),
        ...(REMOTE_CONTEXT.test(context) ? ["a URL as build.context"] : []),
      ],
    };
    return [name, { ...service, ...resolved }];
  });
  return {
    services: Object.fromEntries(services),
    variables: variables.listUsed(),
    notes: [...variables.notes],
  };
}

/** A file with a usual name stands for what Compose reads in its folder. */
function listFiles(file: string, variables: ProjectVariables): readonly string[] {
  const folder = dirname(file);
  const isUsual = FILE_NAMES.includes(basename(file));
  const listed = variables.get("COMPOSE_FILE");
  if (listed) {
    const names = listed.split(variables.get("COMPOSE_PATH_SEPARATOR") || delimiter);
    const files = names.map((name) => resolve(folder, name));
    if (isUsual || files.includes(file)) {
      variables.notes.add(`COMPOSE_FILE is set, so the project is ${names.join(", ")}`);
      return files;
    }
  }
  const override = isUsual ? findFirst(folder, OVERRIDE_NAMES) : null;
  return override === null ? [file] : [file, override];
}

/** The services of one file, in their long forms. */
interface LoadedFile {
  readonly services: JsonObject;
  /** What its paths are relative to. */
  readonly folder: string;
  /** The paths below `services` that have `!reset` or `!override`. */
  readonly replaced: readonly Path[];
}

/** The files of a project, and those that they extend. */
class Project {
  /** The paths in all files of the project are relative to the first. */
  readonly folder: string;
  readonly #named: string;
  readonly #files: readonly string[];
  readonly #variables: ProjectVariables;
  readonly #extended = new Map<string, LoadedFile>();

  /** `named` is the file with which the caller introduces the problems. */
  constructor(named: string, files: readonly string[], variables: ProjectVariables) {
    this.folder = dirname(files[0]!);
    this.#named = named;
    this.#files = files;
    this.#variables = variables;
  }

  mergeFiles(): JsonObject {
    const parsed = this.#files.map((file) => this.#parse(file));
    const names = parsed.map(({ data }) => (isObject(data) ? data["name"] : null));
    const name = names.findLast((one) => typeof one === "string");
    this.#variables.nameProject(
      name === undefined ? basename(this.folder) : this.#variables.expand(name),
    );

    let services: JsonObject = {};
    for (const [index, file] of this.#files.entries()) {
      const loaded = this.#load(file, parsed[index]!, this.folder);
      const replacesAll = loaded.replaced.some((path) => path.length === 0);
      const kept = replacesAll ? {} : omitPaths(services, loaded.replaced);
      const merged = new Map(Object.entries<Json>(isObject(kept) ? kept : {}));
      for (const one of Object.keys(loaded.services)) {
        merged.set(one, mergeService(merged.get(one), this.#extend(loaded, one, 0)));
      }
      services = Object.fromEntries(merged);
    }
    if (Object.keys(services).length === 0) throw new Error('expected "services"');
    return services;
  }

  /** Adds the name of any other file to the lines of an error. */
  #within<Result>(file: string, read: () => Result): Result {
    try {
      return read();
    } catch (error) {
      if (file === this.#named) throw error;
      const lines = errorMessage(error).split("\n");
      const shown = relative(dirname(this.#named), file);
      throw new Error(lines.map((line) => `${shown}: ${line}`).join("\n"), { cause: error });
    }
  }

  #parse(file: string): ComposeYaml {
    const text = readInput(file);
    return this.#within(file, () => parseComposeYaml(text));
  }

  #load(file: string, { data, replaced }: ComposeYaml, folder: string): LoadedFile {
    const { services = null, include, volumes } = isObject(data) ? data : { services: data };
    if (include !== undefined) this.#variables.notes.add("not honoured: include");
    for (const [name, volume] of Object.entries(isObject(volumes) ? volumes : {})) {
      if (isObject(volume) && ("driver_opts" in volume || "external" in volume)) {
        this.#variables.notes.add(
          `not honoured: the source of the volume ${name} (it starts empty)`,
        );
      }
    }

    const expand = (value: Json, path: string): Json => {
      if (isArray(value)) return value.map((item) => expand(item, path));
      if (isObject(value)) {
        const members = Object.entries(value);
        return Object.fromEntries(
          members.map(([key, one]) => [key, expand(one, `${path}.${key}`)]),
        );
      }
      try {
        return typeof value === "string" ? this.#variables.expand(value) : value;
      } catch (error) {
        throw new Error(`${path}: ${errorMessage(error)}`, { cause: error });
      }
    };
    const expanded = this.#within(file, () => {
      if (services !== null && !isObject(services)) throw new Error('expected "services"');
      return Object.entries(services ?? {}).map(([name, service]) => {
        const own = expand(service, `services.${name}`);
        return [name, isObject(own) ? toLongForms(own, folder) : own] as const;
      });
    });
    return {
      services: Object.fromEntries(expanded),
      folder,
      replaced: replaced.filter(([top]) => top === "services").map((path) => path.slice(1)),
    };
  }

  /** The service with all that it takes from others. */
  #extend(loaded: LoadedFile, name: string, depth: number): Json {
    const written = loaded.services[name]!;
    if (!isObject(written) || written["extends"] === undefined) return written;
    const { extends: base, ...own } = written;

    const refuse = (why: string): never => {
      throw new Error(`services.${name}.extends: ${why}`);
    };
    const { service, file } = isObject(base) ? base : { service: base, file: undefined };
    if (typeof service !== "string") return refuse("expected the name of a service");
    if (depth > NESTING_MAX) refuse("the services extend each other");
    const from = typeof file === "string" ? this.#loadBase(resolve(loaded.folder, file)) : loaded;
    if (!Object.hasOwn(from.services, service)) refuse(`there is no service ${service}`);

    const replaced = loaded.replaced.filter(([one]) => one === name).map((path) => path.slice(1));
    return mergeService(omitPaths(this.#extend(from, service, depth + 1), replaced), own);
  }

  #loadBase(file: string): LoadedFile {
    const loaded = this.#extended.get(file) ?? this.#load(file, this.#parse(file), dirname(file));
    this.#extended.set(file, loaded);
    return loaded;
  }
}
