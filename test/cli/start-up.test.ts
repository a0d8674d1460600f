import { build } from "esbuild";
import { expect, test } from "vitest";
import { repoRoot } from "./kvtest.js";

test("kvtest check loads no cluster, no replica and only one package before it reads a history", async () => {
  const entryPoints = ["src/cli/program.ts", "src/cli/check-command.ts"];
  const options = {
    bundle: true,
    write: false,
    format: "esm",
    packages: "external",
    outdir: "unused",
  } as const;
  const { metafile } = await build({
    ...options,
    entryPoints,
    absWorkingDir: repoRoot,
    metafile: true,
  });
  const loaded = new Set(entryPoints);
  for (const file of loaded) {
    for (const { path, kind } of metafile.inputs[file]?.imports ?? []) {
      if (kind === "import-statement") loaded.add(path);
    }
  }
  expect(loaded).toContain("checker/judge.ts");
  expect([...loaded].filter((path) => /^[\w@-]+$|^src\/reference\//.test(path))).toEqual([
    "commander",
  ]);
});
