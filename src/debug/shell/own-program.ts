/** Runs a program of the user, such as a client or a debugger, in the network of a node. */

import { randomUUID } from "node:crypto";
import { Duplex } from "node:stream";
import { execa } from "execa";
import { NODE_MARKER } from "../../../nemesis/host/node-processes.js";
import { readProcessId } from "../../../nemesis/host/processes.js";
import { describeEnd } from "../../../nemesis/host/run-program.js";
import type { Guardian } from "../../cluster/guardian.js";
import { quoteArgument } from "../../core/quote-argument.js";
import type { NodeDescription } from "../../core/test-cluster.js";

interface ProgramOptions {
  /** It ends whatever the program leaves behind, when the shell ends in any way. */
  readonly guardian: Guardian;
  /** Whether the program gets the standard input. A script has its next commands there. */
  readonly hasInput: boolean;
}

/** Runs a line of sh until it has ended. Resolves with what the user should know besides its output. */
export async function runBesideNode(
  node: NodeDescription,
  line: string,
  { guardian, hasInput }: ProgramOptions,
): Promise<readonly string[]> {
  const { name, address, processes, data, log, enter } = node;
  if (enter === undefined) return [`failed: kvtest has not started ${name} on this machine`];

  const values: { readonly [name: string]: string | number | undefined } = {
    name,
    ...address,
    pid: processes?.[0]?.pid,
    data,
    log,
  };
  if (line.includes("{pid}") && values["pid"] === undefined) return [`failed: ${name} is down`];
  const filled = line.replaceAll(/(?<!\$)\{(name|host|port|pid|data|log)\}/g, (_, key: string) =>
    quoteArgument(String(values[key])),
  );

  // The line starts only once the guardian knows it, and so cannot outlive a shell that is killed.
  const marker = randomUUID();
  const waiting = 'read _ <&3 && exec sh -c "$0" 3<&-';
  const [command, ...args] = [...enter, "sh", "-c", waiting, filled];
  const program = execa(command, args, {
    env: { [NODE_MARKER]: marker },
    stdio: [hasInput ? "inherit" : "ignore", "inherit", "inherit", "pipe"],
    reject: false,
  });
  const first = program.pid === undefined ? null : await readProcessId(program.pid);
  if (first !== null) guardian.watch(first.pid, { first, marker, known: [] });
  const [, , , start] = program.stdio;
  if (start instanceof Duplex) start.end("\n");

  const ended = await program;
  return ended.exitCode === 0 ? [] : [`the program ended with ${describeEnd(ended)}`];
}
