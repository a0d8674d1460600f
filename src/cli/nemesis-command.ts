/**
 * `kvtest nemesis run`: injects faults into any group of processes and reverts them. No cluster, no clients, no verdict.
 */

import { readTestFlags } from "./test-options.js";
import { invalidValue } from "../../checker/base/text.js";
import { isFaultSetting } from "../config/faults.js";
import { readNemesis } from "../config/fault-schedule.js";
import { spawn } from "node:child_process";
import { Command } from "commander";
import { BUILT_IN_KINDS } from "../../nemesis/fault.js";
import { type ProcessTarget, readGroupState, readOwnGroup } from "../../nemesis/host/process-group.js";
import {
  describeSupport,
  runSchedule,
  type ScheduleEvent,
  type ScheduleResult,
  drawSchedule,
  createProcessGroupTarget,
  type System,
  type Target,
  type TimedFault,
  type UndoJournal,
} from "../../nemesis/index.js";
import { explainUnsupported } from "../../nemesis/inject/capabilities.js";
import { TIMINGS } from "../../nemesis/schedule/schedule-options.js";
import { readFaultsFile } from "../config/faults-file.js";
import { duration, integer, parseValue } from "../option.js";
import { describeRecordedFault } from "../report/fault-text.js";
import { createJournal } from "../run/journals.js";
import { EXIT, UsageError } from "./exit.js";
import { handleShutdown } from "./signals.js";

interface Flags {
  readonly nemesis?: string;
  readonly faults?: string;
  readonly pgid?: string;
  readonly start?: string;
  readonly for: string;
  readonly seed?: string;
  readonly json?: boolean;
  readonly quiet?: boolean;
  readonly allowVacuous?: boolean;
}

const SECONDS = { min: 0.1, max: 86_400 } as const;

export function nemesisCommand(): Command {
  return new Command("nemesis")
    .option("--pgid <n,...>", "ids of process groups (see ps -o pgid); they become n1, n2, ...")
    .option("--nemesis <faults>", "pause,starve; with --start also kill,crash-loop,rolling")
    .option("--faults <schedule>", "a file with faults, as for kvtest run")
    .option("--for <time>", "duration, such as 60s, 500ms or 2m", "60s")
    .option("--start <command>", "shell command that restarts a group; may contain {name} and {index}")
    .option("--nemesis-interval <time>", "mean time between faults of a kind (default: a third of --for, at most 5s)")
    .option("--schedule <timing>", `how faults are distributed over time: ${TIMINGS.join(", ")} (default: intervals)`)
    .option(
      "--set <name=value>",
      "severity of a fault, as for kvtest run",
      (word, before: readonly string[] | undefined) => [...(before ?? []), word],
    )
    .option("--seed <n>", "repeat a schedule")
    .option("--allow-vacuous", "accept faults without an effect")
    .option("--json", "print fault events and results as JSON lines")
    .option("--quiet", "print only faults that could not be reverted")
    .addHelpText(
      "after",
      `
Examples:
  kvtest nemesis run --pgid 4242 --nemesis pause --for 60s
  kvtest nemesis run --pgid 4242 --nemesis kill --start 'exec ./db --port 7000'
  kvtest nemesis run --pgid 4242 --faults faults.yaml --for 10s

Faults are reverted at the end and after Ctrl-C. After kill -9, run
kvtest nemesis heal.

Exit codes: 0 every kind of fault took effect and was reverted, 2 a kind had no
effect, 254 invalid input, or a fault could not be reverted`,
    )
    .action(async (flags: Flags) => {
      process.exitCode = await runNemesis(flags);
    });
}

async function runNemesis(flags: Flags): Promise<number> {
  const problems: string[] = [];
  const pgids = await readProcessGroups(flags.pgid, problems);
  const groups = new ProcessGroups(pgids, flags.start);
  const { schedule, seed, durationMs } = planSchedule(flags, groups.system, problems);
  if (problems.length > 0) throw new UsageError("invalid options:", problems);
  const isLoud = flags.json !== true && flags.quiet !== true;
  const shutdown = handleShutdown((name) => void (isLoud && process.stderr.write(`\n${name}: reverting all faults\n`)));
  if (isLoud) process.stdout.write(`${schedule.length} faults in ${durationMs / 1000} s, --seed ${seed}\n`);
  const { journal, close } = await createJournal(null);
  const startMs = performance.now();
  try {
    const result = await runSchedule({
      schedule,
      system: groups.withJournal(journal),
      injector: { journal },
      signal: shutdown.signal,
      onEvent: (event) => {
        if (flags.json === true) process.stdout.write(`${JSON.stringify({ timeMs: sinceMs(startMs), ...event })}\n`);
        else if (isLoud) process.stdout.write(`${formatEvent(event, startMs)}\n`);
      },
    });
    close();
    process.stdout.write(flags.json === true ? `${JSON.stringify(result)}\n` : formatResult(result, isLoud));
    if (result.broken.length > 0) return EXIT.usage;
    const effective = new Set(result.outcomes.filter(({ effective }) => effective).map(({ f }) => f));
    const idle = result.outcomes.some(({ begun, f }) => !effective.has(f) && (begun || !shutdown.signal.aborted));
    return idle && flags.allowVacuous !== true ? EXIT.unknown : EXIT.valid;
  } finally {
    close();
    shutdown.release();
  }
}

/** The process groups of --pgid as nodes n1, n2, ... A restart with --start replaces the group of its node. */
class ProcessGroups {
  readonly #pgids: number[];
  readonly #start: string | undefined;

  constructor(pgids: readonly number[], start: string | undefined) {
    this.#pgids = [...pgids];
    this.#start = start;
  }

  get system(): System {
    return this.#system((name, pgid) => createProcessGroupTarget(name, pgid));
  }

  withJournal(journal: UndoJournal): System {
    return this.#system((name, pgid) => createProcessGroupTarget(name, pgid, { journal }));
  }

  #system(group: (name: string, pgid: () => number) => ProcessTarget): System {
    const command = this.#start;
    return {
      targets: this.#pgids.map((first, index): Target => {
        const name = `n${index + 1}`;
        const target = group(name, () => this.#pgids[index] ?? first);
        return command === undefined ? target : { ...target, start: () => this.#run(command, name, index) };
      }),
    };
  }

  /** Resolves when the process runs. It may not accept requests yet. */
  async #run(template: string, name: string, index: number): Promise<void> {
    const command = template.replaceAll("{name}", name).replaceAll("{index}", String(index));
    const child = spawn("/bin/sh", ["-c", command], { detached: true, stdio: "ignore" });
    await new Promise<void>((resolve, reject) => void child.once("spawn", () => resolve()).once("error", reject));
    child.unref();
    const pgid = child.pid!;
    await new Promise((resolve) => setTimeout(resolve, STARTED_MS));
    if ((await readGroupState(pgid)) === "gone")
      throw new Error(`${command}: exited immediately with code ${child.exitCode}`);
    this.#pgids[index] = pgid;
  }
}

/** A command that cannot be executed has exited after this time, ms. */
const STARTED_MS = 100;

async function readProcessGroups(text: string | undefined, problems: string[]): Promise<readonly number[]> {
  if (text === undefined) {
    problems.push("--pgid is missing (expected ids of process groups, as shown by ps -o pid,pgid,args)");
    return [];
  }
  const pgids = text
    .split(",")
    .flatMap((word) => parseValue("--pgid", word, integer({ min: 2, max: 2 ** 22 }), problems) ?? []);
  if (new Set(pgids).size !== pgids.length) problems.push(`--pgid ${text}: duplicate process group`);
  for (const pgid of new Set(pgids)) {
    if (pgid === (await readOwnGroup())) problems.push(`--pgid ${pgid}: kvtest itself runs in this process group`);
    else if ((await readGroupState(pgid)) === "gone") problems.push(`--pgid ${pgid}: there is no such process group`);
  }
  return pgids;
}

interface ScheduledFaults {
  readonly schedule: readonly TimedFault[];
  readonly seed: number;
  readonly durationMs: number;
}

function planSchedule(flags: Flags, system: System, problems: string[]): ScheduledFaults {
  const durationMs = parseValue("--for", flags.for, duration(SECONDS, "s"), problems) ?? 1000;
  const seed =
    parseValue("--seed", flags.seed, integer({ min: 0, max: Number.MAX_SAFE_INTEGER }), problems) ??
    Math.floor(Math.random() * 2 ** 32);
  const schedule = readFaults(flags, system, { seed, durationMs }, problems);
  const support = describeSupport(system);
  const reasons = new Set<string>();
  for (const timed of schedule) {
    const why = explainUnsupported(support, timed);
    if (why !== null) reasons.add(`${timed.fault.f}: ${why}${why.includes("start") ? " (use --start)" : ""}`);
  }
  if (reasons.size > 0) problems.push(...reasons, `supported faults: ${support.kinds.join(", ")}`);
  return { schedule, seed, durationMs };
}

function readFaults(
  flags: Flags,
  system: System,
  { seed, durationMs }: Omit<ScheduledFaults, "schedule">,
  problems: string[],
): readonly TimedFault[] {
  const { nemesis, faults } = flags;
  const nodes = system.targets.map(({ name }) => name);
  if (nemesis === undefined && faults === undefined) {
    problems.push(
      "--nemesis or --faults is missing (expected some of pause, starve, kill, crash-loop, rolling, or a file)",
    );
    return [];
  }
  const before = problems.length;
  const options = readTestFlags(flags);
  // With a single node, link faults would be reported as needing more nodes. They are rejected later anyway.
  const drawn = readNemesis(options, { nodes: ["n1", "n2"], timeLimitMs: durationMs, own: [] }, problems);
  for (const name of Object.keys(options.set ?? {}).filter((one) => !isFaultSetting(one)))
    problems.push(invalidValue("--set", name, "expected a setting of a fault, such as starve.share"));
  if (faults !== undefined) {
    const read = readFaultsFile(faults, { nodes, durationMs, seed });
    if (read.ok) return read.value;
    problems.push(...read.problems);
    return [];
  }
  if (nodes.length === 0) return [];
  const { faults: kinds, partitions, intervalMs, timing, params } = drawn;
  if (problems.length > before) return [];
  const drawnSchedule = drawSchedule({
    kinds: kinds.flatMap((kind) => BUILT_IN_KINDS.filter((one) => one === kind)),
    partitions,
    nodes,
    seed,
    durationMs,
    intervalMs,
    hasLeader: false,
    ...(timing === undefined ? {} : { timing }),
    ...(params === undefined ? {} : { params }),
  });
  if (drawnSchedule.ok) return drawnSchedule.faults;
  problems.push(...drawnSchedule.problems.map((problem) => `--nemesis ${nemesis}: ${problem}`));
  return [];
}

const sinceMs = (startMs: number): number => Math.round(performance.now() - startMs);

function formatEvent({ id, f, phase, value }: ScheduleEvent, startMs: number): string {
  const clock = `${(sinceMs(startMs) / 1000).toFixed(1).padStart(7)} s`;
  const text =
    phase === "end" && typeof value["evidence"] === "string" ? value["evidence"] : describeRecordedFault(f, value);
  return `${clock}  ${id} ${f} ${phase}s: ${text}`;
}

function formatResult({ outcomes, errors, broken }: ScheduleResult, isLoud: boolean): string {
  const idle = outcomes.filter(({ effective }) => !effective);
  const lines = [
    ...(isLoud ? idle.map(({ id, f, evidence }) => `${id} ${f} had no effect: ${evidence}`) : []),
    ...(isLoud ? errors.map((error) => `failed: ${error}`) : []),
    ...broken.map((what) => `not reverted: ${what}`),
    ...(isLoud
      ? [`${outcomes.length - idle.length} of ${outcomes.length} faults took effect; ${describeEnd(broken)}`]
      : []),
  ];
  return lines.map((line) => `${line}\n`).join("");
}

const describeEnd = (broken: readonly string[]): string =>
  broken.length === 0 ? "all faults are reverted" : "run kvtest nemesis heal to try again";
