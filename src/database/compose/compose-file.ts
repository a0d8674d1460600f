/**
 * Reads a Compose file: replaces its variables, and converts each key that Compose allows in
 * several forms to a single form.
 */

import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, resolve } from "node:path";
import { parseEnv } from "node:util";
import { parse } from "yaml";
import * as z from "zod";
import { isObject } from "../../../checker/base/json.js";
import { expandVariables } from "../../cluster/container/variables.js";
import { readInput } from "../../core/inputs.js";
import { addSecrets } from "../../core/secrets.js";
import { NAMED_NODES_MAX } from "../../core/test-spec.js";

type Variables = { readonly [name: string]: string };
type LookUp = (name: string) => string | undefined;

export type Service = z.output<ReturnType<typeof createServiceSchema>> & {
  /** The keys that kvtest does not read. */
  readonly otherKeys: readonly string[];
};

export interface ComposeFile {
  /** The services, with absolute paths, and with `env_file` merged into `environment`. */
  readonly services: { readonly [name: string]: Service };
  /** The value of each ${VARIABLE}; empty if it has none, or different defaults. */
  readonly variables: Variables;
  readonly notes: readonly string[];
}

/** A longer chain of `extends` is taken for a cycle. */
const EXTENDS_DEPTH_MAX = 10;

/**
 * Reads a Compose file, with `.env` and the override file next to it. `settings` have precedence
 * over the environment.
 * @throws with a line for each problem
 */
export function readComposeFile(file: string, settings: Variables): ComposeFile {
  const folder = dirname(resolve(file));
  const available = {
    ...readEnvFile(resolve(folder, ".env"), false),
    ...process.env,
    ...settings,
  };

  const values = new Map<string, Set<string>>();
  const addValue = (name: string, value: string) => values.get(name)?.add(value);
  const notes = new Set<string>();
  const lookUp = (name: string, hasDefault = true): string | undefined => {
    if (!values.has(name)) values.set(name, new Set());
    if (available[name] === undefined && !hasDefault) {
      notes.add(`${name} is not set, so it is empty`);
    }
    return available[name];
  };
  const expand = (_: string, value: unknown): unknown =>
    typeof value === "string" ? expandVariables(value, lookUp, addValue) : value;

  const load = (path: string): RawServices => {
    // Every value is text, so that 1.0 and "no" stay as they are written.
    const data: unknown = parse(readInput(path), {
      schema: "failsafe",
      customTags: ["null"],
      merge: true,
      logLevel: "error",
    });
    if (!isObject(data) || !isObject(data["services"])) {
      throw new Error(`${path}: expected "services"`);
    }
    if ("include" in data) notes.add("not honoured: include");
    // The cast is safe, because this is plain data from YAML.
    return JSON.parse(JSON.stringify(data["services"]), expand) as RawServices;
  };

  const extend = (services: RawServices, name: string, depth = 0): unknown => {
    const base = extendsKey.parse(services[name]).extends;
    if (base === undefined) return services[name];
    if (depth > EXTENDS_DEPTH_MAX) {
      throw new Error(`services.${name}.extends: the services extend each other`);
    }
    const from = base.file === undefined ? services : load(resolve(folder, base.file));
    if (from[base.service] === undefined) {
      throw new Error(`services.${name}.extends: there is no service ${base.service}`);
    }
    return merge(extend(from, base.service, depth + 1), services[name]);
  };

  const override = file.replace(/\.(ya?ml)$/, ".override.$1");
  const own = load(file);
  // Merging two objects gives an object.
  const raw =
    override !== file && existsSync(override) ? (merge(own, load(override)) as RawServices) : own;

  const schema = createServiceSchema(folder, lookUp);
  const problems: string[] = [];
  const services = Object.keys(raw).flatMap((name) => {
    const service = isObject(raw[name]) ? extend(raw, name) : raw[name];
    const { data, error } = schema.safeParse(service);
    for (const { path, message } of error?.issues ?? []) {
      problems.push(`${["services", name, ...path].join(".")}: ${message}`);
    }
    if (data === undefined || !isObject(service)) return [];
    const otherKeys = Object.keys(service).filter((key) => !(key in schema.in.shape));
    return [[name, { ...data, otherKeys }] as const];
  });
  if (problems.length > 0) throw new Error(problems.join("\n"));

  const variables = Object.fromEntries(
    [...values].map(([name, seen]) => [name, seen.size === 1 ? [...seen][0]! : ""]),
  );
  return { services: Object.fromEntries(services), variables, notes: [...notes] };
}

type RawServices = { readonly [name: string]: unknown };

const extendsKey = z.object({
  extends: z
    .union([
      z.string().transform((service) => ({ service, file: undefined })),
      z.object({ service: z.string(), file: z.string().optional() }),
    ])
    .optional(),
});

/** Merges the value of a key as Compose does: lists are joined, except those that are commands. */
function merge(below: unknown, above: unknown, key = ""): unknown {
  const a = key === "environment" ? toPairs(below) : below;
  const b = key === "environment" ? toPairs(above) : above;
  const isCommand = ["command", "entrypoint", "test"].includes(key);
  if (Array.isArray(a) && Array.isArray(b) && !isCommand) return [...a, ...b];
  if (!isObject(a) || !isObject(b)) return b;
  return {
    ...a,
    ...Object.fromEntries(
      Object.entries(b).map(([name, value]) => [name, merge(a[name], value, name)]),
    ),
  };
}

/** A list of NAME=VALUE as an object. A name alone has the value null. */
const toPairs = (list: unknown): unknown =>
  Array.isArray(list)
    ? Object.fromEntries(
        list
          .map((text) => (/^([^=]*)(?:=(.*))?$/s.exec(String(text)) ?? []).slice(1))
          .map(([name, value]) => [name, value ?? null]),
      )
    : list;

function readEnvFile(file: string, isRequired: boolean): Variables {
  if (!isRequired && !existsSync(file)) return {};
  const values: Record<string, string> = {};
  for (const [name, text] of Object.entries(parseEnv(readInput(file)))) values[name] = String(text);
  const lookUp: LookUp = (name) => values[name] ?? process.env[name];
  // Only values with a variable in braces are expanded, because passwords contain dollar signs.
  const expanded = Object.fromEntries(
    Object.entries(values).map(([name, text]) => [
      name,
      text.includes("${") ? expandVariables(text, lookUp) : text,
    ]),
  );
  addSecrets(expanded, "any");
  return expanded;
}

/** The schema of a service. `lookUp` gives the variables that a service names without a value. */
function createServiceSchema(folder: string, lookUp: LookUp) {
  const locate = (path: string): string => resolve(folder, path.replace(/^~(?=\/|$)/, homedir()));
  const text = z.string();
  const texts = z.array(text);
  const words = z.union([text, texts], "expected text or a list");
  const count = z.coerce.number().int().min(0);
  const instances = count.max(NAMED_NODES_MAX);
  const variables = z
    .preprocess(toPairs, z.record(text, text.nullable()).nullish())
    .transform((pairs): Variables => {
      const resolved = Object.entries(pairs ?? {}).map(
        ([name, value]) => [name, value ?? lookUp(name)] as const,
      );
      return Object.fromEntries(
        resolved.flatMap(([name, value]) => (value === undefined ? [] : [[name, value]])),
      );
    });
  const toObject = (key: string) => (value: unknown) =>
    typeof value === "string" ? { [key]: value } : value;
  const toKeys = (value: unknown) =>
    Array.isArray(value) ? Object.fromEntries(value.map((name) => [name, null])) : value;

  const build = z.object({
    context: text.default(".").transform(locate),
    dockerfile: text.exactOptional(),
    target: text.exactOptional(),
    args: variables.exactOptional(),
  });

  const port = z.preprocess(
    (value) => {
      if (typeof value !== "string") return value;
      const [, published, target, protocol] =
        /(?:(\d*)(?:-\d+)?:)?(\d+)(?:-\d+)?(?:\/(\w+))?$/.exec(value) ?? [];
      return { published: published || undefined, target, protocol };
    },
    z.object({ target: count, published: count.optional(), protocol: text.default("tcp") }),
  );

  const volume = z
    .preprocess(
      (value) => {
        if (typeof value !== "string") return value;
        const [first, target, mode = ""] = value.split(":");
        return target === undefined
          ? { target: first }
          : { source: first, target, read_only: String(/\bro\b/.test(mode)) };
      },
      z.object({
        type: text.optional(),
        source: text.optional(),
        target: text,
        read_only: text.optional(),
      }),
    )
    .transform(({ type, source, target, read_only }) => {
      const path =
        source !== undefined && (type === "bind" || /^[./~]/.test(source)) ? locate(source) : null;
      return {
        source: path,
        identity: path ?? source ?? null,
        target: resolve("/", target),
        isReadOnly: read_only === "true",
      };
    });

  const network = z.object({ aliases: texts.optional(), ipv4_address: text.optional() }).nullable();
  const envFile = z.preprocess(
    toObject("path"),
    z.object({ path: text, required: text.optional() }),
  );

  return z
    .object({
      image: text.optional(),
      build: z.preprocess(toObject("context"), build.optional()),
      command: words.nullish().transform((value) => value ?? undefined),
      entrypoint: words.nullish().transform((value) => value ?? undefined),
      working_dir: text.optional(),
      environment: variables.default({}),
      env_file: z.preprocess((value) => [value ?? []].flat(), z.array(envFile)).default([]),
      ports: z
        .array(port)
        .default([])
        .transform((ports) => ports.filter(({ protocol }) => protocol === "tcp")),
      expose: texts.default([]),
      volumes: z.array(volume).default([]),
      depends_on: z
        .preprocess(toKeys, z.record(text, z.object({ condition: text.optional() }).nullable()))
        .default({})
        .transform(
          (dependencies): Variables =>
            Object.fromEntries(
              Object.entries(dependencies).map(([name, dependency]) => [
                name,
                dependency?.condition ?? "service_started",
              ]),
            ),
        ),
      healthcheck: z.object({ test: words.optional(), disable: text.optional() }).optional(),
      restart: text.optional(),
      container_name: text.optional(),
      hostname: text.optional(),
      network_mode: text.optional(),
      networks: z
        .preprocess(toKeys, z.record(text, network))
        .default({})
        .transform((networks) => ({
          names: Object.keys(networks).toSorted(),
          aliases: Object.values(networks).flatMap((joined) => joined?.aliases ?? []),
          addresses: Object.values(networks).flatMap((joined) => joined?.ipv4_address ?? []),
        })),
      profiles: texts.optional(),
      scale: instances.optional(),
      deploy: z
        .looseObject({
          replicas: instances.optional(),
          restart_policy: z.object({ condition: text.optional() }).optional(),
        })
        .optional(),
    })
    .transform(({ env_file, environment, ...service }) => {
      const read = env_file.flatMap(({ path, required }) =>
        Object.entries(readEnvFile(locate(path), required !== "false")),
      );
      return { ...service, environment: { ...Object.fromEntries(read), ...environment } };
    });
}
