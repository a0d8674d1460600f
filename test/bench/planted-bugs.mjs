// Measures how many planted bugs one campaign command finds, without any setting for a bug. A count
// of runs gives the same result on every machine, and 100 take up to a minute of processor time.
// Run it after a build:
//
//   node test/bench/planted-bugs.mjs [runs for each bug] [beginning of the bugs' names]
//
// Most of the bugs are patches, and for each of those it builds a variant of kvtest.
//
// With 100 runs it finds 45 of 57. The others need a coincidence that a run of about seven trials
// seldom has:
// - abd-ack-before-fsync, quorum-ack-before-fsync: several nodes with slow disks crash right after
//   a write.
// - raft-term-not-durable, raft-vote-not-durable, leader-vote-not-durable: a voter restarts between
//   the requests of two candidates. leader-compaction-loses-vote also needs a compaction before
//   that restart.
// - quorum-dot-reused: a deleted key is written again just as its tombstone is collected.
// - quorum-transfer-dropped-before-ack: a transfer is lost during a removal, for a key that another
//   replica lacks too.
// - raft-commits-earlier-term: several leaders in a row fall with entries that are partly
//   replicated.
// Three cannot be drawn: raft-lease-unbounded needs a clock fault, which simulations lack, and
// raft-config-not-logged and raft-config-before-own-term need several changes of the voters at
// once.
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createJiti } from "jiti";

/** @type {{ ALL_BUGS: { name: string }[], buildKvtest: (name: string, dir: string) => string }} */
const { ALL_BUGS, buildKvtest } = await createJiti(import.meta.url).import(
  "../store/reference/server/hunt/variants.ts",
);

const [runs = "100", prefix = ""] = process.argv.slice(2);
const names = ALL_BUGS.map(({ name }) => name).filter((name) => name.startsWith(prefix));
const cwd = mkdtempSync(join(tmpdir(), "kvtest-bench-"));
const missed = [];
try {
  for (const name of names) {
    const kvtest = buildKvtest(name, cwd);
    const words = [
      "campaign",
      "--simulate",
      "--fail-fast",
      "--json",
      "--jobs",
      "1",
      "--set",
      `bug=${name}`,
      "--runs",
      runs,
    ];
    const { stdout, stderr } = spawnSync(process.execPath, [kvtest, ...words], {
      cwd,
      encoding: "utf8",
    });
    if (!stdout.startsWith("{")) throw new Error(stderr);
    const { outcome, attempts } = JSON.parse(stdout).results[0];
    const { outline, tookMs } = attempts[0];
    if (outcome !== "fail") missed.push(name);
    console.log(
      `${name}: ${outcome === "fail" ? outline.title : "missed"}, ${(tookMs / 1000).toFixed(1)} s`,
    );
  }
} finally {
  rmSync(cwd, { recursive: true });
}
console.log(
  `found ${names.length - missed.length} of ${names.length}; missed: ${missed.join(", ") || "none"}`,
);
