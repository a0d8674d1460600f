/**
 * Compiles every TypeScript file for typescript-hooks.mjs. One call of esbuild for all of them takes a
 * fraction of the time of one call for each.
 */

import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { locateCompiled, SOURCE_FOLDERS } from "./typescript-hooks.mjs";

const root = fileURLToPath(new URL("../..", import.meta.url));

export default async function compileSources() {
  const files = SOURCE_FOLDERS.flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: "utf8" }).map((name) =>
      join(root, folder, name),
    ),
  );
  // The source maps are right for code that lies beside its source, where Node.js takes it to be.
  const { outputFiles } = await build({
    entryPoints: files.filter((file) => /(?<!\.d)\.ts$/.test(file)),
    outdir: root,
    outbase: root,
    write: false,
    target: "node20",
    sourcemap: "inline",
    sourcesContent: false,
    tsconfigRaw: { compilerOptions: { verbatimModuleSyntax: true } },
    logLevel: "warning",
  });

  for (const { path, contents } of outputFiles) {
    const compiled = locateCompiled(relative(root, path));
    mkdirSync(dirname(compiled), { recursive: true });
    writeFileSync(compiled, contents);
  }
}
