// Measures how many outages the walks of a gate make in a second, compared with the scripts that
// take one node away under load. Run it after a build, on an idle machine:
//
//   node test/bench/walks.mjs [time of the walks] [definition of a database]
//
// The default is the reference store with Raft.
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";

const KVTEST = fileURLToPath(new URL("../../dist/src/cli/main.js", import.meta.url));
const [time = "1m", definition] = process.argv.slice(2);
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

  const [{ outline, tookMs, otherDirs }] = JSON.parse(stdout).results[0].attempts;
  const { outages } = outline.reached.totals;
  const seconds = tookMs / 1000;
  console.log(
    `${trials}: ${outages} outages in ${seconds.toFixed(0)} s on ${otherDirs.length + 1} clusters; ${outline.outcomes}`,
  );
  return outages / seconds;
}

try {
  const ratio = measure("walk") / measure("isolated,paused,down");
  console.log(`Walks make ${ratio.toFixed(1)} times as many outages in a second.`);
} finally {
  rmSync(cwd, { recursive: true });
}
