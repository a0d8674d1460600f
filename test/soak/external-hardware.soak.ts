/** Clock, disk and file faults in an external database, injected by `kvtest ci`. */

import { spawn } from "node:child_process";
import { copyFileSync, existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { describe, expect, test } from "vitest";
import { findFaketime } from "../../nemesis/host/faketime.js";
import { findExecutable } from "../../nemesis/host/run-program.js";
import { freshDir, kvtest, listProcesses, program, repoRoot, until } from "../cli/kvtest.js";
import { repeatIfBusy } from "../support/repeat-if-busy.js";

/**
 * Whether to skip tests that need a missing program or permission. CI has everything installed and
 * skips nothing.
 */
function mustSkip(what: string, isMissing: boolean): boolean {
  if (!isMissing) return false;
  console.log(`skipped: ${what} is missing`);
  return process.env["CI"] !== "true";
}
const noPython = mustSkip("python3", findExecutable("python3") === null);
const noClock = mustSkip("libfaketime", findFaketime() === null) || noPython;
const noCalls = mustSkip("strace", findExecutable("strace") === null) || noPython;

interface ProjectOptions {
  readonly hardware?: object;
  /** Arguments of notebook.py. */
  readonly flags?: readonly string[];
  readonly run: object;
}

/** Creates a suite with one test of notebook.py on one node. */
function project({ hardware, flags = [], run }: ProjectOptions): string {
  const dir = freshDir();
  copyFileSync(join(repoRoot, "test/search/gate/fixture/notebook.py"), join(dir, "notebook.py"));
  const database = {
    name: "notebook",
    start: {
      command: "python3",
      args: ["notebook.py", "--port", "{port}", "--data", "{data}", ...flags],
    },
    ready: { http: "/health" },
    http: {
      read: { path: "/kv/{key}" },
      write: { path: "/kv/{key}", notDone: [507] },
      greet: "/health",
    },
    ...(hardware === undefined ? {} : { hardware }),
  };
  const defaults = {
    nodes: 1,
    concurrency: 3,
    rate: 100,
    timeLimit: "3s",
  };
  const suite = { database, run: { ...defaults, ...run }, tests: [{ name: "notebook" }] };
  writeFileSync(join(dir, "kvtest.config.yaml"), JSON.stringify(suite));
  return dir;
}

interface SuiteReport {
  readonly results: readonly {
    readonly outcome: string;
    readonly because: string;
    readonly attempts: readonly { readonly dir: string; readonly verdict: string }[];
  }[];
}

/** The result of the test, and the end events of its faults. */
interface ProjectResult {
  readonly verdict: string;
  readonly because: string;
  readonly ends: readonly string[];
  readonly dir: string;
}

async function runProject(options: ProjectOptions): Promise<ProjectResult> {
  const dir = project(options);
  const { stdout, stderr } = await repeatIfBusy((seed) =>
    kvtest(["ci", "--json", "--seed", String(seed)], dir),
  );
  if (!stdout.startsWith("{")) throw new Error(stderr);
  const [result] = (JSON.parse(stdout) as SuiteReport).results;
  const attempt = result?.attempts.at(-1);
  if (typeof attempt?.dir !== "string") throw new Error(result?.because);
  const run = join(dir, attempt.dir);
  const ends = readFileSync(join(run, "history.jsonl"), "utf8")
    .split("\n")
    .filter((line) => line.includes('"phase":"end"'));
  expect(listProcesses(dir)).toEqual([]);
  return { verdict: attempt.verdict, because: result?.because ?? "", ends, dir: run };
}

const CLOCK = { clock: "libfaketime", readClock: { http: "/clock", value: "/ms" } };

/** All process ids of the node during a run. */
const readPids = (run: string): readonly string[] =>
  [...readFileSync(join(run, "logs/n1.log"), "utf8").matchAll(/^process (\d+)$/gm)].map(
    ([, pid]) => pid ?? "",
  );

/** The files of these processes that libfaketime left in shared memory. */
const findSharedMemory = (pids: readonly string[]): readonly string[] =>
  (existsSync("/dev/shm") ? readdirSync("/dev/shm") : []).filter(
    (name) => name.includes("faketime") && pids.some((pid) => name.endsWith(`_${pid}`)),
  );

describe.skipIf(noClock)("clocks by libfaketime", () => {
  const bump = { nemesis: "clock", set: ["clock.skews=bump", "clock.offset=20000..90000"] };

  test("change the clock that the node reads, and a store that does not use it is valid", async () => {
    const { verdict, because, ends, dir } = await runProject({ hardware: CLOCK, run: bump });
    expect(verdict, because).toBe("valid");
    expect(ends.length).toBeGreaterThan(0);
    for (const end of ends) {
      expect(end).toMatch(/"effective":true.*n1's clock was \d{5} ms (ahead|behind), then/);
    }
    // A killed node cannot remove the shared memory of libfaketime, so kvtest does.
    const pids = readPids(dir);
    expect(pids).toHaveLength(1);
    expect(findSharedMemory(pids)).toEqual([]);
  });

  test("cause violations in a store that depends on the clock", async () => {
    const { verdict, because } = await runProject({
      hardware: CLOCK,
      flags: ["--last-write-wins"],
      run: bump,
    });
    expect(verdict, because).toBe("invalid");
  });

  test("leave the verdict unknown without readClock", async () => {
    const { verdict, because } = await runProject({
      hardware: { clock: "libfaketime" },
      run: bump,
    });
    expect(verdict).toBe("unknown");
    expect(because).toContain("n1 does not report its clock");
  });
});

describe.skipIf(noCalls)("failing disks", () => {
  const failing = {
    nemesis: "disk",
    set: ["disk.failures=full,read-only,errors", "disk.rate=0.9..1"],
  };

  test("are counted, and a store that handles the errors is valid", async () => {
    const { verdict, because, ends } = await runProject({ run: failing });
    expect(verdict, because).toBe("valid");
    expect(ends.length).toBeGreaterThan(0);
    for (const end of ends) expect(end).toMatch(/"effective":true.*n1 had \d+ disk calls affected/);
  });

  test("cause violations in a store that ignores the errors", async () => {
    const { verdict, because } = await runProject({
      flags: ["--ignore-disk-errors"],
      run: failing,
    });
    expect(verdict, because).toBe("invalid");
  });
});

test.skipIf(noCalls || noClock)(
  "after kvtest is killed during a run, heal leaves no shared memory and no node",
  async () => {
    const run = {
      nemesis: "clock,disk",
      set: "disk.failures=full",
      timeLimit: "20s",
    };
    const dir = project({ hardware: CLOCK, run });
    const harness = spawn(process.execPath, [program, "ci", "--verbose"], {
      cwd: dir,
      stdio: ["ignore", "ignore", "pipe"],
    });
    let output = "";
    harness.stderr.on("data", (bytes: Buffer) => {
      output += bytes.toString();
    });
    const readOutput = () =>
      harness.exitCode === null ? output : `${output} exit ${harness.exitCode}`;
    expect(
      await until(
        "a disk is full",
        readOutput,
        (text) => / disk begins: | exit \d/.test(text),
        60_000,
      ),
    ).toContain("disk begins");
    const [name = ""] = readdirSync(join(dir, "runs")).filter((one) => /^\d/.test(one));
    const pids = readPids(join(dir, "runs", name));
    harness.kill("SIGKILL");
    await until(
      "the guardian has killed the node",
      () => listProcesses(dir),
      (lines) => lines.length === 0,
    );
    const healed = await kvtest(["heal", join("runs", name)], dir);
    expect(healed.exitCode, healed.stdout + healed.stderr).toBe(0);
    expect(findSharedMemory(pids)).toEqual([]);
  },
);

test.skipIf(noPython)(
  "a disk can be wiped without a hardware definition, and a single node that then loses all data is not accused",
  async () => {
    const { verdict, because, ends } = await runProject({ run: { nemesis: "wipe" } });
    expect(ends.join("\n")).toMatch(
      /"effective":true.*n1: \d+ bytes wiped, restarted with the remaining data/,
    );
    expect(verdict).toBe("unknown");
    expect(because).toContain("does not promise to survive");
  },
);

const expectRejected = async (
  options: ProjectOptions,
  env: { readonly [name: string]: string } = {},
): Promise<string> => {
  const dir = project(options);
  const { exitCode, stderr } = await execa(process.execPath, [program, "ci"], {
    cwd: dir,
    reject: false,
    env,
  });
  expect(exitCode, stderr).toBe(254);
  expect(existsSync(join(dir, "runs"))).toBe(false);
  return stderr;
};

describe("unsupported faults are rejected with a reason before the start", () => {
  test("hardware faults that the database does not declare", async () => {
    const errors = await expectRejected({ run: { nemesis: "clock" } });
    expect(errors).toContain(
      "tests[0].run: clock: no way to set the clock of a node (the database definition has no hardware.clock)",
    );
  });

  test("a program that is not installed", async () => {
    expect(await expectRejected({ run: { nemesis: "disk" } }, { PATH: "/nowhere" })).toContain(
      "disk faults require strace",
    );
  });

  test("a power failure without the programs for it", async () => {
    const torn = { nemesis: "damage", set: "damage.kinds=lose-unsynced" };
    expect(await expectRejected({ run: torn }, { PATH: "/nowhere" })).toContain(
      "unsupported damage: lose-unsynced",
    );
  });

  test("an invalid hardware definition", async () => {
    const errors = await expectRejected({ hardware: { clock: "sundial" }, run: {} });
    expect(errors).toContain("hardware");
  });
});
