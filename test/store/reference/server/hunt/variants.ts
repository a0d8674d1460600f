/**
 * Builds variants of the reference store that have one planted bug: its protocols alone, or all of
 * kvtest.
 */

import { execFileSync } from "node:child_process";
import { cpSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { createCore } from "../../../../../src/store/reference/server/create-core.js";
import {
  findPlantedBug,
  PLANTED_BUGS,
} from "../../../../../src/store/reference/server/protocol/planted-bugs.js";
import { type Edit, PATCHED_BUGS } from "./patched-bugs.js";

export const ALL_BUGS = [...PLANTED_BUGS, ...PATCHED_BUGS];
export type AnyBugName = (typeof ALL_BUGS)[number]["name"];

/** Mutation testing runs the tests in a copy with rewritten sources, to which no patch applies. */
const ROOT = fileURLToPath(new URL("../../../../..", import.meta.url)).replace(
  /\.stryker-tmp.*/,
  "",
);
const SERVER = "src/store/reference/server";

/**
 * Returns the new text of each file that the patch changes, by its path in the repository.
 * @throws if it does not apply
 */
export function applyPatch(name: string, patch: readonly Edit[]): ReadonlyMap<string, string> {
  const texts = new Map<string, string>();
  for (const { file, from, to } of patch) {
    const path = join(SERVER, file);
    const text = texts.get(path) ?? readFileSync(join(ROOT, path), "utf8");
    // The formatter may break a line between any two tokens, and then adds a trailing comma.
    const tokens = from.match(/\w+|\S/g)!.map((token) => token.replace(/\W/, "\\$&"));
    const pattern = new RegExp(tokens.join(",?\\s*"), "g");
    const count = text.match(pattern)?.length ?? 0;
    if (count !== 1) {
      throw new Error(
        `The patch ${name} no longer applies: ${path} contains this text ${count} times: ${from}`,
      );
    }
    texts.set(path, text.replace(pattern, to));
  }
  return texts;
}

const findPatchedBug = (name: AnyBugName) => PATCHED_BUGS.find((bug) => bug.name === name);

const patchedCores = new Map<AnyBugName, Promise<typeof createCore>>();

/**
 * Returns a `createCore` whose cores have this bug, and assert no invariants. Without a bug it is
 * that of the product.
 */
export async function loadCreateCore(name: AnyBugName | undefined): Promise<typeof createCore> {
  if (name === undefined) return createCore;
  const planted = findPlantedBug(name);
  if (planted !== null) {
    return (config, members) => createCore(config, { ...members, bug: planted.name });
  }
  if (!patchedCores.has(name)) patchedCores.set(name, buildCreateCore(name));
  const createPatched = await patchedCores.get(name)!;
  return (config, members) => createPatched(config, { ...members, invariants: undefined });
}

async function buildCreateCore(name: AnyBugName): Promise<typeof createCore> {
  const texts = [...applyPatch(name, findPatchedBug(name)!.patch)];
  const patched = new Map(texts.map(([path, text]) => [join(ROOT, path), text]));
  const { outputFiles } = await build({
    entryPoints: [join(ROOT, SERVER, "create-core.ts")],
    bundle: true,
    format: "esm",
    write: false,
    plugins: [
      {
        name: "patch",
        setup: (builder) =>
          builder.onLoad({ filter: /\.ts$/ }, ({ path }) =>
            patched.has(path) ? { contents: patched.get(path), loader: "ts" } : null,
          ),
      },
    ],
  });
  const source = Buffer.from(`${outputFiles[0]!.text}\n//# sourceURL=${name}.js`).toString(
    "base64",
  );
  const variant = (await import(`data:text/javascript;base64,${source}`)) as {
    createCore: typeof createCore;
  };
  return variant.createCore;
}

/**
 * Returns the main program of a kvtest that accepts `--set bug=NAME`. For a patch that is a copy, which
 * is built in the folder `dir/NAME`, and has the bug also without the flag.
 */
export function buildKvtest(name: AnyBugName, dir: string): string {
  const program = "dist/src/cli/main.js";
  const bug = findPatchedBug(name);
  if (bug === undefined) return join(ROOT, program);
  const copy = join(dir, name);
  for (const part of ["checker", "nemesis", "src", "package.json", "tsconfig.json"]) {
    cpSync(join(ROOT, part), join(copy, part), { recursive: true });
  }
  symlinkSync(join(ROOT, "node_modules"), join(copy, "node_modules"));
  const addToList: Edit = {
    file: "protocol/planted-bugs.ts",
    from: "export const PLANTED_BUGS = [",
    to: `$& ${JSON.stringify({ name, mode: bug.mode })},`,
  };
  for (const [path, text] of applyPatch(name, [...bug.patch, addToList])) {
    writeFileSync(join(copy, path), text);
  }
  execFileSync(process.execPath, ["src/build.mjs"], { cwd: copy });
  return join(copy, program);
}
