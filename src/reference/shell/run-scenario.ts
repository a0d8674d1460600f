/** Runs a scenario on a real cluster and compares every step with the expected result. */

import { rmSync } from "node:fs";
import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { nameNodes } from "../../core/test-spec.js";
import { describeProtocol } from "../reference.js";
import { configureStore, formatStoreSetting } from "../settings.js";
import { type ReferenceCluster, startReferenceCluster } from "../start-cluster.js";
import { parseCommand } from "./command.js";
import { ClusterControl } from "./control.js";
import type { ExpectedState, Scenario, ScenarioPart, ScenarioStep } from "./scenario.js";
import { formatStoredValues, ShellSession, type StoredValues } from "./session.js";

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
  readonly onCluster: (cluster: ReferenceCluster) => void;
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
  const { nodes: count, ...settings } = part.cluster;
  const problems: string[] = [];
  const placement = count === undefined ? {} : { nodes: nameNodes(Number(count)) };
  const store = configureStore({ quorumTimeout: QUORUM_TIMEOUT, ...settings }, placement, problems);
  if (problems.length > 0) throw new Error(`invalid cluster of a scenario: ${problems.join("; ")}`);

  const { nodes, protocol } = store;
  const dir = await mkdtemp(join(tmpdir(), "kvtest-scenario-"));
  const cluster = await startReferenceCluster({ ...store, seed: SEED, dir });
  options.onCluster(cluster);

  const title = describeProtocol(protocol, nodes.length).join("; ");
  const head = {
    text: part.text,
    nodes: `kvtest shell ${formatClusterFlags(part.cluster)}`,
    cluster: title,
  };
  options.onPart(head);

  const scenarioCluster = new ScenarioCluster(
    nodes,
    new ClusterControl(cluster, title),
    options.timeoutMs ?? STATE_TIMEOUT_MS,
  );
  const steps: StepResult[] = [];
  try {
    for (const step of part.steps) {
      if (options.signal.aborted) break;
      const result = await scenarioCluster.do(step);
      steps.push(result);
      options.onStep(result, steps.length);
    }
  } finally {
    scenarioCluster.close();
    await cluster.stop();
    rmSync(dir, { recursive: true, force: true });
  }
  return { ...head, steps };
}

/** A cluster with one client per node. */
class ScenarioCluster {
  readonly #nodes: readonly string[];
  readonly #timeoutMs: number;
  readonly #clients: ReadonlyMap<string, ShellSession>;

  constructor(nodes: readonly string[], control: ClusterControl, timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
    this.#nodes = nodes;
    this.#clients = new Map(
      nodes.map((at) => [at, new ShellSession({ control, at, timeoutMs: REQUEST_TIMEOUT_MS })]),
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

  close(): void {
    for (const client of this.#clients.values()) client.close();
  }

  #execute(client: ShellSession, line: string): Promise<readonly string[]> {
    const parsed = parseCommand(line, this.#nodes);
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
