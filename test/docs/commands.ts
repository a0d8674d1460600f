/** Runs the commands of each page in their order, in an empty project that has the packed package. */

import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { beforeAll, expect, test } from "vitest";
import { dropProgress, listProcesses } from "../cli/kvtest.js";
import { repeatIfBusy } from "../support/repeat-if-busy.js";
import {
  createProject,
  isShown,
  listBlocks,
  listCommands,
  PAGES,
  pack,
  readPage,
} from "./pages.js";

/** The pages of the guide that take long, in groups. Each group has a file `commands-GROUP.system.ts`. */
const GROUPS = {
  "own-store": ["1-own-store", "2-results", "client-programs"],
  confirm: ["5-confirm-a-fix"],
  gate: ["3-ci", "actions"],
  "real-store": ["real-store"],
  sweep: ["7-compare-settings"],
  campaigns: ["campaigns", "several-machines"],
};

/** The group "other" has all further pages, so that none is left out. */
type Group = keyof typeof GROUPS | "other";

function findGroup(page: string): string {
  const isPage = (name: string): boolean => page === `src/docs/guide/${name}.md`;
  return Object.entries(GROUPS).find(([, names]) => names.some(isPage))?.[0] ?? "other";
}

export function testCommands(group: Group): void {
  const pages = PAGES.filter(
    (page) => findGroup(page) === group && readPage(page).includes("```console"),
  );

  let archive: string;
  beforeAll(async () => void (archive = await pack()));
  test.each(pages)("the commands of %s print what it shows", (page) => runPage(page, archive));
}

async function runPage(page: string, archive: string): Promise<void> {
  const project = await createProject(archive);
  const run = (command: string) =>
    execa("sh", ["-c", command], {
      cwd: project,
      // The manual is written for an installation that the shell finds.
      preferLocal: true,
      env: {
        KVTEST_ON_PATH: "true",
        HOME: project,
        NO_COLOR: "1",
        GITHUB_ACTIONS: "",
        GITHUB_STEP_SUMMARY: "",
        npm_config_offline: "true",
      },
      stdin: "ignore",
      reject: false,
    });
  for (const { language, note, text } of listBlocks(readPage(page))) {
    if (language === "yaml" && note !== "") writeFileSync(join(project, note), text);
    if (language !== "console") continue;
    for (const { command, shown } of listCommands(text)) {
      const varies = note === "varies";
      const { exitCode, stdout, stderr } = varies
        ? await repeatIfBusy(async () => run(command))
        : await run(command);
      const output = exitCode === 254 ? dropProgress(stderr) : stdout;
      const compared = varies ? `${/^(?:\.\.\.\n)?.*/.exec(shown)![0]}\n...` : shown;
      const message = `${command}\nexit code ${exitCode}\n${stdout}\n${stderr.slice(-1000)}`;
      expect.soft(shown === "" || isShown(output, compared), message).toBe(true);
      expect
        .soft(exitCode !== 0, message)
        .toBe(/INVALID|UNKNOWN|^FAIL|violated: |^kvtest: /.test(shown));
    }
  }
  expect(listProcesses(project)).toEqual([]);
  rmSync(project, { recursive: true });
}
