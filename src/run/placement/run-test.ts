/** Runs a test. Every command and every program comes through here. */

import { collectCommands } from "../../cluster/commands.js";
import { describeClock, openHosts } from "../../cluster/open-hosts.js";
import { HAS_PRIVATE_NETWORK, type Obstacle } from "../../cluster/private-network.js";
import { createPlan } from "../../config/choose-plan.js";
import { HOST_OPTIONS } from "../../config/options.js";
import { needsUserCode } from "../../config/recorded.js";
import { completeObserver, type RunObserver } from "../../core/observer.js";
import { formatValue, type GivenOptions, readOptions } from "../../core/option.js";
import { STORE_OPTIONS, type StoreOptions } from "../../core/own-command.js";
import { quoteArgument } from "../../core/quote-argument.js";
import type { ResolvedTest } from "../../core/resolved-test.js";
import { hideInMessage } from "../../core/secrets.js";
import type { FinishedRun } from "../result.js";
import { keepProof } from "./keep-proof.js";
import { chooseNetwork, requireResources } from "./requirements.js";
import type { RunControls } from "./run-controls.js";
import { HAS_FUNCTIONS, packTest, TestWorker } from "./worker.js";

/**
 * Runs a test to its verdict. `library/run.ts` describes this for users.
 * @throws UsageError with all problems of the test or of this machine; NodeStartError
 */
export async function runResolvedTest(
  resolved: ResolvedTest,
  options: RunControls = {},
): Promise<FinishedRun> {
  // If the run breaks off, a violation that its history already proves is still reported.
  const result = await keepProof(resolved, options, (observer) =>
    runWithDirectory(resolved, { ...options, observer }),
  );
  return { ...result, rerun: formatRerun(resolved) };
}

export const allowsUntested = ({ loaded }: ResolvedTest): boolean =>
  loaded.options["allowUntested"] === true;

async function runWithDirectory(
  resolved: ResolvedTest,
  options: RunControls,
): Promise<FinishedRun> {
  const {
    out = "runs",
    signal = new AbortController().signal,
    observer: given,
    command = { store: locateStore(resolved) },
    pickTrial,
    makeRoom,
    attend,
    notesMachine = true,
    ...rest
  } = options;

  const warnings: string[] = [];
  const observer: RunObserver = {
    ...completeObserver(given),
    warning: (whole) => {
      const text = hideInMessage(whole);
      warnings.push(text);
      given?.warning?.(text);
    },
  };

  const earlierCommands = [...(options.earlierCommands ?? [])];
  // A process with a private network has a parent, which has printed these notes.
  const note = notesMachine && !HAS_PRIVATE_NETWORK ? observer.note : () => undefined;
  const programs = await collectCommands(earlierCommands, () => requireResources(resolved, note));
  // Without an origin, the test has functions that a child process could not load.
  const obstacle = resolved.loaded.origin === null ? CANNOT_MOVE : null;
  const place = await collectCommands(earlierCommands, () =>
    chooseNetwork(resolved.test, obstacle, observer.warning),
  );

  // To get its private network, the test runs in a child process.
  if (place === "outside") {
    const worker = new TestWorker({ privateNetwork: programs?.env ?? {}, output: "inherit" });
    const job = {
      test: packTest(resolved),
      options: { ...rest, out, command, earlierCommands },
      isAttended: attend !== undefined,
    };
    const result = await worker.run(job, { signal, observer, pickTrial, makeRoom, attend });
    return { ...result, warnings };
  }

  const { run } = await loadRunner();
  const { hosts: names, via } = readOptions(HOST_OPTIONS, resolved.loaded.options, []);
  const hosts =
    place === "hosts"
      ? await collectCommands(earlierCommands, () => openHosts(names ?? [], via))
      : undefined;
  try {
    for (const [i, host] of (hosts ?? []).entries()) {
      observer.phase(
        "start",
        `${resolved.test.nodes[i]} runs on ${host.name} (${host.address}), ${describeClock(host)}`,
      );
    }

    const spec = {
      ...resolved.test,
      network: place,
      database: { ...resolved.test.database, ...programs?.info },
    };
    const plan = createPlan(resolved);
    const result = await run(
      { ...resolved, test: spec, plan, pickTrial, makeRoom },
      {
        ...rest,
        out,
        command,
        rerunStore: canRepeatTrials(resolved) ? locateStore(resolved) : undefined,
        allowUntested: allowsUntested(resolved),
        observer,
        attend,
        hosts,
        earlierCommands,
        // The run cannot continue without one of its hosts.
        signal: AbortSignal.any([signal, ...(hosts ?? []).map(({ lost }) => lost)]),
      },
    );
    return { ...result, warnings };
  } finally {
    // After an early error there is no cluster that closes the hosts.
    await Promise.all((hosts ?? []).map((host) => host.close()));
  }
}

/**
 * The runner is loaded late, because a process that hands its test to a worker does not need it.
 */
const loadRunner = () => import("../run.js");

/** Replaces the seed of every test that a program runs. */
export const SEED_VARIABLE = "KVTEST_SEED";

/** Whether the command line can load the test. It cannot load code that no file exports. */
const isLoadable = ({ test, loaded }: ResolvedTest): boolean =>
  !needsUserCode(test) || typeof loaded.origin?.database === "string";

/** A simulation is repeated by its own command, unless it was one of many in a search. */
const canRepeatTrials = (resolved: ResolvedTest): boolean =>
  isLoadable(resolved) &&
  (resolved.test.simulated !== true || resolved.test.nemesis.search === true) &&
  resolved.test.database.isAttached !== true;

/**
 * The command that runs the user's program again with the same seed. It is needed only for a test
 * that no file exports, which the command line cannot repeat.
 */
function formatRerun(resolved: ResolvedTest): string | undefined {
  if (isLoadable(resolved)) return undefined;

  const words =
    process.env["VITEST"] === undefined
      ? ["node", ...process.execArgv, ...process.argv.slice(1)]
      : ["npx", "--no-install", "vitest", "run"];
  return `${SEED_VARIABLE}=${resolved.test.seed} ${words.map(quoteArgument).join(" ")}`;
}

/** The options that a command needs beside the directory of a run. */
export function locateStore({ test, loaded: { origin, options } }: ResolvedTest): StoreOptions {
  const file = typeof origin?.database === "string" ? origin.database : undefined;
  const given: GivenOptions = { ...options, db: needsUserCode(test) ? file : undefined };
  const named = STORE_OPTIONS.filter((name) => given[name] !== undefined);
  return Object.fromEntries(named.map((name) => [name, formatValue(given[name])]));
}

const CANNOT_MOVE: Obstacle = {
  why: HAS_FUNCTIONS,
  fix: 'export it from a file, and run { database: "./file.ts" }',
  packages: [],
};
