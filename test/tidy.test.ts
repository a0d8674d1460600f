import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { describe, expect, test } from "vitest";
import { clocks, draws, prints } from "./tidy/effects.js";
import { focus, unconditional } from "./tidy/focus.js";
import { imports, packages } from "./tidy/imports.js";
import { names } from "./tidy/names.js";
import { places } from "./tidy/places.js";
import { explained, links } from "./tidy/prose.js";
import type { Rule, Source } from "./tidy/source.js";
import { jargon, words } from "./tidy/words.js";

const root = fileURLToPath(new URL("..", import.meta.url));
const manifest = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as {
  readonly name: string;
  readonly dependencies: Record<string, string>;
  readonly devDependencies: Record<string, string>;
};
const everyPackage = [
  ...Object.keys(manifest.dependencies),
  ...Object.keys(manifest.devDependencies),
];

/** Text files of the project, without data such as histories and lock files. */
const TEXT_FILES = /\.(ts|mts|mjs|js|json|md|yml|yaml|txt|css|html|sh)$|(^|\/)\.?[\w-]+$/;
const DATA = /^(test\/corpus|runs)\/|^package-lock\.json$/;

/** What .gitignore names in full, and Git's own folder. */
const IGNORED = [".git", ...readFileSync(join(root, ".gitignore"), "utf8").split(/\/?\n/)];

/** Does not ask Git, so that it also works in an unpacked archive. */
const repository = (folder = ""): readonly Source[] =>
  readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = folder + entry.name;
    if (IGNORED.includes(entry.name) || DATA.test(path)) return [];
    if (entry.isDirectory()) return repository(`${path}/`);
    return entry.isFile() && TEXT_FILES.test(path)
      ? [{ path, text: readFileSync(join(root, path), "utf8") }]
      : [];
  });

/** The examples are a project of their own, as a user would have it. */
const EXAMPLES = "src/docs/examples/";
const isExample = ({ path }: Source): boolean => path.startsWith(EXAMPLES);
const examples = {
  ...(JSON.parse(readFileSync(join(root, EXAMPLES, "libraries/package.json"), "utf8")) as Pick<
    typeof manifest,
    "dependencies"
  >),
  name: manifest.name,
  devDependencies: {},
  peerDependencies: { kvtest: "*", vitest: "*" },
};

const rules: { readonly [name: string]: Rule } = {
  "imports point to lower levels only": (source) => (isExample(source) ? [] : imports(source)),
  "packages are declared": (source) => packages(isExample(source) ? examples : manifest)(source),
  "file names describe the content": names,
  "only src/cli prints": (source) => (isExample(source) ? [] : prints(source)),
  "pure code has no clock and no randomness": clocks,
  "random numbers come from the seed": draws,
  "skipped tests have a reason": focus,
  "npm test skips nothing": unconditional,
  "no file contains paths or addresses of a machine": places,
  "no outdated name is used": words,
  "sentences for users have no jargon": jargon,
  "links are not broken": links((path) => existsSync(join(root, path))),
  "every package is explained in the README": explained(everyPackage),
};

describe("the repository", () => {
  const sources = repository();

  test("is read completely", () => {
    expect(sources.length).toBeGreaterThan(100);
    expect(sources.map(({ path }) => path)).toContain("checker/history/event.ts");
    expect(sources.map(({ path }) => path)).toContain("src/reference/server/main.ts");
  });

  for (const [name, rule] of Object.entries(rules)) {
    test(name, () => {
      expect(sources.flatMap(rule)).toEqual([]);
    });
  }
});

/** All problems that the rules find in a file with this text. */
const violations = (path: string, text: string): readonly string[] =>
  Object.values({ ...rules, links: links(() => false) })
    .flatMap((rule) => [...rule({ path, text })])
    .filter((problem, i, all) => all.indexOf(problem) === i);

const call = (name: string) => `${name}("x", () => {});`;

const readme = (line: string) =>
  `# kvtest\n\n## Packages\n\n- \`zod\`: reads files; [vega-lite](x): what to draw\n${line}\n\n## Next\n\nvega is what we use.\n`;

describe("the rules", () => {
  test("reject imports of Node and packages in pure code", () => {
    expect(violations("checker/x.ts", `import { spawn } from "node:child_process";`)).toEqual([
      "checker/x.ts: may not import node:child_process (checker is pure)",
    ]);
    for (const path of [
      "src/reference/server/create-core.ts",
      "src/reference/server/raft/x.ts",
      "src/reference/server/protocol/wire.ts",
      "src/reference/server/protocol/x.ts",
    ]) {
      expect(violations(path, `export { z } from "zod";`)).toHaveLength(1);
      expect(violations(path, `const fs = await import("node:fs");`)).toHaveLength(1);
      expect(violations(path, `type X = import("node:net").Socket;`)).toHaveLength(1);
    }
    expect(violations("src/report/page/x.ts", `import "node:fs";`)).toHaveLength(1);
    expect(violations("src/report/page/x.ts", `import "vega";`)).toEqual([]);
    expect(violations("src/report/page/x.mjs", `import "node:fs"; import "esbuild";`)).toEqual([]);
  });

  test("reject imports of the same or a higher level, in every syntax", () => {
    const sideways: readonly (readonly [string, string])[] = [
      ["checker/history/x.ts", "../../nemesis/fault.js"],
      ["nemesis/x.ts", "../checker/verdict.js"],
      ["nemesis/x.ts", "../src/reference/server/protocol/wire.js"],
      ["src/workload/x.ts", "../reference/server/protocol/wire.js"],
      ["src/workload/x.ts", "../config/config.js"],
      ["src/workload/x.ts", "../../nemesis/fault.js"],
      ["src/database/x.ts", "../config/plan.js"],
      ["src/database/x.ts", "../reference/server/protocol/wire.js"],
      ["src/batch/x.ts", "../setup/init/draft.js"],
      ["src/config/x.ts", "../run/run.js"],
      ["src/cli/x.ts", "../run/run.js"],
      ["src/cluster/x.ts", "../run/run.js"],
      ["src/report/x.ts", "../run/archive.js"],
      ["src/run/x.ts", "../cli/main.js"],
      ["src/reference/server/x.ts", "../../../checker/verdict.js"],
      ["src/reference/server/x.ts", "../../../nemesis/fault.js"],
      ["src/reference/server/x.ts", "../../core/endpoint.js"],
      ["src/reference/server/protocol/wire.ts", "../quorum/core.js"],
      ["src/reference/server/protocol/x.ts", "../node.js"],
      ["src/cluster/x.ts", "../reference/server/node.js"],
      ["src/cluster/x.ts", "../reference/server/protocol/wire.js"],
      ["src/cluster/x.ts", "../config/modes.js"],
      ["src/run/x.ts", "../database/etcd.js"],
      ["src/report/x.ts", "../config/quorum-mode.js"],
      ["src/report/page/x.ts", "../../run/run.js"],
      ["src/elsewhere/x.ts", "../../checker/verdict.js"],
      ["src/cli/x.ts", "../elsewhere/x.js"],
      ["src/cli/x.ts", "../../test/report/sample-runs.js"],
    ];
    for (const [path, name] of sideways) {
      for (const text of [
        `import { x } from "${name}";`,
        `import type { X } from "${name}";`,
        `import {\n  x, // from "elsewhere"\n  y,\n} from '${name}';`,
        `import "${name}";`,
        `export * from "${name}";`,
        `const x = await import("${name}");`,
        `let x: import("${name}").X;`,
      ]) {
        expect(violations(path, text), `${path}: ${text}`).toHaveLength(1);
      }
    }
  });

  test("accept imports of lower levels and of the same part, and ignore comments and strings", () => {
    for (const [path, name] of [
      ["checker/history/x.ts", "../verdict.js"],
      ["src/workload/x.ts", "./each.js"],
      ["src/workload/x.ts", "../../checker/verdict.js"],
      ["src/reference/x.ts", "./server/protocol/wire.js"],
      ["src/cluster/x.ts", "../core/endpoint.js"],
      ["src/report/chart/x.ts", "../packed.js"],
      ["src/report/x.ts", "./page/payload.js"],
      ["src/report/page/x.ts", "../specs.js"],
      ["src/reference/server/x.ts", "./protocol/leader.js"],
      ["src/reference/server/quorum/x.ts", "../protocol/wire.js"],
      ["src/config/run-test.ts", "../run/run.js"],
      ["src/run/x.ts", "../../nemesis/index.js"],
      ["test/x.test.ts", "../src/reference/server/node.js"],
    ] as const) {
      expect(violations(path, `import { x } from "${name}";`), path).toEqual([]);
    }
    expect(
      violations("checker/x.ts", `// import "node:fs";\nconst s = 'import "node:fs"';`),
    ).toEqual([]);
  });

  test("reject imports of the replica program, also in tests", () => {
    for (const path of ["src/cluster/node.ts", "test/reference/x.test.ts"]) {
      const [problem] = violations(
        path,
        `import "../${path.startsWith("test") ? "../src/" : ""}reference/server/main.js";`,
      );
      expect(problem).toContain("spawned, never imported");
    }
  });

  test("reject packages that are not declared, or only for development", () => {
    expect(violations("src/run/x.ts", `import "left-pad/x";`)).toEqual([
      "src/run/x.ts: imports left-pad, which is not among the dependencies",
    ]);
    expect(violations("src/run/x.ts", `import "axe-core";`)).toHaveLength(1);
    expect(
      violations("test/x.test.ts", `import "fast-check"; import "zod"; import "node:fs";`),
    ).toEqual([]);
    expect(violations("test/x.test.ts", `import "@scope/name/x";`)).toEqual([
      "test/x.test.ts: imports @scope/name, which is not among the devdependencies",
    ]);
  });

  test("reject file names without meaning, and unexpected index files", () => {
    for (const path of [
      "src/run/util.ts",
      "src/run/types.ts",
      "checker/common/x.ts",
      "test/helpers.ts",
    ]) {
      expect(violations(path, "")).toHaveLength(1);
    }
    expect(violations("src/run/index.ts", "")).toHaveLength(1);
    expect(violations("checker/index.ts", "")).toEqual([]);
  });

  test("reject printing outside of src/cli", () => {
    for (const text of [
      `console.log("x");`,
      `process.stdout.write("x");`,
      `const { write } = process.stderr;`,
    ]) {
      for (const path of [
        "checker/x.ts",
        "nemesis/x.ts",
        "src/run/x.ts",
        "src/reference/server/node.ts",
      ]) {
        expect(violations(path, text)).toEqual([expect.stringContaining("only src/cli does")]);
      }
      for (const path of ["src/cli/x.ts", "src/reference/server/main.ts", "test/x.test.ts"]) {
        expect(violations(path, text)).toEqual([]);
      }
    }
    expect(violations("src/run/x.ts", `// console.log("x")`)).toEqual([]);
  });

  test("reject clocks in pure code, and random numbers that do not come from the seed", () => {
    expect(violations("checker/x.ts", `const t = Date.now();`)).toHaveLength(1);
    expect(violations("src/reference/server/protocol/x.ts", `performance.now();`)).toHaveLength(1);
    expect(violations("src/run/x.ts", `performance.now();`)).toEqual([]);
    expect(violations("src/run/x.ts", `Math.random();`)).toHaveLength(1);
    expect(violations("test/x.test.ts", `Math.random();`)).toEqual([]);
  });

  test("reject skipped tests without a reason", () => {
    for (const name of [
      "test.only",
      "describe.only",
      "it.only",
      "test.concurrent.only",
      "test.skip",
      "test.todo",
    ]) {
      expect(violations("test/x.system.ts", call(name))).toHaveLength(1);
    }
    expect(
      violations("test/x.system.ts", `// needs a second machine\n${call("test.skip")}`),
    ).toEqual([]);
    expect(violations("test/x.system.ts", call("test.skipIf(true)"))).toEqual([]);
    for (const name of ["test.skipIf(true)", "describe.runIf(false)"]) {
      expect(violations("test/x.test.ts", call(name))).toEqual([
        expect.stringContaining("*.system.ts"),
      ]);
    }
    expect(violations("test/x.test.ts", `fc.only(); array.skip();`)).toEqual([]);
  });

  test("reject paths and addresses of a machine", () => {
    for (const place of [
      ["", "work", "main"].join("/"),
      ["", "home", "me", "x"].join("/"),
      ["", "Users", "me"].join("/"),
      ["", "root", "x"].join("/"),
      ["", "tmp", "wt", "x"].join("/"),
      ["https:/", ["registry", "npmjs", "org"].join("."), "x"].join("/"),
      ["http:/", "93.184.216.34", "x"].join("/"),
      [192, 168, 0, 1].join("."),
    ]) {
      for (const path of ["README.md", "src/run/x.ts", "package.json"]) {
        const text = `// see ${place} there`;
        expect(violations(path, text), place).not.toEqual([]);
      }
    }
    for (const fine of [
      "http://127.0.0.1:80/x",
      "./work/x",
      "/tmp/kvtest",
      "1.10.2.3",
      "~/home/x",
    ]) {
      expect(violations("README.md", `see ${fine} there`)).toEqual([]);
    }
  });

  test("reject broken links in text, images and HTML, but not in code", () => {
    const markdown =
      '[a](x.md) ![b](y/z.png#top) <img src="w.svg"> [c](https://example.org) [d](#here) `[e](v.md)`';
    expect(violations("src/README.md", `${markdown}\n\`\`\`\n[f](u.md)\n\`\`\`\n`)).toEqual([
      "src/README.md: broken link: x.md",
      "src/README.md: broken link: y/z.png#top",
      "src/README.md: broken link: w.svg",
    ]);
    const paths: string[] = [];
    links((path) => paths.push(path) > 0)({ path: "src/README.md", text: markdown });
    expect(paths).toEqual(["src/x.md", "src/y/z.png", "src/w.svg"]);
  });

  test("reject outdated names, in code and in prose", () => {
    expect(violations("src/run/x.ts", "const grip = 1;")).toEqual([
      'src/run/x.ts:1: "grip": write injection context',
    ]);
    expect(violations("src/x/README.md", "The clerk moves a range.")).toHaveLength(1);
    expect(violations("src/run/x.ts", "gripping();")).toEqual([]);
  });

  test("reject jargon in output and in pages for users, but not in names and comments", () => {
    expect(violations("src/run/x.ts", "log(`${count} probes failed`);")).toEqual([
      `src/run/x.ts:1: "probe": write kvtest's own request`,
    ]);
    expect(violations("src/docs/x.md", "Read the scorecard.")).toHaveLength(1);
    expect(violations("src/docs/x.md", "Read the key `scorecard`.")).toEqual([]);
    expect(violations("src/run/x.ts", 'record("probe", probe); // a probe')).toEqual([]);
  });

  test("reject packages that the README does not explain", () => {
    const rule = explained(["zod", "vega", "vega-lite"]);
    const problems = [`src/README.md: "Packages" does not explain vega`];
    expect(rule({ path: "src/README.md", text: readme("") })).toEqual(problems);
    expect(rule({ path: "src/README.md", text: readme("- vega") })).toEqual(problems);
    expect(rule({ path: "src/README.md", text: readme("| **vega** | draws it |") })).toEqual([]);
    expect(rule({ path: "src/README.md", text: "# kvtest" })).toEqual([]);
  });
});
