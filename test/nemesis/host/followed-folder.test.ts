/** What a power failure leaves after some calls. The test makes the changes, and plays strace. */

import * as fs from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { FollowedFolder } from "../../../nemesis/host/followed-folder.js";
import { CallReader } from "../../../nemesis/host/traced-calls.js";
import { freshDir } from "../../cli/kvtest.js";

const escapeAll = (text: string): string =>
  Buffer.from(text).toString("hex").replaceAll(/../g, "\\x$&");

/** A folder whose file "log" has the text "old", the mode 640 and the time 1000 s. Calls are at 2000 s. */
function followFolder() {
  const folder = fs.realpathSync(freshDir());
  const copies = fs.realpathSync(freshDir());
  const path = join(folder, "log");
  fs.writeFileSync(path, "old");
  fs.chmodSync(path, 0o640);
  fs.utimesSync(path, 1000, 1000);
  fs.cpSync(folder, join(copies, "start"), { recursive: true });

  const followed = new FollowedFolder(folder, copies, {
    files: new Map([[path, fs.statSync(path)]]),
    folders: new Map(),
    descriptors: [],
    mappings: [],
    cwd: folder,
    umask: 0o022,
  });
  const reader = new CallReader();
  /** In the line, `<name>` is the path of a descriptor, and `"text"` is data. */
  const trace = (line: string): void => {
    const printed = line
      .replaceAll(/<(\w+)>/g, (_, name: string) => `<${escapeAll(join(folder, name))}>`)
      .replaceAll(/"(\w+)"/g, (_, text: string) => `"${escapeAll(text)}"`);
    for (const call of reader.read(`2000.000000 ${printed}\n`)) followed.follow(call);
  };
  return {
    folder,
    trace,
    open: (fd: number, flags = "") => trace(`open("log", O_RDWR${flags}) = ${fd}<log>`),
    write: (fd: number, text: string, position: number): void => {
      const real = fs.openSync(path, "r+");
      fs.writeSync(real, text, position);
      fs.closeSync(real);
      trace(`pwrite64(${fd}<log>, "${text}", ${text.length}, ${position}) = ${text.length}`);
    },
    /** Resolves with the text of the log, in which a dot stands for any number of zeros. */
    cutPower: async (): Promise<string> => {
      await followed.dropUnsynced();
      return fs.readFileSync(path, "latin1").replaceAll(/\0+/g, ".");
    },
    describe: (name: string): string => {
      const { mode, mtimeMs } = fs.statSync(join(folder, name));
      return `${(mode & 0o777).toString(8)} at ${mtimeMs / 1000} s`;
    },
  };
}

const RANGE_FLAGS = "SYNC_FILE_RANGE_WAIT_BEFORE|SYNC_FILE_RANGE_WRITE|SYNC_FILE_RANGE_WAIT_AFTER";
const MAP = "mmap(NULL, 3, PROT_READ, MAP_SHARED, 3<log>, 0) = 0x7000";

test.each([
  ["fsync", "new", "", ["fsync(3<log>) = 0"]],
  ["O_DSYNC", "new", "|O_DSYNC", []],
  ["O_DIRECT", "old", "|O_DIRECT", []],
  ["O_DIRECT and O_SYNC", "new", "|O_SYNC|O_DIRECT", []],
  ["sync_file_range", "old", "", [`sync_file_range(3<log>, 0, 0, ${RANGE_FLAGS}) = 0`]],
  ["MS_SYNC", "new", "", [MAP, "msync(0x7000, 3, MS_SYNC) = 0"]],
  ["MS_ASYNC", "old", "", [MAP, "msync(0x7000, 3, MS_ASYNC) = 0"]],
  ["a copy by sendfile", "old", "", ["sendfile(4<copy>, 3<log>, NULL, 3) = 3"]],
  ["a copy by splice", "old", "", ["splice(3<log>, [0], 4<copy>, NULL, 3, 0) = 3"]],
])("a write with %s leaves %j", async (_, expected, flags, calls) => {
  const { open, write, trace, cutPower } = followFolder();
  open(3, flags);
  write(3, "new", 0);
  calls.forEach(trace);
  expect(await cutPower()).toBe(expected);
});

test.each([
  ["the same page", 3, 100, "oldplain.sync"],
  ["an earlier page", 3, 5000, "old.sync"],
  ["a later page", 5000, 3, "oldsync."],
])("O_DSYNC saves only its own page, after a plain write to %s", async (_, plain, sync, left) => {
  const { open, write, cutPower } = followFolder();
  open(3);
  open(4, "|O_DSYNC");
  write(3, "plain", plain);
  write(4, "sync", sync);
  expect(await cutPower()).toBe(left);
});

test("a number that is opened again has only its new flags", async () => {
  const { open, write, cutPower } = followFolder();
  open(3, "|O_DSYNC");
  open(3);
  write(3, "new", 0);
  expect(await cutPower()).toBe("old");
});

const FAILS = "= -1 EIO (Input/output error) (INJECTED)";

test.each([
  ["the same descriptor", "old", ["fsync(3<log>) = 0"]],
  ["a duplicate", "old", ["dup(3<log>) = 5<log>", "fsync(5<log>) = 0"]],
  ["a new descriptor", "old", ['open("log", O_RDWR) = 5<log>', "fsync(5<log>) = 0"]],
  ["one that has had the error too", "old", [`fsync(4<log>) ${FAILS}`, "fsync(4<log>) = 0"]],
  ["one that Linux would have given the error", "new", ["fsync(4<log>) = 0"]],
])("after a failed sync, a sync through %s leaves %j", async (_, expected, calls) => {
  const { open, write, trace, cutPower } = followFolder();
  open(3);
  open(4);
  write(3, "new", 0);
  [`fsync(3<log>) ${FAILS}`, ...calls].forEach(trace);
  expect(await cutPower()).toBe(expected);
});

const SET_TIME = "[UTIME_OMIT, {tv_sec=1500, tv_nsec=0} /* 1970-01-01T00:25:00+0000 */]";

test.each([
  ["nothing", "640 at 1000 s", []],
  ["a change of its mode", "400 at 1000 s", ["fchmod(3<log>, 0400) = 0"]],
  ["a change of its time", "640 at 1500 s", [`utimensat(3<log>, NULL, ${SET_TIME}, 0) = 0`]],
])("a file that was removed after %s comes back with %s", async (_, expected, calls) => {
  const { folder, trace, cutPower, describe } = followFolder();
  fs.rmSync(join(folder, "log"));
  [...calls, 'unlink("log") = 0'].forEach(trace);
  expect([await cutPower(), describe("log")]).toEqual(["old", expected]);
});

test("what the program has created comes back with the mode and the time of that", async () => {
  const { trace, cutPower, describe } = followFolder();
  trace('mkdir("old", 0777) = 0');
  trace('open("next", O_WRONLY|O_CREAT, 0766) = 3<next>');
  ["sync() = 0", 'rmdir("old") = 0', 'unlink("next") = 0'].forEach(trace);
  await cutPower();
  expect(["old", "next"].map(describe)).toEqual(["755 at 2000 s", "744 at 2000 s"]);
});

test("a file whose write is lost has its earlier time", async () => {
  const { open, write, cutPower, describe } = followFolder();
  open(3);
  write(3, "new", 0);
  expect([await cutPower(), describe("log")]).toEqual(["old", "640 at 1000 s"]);
});
