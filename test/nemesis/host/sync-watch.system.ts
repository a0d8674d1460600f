/** Power failures without root, for a real program under strace. */

import { once } from "node:events";
import { readdirSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { readProcessId } from "../../../nemesis/host/processes.js";
import { type SlowSyncs, watchSyncs } from "../../../nemesis/host/sync-watch.js";
import { freshDir } from "../../cli/kvtest.js";
import { chooseSeed, rounds } from "../../support/rounds.js";

/**
 * Runs two pieces of Python in a folder whose file "log" has the text "old". The watch begins between
 * them, and the power fails after the second.
 */
async function cutPowerAfter(
  before: string,
  during: string,
  { slow, beforeKill }: { slow?: SlowSyncs; beforeKill?: () => Promise<void> } = {},
) {
  const cwd = realpathSync(freshDir());
  writeFileSync(join(cwd, "log"), "old");
  const script = ["import ctypes, mmap, os, threading", before, 'input(".")', during, 'input(".")'];
  const program = execa("python3", ["-u", "-c", script.join("\n")], { cwd, reject: false });
  const awaitPrompt = async () => {
    const ended = program.then(({ stderr }) => stderr);
    expect(await Promise.race([once(program.stdout, "data"), ended])).toBeInstanceOf(Array);
  };

  await awaitPrompt();
  const id = await readProcessId(program.pid!);
  const watch = await watchSyncs(cwd, async () => [id!], slow);
  try {
    program.stdin.write("\n");
    await awaitPrompt();
    await beforeKill?.();
    program.kill("SIGKILL");
    await program;

    const result = await watch.cutPower();
    const files = readdirSync(cwd).map(
      (name) => [name, readFileSync(join(cwd, name), "latin1")] as const,
    );
    return { ...result, files: Object.fromEntries(files) };
  } finally {
    program.kill("SIGKILL");
    await watch.close();
  }
}

const OPEN = 'f = os.open("log", os.O_RDWR)';
const OPEN_SYNCING = 'f = os.open("log", os.O_RDWR | os.O_DSYNC)';
const WRITE = 'os.write(f, b"new")';
const CREATE = 'f = os.open("next", os.O_RDWR | os.O_CREAT)';

test.each([
  ["a plain write", "old", OPEN, WRITE],
  ["a rename", "old", "", `${CREATE}; ${WRITE}; os.rename("next", "log")`],
  ["a sync and a rename", "new", "", `${CREATE}; ${WRITE}; os.fsync(f); os.rename("next", "log")`],
  ["a rename of an empty file", "", "", `${CREATE}; os.rename("next", "log"); ${WRITE}`],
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
    'os.write(f, b"n"); os.pwrite(f, b"e", 1); os.read(f, 1); os.write(f, b"w")',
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
while os.path.getsize("log") <= atMost + 1: pass`;

  const { files, untested } = await cutPowerAfter(keepWriting, syncAndGoOn);
  const [synced, atMost] = files["sizes"]!.split(" ").map(Number);
  expect(untested).toEqual([]);
  expect(files["log"]!.length).toBeGreaterThanOrEqual(synced!);
  expect(files["log"]!.length).toBeLessThanOrEqual(atMost!);
});

test("a slow sync counts once it has returned, and not while it is held", async () => {
  let held = 0;
  const slow = { delayMs: 1000, onHeld: (count: number) => (held += count) };
  const during = `${WRITE}; os.fsync(f); os.write(f, b"er"); threading.Thread(target=os.fsync, args=[f]).start()`;

  const { files, untested } = await cutPowerAfter(OPEN, during, {
    slow,
    beforeKill: () => expect.poll(() => held, { interval: 1, timeout: 60_000 }).toBe(2),
  });
  expect({ files, untested }).toEqual({ files: { log: "new" }, untested: [] });
});

test("a power failure of a program that has written nothing is idle", async () => {
  expect(await cutPowerAfter(OPEN, "os.fsync(f)")).toMatchObject({ isIdle: true, untested: [] });
});

/** A file of the plain model. `synced` is null until its first sync. */
interface ModelFile {
  now: string;
  synced: string | null;
  /** What the file that it has replaced had synced. */
  inherited: string;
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
function perform(files: Map<string, ModelFile>, step: Step, letter: string): string {
  const { kind, name, other, at, length } = step;
  const file = files.get(name) ?? { now: "", synced: null, inherited: "" };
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
      return `${open()}; os.fdatasync(f)`;
    case "rename": {
      const replaced = files.get(other) ?? file;
      if (file.now !== "") file.inherited = replaced.synced ?? replaced.inherited;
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

test("after any writes, syncs and renames, each file has what it had at its last sync", async () => {
  const covered = { losses: 0, syncedMegabytes: 0 };
  const property = fc.asyncProperty(
    fc.array(STEP, { maxLength: 26, size: "max" }),
    async (steps) => {
      const model = new Map([["log", { now: "old", synced: "old", inherited: "" } as ModelFile]]);
      const lines = steps.map((step, i) => perform(model, step, String.fromCharCode(65 + i)));
      const { files, untested } = await cutPowerAfter("", lines.join("\n"));

      const expected = [...model].map(([name, file]) => [
        name,
        abbreviate(file.synced ?? file.inherited),
      ]);
      const found = Object.entries(files).map(([name, text]) => [name, abbreviate(text)]);
      expect(Object.fromEntries(found), lines.join("\n")).toEqual(Object.fromEntries(expected));
      expect(untested).toEqual([]);

      const losing = [...model.values()].filter(({ now, synced }) => now !== synced);
      covered.losses += losing.length;
      covered.syncedMegabytes += losing.filter(
        ({ synced }) => (synced ?? "").length >= 2 ** 20,
      ).length;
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
