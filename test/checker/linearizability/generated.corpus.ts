/**
 * Checks the histories of the corpus's generator with `kvtest check FILE`. Each must have the
 * recorded verdict and use less than 2 GB of memory. `SOAK=1 npm run test:corpus` checks all 128,
 * which takes some minutes; otherwise, those with the most processes of two sizes are checked.
 */

import { spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { isSoakRun } from "../../support/rounds.js";

const repoRoot = fileURLToPath(new URL("../../../", import.meta.url));
const corpus = join(repoRoot, "../shared/corpus/linearizability");
const bench = join(repoRoot, "test/bench/reading.mjs");
const present = existsSync(corpus);
if (!present) console.log(`skipped: the generator is missing: ${corpus}`);

interface Scaling {
  readonly histories: readonly {
    readonly file: string;
    readonly generator: {
      readonly ops: number;
      readonly procs: number;
      readonly [name: string]: string | number;
    };
    readonly verdict: "ok" | "illegal";
  }[];
}

test.skipIf(!present)("generated registers and maps have the recorded verdict", () => {
  const scaling = JSON.parse(readFileSync(join(corpus, "scaling.json"), "utf8")) as Scaling;
  const histories = scaling.histories.filter(
    ({ generator: { ops, procs } }) =>
      isSoakRun || (ops === 1000 && procs >= 20) || (ops === 10_000 && procs === 50),
  );
  const dir = mkdtempSync(join(tmpdir(), "kvtest-corpus-"));
  const wrong: string[] = [];
  let largestMb = 0;
  try {
    for (const { file, generator, verdict } of histories) {
      const path = join(dir, "history.jsonl");
      const options = Object.entries(generator).flatMap(([name, value]) => [
        `--${name}`,
        String(value),
      ]);
      const generated = spawnSync(
        process.execPath,
        [join(corpus, "generate.mjs"), path, ...options],
        {
          encoding: "utf8",
        },
      );
      expect(generated.status, generated.stderr).toBe(0);
      const checked = spawnSync(process.execPath, [bench, "check", path], { encoding: "utf8" });
      const found = JSON.parse(checked.stdout) as { status: number; cpuMs: number; rssMb: number };
      const valid = ["valid", "invalid", "unknown"][found.status] ?? checked.stderr;
      if (valid !== (verdict === "ok" ? "valid" : "invalid")) wrong.push(`${file}: ${valid}`);
      largestMb = Math.max(largestMb, found.rssMb);
      console.log(
        `${file.padEnd(60)} ${valid.padEnd(8)} ${found.cpuMs.toFixed(0)} ms ${found.rssMb.toFixed(0)} MB`,
      );
    }
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
  console.log(
    `${histories.length - wrong.length} of ${histories.length} agree; at most ${largestMb.toFixed(0)} MB`,
  );
  expect(wrong).toEqual([]);
  expect(histories.length).toBe(isSoakRun ? 128 : 32);
  expect(largestMb).toBeLessThan(2048);
});
