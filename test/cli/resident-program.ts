/**
 * The program of a resident (see resident.ts): it loads the built kvtest from the folder of chunks in
 * its argument, and runs one command for each message.
 */

import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { type CommandLine, captureCommand } from "./capture-command.js";

export interface Order extends CommandLine {
  readonly env: NodeJS.ProcessEnv;
  /** Whether the command is passed on to a second resident, which has a private network. */
  readonly isPrivate: boolean;
}

const [, ownFile = "", chunks = ""] = process.argv;

/** A module that kvtest imports on demand has a chunk with its name. */
function importChunk<Module>(name: string): Promise<Module> {
  const file = readdirSync(chunks).find((one) => one.replace(/-\w+\.js$/, "") === name);
  return import(join(chunks, file ?? name));
}

const program = await importChunk<typeof import("../../src/cli/program.js")>("program");
const { startInPrivateNetwork } =
  await importChunk<typeof import("../../src/cluster/private-network.js")>("private-network");

function startInner(): ChildProcess {
  const args = [...process.execArgv, ownFile, chunks];
  const child: ChildProcess = startInPrivateNetwork(args, { NODE_OPTIONS: "" });
  return child.on("exit", () => process.exit(1));
}

let inner: ChildProcess | undefined;

async function obey(order: Order): Promise<unknown> {
  if (order.isPrivate) {
    inner ??= startInner();
    inner.send({ ...order, isPrivate: false });
    const [result] = await once(inner, "message");
    return result;
  }

  for (const name of Object.keys(process.env)) delete process.env[name];
  Object.assign(process.env, order.env);
  return captureCommand(program, order);
}

process.on("message", (order: Order) => void obey(order).then((result) => process.send!(result)));
process.on("disconnect", () => process.exit());
