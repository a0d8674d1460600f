/** Reads a Dockerfile: the steps that make its files, and how its program starts. */

import { createRequire } from "node:module";
import { posix, resolve } from "node:path";
import type { Instruction } from "dockerfile-ast";
import { split } from "shlex";
import { parseJson } from "../../../checker/base/json.js";
import { readInput } from "../../core/inputs.js";
import type { Build } from "../launch.js";
import { expandVariables } from "./variables.js";

type Variables = { readonly [name: string]: string };

/** How the program of an image starts. */
export interface ImageConfig {
  readonly env: Variables;
  readonly workdir: string;
  readonly entrypoint: readonly string[];
  readonly cmd: readonly string[];
  /** The TCP ports that the image exposes. */
  readonly exposed: readonly number[];
}

export type BuildStep = { readonly line: number } & (
  | { readonly kind: "workdir"; readonly path: string }
  | {
      readonly kind: "copy";
      /** The stage that has the sources, or null for the context. */
      readonly from: Stage | null;
      readonly sources: readonly string[];
      /** An absolute path. It ends with a slash if it is certainly a folder. */
      readonly to: string;
    }
  | {
      readonly kind: "run";
      readonly words: readonly string[];
      readonly env: Variables;
      readonly workdir: string;
    }
  /** A step that needs another image or a download. */
  | { readonly kind: "foreign"; readonly text: string }
);

export interface Stage extends ImageConfig {
  /** The image at the bottom. */
  readonly base: string;
  /** The steps of this stage, after those of the stages that it is built on. */
  readonly steps: readonly BuildStep[];
  /** The command of HEALTHCHECK; empty without one. */
  readonly healthCheck: string;
}

export const locateDockerfile = ({ context, dockerfile = "Dockerfile" }: Build): string =>
  resolve(context, dockerfile);

/**
 * Returns the stage that is built. Its base image counts as empty, with the PATH of this machine.
 * @throws if the file is not text or has no such stage
 */
export function readDockerfile(build: Build): Stage {
  const { DockerfileParser } = loadParser();
  const file = locateDockerfile(build);
  const content = readInput(file);
  if (/\0|\\u0000/.test(content)) throw new Error(`${file} has a null byte (expected text)`);

  const stages = new Map<string, Stage>();
  const globalArgs: Record<string, string> = {};
  let args: Record<string, string> = globalArgs;
  // The current stage is known by its number, and by its name if it has one.
  let names: readonly string[] = [];
  let count = 0;
  for (const instruction of DockerfileParser.parse(content).getInstructions()) {
    const stage = stages.get(names[0] ?? "");
    const variables = { ...args, ...stage?.env };
    const expand = (text: string): string =>
      expandVariables(
        text,
        (name) => variables[name] ?? (name === "PATH" ? process.env["PATH"] : undefined),
      );

    let next = stage;
    if (instruction.getKeyword() === "FROM") {
      const [image = "", , name] = (instruction.getArgumentsContent() ?? "").split(/\s+/);
      const base = expandVariables(image, (variable) => globalArgs[variable]);
      next = stages.get(base.toLowerCase()) ?? { ...EMPTY_STAGE, base };
      const number = String(count++);
      names = name === undefined ? [number] : [number, name.toLowerCase()];
      args = {};
    } else if (instruction.getKeyword() === "ARG") {
      for (const [name, value] of readProperties(instruction, expand)) {
        const chosen = build.args?.[name] ?? value ?? globalArgs[name];
        if (chosen !== undefined) args[name] = chosen;
      }
    } else if (stage !== undefined) {
      next = applyInstruction(stage, instruction, { stages, variables, expand });
    }
    if (next !== undefined) for (const name of names) stages.set(name, next);
  }

  const built = stages.get(build.target?.toLowerCase() ?? names[0] ?? "");
  if (built === undefined) {
    throw new Error(`${file} has no stage ${build.target ?? "(expected FROM)"}`);
  }
  return built;
}

/** Loads the parser on demand, because most commands never need it. */
function loadParser() {
  const require = createRequire(import.meta.url);
  return require("dockerfile-ast") as typeof import("dockerfile-ast");
}

const EMPTY_STAGE: Stage = {
  base: "",
  steps: [],
  env: {},
  workdir: "/",
  entrypoint: [],
  cmd: [],
  exposed: [],
  healthCheck: "",
};

interface Scope {
  /** The stages so far, by number and by name. */
  readonly stages: ReadonlyMap<string, Stage>;
  readonly variables: Variables;
  readonly expand: (text: string) => string;
}

function applyInstruction(
  stage: Stage,
  instruction: Instruction,
  { stages, variables, expand }: Scope,
): Stage {
  const text = instruction.getArgumentsContent() ?? "";
  const line = instruction.getRange().start.line + 1;
  const add = (step: BuildStep): Stage => ({ ...stage, steps: [...stage.steps, step] });
  const list = readList(text);
  const words = list ?? ["/bin/sh", "-c", text.startsWith("<<") ? `sh -e ${text}` : text];

  switch (instruction.getKeyword()) {
    case "ENV": {
      const added = readProperties(instruction, expand).map(
        ([name, value = ""]) => [name, value] as const,
      );
      return { ...stage, env: { ...stage.env, ...Object.fromEntries(added) } };
    }
    case "WORKDIR": {
      const path = posix.resolve(stage.workdir, expand(text.replace(/^"(.*)"$/, "$1")));
      return { ...add({ kind: "workdir", line, path }), workdir: path };
    }
    case "ADD":
    case "COPY": {
      const flags = instruction instanceof loadParser().Copy ? instruction.getFlags() : [];
      const name = flags.find((flag) => flag.getName() === "from")?.getValue() ?? null;
      const from = name === null ? null : stages.get(expand(name).toLowerCase());
      if (from === undefined || /^(?:<<|\w+:\/\/)/.test(text)) {
        return add({ kind: "foreign", line, text });
      }

      const paths = (list ?? split(text)).map(expand);
      const isFolder = paths.length > 2 || /(?:\/|^\.|\/\.)$/.test(paths.at(-1) ?? "");
      const to = `${posix.resolve(stage.workdir, paths.at(-1) ?? ".")}${isFolder ? "/" : ""}`;
      return add({ kind: "copy", line, from, sources: paths.slice(0, -1), to });
    }
    case "RUN":
      return add({ kind: "run", line, words, env: variables, workdir: stage.workdir });
    case "CMD":
      return { ...stage, cmd: words };
    case "ENTRYPOINT":
      return { ...stage, entrypoint: words };
    case "EXPOSE":
      return { ...stage, exposed: [...stage.exposed, ...readTcpPorts(expand(text).split(/\s+/))] };
    case "HEALTHCHECK":
      return { ...stage, healthCheck: text === "NONE" ? "" : text.replace(/^CMD\s+/i, "") };
    default:
      return stage;
  }
}

/** Picks the TCP ports from texts such as 80, 80/tcp and 53/udp. */
export const readTcpPorts = (texts: readonly string[]): readonly number[] =>
  texts
    .filter((text) => /^\d+(?:-\d+)?(?:\/tcp)?$/.test(text))
    .map((text) => Number.parseInt(text, 10))
    .filter((port) => port > 0 && port < 2 ** 16);

/** Reads arguments that are written as a JSON list. Returns null if they are in shell form. */
function readList(text: string): readonly string[] | null {
  const list = parseJson(text);
  return Array.isArray(list) && list.every((word) => typeof word === "string") ? list : null;
}

/** Reads the names and values of an ARG or ENV instruction. */
const readProperties = (instruction: Instruction, expand: Scope["expand"]) =>
  (instruction instanceof loadParser().PropertyInstruction ? instruction.getProperties() : []).map(
    (property) => {
      const value = property.getValue() ?? undefined;
      const isLiteral =
        value === undefined || property.getUnescapedValue()?.startsWith("'") === true;
      return [property.getName(), isLiteral ? value : expand(value)] as const;
    },
  );
