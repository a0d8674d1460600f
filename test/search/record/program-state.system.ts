import { execFileSync } from "node:child_process";
import { appendFileSync, closeSync, mkdirSync, openSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import {
  compareParts,
  findChangeBeforeGoingOn,
  findChangeSince,
  readProgramState,
} from "../../../src/search/record/program-state.js";
import { listProgramFiles } from "../../../src/store/database/choose-programs.js";
import { freshDir } from "../../cli/kvtest.js";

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
    writeFileSync(".gitignore", "server\n.env");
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
        expect(compareParts(before, read())).toContain(`${file} has changed`);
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

  test.each([".env", "options.json", "tuning"])(
    "an edit of the untracked file %s ends the old results",
    (file) => {
      writeFileSync(file, "1");
      const before = read();
      const unchanged = findChangeBeforeGoingOn(before, read());
      appendFileSync(file, "2");

      expect([
        unchanged,
        findChangeBeforeGoingOn(before, read()),
        compareParts(before, read()),
      ]).toEqual([null, `${file} has changed`, `${file} has changed`]);
    },
  );

  test("a new file of options is a change, and new notes are not", () => {
    const before = read();
    writeFileSync("notes.txt", "1");
    const withNotes = findChangeBeforeGoingOn(before, read());
    writeFileSync(".env", "A=1");

    expect([withNotes, findChangeBeforeGoingOn(before, read())]).toEqual([
      null,
      ".env has changed",
    ]);
  });

  test("a file that was getting the output of a command is no part of the store", () => {
    const output = openSync("result.json", "w");
    const before = read();
    closeSync(output);
    writeFileSync("result.json", "{}");

    expect(findChangeBeforeGoingOn(before, read())).toBeNull();
  });

  test("two runners with one host name may each build their own program", () => {
    const before = { ...read(), checkout: "another runner" };
    appendFileSync("server", "2");

    expect([compareParts(before, read()), findChangeSince(before)]).toEqual([null, null]);
  });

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
    expect([compareParts(before, read()), findChangeSince(before)]).toEqual([null, null]);
    appendFileSync("server", "2");
    const elsewhere = { ...before, host: `not ${before.host}` };
    expect([compareParts(elsewhere, read()), findChangeSince(elsewhere)]).toEqual([null, null]);
  });
});
