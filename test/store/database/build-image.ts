/** Builds a container image from programs of this machine. */

import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, realpathSync } from "node:fs";
import { dirname, join } from "node:path";
import { findProgram } from "../../../src/cluster/installed-program.js";
import { freshDir } from "../../cli/kvtest.js";

/** `programs`: names in the image, and the installed program that each of them is. */
export function copyPrograms(programs: { readonly [name: string]: string }): string {
  const root = freshDir();
  const add = (from: string, to: string): void => {
    mkdirSync(join(root, dirname(to)), { recursive: true });
    cpSync(realpathSync(from), join(root, to));
  };
  for (const [program, installed] of Object.entries(programs)) {
    const path = findProgram(installed) ?? installed;
    add(path, `/usr/bin/${program}`);
    const libraries = execFileSync("ldd", [path], { encoding: "utf8" });
    // Libraries that are found relative to the program move with it.
    const beside = `${dirname(realpathSync(path))}/..`;
    for (const [library] of libraries.matchAll(/\/\S+/g)) {
      add(library, library.replace(beside, "/usr"));
    }
  }
  return root;
}

export function buildImage(name: string, programs: { readonly [name: string]: string }): void {
  const root = copyPrograms(programs);
  const script = 'tar -c -C "$1" . | podman import --quiet --change "ENV PATH=/usr/bin" - "$2"';
  execFileSync("sh", ["-c", script, "sh", root, name], { stdio: "ignore" });
}
