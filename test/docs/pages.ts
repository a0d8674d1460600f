/** Reads the documentation, and installs the package as a user gets it. */

import { cpSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { execa } from "execa";
import { freshDir, repoRoot } from "../cli/kvtest.js";

export const PAGES = [
  "README.md",
  ...readdirSync(join(repoRoot, "src/docs"), { recursive: true, encoding: "utf8" })
    .filter((file) => file.endsWith(".md"))
    .map((file) => `src/docs/${file}`),
];

export const readPage = (page: string): string => readFileSync(join(repoRoot, page), "utf8");

/** `note`: the word after the language, such as the name of a file. */
export const listBlocks = (markdown: string) =>
  [...markdown.matchAll(/^```(\w*) ?(.*?)\n(.*?)^```$/gms)].map(
    ([, language = "", note = "", text = ""]) => ({
      language,
      note,
      text,
    }),
  );

/** The commands of a `console` block, each with the lines that follow it. */
export const listCommands = (block: string) =>
  [...block.matchAll(/^\$ ((?:.*\\\n)*.*)\n((?:(?!\$ ).*\n)*)/gm)].map(
    ([, command = "", shown = ""]) => ({
      command,
      shown: shown.trimEnd(),
    }),
  );

/** Whether the output is the shown one, in which `...` stands for anything. */
export function isShown(output: string, shown: string): boolean {
  const parts = shown
    .split(/\n?\.\.\.\n?/)
    .map((part) => part.replaceAll(/[$()*+.?[\\\]^{|}]/g, "\\$&"));
  return new RegExp(`^${parts.join("[^]*")}$`).test(
    output.replaceAll("\u00a0", " ").replace(/^\n+/, "").trimEnd(),
  );
}

/** As GitHub derives them from headings. */
export const listAnchors = (markdown: string): readonly string[] =>
  [...markdown.matchAll(/^#+ (.*)$/gm)].map(([, title = ""]) =>
    title
      .toLowerCase()
      .replaceAll(/[^\w -]/g, "")
      .replaceAll(" ", "-"),
  );

/**
 * The archive of `npm pack`. From a copy without scripts: they would build again while other tests
 * use the build. The declarations come from prepare-package.mjs.
 */
export async function pack(): Promise<string> {
  const copy = freshDir();
  const manifest = JSON.parse(readPage("package.json")) as object;
  writeFileSync(join(copy, "package.json"), JSON.stringify({ ...manifest, scripts: {} }));
  for (const part of ["dist", "src", "runs/gallery", "README.md", "LICENSE"]) {
    cpSync(join(repoRoot, part), join(copy, part), { recursive: true });
  }
  return join(copy, (await execa("npm", ["pack", "--silent"], { cwd: copy })).stdout);
}

/** An empty project with this archive and vitest. */
export async function createProject(archive: string): Promise<string> {
  const project = freshDir();
  const modules = join(project, "node_modules");
  for (const folder of ["kvtest", ".bin"]) mkdirSync(join(modules, folder), { recursive: true });
  await execa("tar", ["-xf", archive, "--strip-components=1", "-C", join(modules, "kvtest")]);

  // The package finds only what it declares, as it does on the machine of a user.
  const manifest = JSON.parse(readPage("package.json")) as Record<string, object>;
  for (const name of Object.keys({ ...manifest.dependencies, ...manifest.peerDependencies })) {
    const link = join(modules, "kvtest/node_modules", name);
    mkdirSync(dirname(link), { recursive: true });
    symlinkSync(join(repoRoot, "node_modules", name), link);
  }

  symlinkSync(join(repoRoot, "node_modules/vitest"), join(modules, "vitest"));
  symlinkSync("../kvtest/dist/src/cli/main.js", join(modules, ".bin/kvtest"));
  symlinkSync("../vitest/vitest.mjs", join(modules, ".bin/vitest"));
  writeFileSync(join(project, "package.json"), "{}");
  return project;
}

export type Row = readonly string[];

/** Outside of code, Markdown would take angle brackets for HTML. */
const escapeCell = (cell: string): string =>
  cell
    .replaceAll(/\s+/g, " ")
    .replaceAll("|", "\\|")
    .replaceAll(/`[^`]*`|</g, (found) => (found === "<" ? "&lt;" : found));

export const formatTable = (head: Row, rows: readonly Row[]): string =>
  [head, head.map(() => "---"), ...rows]
    .map((row) => `| ${row.map(escapeCell).join(" | ")} |`)
    .join("\n");
