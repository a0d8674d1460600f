import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { EXCUSES } from "../../checker/run/excuses.js";
import { ADVICE } from "../../src/result/diagnosis/advice.js";
import { kvtestHere, repoRoot } from "../cli/kvtest.js";
import { isShown, listAnchors, listBlocks, listCommands, PAGES, readPage } from "./pages.js";

test("a console block is split into commands, and dots in its output stand for anything", () => {
  expect(listCommands("$ a \\\n  b\nx\n\ny\n$ c\n")).toEqual([
    { command: "a \\\n  b", shown: "x\n\ny" },
    { command: "c", shown: "" },
  ]);
  expect(
    ["VALID\n...\nc (1)", "...\nb\n...", "VALID\nb ..."].map((shown) =>
      isShown("VALID\nb \nc (1)\n", shown),
    ),
  ).toEqual([true, true, true]);
  expect(
    ["VALID\n...", "INVALID", "...\nc\n...\nb"].map((shown) => isShown("INVALID\nb\nc", shown)),
  ).toEqual([false, false, false]);
});

test("commands stand in console blocks, which a test runs, unless their page has a test of its own", () => {
  const others = PAGES.filter((page) =>
    listBlocks(readPage(page)).some(
      ({ language, text }) =>
        language !== "console" && /^(?:\$ |kvtest [a-z]+ |npx |npm |#!\/bin\/sh)/m.test(text),
    ),
  );
  // .ci/run, maelstrom-tutorial.soak.ts, campaign-slurm.soak.ts and workflow.system.ts run them.
  expect(others.toSorted()).toEqual([
    "README.md",
    "src/docs/course/maelstrom.md",
    "src/docs/guide/several-machines.md",
    "src/docs/reference/machines.md",
  ]);
});

test("every command and option that a page mentions exists", async () => {
  const reference = readPage("src/docs/reference/commands.md");
  const mentions = PAGES.flatMap((page) =>
    [
      ...readPage(page)
        .replaceAll(/^```.*?^```$/gms, "")
        .matchAll(/`(?:npx --no-install (?=kvtest ))?(kvtest [^`]+|--[^`]+)`/g),
    ].map(([, text = ""]) => text),
  );
  const flags = new Set(mentions.flatMap((text) => text.match(/(?<![\w-])--[a-z-]+/g) ?? []));
  expect(flags.size).toBeGreaterThan(50);
  expect(
    [...flags].filter(
      (flag) =>
        !new RegExp(`${flag}(?![\\w-])`).test(reference.replaceAll(/^[^|].*$/gm, "--help --all")),
    ),
  ).toEqual([]);
  const commands = new Set(
    mentions.flatMap((text) => /kvtest ((?:nemesis |maelstrom )?[a-z]+)/.exec(text)?.[1] ?? []),
  );
  for (const command of commands) {
    expect((await kvtestHere([...command.split(" "), "--help"])).stdout).toContain(
      `Usage: kvtest ${command} `,
    );
  }
});

test("the messages of unknown verdicts point to exactly the sections of their page", () => {
  expect(new Set(listAnchors(readPage("src/docs/unknown.md")).slice(1))).toEqual(
    new Set(Object.keys(ADVICE)),
  );
});

test.each([
  ["own-workload", "lease", 4],
  ["library", "library", 1],
])("the guide %s quotes its example as it is", (page, folder, count) => {
  const quotes = listBlocks(readPage(`src/docs/guide/${page}.md`)).filter(
    ({ language }) => language === "ts",
  );
  const squeeze = (text: string): string => text.replaceAll(/\s+/g, " ").trim();
  expect(quotes.length).toBeGreaterThanOrEqual(count);
  for (const { note, text } of quotes) {
    expect(squeeze(readPage(`src/docs/examples/${folder}/${note}`))).toContain(squeeze(text));
  }
});

test("each of the README's four uses stands in a block that a test runs, perhaps with more options", () => {
  const uses = [...readPage("README.md").matchAll(/^\|.*`npx --no-install (kvtest .*)` \|$/gm)];
  const tested = PAGES.flatMap((page) => listBlocks(readPage(page))).flatMap(({ text }) =>
    text.split("\n"),
  );
  const isTested = (command: string): boolean =>
    tested.some((line) => command.split(" ").every((word) => line.includes(word)));

  expect(uses.map(([, command]) => isTested(command!))).toEqual([true, true, true, true]);
});

test("the manual lists every excuse", () => {
  const manual = readFileSync(join(repoRoot, "src/docs/reference/rules.md"), "utf8");
  const listed = [...manual.matchAll(/^\| `([a-z-]+)` \| [^|]+ \| (declared|measured) \|/gm)];

  expect(listed.map(([, reason, basis]) => [reason, basis])).toEqual(
    Object.entries(EXCUSES).map(([reason, { basis }]) => [reason, basis]),
  );
});
