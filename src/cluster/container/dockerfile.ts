/** Reads a Dockerfile: the steps that make its files, and how its program starts. */

import { createRequire } from "node:module";
import { posix, resolve } from "node:path";
import type { Instruction } from "dockerfile-ast";
import { parseJson } from "../../../checker/base/json.js";
import { errorMessage } from "../../../checker/base/text.js";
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
      /** The permissions of --chmod, or null to keep those of the sources. */
      readonly mode: number | null;
      /** Whether it is an ADD, which unpacks archives. */
      readonly unpacks: boolean;
    }
  | {
      readonly kind: "run";
      /** The shell that gets the last word as its script. Null if the words are the program's. */
      readonly shell: readonly string[] | null;
      readonly words: readonly string[];
      readonly env: Variables;
      readonly workdir: string;
    }
  /** What kvtest leaves out when it builds without an engine, such as a download. */
  | { readonly kind: "skipped"; readonly why: string }
  /** What only an engine can build. */
  | { readonly kind: "refused"; readonly why: string }
);

export interface Stage extends ImageConfig {
  /** The image at the bottom. */
  readonly base: string;
  /** The steps of this stage, after those of the stages that it is built on. */
  readonly steps: readonly BuildStep[];
  /** The command of HEALTHCHECK; empty without one. */
  readonly healthCheck: string;
  /** The values of ARG. A stage has those of the stage that it is built on. */
  readonly args: Variables;
  readonly shell: readonly string[];
  /** Whether CMD is from an earlier stage. ENTRYPOINT then removes it. */
  readonly inheritsCmd: boolean;
}

export const locateDockerfile = ({ context, dockerfile = "Dockerfile" }: Build): string =>
  resolve(context, dockerfile);

/** Names of processor architectures in images, where they differ from the names in Node.js. */
const ARCHITECTURES: { readonly [name: string]: string } = { x64: "amd64", ppc64: "ppc64le" };

/** The architecture of this machine, as images name it. */
export const ARCHITECTURE: string = ARCHITECTURES[process.arch] ?? process.arch;

/** The arguments that an engine sets by itself. */
const PLATFORM_ARGS: Variables = Object.fromEntries(
  ["BUILD", "TARGET"].flatMap((side) => [
    [`${side}PLATFORM`, `linux/${ARCHITECTURE}`],
    [`${side}OS`, "linux"],
    [`${side}ARCH`, ARCHITECTURE],
  ]),
);

/**
 * Returns the stage that is built. Its base image counts as empty, with the PATH of this machine.
 * @throws if the file is not text or has no such stage
 */
export function readDockerfile(build: Build): Stage {
  const stages = readStages(build);
  const built = build.target === undefined ? stages.last : stages.get(build.target.toLowerCase());
  if (built === undefined) {
    throw new Error(`${locateDockerfile(build)} has no stage ${build.target ?? "(expected FROM)"}`);
  }
  return built;
}

/** The images that the stages of a Dockerfile are built on. */
export const listBaseImages = (build: Build): readonly string[] =>
  Array.from(readStages(build).values(), ({ base }) => base);

/** The stages, by their numbers and their names. */
function readStages(build: Build): ReadonlyMap<string, Stage> & { readonly last?: Stage } {
  const file = locateDockerfile(build);
  const content = readInput(file);
  if (content.includes("\\u0000")) throw new Error(`${file} has a null byte (expected text)`);
  const parsed = loadParser().DockerfileParser.parse(content);

  const stages = new Map<string, Stage>();
  // The ARGs before the first FROM belong to no stage.
  let preamble: Stage = { ...EMPTY_STAGE, args: PLATFORM_ARGS };
  let stage: Stage | undefined;
  let names: readonly string[] = [];
  let count = 0;
  for (const instruction of parsed.getInstructions()) {
    const isFrom = instruction.getKeyword() === "FROM";
    const current = isFrom ? preamble : (stage ?? preamble);
    const variables = { ...current.args, ...current.env };
    const known = new Map(Object.entries({ PATH: process.env["PATH"], ...variables }));
    const expand = (word: string): string =>
      expandVariables(toTemplate(word, parsed.getEscapeCharacter()), (name) => known.get(name));
    const chooseArg = (name: string, value?: string): string | undefined =>
      build.args?.[name] ?? value ?? preamble.args[name];

    const [image = "", , name] = splitWords(instruction.getArgumentsContent() ?? "");
    if (isFrom) names = [String(count++), ...(name === undefined ? [] : [name.toLowerCase()])];
    let next: Stage;
    try {
      next = isFrom
        ? beginStage(expand(image), stages, preamble)
        : applyInstruction(current, instruction, { stages, variables, expand, chooseArg });
    } catch (error) {
      // An engine may know what kvtest does not.
      const line = instruction.getRange().start.line + 1;
      const step = { kind: "refused", line, why: errorMessage(error) } as const;
      next = { ...current, steps: [...current.steps, step] };
    }

    if (names.length === 0) preamble = next;
    else stage = next;
    for (const one of names) stages.set(one, next);
  }
  return Object.assign(stages, { last: stage });
}

function beginStage(base: string, stages: ReadonlyMap<string, Stage>, preamble: Stage): Stage {
  const parent = stages.get(base.toLowerCase());
  return parent === undefined
    ? { ...EMPTY_STAGE, base, steps: preamble.steps }
    : { ...parent, inheritsCmd: true };
}

/** Splits at the white space outside of quotes. The words keep their quotes. */
const splitWords = (text: string): readonly string[] =>
  text.match(/(?:"(?:[^"\\]|\\.)*"?|'[^']*'?|\\.?|[^\s"'\\])+/gs) ?? [];

/**
 * Removes the quotes and the escapes of a word, and writes it for `expandVariables`: a dollar sign
 * that is meant as it is stands twice, and each name gets braces.
 */
function toTemplate(word: string, escape: string): string {
  let quote = "";
  let template = "";
  const pieces = word.match(/\$[A-Za-z_]\w*|./gs) ?? [];
  const literally = (text: string): string => text.replace("$", () => "$$");
  for (let at = 0; at < pieces.length; at++) {
    const piece = pieces[at]!;
    const following = pieces[at + 1] ?? "";
    if (piece === quote) quote = "";
    else if (quote === "'") template += literally(piece);
    else if (quote === "" && (piece === '"' || piece === "'")) quote = piece;
    else if (
      piece === escape &&
      (quote === "" || ['"', "$", escape].includes(following[0] ?? ""))
    ) {
      template += literally(following);
      at++;
    } else template += piece.length > 1 ? `\${${piece.slice(1)}}` : piece;
  }
  return template;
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
  args: {},
  shell: ["/bin/sh", "-c"],
  inheritsCmd: false,
};

interface Scope {
  /** The stages so far, by number and by name. */
  readonly stages: ReadonlyMap<string, Stage>;
  readonly variables: Variables;
  /** Replaces the variables of a word, and removes its quotes. */
  readonly expand: (word: string) => string;
  /** The value of an ARG with this default. */
  readonly chooseArg: (name: string, value?: string) => string | undefined;
}

/** @throws for what kvtest cannot follow */
function applyInstruction(stage: Stage, instruction: Instruction, scope: Scope): Stage {
  const { variables, expand, chooseArg } = scope;
  const text = instruction.getArgumentsContent() ?? "";
  const line = instruction.getRange().start.line + 1;
  const add = (...steps: readonly BuildStep[]): Stage => ({
    ...stage,
    steps: [...stage.steps, ...steps],
  });
  const list = readList(text);
  const words = list ?? [...stage.shell, text.startsWith("<<") ? `sh -e ${text}` : text];

  const keyword = instruction.getKeyword();
  switch (keyword) {
    case "ARG": {
      const added = readProperties(instruction, expand).flatMap(([name, given]) => {
        const value = chooseArg(name, given);
        return value === undefined ? [] : [[name, value] as const];
      });
      return { ...stage, args: { ...stage.args, ...Object.fromEntries(added) } };
    }
    case "ENV": {
      const added = readProperties(instruction, expand).map(
        ([name, value = ""]) => [name, value] as const,
      );
      return { ...stage, env: { ...stage.env, ...Object.fromEntries(added) } };
    }
    case "WORKDIR": {
      const path = posix.resolve(stage.workdir, expand(text));
      return { ...add({ kind: "workdir", line, path }), workdir: path };
    }
    case "ADD":
    case "COPY":
      return add(readCopy(stage, instruction, scope));
    case "RUN": {
      // A cache only makes a build faster.
      const mounts = listFlags(instruction)
        .filter(([name, value]) => name === "mount" && !value.includes("type=cache"))
        .map(
          ([, value]) => ({ kind: "skipped", line, why: `--mount=${value} was skipped` }) as const,
        );
      const shell = list === null ? stage.shell : null;
      return add(...mounts, {
        kind: "run",
        line,
        shell,
        words,
        env: variables,
        workdir: stage.workdir,
      });
    }
    case "SHELL":
      if (list === null) throw new Error("SHELL without a list of JSON");
      return { ...stage, shell: list };
    case "CMD":
      return { ...stage, cmd: words, inheritsCmd: false };
    case "ENTRYPOINT":
      return { ...stage, entrypoint: words, cmd: stage.inheritsCmd ? [] : stage.cmd };
    case "EXPOSE":
      return { ...stage, exposed: [...stage.exposed, ...readTcpPorts(expand(text).split(/\s+/))] };
    case "HEALTHCHECK":
      return { ...stage, healthCheck: text === "NONE" ? "" : text.replace(/^CMD\s+/i, "") };
    // These change nothing for a single user whose nodes are killed, and keep all their files.
    case "LABEL":
    case "MAINTAINER":
    case "STOPSIGNAL":
    case "USER":
    case "VOLUME":
      return stage;
    default:
      throw new Error(`the instruction ${keyword}`);
  }
}

/** The other flags of COPY and ADD change which files end up where. */
const COPY_FLAGS = ["from", "chmod", "chown", "link", "checksum"];

function readCopy(stage: Stage, instruction: Instruction, { stages, expand }: Scope): BuildStep {
  const text = instruction.getArgumentsContent() ?? "";
  const line = instruction.getRange().start.line + 1;
  const flags = new Map(listFlags(instruction).map(([name, value]) => [name, expand(value)]));
  const name = flags.get("from");
  const from = name === undefined ? null : stages.get(name.toLowerCase());
  if (from === undefined || /^(?:<<|\w+:\/\/|git@)/.test(expand(splitWords(text)[0] ?? ""))) {
    return { kind: "skipped", line, why: "the step was skipped, because it copies from elsewhere" };
  }

  const unknown = [...flags.keys()].find((flag) => !COPY_FLAGS.includes(flag));
  if (unknown !== undefined) throw new Error(`the flag --${unknown}`);
  const mode = flags.get("chmod");
  if (mode !== undefined && !/^[0-7]{3,4}$/.test(mode)) {
    throw new Error(`--chmod=${mode} (expected digits, such as 755)`);
  }

  const paths = (readList(text) ?? splitWords(text)).map(expand);
  const isFolder = paths.length > 2 || /(?:\/|^\.|\/\.)$/.test(paths.at(-1) ?? "");
  return {
    kind: "copy",
    line,
    from,
    sources: paths.slice(0, -1),
    to: `${posix.resolve(stage.workdir, paths.at(-1) ?? ".")}${isFolder ? "/" : ""}`,
    mode: mode === undefined ? null : Number.parseInt(mode, 8),
    unpacks: instruction.getKeyword() === "ADD",
  };
}

const listFlags = (instruction: Instruction): readonly (readonly [string, string])[] =>
  (instruction instanceof loadParser().ModifiableInstruction ? instruction.getFlags() : []).map(
    (flag) => [flag.getName(), flag.getValue() ?? ""],
  );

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
      const written = property.getUnescapedValue();
      return [property.getName(), written === null ? undefined : expand(written)] as const;
    },
  );
