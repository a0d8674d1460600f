/**
 * Follows what the system calls of a program do to the files below a folder, and drops what they
 * have not synced.
 *
 * Not every change shows in these calls, and a descriptor may be mistaken for one of another process.
 * So nothing is dropped from a file unless the calls explain each byte that it has in the end.
 */

import * as fs from "node:fs";
import { join, relative, resolve } from "node:path";
import type { ProcessId } from "../system.js";
import { attempt, locateFromRoot } from "./file-boundary.js";
import { listOwnFiles } from "./files.js";
import { type Attributes, FollowedFile, readAt, UNSEEN, useFile } from "./followed-file.js";
import type { Caller, Descriptor } from "./open-descriptors.js";
import { readData, readPath, type TracedCall } from "./traced-calls.js";
import { UnsyncedNames } from "./unsynced-names.js";

const WRITES = ["write", "writev", "pwrite64", "pwritev", "pwritev2"];
/** `sync_file_range` is none of them, because it saves no metadata and flushes no cache of a disk. */
export const SYNCS = ["fsync", "fdatasync", "msync"];
/** These calls move the position at which the next write begins. */
export const READS = ["read", "readv"];
/** These calls copy data that strace does not show. Each has the places of its descriptors, and of the offset to read at. */
const COPIES = new Map([
  ["sendfile", { target: 0, source: 1, offset: 2 }],
  ["copy_file_range", { source: 0, offset: 1, target: 2 }],
  ["splice", { source: 0, offset: 1, target: 2 }],
]);

/** The calls that strace must show. */
export const FOLLOWED_CALLS = [
  ...WRITES,
  ...SYNCS,
  ...READS,
  ...COPIES.keys(),
  ..."io_submit umask chmod fchmod fchmodat fchmodat2 utimensat".split(" "),
  ..."mkdir mkdirat rmdir chdir fchdir".split(" "),
  ..."sync syncfs open openat openat2 creat dup dup2 dup3 fcntl lseek mmap".split(" "),
  ..."truncate ftruncate fallocate rename renameat renameat2 link linkat unlink unlinkat".split(
    " ",
  ),
];

/** The doubt about a file that its program can change without any call. */
export const MAPPED = "mmap";

/** What a program has at one moment. The paths of its descriptors and mappings are the kernel's. */
export interface ProgramFiles {
  readonly files: ReadonlyMap<string, Attributes & { readonly size: number }>;
  readonly folders: ReadonlyMap<string, Attributes>;
  readonly descriptors: readonly {
    readonly pid: number;
    readonly path: string;
    readonly fd: number;
    readonly descriptor: Descriptor;
  }[];
  readonly mappings: readonly { readonly path: string; readonly isWritable: boolean }[];
  readonly cwd: string;
  readonly umask: number;
}

/** @throws if a file, a descriptor or a process disappears meanwhile */
export function listProgramFiles(folder: string, processes: readonly ProcessId[]): ProgramFiles {
  const { O_APPEND, O_DSYNC } = fs.constants;
  const folders = processes.map(({ pid }) => `/proc/${pid}`);

  const descriptors = folders.flatMap((proc, i) =>
    fs.readdirSync(`${proc}/fd`).flatMap((fd) => {
      const path = attempt(() => fs.readlinkSync(`${proc}/fd/${fd}`), "");
      if (!path.startsWith(folder)) return [];

      const info = fs.readFileSync(`${proc}/fdinfo/${fd}`, "latin1");
      const flags = Number.parseInt(/^flags:\s+(\d+)/m.exec(info)![1]!, 8);
      const position = Number(/^pos:\s+(\d+)/m.exec(info)![1]);
      const appends = (flags & O_APPEND) !== 0;
      const descriptor = { position, appends, syncs: (flags & O_DSYNC) !== 0, checkedAt: 0 };
      return { pid: processes[i]!.pid, path, fd: Number(fd), descriptor };
    }),
  );

  const mappings = folders
    .flatMap((proc) => [...fs.readFileSync(`${proc}/maps`, "utf8").matchAll(SHARED_MAPPING)])
    .map(([, permission, path]) => ({ path: path!, isWritable: permission === "w" }));

  return {
    files: new Map(listOwnFiles(folder).map((path) => [path, fs.statSync(path)])),
    folders: new Map(listFolders(folder).map((path) => [path, fs.statSync(path)])),
    descriptors,
    mappings,
    cwd: fs.readlinkSync(`${folders.at(-1)}/cwd`),
    umask: Number.parseInt(readStatus(processes.at(-1)!.pid, "Umask") ?? "22", 8),
  };
}

/** The folders below this one, without those behind links. */
const listFolders = (folder: string): readonly string[] =>
  attempt(() => fs.readdirSync(folder, { withFileTypes: true }), [])
    .filter((entry) => entry.isDirectory())
    .flatMap(({ name }) => [join(folder, name), ...listFolders(join(folder, name))]);

/** A number that the kernel has about a thread, or null if that has ended. */
function readStatus(thread: string | number, field: "Umask" | "Tgid"): string | null {
  const status = attempt(() => fs.readFileSync(`/proc/${thread}/status`, "latin1"), "");
  return new RegExp(String.raw`^${field}:\s(\d+)`, "m").exec(status)?.[1] ?? null;
}

/** Matches a line of /proc/PID/maps, such as `7f00-7f80 rw-s 00000000 fe:00 12   /data/index`. */
const SHARED_MAPPING = /^\S+ .(.).s [^/\n\r\u2028\u2029]*(\/.*)$/gm;

/** What a power failure has found. The paths are relative to the folder. */
export interface DroppedWrites {
  /** The files that the program has changed, as far as kvtest could follow it. */
  readonly changed: readonly string[];
  /** Those of them that have lost changes. */
  readonly lost: readonly string[];
  /** How many changes of names were undone. */
  readonly names: number;
  /** Whether a file has kept its name only because the file itself was synced. */
  readonly hasUnsyncedFolder: boolean;
  /** The files that stay as they are, because it is not known what was synced. */
  readonly unknown: readonly { readonly file: string; readonly why: string }[];
}

/** A file whose creation was not seen has a doubt, so it never comes back with these attributes. */
const EMPTY = { size: 0, mode: 0, mtimeMs: 0 };

export class FollowedFolder {
  readonly #folder: string;
  readonly #copies: string;
  /** The size and the time that each file had when it was copied. */
  readonly #copied: Map<string, Pick<fs.Stats, "size" | "mtimeMs">>;
  /** The real path of each one that the kernel has shown. Finding it takes longer than most calls. */
  readonly #located = new Map<string, string>();
  readonly #names = new UnsyncedNames();
  /** By its number, the descriptor that was last opened for reading and writing. strace shows no path for a read. */
  readonly #readable = new Map<number, Descriptor>();
  readonly #files = new Map<string, FollowedFile>();
  readonly #folders: Map<string, Attributes>;
  readonly #callers = new Map<string, Caller>();
  #umask: number;
  /** The working directory that strace has last shown for each thread, and for any. */
  readonly #cwds = new Map<string, string>();
  #cwd: string;
  /** The writes that the end of their program has interrupted. */
  readonly #interrupted: TracedCall[] = [];
  #created = 0;
  #lastSyncAt = 0;
  #lastRenameAt = 0;

  /** @param copies has a copy of the folder under the name `start`, which was made after `start` */
  constructor(folder: string, copies: string, start: ProgramFiles) {
    this.#folder = folder;
    this.#copies = copies;
    this.#copied = new Map(start.files);
    this.#cwd = start.cwd;
    this.#folders = new Map(start.folders);
    this.#umask = start.umask;
    for (const [path, stats] of start.files) {
      this.#files.set(path, new FollowedFile(join(copies, "start", relative(folder, path)), stats));
    }
    for (const { pid, path, fd, descriptor } of start.descriptors) {
      this.#find(path)?.descriptors.add({ thread: `${pid}`, process: `${pid}` }, fd, [descriptor]);
      this.#readable.set(fd, descriptor);
    }
    for (const { path, isWritable } of start.mappings) addMapping(this.#find(path), isWritable);
  }

  follow(call: TracedCall): void {
    const { name, args, result, beganAt, endedAt } = call;
    const cwd = args[0]!.startsWith("AT_FDCWD") ? readPath(args[0]) : null;
    if (cwd !== null) this.#noteCwd(call, cwd);

    if (result === null) {
      if (WRITES.includes(name)) this.#interrupted.push(call);
      return;
    }

    if (READS.includes(name)) {
      const moved = this.#readable.get(Number(args[0]));
      if (moved) moved.position += Number(result);
      return;
    }

    const file = this.#find(readPath(args[0]));
    const descriptors = this.#findDescriptors(call, args[0]);
    if (call.hasFailed) return file?.failSync(descriptors, call);

    const returned = Number.parseInt(result, 10);
    if (WRITES.includes(name)) {
      if (file === undefined) return;
      write(file, call, { descriptors, getData: () => readData(args).subarray(0, returned) });
      if (syncsItself(call, descriptors)) this.#syncName({ ...call, beganAt: endedAt });
      return;
    }

    const copy = COPIES.get(name);
    if (copy !== undefined) {
      const source = this.#findDescriptors(call, args[copy.source]).at(-1);
      if (source && args[copy.offset] === "NULL") source.position += returned;
      return distrust(this.#find(readPath(args[copy.target])));
    }

    switch (name) {
      case "io_submit":
        for (const arg of args) distrust(this.#find(readPath(arg)));
        return;
      case "fsync":
      case "fdatasync":
        file?.confirmSync(descriptors, endedAt);
        this.#syncName(call);
        return this.#sync(call, (one) => one === file);
      case "msync":
        // Without this flag, the call does nothing.
        if (!args[2]!.includes("MS_SYNC")) return;
        return this.#sync(call, (one) => one.isMapped);
      case "sync":
      case "syncfs":
        this.#names.syncAll(beganAt);
        return this.#sync(call, () => true);
      case "open":
      case "openat":
      case "openat2":
      case "creat":
        return this.#open(call, result);
      case "dup":
      case "dup2":
      case "dup3":
      case "fcntl":
        // strace shows a path after the result only if that is a new descriptor.
        if (readPath(result) === null) return;
        return file?.descriptors.add(this.#identify(call), returned, descriptors);
      case "lseek":
        if (descriptors.length > 0) descriptors.at(-1)!.position = returned;
        return;
      case "mmap":
        if (!args[3]!.includes("MAP_SHARED")) return;
        return addMapping(this.#find(readPath(args[4])), args[2]!.includes("PROT_WRITE"));
      case "ftruncate":
        return file?.resize(Number(args[1]), call);
      case "truncate":
        return this.#files.get(this.#listNames(call)[0]!)?.resize(Number(args[1]), call);
      case "fallocate":
        if (args[1] === "FALLOC_FL_KEEP_SIZE") return;
        if (args[1] !== "0") return distrust(file);
        return file?.resize(Math.max(file.size, Number(args[2]) + Number(args[3])), call);
      case "umask":
        this.#umask = Number.parseInt(args[0]!, 8);
        return;
      case "chmod":
      case "fchmod":
      case "fchmodat":
      case "fchmodat2":
        return this.#changeAttributes(call, { mode: readMode(args) });
      case "utimensat":
        return this.#changeAttributes(call, readNewTime(call));
      case "chdir":
        return this.#noteCwd(call, resolve(this.#findCwd(call), readData(args).toString()));
      case "fchdir":
        return this.#noteCwd(call, readPath(args[0]) ?? this.#findCwd(call));
      case "mkdir":
      case "mkdirat":
        return this.#addFolder(call);
      case "rmdir":
      case "unlink":
      case "unlinkat":
        return this.#remove(call);
      case "link":
      case "linkat":
        // A file with two names may be synced under either.
        return this.#distrustNames(call);
      case "rename":
      case "renameat":
      case "renameat2":
        if (this.#lastSyncAt > beganAt) this.#syncAll(this.#lastSyncAt);
        this.#lastRenameAt = endedAt;
        return args[4]?.includes("EXCHANGE") ? this.#distrustNames(call) : this.#rename(call);
    }
  }

  /** Takes the last calls of a run of strace. The program must be dead or stopped. */
  endCalls(unfinished: readonly TracedCall[]): void {
    for (const call of unfinished) this.follow(call);
    for (const call of this.#interrupted.splice(0)) this.#followInterrupted(call);
  }

  /**
   * Between two starts, kvtest may have written files. They count as synced, and so do those that could
   * not be followed.
   */
  adoptFiles(): void {
    this.#readable.clear();
    this.#cwds.clear();
    this.#callers.clear();
    for (const file of this.#files.values()) file.descriptors.clear();
    for (const path of listFolders(this.#folder)) this.#folders.set(path, fs.statSync(path));
    for (const path of listOwnFiles(this.#folder)) {
      const stats = fs.statSync(path);
      const file = this.#files.get(path);
      const isFollowed = file?.doubt === null && (file.hasChanged || this.#isAsCopied(path, stats));
      if (isFollowed || file?.doubt === MAPPED) continue;

      file?.remove();
      const copy = join(this.#copies, String(this.#created++));
      attempt(() => fs.copyFileSync(path, copy, fs.constants.COPYFILE_FICLONE), undefined);
      this.#files.set(path, new FollowedFile(copy, stats));
      this.#copied.set(path, stats);
      this.#names.keep(path);
    }
  }

  /** Drops what failed syncs were to save, and resolves with whether there was any. The program must be dead. */
  async dropFailed(): Promise<boolean> {
    const failed = new Map([...this.#files].filter(([, file]) => file.hasFailedWrites));
    let hasDropped = false;
    for (const path of failed.size === 0 ? [] : listOwnFiles(this.#folder)) {
      const file = failed.get(path);
      if (fs.statSync(path).nlink > 1) distrust(file);
      await file?.verify(path);
      if (file?.doubt !== null) continue;

      file.dropFailed(path);
      hasDropped = true;
    }
    return hasDropped;
  }

  /**
   * Drops what was written or renamed after its last sync: all, or with `draw` a part of it. The program
   * must be dead.
   */
  async dropUnsynced(draw?: () => number): Promise<DroppedWrites> {
    const paths = new Set(listOwnFiles(this.#folder));
    for (const path of this.#files.keys()) if (!paths.has(path)) this.#names.keep(path);

    const changed: string[] = [];
    const lost: string[] = [];
    const unknown: { file: string; why: string }[] = [];
    for (const path of paths) {
      const name = relative(this.#folder, path);
      const stats = fs.statSync(path);
      const file = this.#files.get(path) ?? this.#create(path, UNSEEN);
      // Writes through a mapping need not change the time of a file.
      if (this.#isAsCopied(path, stats) && !file.hasChanged && file.doubt !== MAPPED) continue;

      // A file with a second name may be one of the user.
      if (stats.nlink > 1) distrust(file);
      await file.verify(path);
      if (file.doubt !== null) {
        unknown.push({ file: name, why: file.doubt });
        this.#names.keep(path);
        continue;
      }

      if (file.hasChanged) changed.push(name);
      if (file.hasUnsynced || file.hasFailedWrites) {
        file.dropUnsynced(path, draw);
        lost.push(name);
      }
    }

    const { count, neverSynced } = this.#names;
    const kept = draw === undefined ? 0 : Math.floor(draw() * (count + 1));
    this.#names.undo(kept);
    return { changed, lost, unknown, names: count - kept, hasUnsyncedFolder: neverSynced.size > 0 };
  }

  #isAsCopied(path: string, { size, mtimeMs }: fs.Stats): boolean {
    const before = this.#copied.get(path);
    return before?.size === size && before.mtimeMs === mtimeMs;
  }

  #noteCwd({ thread }: TracedCall, cwd: string): void {
    this.#cwds.set(thread, cwd);
    this.#cwd = cwd;
  }

  #findCwd({ thread }: TracedCall): string {
    return this.#cwds.get(thread) ?? this.#cwd;
  }

  #identify({ thread }: TracedCall): Caller {
    const caller = this.#callers.get(thread) ?? {
      thread,
      process: thread === "" ? null : readStatus(thread, "Tgid"),
    };
    this.#callers.set(thread, caller);
    return caller;
  }

  /** The descriptors that an argument of the call may stand for. */
  #findDescriptors(call: TracedCall, arg = ""): readonly Descriptor[] {
    const file = this.#find(readPath(arg));
    return file?.descriptors.find(this.#identify(call), Number.parseInt(arg, 10)) ?? [];
  }

  #describeNew({ args, timeMs }: TracedCall): Attributes {
    return { mode: readMode(args) & ~this.#umask, mtimeMs: timeMs };
  }

  #addFolder(call: TracedCall): void {
    const [path = ""] = this.#listNames(call);
    this.#folders.set(path, this.#describeNew(call));
    this.#names.add({ to: path, endedAt: call.endedAt });
  }

  #changeAttributes(call: TracedCall, changes: Partial<Attributes>): void {
    const [path = this.#locate(readPath(call.args[0]) ?? "/")] = this.#listNames(call);
    const file = this.#files.get(path);
    const folder = this.#folders.get(path);
    if (file !== undefined) Object.assign(file, changes);
    else if (folder) {
      this.#folders.set(path, { mode: folder.mode, mtimeMs: folder.mtimeMs, ...changes });
    }
  }

  #syncName({ args, beganAt }: TracedCall): void {
    const shown = readPath(args[0]);
    if (!shown?.startsWith(this.#folder)) return;

    const path = this.#locate(shown);
    this.#names.sync(path, { beganAt, isFile: this.#files.has(path) });
  }

  #remove(call: TracedCall): void {
    const [path = ""] = this.#listNames(call);
    const isFolder = call.name === "rmdir" || call.args.includes("AT_REMOVEDIR");
    const removed = isFolder ? this.#folders.get(path) : this.#files.get(path);
    this.#files.delete(path);
    this.#folders.delete(path);
    if (removed === undefined) return;

    this.#names.add({ from: path, removed, endedAt: call.endedAt });
    if (removed instanceof FollowedFile && removed.doubt !== null) this.#names.keep(path);
  }

  /** Any part of such a write may have happened, so the file itself is asked. */
  #followInterrupted(call: TracedCall): void {
    const path = readPath(call.args[0]);
    const file = this.#find(path);
    if (path === null || file === undefined) return;

    const { length } = readData(call.args);
    const readBack = (position: number): Buffer =>
      useFile(locateFromRoot(this.#folder, path), fs.constants.O_RDONLY, (fd) =>
        readAt(fd, position, length),
      );
    write(file, call, {
      descriptors: this.#findDescriptors(call, call.args[0]),
      getData: (position) => attempt(() => readBack(position), Buffer.alloc(0)),
    });
  }

  #open(call: TracedCall, result: string): void {
    const { name, args, beganAt, endedAt } = call;
    const fd = Number.parseInt(result, 10);
    const shown = readPath(result);
    this.#readable.delete(fd);
    if (shown === null || !shown.startsWith(`${this.#folder}/`)) return;

    const flags = name === "creat" ? "O_CREAT|O_TRUNC" : args.join();
    const path = this.#locate(shown);
    if (!this.#files.has(path) && flags.includes("O_CREAT")) {
      Object.assign(this.#create(path), this.#describeNew(call));
      this.#names.add({ to: path, endedAt });
    }

    const file = this.#files.get(path);
    // O_DIRECT alone saves neither the size of a file nor the cache of a disk (open(2)).
    const syncs = /\bO_D?SYNC\b/.test(flags);
    const descriptor = {
      position: 0,
      appends: flags.includes("O_APPEND"),
      syncs,
      checkedAt: beganAt,
    };
    if (flags.includes("O_TRUNC")) file?.resize(0, call);
    file?.descriptors.add(this.#identify(call), fd, [descriptor]);
    if (flags.includes("O_RDWR")) this.#readable.set(fd, descriptor);
  }

  #sync({ beganAt, endedAt }: TracedCall, isSynced: (file: FollowedFile) => boolean): void {
    this.#lastSyncAt = endedAt;
    if (this.#lastRenameAt > beganAt) return this.#syncAll(beganAt);
    for (const file of this.#files.values()) if (isSynced(file)) file.sync(beganAt);
  }

  /** While a sync and a rename overlap, the path that strace shows may belong to another file. */
  #syncAll(beganAt: number): void {
    for (const file of this.#files.values()) file.sync(beganAt);
    this.#names.syncAll(beganAt);
  }

  /** Renames a file, or a folder with all files in it. */
  #rename(call: TracedCall): void {
    const [from = "", to = ""] = this.#listNames(call);
    if (from === to) return;

    const isMoved = ([path]: readonly [string, unknown]): boolean =>
      `${path}/`.startsWith(`${from}/`);
    const moved = [...this.#files].filter(isMoved);
    const removed = this.#files.get(to);
    this.#names.add({ from, to, removed, endedAt: call.endedAt });
    if (moved.length === 0 || (removed !== undefined && removed.doubt !== null)) {
      this.#names.keep(to);
    }

    if (moved.length === 0) this.#create(to, UNSEEN);
    for (const [path, file] of moved) {
      this.#files.delete(path);
      this.#files.set(to + path.slice(from.length), file);
    }
    for (const [path, folder] of [...this.#folders].filter(isMoved)) {
      this.#folders.delete(path);
      this.#folders.set(to + path.slice(from.length), folder);
    }
  }

  #distrustNames(call: TracedCall): void {
    for (const path of this.#listNames(call)) {
      distrust(this.#files.get(path) ?? this.#create(path));
      this.#names.keep(path);
    }
  }

  /** The files that a call names. Each name is relative to the descriptor before it, if it has one. */
  #listNames(call: TracedCall): readonly string[] {
    const { args } = call;
    return args.flatMap((arg, i) => {
      if (!arg.startsWith('"')) return [];
      const base = readPath(args[i - 1]) ?? this.#findCwd(call);
      return locateFromRoot(this.#folder, resolve(base, readData([arg]).toString()));
    });
  }

  #create(path: string, doubt: string | null = null): FollowedFile {
    const file = new FollowedFile(join(this.#copies, String(this.#created++)), EMPTY);
    file.doubt ??= doubt;
    this.#files.set(path, file);
    return file;
  }

  /** Finds a file by the path that the kernel shows for it. */
  #find(path: string | null): FollowedFile | undefined {
    if (!path?.startsWith(this.#folder)) return undefined;
    return this.#files.get(this.#locate(path));
  }

  #locate(shown: string): string {
    const path = this.#located.get(shown) ?? locateFromRoot(this.#folder, shown);
    this.#located.set(shown, path);
    return path;
  }
}

interface WriteOptions {
  /** Those that the call may have used. */
  readonly descriptors: readonly Descriptor[];
  /** Returns what was written at the position. */
  readonly getData: (position: number) => Buffer;
}

function write(file: FollowedFile, call: TracedCall, { descriptors, getData }: WriteOptions): void {
  const { name, args, result, endedAt } = call;
  const descriptor = descriptors.at(-1);
  if (descriptor === undefined) return distrust(file);

  // The offset -1 stands for the position of the descriptor.
  const [given = "-1", flags = ""] = name.startsWith("p")
    ? args.slice(name === "pwritev2" ? -2 : -1)
    : [];
  const offset = Number.parseInt(given, 10);
  const start = offset === -1 ? descriptor.position : offset;
  const position = descriptor.appends || flags.includes("RWF_APPEND") ? file.size : start;

  const data = getData(position);
  file.write(position, data, call);
  if (offset === -1) descriptor.position = position + data.length;
  if (result === null || !syncsItself(call, descriptors)) return;

  file.confirmSync(descriptors, endedAt);
  file.syncWrite({ position, length: data.length });
}

const syncsItself = ({ name, args }: TracedCall, descriptors: readonly Descriptor[]): boolean =>
  descriptors.some(({ syncs }) => syncs) ||
  (name === "pwritev2" && /RWF_D?SYNC/.test(args.at(-1)!));

/** The first argument that is a number in octal, such as `0644` or `mode=0644`. */
const readMode = (args: readonly string[]): number =>
  Number.parseInt(/(?:,|mode=)(0[0-7]{2,})\b/.exec(args.join())?.[1] ?? "0", 8);

/** The second time of `utimensat` is that of the modification. Without times, it is the present. */
function readNewTime({ args, timeMs }: TracedCall): Partial<Attributes> {
  const [, time] = args.join().matchAll(/UTIME_\w+|tv_sec=(-?\d+),tv_nsec=(\d+)/g);
  if (time?.[0] === "UTIME_OMIT") return {};
  return {
    mtimeMs: time?.[1] === undefined ? timeMs : 1000 * Number(time[1]) + Number(time[2]) / 1e6,
  };
}

function addMapping(file: FollowedFile | undefined, isWritable: boolean): void {
  if (file === undefined) return;
  file.isMapped = true;
  if (isWritable) file.doubt = MAPPED;
}

function distrust(file: FollowedFile | undefined): void {
  if (file !== undefined) file.doubt ??= UNSEEN;
}
