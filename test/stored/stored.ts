/** The frozen folders of the earlier formats. */

import { cpSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { freshDir } from "../cli/kvtest.js";

export const FORMATS = readdirSync(import.meta.dirname).filter((name) =>
  name.startsWith("format-"),
);

/** Copies a folder, since commands write beside what they read. The other paths are relative to `dir`. */
export function copyStored(format: string) {
  const dir = freshDir();
  cpSync(join(import.meta.dirname, format), dir, { recursive: true });
  const find = (kind: string): string => join(kind, readdirSync(join(dir, kind))[0]!);
  return { dir, run: find("run"), gate: find("gate"), failed: join(find("gate"), "clusters/1") };
}
