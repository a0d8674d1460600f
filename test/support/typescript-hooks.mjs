// Module hooks with which Node.js imports the TypeScript files of this repository.
import { existsSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { transform } from "esbuild";

const FOLDERS = ["checker", "nemesis", "src", "test"].map(
  (name) => new URL(`../../${name}/`, import.meta.url).href,
);

const isSource = (url) =>
  FOLDERS.some((folder) => url.startsWith(folder)) && new URL(url).pathname.endsWith(".ts");

/** An import names the file `x.ts` as `x.js`. */
export function resolve(specifier, context, nextResolve) {
  if (specifier.startsWith(".") && isSource(context.parentURL ?? "")) {
    const source = new URL(specifier.replace(/\.js$/, ".ts"), context.parentURL);
    if (existsSync(source)) return { url: source.href, shortCircuit: true };
  }
  return nextResolve(specifier, context);
}

export async function load(url, context, nextLoad) {
  if (!isSource(url)) return nextLoad(url, context);

  const file = fileURLToPath(url);
  const { code } = await transform(readFileSync(file, "utf8"), {
    loader: "ts",
    target: "node20",
    sourcefile: file,
    sourcemap: "inline",
    sourcesContent: false,
    tsconfigRaw: { compilerOptions: { verbatimModuleSyntax: true } },
  });
  return { format: "module", source: code, shortCircuit: true };
}
