import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { readHistoryFile } from "../../../src/result/directory/history-file.js";
import { freshDir } from "../../cli/kvtest.js";
import { longTest } from "../../support/long-tests.js";

const lines = [
  '{"process":0,"type":"invoke","f":"write","key":"a","value":1}',
  '{"process":0,"type":"ok","f":"write","key":"a","value":1}',
];

const file = (name: string, bytes: string | Uint8Array): string => {
  const path = join(freshDir(), name);
  writeFileSync(path, bytes);
  return path;
};

test("gzip is detected from the content, not from the file name", async () => {
  const text = `${lines.join("\n")}\n`;
  for (const path of [file("plain.gz", text), file("zipped.jsonl", gzipSync(text))]) {
    expect(await readHistoryFile(path, {})).toMatchObject({
      ok: true,
      format: "json",
      history: { events: 2 },
    });
  }
});

test("a damaged gzip file and a directory are reported as problems", async () => {
  const zipped = gzipSync(lines.join("\n").repeat(1000));
  for (const path of [file("cut.gz", zipped.subarray(0, zipped.length / 2)), freshDir()]) {
    const read = await readHistoryFile(path, {});
    expect([read.ok, read.ok ? "" : read.problems[0]?.message]).toEqual([
      false,
      expect.stringContaining("cannot be read"),
    ]);
  }
});

test("a truncated last line is a problem, unless it is allowed", async () => {
  const path = file("cut.jsonl", `${lines.join("\n")}\n{"process":0,"ty`);
  expect((await readHistoryFile(path, {})).ok).toBe(false);
  expect(await readHistoryFile(path, { allowTruncatedTail: true })).toMatchObject({
    ok: true,
    truncated: true,
  });
});

test("an empty file is an empty history or a problem", async () => {
  expect(await readHistoryFile(file("empty", ""), {})).toBeTypeOf("object");
});

longTest.each([
  ["gzip", gzipSync(Buffer.alloc(2 ** 28, "\n"))],
  // A frame of blocks that each repeat one byte 128 KiB times.
  [
    "zstd",
    Buffer.concat([
      Buffer.from("28b52ffd0058", "hex"),
      ...Array.from({ length: 4000 }, () => Buffer.of(0x02, 0x00, 0x10, 0x0a)),
      Buffer.of(0x03, 0x00, 0x10, 0x0a),
    ]),
  ],
])("a small %s file that unpacks to gigabytes is rejected early", async (_, bytes) => {
  const read = await readHistoryFile(file("history", bytes), {});
  expect(read).toMatchObject({ ok: false, problems: [{ line: 0 }] });
  expect(read).toMatchInlineSnapshot(`
    {
      "format": null,
      "ok": false,
      "problemCount": 1,
      "problems": [
        {
          "line": 0,
          "message": "cannot be read: it unpacks to more than 200 times its size, which no history does",
        },
      ],
    }
  `);
});
