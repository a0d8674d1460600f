/**
 * A scenario is a demonstration that `kvtest demo` runs. It is plain data: the cluster, the shell
 * commands, and the expected replies and replica states.
 */

/**
 * For each key, its value on each node, n1 first. Values are formatted as by the shell but without
 * versions: "-" for no value, "a & b" for siblings, and "down" for a node that does not reply.
 */
export type ExpectedState = { readonly [key: string]: readonly string[] };

export interface ScenarioStep {
  /** Explains the step. */
  readonly text: string;
  /** The node of the client. */
  readonly at?: string;
  /** The shell command of the client. Without one, the step only waits for the state. */
  readonly run?: string;
  /** The expected output of the shell, by line. */
  readonly answers?: readonly string[];
  /** The state to wait for, so that a scenario does not depend on the speed of the machine. */
  readonly holds: ExpectedState;
  /** Whether the state must persist for some seconds. */
  readonly stays?: true;
  /** Pause before the command, so that connections detect earlier faults. */
  readonly pauseMs?: number;
}

export interface ScenarioPart {
  /** Flags of `kvtest shell`, as commander names them. */
  readonly cluster: { readonly mode: string; readonly [flag: string]: string };
  readonly text: string;
  readonly steps: readonly ScenarioStep[];
}

export interface Scenario {
  readonly name: string;
  readonly title: string;
  readonly parts: readonly ScenarioPart[];
  /** What the scenario shows. */
  readonly conclusion: string;
}
