// Bundles the declarations that the compiler has written, with those of the bundled packages, which
// users do not install. A run does not need them, so `npm pack` does this, but not `npm ci`.
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { rollup } from "rollup";
import { dts } from "rollup-plugin-dts";

const fromDist = (path) => fileURLToPath(new URL(`../dist/${path}`, import.meta.url));

// The help of an option is part of its type. Editors show it as hover text only if it is a comment
// too.
const OPTION =
  /(?<!\*\/\n)^( +)((?:readonly )?[\w"-]+: (?:import\("[^"]+"\)\.)?Option<"(.+?)", )/gm;
for (const name of readdirSync(fromDist("src"), { recursive: true, encoding: "utf8" })) {
  if (!name.endsWith(".d.ts")) continue;
  const file = fromDist(`src/${name}`);
  const text = readFileSync(file, "utf8");
  const commented = text.replaceAll(OPTION, "$1/** $3 */\n$1$2");
  if (commented !== text) writeFileSync(file, commented);
}

const bundle = await rollup({
  input: {
    index: fromDist("src/index.d.ts"),
    checker: fromDist("checker/index.d.ts"),
    nemesis: fromDist("nemesis/index.d.ts"),
    vitest: fromDist("src/vitest.d.ts"),
  },
  external: [/^node:/, "vitest"],
  treeshake: { moduleSideEffects: false },
  plugins: [dts({ respectExternal: true })],
  // The plugin lists each type that an export mentions but that is not exported, such as all of zod's.
  onwarn(warning) {
    if (!warning.message.includes("private shared type exports")) throw new Error(warning.message);
  },
});
rmSync(fromDist("types"), { recursive: true, force: true });
await bundle.write({ dir: fromDist("types"), chunkFileNames: "shared-[name].ts" });
