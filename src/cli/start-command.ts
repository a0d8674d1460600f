/** `kvtest cluster start`: starts a cluster for manual use. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Command } from "commander";
import { CLUSTER_OPTIONS, splitSettings } from "../config/options.js";
import { readDatabaseSettings, readPlacement } from "../config/placement.js";
import { readOptions } from "../option.js";
import { startReferenceCluster } from "../reference/start-cluster.js";
import { describeProtocol, reference } from "../reference/reference.js";
import { configureStore } from "../reference/settings.js";
import { serveControl } from "../reference/shell/channel.js";
import { ClusterControl } from "../reference/shell/control.js";
import { UsageError } from "./exit.js";
import { handleShutdown } from "./signals.js";
import { addOptions, OUTPUT_GROUP, shortenHelp, readTestFlags } from "./test-options.js";

interface Flags {
  readonly dir?: string;
  readonly port?: string;
  readonly json?: boolean;
}

const EXAMPLES = `
Examples:
  kvtest cluster start
  kvtest cluster start --mode quorum --nodes 3 --read-quorum 1 --port 21000
  kvtest cluster shell n1
  curl -d '{"key":"a","value":1}' http://127.0.0.1:21001/write
  curl 'http://127.0.0.1:21003/read?key=a'
More options: add --mode raft or --all to --help`;

export function startCommand(): Command {
  const command = new Command();
  addOptions(command, CLUSTER_OPTIONS)
    .optionsGroup(OUTPUT_GROUP)
    .option("--port <n>", "first port; every node uses two (default: any free ports)")
    .option("--dir <dir>", "directory for data and logs (default: a temporary one)")
    .option("--json", "print the addresses as JSON")
    .action(stayUp);
  return shortenHelp(command, CLUSTER_OPTIONS, EXAMPLES);
}

async function stayUp(flags: Flags): Promise<void> {
  const options = readTestFlags(flags);
  const problems: string[] = [];
  const { seed = 0 } = readOptions({ seed: CLUSTER_OPTIONS.seed }, options, problems);
  const store = configureStore(
    readDatabaseSettings(reference(), options, problems),
    readPlacement(options, problems),
    problems,
  );
  const { workload, faults } = splitSettings(options);
  if (Object.keys({ ...workload, ...faults }).length > 0)
    problems.push("--set: a cluster by itself has no workload and no faults");
  const portBase = flags.port === undefined ? null : Number(flags.port);
  if (portBase !== null && !(Number.isInteger(portBase) && portBase >= 1024 && portBase <= 65_000)) {
    problems.push(`--port ${flags.port}: expected an integer from 1024 to 65000`);
  }
  if (problems.length > 0) throw new UsageError("invalid options:", problems);
  const { nodes, protocol } = store;
  const temporary = flags.dir === undefined ? mkdtempSync(join(tmpdir(), "kvtest-")) : null;
  const shutdown = handleShutdown(() => undefined);
  try {
    const cluster = await startReferenceCluster({
      ...store,
      seed,
      dir: temporary ?? flags.dir ?? ".",
      portBase,
    });
    shutdown.onEmergency(() => cluster.killNow());
    const title = describeProtocol(protocol, nodes.length).join("; ");
    const control = await serveControl(new ClusterControl(cluster, title));
    const addresses = cluster.nodes.map(({ name, ready }) => ({
      name,
      tcp: `127.0.0.1:${ready?.port}`,
      http: `http://127.0.0.1:${ready?.httpPort}`,
    }));
    if (flags.json === true) process.stdout.write(`${JSON.stringify(addresses)}\n`);
    else {
      process.stdout.write(`${title}\n`);
      for (const { name, tcp, http } of addresses)
        process.stdout.write(`  ${name.padEnd(4)} ${http}   (JSON lines: ${tcp})\n`);
      process.stdout.write(`kvtest cluster shell n1 --cluster ${control.id} opens a shell; Ctrl-C stops the cluster\n`);
    }
    await aborted(shutdown.signal);
    await control.close();
    await cluster.stop();
  } finally {
    shutdown.release();
    if (temporary !== null) rmSync(temporary, { recursive: true, force: true });
  }
}

function aborted(signal: AbortSignal): Promise<void> {
  if (signal.aborted) return Promise.resolve();
  return new Promise((resolve) => signal.addEventListener("abort", () => resolve(), { once: true }));
}
