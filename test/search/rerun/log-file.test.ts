/** The file of a defect's reruns, which may come from a stranger, or from a process that was killed. */

import { appendFileSync, mkdirSync, readdirSync, readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test, vi } from "vitest";
import type { SearchRecord } from "../../../src/search/record/records.js";
import { openRerunFile, type RerunFile } from "../../../src/search/rerun/log-file.js";
import { createRerunPolicy } from "../../../src/search/rerun/policy.js";
import type { RerunTarget } from "../../../src/search/rerun/target.js";
import { freshDir } from "../../cli/kvtest.js";
import { planReference } from "../../config/plan-test.js";
import { LOST, shapeWalk } from "./play-reruns.js";

const target = { shape: shapeWalk(2), resolved: planReference({ simulate: true }) } as RerunTarget;
let searches = 0;

const open = (dir: string, warning: (text: string) => void = expect.unreachable): RerunFile =>
  openRerunFile({ dir, out: dir, target, searchId: String(searches++), forMs: 1000, warning });

/** The record of the first rerun that the policy wants, which has passed. */
function pass({ plan }: RerunFile): SearchRecord {
  const state = {
    records: [],
    asking: null,
    others: [],
    elapsedMs: 0,
    startMs: 0,
    hasViolation: false,
  };
  const { label } = createRerunPolicy(plan).next(state)!;
  return { kind: "trial", cluster: 0, ...label, effects: [], end: "whole", tookMs: 5 };
}

afterEach(() => vi.unstubAllEnvs());

test("a rerun is saved when it ends, and again if its cluster then fails its final check", () => {
  const dir = freshDir();
  const file = open(dir);
  const trial = pass(file);
  file.save([trial], []);
  expect(open(dir).plan.earlier.reruns).toMatchObject([{ result: "passed", parts: [0, 1] }]);

  const cluster = {
    kind: "cluster",
    cluster: 0,
    end: { kind: "judged" },
    status: "unknown",
    because: "why",
    neighbours: 0,
  } as const;
  file.save([trial, cluster], []);
  expect(open(dir).plan.earlier.reruns).toMatchObject([{ result: "unknown", because: "why" }]);
});

test("the same store goes on with its version, and one with another variable gets a new one", () => {
  const dir = freshDir();
  const file = open(dir);
  file.save([pass(file)], []);

  vi.stubEnv("OLDPWD", "elsewhere");
  expect(open(dir).plan.version.id).toBe(file.plan.version.id);
  vi.stubEnv("BUGS", "a secret value");
  expect(open(dir).plan.version.id).not.toBe(file.plan.version.id);
});

test("half a line, and a rerun with steps that the walk does not have, are left out", () => {
  const dir = freshDir();
  const first = open(dir);
  first.save([pass(first)], []);

  const path = join(dir, LOST, "reruns.jsonl");
  const line = readFileSync(path, "utf8").trim().split("\n").at(-1)!;
  const forged = ["[2]", "[1,0]"].map((parts) =>
    line.replace("[0,1]", parts).replace('"id":"', `"id":"${parts}`),
  );
  appendFileSync(path, [...forged, line.slice(0, 40)].join("\n"));

  const second = open(dir);
  second.save([pass(second)], []);
  expect(open(dir).plan.earlier.reruns).toHaveLength(2);
});

test.each(["folder", "file"])("nothing is written through a link in place of the %s", (linked) => {
  const dir = freshDir();
  const outside = freshDir();
  if (linked === "folder") symlinkSync(outside, join(dir, LOST));
  else {
    mkdirSync(join(dir, LOST));
    symlinkSync(join(outside, "victim"), join(dir, LOST, "reruns.jsonl"));
  }

  const warnings: string[] = [];
  const file = open(dir, (text) => warnings.push(text));
  file.save([pass(file)], []);
  file.save([pass(file)], []);
  expect([readdirSync(outside), warnings]).toEqual([[], [expect.stringContaining("cannot save")]]);
});
