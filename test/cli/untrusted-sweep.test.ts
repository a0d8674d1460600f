/** The folder of a sweep may come from somebody else. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { lastLine, linesWith } from "../support/wording.js";
import { freshDir, kvtestHere } from "./kvtest.js";

/** The number of nodes is invalid, so that nothing runs even if the plan is trusted. */
async function resume(fixed: object, args: readonly string[] = [], trials = [{}]): Promise<string> {
  const dir = freshDir();
  const header = {
    format: 1,
    id: "shared",
    version: "0",
    startedAt: "",
    command: "",
    axes: [],
    repeat: 1,
    seed: 1,
  };
  writeFileSync(
    join(dir, "plan.json"),
    JSON.stringify({ ...header, fixed, trials, settings: [{ nodes: "0" }] }),
  );
  const start = { command: "store", env: { RUN: "" } };
  const http = { read: { path: "/{key}" }, write: { path: "/{key}" } };
  writeFileSync(join(dir, "db.yaml"), JSON.stringify({ name: "store", start, http }));
  const { exitCode, stderr } = await kvtestHere(["sweep", "--resume", ".", ...args], dir);
  expect(exitCode, stderr).toBe(254);
  return stderr;
}

test.each<[object, string]>([
  [{ db: "db.yaml" }, "--db db.yaml"],
  [{ db: "redis", dbBin: "runs/bin" }, "--db-bin runs/bin"],
  [{ db: "redis", dbImage: "stranger/redis" }, "--db-image stranger/redis"],
  [{ hosts: "a,b" }, "--hosts a+b"],
  [{ via: "./program" }, "--via ./program"],
  [{ db: "db.yaml", "set RUN": "./program" }, "--db db.yaml --set RUN=./program"],
  [{ db: "db.yaml", "set isolation": "./program" }, "--db db.yaml --set isolation=./program"],
])("a plan with %j is refused unless the user adds %s", async (fixed, added) => {
  const hints = [...(await resume(fixed)).matchAll(/to allow it, add (.*)/g)].map(
    ([, args]) => args,
  );
  expect(hints.join(" ").replaceAll("'", "")).toBe(added);
  expect(await resume(fixed, added.split(" "))).not.toMatch(
    /to allow it|does not test it|has no effect with --resume/,
  );
});

test("naming one program does not allow another", async () => {
  const stderr = await resume({ db: "redis", dbBin: "runs/bin" }, ["--db-bin", "/usr/bin"]);
  expect(linesWith(stderr, "/usr/bin")).toMatchInlineSnapshot(
    `"--db-bin /usr/bin: the sweep does not test it"`,
  );
  expect(stderr).toContain("add --db-bin runs/bin");
});

test("a setting of the reference store cannot bring one of a definition along", async () => {
  const stderr = await resume({ db: "db.yaml", "set election-timeout": "1,RUN=./program" }, [
    "--db",
    "db.yaml",
  ]);
  expect(lastLine(stderr)).toMatchInlineSnapshot(
    `"plan.json has a --set that can run a program; to allow it, add --set election-timeout=1+RUN=./program"`,
  );
});

test("the value of a switch cannot be another option", async () => {
  expect(
    linesWith(
      await resume({ db: "redis", allowUntested: "--db-bin=runs/bin" }),
      "--allow-untested",
    ),
  ).toMatchInlineSnapshot(
    `"invalid value for --allow-untested: "--db-bin=runs/bin" (expected true or false) (nodes 0)"`,
  );
});

test("a program cannot hide among the trials of a setting", async () => {
  expect(await resume({ db: "redis" }, [], [{ dbBin: "runs/bin" }])).toContain("trials.0.dbBin");
});
