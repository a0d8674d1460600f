import { execFileSync } from "node:child_process";
import { appendFileSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { listProgramFiles } from "../../src/database/choose-programs.js";
import {
  compareProgramStates,
  findChangeSince,
  readProgramState,
} from "../../src/record/program-state.js";
import { freshDir } from "../cli/kvtest.js";

const home = process.cwd();
const git = (...args: readonly string[]) =>
  execFileSync("git", ["-c", "user.name=a", "-c", "user.email=a@b.c", ...args]);
const definition = { name: "store", start: () => ({ command: "./server" }) };
const read = () =>
  readProgramState([{ listFiles: () => listProgramFiles(definition, ".") }], "campaign");

describe.each(["a repository", "a plain directory"])("in %s", (where) => {
  beforeEach(() => {
    process.chdir(freshDir());
    mkdirSync("lib");
    for (const file of ["server", "lib/tracked.py", "lib/new.py"]) writeFileSync(file, "1");
    if (where !== "a repository") return;
    writeFileSync(".gitignore", "server");
    git("init", "-q");
    git("add", "lib/tracked.py");
    git("commit", "-qm", "first");
  });
  afterEach(() => {
    const dir = process.cwd();
    process.chdir(home);
    rmSync(dir, { recursive: true });
  });

  test.each(["server", "lib/tracked.py", "lib/new.py"])(
    "every edit of %s makes another program",
    (file) => {
      for (let edit = 0; edit < 2; edit++) {
        const before = read();
        appendFileSync(file, "2");
        expect(compareProgramStates(before, read())).toContain(`${file} has changed`);
        expect(findChangeSince(before)).toContain(`${file} has changed`);
      }
    },
  );

  test.each(["lib/tracked.py", "lib/new.py"])(
    "the removal of %s is seen from another folder",
    (file) => {
      const before = read();
      process.chdir("lib");
      const unchanged = findChangeSince(before);
      rmSync(join(before.folder, file));
      const changed = findChangeSince(before);
      process.chdir(before.folder);

      expect([unchanged, changed]).toEqual([null, `${file} has changed`]);
    },
  );

  test("a repository is compared only from within", () => {
    const before = read();
    process.chdir(home);
    const change = findChangeSince(before);
    process.chdir(before.folder);

    expect(change?.includes("not compared") ?? false).toBe(where === "a repository");
  });

  test("output files, and the build of another machine, do not", () => {
    const before = read();
    for (const file of ["campaign.log", "campaign.html", "results.jsonl"]) {
      writeFileSync(file, "1");
    }
    expect([compareProgramStates(before, read()), findChangeSince(before)]).toEqual([null, null]);
    appendFileSync("server", "2");
    const elsewhere = { ...before, host: `not ${before.host}` };
    expect([compareProgramStates(elsewhere, read()), findChangeSince(elsewhere)]).toEqual([
      null,
      null,
    ]);
  });
});
