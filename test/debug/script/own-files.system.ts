/** The script of a bug report changes no file of the user, and no file of its run has a secret. */

import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { afterAll, expect, test } from "vitest";
import { removeTree } from "../../../src/cluster/remove-tree.js";
import { freshDir, kvtest } from "../../cli/kvtest.js";

const TOKEN = "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08".repeat(3);
const RECORD = '["/customer","my own record"]\n';

/** The store forgets its writes. It logs the token of each request in several forms. */
const MAIN = `import { subscribe } from "node:diagnostics_channel";
subscribe("http.server.request.start", ({ request }) => {
  const token = request.headers.authorization ?? "";
  const forms = [token, token.slice(0, 30), ...["", "a", "ab"].map((before) => btoa(before + token))];
  console.log(request.method, request.url, ...forms);
});
process.argv[4] = process.env.DATA ?? (await import("node:fs")).readFileSync("options", "utf8");
await import("./store.mjs");`;

const projects: string[] = [];
afterAll(() => projects.forEach((dir) => removeTree(dir)));

/** Runs the store until it fails, and asks for a script. Without `data`, a file names the folder. */
async function reportBug(data?: string) {
  // In kvtest's own try, such a project is a mount, which an overlay of the folder above would lack.
  const dir = mkdtempSync("/tmp/kvtest-project-");
  projects.push(dir);
  const elsewhere = freshDir();
  for (const folder of [join(dir, "data"), elsewhere]) {
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, "log"), RECORD);
  }
  symlinkSync(elsewhere, join(dir, "link"));
  copyFileSync(
    join(import.meta.dirname, "../../search/gate/planted-store.mjs"),
    join(dir, "store.mjs"),
  );
  writeFileSync(join(dir, "main.mjs"), MAIN);
  writeFileSync(join(dir, "options"), join(dir, "data"));
  writeFileSync(join(dir, ".env"), `ACCESS=${TOKEN}\n`);

  const request = { path: "/{key}", headers: { authorization: "Bearer {env.ACCESS}" } };
  const args = ["main.mjs", "{host}", "{port}", "-", "forgets"];
  const start = { command: "node", args, env: { DATA: data } };
  const database = { name: "store", start, http: { read: request, write: request }, edgeCases: [] };
  writeFileSync(
    join(dir, "kvtest.config.yaml"),
    JSON.stringify({ database, run: { nodes: 1, rate: 100 } }),
  );

  const run = await kvtest(
    ["run", "--faults", "at 300ms kill n1 for 100ms", "--time-limit", "1"],
    dir,
  );
  expect(run.exitCode, run.stdout + run.stderr).toBe(1);
  const { stdout } = await kvtest(
    "report --db kvtest.config.yaml --bug runs/latest --runs 1".split(" "),
    dir,
  );
  const readRecords = (): readonly string[] =>
    ["data", "link"].map((folder) => readFileSync(join(dir, folder, "log"), "utf8"));
  return { dir, stdout, readRecords };
}

test("a script works on a copy, with or without an overlay, and its run has no part of a token", async () => {
  const { dir, stdout, readRecords } = await reportBug("link");
  const script = "runs/latest/reproduce-lost-writes.mjs";
  expect(stdout).toContain(script);

  // Without `unshare` on PATH, the script gets no namespace, and copies the files one by one.
  const bin = freshDir();
  symlinkSync(process.execPath, join(bin, "node"));
  for (const PATH of [process.env["PATH"], bin]) {
    const env = { PATH, SECRET_1: `Bearer ${TOKEN}`, TMPDIR: freshDir() };
    const shown = await execa(process.execPath, [script], {
      cwd: dir,
      env,
      all: true,
      reject: false,
    });
    expect(shown.all).toContain("The defect has shown");
    expect(shown.all).not.toContain(TOKEN.slice(0, 8));
    expect(readRecords()).toEqual([RECORD, RECORD]);
  }

  const forms = [TOKEN, ...["", "a", "ab"].map((before) => btoa(before + TOKEN).slice(4))];
  const parts = forms.flatMap((form) => form.match(/.{8}/g)!);

  // A node that exits has the end of its log quoted.
  const logged = [...forms, TOKEN.slice(5, 30)].map((form) => `x=${form}`).join(" ");
  writeFileSync(join(dir, "main.mjs"), `console.log("the token is ${logged}");`);
  const env = { SECRET_1: `Bearer ${TOKEN}`, TMPDIR: freshDir() };
  const quoted = await execa(process.execPath, [script], { cwd: dir, env, reject: false });
  expect(quoted.stdout).toContain("the token is");
  expect(parts.filter((part) => quoted.stdout.includes(part))).toEqual([]);

  const leaking = readdirSync(join(dir, "runs/latest/"), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name))
    .filter((file) => parts.some((part) => readFileSync(file, "latin1").includes(part)));
  expect(leaking).toEqual([]);
});

test("there is no script for a store whose options name the user's own folder", async () => {
  const { dir, stdout, readRecords } = await reportBug();
  expect(stdout).toContain(`would change your own files.\n${join(dir, "data/log")}`);
  expect(readRecords()).toEqual([RECORD, RECORD]);
});
