/** The folder in which a shell has its clusters. */

import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Guardian } from "../../cluster/guardian.js";

interface ShellFolder {
  readonly out: string;
  /** It removes a temporary folder when it is closed, and also if this process is killed. */
  readonly guardian: Guardian;
}

/** @param kept the folder that the user has named. Default: a temporary one. */
export function openShellFolder(kept?: string): ShellFolder {
  const out = kept ?? mkdtempSync(join(tmpdir(), "kvtest-shell-"));
  return { out, guardian: new Guardian(out, kept ? undefined : { temporary: out }) };
}
