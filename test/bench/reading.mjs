// Measures the time to read histories of increasing size, compared with JSON.parse of each line,
// which only creates objects, and the total time of `kvtest check`. Reports the CPU time of a
// process, and the best of several runs.
//
//   npm run build && node test/bench/reading.mjs [operations ...]       default 10000 to 1000000; 10000000 takes minutes
import { spawnSync } from "node:child_process";
import { createReadStream, mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const self = fileURLToPath(import.meta.url);
const generator = fileURLToPath(new URL("linearizability.mjs", import.meta.url));
const [mode, ...rest] = process.argv.slice(2);

if (mode === "read") await report(rest[0], readHistory);
else if (mode === "parse") await report(rest[0], parseLines);
else if (mode === "check") await reportCommand(rest);
else main([mode, ...rest].filter((size) => size !== undefined).map(Number));

function main(sizes) {
  const dir = mkdtempSync(join(tmpdir(), "kvtest-bench-"));
  console.log(
    "operations       bytes   JSON.parse by line         reading  operations/s     all checks   peak memory",
  );
  try {
    for (const size of sizes.length === 0 ? [1e4, 1e5, 1e6] : sizes) {
      const file = join(dir, `${size}.jsonl`);
      spawnSync(process.execPath, [generator, "generate", file, `${size}`]);
      const bytes = statSync(file).size;
      const rounds = size > 1e6 ? 1 : 5;
      const speed = ({ cpuMs }) =>
        `${cpuMs.toFixed(0)} ms, ${(bytes / 1e3 / cpuMs).toFixed(0)} MB/s`.padStart(19);
      const [parsed, read] = ["parse", "read"].map((each) => best(rounds, [each, file]));
      const all = best(rounds, ["check", file]);
      console.log(
        `${`${size}`.padStart(10)} ${`${(bytes / 1e6).toFixed(1)} MB`.padStart(11)} ${speed(parsed)} ${speed(read)} ${((size / read.cpuMs) * 1000).toFixed(0).padStart(13)} ${seconds(all)} ${`${all.rssMb.toFixed(0)} MB`.padStart(12)}`,
      );
      rmSync(file);
    }
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

function seconds({ cpuMs }) {
  return `${(cpuMs / 1000).toFixed(2)} s`.padStart(14);
}

function best(rounds, args) {
  const results = Array.from({ length: rounds }, () => {
    const { stdout, stderr, status } = spawnSync(process.execPath, [self, ...args], {
      encoding: "utf8",
    });
    if (status !== 0) throw new Error(`${args.join(" ")} failed: ${stderr}`);
    return JSON.parse(stdout);
  });
  return results.toSorted((a, b) => a.cpuMs - b.cpuMs)[0];
}

async function report(file, read) {
  const begun = process.cpuUsage();
  await read(file);
  const { user, system } = process.cpuUsage(begun);
  console.log(
    JSON.stringify({ cpuMs: (user + system) / 1000, rssMb: process.resourceUsage().maxRSS / 1024 }),
  );
}

/** Executes the command, and prints its resource usage instead of the verdict. */
async function reportCommand(args) {
  const print = process.stdout.write.bind(process.stdout);
  process.stdout.write = () => true;
  process.on("exit", (status) => {
    const { userCPUTime, systemCPUTime, maxRSS } = process.resourceUsage();
    print(
      JSON.stringify({ status, cpuMs: (userCPUTime + systemCPUTime) / 1000, rssMb: maxRSS / 1024 }),
    );
  });
  process.argv = [process.argv[0], "kvtest", "check", ...args];
  await import("../../dist/src/cli/main.js");
}

async function readHistory(file) {
  const { readHistoryFile } = await import("../../dist/src/result/directory/history-file.js");
  if (!(await readHistoryFile(file, {})).ok) throw new Error("not a history");
}

/** Reads in chunks, because Node.js limits the length of a string. */
async function parseLines(file) {
  let [events, rest] = [0, ""];
  for await (const chunk of createReadStream(file, {
    encoding: "latin1",
    highWaterMark: 1 << 20,
  })) {
    const lines = `${rest}${chunk}`.split("\n");
    rest = lines.pop();
    for (const line of lines) events += JSON.parse(line) ? 1 : 0;
  }
  if (events === 0) throw new Error("no events");
}
