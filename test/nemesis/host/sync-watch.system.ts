import { once } from "node:events";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { expect, onTestFinished, test } from "vitest";
import { readProcessId } from "../../../nemesis/host/processes.js";
import { watchSyncs } from "../../../nemesis/host/sync-watch.js";
import { freshDir } from "../../cli/kvtest.js";

const OPEN = 'f = os.open("log", os.O_RDWR)';
const OPEN_SYNCING = 'f = os.open("log", os.O_RDWR | os.O_DSYNC)';
const WRITE = 'os.write(f, b"new")';

test.each([
  ["a plain write", "old", OPEN, WRITE],
  [
    "a rename",
    "old",
    "",
    `f = os.open("next", os.O_RDWR | os.O_CREAT); ${WRITE}; os.rename("next", "log")`,
  ],
  ["fsync", "new", OPEN, `${WRITE}; os.fsync(f)`],
  ["a sync in a child", "new", OPEN, `${WRITE}; os.system("sync log")`],
  ["msync", "new", `${OPEN}; m = mmap.mmap(f, 3)`, 'm.write(b"new"); m.flush()'],
  ["O_DSYNC from before", "new", OPEN_SYNCING, WRITE],
  ["O_DSYNC", "new", "", `${OPEN_SYNCING}; ${WRITE}`],
  ["RWF_DSYNC", "new", OPEN, 'os.pwritev(f, [b"new"], 0, os.RWF_DSYNC)'],
])("after %s, a power failure leaves the %s data", async (_, expected, before, during) => {
  const cwd = freshDir();
  writeFileSync(join(cwd, "log"), "old");
  const script = ["import mmap, os", before, 'input(".")', during, 'input(".")'].join("\n");
  const program = execa("python3", ["-u", "-c", script], { cwd, reject: false });
  onTestFinished(() => void program.kill("SIGKILL"));
  await once(program.stdout, "data");

  const id = await readProcessId(program.pid!);
  const watch = await watchSyncs(cwd, async () => [id!]);
  program.stdin.write("\n");
  await once(program.stdout, "data");
  program.kill("SIGKILL");
  await program;

  await watch?.rollBack();
  await watch?.close();
  expect(readdirSync(cwd).map((name) => readFileSync(join(cwd, name), "utf8"))).toEqual([expected]);
});
