// Measures how many outages the walks of a gate make in a second, compared with the named trials that
// take one node away under load. Run it after a build, on an idle machine:
//
//   node test/bench/walks.mjs [time of the walks] [definition of a database] [command...]
//
// The default is the reference store with Raft. The command is another tool to compare with instead.
// It must test the same database, and print JSON with the number of its outages as `steps`.
import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";

const KVTEST = fileURLToPath(new URL("../../dist/src/cli/main.js", import.meta.url));
const [time = "1m", definition, ...command] = process.argv.slice(2);
const cwd = mkdtempSync(join(tmpdir(), "kvtest-bench-"));

/** Returns the outages per second of a gate with these trials. */
function measure(trials) {
  const suite = definition
    ? { database: resolve(definition), run: { trials } }
    : { run: { mode: "raft", nodes: 3, trials } };
  writeFileSync(join(cwd, "kvtest.config.yaml"), JSON.stringify(suite));
  const words = [KVTEST, "ci", "--json", "--seed", "1", "--for", time];
  const { status, stdout, stderr } = spawnSync(process.execPath, words, { cwd, encoding: "utf8" });
  if (status !== 0) throw new Error(stdout + stderr);

  const [{ outline, tookMs }] = JSON.parse(stdout).results[0].attempts;
  const { outages } = outline.reached.totals;
  const seconds = tookMs / 1000;
  console.log(`${trials}: ${outages} outages in ${seconds.toFixed(0)} s; ${outline.outcomes}`);
  return outages / seconds;
}

/** Returns the outages per second of the other tool. */
function measureCommand() {
  const beganMs = performance.now();
  const { steps } = JSON.parse(execFileSync(command[0], command.slice(1), { encoding: "utf8" }));
  const seconds = (performance.now() - beganMs) / 1000;
  console.log(`the other tool: ${steps} outages in ${seconds.toFixed(0)} s`);
  return steps / seconds;
}

try {
  const ratio =
    measure("walk") / (command.length > 0 ? measureCommand() : measure("isolated,paused,down"));
  console.log(`Walks make ${ratio.toFixed(2)} times as many outages in a second.`);
} finally {
  rmSync(cwd, { recursive: true });
}
