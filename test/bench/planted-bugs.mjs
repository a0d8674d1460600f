// Measures how many planted bugs one campaign command finds, without any setting for a bug. A count of runs gives the same
// result on every machine, and 900 take about a minute of processor time. Run it after a build:
//
//   node test/bench/planted-bugs.mjs [runs for each bug] [beginning of the bugs' names]
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { PLANTED_BUGS } from "../../dist/src/reference/server/protocol/planted-bugs.js";

const [runs = "900", prefix = ""] = process.argv.slice(2);
const kvtest = fileURLToPath(new URL("../../dist/src/cli/main.js", import.meta.url));
const names = PLANTED_BUGS.map(({ name }) => name).filter((name) => name.startsWith(prefix));
const cwd = mkdtempSync(join(tmpdir(), "kvtest-bench-"));
const missed = [];
try {
  for (const name of names) {
    const words = ["campaign", "--simulate", "--fail-fast", "--json", "--jobs", "1", "--bug", name, "--runs", runs];
    const { stdout, stderr } = spawnSync(process.execPath, [kvtest, ...words], { cwd, encoding: "utf8" });
    if (!stdout.startsWith("{")) throw new Error(stderr);
    const report = JSON.parse(stdout);
    const [found] = report.tests[0].violations;
    if (found === undefined) missed.push(name);
    console.log(`${name}: ${found?.title ?? "missed"}, ${report.runs} runs, ${(report.costMs / 1000).toFixed(1)} s`);
  }
} finally {
  rmSync(cwd, { recursive: true });
}
console.log(`found ${names.length - missed.length} of ${names.length}; missed: ${missed.join(", ") || "none"}`);
