/**
 * Keeps the mounts of a node's boundary from one start to the next. Making them is most of the work
 * of a start. And unmounting an overlay syncs the whole file system, which would delay a kill, and
 * leave nothing for a power failure to lose.
 *
 * No process waits inside. The mounts last as long as this process has their namespace open, so they
 * end with it, even after SIGKILL.
 */

import { close, openSync, statSync } from "node:fs";
import { promisify } from "node:util";
import { type FileBoundary, mountBoundary } from "./file-boundary.js";
import { listUserOptions } from "./privileges.js";
import { explainNoSandbox } from "./sandbox.js";

export class MountedBoundary {
  /** Says what is mounted, or is null if nothing is. */
  #identity: string | null = null;
  /** The open namespaces of the user and of the mounts. */
  #descriptors: readonly number[] = [];

  /**
   * Returns the words that take the place of `mountBoundary`. Mounts the boundary, unless the same one
   * is mounted already.
   * @throws if it cannot be mounted
   */
  async enter(boundary: FileBoundary): Promise<readonly string[]> {
    const identity = identify(boundary);
    if (identity !== this.#identity) {
      void this.unmount();
      const keepOpen = (pid: number): void => {
        this.#descriptors = ["user", "mnt"].map((name) => openSync(`/proc/${pid}/ns/${name}`, "r"));
      };
      const obstacle = await explainNoSandbox(
        () => ({ prefix: mountBoundary(boundary) }),
        keepOpen,
      );
      if (obstacle !== null) throw new Error(obstacle);
      this.#identity = identity;
    }

    const [user, mounts] = this.#descriptors.map((open) => `/proc/${process.pid}/fd/${open}`);
    const asUser =
      listUserOptions().length === 0 ? [] : [`--user=${user}`, "--preserve-credentials"];
    return ["nsenter", ...asUser, `--mount=${mounts}`, "--"];
  }

  /**
   * Releases the mounts, so that the next start makes new ones. An overlay does not notice changes
   * from outside, so this must follow each of them. Programs that still run stay inside.
   */
  async unmount(): Promise<void> {
    const descriptors = this.#descriptors;
    this.#descriptors = [];
    this.#identity = null;
    await Promise.all(descriptors.map((descriptor) => promisify(close)(descriptor)));
  }
}

/** A folder that was removed and made again is another one, and a mount would still show the old. */
function identify(boundary: FileBoundary): string {
  const inodes = boundary.mounts.map(
    ({ path, from = path }) => statSync(from, { throwIfNoEntry: false })?.ino,
  );
  return JSON.stringify([boundary, inodes]);
}
