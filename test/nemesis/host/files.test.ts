import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { Damage } from "../../../nemesis/faults/damage.js";
import { damageFiles } from "../../../nemesis/host/files.js";

/** Damages a file with this content and returns the description and what is left. */
function damage(content: Buffer, how: Damage): readonly [string | null, Buffer] {
  const dir = mkdtempSync(join(tmpdir(), "kvtest-test-"));
  const file = join(dir, "log");
  writeFileSync(file, content);
  const { description } = damageFiles(how, { files: () => [file], copies: join(dir, "copies"), draw: () => 0.99 });
  return [description === null ? null : description.slice(file.length + 2), readFileSync(file)];
}

/** As a database preallocates it. */
const preallocated = Buffer.concat([Buffer.from("first\nsecond\n"), Buffer.alloc(200_000)]);

test("truncating a preallocated file removes data, not only its unused end", () => {
  const [description, left] = damage(preallocated, { kind: "truncate", bytes: 7 });
  expect(description).toBe("truncated the last 7 of 13 used bytes");
  expect(left.toString()).toBe("first\n");
});

test("a flipped bit and a torn write hit the used part of a preallocated file", () => {
  const [, flipped] = damage(preallocated, { kind: "flip" });
  expect(flipped.subarray(0, 13)).not.toEqual(preallocated.subarray(0, 13));
  const [, torn] = damage(preallocated, { kind: "torn" });
  expect(torn.subarray(0, 19).toString()).toBe("first\nsecond\nsecond");
});

test("a file without data cannot be damaged", () => {
  for (const how of [{ kind: "truncate", bytes: 7 }, { kind: "flip" }, { kind: "torn" }] as const)
    expect(damage(Buffer.alloc(100_000), how)[0]).toBe(null);
});
