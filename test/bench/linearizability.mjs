// Measures how the check of registers with distinct values scales, from file to verdict. If
// CORPUS names the folder of recorded histories, also compares `kvtest check` with the measured
// times of Porcupine: the whole process, its part from file to verdict, and for Porcupine's own
// logs only the check.
// Reports CPU time and peak memory, because other processes hardly affect them.
//
//     npm run build && node test/bench/linearizability.mjs            10 000 to 1 000 000 operations, under a minute
//     node test/bench/linearizability.mjs --full                      to 10 000 000, and all sizes of the corpus
//     node test/bench/linearizability.mjs 1000 5000                   histories of these sizes only
import { spawnSync } from "node:child_process";
import {
  closeSync,
  existsSync,
  mkdtempSync,
  openSync,
  readFileSync,
  readSync,
  rmSync,
  statSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { checkLinearizable } from "../../dist/checker/check-linearizable.js";
import { HistoryReader, readHistory } from "../../dist/checker/history/reader.js";

const self = fileURLToPath(import.meta.url);
const commandLine = fileURLToPath(new URL("../../dist/src/cli/main.js", import.meta.url));
const corpus = process.env["CORPUS"] && join(process.env["CORPUS"], "linearizability");
const [mode, ...rest] = process.argv.slice(2);
const full = mode === "--full";

if (mode === "generate") generate(rest[0], Number(rest[1]));
else if (mode === "check") report(rest[0], checkFile);
else if (mode === "warm") reportWarm(rest[0], rest[1]);
else if (mode === "logs") reportLogs();
else main();

function main() {
  const dir = mkdtempSync(join(tmpdir(), "kvtest-bench-"));
  try {
    const sizes = full || mode === undefined ? [] : [mode, ...rest].map(Number);
    const usualSizes = full ? [1e4, 1e5, 1e6, 1e7] : [1e4, 1e5, 1e6];
    growth(dir, sizes.length > 0 ? sizes : usualSizes);
    if (sizes.length > 0) return;
    if (corpus) {
      logs();
      compareWithPorcupine(dir);
    } else console.log("skipped the comparison with Porcupine: CORPUS is not set");
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

/**
 * The time per operation must not grow with the history. It is measured in a warm process, without
 * compilation.
 */
function growth(dir, sizes) {
  const warm = join(dir, "warm.jsonl");
  child("generate", warm, "200000");
  console.log("distinct values, 50 processes, 1000 keys; CPU time, medians of 5 processes");
  console.log(
    "operations       bytes   verdict   file to verdict     per operation, warm process       peak memory",
  );
  for (const size of sizes) {
    const file = join(dir, `${size}.jsonl`);
    child("generate", file, `${size}`);
    const rounds = size >= 1e7 ? 1 : 5;
    const result = median(() => child("check", file), rounds);
    const warmResult = median(() => child("warm", warm, file), rounds);
    const perOp = (warmResult.cpuMs * 1e6) / size;
    console.log(
      `${`${size}`.padStart(10)}  ${`${(statSync(file).size / 1e6).toFixed(1)} MB`.padStart(10)}  ${result.valid.padStart(8)}  ${`${(result.cpuMs / 1000).toFixed(2)} s`.padStart(16)}  ${`${perOp.toFixed(0)} ns, ${(1e3 / perOp).toFixed(2)} M/s`.padStart(34)}  ${mb(result).padStart(12)}`,
    );
    rmSync(file);
  }
}

/** Compares the times from file to verdict for generated registers and maps. */
function compareWithPorcupine(dir) {
  const { histories } = JSON.parse(readFileSync(join(corpus, "scaling.json"), "utf8"));
  const chosen = histories.filter(({ generator: { ops, procs, values, keys } }) =>
    full
      ? ops >= 10_000
      : ops === 10_000 && (keys > 0 ? procs === 50 : procs >= 20) && values === "5",
  );
  const start = median(() => program(dir, ["-e", "0"]), 5);
  console.log(
    "\nhistory                                   verdict     kvtest CPU (wall), memory   file to verdict     Porcupine check CPU, with parsing (wall), memory\n" +
      `(kvtest: the whole process, including ${start.cpuMs.toFixed(0)} ms to start Node.js, and its CPU time from file to verdict, like Porcupine's times)`,
  );
  let slower = 0;
  for (const { file, generator, verdict, porcupine } of chosen) {
    const path = join(dir, "history.jsonl");
    const args = Object.entries(generator).flatMap(([name, value]) => [`--${name}`, `${value}`]);
    spawnSync(process.execPath, [join(corpus, "generate.mjs"), path, ...args]);
    const result = median(() => program(dir, [commandLine, "check", path]));
    slower +=
      porcupine.verdict === verdict && result.fileMs > porcupine.parse_plus_check_wall_ms ? 1 : 0;
    const between = `${result.fileMs.toFixed(0)} ms`;
    const same =
      result.valid === (verdict === "ok" ? "valid" : "invalid") ? "" : `  DIFFERS from ${verdict}`;
    const ours = `${result.cpuMs.toFixed(0)} ms (${result.wallMs.toFixed(0)} ms)`.padStart(17);
    const [alone, parsed] = [porcupine.check_cpu_ms, porcupine.parse_plus_check_wall_ms].map(
      (ms) => (ms === undefined ? "-" : `${ms.toFixed(0)} ms`),
    );
    const theirs = `${alone}, ${parsed}`;
    const answer = porcupine.verdict === verdict ? "" : `  (${porcupine.verdict})`;
    console.log(
      `${file.replace("generated/", "").replace(".jsonl", "").padEnd(40)}  ${result.valid.padEnd(8)}  ${ours} ${mb(result).padStart(8)} ${between.padStart(15)}  ${theirs.padStart(24)} ${`${(porcupine.max_rss_mb ?? 0).toFixed(0)} MB`.padStart(9)}${answer}${same}`,
    );
    rmSync(path);
  }
  console.log(
    `${slower} of ${chosen.length} took longer from file to verdict than Porcupine, if its verdict was correct`,
  );
}

function mb({ rssMb }) {
  return `${rssMb.toFixed(0)} MB`;
}

function child(...args) {
  const { stdout, stderr, status } = spawnSync(process.execPath, [self, ...args], {
    encoding: "utf8",
  });
  if (status !== 0) throw new Error(`${args.join(" ")} failed: ${stderr}`);
  return stdout === "" ? null : JSON.parse(stdout);
}

function median(run, rounds = 5) {
  const result = Array.from({ length: rounds }, run).toSorted((a, b) => a.cpuMs - b.cpuMs);
  return result[Math.floor(rounds / 2)];
}

function report(file, check) {
  const valid = check(file);
  const { userCPUTime, systemCPUTime, maxRSS } = process.resourceUsage();
  console.log(
    JSON.stringify({ valid, cpuMs: (userCPUTime + systemCPUTime) / 1000, rssMb: maxRSS / 1024 }),
  );
}

/**
 * Runs Node.js and returns its resource usage. `fileMs` is the CPU time from opening the history to
 * the first output.
 */
function program(dir, args) {
  const hook = join(dir, "report-usage.cjs");
  if (!existsSync(hook)) writeFileSync(hook, `(${reportUsage.toString()})();\n`);
  const { status, output } = spawnSync(process.execPath, ["--require", hook, ...args], {
    stdio: ["ignore", "ignore", "ignore", "pipe"],
    encoding: "utf8",
  });
  return {
    valid: ["valid", "invalid", "unknown"][status] ?? `exit ${status}`,
    ...JSON.parse(output[3]),
  };
}

function reportUsage() {
  const fs = require("node:fs");
  const startUsage = process.cpuUsage();
  const cpuMs = () => {
    const { user, system } = process.cpuUsage(startUsage);
    return (user + system) / 1000;
  };
  let [openedMs, outputMs] = [null, null];
  for (const name of ["statSync", "readFileSync", "openSync", "createReadStream"]) {
    const original = fs[name];
    fs[name] = (path, ...rest) => {
      if (`${path}`.endsWith("history.jsonl")) openedMs ??= cpuMs();
      return original(path, ...rest);
    };
  }
  const { write } = process.stdout;
  process.stdout.write = (...args) => {
    outputMs ??= cpuMs();
    return write.apply(process.stdout, args);
  };
  process.on("exit", () => {
    const rssMb = process.resourceUsage().maxRSS / 1024;
    const used = {
      cpuMs: cpuMs() + (startUsage.user + startUsage.system) / 1000,
      wallMs: performance.now(),
      rssMb,
      fileMs: outputMs - openedMs,
    };
    fs.writeSync(3, JSON.stringify(used));
  });
}

/**
 * Checks Porcupine's logs of etcd and of a key-value store five times in one process, without the
 * time to read them.
 */
function logs() {
  const { verdicts, passes, porcupineMs } = child("logs");
  const median = passes.toSorted((a, b) => a - b)[2];
  console.log(
    `\nlogs of etcd and kv, check CPU of all ${verdicts.of} (verdicts: ${verdicts.same} of ${verdicts.of}): kvtest ${passes.map((ms) => ms.toFixed(0)).join(", ")} ms in turn, median ${median.toFixed(0)} ms; Porcupine ${porcupineMs.toFixed(0)} ms`,
  );
}

function reportLogs() {
  const { histories } = JSON.parse(readFileSync(join(corpus, "answers.json"), "utf8"));
  const chosen = histories.filter(({ format }) => format === "etcd-log" || format === "kv-txt");
  const read = chosen.map(({ file, verdict, porcupine }) => {
    const found = readHistory(readFileSync(join(corpus, file)));
    if (found.ok === false) throw new Error(`${file} is not a history`);
    return {
      history: found.history,
      expected: verdict === "ok" ? "valid" : "invalid",
      porcupineMs: (porcupine.strict_failed_cas_no_hash ?? porcupine.partitioned_by_key_with_hash)
        .check_cpu_ms,
    };
  });
  let same = 0;
  const passes = Array.from({ length: 5 }, () => {
    const before = process.cpuUsage();
    const answers = read.map(({ history }) => checkLinearizable(history).status);
    const { user, system } = process.cpuUsage(before);
    same = answers.filter((valid, i) => valid === read[i].expected).length;
    return (user + system) / 1000;
  });
  const porcupineMs = read.reduce((sum, one) => sum + one.porcupineMs, 0);
  console.log(JSON.stringify({ verdicts: { same, of: read.length }, passes, porcupineMs }));
}

/** Reports the CPU time of one check in a process that has done others before. */
function reportWarm(warm, file) {
  for (let round = 0; round < 3; round++) checkFile(warm);
  // Short histories are checked several times, because a single check takes less than a clock tick.
  const rounds = Math.max(1, Math.round(2e7 / statSync(file).size));
  const before = process.cpuUsage();
  let valid = "";
  for (let round = 0; round < rounds; round++) valid = checkFile(file);
  const { user, system } = process.cpuUsage(before);
  console.log(
    JSON.stringify({
      valid,
      cpuMs: (user + system) / 1000 / rounds,
      rssMb: process.resourceUsage().maxRSS / 1024,
    }),
  );
}

function checkFile(file) {
  const reader = new HistoryReader();
  eachChunk(file, (chunk) => reader.push(chunk));
  const read = reader.end();
  return read.ok ? checkLinearizable(read.history).status : "no history";
}

function eachChunk(file, take) {
  const descriptor = openSync(file, "r");
  const chunk = Buffer.allocUnsafe(1 << 20);
  for (let size = readSync(descriptor, chunk); size > 0; size = readSync(descriptor, chunk)) {
    take(chunk.subarray(0, size));
  }
  closeSync(descriptor);
}

/**
 * A simulated map of registers: half reads, a quarter writes of new values, a quarter cas, 1 %
 * crash.
 */
function generate(file, operations) {
  const [processes, keys] = [50, 1000];
  let seed = 7;
  const draw = () => {
    seed = (seed + 0x6d2b79f5) >>> 0;
    let x = Math.imul(seed ^ (seed >>> 15), 1 | seed);
    x = (x + Math.imul(x ^ (x >>> 7), 61 | x)) ^ x;
    return ((x ^ (x >>> 14)) >>> 0) / 2 ** 32;
  };
  const held = Array.from({ length: keys }, () => null);
  const running = Array.from({ length: processes }, () => null);
  const names = running.map((_, process) => process);
  const descriptor = openSync(file, "w");
  let [lines, index, begun, value, open, nextProcess] = ["", 0, 0, 0, 0, processes];
  const write = (slot, type, { f, key }, v) => {
    lines += `{"index":${index},"time":${1000 * index},"process":${names[slot]},"type":"${type}","f":"${f}","key":"k${key}","value":${JSON.stringify(v)}}\n`;
    index++;
    if (lines.length > 1 << 20) {
      writeSync(descriptor, lines);
      lines = "";
    }
  };
  while (begun < operations || open > 0) {
    const slot = Math.floor(draw() * processes);
    const op = running[slot];
    if (op === null) {
      if (begun === operations) continue;
      const key = Math.floor(draw() * keys);
      let f = "read";
      if (draw() >= 0.5) f = draw() < 0.5 ? "write" : "cas";

      let argument;
      if (f === "read") argument = null;
      else if (f === "write") argument = ++value;
      else argument = [held[key], ++value];

      running[slot] = { f, key, argument, result: undefined };
      write(slot, "invoke", running[slot], argument);
      begun++;
      open++;
    } else if (op.result === undefined) {
      op.result = op.f === "read" ? held[op.key] : op.argument;
      if (op.f === "write") held[op.key] = op.argument;
      if (op.f === "cas" && held[op.key] === op.argument[0]) held[op.key] = op.argument[1];
      else if (op.f === "cas") op.result = null;
    } else {
      running[slot] = null;
      open--;
      if (draw() < 0.01) {
        write(slot, "info", op, op.argument);
        names[slot] = nextProcess++;
      } else {
        write(
          slot,
          op.f === "cas" && op.result === null ? "fail" : "ok",
          op,
          op.result ?? op.argument,
        );
      }
    }
  }
  writeSync(descriptor, lines);
  closeSync(descriptor);
}
