/** Asks git about a folder. Nothing here changes a repository. */

import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { dirname, join, resolve } from "node:path";

/** Returns null if git fails or is missing. Without the option, `git status` would write the index. */
export function askGit(cwd: string, ...words: readonly string[]): string | null {
  const { status, stdout } = spawnSync("git", ["--no-optional-locks", ...words], {
    cwd,
    encoding: "utf8",
    stdio: ["ignore", "pipe", "ignore"],
    maxBuffer: Number.POSITIVE_INFINITY,
  });
  return status === 0 ? stdout.replace(/\n$/, "") : null;
}

/** The paths that a command with `-z` prints. */
export const listWithGit = (cwd: string, ...words: readonly string[]): readonly string[] =>
  askGit(cwd, ...words)
    ?.split("\0")
    .filter(Boolean) ?? [];

/** Whether the folder is the top of a checkout, a worktree or a submodule. */
export const isRepository = (folder: string): boolean => existsSync(join(folder, ".git"));

/** The top of the checkout that has this folder, or null if there is none. */
export function findRepository(folder: string): string | null {
  const path = resolve(folder);
  if (isRepository(path)) return path;
  return dirname(path) === path ? null : findRepository(dirname(path));
}

/**
 * The commit that the repository at `root` has checked out, or null. Git refuses to work in a checkout of
 * another user, because its settings can start programs. Resolving a name starts none.
 */
export const readHead = (root: string): string | null =>
  askGit(root, "--git-dir=.git", "rev-parse", "--verify", "--quiet", "HEAD");
