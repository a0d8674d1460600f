/**
 * A cluster that runs already. kvtest connects to its nodes, and can kill, start, pause and resume
 * them only with commands of the user. There are no network faults. kvtest uses only keys with the
 * prefix of the run.
 */

import { connect } from "node:net";
import { errorMessage } from "../../../checker/base/text.js";
import { type EndCommand, runAtEnd } from "../../../nemesis/host/run-at-end.js";
import { quoteFailure, runWithin } from "../../../nemesis/host/run-program.js";
import { REAL_TIME, type System, type Target } from "../../../nemesis/index.js";
import { poll, withTimeout } from "../../../nemesis/timeout.js";
import { labelCommand } from "../../cluster/commands.js";
import type { NodeAction } from "../../cluster/launch.js";
import { NodeStartError } from "../../cluster/node.js";
import type { NodeFiles } from "../../cluster/node-files.js";
import type { Endpoint } from "../../core/endpoint.js";
import { ignoreLaterErrors, runForeignCode } from "../../core/foreign-code.js";
import { toMilliseconds } from "../../core/option.js";
import { hideSecrets } from "../../core/secrets.js";
import type { TestCluster } from "../../core/test-cluster.js";
import { createActions } from "./actions.js";
import { type DatabaseDefinition, fillTemplate, type NamedAddress } from "./definition.js";
import { answersTrue, explainNotReady, findReadyTimeout, isReady } from "./definition-program.js";
import { createLeaderSearch } from "./leader-request.js";

const READY_TIMEOUT_MS = 3_000;
const STATE_TIMEOUT_MS = 500;
const COMMAND_TIMEOUT_MS = 60_000;
const POLL_INTERVAL_MS = 100;

/** For each action that injects a fault, the action that reverts the fault. */
const REVERTING: { readonly [action in NodeAction]?: NodeAction } = {
  kill: "start",
  pause: "resume",
};

export class AttachedCluster implements TestCluster {
  readonly nodes: readonly NamedAddress[];
  readonly time = REAL_TIME;
  system: System;
  readonly #database: DatabaseDefinition;
  #files: NodeFiles | undefined;
  /** The commands that revert the faults in effect if kvtest ends first, by action and node. */
  readonly #reverting = new Map<string, EndCommand>();

  private constructor(nodes: readonly NamedAddress[], database: DatabaseDefinition) {
    this.nodes = nodes;
    this.#database = database;
    this.system = { targets: nodes.map((node) => this.#createTarget(node)) };

    const { leader } = database;
    if (leader === undefined) return;
    const findLeader = createLeaderSearch(leader, database.tls);
    this.system = { ...this.system, leader: () => findLeader(nodes) };
  }

  /**
   * Connects to the nodes and prepares them. `openFiles` opens the files of client programs.
   *
   * @throws NodeStartError if a node does not answer, or the nodes have not formed a cluster
   */
  static async open(
    names: readonly string[],
    database: DatabaseDefinition,
    openFiles?: () => Promise<NodeFiles | undefined>,
  ): Promise<AttachedCluster> {
    const { endpoints = [] } = database.attach ?? {};
    const nodes = names.map(
      (name, i): NamedAddress => ({ name, ...parseEndpoint(endpoints[i] ?? "") }),
    );
    const cluster = new AttachedCluster(nodes, database);

    const problems = await Promise.all(
      nodes.map(async ({ host, port }) => {
        const problem = await explainNotReady(
          database.ready ?? "tcp",
          { host, port, tls: database.tls },
          // The first question may also have to load a client library.
          findReadyTimeout(database),
        );
        return problem === null ? [] : [`${host}:${port}: ${problem}`];
      }),
    );
    if (problems.flat().length > 0) throw new NodeStartError(problems.flat().join("; "));
    if (!(await cluster.isFormed())) {
      throw new NodeStartError("the nodes have not formed a cluster");
    }

    await runForeignCode(ignoreLaterErrors, () => database.prepare?.(nodes));
    cluster.#files = await openFiles?.();
    return cluster;
  }

  /** Adds the actions of the definition, whose commands run in `cwd`. */
  addActions(cwd: string): this {
    const { nodes, boundary } = this;
    const specs = nodes.map((node, index) => ({
      ...node,
      index,
      dataDir: "",
      peers: nodes.toSpliced(index, 1),
    }));
    const options = { cwd, boundary, findTls: () => this.#database.tls };
    this.system = { ...this.system, ...createActions(this.#database, () => specs, options) };
    return this;
  }

  get boundary(): NodeFiles["boundary"] {
    return this.#files?.boundary;
  }

  directAddressOf(node: string): NamedAddress {
    return this.#nodeNamed(node);
  }

  endpointOf(node: string): Endpoint {
    const { host, port } = this.#nodeNamed(node);
    return { name: node, host, port, connect: () => connect({ host, port, noDelay: true }) };
  }

  isResponding(node: string, timeoutMs: number): Promise<boolean> {
    const { ready = "tcp", tls } = this.#database;
    return isReady(ready, { ...this.#nodeNamed(node), tls }, timeoutMs);
  }

  isFormed(): Promise<boolean> {
    const { formed } = this.#database;
    return formed === undefined
      ? Promise.resolve(true)
      : answersTrue(() => formed(this.nodes), READY_TIMEOUT_MS);
  }

  /** Makes a node a target of faults, with an action for each command that the user has given. */
  #createTarget({ name, host, port }: NamedAddress): Target {
    const { attach: { commands = {} } = {}, ready = "tcp" } = this.#database;
    const commandFor = (action: NodeAction): string | null =>
      commands[action] === undefined
        ? null
        : fillTemplate(commands[action], { name, host, port: String(port) });
    let lastAction: NodeAction = "start";

    const actions = (["kill", "start", "pause", "resume"] as const).flatMap((action) => {
      const command = commandFor(action);
      if (command === null) return [];
      const revertingAction = REVERTING[action];
      const reverting = revertingAction === undefined ? null : commandFor(revertingAction);
      const act = async (): Promise<void> => {
        const key = `${revertingAction} ${name}`;
        if (reverting !== null && !this.#reverting.has(key)) {
          const atEnd = runAtEnd(reverting);
          labelCommand(atEnd.shell, `the command to ${key} if kvtest ends`.split(" "));
          this.#reverting.set(key, atEnd);
        }

        await runCommand(`the command to ${action} ${name}`, command);
        lastAction = action;
        if (revertingAction !== undefined) return;

        // This action has reverted a fault, so nothing is left to revert at the end.
        if (action === "start") await this.#awaitReady(name);
        // A restarted node is not paused any more.
        for (const reverted of action === "start" ? ["start", "resume"] : [action]) {
          this.#reverting.get(`${reverted} ${name}`)?.cancel();
          this.#reverting.delete(`${reverted} ${name}`);
        }
      };
      return [[action, act] as const];
    });

    return {
      name,
      ...Object.fromEntries(actions),
      // kvtest cannot see the processes, so it asks the node: a killed or paused node fails the
      // ready check. A healthy node without a leader may fail that check too, so a node without a
      // fault counts as running as long as it accepts connections.
      state: async () => {
        const check = lastAction === "kill" || lastAction === "pause" ? ready : "tcp";
        const address = { host, port, tls: this.#database.tls };
        if (await isReady(check, address, STATE_TIMEOUT_MS)) return "running";
        return lastAction === "pause" ? "stopped" : "gone";
      },
    };
  }

  async #awaitReady(name: string): Promise<void> {
    const { readyWithin } = this.#database;
    const withinMs = readyWithin ? toMilliseconds(readyWithin) : COMMAND_TIMEOUT_MS;
    const ready = async () => ((await this.isResponding(name, READY_TIMEOUT_MS)) ? true : null);
    if ((await poll(withinMs, ready, REAL_TIME, POLL_INTERVAL_MS)) === null) {
      throw new Error(`${name} does not answer after its start command`);
    }
  }

  #nodeNamed(node: string): NamedAddress {
    const address = this.nodes.find(({ name }) => name === node);
    if (address === undefined) throw new Error(`no node ${node}`);
    return address;
  }

  /** Reverts the faults in effect. The nodes are not killed, because they belong to the user. */
  killNow(): void {
    for (const command of this.#reverting.values()) command.runNow();
    this.#reverting.clear();
  }

  stop(): Promise<void> {
    this.killNow();
    this.#files?.close();
    return Promise.resolve();
  }
}

/**
 * Removes the keys of a run from a running cluster. Returns a warning if they stay, and null if
 * they are gone or the cluster is not attached.
 */
export async function removeOwnKeys(
  { attach, cleanUp }: DatabaseDefinition,
  prefix: string,
): Promise<string | null> {
  if (attach === undefined) return null;
  let why = "its definition has no cleanUp";

  for (const [i, endpoint] of cleanUp === undefined ? [] : attach.endpoints.entries()) {
    const node = { name: `n${i + 1}`, ...parseEndpoint(endpoint) };
    try {
      await withTimeout(
        COMMAND_TIMEOUT_MS,
        "cleanUp",
        runForeignCode(ignoreLaterErrors, async () => cleanUp?.(node, prefix)),
      );
      return null;
    } catch (error) {
      why = hideSecrets(errorMessage(error));
    }
  }
  return `the keys that begin with ${prefix} stay in the database: ${why}`;
}

/** Splits `host:port`. The text was validated with the definition. */
function parseEndpoint(text: string): { readonly host: string; readonly port: number } {
  const at = text.lastIndexOf(":");
  return { host: text.slice(0, at), port: Number(text.slice(at + 1)) };
}

/**
 * Runs a shell command of the user, and throws if it fails. The command may contain a password, so
 * the error and the log show only its description, `what`.
 */
async function runCommand(what: string, command: string): Promise<void> {
  const child = runWithin(COMMAND_TIMEOUT_MS, ["sh", "-c", command]);
  labelCommand(child, what.split(" "));

  const result = await child;
  if (result.exitCode === 0) return;
  const status = result.exitCode ?? result.signal ?? result.code;
  throw new Error(`${what} failed (${status}): ${hideSecrets(quoteFailure(result))}`);
}
