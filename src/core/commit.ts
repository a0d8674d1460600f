/** The commit that a result is about. */

import * as z from "zod";

const id = z.string().regex(/^[0-9a-f]{40}(?:[0-9a-f]{24})?$/);

export const commitSchema = z.object({
  id,
  /** The first line of its message. */
  subject: z.string().max(200).exactOptional(),
  /** When it was committed, in ISO 8601 and UTC. */
  time: z.iso.datetime().exactOptional(),
  /** Set if files that git tracks differed from it. */
  isModified: z.literal(true).exactOptional(),
  /** Set if git would not compare the files with it, because the checkout belongs to another user. */
  isUncompared: z.literal(true).exactOptional(),
  /** For the head of a pull request: its merge into the base branch, which is what was tested. */
  mergedAs: id.exactOptional(),
});
export type Commit = Readonly<z.output<typeof commitSchema>>;

/** Such as `1a2b3c4`, `1a2b3c4 with changes`, or `1a2b3c4 merged as 5d6e7f8`. */
export function nameCommit({ id, isModified, isUncompared, mergedAs }: Commit): string {
  const merge = mergedAs === undefined ? "" : ` merged as ${mergedAs.slice(0, 7)}`;
  const changes = isModified ? " with changes" : "";
  return id.slice(0, 7) + merge + (isUncompared ? ", perhaps with changes" : changes);
}

/**
 * Says how the checkout differs from that of a result. Returns null if it is the same, or if the result
 * names no commit.
 */
export function compareCommits(tested: Commit | undefined, now: Commit | undefined): string | null {
  if (tested === undefined) return null;

  const recorded = `was recorded at commit ${nameCommit(tested)}`;
  if (now === undefined) return `${recorded}, and this folder is no checkout`;
  const isSame =
    (tested.mergedAs ?? tested.id) === (now.mergedAs ?? now.id) &&
    tested.isModified === now.isModified;
  return isSame ? null : `${recorded}, and this checkout is at ${nameCommit(now)}`;
}
