import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import * as fc from "fast-check";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { DamagedLogError, encodeRecord, Log } from "../../../../src/store/reference/server/log.js";
import type { Json } from "../../../../src/store/reference/server/protocol/wire.js";
import { longTest } from "../../../support/long-tests.js";
import { catchMessage, hideFolders } from "../../../support/wording.js";

let folder: string;
let file: string;
beforeEach(() => {
  folder = fs.mkdtempSync(path.join(os.tmpdir(), "kvtest-log-"));
  file = path.join(folder, "log");
});
afterEach(() => fs.rmSync(folder, { recursive: true }));

const options = { format: "test", fsync: false };

function write(...entries: Json[]): void {
  const log = new Log(file, options);
  for (const entry of entries) log.append(entry);
  log.write();
  log.close();
}

function open(): { readonly entries: readonly Json[]; readonly cutBytes: number } {
  const { entries, cutBytes } = openLog(options);
  return { entries, cutBytes };
}

function openLog(logOptions: typeof options): Log {
  const log = new Log(file, logOptions);
  log.close();
  return log;
}

test("a record is one line: length, checksum, entry", () => {
  expect(encodeRecord(1)).toBe("00000001 83dcefb7 1\n");
  // The length counts bytes: the sign for euro has three of them.
  expect(encodeRecord({ k: "€" })).toMatch(/^0000000b [0-9a-f]{8} \{"k":"€"\}\n$/);
});

test("written entries are read in order, also after several restarts", () => {
  write({ a: 1 }, "zwei\nlines", null);
  write(4);
  write();
  expect(open()).toEqual({ entries: [{ a: 1 }, "zwei\nlines", null, 4], cutBytes: 0 });
});

test("appended entries are missing if they were not written", () => {
  const log = new Log(file, options);
  log.append(1);
  log.close();
  expect(open().entries).toEqual([]);
});

test("with fsync, sync reports when the entries are on disk", async () => {
  const log = new Log(file, { ...options, fsync: true });
  log.append("x");
  log.write();
  await new Promise<void>((resolve, reject) =>
    log.sync((error) => (error === null ? resolve() : reject(error))),
  );
  log.close();
  expect(open().entries).toEqual(["x"]);
});

describe("a torn tail", () => {
  test("is removed wherever the write stopped, and later entries are kept", () => {
    write(1, 2);
    const completeSize = fs.statSync(file).size;
    const last = encodeRecord({ key: "third", value: "€ and more" });
    for (let cut = 1; cut < Buffer.byteLength(last); cut++) {
      fs.truncateSync(file, completeSize);
      fs.appendFileSync(file, Buffer.from(last).subarray(0, cut));
      expect(open()).toEqual({ entries: [1, 2], cutBytes: cut });
      expect(fs.statSync(file).size).toBe(completeSize);
    }
    write(3);
    expect(open().entries).toEqual([1, 2, 3]);
  });

  test("does not affect complete entries of the same write", () => {
    write(1);
    fs.appendFileSync(file, encodeRecord(2) + encodeRecord(3) + encodeRecord(4).slice(0, -1));
    expect(open().entries).toEqual([1, 2, 3]);
  });

  test("of zeros, as some file systems leave them, is removed", () => {
    write(1);
    fs.appendFileSync(file, Buffer.alloc(5000));
    expect(open()).toEqual({ entries: [1], cutBytes: 5000 });
  });

  test("without complete records results in an empty log", () => {
    fs.writeFileSync(file, "0000002");
    expect(open()).toEqual({ entries: [], cutBytes: 7 });
    write(1);
    expect(open().entries).toEqual([1]);
  });
});

describe("damage before a complete record", () => {
  test("is an error for any byte, and the file is not changed", () => {
    write("first", "second", "third");
    const good = fs.readFileSync(file);
    const lastRecordAt = good.length - encodeRecord("third").length;
    for (let at = 0; at < lastRecordAt; at++) {
      const bad = Buffer.from(good);
      bad.writeUInt8((good.readUInt8(at) ^ 0x01) & 0xff, at);
      fs.writeFileSync(file, bad);
      expect(() => open(), `byte ${at}`).toThrow(DamagedLogError);
      expect(fs.readFileSync(file).equals(bad)).toBe(true);
    }
  });

  test("is reported with the record, its position and what to do", () => {
    write("first", "second", "third");
    const text = fs.readFileSync(file, "utf8");
    fs.writeFileSync(file, text.replace("second", "zecond"));
    expect(hideFolders(catchMessage(() => open()))).toMatchInlineSnapshot(
      `"<dir>/log: record 3 at byte 89 is damaged, but a valid record follows at byte 116. A crash cannot cause this, so acknowledged writes are lost. Restore the file, or delete the data folder to start empty."`,
    );
  });
});

test("a compacted log without some records of its snapshot is an error, and an incomplete later record is removed", async () => {
  const log = new Log(file, options);
  log.append("old");
  log.write();
  log.compact(["a", "b", "c"]);
  log.write();
  await new Promise((resolve) => log.sync(resolve));
  log.append("later");
  log.write();
  log.close();
  const completeSize = fs.statSync(file).size;
  const later = encodeRecord("later").length;
  fs.truncateSync(file, completeSize - 1);
  expect(open()).toEqual({ entries: ["a", "b", "c"], cutBytes: later - 1 });
  for (let missing = 1; missing <= encodeRecord("c").length + encodeRecord("b").length; missing++) {
    fs.truncateSync(file, completeSize - later - missing);
    expect(hideFolders(catchMessage(() => open()))).toMatchSnapshot();
  }
});

test("a log with another format cannot be opened", () => {
  write(1);
  expect(
    hideFolders(catchMessage(() => openLog({ ...options, format: "other" }))),
  ).toMatchInlineSnapshot(`"<dir>/log: the format of this log is "test", expected "other""`);
  fs.writeFileSync(file, encodeRecord({ some: "thing" }));
  expect(hideFolders(catchMessage(() => open()))).toMatchInlineSnapshot(
    `"<dir>/log: not a kvtest replica log"`,
  );
});

test("a truncated file contains a prefix of the entries", () => {
  const entries = fc.array(fc.jsonValue() as fc.Arbitrary<Json>, { minLength: 1, maxLength: 8 });
  let cut = 0;
  fc.assert(
    fc.property(entries, fc.nat(), (written, seed) => {
      fs.rmSync(file, { force: true });
      write(...written);
      const size = fs.statSync(file).size;
      fs.truncateSync(file, size - (seed % size));
      const found = open();
      if (found.cutBytes > 0) cut++;
      expect(found.entries).toEqual(
        JSON.parse(JSON.stringify(written.slice(0, found.entries.length))),
      );
    }),
    { numRuns: 200 },
  );
  expect(cut).toBeGreaterThan(50);
});

/** Measures the CPU time of a recovery, because the machine may be busy. */
function measureRecoveryMs(records: number): number {
  fs.rmSync(file, { force: true });
  write(...Array.from({ length: records }, (_, i) => ({ key: `k${i}`, version: i, value: i })));
  const before = process.cpuUsage();
  expect(open().entries).toHaveLength(records);
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000;
}

longTest("the time of a recovery is linear in the number of records", () => {
  measureRecoveryMs(1_000);
  const small = Math.min(...Array.from({ length: 5 }, () => measureRecoveryMs(1_000)));
  // A linear recovery takes 100 times as long, and a quadratic one 10,000 times.
  expect(measureRecoveryMs(100_000)).toBeLessThan(1_000 * small);
});

const sync = (log: Log): Promise<Error | null> => new Promise((resolve) => log.sync(resolve));

describe("compaction", () => {
  test("a compacted log contains the snapshot and later entries", async () => {
    write("old", "older");
    const log = new Log(file, { ...options, fsync: true });
    log.append("replaced with the rest");
    log.compact(["snapshot"]);
    log.append("after");
    log.write();
    expect(await sync(log)).toBe(null);
    log.append("later");
    log.write();
    expect(await sync(log)).toBe(null);
    log.close();
    expect(open()).toEqual({ entries: ["snapshot", "after", "later"], cutBytes: 0 });
  });

  test("the old log is used until the new one is durable", () => {
    write("old");
    const log = new Log(file, options);
    log.compact(["snapshot"]);
    log.write();
    log.close();
    expect(fs.existsSync(`${file}.next`)).toBe(true);
    expect(open().entries).toEqual(["old"]);
    expect(fs.existsSync(`${file}.next`)).toBe(false);
  });
});
