/**
 * Carries out a Dockerfile without its base image: copies its files, and builds them with the
 * programs of this machine.
 */

import * as fs from "node:fs";
import { createRequire } from "node:module";
import { basename, dirname, join, relative } from "node:path";
import { createFolder, isFolder } from "../../../nemesis/host/file-boundary.js";
import { PLAIN_LOCALE, replaceMissingLocales } from "../../../nemesis/host/locale.js";
import { wrapProgram } from "../../../nemesis/host/sandbox.js";
import { readInput } from "../../core/inputs.js";
import { hideSecrets } from "../../core/secrets.js";
import { ProgramError } from "../installed-program.js";
import type { Build } from "../launch.js";
import { explainOfflineBuild, RESOLV_CONF, runContained } from "./build-network.js";
import { locateCache } from "./container-image.js";
import * as root from "./container-root.js";
import { type BuildStep, locateDockerfile, type Stage } from "./dockerfile.js";

/** A file, folder or link, and its place in a layer. */
export interface Copy {
  readonly from: string;
  readonly to: string;
  /** The permissions of a file. Default: those that it has. */
  readonly mode?: number | null;
}

/** Results of kvtest, and what belongs to this machine. They are copied only if they are named. */
const NOT_COPIED = /^(?:runs|\.git|node_modules|__pycache__|kvtest\.config\.\w+)$/;
/** Whether a folder is a virtual environment or a cache, which belongs to this machine. */
const isEnvironment = (folder: string): boolean =>
  ["pyvenv.cfg", "CACHEDIR.TAG", "conda-meta"].some((name) => fs.existsSync(join(folder, name)));

/** Lists the copies for a file, or for a folder and everything in it that `isWanted` accepts. */
export function listCopies(from: string, to: string, isWanted = isProjectFile): readonly Copy[] {
  const names = fs.lstatSync(from).isDirectory() ? fs.readdirSync(from) : [];
  const inside = names.filter((name) => isWanted(join(from, name)));
  return [
    { from, to },
    ...inside.flatMap((name) => listCopies(join(from, name), join(to, name), isWanted)),
  ];
}

const isProjectFile = (path: string): boolean =>
  !NOT_COPIED.test(basename(path)) && !isEnvironment(path);

/** A cache key for the copies: it changes whenever the result of copying them does. */
export const describeCopies = (copies: readonly Copy[]): unknown =>
  copies.map(({ from, to, mode }) => {
    const status = fs.lstatSync(from);
    return status.isDirectory() ? to : [from, to, status.size, status.ctimeMs, mode];
  });

export function copyFiles(copies: readonly Copy[], layer: string): void {
  for (const { from, to, mode } of copies) {
    const status = fs.lstatSync(from);
    createFolder(layer, status.isDirectory() ? to : dirname(to));
    if (!status.isFile() && !status.isSymbolicLink()) continue;

    const target = join(layer, to);
    fs.rmSync(target, { force: true, recursive: true });
    if (status.isSymbolicLink()) fs.symlinkSync(fs.readlinkSync(from), target);
    else {
      fs.copyFileSync(from, target);
      fs.chmodSync(target, ((mode ?? status.mode) & 0o777) | 0o600);
    }
  }
}

/**
 * Lists the existing paths in `folder` that match `pattern`, which may have * and ? in any part.
 */
function matchPaths(folder: string, pattern: string): readonly string[] {
  const match = (paths: readonly string[], part: string): readonly string[] => {
    if (!/[*?[]/.test(part)) return paths.map((path) => join(path, part));
    const source = part
      .replace(/[.+^$(){}|]/g, "\\$&")
      .replaceAll("?", ".")
      // Only the last star backtracks. The others end at the first place that fits.
      .replaceAll(/\*+([^*]+)(?=\*)|\*+/g, (_, next?: string) =>
        next === undefined ? ".*" : `(?:(?!${next}).)*${next}`,
      );
    const name = new RegExp(`^${source}$`);
    const list = (path: string) => fs.readdirSync(path).filter((entry) => name.test(entry));
    return paths.filter(isFolder).flatMap((path) => list(path).map((entry) => join(path, entry)));
  };
  return join("/", pattern).split("/").reduce(match, [folder]).filter(fs.existsSync);
}

/**
 * Commands that are left out of a build: they install what this machine is expected to have
 * already, or they manage users and permissions, which a single user does not need.
 */
const INSTALLERS = [
  "apt(?:-get)?|apk|yum|dnf|microdnf|dpkg|update-ca-certificates",
  "(?:python[\\d.]* -m |\\S*/)?(?:pip[\\d.]*|venv|virtualenv)|uv|poetry|pipenv|conda",
  "(?:npm|yarn|pnpm) (?:install|ci|i|add|prune|cache)|yarn(?= *(?:$|[&;]|--))|corepack",
  "useradd|adduser|groupadd|addgroup|usermod|chown|chgrp|setcap",
];
const INSTALLATION = new RegExp(
  String.raw`(^|&&|\|\||;|\n)[^\S\n]*(?:\w+=\S* +)*(?:${INSTALLERS.join("|")})(?=\s|$)(?:'[^']*'|"[^"]*"|>&|[^&;|\n])*`,
  "g",
);
/** Whether a command is an installation that was left out, or only removes temporary files. */
const changesNothing = (command: string): boolean =>
  /^(?:true|rm -\w+(?: +\/(?:var|tmp|root)\S*)+)?$/.test(command.trim());
const ARCHIVE = /\.(?:tar(?:\.\w+)?|t[gx]z|tbz2?)$/;
/** Commands that must not be skipped if they fail: an old program would be tested, or none. */
const COMPILER =
  /\b(?:build|make|cmake|gcc|g\+\+|clang|javac|mvnw?|gradlew?|tsc|dotnet|go|cargo)(?:\s|$)/;
const NETWORK_SETTING = /^(?:(?:https?_|all_|no_|GO)proxy|GOSUMDB|SSL_CERT_(?:FILE|DIR))$/i;
/** Where a build step sees the caches of compilers, which are kept between builds. */
const CACHES = "/.cache";
const CACHE_VARIABLES = ["XDG_CACHE_HOME", "GOMODCACHE", "CARGO_HOME", "npm_config_cache"];

export interface BuiltLayer {
  readonly layer: string;
  /** What was left out, for the user. */
  readonly notes: readonly string[];
}

/**
 * Builds a stage into a cached layer. `say` is called before anything that can take long.
 * @throws ProgramError if a file is missing or a compiler fails
 */
export async function buildOnMachine(
  build: Build,
  stage: Stage,
  say: (text: string) => void,
): Promise<BuiltLayer> {
  const { context } = build;
  const file = relative(".", locateDockerfile(build));
  const isIgnored = readIgnored(build);
  const modules = join(context, "node_modules");
  const trees = root.listProgramTrees([modules]);
  const offline = explainOfflineBuild();

  const refuse = ({ line }: BuildStep, what: string): ProgramError =>
    new ProgramError(`${file}, line ${line} needs Docker or podman: ${what}`);

  /** Lists the files that a COPY step takes from the folder `from`. */
  const listStep = (
    step: BuildStep & { kind: "copy" },
    from: string,
    layer: string | null,
  ): readonly Copy[] =>
    step.sources.flatMap((source) => {
      const matches = matchPaths(from, source);
      if (matches.length === 0 && step.from === null && !/[*?]/.test(source)) {
        throw new ProgramError(
          `${file}, line ${step.line}: ${join(relative(".", from), source)} does not exist`,
        );
      }

      const isIntoFolder =
        step.to.endsWith("/") || (layer !== null && isFolder(join(layer, step.to)));
      const isWanted =
        step.from === null ? (path: string) => isProjectFile(path) && !isIgnored(path) : () => true;
      return matches.flatMap((path) => {
        if (step.unpacks && ARCHIVE.test(path)) {
          throw refuse(step, `an ADD that unpacks ${basename(path)} (COPY it, and RUN tar)`);
        }
        const name = isIntoFolder && !isFolder(path) ? basename(path) : "";
        const to = join("/", step.to, name).replace(/(?<=.)\/$/, "");
        const copies = listCopies(step.from === null ? fs.realpathSync(path) : path, to, isWanted);
        return copies.map((copy) => ({ ...copy, mode: step.mode }));
      });
    });

  /** Carries out a RUN step. Resolves with a note if it failed and was skipped, else with null. */
  const run = async (step: BuildStep & { kind: "run" }, folder: string): Promise<string | null> => {
    const original = step.shell === null ? step.words.join(" ") : step.words.at(-1)!;
    const script = original.replace(INSTALLATION, "$1 true ");
    if (script.split(/&&|[;\n]/).every(changesNothing)) return null;
    const shown = hideSecrets(script).replace(/\s+/g, " ").trim();
    if (COMPILER.test(script)) say(`${file}, line ${step.line}: ${shown.slice(0, 100)}`);

    const machine = join(folder, "machine");
    fs.rmSync(machine, { recursive: true, force: true });
    root.linkMachine(machine, trees, [join(folder, "files")]);
    // The layer's resolv.conf is a link to the file of this machine, so it is removed before it is
    // written.
    fs.rmSync(join(machine, "etc/resolv.conf"), { force: true });
    fs.writeFileSync(join(machine, "etc/resolv.conf"), RESOLV_CONF);

    const compilers = join(locateCache(), "compilers");
    fs.mkdirSync(compilers, { recursive: true });
    const mounts = [
      ...root.mountTrees(trees),
      { kind: "write", from: compilers, path: CACHES } as const,
    ];

    // Compilers download libraries, so they get the user's settings for proxies and certificates.
    const network = Object.entries(process.env).filter(([name]) => NETWORK_SETTING.test(name));
    const caches = CACHE_VARIABLES.map((name) => [name, join(CACHES, name)]);
    const env = replaceMissingLocales({
      LANG: PLAIN_LOCALE,
      ...root.listLocations(),
      ...Object.fromEntries([...network, ...caches]),
      ...step.env,
    });

    const { failed, output } = await runContained(
      wrapProgram({
        words: step.shell === null ? step.words : [...step.shell, script],
        env: { GOFLAGS: "-modcacherw", ...env, PATH: `${env["PATH"]}:${root.STAND_INS}` },
        boundary: { folder, layers: [machine], mounts, cwd: step.workdir, user: "mapped" },
      }),
    );
    if (!failed) return null;

    const lines = output.trim().split("\n");
    const withoutNetwork = offline === null ? "" : ` and without a network (${offline})`;
    const problem = `${file}, line ${step.line} failed with the programs of this machine${withoutNetwork}`;
    if (COMPILER.test(script)) {
      throw new ProgramError(
        [`${problem}: ${shown}`, ...lines.slice(-10).map(hideSecrets)].join("\n    "),
      );
    }
    return `${problem}, and was skipped: ${lines.at(-1)}`;
  };

  const buildStage = async ({ steps }: Stage): Promise<BuiltLayer> => {
    const sources = new Map<Stage | null, BuiltLayer>([[null, { layer: context, notes: [] }]]);
    for (const step of steps) {
      if (step.kind === "refused") throw refuse(step, step.why);
      if (step.kind === "copy" && step.from !== null && !sources.has(step.from)) {
        sources.set(step.from, await buildStage(step.from));
      }
    }

    const describe = (step: BuildStep): unknown =>
      step.kind === "copy"
        ? describeCopies(listStep(step, sources.get(step.from)!.layer, null))
        : step;
    const cached = await findStage([steps.map(describe), trees, offline], async (folder, layer) => {
      const notes: (string | null)[] = [];
      for (const step of steps) {
        if (step.kind === "workdir") createFolder(layer, step.path);
        if (step.kind === "skipped") notes.push(`${file}, line ${step.line}: ${step.why}`);
        if (step.kind === "run") notes.push(await run(step, folder));
        if (step.kind !== "copy") continue;

        const copies = listStep(step, sources.get(step.from)!.layer, layer);
        copyFiles(copies, layer);
        // A link to the project's own node_modules takes the place of `npm install`.
        for (const { from, to } of copies) {
          const own = join(dirname(from), "node_modules");
          const link = join(layer, dirname(to), "node_modules");
          if (basename(from) !== "package.json" || own !== modules || !isFolder(own)) continue;
          fs.rmSync(link, { force: true, recursive: true });
          fs.symlinkSync(join(root.MACHINE, own), link);
        }
      }
      return notes.filter((note) => note !== null);
    });

    const earlierNotes = [...sources.values()].flatMap(({ notes }) => notes);
    return { ...cached, notes: [...earlierNotes, ...cached.notes] };
  };

  return buildStage(stage).catch((error: unknown) => {
    // A pattern of COPY may not translate to a valid regular expression.
    throw error instanceof SyntaxError ? new ProgramError(`${file}: ${error.message}`) : error;
  });
}

/** Finds a layer in the cache. If it is missing, `create` fills it and resolves with the notes. */
async function findStage(
  content: unknown,
  create: (folder: string, layer: string) => Promise<readonly string[]>,
): Promise<BuiltLayer> {
  const cached = await root.findCached(content, async (folder) => {
    fs.mkdirSync(join(folder, "files"));
    const created = await create(folder, join(folder, "files"));
    fs.writeFileSync(join(folder, "notes"), created.join("\n"));
  });
  const notes = fs.readFileSync(join(cached, "notes"), "utf8").split("\n");
  return { layer: join(cached, "files"), notes: notes.filter((note) => note !== "") };
}

/** Reads .dockerignore, and returns a function that says whether it excludes a path. */
function readIgnored(build: Build): (path: string) => boolean {
  const { context } = build;
  const files = [`${locateDockerfile(build)}.dockerignore`, join(context, ".dockerignore")];
  const file = files.find(fs.existsSync);
  if (file === undefined) return () => false;

  const require = createRequire(import.meta.url);
  const create = require("@balena/dockerignore") as typeof import("@balena/dockerignore").default;
  const text = readInput(file);
  const rules = create({ ignorecase: false }).add(text);

  // If the rules have exceptions, excluded folders are still entered, because an exception may name
  // a file in such a folder.
  const hasExceptions = /^!.*\//m.test(text);
  const real = fs.realpathSync(context);
  return (path) => rules.ignores(relative(real, path)) && !(hasExceptions && isFolder(path));
}
