// Builds all JavaScript of the package: its programs and exports, the script of the report, and the
// programs for remote hosts. It checks no types: `npm run lint` does that. `--modules` also writes
// every module by itself, for benchmarks.
import { execSync } from "node:child_process";
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { dirname, join, relative } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { build } from "esbuild";
import { createJiti } from "jiti";

const fromRoot = (path) => fileURLToPath(new URL(`../${path}`, import.meta.url));

// The first `npx kvtest` in a clone runs "prepare" once more, although `npm ci` has just built.
const isPreparing = process.env.npm_lifecycle_event === "prepare";
const isBuilt = existsSync(fromRoot("dist/THIRD-PARTY-LICENSES.txt"));
if (isPreparing && isBuilt && process.env.npm_command === "exec") process.exit();

// The process of esbuild would spend a quarter of its few seconds on collecting garbage.
process.env.GOGC = "off";

/** The files in all bundles. */
const bundled = new Set();
const note = ({ metafile }) => {
  for (const file of Object.keys(metafile.inputs)) bundled.add(file);
};

/** Leaves out the modules of the checkers that the page does not use, and with them zod. */
const pureCheckers = {
  name: "pure-checkers",
  setup: ({ onResolve }) =>
    onResolve({ filter: /^\./ }, ({ resolveDir, path }) => {
      const file = join(resolveDir, path).replace(/js$/, "ts");
      return file.startsWith(fromRoot("checker/")) ? { path: file, sideEffects: false } : null;
    }),
};

/** The script and the style of the reports. */
async function buildPage() {
  const { compilePlots } = await createJiti(import.meta.url).import(
    "./result/report/latency-plot.ts",
  );
  note(
    await build({
      entryPoints: [fromRoot("src/result/report/page/main.ts")],
      plugins: [pureCheckers],
      define: { PLOTS: JSON.stringify(compilePlots()) },
      outfile: fromRoot("dist/src/result/report/page.bundle.js"),
      bundle: true,
      minify: true,
      format: "iife",
      target: "es2022",
      legalComments: "none",
      metafile: true,
      logLevel: "warning",
    }),
  );

  await build({
    entryPoints: [fromRoot("src/result/report/style.css")],
    outfile: fromRoot("dist/src/result/report/style.css"),
    minifyWhitespace: true,
    logLevel: "warning",
  });
}

/** The programs and the package's exports. */
const ENTRY_POINTS = [
  "checker/index",
  "nemesis/index",
  "nemesis/network/links-worker",
  "src/cli/main",
  "src/cli/status-thread",
  "src/cluster/guardian-process",
  "src/index",
  "src/store/reference/server/main",
  "src/vitest",
  "src/worker",
];
const manifest = JSON.parse(readFileSync(fromRoot("package.json"), "utf8"));
/**
 * The packages that users install. All others are bundled, because opening their hundreds of files
 * takes longer than most commands.
 */
const EXTERNAL = Object.keys({ ...manifest.dependencies, ...manifest.peerDependencies });
/** For bundled packages in CommonJS. */
const REQUIRE = {
  js: 'import { createRequire as requireFrom } from "node:module"; const require = requireFrom(import.meta.url);',
};
/** The same without an import, because the checkers share that chunk and must load in a browser. */
const REQUIRE_IN_NODE =
  'const require = globalThis.process?.getBuiltinModule?.("node:module").createRequire(import.meta.url);';

/** Also removes the files of earlier builds. */
async function buildPrograms() {
  const programs = await build({
    entryPoints: ENTRY_POINTS.map((name) => fromRoot(`${name}.ts`)),
    absWorkingDir: fromRoot(""),
    outdir: fromRoot("dist"),
    outbase: fromRoot(""),
    chunkNames: "chunks/[name]-[hash]",
    bundle: true,
    splitting: true,
    // Replaces constants by their values.
    minifySyntax: true,
    external: EXTERNAL,
    platform: "node",
    format: "esm",
    target: "node20",
    metafile: true,
    write: false,
    logLevel: "warning",
  });
  note(programs);

  const outputs = programs.outputFiles;
  for (const { path, text } of outputs) {
    const lines = text.split("\n");
    if (text.includes(" __require = ")) {
      lines.splice(text.startsWith("#!") ? 1 : 0, 0, REQUIRE_IN_NODE);
    }
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, lines.join("\n"));
  }

  const listFiles = (folder) =>
    readdirSync(fromRoot(folder), { recursive: true }).map((name) => `${folder}/${String(name)}`);
  const isOutput = (file) => outputs.some(({ path }) => path === fromRoot(file));
  const SOURCES = ["checker", "nemesis", "src"];
  for (const file of ["chunks", ...SOURCES].flatMap((folder) => listFiles(`dist/${folder}`))) {
    if (/(?<!\.bundle)\.js(\.map)?$/.test(file) && !isOutput(file)) rmSync(fromRoot(file));
  }

  if (process.argv.includes("--modules")) {
    await build({
      entryPoints: SOURCES.flatMap(listFiles)
        .filter((file) => file.endsWith(".ts") && !isOutput(`dist/${file.replace(/ts$/, "js")}`))
        .map(fromRoot),
      outdir: fromRoot("dist"),
      outbase: fromRoot(""),
      format: "esm",
      target: "node20",
      logLevel: "warning",
    });
  }
}

/** The JSON schemas of the files that users write and read. */
async function writeSchemas() {
  // Bundling these modules is many times faster than loading them with jiti.
  const schemaModule = fromRoot("dist/json-schemas.mjs");
  await build({
    entryPoints: [fromRoot("src/setup/json-schemas.ts")],
    outfile: schemaModule,
    bundle: true,
    packages: "external",
    platform: "node",
    format: "esm",
    logLevel: "warning",
  });
  const { JSON_SCHEMAS } = await import(pathToFileURL(schemaModule).href);
  rmSync(schemaModule);
  for (const [name, schema] of Object.entries(JSON_SCHEMAS)) {
    writeFileSync(fromRoot(`dist/${name}`), JSON.stringify(schema));
  }
}

/**
 * Each program is one file, so that it can be copied to a host without its packages. Some of those
 * packages are CommonJS.
 */
async function buildHostPrograms() {
  const hostPrograms = await build({
    entryPoints: [
      "cluster/host-agent",
      "cluster/guardian-process",
      "store/reference/server/main",
    ].map((name) => fromRoot(`src/${name}.ts`)),
    outdir: fromRoot("dist/host/src"),
    outbase: fromRoot("src"),
    bundle: true,
    minify: true,
    platform: "node",
    format: "esm",
    target: "node20",
    banner: REQUIRE,
    metafile: true,
    legalComments: "none",
    logLevel: "warning",
  });
  note(hostPrograms);
}

mkdirSync(fromRoot("dist"), { recursive: true });
await Promise.all([buildPrograms(), buildHostPrograms(), writeSchemas(), buildPage()]);

// A test reads this list, to check that users do not install any of these packages too.
const folders = [...bundled].flatMap(
  (file) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file) ?? [],
);
const packages = [...new Set(folders)].toSorted();
writeFileSync(fromRoot("dist/bundled-packages.json"), JSON.stringify(packages));

// The licenses of bundled packages require their text in every copy.
const licenses = packages.flatMap((directory) =>
  readdirSync(fromRoot(directory))
    .filter((name) => /^licen[cs]e/i.test(name))
    .map(
      (name) =>
        `${directory.replace(/^.*node_modules\//, "")}\n\n${readFileSync(fromRoot(`${directory}/${name}`), "utf8")}`,
    ),
);
writeFileSync(fromRoot("dist/THIRD-PARTY-LICENSES.txt"), licenses.join(`\n${"-".repeat(80)}\n\n`));

// npx runs the bin of the project that it stands in as it is, without npm's own chmod.
chmodSync(fromRoot("dist/src/cli/main.js"), 0o755);

// Another project that installs this repository, from git or as a folder, needs the declarations
// too. npm runs only "prepare" then, and not "prepack". INIT_CWD is the folder where npm was called.
if (isPreparing && relative(fromRoot(""), process.env.INIT_CWD ?? ".").startsWith("..")) {
  execSync("npm run build:types", { cwd: fromRoot(""), stdio: "inherit" });
}
