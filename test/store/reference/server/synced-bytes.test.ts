import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, test } from "vitest";
import { createFaultyDisk } from "../../../../src/store/reference/server/disk.js";
import { freshDir } from "../../../cli/kvtest.js";

/** Reads the file again and again, as a power failure may at any moment. Exits with 1 at a wrong count. */
const WATCH = `for (let i = 0; i < 20000; i++) {
  if (Number(fs.readFileSync(process.argv[1], "utf8")) !== 5) process.exit(1);
}`;

test("a node that is killed while it notes what it has synced leaves the earlier count", async () => {
  const dir = freshDir();
  const log = join(dir, "log");
  writeFileSync(log, "12345");
  const disk = createFaultyDisk(join(dir, "hardware"), 1);
  disk.read(log);

  const watcher = spawn(process.execPath, ["-e", WATCH, join(dir, "hardware.synced")]);
  const ended = once(watcher, "exit");
  while (watcher.exitCode === null && watcher.signalCode === null) {
    disk.read(log);
    await nextTurn();
  }
  expect(await ended).toEqual([0, null]);
});
