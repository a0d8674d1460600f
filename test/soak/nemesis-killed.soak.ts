/** Kills kvtest with SIGKILL during 50 random schedules. `kvtest heal` must revert everything. */

import { expect, test } from "vitest";
import { type KilledResult, killRun } from "../cli/killed.js";
import { rounds } from "../support/rounds.js";

const SEED = Number(process.env["SEED"] ?? Math.floor(Math.random() * 1e6));

async function repeat(
  count: number,
  run: (seed: number, n: number) => Promise<KilledResult>,
): Promise<void> {
  console.log(`SEED=${SEED}`);
  const open = new Map<string, number>();
  let idle = 0;
  for (let n = 0; n < count; n++) {
    const killed = await run(SEED, n);
    expect({ n, traces: killed.traces, again: killed.again }).toEqual({ n, traces: [], again: [] });
    if (killed.open.length === 0) idle += 1;
    for (const undo of killed.open) open.set(undo, (open.get(undo) ?? 0) + 1);
  }
  console.log(
    `${count} kills, ${idle} of them without open undo entries; reverted:`,
    Object.fromEntries(open),
  );
  expect(idle).toBeLessThan(count / 2);
}

test("heal reverts the faults of kvtest run, with or without its guardian", async () => {
  await repeat(rounds(50), killRun);
});
