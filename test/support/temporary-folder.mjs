/** Gives a run of tests one temporary folder for `freshDir`, and removes it after the last test. */

import { chmodSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

export default function createTemporaryFolder() {
  // The name is short, because the path of a socket in it may have only 107 bytes.
  const folder = mkdtempSync(join(tmpdir(), "kvtest-"));
  // Some tests run programs as another user.
  chmodSync(folder, 0o755);
  process.env["FOLDER_OF_TESTS"] = folder;

  return () => rmSync(folder, { recursive: true, force: true });
}
