/** Clock faults of external programs, by libfaketime. */

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { afterAll, afterEach, expect, test } from "vitest";
import type { Fault } from "../../nemesis/fault.js";
import { heal } from "../../nemesis/heal.js";
import { createFakeClock, findFaketime, removeFaketimeFiles } from "../../nemesis/host/faketime.js";
import { readProcessId } from "../../nemesis/host/processes.js";
import { openUndoJournal } from "../../nemesis/host/undo-journal.js";
import { createInjector } from "../../nemesis/inject/injector.js";
import type { InjectionResult, Target } from "../../nemesis/system.js";
import { waitUntil } from "./network/peers.js";

/**
 * Whether to skip tests that need a missing program or permission. CI has everything installed and
 * skips nothing.
 */
function mustSkip(what: string, isMissing: boolean): boolean {
  if (!isMissing) return false;
  console.log(`skipped: ${what} is missing`);
  return process.env["CI"] !== "true";
}
const noClock = mustSkip("libfaketime", findFaketime() === null);

const folder = mkdtempSync(join(tmpdir(), "kvtest-foreign-"));
const programs: Program[] = [];
afterEach(async () => {
  for (const { child } of programs.splice(0)) {
    const exited =
      child.exitCode === null && child.signalCode === null ? once(child, "exit") : null;
    child.kill("SIGKILL");
    await exited;
    removeFaketimeFiles(child.pid!);
  }
});
afterAll(() => rmSync(folder, { recursive: true }));

interface Program {
  readonly child: ChildProcess;
  ask(line: string): Promise<string>;
}

function program(
  command: readonly string[],
  env: { readonly [name: string]: string } = {},
): Program {
  const [first = "", ...rest] = command;
  const child = spawn(first, rest, {
    stdio: ["pipe", "pipe", "inherit"],
    env: { ...process.env, ...env },
  });
  const answers: string[] = [];
  createInterface({ input: child.stdout }).on("line", (line) => answers.push(line));
  const started = {
    child,
    async ask(line: string) {
      child.stdin.write(`${line}\n`);
      await waitUntil(`an answer to ${line}`, () => answers.length > 0);
      return answers.shift()!;
    },
  };
  programs.push(started);
  return started;
}

/** Prints the time, ms. */
const CLOCK = [process.execPath, "-e", 'process.stdin.on("data", () => console.log(Date.now()))'];

type Done = Extract<InjectionResult, { kind: "done" }>;
async function inject(target: Target, fault: Fault): Promise<Done> {
  const done = await createInjector({ targets: [target] }).inject(fault);
  if (done.kind !== "done") throw new Error(`${done.kind}: ${done.why}`);
  return done;
}

test.skipIf(noClock)(
  "an external program reads the requested clock skew, and the true time afterwards",
  async () => {
    let node: Program | null = null;
    const clock = createFakeClock(join(folder, "clock"));
    node = program(CLOCK, clock.env);
    const running = node;
    const readClock = async (): Promise<number> => Number(await running.ask("time"));
    /**
     * Bounds of the clock offset, in whole ms: the clock was read between the request and the
     * reply.
     */
    const offset = async (): Promise<{ readonly least: number; readonly most: number }> => {
      const askedMs = Date.now();
      const clockMs = await readClock();
      return { least: clockMs - Date.now() - 1, most: clockMs - askedMs + 1 };
    };
    const expectOffset = async (wantedMs: number): Promise<void> => {
      const { least, most } = await offset();
      expect(least).toBeLessThan(wantedMs + 50);
      expect(most).toBeGreaterThan(wantedMs - 50);
    };
    const target: Target = { name: "n1", setClock: clock.setClock, readClock };
    await expectOffset(0);
    for (const offsetMs of [3_600_000, -86_400_000]) {
      const done = await inject(target, {
        f: "clock",
        who: ["n1"],
        skew: { kind: "bump", offsetMs },
      });
      await expectOffset(offsetMs);
      await done.undo();
      expect(await done.evidence()).toMatchObject({ effective: true });
      await expectOffset(0);
    }
    const strobe = { kind: "strobe", offsetMs: 60_000, periodMs: 100 } as const;
    const jumps = await inject(target, { f: "clock", who: ["n1"], skew: strobe });
    const offsets = new Set<string>();
    await waitUntil(
      "the clock jumps",
      async () => offsets.add((await offset()).most > 30_000 ? "ahead" : "right").size === 2,
    );
    await jumps.undo();
    const fast = await inject(target, { f: "clock", who: ["n1"], skew: { kind: "rate", rate: 3 } });
    const readTimes = async (): Promise<
      readonly [sentMs: number, clockMs: number, receivedMs: number]
    > => {
      const sentMs = performance.now();
      return [sentMs, await readClock(), performance.now()];
    };
    const first = await readTimes();
    await new Promise((resolve) => setTimeout(resolve, 1_200));
    const second = await readTimes();
    const gained = second[1] - first[1];
    await fast.undo();
    const { effective, evidence } = await fast.evidence();
    expect(effective, evidence).toBe(true);
    await expectOffset(0);
    // The shortest and the longest time that can have passed between the two readings.
    expect(gained / (second[0] - first[2])).toBeGreaterThan(2.4);
    expect(gained / (second[2] - first[0])).toBeLessThan(3.6);
  },
);

test.skipIf(noClock)(
  "a clock fault is not effective if the program does not use the fake clock",
  async () => {
    const clock = createFakeClock(join(folder, "idle"));
    const node = program(CLOCK);
    const target: Target = {
      name: "n1",
      setClock: clock.setClock,
      readClock: async () => Number(await node.ask("time")),
    };
    const done = await inject(target, {
      f: "clock",
      who: ["n1"],
      skew: { kind: "bump", offsetMs: 5_000 },
    });
    await done.undo();
    expect(await done.evidence()).toMatchObject({ effective: false });
  },
);

test.skipIf(noClock)(
  "heal removes the shared memory that the fake clock of a killed program leaves",
  async () => {
    const clock = createFakeClock(join(folder, "killed"));
    const node = program(CLOCK, clock.env);
    await node.ask("time");
    const { child } = node;
    const left = (): readonly string[] =>
      readdirSync("/dev/shm").filter((name) => name.endsWith(`_${child.pid}`));
    const file = join(folder, "killed.jsonl");
    const journal = await openUndoJournal(file);
    const self = await readProcessId(child.pid!);
    journal.begin({ undo: "end", processes: [self!] });
    journal.close();
    // Newer versions of libfaketime leave nothing.
    console.log(`in shared memory: ${left().join(", ") || "nothing"}`);
    expect((await heal(file))?.broken).toEqual([]);
    expect(left()).toEqual([]);
  },
);

test.skipIf(noClock)("a slow clock leaves the timers of a program alone", async () => {
  const clock = createFakeClock(join(folder, "slow"));
  await clock.setClock({ offsetMs: 0, rate: 0.001 });
  // At that speed the timer would take minutes. The library learns its setting when the clock is read.
  const code = "Date.now(); setTimeout(() => process.exit(7), 300)";
  const child = spawn(process.execPath, ["-e", code], { env: clock.env, timeout: 20_000 });
  const [exitCode] = await once(child, "exit");
  await clock.setClock(null);
  removeFaketimeFiles(child.pid!);
  expect(exitCode).toBe(7);
});
