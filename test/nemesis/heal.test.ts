import {
  appendFileSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { heal } from "../../nemesis/heal.js";
import { openUndoJournal, readUndoJournal } from "../../nemesis/host/undo-journal.js";

const folder = mkdtempSync(join(realpathSync(tmpdir()), "kvtest-heal-"));
let files = 0;
const journalFile = (): string => join(folder, `journal-${++files}.jsonl`);

afterAll(() => rmSync(folder, { recursive: true }));

test("heal skips completed entries, and tolerates a truncated last line", async () => {
  const file = journalFile();
  const path = join(folder, "data");
  writeFileSync(path, "damaged");
  writeFileSync(`${path}.copy`, "whole");
  const journal = await openUndoJournal(file);
  const ended = journal.begin({
    undo: "file",
    path: join(folder, "other"),
    copy: join(folder, "none"),
  });
  journal.end(ended);
  journal.begin({ undo: "file", path, copy: `${path}.copy` });
  journal.close();
  appendFileSync(file, '{"n":3,"begun":{"undo":"fi');
  expect(await heal(file)).toEqual({ done: [`restore ${path}`], broken: [] });
  expect(readFileSync(path, "utf8")).toBe("whole");
  expect(readUndoJournal(file).open).toEqual([]);
});

test("heal reports what fails, undoes the rest, and retries the failed part next time", async () => {
  const file = journalFile();
  const path = join(folder, "gone/data");
  writeFileSync(join(folder, "copy"), "whole");
  writeFileSync(join(folder, "torn"), "by a fault");
  const journal = await openUndoJournal(file);
  journal.begin({ undo: "file", path: join(folder, "torn"), copy: join(folder, "copy") });
  journal.begin({ undo: "file", path, copy: join(folder, "copy") });
  journal.close();
  for (let i = 0; i < 2; i++) {
    const result = await heal(file);
    expect(result?.broken).toEqual([expect.stringContaining("ENOENT")]);
    expect(readFileSync(join(folder, "torn"), "utf8")).toBe("whole");
  }
});

test("heal rejects a file that is not a journal", async () => {
  const file = journalFile();
  writeFileSync(file, "hello\nworld\n");
  await expect(heal(file)).rejects.toThrow(new RegExp(`${file}:1: .*journal.*: hello`));
});

test("a journal with an undo that kvtest never writes is rejected as a whole", async () => {
  const path = join(folder, "precious");
  writeFileSync(path, "mine");
  const entries = [
    { undo: "file", path, copy: null },
    { undo: "file", path: "../precious", copy: "/dev/null" },
    { undo: "end", processes: [{ pid: 1, startTicks: 1 }] },
    { undo: "run", command: "rm" },
  ];
  for (const undo of entries) {
    const file = journalFile();
    writeFileSync(
      file,
      `${JSON.stringify({ journal: 1, owner: null })}\n${JSON.stringify({ n: 1, begun: undo })}\n\n`,
    );
    await expect(heal(file), undo.undo).rejects.toThrow(new RegExp(`${file}:2: .*journal`));
  }
  expect(readFileSync(path, "utf8")).toBe("mine");
});
