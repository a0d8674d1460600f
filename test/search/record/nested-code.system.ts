/** A change of the store is seen wherever its code is, and a result names the commit that people know. */

import { execFileSync } from "node:child_process";
import { appendFileSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { nameCommit } from "../../../src/core/commit.js";
import { readCommit } from "../../../src/result/directory/checkout.js";
import { formatAnnotations } from "../../../src/search/gate/github.js";
import { describeFailure } from "../../../src/search/gate/test-result.js";
import {
  compareParts,
  findChangeBeforeGoingOn,
  findChangeSince,
  readProgramState,
} from "../../../src/search/record/program-state.js";
import { freshDir } from "../../cli/kvtest.js";

const home = process.cwd();
const SETTINGS = ["user.name=a", "user.email=a@b.c", "protocol.file.allow=always"];
const git = (...words: readonly string[]): string =>
  execFileSync("git", [...SETTINGS.flatMap((one) => ["-c", one]), ...words], {
    encoding: "utf8",
    stdio: "pipe",
  }).trim();
const read = () => readProgramState([{ listFiles: () => [] }], "campaign");

function createRepository(): string {
  const dir = freshDir();
  writeFileSync(join(dir, "main.py"), "1");
  git("init", "-q", dir);
  git("-C", dir, "add", ".");
  git("-C", dir, "commit", "-qm", "first");
  return dir;
}

beforeEach(() => process.chdir(createRepository()));
afterEach(() => {
  process.chdir(home);
  vi.unstubAllEnvs();
});

/** Each puts a store into the project, and returns its folder. */
const PLACES: { readonly [name: string]: (origin: string) => string } = {
  "a submodule that git is set to ignore": (origin) => {
    git("submodule", "add", origin, "store");
    git("config", "submodule.store.ignore", "all");
    return "store";
  },
  "a submodule of a submodule, beside the tests": (origin) => {
    const outer = createRepository();
    git("-C", outer, "submodule", "add", origin, "inner");
    git("-C", outer, "commit", "-qm", "inner");
    git("submodule", "add", outer, "store");
    git("submodule", "update", "--init", "--recursive");
    mkdirSync("tests");
    process.chdir("tests");
    return "../store/inner";
  },
  "a nested clone": (origin) => {
    git("clone", origin, "store");
    return "store";
  },
  "a clone in an ignored folder": (origin) => {
    writeFileSync(".gitignore", ".deps/");
    git("clone", origin, ".deps/src/store");
    return ".deps/src/store";
  },
  "a clone in a plain folder": (origin) => {
    rmSync(".git", { recursive: true });
    git("clone", origin, "store");
    return "store";
  },
};

describe.each(Object.entries(PLACES))("in %s", { concurrent: false }, (_, place) => {
  test("each edit and each commit is a change, and a log is none", () => {
    const store = place(createRepository());
    let now = read();
    const compareAround = (change: () => void): readonly (string | null)[] => {
      const before = now;
      change();
      now = read();
      return [
        compareParts(before, now),
        findChangeBeforeGoingOn(before, now),
        findChangeSince(before),
      ];
    };
    const edit = (): void => appendFileSync(join(store, "main.py"), "2");
    const commit = (): void => void git("-C", store, "commit", "-qam", "next", "--allow-empty");
    const changed = Array(3).fill(expect.stringMatching(/store.* has changed$/));

    expect(compareAround(() => writeFileSync(join(store, "out.log"), "1"))).toEqual([
      null,
      null,
      null,
    ]);
    for (const change of [edit, edit, commit]) expect(compareAround(change)).toEqual(changed);
  });
});

describe("a checkout", { concurrent: false }, () => {
  test("that only merges needs no clone of the store", () => {
    git("clone", createRepository(), "store");
    writeFileSync("store/generated.py", "1");
    const state = read();
    rmSync("store", { recursive: true });
    expect(findChangeSince(state)).toBeNull();
  });

  test("may build its own image, but must have pulled the same one as the others", () => {
    const state = read();
    const withImage = (id: string, checkout: string, isPulled: boolean) => ({
      ...state,
      checkout,
      images: { "store:1": id },
      pulled: isPulled ? { "store:1": id } : undefined,
    });
    expect([
      compareParts(withImage("a", "one", false), withImage("a", "one", false)),
      compareParts(withImage("a", "one", false), withImage("b", "other", false)),
      compareParts(withImage("a", "one", false), withImage("b", "one", false)),
      compareParts(withImage("a", "one", true), withImage("b", "other", true)),
      findChangeBeforeGoingOn(withImage("a", "one", false), withImage("b", "one", false)),
    ]).toEqual([null, null, ...Array<string>(3).fill("the image store:1 has changed")]);
  });

  test("sees that the name of its image has come to stand for another", () => {
    const bin = freshDir();
    const engine = `#!/bin/sh\necho '[{"Id":"sha256:b"}]'`;
    writeFileSync(join(bin, "docker"), engine, { mode: 0o755 });
    vi.stubEnv("PATH", `${bin}:${process.env["PATH"]}`);
    const changes = ["b", "a"].map((id) => findChangeSince({ ...read(), images: { store: id } }));
    expect(changes).toEqual([null, "the image store has changed"]);
  });

  test("of a pull request is named by its head, and any other merge by itself", () => {
    git("checkout", "-qb", "request");
    git("commit", "-qm", "the change", "--allow-empty");
    const head = git("rev-parse", "HEAD");
    git("checkout", "-q", "--detach", "HEAD~");
    git("merge", "-q", "--no-ff", "request", "-m", "Merge");
    const merge = git("rev-parse", "HEAD");

    vi.stubEnv("GITHUB_SHA", merge);
    vi.stubEnv("GITHUB_REF", "");
    vi.stubEnv("GITHUB_EVENT_NAME", "push");
    expect(readCommit()).toMatchObject({ id: merge, subject: "Merge" });
    vi.stubEnv("GITHUB_EVENT_NAME", "pull_request");
    expect(readCommit()).toMatchObject({ id: head, subject: "the change", mergedAs: merge });
  });

  test.runIf(process.getuid?.() === 0)(
    "of another user has its commit, and no claim about its files",
    () => {
      const head = git("rev-parse", "--short=7", "HEAD");
      execFileSync("chown", ["-R", "65534", "."]);
      vi.stubEnv("GIT_CONFIG_GLOBAL", "/dev/null");
      vi.stubEnv("GIT_CONFIG_NOSYSTEM", "1");
      expect(nameCommit(readCommit()!)).toBe(`${head}, perhaps with changes`);
    },
  );

  test("gives annotations their path from its top", () => {
    mkdirSync("tests");
    process.chdir("tests");
    const results = [describeFailure("no verdict", "gate")];
    expect(formatAnnotations(results, { file: "suite.yaml", tests: [] })[0]).toContain(
      "file=tests/suite.yaml",
    );
  });
});
