// Module hooks with which Node.js imports the TypeScript files of this repository, once
// compile-sources.mjs has compiled them.
import { existsSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { fileURLToPath } from "node:url";

const ROOT = new URL("../../", import.meta.url).href;

export const SOURCE_FOLDERS = ["checker", "nemesis", "src", "test"];

/** Where the compiled file is kept that has this path in the repository. */
export const locateCompiled = (path) => join(process.env.FOLDER_OF_TESTS, "compiled", path);

const isSource = (url) =>
  SOURCE_FOLDERS.some((folder) => url.startsWith(`${ROOT}${folder}/`)) &&
  new URL(url).pathname.endsWith(".ts");

/** An import names the file `x.ts` as `x.js`. */
export function resolve(specifier, context, nextResolve) {
  if (specifier.startsWith(".") && isSource(context.parentURL ?? "")) {
    const source = new URL(specifier.replace(/\.js$/, ".ts"), context.parentURL);
    if (existsSync(source)) return { url: source.href, shortCircuit: true };
  }
  return nextResolve(specifier, context);
}

export function load(url, context, nextLoad) {
  if (!isSource(url)) return nextLoad(url, context);

  const path = relative(fileURLToPath(ROOT), fileURLToPath(url));
  const compiled = locateCompiled(path.replace(/ts$/, "js"));
  return { format: "module", source: readFileSync(compiled, "utf8"), shortCircuit: true };
}
