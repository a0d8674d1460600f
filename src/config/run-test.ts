/** Runs a test. Every command and every program comes through here. */

import { once } from "node:events";
import { packageFile } from "../../nemesis/host/package-file.js";
import { NodeStartError } from "../cluster/node.js";
import { openHosts, describeClock } from "../cluster/open-hosts.js";
import { HAS_PRIVATE_NETWORK, type Obstacle, startInPrivateNetwork } from "../cluster/private-network.js";
import type { PreparedPrograms } from "../core/database.js";
import { type RunObserver, completeObserver } from "../core/observer.js";
import { quoteArgument } from "../core/quote-argument.js";
import { hideValues } from "../core/secrets.js";
import { type ScheduledTest } from "../core/test-spec.js";
import { UsageError } from "../core/usage-error.js";
import { readOptions } from "../option.js";
import type { CheckOptions } from "../run/judge-options.js";
import type { RunResult, JudgedHistory } from "../run/result.js";
import { type RunOptions, runInMemory, run } from "../run/run.js";
import { loadTest, type Origin } from "./load.js";
import { HOST_OPTIONS, formatOptions, type GivenOptions } from "./options.js";
import { type PlannedTest, planTest, restoreTest, withOptions } from "./plan.js";
import { needsUserCode } from "./recorded.js";
import { requireResources, chooseNetwork } from "./requirements.js";
import { createPlan } from "./plans/choose-plan.js";
import { loadOrigin } from "./suite.js";
import type { Test } from "./test.js";

/** How `runTest` runs a test. None of this changes what is tested. */
export interface RunTestOptions extends Pick<RunOptions, "failFast" | "messages" | "suite"> {
  /** The directory that gets the run directory. Default: "runs". */
  readonly out?: string;
  /** When aborted, the run reverts its faults and checks what was recorded. It is then never valid. */
  readonly signal?: AbortSignal;
  /** Receives the progress. Default: nothing is printed. */
  readonly observer?: Partial<RunObserver>;
  /** The command line that repeats the run, for its report. Default: one with `--like`. */
  readonly command?: string;
}

/** For a simulated test, of which only the verdict is wanted. */
export interface InMemoryOptions extends Pick<CheckOptions, "informational"> {
  /** No run directory is written. */
  readonly out: null;
}

const OPTION_NAMES = ["out", "signal", "observer", "command", "failFast", "messages", "suite", "informational"];

/**
 * Starts the database, runs the workload while faults are injected, checks the history, and writes the run directory with its
 * report. Resolves for every verdict; afterwards no process is left.
 *
 * The nodes of a definition get private networks, without root. For that the test runs in a child process, which cannot receive
 * functions: export such a test from a file, and pass `{ database: "./file.ts" }`. Otherwise `warnings` says what was lost.
 *
 * @example
 * const result = await runTest({ database: reference({ mode: "raft" }), faults: [faults.partition()], timeLimit: "5s" });
 * expect(result).toBeValid(); // or result.verdict.status === "valid"
 * @throws UsageError with all problems of the test or of this machine; an Error if the database does not start
 */
export function runTest<F extends string = never>(
  test: Test<F> | PlannedTest,
  options?: RunTestOptions,
): Promise<RunResult>;
export function runTest<F extends string = never>(
  test: Test<F> | PlannedTest,
  options: InMemoryOptions,
): Promise<JudgedHistory>;
export async function runTest(
  test: Test | PlannedTest,
  options: RunTestOptions | InMemoryOptions = {},
): Promise<RunResult | JudgedHistory> {
  const unknown = Object.keys(options).filter((name) => !OPTION_NAMES.includes(name));
  if (unknown.length > 0)
    throw new UsageError("invalid options:", [`${unknown.join(", ")}: expected some of ${OPTION_NAMES.join(", ")}`]);
  if (typeof test !== "object" || test === null)
    throw new UsageError("invalid test:", [`${String(test)}: expected an object, such as { database: "etcd" }`]);
  const planned = "loaded" in test ? test : await loadAndPlan(test);
  const allowVacuous = planned.loaded.options["allowVacuous"] === true;
  if (options.out === null)
    return runInMemory(
      { ...planned, plan: createPlan(planned) },
      { allowVacuous, informational: options.informational },
    );
  const {
    out = "runs",
    signal = new AbortController().signal,
    observer: given,
    command = formatLikeCommand(planned),
    ...rest
  } = options;
  const warnings: string[] = [];
  const observer: RunObserver = {
    ...completeObserver(given),
    warning: (whole) => {
      const text = hideValues(whole);
      warnings.push(text);
      given?.warning?.(text);
    },
  };
  // The parent process has already printed these notes.
  const programs = await requireResources(planned, HAS_PRIVATE_NETWORK ? () => undefined : observer.note);
  const place = await chooseNetwork(
    planned.test,
    planned.loaded.origin === null ? HAS_FUNCTIONS : null,
    observer.warning,
  );
  if (place === "outside") {
    const result = await runInPrivateNetwork(
      planned,
      { ...rest, out, command },
      { signal, observer, env: programs?.env ?? {} },
    );
    return { ...result, warnings, rerun: formatRerun(planned) };
  }
  const { hosts: names, via } = readOptions(HOST_OPTIONS, planned.loaded.options, []);
  const hosts = place === "hosts" ? await openHosts(names ?? [], via) : undefined;
  try {
    for (const [i, host] of (hosts ?? []).entries())
      observer.phase(
        "start",
        `${planned.test.nodes[i]} runs on ${host.name} (${host.address}), ${describeClock(host)}`,
      );
    const spec = { ...planned.test, network: place, database: { ...planned.test.database, ...programs?.info } };
    const result = await run(
      { ...planned, test: spec, plan: createPlan(planned) },
      // The run cannot continue without one of its hosts.
      {
        ...rest,
        out,
        command,
        allowVacuous,
        observer,
        hosts,
        signal: AbortSignal.any([signal, ...(hosts ?? []).map(({ lost }) => lost)]),
      },
    );
    return { ...result, warnings, rerun: formatRerun(planned) };
  } finally {
    // After an early error there is no cluster that closes them.
    await Promise.all((hosts ?? []).map((host) => host.close()));
  }
}

async function loadAndPlan(test: Test): Promise<PlannedTest> {
  const loaded = await loadTest(test, ".");
  const seed = process.env[SEED_VARIABLE];
  const planned = loaded.ok
    ? planTest(seed === undefined ? loaded.value : withOptions(loaded.value, { seed }))
    : loaded;
  if (planned.ok) return planned.value;
  throw new UsageError("invalid test:", planned.problems);
}

/** Replaces the seed of every test that a program runs. */
const SEED_VARIABLE = "KVTEST_SEED";

/** The command line cannot load a test that no file exports, so only the program that has it can repeat it. */
function formatRerun(planned: PlannedTest): string | undefined {
  if (!needsUserCode(planned.test) || typeof planned.loaded.origin?.database === "string") return undefined;
  const words =
    process.env["VITEST"] === undefined
      ? ["node", ...process.execArgv, ...process.argv.slice(1)]
      : ["npx", "vitest", "run"];
  return `${SEED_VARIABLE}=${planned.test.seed} ${words.map(quoteArgument).join(" ")}`;
}

/** The run adds its directory. */
export function formatLikeCommand({ test, loaded: { origin, options } }: PlannedTest): string {
  const file = typeof origin?.database === "string" ? origin.database : undefined;
  const { dbBin, dbImage, hosts, via } = options;
  const words = formatOptions({ db: needsUserCode(test) ? file : undefined, dbBin, dbImage, hosts, via });
  return ["npx kvtest run", ...words.map(quoteArgument), "--like"].join(" ");
}

const HAS_FUNCTIONS: Obstacle = {
  why: "the test has functions, which another process cannot receive",
  fix: 'export it from a file, and run { database: "./file.ts" }',
  packages: [],
};

/** A planned test for another process. */
export interface PortableTest extends ScheduledTest {
  readonly origin: Origin;
  readonly options: GivenOptions;
}

export function packTest({ test, written, loaded: { origin, options } }: PlannedTest): PortableTest {
  if (origin === null) throw new Error(HAS_FUNCTIONS.why);
  return { test, written, origin, options };
}

/** @throws UsageError if its file has changed */
export async function unpackTest({ origin, options, ...scheduled }: PortableTest): Promise<PlannedTest> {
  const restored = restoreTest({ ...(await loadOrigin(origin)), options }, scheduled);
  if (restored.ok) return restored.value;
  throw new UsageError("invalid test:", restored.problems);
}

export interface WorkerJob {
  readonly test: PortableTest;
  readonly options: Omit<RunTestOptions, "signal" | "observer">;
}

/** What `run-worker.ts` sends. */
export type WorkerMessage =
  | { readonly kind: "event"; readonly name: Exclude<keyof RunObserver, "cluster">; readonly args: readonly unknown[] }
  | { readonly kind: "done"; readonly result: RunResult }
  | {
      readonly kind: "failed";
      readonly type: "usage" | "start" | "defect";
      readonly message: string;
      readonly stack?: string;
    };

async function runInPrivateNetwork(
  planned: PlannedTest,
  options: WorkerJob["options"],
  { signal, observer, env }: Pick<RunOptions, "signal" | "observer"> & Pick<PreparedPrograms, "env">,
): Promise<RunResult> {
  const child = startInPrivateNetwork([packageFile("dist/src/config/run-worker.js")], env);
  // A child that has ended reports that itself.
  const send = (message: WorkerJob | "abort"): void => void child.send(message, () => undefined);
  const abort = (): void => send("abort");
  let last: WorkerMessage | undefined;
  child.on("message", (message: WorkerMessage) => {
    if (message.kind === "event") Reflect.apply(observer[message.name], observer, message.args);
    else last = message;
  });
  send({ test: packTest(planned), options });
  if (signal.aborted) abort();
  signal.addEventListener("abort", abort);
  const [code, killedBy] = await once(child, "close").finally(() => signal.removeEventListener("abort", abort));
  if (last?.kind === "done") return last.result;
  if (last?.kind !== "failed")
    throw new Error(`the process of the run ended without a result (${killedBy ?? `exit code ${code}`})`);
  const { type, message, stack } = last;
  if (type === "defect") throw Object.assign(new Error(message), { stack });
  throw type === "start" ? new NodeStartError(message) : new UsageError(message, []);
}
