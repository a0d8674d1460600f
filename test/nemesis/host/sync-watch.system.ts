/** Power failures and failed syncs, for a real program under strace. */

import { once } from "node:events";
import { readFileSync, realpathSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { execa } from "execa";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { SyncFault } from "../../../nemesis/host/call-tracer.js";
import { listOwnFiles } from "../../../nemesis/host/files.js";
import { createProcessTarget } from "../../../nemesis/host/process-group.js";
import { hasEnded, readProcesses } from "../../../nemesis/host/processes.js";
import { SyncWatch } from "../../../nemesis/host/sync-watch.js";
import { freshDir } from "../../cli/kvtest.js";
import { chooseSeed, rounds } from "../../support/rounds.js";

/** A piece of Python, and the fault that the syncs have while it runs. */
type Piece = string | { readonly fault: SyncFault; readonly code: string };

interface Ending {
  readonly beforeKill?: () => Promise<void>;
  /** Whether the program only restarts. Default: the power fails. */
  readonly keepsPower?: boolean;
}

/**
 * Runs pieces of Python in a folder whose file "log" has the text "old". The watch begins after the
 * first, and the power fails after the last.
 */
async function cutPowerAfter(
  before: string,
  during: Piece | readonly Piece[],
  { beforeKill, keepsPower = false }: Ending = {},
) {
  const cwd = realpathSync(freshDir());
  writeFileSync(join(cwd, "log"), "old");
  const pieces = [during]
    .flat()
    .map((piece) => (typeof piece === "string" ? { fault: null, code: piece } : piece));
  const script = [before, ...pieces.map(({ code }) => code)].flatMap((code) => [
    code,
    'input(".")',
  ]);
  const source = ["import contextlib, ctypes, mmap, os, threading", ...script].join("\n");
  const program = execa("python3", ["-u", "-c", source], { cwd, reject: false });
  const awaitPrompt = async () => {
    const ended = program.then(({ stderr }) => stderr);
    expect(await Promise.race([once(program.stdout, "data"), ended])).toBeInstanceOf(Array);
  };

  await awaitPrompt();
  const { processes, pause, resume } = createProcessTarget("n1", async () =>
    (await readProcesses([program.pid!])).filter((one) => !hasEnded(one)),
  );
  const whileStopped = (work: () => Promise<void>) => pause().then(work).then(resume);
  const watch = new SyncWatch(cwd, { processes, whileStopped, keyPrefix: "key" });
  try {
    for (const { fault } of pieces) {
      await watch.follow(fault);
      program.stdin.write("\n");
      await awaitPrompt();
    }
    await beforeKill?.();
    program.kill("SIGKILL");
    await program;

    if (keepsPower) await watch.dropFailed();
    const result = keepsPower ? null : await watch.cutPower();
    const files = listOwnFiles(cwd).map(
      (path) => [relative(cwd, path), readFileSync(path, "latin1")] as const,
    );
    return { ...result, files: Object.fromEntries(files) };
  } finally {
    program.kill("SIGKILL");
    await watch.stop("the test is over");
  }
}

const OPEN = 'f = os.open("log", os.O_RDWR)';
const OPEN_SYNCING = 'f = os.open("log", os.O_RDWR | os.O_DSYNC)';
const WRITE = 'os.write(f, b"new")';
const CREATE = 'f = os.open("next", os.O_RDWR | os.O_CREAT)';
const RENAME = 'os.rename("next", "log")';
const SYNC_FOLDER = 'os.fsync(os.open(".", 0))';

test.each([
  ["a plain write", "old", OPEN, WRITE],
  ["a rename", "old", "", `${CREATE}; ${WRITE}; ${RENAME}`],
  ["a sync and a rename", "new", "", `${CREATE}; ${WRITE}; os.fsync(f); ${RENAME}; ${SYNC_FOLDER}`],
  ["a rename of data that is not synced", "", "", `${CREATE}; ${WRITE}; ${RENAME}; ${SYNC_FOLDER}`],
  ["a removal", "old", "", 'os.unlink("log")'],
  [
    "a rename of its folder",
    "old",
    "",
    'os.mkdir("a"); os.rename("log", "a/log"); os.rename("a", "b")',
  ],
  ["fsync", "new", OPEN, `${WRITE}; os.fsync(f)`],
  ["fsync and another write", "new", OPEN, `${WRITE}; os.fsync(f); ${WRITE}`],
  ["a sync of the folder", "old", OPEN, `${WRITE}; os.fsync(os.open(".", 0))`],
  ["a sync in a child", "new", OPEN, `${WRITE}; os.system("sync log")`],
  [
    "a sync in a thread",
    "new",
    OPEN,
    `${WRITE}; t = threading.Thread(target=os.fsync, args=[f]); t.start(); t.join(); ${WRITE}`,
  ],
  ["a write to a duplicate", "new", OPEN, `${WRITE}; os.fsync(f); os.write(os.dup(f), b"er")`],
  ["a read and a write", "old", `${OPEN}; os.read(f, 2)`, WRITE],
  ["a read, a write and a sync", "oldnew", "", `${OPEN}; os.read(f, 9); ${WRITE}; os.fsync(f)`],
  [
    "msync of a mapping for reading",
    "new",
    `${OPEN}; libc = ctypes.CDLL(None); libc.mmap.restype = ctypes.c_void_p; m = libc.mmap(None, 3, 1, 1, f, 0)`,
    `${WRITE}; libc.msync(ctypes.c_void_p(m), 3, 4); ${WRITE}`,
  ],
  ["O_DSYNC from before", "new", OPEN_SYNCING, WRITE],
  ["O_DSYNC", "new", "", `${OPEN_SYNCING}; ${WRITE}`],
  ["RWF_DSYNC", "new", OPEN, 'os.pwritev(f, [b"new"], 0, os.RWF_DSYNC)'],
])("after %s, a power failure leaves the data %j", async (_, expected, before, during) => {
  const { files, isIdle, untested } = await cutPowerAfter(before, during);
  expect({ files, isIdle, untested }).toEqual({
    files: { log: expected },
    isIdle: false,
    untested: [],
  });
});

test("a rename is lost if its folder is not synced, even though its file was", async () => {
  const { files } = await cutPowerAfter("", `${CREATE}; ${WRITE}; os.fsync(f); ${RENAME}`);
  expect(files).toEqual({ log: "old", next: "new" });
});

test("a synced file keeps its name, and the result says that its folder was not synced", async () => {
  const during = `os.mkdir("a"); os.chdir("a"); ${CREATE}; ${WRITE}; os.fsync(f)`;
  expect(await cutPowerAfter("", during)).toMatchObject({
    files: { log: "old", "a/next": "new" },
    untested: [{ what: "the loss of a synced file whose folder is not synced" }],
  });
});

const APPEND = 'f = os.open("log", os.O_RDWR); os.lseek(f, 3, 0)';
const FAILS: Piece = {
  fault: { failure: { kind: "errors", on: "fsync" }, onHit: () => undefined },
  code: `${WRITE}\nwith contextlib.suppress(OSError): os.fsync(f); os._exit(1)`,
};

test.each([
  ["nothing", "old", ""],
  ["a second sync", "old\0\0\0", "os.fsync(f)"],
  ["a further write and its sync", "old\0\0\0er", 'os.write(f, b"er"); os.fsync(f)'],
  ["the same write again", "oldnew", 'os.pwrite(f, b"new", 3); os.fsync(f)'],
  ["a part of that write again", "old\0e\0", 'os.pwrite(f, b"e", 4); os.fsync(f)'],
  ["a cut and another write", "older", 'os.ftruncate(f, 3); os.pwrite(f, b"er", 3); os.fsync(f)'],
])("if %s follows a failed sync, a restart and a power failure leave %j", async (_, log, after) => {
  for (const keepsPower of [true, false]) {
    const { files } = await cutPowerAfter(APPEND, [FAILS, after], { keepsPower });
    expect(files).toEqual({ log });
  }
});

test("a restart keeps what no sync has failed for", async () => {
  const { files } = await cutPowerAfter(APPEND, WRITE, { keepsPower: true });
  expect(files).toEqual({ log: "oldnew" });
});

const HANGS: SyncFault = {
  failure: { kind: "slow", on: "fsync", delayMs: 3_600_000 },
  onHit: () => undefined,
};

test("a write stays unsynced while faults of the syncs come and go", async () => {
  const { files } = await cutPowerAfter(APPEND, [WRITE, { fault: HANGS, code: "" }, ""]);
  expect(files).toEqual({ log: "old" });
});

test("a sync that the end of a fault releases counts", async () => {
  const begin = `${WRITE}; t = threading.Thread(target=os.fsync, args=[f]); t.start()`;
  const { files } = await cutPowerAfter(APPEND, [
    { fault: HANGS, code: begin },
    `t.join(); ${WRITE}`,
  ]);
  expect(files).toEqual({ log: "oldnew" });
});

const MAP = `${OPEN}; m = mmap.mmap(f, 3)`;
/** Submits IORING_OP_FSYNC for `f`. The offsets are those of `struct io_uring_params`. */
const SYNC_THROUGH_RING = `
libc = ctypes.CDLL(None); params = (ctypes.c_uint32 * 30)(); ring = libc.syscall(425, 1, params)
queue = mmap.mmap(ring, params[16] + 4); entry = mmap.mmap(ring, 64, offset=0x10000000)
entry[0] = 3; entry[4] = f; queue[params[11]] = 1
assert libc.syscall(426, ring, 1, 1, 1, None, 0) == 1`;
const hasRings =
  (
    await execa("python3", ["-c", `import ctypes, mmap; f = 0${SYNC_THROUGH_RING}`], {
      reject: false,
    })
  ).exitCode === 0;

test.each([
  ["a mapping from before", "mmap", MAP, 'm.write(b"new"); m.flush()'],
  ["a new mapping", "mmap", "", `${MAP}; m.write(b"new")`],
  [
    "a position that strace does not show",
    "unseen changes",
    OPEN,
    'os.write(f, b"n"); os.pwrite(f, b"e", 1); os.read(os.dup(f), 1); os.write(f, b"w")',
  ],
  [
    "a second name",
    "unseen changes",
    OPEN,
    `${WRITE}; os.link("log", "next"); os.system("sync next"); os.unlink("next")`,
  ],
])(
  "a file that is written through %s stays, and the result says so",
  async (_, why, before, during) => {
    const { files, isIdle, untested } = await cutPowerAfter(before, during);
    expect({ files, isIdle }).toEqual({ files: { log: "new" }, isIdle: true });
    expect(untested).toMatchObject([{ what: `power failures for log (${why})` }]);
  },
);

const writeFile = (text: string): string => `open("other", "wb", 0).write(b"${text}")`;

test.each([
  ["has the keys", "key", "key", true, true],
  ["may have them in another form", "new", "log", true, undefined],
  ["only shares memory", "new", "key", false, undefined],
])("a power failure knows if a mapped file %s", async (_, mapped, other, hasKeptData, prevents) => {
  const cut = await cutPowerAfter(`${MAP}; ${writeFile(other)}`, `m.write(b"${mapped}")`);
  expect([cut.hasKeptData, cut.untested?.[0]?.preventsPass]).toEqual([hasKeptData, prevents]);
});

// Containers often forbid io_uring.
test.runIf(hasRings)(
  "what may be synced through io_uring stays, and the result says so",
  async () => {
    const { files, isUnfollowed, description } = await cutPowerAfter(
      OPEN,
      WRITE + SYNC_THROUGH_RING,
    );
    expect({ files, isUnfollowed }).toEqual({ files: { log: "new" }, isUnfollowed: true });
    expect(description).toContain("io_uring");
  },
);

test("a program that writes all the time is followed too", async () => {
  // A sync promises only the writes that have returned. The size of the file may show one more.
  const keepWriting = `
written = 3
def write():
  global written
  while True: written += os.write(f, b"x")
${OPEN}; os.lseek(f, 3, 0); threading.Thread(target=write).start()`;
  const syncAndGoOn = `
synced = written; os.fsync(f); atMost = os.path.getsize("log")
with open("sizes", "w") as sizes: sizes.write(f"{synced} {atMost}"); sizes.flush(); os.fsync(sizes)
${SYNC_FOLDER}
while os.path.getsize("log") <= atMost + 1: pass`;

  const { files, untested } = await cutPowerAfter(keepWriting, syncAndGoOn);
  const [synced, atMost] = files["sizes"]!.split(" ").map(Number);
  expect(untested).toEqual([]);
  expect(files["log"]!.length).toBeGreaterThanOrEqual(synced!);
  expect(files["log"]!.length).toBeLessThanOrEqual(atMost!);
});

test("a slow sync counts once it has returned, and not while it is held", async () => {
  let held = 0;
  const fault: SyncFault = {
    failure: { kind: "slow", on: "fsync", delayMs: 1000 },
    onHit: (count) => (held += count),
  };
  const during = `${WRITE}; os.fsync(f); os.write(f, b"er"); threading.Thread(target=os.fsync, args=[f]).start()`;

  const { files, untested } = await cutPowerAfter(
    OPEN,
    { fault, code: during },
    {
      beforeKill: () => expect.poll(() => held, { interval: 1, timeout: 60_000 }).toBe(2),
    },
  );
  expect({ files, untested }).toEqual({ files: { log: "new" }, untested: [] });
});

test("a power failure of a program that has written nothing is idle", async () => {
  expect(await cutPowerAfter(OPEN, "os.fsync(f)")).toMatchObject({ isIdle: true, untested: [] });
});

/** A file of the plain model. */
interface ModelFile {
  now: string;
  synced: string;
}

/** The files by their names, now and at the last sync of the folder. */
interface Model {
  readonly files: Map<string, ModelFile>;
  synced: ReadonlyMap<string, ModelFile>;
}

const NAME = fc.constantFrom("log", "a", "b");
const LENGTH = fc.constantFrom(0, 1, 7, 4096, 5000, 70_000, 2 ** 20);
const STEP = fc.record({
  kind: fc.constantFrom(
    "append",
    "append",
    "seek",
    "pwrite",
    "writev",
    "rewrite",
    "truncate",
    "allocate",
    "sync",
    "sync",
    "sync",
    "rename",
    "remove",
  ),
  name: NAME,
  other: NAME,
  at: LENGTH,
  length: LENGTH.filter((length) => length > 0),
});
type Step = typeof STEP extends fc.Arbitrary<infer Value> ? Value : never;

/** Performs a step in the model, and returns the Python that performs it on real files. */
function perform(model: Model, step: Step, letter: string): string {
  const { files } = model;
  const { kind, name, other, at, length } = step;
  const file = files.get(name) ?? { now: "", synced: "" };
  files.set(name, file);

  const open = (flags = "0") => `f = os.open("${name}", os.O_RDWR | os.O_CREAT | ${flags})`;
  const text = letter.repeat(length);
  const data = `b"${letter}" * ${length}`;
  const overwritten = file.now.slice(0, at).padEnd(at, "\0") + text + file.now.slice(at + length);
  switch (kind) {
    case "append":
      file.now += text;
      return `${open("os.O_APPEND")}; os.write(f, ${data})`;
    case "seek":
      file.now = overwritten;
      return `${open()}; os.lseek(f, ${at}, 0); os.write(f, ${data})`;
    case "pwrite":
      file.now = overwritten;
      return `${open()}; os.pwrite(f, ${data}, ${at})`;
    case "writev":
      file.now = `<${text}>${file.now.slice(length + 2)}`;
      return `${open()}; os.writev(f, [b"<", ${data}]); os.write(f, b">")`;
    case "rewrite":
      file.now = text;
      return `${open("os.O_TRUNC")}; os.write(f, ${data})`;
    case "truncate":
      file.now = file.now.slice(0, at).padEnd(at, "\0");
      return `${open()}; os.ftruncate(f, ${at})`;
    case "allocate":
      file.now = file.now.padEnd(length, "\0");
      return `${open()}; os.posix_fallocate(f, 0, ${length})`;
    case "sync":
      file.synced = file.now;
      model.synced = new Map(files);
      return `${open()}; os.fdatasync(f); ${SYNC_FOLDER}`;
    case "rename": {
      files.delete(name);
      files.set(other, file);
      return `${open()}; os.rename("${name}", "${other}")`;
    }
    case "remove":
      files.delete(name);
  }
  // A write to the removed file must not be taken for one to another file of that name.
  return `${open()}; os.unlink("${name}"); os.write(f, ${data})`;
}

/** Such as "a×4096 b×7", so that a difference between two megabytes can be read. */
function abbreviate(text: string): string {
  const runs: string[] = [];
  for (let from = 0, to = 1; from < text.length; to++) {
    if (text[to] === text[from]) continue;
    runs.push(`${text[from]!.replace("\0", "0")}×${to - from}`);
    from = to;
  }
  return runs.join(" ");
}

test("after any writes, syncs and renames, the folder and each file have what they had at their last sync", async () => {
  const covered = { losses: 0, syncedMegabytes: 0 };
  const property = fc.asyncProperty(
    fc.array(STEP, { maxLength: 26, size: "max" }),
    async (steps) => {
      const first = new Map([["log", { now: "old", synced: "old" }]]);
      const model: Model = { files: new Map(first), synced: first };
      const lines = steps.map((step, i) => perform(model, step, String.fromCharCode(65 + i)));
      const { files, untested } = await cutPowerAfter("", lines.join("\n"));

      const expected = [...model.synced].map(([name, file]) => [name, abbreviate(file.synced)]);
      const found = Object.entries(files).map(([name, text]) => [name, abbreviate(text)]);
      expect(Object.fromEntries(found), lines.join("\n")).toEqual(Object.fromEntries(expected));
      expect(untested).toEqual([]);

      const losing = [...model.synced.values()].filter(({ now, synced }) => now !== synced);
      covered.losses += losing.length;
      covered.syncedMegabytes += losing.filter(({ synced }) => synced.length >= 2 ** 20).length;
    },
  );

  const step = (kind: Step["kind"], name: Step["name"], at: Step["at"] = 0): Step => ({
    kind,
    name,
    other: "log",
    at,
    length: 7,
  });
  const examples: [Step[]][] = [
    // A file replaces the log, with and without a sync before.
    [[step("append", "a"), step("sync", "a"), step("rename", "a")]],
    [[step("append", "a"), step("rename", "a")]],
    // What was synced is cut off, and a write leaves a hole.
    [[step("truncate", "log"), step("pwrite", "log", 4096)]],
    // A new file has the name of one that was removed.
    [[step("remove", "log"), step("append", "log")]],
  ];
  await fc.assert(property, {
    examples,
    numRuns: examples.length + rounds(25),
    seed: chooseSeed("power failures"),
  });
  expect(covered.losses).toBeGreaterThan(0);
  expect(covered.syncedMegabytes).toBeGreaterThan(0);
});
