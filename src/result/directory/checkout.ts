/** Finds out which commit the working directory has. */

import { readFileSync } from "node:fs";
import { attempt } from "es-toolkit";
import * as z from "zod";
import { parseJson } from "../../../checker/base/json.js";
import { type Commit, commitSchema } from "../../core/commit.js";
import { hideSecrets } from "../../core/secrets.js";
import { truncate } from "../diagnosis/format.js";
import { askGit, findRepository, readHead } from "./git.js";

let latest: { readonly cwd: string; readonly commit: Commit | undefined } | undefined;

/** Returns undefined outside of a repository, unless a CI service names the commit. */
export function readCommit(): Commit | undefined {
  const checkedOut = readCheckedOut();
  const commit = checkedOut && nameByHead(checkedOut);
  latest = { cwd: process.cwd(), commit };
  return commit;
}

/** The clusters of a search all get the commit at which it began. */
export const recallCommit = (): Commit | undefined =>
  latest?.cwd === process.cwd() ? latest.commit : readCommit();

/** The commit for which a CI service has started this job. */
const readCommitOfJob = (): string | undefined =>
  process.env["GITHUB_SHA"] ?? process.env["CI_COMMIT_SHA"];

function readCheckedOut(): Commit | undefined {
  const commit = describeCommit("HEAD");
  if (commit !== undefined) {
    // Results are files that git does not track, so such files cannot count.
    const isModified = askGit(".", "status", "--porcelain", "--untracked-files=no") !== "";
    return { ...commit, ...(isModified && { isModified }) };
  }

  const root = findRepository(".");
  const id = root === null ? null : readHead(root);
  return commitSchema.safeParse(
    id === null ? { id: readCommitOfJob() } : { id, isUncompared: true },
  ).data;
}

function describeCommit(name: string): Commit | undefined {
  const shown = askGit(".", "log", "-1", "--no-show-signature", "--format=%H%n%ct%n%s", name, "--");
  if (shown === null) return undefined;

  const [id, seconds, subject = ""] = shown.split("\n");
  return commitSchema.safeParse({
    id,
    subject: truncate(hideSecrets(subject), 100),
    time: new Date(Number(seconds) * 1000).toJSON(),
  }).data;
}

/**
 * For a pull request, a CI service checks out a merge that no branch has. People know the head of the
 * request, so the result is named by that.
 */
function nameByHead(commit: Commit): Commit {
  const head = commit.id === readCommitOfJob() ? readHeadOfRequest() : undefined;
  if (head === undefined || head === commit.id) return commit;

  // A shallow clone has only the merge, whose subject says nothing.
  const { subject: _, ...merge } = commit;
  return { ...merge, id: head, ...describeCommit(head), mergedAs: commit.id };
}

const eventSchema = z.object({ pull_request: z.object({ head: z.object({ sha: z.string() }) }) });

function readHeadOfRequest(): string | undefined {
  const { GITHUB_EVENT_NAME, GITHUB_EVENT_PATH = "", GITHUB_REF = "" } = process.env;
  const toId = (text: string | undefined): string | undefined =>
    commitSchema.shape.id.safeParse(text).data;

  const isMerge =
    GITHUB_EVENT_NAME === "pull_request" || /^refs\/pull\/\d+\/merge$/.test(GITHUB_REF);
  if (!isMerge) return toId(process.env["CI_MERGE_REQUEST_SOURCE_BRANCH_SHA"]);

  // The head is the second parent. A job without git has it only in the file of its event.
  const [, secondParent] =
    askGit(".", "cat-file", "commit", "HEAD")?.match(/(?<=^parent )\w+$/gm) ?? [];
  const event = parseJson(attempt(() => readFileSync(GITHUB_EVENT_PATH, "utf8"))[1] ?? "");
  return toId(secondParent ?? eventSchema.safeParse(event).data?.pull_request.head.sha);
}
