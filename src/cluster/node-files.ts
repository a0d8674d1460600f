/**
 * The files of the nodes of an external database. A node sees the project, the folder around it and
 * the home folder as private copies, has its own /tmp and data directory, and cannot change
 * anything else. This view of the files is called its boundary. All that a node writes is in
 * `data/NODE` of the run directory, or in `data/.shared` for the folders that the definition
 * shares.
 *
 * The other programs of a definition, which are its clients and the commands after a start, share
 * one more such view. It also has the data directories of all nodes with their sockets. What these
 * programs write elsewhere is discarded.
 */

import {
  accessSync,
  constants,
  cpSync,
  type Dirent,
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  realpathSync,
  rmdirSync,
  rmSync,
  statSync,
  symlinkSync,
} from "node:fs";
import { homedir } from "node:os";
import { dirname, join, relative, resolve } from "node:path";
import type { FileFindings } from "../../checker/run/run-record.js";
import {
  attempt,
  type FileBoundary,
  isFolder,
  isOpen,
  isWithin,
  type Mount,
  omitNested,
  resolveLinks,
  TEMPORARY,
} from "../../nemesis/host/file-boundary.js";
import { findAll } from "../../nemesis/host/files.js";
import { openSharedBoundary, type SharedBoundary } from "../../nemesis/host/shared-boundary.js";
import type { ClusterDefinition, LaunchCommand } from "./launch.js";
import { removePrivateKeys } from "./private-keys.js";

export interface NodeFilesOptions extends Pick<ClusterDefinition, "writable" | "shared"> {
  /** The run directory. */
  readonly dir: string;
  /** The folder of the definition. */
  readonly project: string;
  /** Files and folders that nodes do not see, relative to their working directory. */
  readonly hide?: readonly string[];
  /**
   * The prefix of all keys of the test. Without it, files that nodes share cannot be recognised.
   */
  readonly keyPrefix?: string;
  /**
   * A text with the commands of the other programs. Those programs see the paths in /tmp that the
   * text names. Default: none.
   */
  readonly commands?: string;
  /** The nodes are servers of this machine, so clients may need its sockets. Default: false. */
  readonly keepsSockets?: boolean;
  /**
   * Called if the nodes have no boundary, or started with earlier files. Default: no warning is
   * given.
   */
  readonly warn?: (text: string) => void;
}

/** How programs report a write that the boundary has refused. */
export const READ_ONLY = /[Rr]ead-only file system|\bEROFS\b/;
export const READ_ONLY_ADVICE =
  "a node wrote to a folder that kvtest keeps read-only; list it under `writable` in the definition (kvtest init: --set writable=FOLDER)";

/**
 * In kvtest's own container, a folder that can hold overlays. The run directory is shared with
 * another system there and cannot, so it has only links while the nodes run.
 */
export const VOLUME = process.env["KVTEST_VOLUME"];

let isAnnounced = false;

/** Returns the consequence of a missing boundary for a warning, and prevents further warnings. */
export function announceNoBoundary(): string {
  isAnnounced = true;
  return "clients and nodes can change your files, and share those outside of their {data}";
}

export class NodeFiles {
  readonly #options: NodeFilesOptions;
  /** Why the nodes have no boundary; null: they have one. */
  readonly obstacle: string | null;
  /** The boundary of the other programs, if there is one. */
  readonly boundary?: SharedBoundary;
  /**
   * When the boundary was opened. The time is set 2 s back, because file systems have a coarser
   * clock.
   */
  readonly #startedMs = Date.now() - 2000;
  #findings: FileFindings | null = null;
  /** The latest start of each node. */
  readonly #launches = new Map<string, LaunchCommand & { readonly boundary?: FileBoundary }>();

  private constructor(options: NodeFilesOptions, opened: SharedBoundary | string) {
    this.#options = options;
    this.obstacle = typeof opened === "string" ? opened : null;
    if (typeof opened !== "string") this.boundary = opened;
  }

  /**
   * Opens the boundary of the other programs. That also shows whether the kernel and the file
   * systems allow a boundary for nodes.
   */
  static async open(given: NodeFilesOptions): Promise<NodeFiles> {
    if (VOLUME !== undefined) {
      mkdirSync(given.dir, { recursive: true });
      for (const name of ["data", SHARED_FOLDER]) {
        symlinkSync(mkdtempSync(join(VOLUME, "kvtest-")), join(given.dir, name));
      }
    }
    mkdirSync(join(given.dir, "data"), { recursive: true });
    const options = {
      ...given,
      dir: realpathSync(given.dir),
      project: resolveLinks(given.project),
    };
    const { dir, commands = "", keepsSockets } = options;
    for (const mount of listSharedMounts(options)) copyShared(mount, dir);

    const opened = await openSharedBoundary(() => ({
      ...describeBoundary(options, { command: commands }, join(dir, "data")),
      folder: join(dir, SHARED_FOLDER),
      isVolatile: true,
      keepsSockets,
    }));

    if (typeof opened === "string" && !isAnnounced) {
      given.warn?.(`no file boundary (${opened}), so ${announceNoBoundary()}`);
    }
    return new NodeFiles(options, opened);
  }

  /**
   * Closes the boundary and removes its files. Call it when the programs have ended. Idempotent.
   */
  close(): void {
    this.boundary?.close();
    const { dir } = this.#options;
    // A client may have made a folder read-only, as Go does with its cache.
    const shared = join(dir, SHARED_FOLDER);
    for (const path of VOLUME === undefined ? [shared] : [resolveLinks(shared), shared]) {
      attempt(() => rmSync(path, { recursive: true }), undefined);
    }
    // The data folder is empty if the nodes run elsewhere.
    attempt(() => rmdirSync(join(dir, "data")), undefined);
  }

  /** Moves the data of the nodes from `VOLUME` to the run directory, once they have ended. */
  keepData(): void {
    const data = join(this.#options.dir, "data");
    const source = resolveLinks(data);
    if (VOLUME === undefined || !isWithin(source, VOLUME) || source === data) return;

    // The guardian has not followed the link to these files.
    removePrivateKeys(source);
    rmSync(data);
    const filter = (path: string): boolean =>
      isOpen(path) && (lstatSync(path).isFile() || lstatSync(path).isDirectory());
    // The verdict does not depend on these files, and the host may not allow all their names.
    attempt(() => cpSync(source, data, { recursive: true, filter }), undefined);
    attempt(() => rmSync(source, { recursive: true }), undefined);
  }

  /** Creates the data directory of a node. With a boundary it is one part of the node's folder. */
  createDataDir(node: string): string {
    const dataDir = join(this.#options.dir, "data", node, this.obstacle === null ? "data" : "");
    mkdirSync(dataDir, { recursive: true });
    return dataDir;
  }

  /**
   * Adds the boundary to a launch. A node with a `root` gets a boundary in any case, or does not
   * start.
   */
  confine<Launch extends LaunchCommand>(
    node: string,
    launch: Launch,
  ): Launch & { readonly boundary?: FileBoundary } {
    this.#launches.set(node, launch);
    if (this.obstacle !== null && launch.root === undefined) return launch;

    const folder = join(this.#options.dir, "data", node);
    const boundary = {
      ...describeBoundary(this.#options, launch, this.createDataDir(node)),
      folder,
    };
    this.#launches.set(node, { ...launch, boundary });
    return { ...launch, boundary };
  }

  /**
   * Finds files from before the run, and files that nodes shared. Call it when the nodes have done
   * their work, or have failed. Later calls give the same result.
   */
  inspect(): FileFindings {
    if (this.#findings !== null) return this.#findings;

    const { project, warn } = this.#options;
    const shorten = (paths: readonly string[]) =>
      [...new Set(paths)].toSorted().slice(0, FILES_MAX);
    const boundaries = [...this.#launches.values()].flatMap(({ boundary }) => boundary ?? []);
    const earlier = shorten(boundaries.flatMap((boundary) => listEarlierFiles(boundary, project)));
    if (earlier.length > 0) {
      warn?.(
        `nodes started with files from before the run: ${earlier.join(", ")} (to start without them, list them or their folder in "hide" of the definition)`,
      );
    }

    this.#findings = { earlier, shared: shorten(this.#listSharedFiles()) };
    return this.#findings;
  }

  /**
   * Explains what the boundary has kept from the nodes, as far as their files and their output show
   * it. Returns null if they show nothing.
   */
  explainFailure(output: string): string | null {
    if (this.obstacle !== null) return null;
    if (READ_ONLY.test(output)) return READ_ONLY_ADVICE;
    if (/value too large for defined data type|\bEOVERFLOW\b/i.test(output)) {
      return "without root, a node can change only files and folders that belong to your user and your group; check the owner of the project";
    }

    const { dir, project } = this.#options;
    const share = (path: string): string => {
      const folder = isWithin(path, project)
        ? relative(project, dirname(path)) || "."
        : dirname(path);
      return `to give all nodes the same folder, add \`shared: [${folder}]\` to the definition (kvtest init: --set shared=FOLDER)`;
    };
    const complaints = output
      .split("\n")
      .filter((line) => /no such file|ENOENT|refused/i.test(line))
      // A program that puts its own path before its complaint has evidently been found.
      .map((line) => line.replace(/^\s*\/\S+: (?=.+: )/, ""));

    // One node may have created a socket or a file that the others look for.
    const isMissed = (entry: Dirent): boolean =>
      entry.isFile() &&
      entry.name.length > 1 &&
      complaints.some((line) => line.includes(`/${entry.name}`));
    for (const [node, { boundary }] of this.#launches) {
      if (boundary === undefined) continue;
      const files = join(boundary.folder, "files");
      const entries = attempt(
        () => readdirSync(files, { recursive: true, withFileTypes: true }),
        [],
      );
      const own = entries.find((entry) => entry.isSocket() || isMissed(entry));
      if (own === undefined) continue;

      const path = join(own.parentPath, own.name).slice(files.length);
      return `only ${node} sees ${path}, because every node has its own files; ${share(path)}`;
    }

    // Otherwise the output may name a socket or a temporary file of this machine.
    const named = complaints.flatMap((line) => line.match(/\/[\w./-]{0,4096}\w/g) ?? []);
    const socket = named.find((path) => attempt(() => statSync(path).isSocket(), false));
    if (socket !== undefined) {
      return `nodes cannot reach ${socket} or any other socket of this machine; start that server as a node with \`role: helper\`, and ${share(socket)}`;
    }
    const boundaries = [...this.#launches.values()].flatMap(({ boundary }) => boundary ?? []);
    // The last mount that has a path decides what a node sees there.
    const isCovered = (path: string): boolean =>
      boundaries.length === 0 ||
      boundaries.some(
        ({ mounts }) => mounts.findLast((mount) => isWithin(path, mount.path))?.kind === "empty",
      );
    const hidden = named.find(
      (path) =>
        TEMPORARY.some((folder) => isWithin(dirname(path), folder)) &&
        !isWithin(path, dir) &&
        !isWithin(path, project) &&
        isCovered(path) &&
        existsSync(path),
    );
    return hidden === undefined
      ? null
      : `every node has its own /tmp, which lacks ${hidden}; to give it a copy, list that path under \`writable\` in the definition (kvtest init: --set writable=FOLDER)`;
  }

  /**
   * Lists the files that nodes without a boundary may have shared: those with keys of the test that
   * are not named after one node, in the places where the nodes may have written.
   */
  #listSharedFiles(): readonly string[] {
    const { dir, project, keyPrefix } = this.#options;
    if (this.obstacle === null || keyPrefix === undefined || this.#launches.size < 2) return [];

    const names = [...this.#launches.keys()].map(
      (node) => new RegExp(`(?<![a-z\\d])${node}(?!\\d)`),
    );
    const isOfOneNode = (path: string): boolean =>
      names.filter((name) => name.test(path)).length === 1;
    const hasKeys = (path: string): boolean =>
      statSync(path).mtimeMs >= this.#startedMs &&
      (path.includes(keyPrefix) || findAll(path, keyPrefix).length > 0);

    const places = [...this.#launches.values()].flatMap(({ cwd = project, args = [], env = {} }) =>
      [".", ...args, ...Object.values(env)].map((word) =>
        resolveLinks(resolve(cwd, word.replace(/^-[\w-]+=/, ""))),
      ),
    );

    let folders = 0;
    return [...new Set(places)]
      .flatMap((path) =>
        listFiles(path, (folder) => !isWithin(folder, dir) && folders++ < FOLDERS_MAX),
      )
      .filter(
        (path) => !isOfOneNode(relative(project, path)) && attempt(() => hasKeys(path), false),
      )
      .map((path) => relative(project, path));
  }
}

/**
 * Describes what a program sees. `dataDir` is the only part of the run directory that it sees, and
 * it may change that part.
 */
function describeBoundary(
  options: NodeFilesOptions,
  launch: LaunchCommand,
  dataDir: string,
): Omit<FileBoundary, "folder"> {
  const { dir, project, hide = [], writable = [] } = options;
  const { root } = launch;
  const cwd = root?.cwd ?? resolveLinks(launch.cwd ?? project);
  const shared = listSharedMounts(options);

  // A folder that does not exist yet is created in a copy of the one above it.
  const above = [
    ...writable.map((path) => locateFolder(project, path)),
    ...shared.map(({ path }) => path),
  ].map(findExisting);
  const further = [...[dirname(project)].filter(isWritable), ...above].filter(
    (path) => !TEMPORARY.includes(path),
  );
  let copies: readonly string[] = [];
  if (root === undefined) copies = listCopies(launch, [project, cwd, ...further]);
  else if (root.cwd === undefined) copies = [cwd];

  const locate = (path: string): readonly string[] =>
    copies.some((copy) => isWithin(path, copy))
      ? [path]
      : (root?.layers ?? []).map((layer) => join(layer, path));

  const hidden = hide
    .map((path) => resolve(cwd, path.replace(/^~(?=\/)/, homedir())))
    .map((path) => (root === undefined ? resolveLinks(path) : path))
    .filter((path) => locate(path).some(existsSync));

  // The run directory is hidden, because it has the data of the other nodes.
  const data: readonly Mount[] = [
    { kind: "empty", path: dir },
    { kind: "write", path: dataDir },
  ];

  const temporary =
    root?.mounts ?? TEMPORARY.filter(isFolder).map((path): Mount => ({ kind: "empty", path }));
  const copied = copies
    .filter((path) => !isWithin(path, dir))
    .map((path): Mount => ({ kind: "copy", path }));
  const mounts: readonly Mount[] = [
    ...temporary,
    // Inner folders come later, so that they are not covered.
    ...[...copied, ...shared].toSorted((a, b) => a.path.length - b.path.length),
    ...hidden.map(
      (path): Mount => ({ kind: locate(path).some(isFolder) ? "empty" : "absent", path }),
    ),
    ...(root?.cwd === undefined ? data : []),
    ...(launch.writable ?? []).map((path): Mount => ({ kind: "write", path: realpathSync(path) })),
  ];
  return { layers: root?.layers, user: root?.user, mounts, cwd };
}

const locateFolder = (project: string, path: string): string =>
  resolveLinks(resolve(project, path.replace(/^~(?=\/)/, homedir())));

const findExisting = (path: string): string =>
  existsSync(path) ? path : findExisting(dirname(path));

const isWritable = (path: string): boolean =>
  attempt(() => accessSync(path, constants.W_OK) === undefined, false);

const listSharedMounts = ({
  dir,
  project,
  shared = [],
}: NodeFilesOptions): readonly Required<Mount>[] =>
  shared
    .map((path) => locateFolder(project, path))
    .map((path) => ({ kind: "write", path, from: join(dir, "data", ".shared", path) }));

/**
 * Fills the copy of a shared folder. It begins with what it has on this machine, except for earlier
 * runs and sockets. A shared /tmp begins empty.
 */
function copyShared({ path, from }: Required<Mount>, runDir: string): void {
  mkdirSync(from, { recursive: true });
  const names = isFolder(path) && !TEMPORARY.includes(path) ? readdirSync(path) : [];
  const filter = (file: string): boolean =>
    isOpen(file) && !lstatSync(file).isSocket() && !lstatSync(file).isFIFO();
  for (const name of names) {
    const inner = { kind: "write", path: join(path, name), from: join(from, name) } as const;
    if (!isWithin(runDir, inner.path)) {
      cpSync(inner.path, inner.from, { recursive: true, verbatimSymlinks: true, filter });
    } else if (!isWithin(inner.path, dirname(runDir))) copyShared(inner, runDir);
  }
}

/** The most files that a finding lists. */
const FILES_MAX = 20;
/** Limits the search for shared files, because the project may be a whole home folder. */
const FOLDERS_MAX = 5000;
/** What interpreters and build tools write by themselves. */
const CACHE = /^(?:__pycache__|node_modules|target|\.(?:cache|npm|git))$/;

/** The path if it is a file, or the files below it, without caches and links. */
function listFiles(path: string, isEntered: (folder: string) => boolean): readonly string[] {
  const list = () => {
    const status = lstatSync(path);
    if (!status.isDirectory()) return status.isFile() && status.size > 0 ? [path] : [];
    const names = isEntered(path) ? readdirSync(path).filter((name) => !CACHE.test(name)) : [];
    return names.flatMap((name) => listFiles(join(path, name), isEntered));
  };
  return attempt(list, []);
}

/**
 * The files from before the run that a node has changed, and those next to what it has written. The
 * kernel does not record what was only read.
 */
function listEarlierFiles(
  { folder, layers = [], mounts, cwd }: FileBoundary,
  project: string,
): readonly string[] {
  const files = join(folder, "files");
  const written = listFiles(files, () => true).map((path) => path.slice(files.length));

  const locate = (path: string): readonly string[] => {
    const kind = mounts.findLast((mount) => isWithin(path, mount.path))?.kind;
    if (kind !== undefined) return kind === "copy" ? [path] : [];
    // The lowest layer is the system, unless an engine has built the project into it.
    const searched = cwd !== "/" && isWithin(path, cwd) ? layers : layers.slice(0, -1);
    return searched.map((layer) => join(layer, path));
  };

  // These folders hold programs too, so their other files say nothing about earlier data.
  const general = [cwd, project, dirname(project), resolveLinks(homedir()), "/", ...TEMPORARY];
  const neighbours = [...new Set(written.map((path) => dirname(path)))]
    .filter((path) => !general.includes(path))
    .flatMap((path) =>
      locate(path).flatMap((lower) =>
        attempt(() => readdirSync(lower), []).map((name) => join(path, name)),
      ),
    );
  return [...written, ...neighbours]
    .filter((path) => locate(path).some((lower) => listFiles(lower, () => false).length > 0))
    .map((path) => (isWithin(path, cwd) ? relative(cwd, path) : path));
}

/** The folder of the run directory that takes what the other programs write. */
const SHARED_FOLDER = ".clients";

/** A file or folder directly in /tmp or /var/tmp, within a longer text. */
const TEMPORARY_PATH = /(?<![\w./-])(?:\/var)?\/tmp\/(?!\.\.?\/)(?:[^/\n]+(?=\/)|[^/\s:,;"']+)/g;

/**
 * Lists the paths of which a program gets a copy: the home folder, the given folders, and what the
 * command or its variables name in /tmp. No path in the result contains another.
 */
function listCopies(
  { command, args = [], env }: LaunchCommand,
  folders: readonly string[],
): readonly string[] {
  const given = [resolveLinks(homedir()), ...folders].filter(
    (path) => path !== "/" && isFolder(path),
  );

  const { TMPDIR: _, ...inherited } = process.env;
  const texts = [
    command,
    ...args,
    ...Object.values({ ...inherited, ...env }),
    ...given,
    ...folders,
  ].join("\n");
  const named = [...texts.matchAll(TEMPORARY_PATH)]
    .flatMap(([path]) => [path, path.split(/[\s:,;"']/)[0]!])
    .filter((path) => TEMPORARY.includes(dirname(resolve(path))) && isOpen(path));
  return omitNested([...given, ...named]);
}
