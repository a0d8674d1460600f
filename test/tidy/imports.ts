/** Which parts may import which others. */

import { posix } from "node:path";
import ts from "typescript-api";
import { isCode, isIn, type Rule, type Source, syntaxOf, walk } from "./source.js";

/** The nodes of the reference store: a program of its own. */
const SERVER = "src/reference/server";
/** Its protocols, which the simulator runs too. */
const CORES = ["protocol", "quorum", "raft", "create-core"].map((name) => `${SERVER}/${name}`);

/** A part may import itself and parts on lower levels. */
const LEVELS: readonly (readonly string[])[] = [
  ["checker/base"],
  ["checker", "nemesis", "src/option"],
  ["src/workload"],
  ["src/core"],
  ["src/cluster", "src/diagnosis", "src/plan"],
  ["src/report"],
  ["src/directory"],
  ["src/check"],
  ["src/run"],
  ["src/database", "src/maelstrom", "src/reference"],
  ["src/config"],
  ["src/batch", "src/setup"],
  ["src/build", "src/cli", "src/index", "src/vitest", "src/worker"],
];

/** Parts that may import less than their level allows. */
const ONLY: { readonly [part: string]: readonly string[] } = {
  "src/workload": ["checker/base", "checker", "src/option"],
  [SERVER]: ["checker/base", ...CORES],
  [`${SERVER}/create-core`]: ["checker/base", ...CORES],
  [`${SERVER}/quorum`]: ["checker/base", `${SERVER}/protocol`],
  [`${SERVER}/raft`]: ["checker/base", `${SERVER}/protocol`],
  [`${SERVER}/protocol`]: ["checker/base"],
  // Bundled for browsers, so it must not import the harness.
  "src/report/page": ["checker/base", "checker", "src/diagnosis", "src/report"],
};

/** Modules with a single importer outside the tests. */
const PRIVATE: { readonly [path: string]: string } = { "src/run/run.ts": "src/config/run-test.ts" };

/** Parts without Node and packages, which also run in browsers. */
export const PURE: readonly string[] = ["checker/base", "checker", ...CORES];

/** Parts that are bundled for browsers: packages, but no Node. */
const BROWSER: readonly string[] = ["src/report/page"];

/** All parts, the longest names first, because the longest match is the part of a path. */
const PARTS = [...LEVELS.flat(), ...Object.keys(ONLY)].toSorted((a, b) => b.length - a.length);

const partOf = (path: string): string | null => PARTS.find((part) => isIn(path, part)) ?? null;
/** A part inside a part with a level has the same level. */
const levelOf = (path: string): number =>
  LEVELS.findIndex((level) => level.some((part) => isIn(path, part)));

/** All imported modules: import, export from, import(), and import("...") in types. */
function importsOf(source: Source): readonly string[] {
  const names: string[] = [];
  walk(syntaxOf(source), (node) => {
    let named: ts.Expression | undefined;
    if (ts.isImportDeclaration(node) || ts.isExportDeclaration(node)) named = node.moduleSpecifier;
    else if (ts.isImportTypeNode(node) && ts.isLiteralTypeNode(node.argument)) {
      named = node.argument.literal;
    } else if (ts.isCallExpression(node) && node.expression.kind === ts.SyntaxKind.ImportKeyword) {
      named = node.arguments[0];
    }

    if (named !== undefined && ts.isStringLiteralLike(named)) names.push(named.text);
  });
  return names;
}

export const imports: Rule = (source) => {
  if (!isCode(source)) return [];
  const findProblem = (name: string): string | null =>
    name.startsWith(".") ? relative(source.path, name) : external(source.path, name);
  return importsOf(source)
    .map((name) => [name, findProblem(name)] as const)
    .filter(([, reason]) => reason !== null)
    .map(
      ([name, reason]) =>
        `${source.path}: may not import ${name}${reason === "" ? "" : ` (${reason})`}`,
    );
};

function external(from: string, name: string): string | null {
  const pure = PURE.find((part) => isIn(from, part));
  // The checkers parse the events of a run. This build of zod adds little to a bundle.
  if (pure === "checker" && name === "zod/mini") return null;
  if (pure !== undefined) return `${pure} is pure`;
  const page = BROWSER.find((part) => isIn(from, part) && from.endsWith(".ts"));
  return page === undefined || !name.startsWith("node:") ? null : `${page} runs in a browser`;
}

function relative(from: string, name: string): string | null {
  const to = posix.join(posix.dirname(from), name).replace(/\.js$/, ".ts");
  if (to === `${SERVER}/main.ts`) return "a separate program: spawned, never imported";
  if (from.startsWith("test/")) return null;
  if (to.startsWith("test/")) return "a test";
  if (Object.hasOwn(PRIVATE, to) && PRIVATE[to] !== from) return `only ${PRIVATE[to]} does`;
  const [importer, imported] = [partOf(from), partOf(to)];
  if (importer === null) return from.startsWith("src/") ? "this part has no level" : null;
  if (imported === null) {
    return to.startsWith("src/")
      ? "the imported part has no level"
      : "outside of the source folders";
  }
  if (importer === imported) return null;
  const only = ONLY[importer];
  if (only !== undefined) {
    return only.includes(imported) ? null : `${importer} may import only ${only.join(", ")}`;
  }
  if (imported === SERVER) return "the replica is another program";
  const [own, level] = [levelOf(from), levelOf(to)];
  return isIn(imported, importer) || level < own
    ? null
    : `${importer} is on level ${own}, ${imported} on level ${level}`;
}

/** Imported packages must be declared in package.json, those of shipped code in `dependencies`. */
export const packages =
  (manifest: {
    readonly name: string;
    readonly dependencies: object;
    readonly devDependencies: object;
    readonly peerDependencies?: object;
  }): Rule =>
  (source) => {
    if (!isCode(source)) return [];
    // Scripts that bundle run during the build, so they may use development dependencies.
    const shipped = /^(checker|nemesis|src)\//.test(source.path) && source.path.endsWith(".ts");
    // The user's project installs peer dependencies, such as vitest for `kvtest/vitest`.
    const present = shipped
      ? { ...manifest.dependencies, ...manifest.peerDependencies }
      : { ...manifest.dependencies, ...manifest.devDependencies };
    return (
      importsOf(source)
        .filter((name) => !name.startsWith(".") && !name.startsWith("node:"))
        // Definitions and suites in tests import kvtest as users do.
        .filter((name) => shipped || name.split("/")[0] !== manifest.name)
        .map((name) => name.split("/", name.startsWith("@") ? 2 : 1).join("/"))
        .filter((name) => !Object.hasOwn(present, name))
        .map(
          (name) =>
            `${source.path}: imports ${name}, which is not among the ${shipped ? "" : "dev"}dependencies`,
        )
    );
  };
