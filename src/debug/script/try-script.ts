/** Runs a script as a stranger would, but in a network and with files of its own. */

import { existsSync, mkdtempSync, readdirSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { attempt, difference } from "es-toolkit";
import { execa } from "execa";
import { type FileBoundary, isWithin } from "../../../nemesis/host/file-boundary.js";
import { listUserOptions } from "../../../nemesis/host/privileges.js";
import { endWithParent } from "../../../nemesis/host/run-program.js";
import { wrapProgram } from "../../../nemesis/host/sandbox.js";
import { Guardian } from "../../cluster/guardian.js";
import { NodeFiles } from "../../cluster/node-files.js";
import { hideSecrets } from "../../core/secrets.js";
import type { ChosenDatabase } from "../../store/database/configure.js";
import { ADD_ADDRESSES, NETWORK, SHOWN } from "./runtime.js";
import type { Script } from "./write-script.js";

export interface ScriptRun {
  /**
   * "failed": the script could not tell, for example because a node did not start. "harmful": outside of
   * this try, it would have changed files of the user. `output` then names them.
   */
  readonly outcome: "shown" | "not shown" | "failed" | "harmful";
  /** What it printed, without secrets. */
  readonly output: readonly string[];
}

/** The script may need so long beyond its own time, for the start of the cluster and for its last round. */
const GRACE_MS = 240_000;

export async function tryScript(
  script: Script,
  { definition, cwd }: ChosenDatabase,
  { forMs, signal }: { readonly forMs: number; readonly signal: AbortSignal },
): Promise<ScriptRun> {
  // The guardian removes the folder also if this process is killed.
  const dir = mkdtempSync(join(tmpdir(), "kvtest-script-"));
  const guardian = new Guardian(dir, { temporary: dir });
  let files: NodeFiles | undefined;
  try {
    files = await NodeFiles.open({ dir, project: cwd, writable: definition.writable });
    if (files.obstacle !== null) {
      return {
        outcome: "failed",
        output: [`kvtest cannot protect your files from it: ${files.obstacle}`],
      };
    }

    const dataDir = files.createDataDir("script");
    const file = join(dataDir, "script.mjs");
    writeFileSync(file, script.text);
    const words = [process.execPath, file, String(forMs / 1000)];
    const { boundary } = files.confine("script", { command: words[0]!, args: words.slice(1), cwd });
    const namespaces = [
      "unshare",
      ...listUserOptions(),
      "--net",
      "--pid",
      "--fork",
      "--kill-child",
      "--mount-proc",
    ];
    const wrapped = wrapProgram({
      words,
      boundary,
      prefix: [...namespaces, "sh", "-c", `(${ADD_ADDRESSES}) && "$@"`, "sh"],
      env: {
        ...script.secrets,
        TMPDIR: dataDir,
        [NETWORK.variable]: NETWORK.subnet,
        PATH: [definition.bin ?? [], process.env["PATH"] ?? []].flat().join(delimiter),
      },
    });

    // The boundary has made its mount points there.
    const prepared = listChangedFiles(boundary!);

    const { exitCode, all } = await execa(
      ...endWithParent(wrapped.words[0]!, wrapped.words.slice(1)),
      {
        cwd,
        env: wrapped.env,
        extendEnv: false,
        stdin: "ignore",
        all: true,
        reject: false,
        timeout: forMs + GRACE_MS,
        cancelSignal: signal,
        killSignal: "SIGKILL",
      },
    );
    const changed = difference(listChangedFiles(boundary!), prepared);
    if (changed.length > 0) return { outcome: "harmful", output: changed };

    const output = hideSecrets(all ?? "")
      .split("\n")
      .filter((line) => !line.startsWith("The logs and"));
    if (exitCode === 0) return { outcome: "not shown", output };
    return {
      outcome: exitCode === 1 && output.at(-1)?.startsWith(SHOWN) ? "shown" : "failed",
      output,
    };
  } finally {
    files?.close();
    await guardian.close();
  }
}

/**
 * Lists the files of the user that the boundary has kept from a change. The script gives its nodes a copy
 * of the project, but a store may name the original by an absolute path, as in a file of options.
 */
function listChangedFiles({ folder, mounts }: FileBoundary): readonly string[] {
  const changes = join(folder, "files");
  const [, entries] = attempt(() => readdirSync(changes, { recursive: true, withFileTypes: true }));
  const isCopied = (path: string): boolean =>
    mounts.findLast((mount) => isWithin(path, mount.path))?.kind === "copy";
  return (
    (entries ?? [])
      // Python keeps what it has compiled beside each library, whoever runs it.
      .filter((entry) => !entry.isDirectory() && !entry.parentPath.endsWith("/__pycache__"))
      .map(({ parentPath, name }) => join(parentPath, name).slice(changes.length))
      .filter((path) => isCopied(path) || existsSync(path))
  );
}
