/** Runs a scenario on a real cluster and compares every step with the expected result. */

import { setTimeout as sleep } from "node:timers/promises";
import { requireDatabase } from "../../config/load.js";
import { formatStoreSetting } from "../../store/reference/settings.js";
import type {
  ExpectedState,
  Scenario,
  ScenarioPart,
  ScenarioStep,
} from "../../store/reference/shell/scenario.js";
import { parseCommand } from "./commands.js";
import { ClusterGone, HeldRun, type ShellCluster } from "./held-run.js";
import { resolvePlainTest } from "./plain-test.js";
import { openShellFolder } from "./shell-folder.js";
import { formatStoredValues, type StoredValues } from "./state-text.js";
import { type SessionOptions, StoreSession } from "./store-session.js";

/** Timeout for an expected state. */
const STATE_TIMEOUT_MS = 15_000;
const POLL_MS = 20;
/** A state that must persist is read again after this time. */
const STAYS_MS = 3000;
const REQUEST_TIMEOUT_MS = 10_000;
/** Default quorum timeout, ms, as a flag. Long, so that a busy node does not appear partitioned. */
const QUORUM_TIMEOUT = "2000";
const SEED = 1;

export interface StepResult {
  readonly text: string;
  /** The command as typed: `n1> put x 1`; null if the step only waits for a state. */
  readonly typed: string | null;
  readonly answer: readonly string[];
  /** The state of each replica, or null for a replica that did not reply. */
  readonly states: { readonly [node: string]: StoredValues | null };
  /** Differences from the expected result. */
  readonly deviations: readonly string[];
}

export interface PartResult {
  readonly text: string;
  /** The command that starts the same cluster. */
  readonly nodes: string;
  /** The protocol of the cluster, in words. */
  readonly cluster: string;
  readonly steps: readonly StepResult[];
}

export interface ScenarioResult {
  readonly name: string;
  readonly title: string;
  readonly conclusion: string;
  readonly parts: readonly PartResult[];
  /** Whether every step had the expected result. */
  readonly asExpected: boolean;
}

export interface RunScenarioOptions {
  readonly signal: AbortSignal;
  /** Timeout for an expected state, ms. Default 15000. */
  readonly timeoutMs?: number;
  readonly onPart: (part: Omit<PartResult, "steps">) => void;
  readonly onStep: (step: StepResult, number: number) => void;
}

/** Runs the parts of a scenario, each on a new cluster. Stops early when the signal is aborted. */
export async function runScenario(
  { name, title, conclusion, parts }: Scenario,
  options: RunScenarioOptions,
): Promise<ScenarioResult> {
  const results: PartResult[] = [];
  for (const part of parts) {
    if (options.signal.aborted) break;
    results.push(await runPart(part, options));
  }

  const steps = results.flatMap((part) => part.steps);
  const isComplete = steps.length === parts.flatMap((part) => part.steps).length;
  return {
    name,
    title,
    conclusion,
    parts: results,
    asExpected: isComplete && steps.every(({ deviations }) => deviations.length === 0),
  };
}

const formatClusterFlags = (cluster: ScenarioPart["cluster"]): string =>
  Object.entries(cluster)
    .map(([name, value]) =>
      name === "nodes" ? `--nodes ${value}` : formatStoreSetting(name, value),
    )
    .join(" ");

async function runPart(part: ScenarioPart, options: RunScenarioOptions): Promise<PartResult> {
  const { nodes, ...settings } = part.cluster;
  const set = { quorumTimeout: QUORUM_TIMEOUT, ...settings };
  const { resolved, controls } = resolvePlainTest(await requireDatabase(), {
    nodes,
    set,
    seed: SEED,
  });
  const head = {
    text: part.text,
    nodes: `kvtest shell ${formatClusterFlags(part.cluster)}`,
    cluster: resolved.test.database.description.join("; "),
  };
  options.onPart(head);

  const { signal, timeoutMs = STATE_TIMEOUT_MS } = options;
  const { out, guardian } = openShellFolder();
  const run = new HeldRun(resolved, { ...controls, out, signal });
  const session = { timeoutMs: REQUEST_TIMEOUT_MS, signal, guardian, hasTerminal: false };
  const cluster = new ScenarioCluster(run, session, timeoutMs);
  const steps: StepResult[] = [];
  try {
    await run.started;
    for (const step of part.steps) {
      if (signal.aborted) break;
      const result = await cluster.do(step);
      steps.push(result);
      options.onStep(result, steps.length);
    }
  } catch (error) {
    if (!(error instanceof ClusterGone && signal.aborted)) throw error;
  } finally {
    await Promise.allSettled([run.end()]);
    await guardian.close();
  }
  return { ...head, steps };
}

/** A cluster with one client per node. */
class ScenarioCluster {
  readonly #nodes: readonly string[];
  readonly #timeoutMs: number;
  readonly #clients: ReadonlyMap<string, StoreSession>;

  constructor(cluster: ShellCluster, options: SessionOptions, timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
    this.#nodes = cluster.nodes;
    this.#clients = new Map(
      cluster.nodes.map((at) => [at, new StoreSession(cluster, options, at)]),
    );
  }

  async do(step: ScenarioStep): Promise<StepResult> {
    const { text, at, run, pauseMs } = step;
    if (pauseMs !== undefined) await sleep(pauseMs);
    const client = at === undefined ? undefined : this.#clients.get(at);
    const answer =
      client === undefined || run === undefined ? [] : await this.#execute(client, run);
    const states = await this.#awaitState(step);

    const deviations: string[] = [];
    if (step.answers !== undefined && !isSame(answer, step.answers)) {
      deviations.push(`expected reply: ${step.answers.join(" / ")}`);
    }
    if (!hasState(step.holds, states)) {
      deviations.push(`expected state of the replicas: ${JSON.stringify(step.holds)}`);
    }
    return {
      text,
      typed: at === undefined || run === undefined ? null : `${at}> ${run}`,
      answer,
      states,
      deviations,
    };
  }

  #execute(client: StoreSession, line: string): Promise<readonly string[]> {
    const parsed = parseCommand(line, this.#nodes, false);
    if (!parsed.ok) throw new Error(`${line}: ${parsed.problem}`);
    return client.do(parsed.command);
  }

  /**
   * Polls until the replicas have the expected state or the timeout expires. If the state must
   * persist, reads it again after `STAYS_MS`.
   */
  async #awaitState({ holds, stays }: ScenarioStep): Promise<StepResult["states"]> {
    const deadline = performance.now() + this.#timeoutMs;
    let states = await this.#readStates();
    while (!hasState(holds, states) && performance.now() < deadline) {
      await sleep(POLL_MS);
      states = await this.#readStates();
    }
    if (stays !== true) return states;
    await sleep(STAYS_MS);
    return this.#readStates();
  }

  async #readStates(): Promise<StepResult["states"]> {
    const states = [...this.#clients].map(
      async ([node, client]) => [node, await client.readState(node)] as const,
    );
    return Object.fromEntries(await Promise.all(states));
  }
}

const isSame = (a: readonly string[], b: readonly string[]): boolean =>
  a.length === b.length && a.every((line, i) => line === b[i]);

function hasState(expected: ExpectedState, states: StepResult["states"]): boolean {
  const nodes = Object.keys(states);
  return Object.entries(expected).every(([key, cells]) =>
    nodes.every((node, i) => formatCell(states[node] ?? null, key) === cells[i]),
  );
}

/** The values of a key on a node, in the notation of `ExpectedState`. */
const formatCell = (values: StoredValues | null, key: string): string =>
  values === null ? "down" : formatStoredValues(values[key]?.map(({ value }) => ({ value })));
