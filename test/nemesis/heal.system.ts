import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, expect, test } from "vitest";
import { heal } from "../../nemesis/heal.js";
import { readGroupState } from "../../nemesis/host/process-group.js";
import { readProcess } from "../../nemesis/host/processes.js";
import { openUndoJournal, readUndoJournal } from "../../nemesis/host/undo-journal.js";
import { freshDir } from "../cli/kvtest.js";
import { HAS_NAMESPACES } from "../cli/ordinary-user.js";
import { waitUntil } from "./network/peers.js";

const folder = mkdtempSync(join(tmpdir(), "kvtest-heal-"));
const children: ChildProcess[] = [];
let files = 0;
const journalFile = (): string => join(folder, `journal-${++files}.jsonl`);

afterEach(() => {
  for (const child of children.splice(0)) child.kill("SIGKILL");
});
afterAll(() => rmSync(folder, { recursive: true }));

function startSleep(): number {
  const child = spawn("sleep", ["60"], { detached: true, stdio: "ignore" });
  children.push(child);
  return child.pid!;
}

const idOf = async (pid: number): Promise<{ pid: number; startTicks: number }> => {
  const member = await readProcess(pid);
  return { pid, startTicks: member!.startTicks };
};

test("heal continues a stopped process once, and leaves no open entries", async () => {
  const [pid, file] = [startSleep(), journalFile()];
  const journal = await openUndoJournal(file);
  journal.begin({ undo: "continue", processes: [await idOf(pid)] });
  process.kill(pid, "SIGSTOP");
  journal.close();
  await waitUntil("it is stopped", async () => (await readGroupState(pid)) === "stopped");
  expect(await heal(file)).toEqual({ done: [`continue process ${pid}`], broken: [] });
  expect(await readGroupState(pid)).toBe("running");
  expect(readUndoJournal(file).open).toEqual([]);
  expect(await heal(file)).toEqual({ done: [], broken: [] });
});

test("heal does not touch a process that only reuses the pid", async () => {
  const [pid, file] = [startSleep(), journalFile()];
  const journal = await openUndoJournal(file);
  journal.begin({
    undo: "continue",
    processes: [{ pid, startTicks: (await idOf(pid)).startTicks - 1 }],
  });
  journal.begin({
    undo: "end",
    processes: [{ pid, startTicks: (await idOf(pid)).startTicks - 1 }],
  });
  journal.close();
  process.kill(pid, "SIGSTOP");
  await waitUntil("it is stopped", async () => (await readGroupState(pid)) === "stopped");
  expect(await heal(file)).toEqual({
    done: [`kill process ${pid}: gone`, `continue process ${pid}: gone`],
    broken: [],
  });
  expect(await readGroupState(pid)).toBe("stopped");
});

test("heal skips a journal while its owner is running", async () => {
  const [pid, file] = [startSleep(), journalFile()];
  const owner = await idOf(pid);
  writeFileSync(file, `${JSON.stringify({ journal: 1, owner })}\n`);
  expect(await heal(file)).toBe(null);
  process.kill(pid, "SIGKILL");
  await once(children.at(-1)!, "exit");
  expect(await heal(file)).toEqual({ done: [], broken: [] });
});

test.runIf(HAS_NAMESPACES)(
  "without /proc, the journal of a process that still runs is left alone",
  () => {
    const bin = freshDir();
    writeFileSync(
      join(bin, "ps"),
      '#!/bin/sh\necho "$OWNER 1 $OWNER 0 S Mon Jan  1 10:00:00 2024 node"\n',
      {
        mode: 0o755,
      },
    );
    const load = `const nemesis = await import("${new URL("../../dist/nemesis/index.js", import.meta.url).href}");`;
    const script = `
    mount -t tmpfs kvtest /proc
    sh -c 'export OWNER=$$; echo $$ > owner; exec "$0" --input-type=module -e "$1"' "$0" '${load} await nemesis.openUndoJournal("j");'
    OWNER=$(cat owner) "$0" --input-type=module -e '${load} console.log(await nemesis.heal("j"));'`;
    // Without /proc, the loader cannot find libraries relative to the program.
    const env = {
      PATH: `${bin}:${process.env["PATH"]}`,
      LD_LIBRARY_PATH: join(process.execPath, "../../lib"),
    };
    const printed = execFileSync("unshare", ["-Urm", "sh", "-ec", script, process.execPath], {
      cwd: bin,
      env,
      encoding: "utf8",
    });
    expect(printed).toBe("null\n");
  },
);
