// Bundles the declarations that the compiler has written, with those of the bundled packages, which
// users do not install. This takes seconds, so `npm ci` and `npm pack` do it, but not `npm run build`.
// The result is dist/types, in this package or in the copy of it that the argument names.
import { rmSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { rollup } from "rollup";
import { dts } from "rollup-plugin-dts";

const fromDist = (path) => fileURLToPath(new URL(`../dist/${path}`, import.meta.url));
const dir = process.argv[2] === undefined ? fromDist("types") : join(process.argv[2], "dist/types");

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
rmSync(dir, { recursive: true, force: true });
await bundle.write({ dir, chunkFileNames: "shared-[name].ts" });
