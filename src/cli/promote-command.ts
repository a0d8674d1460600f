/** `kvtest cluster promote`: makes a node the leader. */

import { Command } from "commander";
import type { Address } from "../core/endpoint.js";
import { duration, parseValue } from "../option.js";
import { ReplicaConnection } from "../reference/connection.js";
import type { Json } from "../reference/server/protocol/wire.js";
import { EXIT, UsageError } from "./exit.js";

interface Flags {
  readonly timeout: string;
  readonly json?: boolean;
}

export function promoteCommand(): Command {
  return new Command()
    .argument("<address>", "host:port of the node, as printed by kvtest cluster start")
    .option("--timeout <ms>", "how long to wait for the reply", "5000")
    .option("--json", "print the reply as JSON")
    .addHelpText(
      "after",
      `
Examples:
  kvtest cluster start --set failover=manual --port 21000
  kvtest cluster promote 127.0.0.1:21002

Exit codes: 0 the node is the leader, 2 it did not reply, 254 it refused, or the input is invalid`,
    )
    .action(promote);
}

async function promote(address: string, flags: Flags): Promise<void> {
  const problems: string[] = [];
  const target = addressOf(address, problems);
  const timeoutMs = parseValue("--timeout", flags.timeout, duration({ min: 1, max: 600_000 }, "ms"), problems);
  if (target === null || timeoutMs === undefined) throw new UsageError("cannot promote this node:", problems);
  const opened = await ReplicaConnection.open(target, timeoutMs);
  if (opened.kind === "unreachable")
    return printResult(flags, EXIT.unknown, `${address}: ${opened.why}`, { error: opened.why });
  const answer = await opened.connection.request({ op: "promote" }, timeoutMs);
  opened.connection.close();
  if (answer.ok === true)
    return printResult(flags, EXIT.valid, `${address} leads: ${JSON.stringify(answer.value)}`, answer.value);
  const text = `${address} does not lead: ${answer.error}: ${answer.message}`;
  printResult(flags, answer.ok === null ? EXIT.unknown : EXIT.usage, text, {
    error: answer.error,
    message: answer.message,
  });
}

function printResult({ json }: Flags, exit: number, text: string, value: Json): void {
  process.exitCode = exit;
  process.stdout.write(`${json === true ? JSON.stringify(value) : text}\n`);
}

function addressOf(text: string, problems: string[]): Address | null {
  const [, host = "", port = ""] = /^(.+):(\d+)$/.exec(text) ?? [];
  const number = Number(port);
  if (host !== "" && number >= 1 && number <= 65_535) return { host, port: number };
  problems.push(`"${text}": expected host:port, such as 127.0.0.1:21002`);
  return null;
}
