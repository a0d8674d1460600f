/** The way from a failed run to its cause, on a real store. The tests share that run, and go in order. */

import { copyFileSync, readdirSync, readFileSync, readlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { beforeAll, describe, expect, test } from "vitest";
import { freshDir, kvtest, kvtestHere, listProcesses, until } from "../../cli/kvtest.js";
import { kvtestAsUser } from "../../cli/ordinary-user.js";
import { commitBugs, createProject, SECRET } from "./project.js";

const RUN = ["run", "--faults", "at 300ms kill n1 for 100ms", "--time-limit", "1", "--seed", "1"];
const DB = ["--db", "kvtest.config.yaml"];

describe("a store that forgets its writes", { concurrent: false }, () => {
  let dir: string;
  let run: string;
  const read = (name: string): string => readFileSync(join(dir, run, name), "utf8");
  const listFiles = (): readonly string[] => readdirSync(join(dir, run), { encoding: "utf8" });

  beforeAll(async () => {
    dir = createProject("forgets");
    const { exitCode, stdout } = await kvtest(RUN, dir);
    expect(exitCode, stdout).toBe(1);
    run = join("runs", readlinkSync(join(dir, "runs/latest")));
  });

  test("an ordinary user's shell works through the definition, and runs a program in a node's network", async () => {
    const own = createProject("none");
    const shell = kvtestAsUser(["shell"], own, { env: [`TMPDIR=${own}`] });
    const client = `node -e 'fetch("http://{host}:{port}/marked").then((r) => r.text()).then(console.log)'`;
    shell.stdin.end(
      ["put x 1", "kill n1", "start n1", "get x", "action mark", `exec n1 ${client}`].join("\n"),
    );
    const { exitCode, stdout, stderr } = await shell;

    expect(exitCode, stderr).toBe(0);
    expect(stderr).toMatch(/n1 +up +[\d.]+:\d+\n +process +\d+.*\n +log +\S+n1\.log\n +data +\S+/);
    expect(stdout.split("\n").filter((line) => /^\d+$/.test(line))).toEqual(["1", "5"]);
    expect(readdirSync(own).filter((name) => name.startsWith("kvtest-shell"))).toEqual([]);
  });

  test("--like stops where the write is missing, with another log level, and a kill leaves nothing", async () => {
    const before = listFiles();
    const out = freshDir();
    const shell = kvtest(
      ["shell", ...DB, "--like", run, "--set", "LOG_LEVEL=debug", "--out", out],
      dir,
    );
    let printed = "";
    shell.stdout.on("data", (bytes: Buffer) => (printed += bytes.toString()));
    shell.stdin.write("exec n1 tr '\\0' '\\n' </proc/{pid}/environ | grep LOG_LEVEL\n");
    await until(
      "the shell answers",
      () => printed,
      (text) => text.includes("LOG_LEVEL=debug"),
    );

    expect(printed).toMatch(/n1 returns k\d+ = nil/);
    expect(listProcesses(out).filter((line) => line.includes("store.mjs"))).not.toEqual([]);
    shell.kill("SIGKILL");
    await shell;
    await until(
      "no process is left",
      () => listProcesses(out),
      ({ length }) => length === 0,
    );
    expect(listFiles()).toEqual(before);
  });

  test("the bug report has the start, the steps and the literal requests, and no secret", () => {
    const report = read("bug-report-lost-writes.md");

    expect(report).toMatch(/^STORE_TOKEN=\S+ .*node store\.mjs /m);
    expect(report).toContain("n1 killed.");
    expect(report).toContain(`kvtest report --db kvtest.config.yaml --bug ${run}/lost-writes`);
    expect(report).toMatch(/^> PUT \/kvtest\w+\n(?:>.*\n)+< 200 ok$/m);
    expect(report).toMatch(/^> GET \/kvtest\w+\n< 404$/m);
    expect(report + read("requests.json") + read("report.html")).not.toContain(SECRET);
  });

  test("its script shows the defect without kvtest, and not after the fix", async () => {
    const { exitCode, stderr } = await kvtest(["report", ...DB, "--bug", run, "--runs", "1"], dir);
    expect(exitCode, stderr).toBe(0);
    expect(read("bug-report-lost-writes.md")).toContain("in 1 of 1 further run");
    expect(read("bug-report-lost-writes.md")).not.toContain(SECRET);

    const stranger = freshDir();
    copyFileSync(join(dir, "store.mjs"), join(stranger, "store.mjs"));
    const script = read("reproduce-lost-writes.mjs");
    expect(script).not.toMatch(/kvtest|node_modules/);
    writeFileSync(join(stranger, "fixed.mjs"), script.replace('"forgets"', '"none"'));
    const fixed = await execa(process.execPath, ["fixed.mjs", "0"], {
      cwd: stranger,
      env: { SECRET_1: "x", SECRET_2: "x", TMPDIR: stranger },
      reject: false,
    });
    expect([fixed.exitCode, fixed.stdout]).toEqual([
      0,
      expect.stringContaining("has not shown in 1 round"),
    ]);
  });

  test("the list says at which commit the defect went, and an old line says that the checkout is another", async () => {
    const broken = (JSON.parse(read("config.json")) as { commit: { id: string } }).commit.id.slice(
      0,
      7,
    );
    const fixed = commitBugs(dir, "none");
    expect((await kvtest(RUN, dir)).exitCode).not.toBe(1);

    const { stdout } = await kvtestHere(["report", "--list"], dir);
    expect(stdout).toMatch(
      new RegExp(
        `${fixed} +bugs: none\n +no longer seen: lost-writes\n[^]*${broken} +bugs: forgets\n +seen: lost-writes`,
      ),
    );
    expect(read("report.html")).toContain(broken);

    const args = ["shell", ...DB, "--like", run, "--step"];
    const { stdout: steps, stderr } = await kvtest(args, dir, "step\nstep\nquit\n");
    const [, first] = /next: (.+)/.exec(steps)!;
    expect(steps).toContain(`ran: ${first}`);
    expect(stderr).toContain(`recorded at commit ${broken}, and this checkout is at ${fixed}`);
  });
});
