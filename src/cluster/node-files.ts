/**
 * The files of the nodes of an external database. A node sees the project and the home folder as private copies, has its own /tmp
 * and data directory, and cannot change anything else. All that it writes is in `data/NODE` of the run directory.
 */

import { existsSync, mkdirSync, realpathSync, rmSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join, resolve } from "node:path";
import {
  type FileBoundary,
  isFolder,
  isOpen,
  isWithin,
  type Mount,
  TEMPORARY,
} from "../../nemesis/host/file-boundary.js";
import { explainNoSandbox } from "../../nemesis/host/sandbox.js";
import type { LaunchCommand } from "./launch.js";

export interface NodeFilesOptions {
  /** The run directory. */
  readonly dir: string;
  /** The folder of the definition. */
  readonly project: string;
  /** Files and folders that nodes do not see, relative to their working directory. */
  readonly hide?: readonly string[];
}

export class NodeFiles {
  readonly #options: NodeFilesOptions;
  /** Why the nodes have no boundary; null: they have one. */
  readonly obstacle: string | null;

  private constructor(options: NodeFilesOptions, obstacle: string | null) {
    this.#options = options;
    this.obstacle = obstacle;
  }

  /** Tries a boundary, because that depends on the kernel and on the file systems. `warn` is called if there is none. */
  static async open(given: NodeFilesOptions, warn: (text: string) => void): Promise<NodeFiles> {
    mkdirSync(join(given.dir, "data"), { recursive: true });
    const options = { ...given, dir: realpathSync(given.dir), project: resolveLinks(given.project) };
    const bounded = new NodeFiles(options, null);
    const obstacle = await explainNoSandbox(() => ({ boundary: bounded.confine(PROBE, { command: "true" }).boundary }));
    rmSync(join(options.dir, "data", PROBE), { recursive: true, force: true });
    if (obstacle === null) return bounded;
    warn(`no file boundary (${obstacle}), so the nodes can change your files and share them; give each its {data}`);
    return new NodeFiles(options, obstacle);
  }

  /** Creates the data directory of a node. With a boundary it is one part of the node's folder. */
  createDataDir(node: string): string {
    const dataDir = join(this.#options.dir, "data", node, this.obstacle === null ? "data" : "");
    mkdirSync(dataDir, { recursive: true });
    return dataDir;
  }

  /** Adds the boundary. A node with a `root` gets one in any case, or does not start. */
  confine<Launch extends LaunchCommand>(node: string, launch: Launch): Launch & { readonly boundary?: FileBoundary } {
    const { dir, project, hide = [] } = this.#options;
    const { root } = launch;
    if (this.obstacle !== null && root === undefined) return launch;
    const cwd = root?.cwd ?? resolveLinks(launch.cwd ?? project);
    const copies = root === undefined ? listCopies(launch, [project, cwd]) : root.cwd === undefined ? [cwd] : [];
    const locate = (path: string): readonly string[] =>
      copies.some((copy) => isWithin(path, copy)) ? [path] : (root?.layers ?? []).map((layer) => join(layer, path));
    const hidden = hide
      .map((path) => resolve(cwd, path.replace(/^~(?=\/)/, homedir())))
      .map((path) => (root === undefined ? resolveLinks(path) : path))
      .filter((path) => locate(path).some(existsSync));
    const mounts: readonly Mount[] = [
      ...(root?.mounts ?? TEMPORARY.filter(isFolder).map((path) => ({ kind: "empty", path }) as const)),
      ...copies.filter((path) => !isWithin(path, dir)).map((path) => ({ kind: "copy", path }) as const),
      ...hidden.map((path) => ({ kind: locate(path).some(isFolder) ? "empty" : "absent", path }) as const),
      // The run directory has the data of the others.
      { kind: "empty", path: dir },
      { kind: "write", path: this.createDataDir(node) },
      ...(launch.writable ?? []).map((path) => ({ kind: "write", path: realpathSync(path) }) as const),
    ];
    const boundary = { folder: join(dir, "data", node), layers: root?.layers, user: root?.user, mounts, cwd };
    return { ...launch, boundary };
  }
}

/** No node has this name. */
const PROBE = ".probe";

const resolveLinks = (path: string): string => (existsSync(path) ? realpathSync(path) : resolve(path));

/** The home folder, the given ones, and what the command or its variables name in /tmp. None contains another. */
function listCopies({ command, args = [], env }: LaunchCommand, folders: readonly string[]): readonly string[] {
  const given = [resolveLinks(homedir()), ...folders].filter((path) => path !== "/" && isFolder(path));
  const { TMPDIR: _, ...inherited } = process.env;
  const texts = [command, ...args, ...Object.values({ ...inherited, ...env }), ...given].join("\n");
  const named = [...texts.matchAll(/(?<![\w./-])(?:\/var)?\/tmp\/(?!\.\.?\/)(?:[^/\n]+(?=\/)|[^/\s:,;"']+)/g)]
    .flatMap(([path]) => [path, path.split(/[\s:,;"']/)[0]!])
    .filter((path) => TEMPORARY.includes(dirname(resolve(path))) && isOpen(path));
  const all = [...new Set([...given, ...named])];
  return all.filter((path) => !all.some((other) => other !== path && isWithin(path, other)));
}
