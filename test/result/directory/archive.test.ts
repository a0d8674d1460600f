import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { RunConfig } from "../../../src/core/test-spec.js";
import { listRuns } from "../../../src/result/directory/archive.js";
import {
  createRun,
  formatRunId,
  writeFileAtomically,
} from "../../../src/result/directory/create-run.js";
import { readConfig, readVerdict } from "../../../src/result/directory/run-directory.js";
import { freshDir } from "../../cli/kvtest.js";
import { planReference } from "../../config/plan-test.js";

function header(): Omit<RunConfig, "id"> {
  return {
    format: 3,
    version: "0",
    startedAt: "2026-01-02T03:04:05.678Z",
    command: "kvtest run",
    ...planReference({}, 7).test,
  };
}

test("run IDs are short, and sort by time", () => {
  expect(formatRunId(new Date("2026-01-02T03:04:05.678Z"))).toBe("20260102-030405");
});

test("two runs in the same second have separate directories, and latest points to the newer one", () => {
  const out = join(freshDir(), "deep", "runs");
  const names = [1, 2, 3].map(() => createRun(out, header(), "same").config.id);
  expect(names).toEqual(["same", "same-2", "same-3"]);
  expect(readlinkSync(join(out, "latest"))).toBe("same-3");
  expect(readConfig(join(out, "same-2"))).toEqual({
    ok: true,
    value: { ...header(), id: "same-2" },
  });
});

test("an existing directory named latest is not replaced", () => {
  const out = freshDir();
  mkdirSync(join(out, "latest"));
  writeFileSync(join(out, "latest", "precious"), "");
  createRun(out, header(), "a");
  expect(readdirSync(join(out, "latest"))).toEqual(["precious"]);
});

test("a file is written completely or not at all", () => {
  const out = freshDir();
  const file = join(out, "verdict.json");
  writeFileSync(file, "before");
  mkdirSync(join(out, "blocked"));
  expect(() => writeFileAtomically(join(out, "blocked"), "x")).toThrow();
  writeFileAtomically(file, "after");
  expect(readFileSync(file, "utf8")).toBe("after");
  expect(readdirSync(out).toSorted()).toEqual(["blocked", "verdict.json"]);
});

test("an invalid verdict file counts as missing", () => {
  const out = freshDir();
  const { dir } = createRun(out, header(), "a");
  expect(readVerdict(dir)).toBe(null);
  for (const text of ["", "{", '{"status":"perhaps","verdicts":[]}', "null"]) {
    writeFileSync(join(dir, "verdict.json"), text);
    expect([text, readVerdict(dir)]).toEqual([text, null]);
  }
});

test("runs are listed newest first, without other directories", () => {
  const out = freshDir();
  for (const id of ["20260101T000000Z-a", "20260103T000000Z-c", "20260102T000000Z-b"]) {
    createRun(out, header(), id);
  }
  mkdirSync(join(out, "not-a-run"));
  expect(listRuns(out).map(({ id }) => id[15] === "Z" && id.slice(-1))).toEqual(["c", "b", "a"]);
  expect(listRuns(join(out, "nowhere"))).toEqual([]);
  expect(existsSync(join(out, "nowhere"))).toBe(false);
});
