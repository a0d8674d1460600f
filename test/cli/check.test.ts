import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { expect, test } from "vitest";
import type { RunVerdict } from "../../checker/judge.js";
import { longTest } from "../support/long-tests.js";
import { lastLine, linesWith } from "../support/wording.js";
import { type CommandResult, freshDir, kvtest, kvtestHere, repoRoot } from "./kvtest.js";

const stale = join(repoRoot, "runs/gallery/stale-read-from-a-follower");

/**
 * Without its directory. The run does not record how it ended, so as a run it can be invalid, but
 * never valid.
 */
function copyHistory(): string {
  const file = join(freshDir(), "history.jsonl");
  copyFileSync(join(stale, "history.jsonl"), file);
  return file;
}

const txn = (process: number, type: string, value: unknown) => ({ process, type, f: "txn", value });

async function refused(...flags: string[]): Promise<unknown> {
  const { exitCode, stderr } = await kvtestHere(["check", stale, ...flags]);
  return [exitCode, stderr.includes("    at "), stderr];
}

longTest(
  "--expect accepts every name of a model, and only that model decides the verdict",
  async () => {
    const results = await Promise.all(
      ["monotonic-reads", "MR", "pram", "sequential,monotonic-reads"].map(async (models) => {
        const { exitCode, stdout } = await kvtestHere([
          "check",
          copyHistory(),
          "--expect",
          models,
          "--json",
        ]);
        return [models, exitCode, (JSON.parse(stdout) as RunVerdict).expectedChecks];
      }),
    );
    expect(results).toEqual([
      ["monotonic-reads", 0, ["consistency", "tested"]],
      ["MR", 0, ["consistency", "tested"]],
      ["pram", 1, ["consistency", "tested"]],
      ["sequential,monotonic-reads", 1, ["consistency", "tested"]],
    ]);
  },
);

test("a run that does not record its end does not pass", async () => {
  const { exitCode, stdout } = await kvtestHere(["check", stale, "--expect", "monotonic-reads"]);
  expect(exitCode).toBe(2);
  expect(stdout.split("\n")[1]).toMatchInlineSnapshot(
    `"The history does not record how the run ended."`,
  );
});

test("for register histories, the strongest model that holds is reported", async () => {
  const { verdicts } = JSON.parse(
    (await kvtestHere(["check", stale, "--json"])).stdout,
  ) as RunVerdict;
  expect(verdicts.find(({ checker }) => checker === "consistency")?.because).toMatch(
    /^Holds: .*Weakest violated model/,
  );
});

test("the share of stale reads and its confidence interval are reported as text and as JSON", async () => {
  const { stdout } = await kvtestHere(["check", stale, "--verbose"]);
  expect(stdout).toMatch(/17\s%,\s+95\s%\s+interval\s+13-21\s%/);
  const { verdicts } = JSON.parse(
    (await kvtestHere(["check", stale, "--json"])).stdout,
  ) as RunVerdict;
  const details = Object.fromEntries(verdicts.map((verdict) => [verdict.checker, verdict.details]));
  expect(details).toMatchObject({
    fresh: { stale: 58, interval: [expect.any(Number), expect.any(Number)] },
  });
});

const op = (f: string, value: unknown, result = value) => [
  { process: 0, type: "invoke", f, key: "x", value },
  { process: 0, type: "ok", f, key: "x", value: result },
];

test("imported transactions are checked against the expected isolation level", async () => {
  const file = join(freshDir(), "skew.jsonl");
  const lines = [
    txn(0, "invoke", [
      ["r", "x", null],
      ["append", "y", 1],
    ]),
    txn(1, "invoke", [
      ["r", "y", null],
      ["append", "x", 1],
    ]),
    txn(0, "ok", [
      ["r", "x", []],
      ["append", "y", 1],
    ]),
    txn(1, "ok", [
      ["r", "y", []],
      ["append", "x", 1],
    ]),
    txn(0, "invoke", [
      ["r", "x", null],
      ["r", "y", null],
    ]),
    txn(0, "ok", [
      ["r", "x", [1]],
      ["r", "y", [1]],
    ]),
  ];
  writeFileSync(file, lines.map((line) => `${JSON.stringify(line)}\n`).join(""));
  const exitCodeWith = async (...flags: string[]) =>
    (await kvtestHere(["check", file, "--workload", "list-append", ...flags])).exitCode;
  expect([
    await exitCodeWith(),
    await exitCodeWith("--expect", "serializable"),
    await exitCodeWith("--expect", "snapshot-isolation"),
  ]).toEqual([1, 1, 0]);
});

test("unknown models and workloads are rejected with a list of the known ones, and so are useless combinations", async () => {
  expect(await refused("--expect", "perfect")).toEqual([
    254,
    false,
    expect.stringContaining("read-your-writes"),
  ]);
  expect(await refused("--workload", "ledger")).toEqual([
    254,
    false,
    expect.stringContaining("list-append"),
  ]);
  expect(await refused("--workload", "set", "--expect", "causal")).toEqual([
    254,
    false,
    expect.stringContaining("not set"),
  ]);
});

const readOutput = ({ exitCode, stdout, stderr }: CommandResult) => ({
  exitCode,
  stdout,
  // The draft of a module follows after an empty line.
  problems: stderr
    .split(/\n *\n/)[0]!
    .split("\n")
    .slice(1),
});

/** The output of `kvtest check` for these lines. */
async function checkLines(lines: readonly unknown[], ...flags: string[]) {
  const file = join(freshDir(), "txns.jsonl");
  writeFileSync(file, joinLines(lines));
  return readOutput(await kvtestHere(["check", file, ...flags]));
}

/** The same for these lines as a file, as a gzipped file, and on standard input. */
async function checkAllInputs(lines: readonly unknown[]) {
  const file = join(freshDir(), "txns.jsonl.gz");
  const text = joinLines(lines);
  writeFileSync(file, gzipSync(text));
  const packed = kvtestHere(["check", file]);
  const piped = kvtest(["check", "-"], repoRoot, text);
  return [await checkLines(lines), readOutput(await packed), readOutput(await piped)];
}

const joinLines = (lines: readonly unknown[]): string =>
  lines.map((line) => `${typeof line === "string" ? line : JSON.stringify(line)}\n`).join("");

const append = (key: string, value: number) => [["append", key, value]];

test("an invalid history is rejected with its first three problems, from files and standard input", async () => {
  const lines = [
    txn(0, "invoke", append("x", 1)),
    txn(1, "okay", append("x", 4)),
    txn(2, "invoke", { append: "x" }),
    "nonsense",
    '{"process":5,"type":"invoke","f":"txn","value":[["append","x",6]',
  ];
  for (const { exitCode, stdout, problems } of await checkAllInputs(lines)) {
    expect([exitCode, stdout]).toEqual([254, ""]);
    expect(problems).toMatchInlineSnapshot(`
      [
        "  line 2: "type" is "okay" (expected invoke, ok, fail or info)",
        "  line 4: expected an event: nonsense",
        "  line 5: the file ends before this event does",
        "  and 1 more",
      ]
    `);
  }
});

test("repeated lines, unknown micro-operations and values written twice are input errors", async () => {
  const numbered = [
    txn(0, "invoke", append("x", 1)),
    txn(0, "ok", append("x", 1)),
    txn(0, "invoke", append("x", 2)),
  ];
  const repeated = numbered.map((event, i) => ({ index: i === 2 ? 1 : i, ...event }));
  const unknown = [...numbered.slice(0, 2), txn(1, "invoke", [["increment", "x", 1]])];
  for (const { exitCode, problems } of await checkAllInputs(repeated)) {
    expect(exitCode).toBe(254);
    expect(problems[0]).toMatchInlineSnapshot(
      `"  line 3: "index" is 1 after 1: lines are duplicated or out of order"`,
    );
  }
  const result = await checkLines(unknown);
  expect(result.exitCode).toBe(254);
  expect(result.problems).toMatchInlineSnapshot(`
    [
      "  line 3: [["increment","x",1]] is no transaction (expected a list of [r, w or append, key, value])",
    ]
  `);
  const edn = [0, 1].map(
    (process) => `{:process ${process}, :type :ok, :f :txn, :value [[:append :x 1]]}`,
  );
  const { exitCode, problems } = await checkLines(edn, "--workload", "list-append");
  expect(exitCode).toBe(254);
  expect(problems[0]).toMatchInlineSnapshot(
    `"  line 2: 1 is appended to key "x" a second time: elements must be unique per key, unless the other append failed or timed out"`,
  );
});

test("a stale register read violates strict serializability, but not serializability", async () => {
  const lines = [
    [0, "w", 1],
    [0, "w", 2],
    [1, "r", 1],
  ].flatMap(([process, f, value]) => [
    txn(Number(process), "invoke", [[f, "x", f === "r" ? null : value]]),
    txn(Number(process), "ok", [[f, "x", value]]),
  ]);
  const cases: readonly (readonly [string[], number, string[]])[] = [
    [[], 1, ["G-single-item-realtime"]],
    [["--expect", "serializable"], 0, []],
  ];
  for (const [flags, code, types] of cases) {
    const { exitCode, stdout } = await checkLines(
      lines,
      "--workload",
      "rw-register",
      "--json",
      ...flags,
    );
    const { verdicts, expectedChecks } = JSON.parse(stdout) as RunVerdict;
    const [isolation] = verdicts as readonly {
      readonly details: { readonly anomalyTypes: readonly string[] };
    }[];
    expect([flags, exitCode, expectedChecks, isolation?.details.anomalyTypes]).toEqual([
      flags,
      code,
      ["isolation", "tested"],
      types,
    ]);
  }
});

longTest(
  "the workload is detected from the operations, and printed with other assumptions",
  async () => {
    const lines = ["invoke", "ok"].map((type) => ({
      process: "auditor",
      type,
      value: [["r", "x", type === "ok" ? [1] : null]],
    }));
    for (const { exitCode, stdout } of await checkAllInputs(lines)) {
      expect(exitCode).toBe(1);
      expect(linesWith(stdout, "--workload")).toMatchInlineSnapshot(
        `"Read as JSON: 1 transaction by 1 client, judged as list-append (override with --workload or --model)"`,
      );
      expect(stdout).toContain('"auditor" is client 0');
    }
  },
);

test("flags for transactions are rejected for a history without transactions", async () => {
  const { exitCode, stderr } = await kvtestHere([
    "check",
    stale,
    "--set",
    "workload.negative-balances=on",
  ]);
  expect([exitCode, stderr.includes("    at ")]).toEqual([254, false]);
  expect(lastLine(stderr)).toMatchInlineSnapshot(
    `"--set workload.negative-balances: has no effect with --workload unique-register"`,
  );
});

test("with --workload unique-register, a value written twice is reported with its line", async () => {
  const lines = [1, 1].flatMap((value) => op("write", value)).concat(op("read", null, 1));
  const result = await checkLines(lines, "--workload", "unique-register");
  expect(result).toEqual({ exitCode: 254, stdout: "", problems: expect.any(Array) });
  expect(result.problems).toMatchInlineSnapshot(`
    [
      "  line 3: 1 is written to key "x" although line 1 wrote it before: every value must be written once",
    ]
  `);
  expect((await checkLines(lines)).exitCode).toBe(0);
});

test("all invalid options are reported together", async () => {
  const { exitCode, stderr } = await kvtestHere(
    [
      "check",
      "nowhere.jsonl",
      "--model",
      "shelf",
      "--steps-max",
      "many",
      "--expect",
      "MR,best,most",
    ],
    freshDir(),
  );
  expect(exitCode).toBe(254);
  expect(
    stderr.split("\n").map((line) => line.replace(/expected.*/, "expected")),
  ).toMatchInlineSnapshot(`
    [
      "kvtest: cannot check this history:",
      "  nowhere.jsonl: no such file or directory",
      "  --steps-max many: expected",
      "  invalid value for --model: "shelf" (expected",
      "  --expect "best": expected",
      "  --expect "most": expected",
    ]
  `);
  const budgets = await Promise.all(
    ["0", "-1", "1.5", "", "1e99"].map((steps) => refused("--steps-max", steps)),
  );
  expect(budgets.map((answer) => (answer as readonly unknown[]).slice(0, 2))).toEqual(
    budgets.map(() => [254, false]),
  );
  expect(await refused("--workload", "set", "--steps-max", "9", "--model", "lock")).toEqual([
    254,
    false,
    expect.stringMatching(/--model: .*--workload set\n.*--steps-max: .*--workload set/),
  ]);
});

longTest(
  "a file, which is read in columns, and standard input, which is not, have the same verdict",
  async () => {
    const path = join(stale, "history.jsonl");
    const history = readFileSync(path, "utf8");
    const begin = history.split("\n").slice(0, 40).join("\n");
    const prefix = join(freshDir(), "prefix.jsonl");
    writeFileSync(prefix, begin);
    for (const [file, text, exit] of [
      [path, history, 1],
      [prefix, begin, 0],
    ] as const) {
      const flags = ["--json"];
      const answers = await Promise.all([
        kvtestHere(["check", file, ...flags]),
        kvtest(["check", "-", ...flags], repoRoot, text),
      ]);
      expect(answers.map(({ exitCode }) => exitCode)).toEqual([exit, exit]);
      const [fromFile, fromPipe] = answers.map(({ stdout }) => stdout.replace(/"steps":\d+/, ""));
      expect(fromFile).toEqual(fromPipe);
    }
  },
);
