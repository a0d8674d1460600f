import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { expect, onTestFinished, test } from "vitest";
import { dropUnwrittenData } from "../../../nemesis/host/unwritten-data.js";
import { freshDir, repeatUntil } from "../../cli/kvtest.js";

/** Each file gets 10,000 synced bytes "s", in a way of its own, and then 30,000 bytes "u" without a sync. */
const WRITER = `
import mmap, os
def create(name, flags=0): return os.open(name, os.O_CREAT | os.O_RDWR | flags)
synced = b"s" * 10000

f = create("fsync"); os.write(f, synced); os.fsync(f)
f = create("dsync", os.O_DSYNC); os.write(f, synced)
f = create("old"); os.write(f, synced); os.fdatasync(f); os.rename("old", "renamed")
f = create("allocated"); os.posix_fallocate(f, 0, 1000000); os.write(f, synced); os.fsync(f)
f = create("mapped"); os.ftruncate(f, 1000000); m = mmap.mmap(f, 10000); m.write(synced); m.flush()

for name in os.listdir(): os.pwrite(create(name), b"u" * 30000, 10000)
os.write(create("never"), b"u")
`;

test("a power failure keeps what was synced in any way, and loses the blocks after it", async () => {
  const cutPower = async (): Promise<Record<string, string>> => {
    const cwd = freshDir();
    await execa("python3", ["-c", WRITER], { cwd });
    await dropUnwrittenData(cwd);
    const files = readdirSync(cwd).map(
      (name) => [name, readFileSync(join(cwd, name), "latin1")] as const,
    );
    for (const [name, text] of files) {
      expect(text.lastIndexOf("s"), name).toBe(name === "never" ? -1 : 9999);
    }
    return Object.fromEntries(files);
  };
  const hasLost = (files: Record<string, string>): boolean =>
    files["never"] === "" && Object.values(files).every((text) => text.lastIndexOf("u") < 39_999);

  // The end of another test's sandbox syncs the whole file system.
  const files = await repeatUntil(hasLost, cutPower, 1);
  expect(hasLost(files)).toBe(true);
  expect([files["allocated"]!.length, files["mapped"]!.length]).toEqual([1e6, 1e6]);
  expect(files["fsync"]).toMatch(/^s+u*$/);
});

test("a file system in memory allows no power failure", async () => {
  const folder = mkdtempSync("/dev/shm/kvtest-");
  onTestFinished(() => rmSync(folder, { recursive: true }));
  await expect(dropUnwrittenData(folder)).rejects.toThrow("--out");
});
