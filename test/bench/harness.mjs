// Measures the overhead of the harness: throughput and latency of a closed loop on five nodes,
// compared with a bare client loop on the same cluster, in alternating rounds. Run it after a
// build, on an idle machine:
//
//   node test/bench/harness.mjs [rounds] [milliseconds per round]
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { timeLimit } from "../../dist/src/core/workload/bounds.js";
import { workloads } from "../../dist/src/core/workload/presets.js";
import { HistoryWriter } from "../../dist/src/result/directory/history-writer.js";
import { ClientThreads, interpret } from "../../dist/src/run/interpreter.js";
import { RegisterClient } from "../../dist/src/store/reference/register-client.js";
import { configureStore } from "../../dist/src/store/reference/settings.js";
import { startReferenceCluster } from "../../dist/src/store/reference/start-cluster.js";

const [rounds = 5, roundMs = 3_000] = process.argv.slice(2).map(Number);
const KEYS = 10;
const VALUES = 5;
const { nodes, protocol } = configureStore(
  { mode: "quorum", readQuorum: 2, writeQuorum: 2, readRepair: false },
  {},
  [],
);
const workload = workloads.register({ keys: KEYS, cas: false });

const below = (n) => Math.floor(Math.random() * n);
const quantile = (sorted, q) =>
  sorted[Math.min(sorted.length - 1, Math.floor(q * sorted.length))] ?? Number.NaN;
const median = (numbers) =>
  quantile(
    numbers.toSorted((a, b) => a - b),
    0.5,
  );

/**
 * Executes the same mix of operations as the register workload, without a generator, a history or
 * the handling of errors. Half of the clients only read. A cas expects the value that was last
 * seen, so that it succeeds as often.
 */
async function runBareLoop(cluster, concurrency) {
  const latencies = [];
  const lastSeen = Array.from({ length: KEYS }, () => null);
  const requestOf = (client, slot) => {
    const key = `k${slot}`;
    const u = client < Math.ceil(concurrency / 2) ? Math.random() : 0;
    if (u < 0.2) return { op: "read", key };
    if (u < 0.7 || lastSeen[slot] === null) return { op: "write", key, value: below(VALUES) };
    return {
      op: "cas",
      key,
      from: Math.random() < 0.25 ? below(VALUES) : lastSeen[slot],
      to: below(VALUES),
    };
  };
  const cpu = process.cpuUsage();
  const end = performance.now() + roundMs;
  await Promise.all(
    Array.from({ length: concurrency }, async (_, client) => {
      const opened = await cluster.dial(nodes[client % nodes.length], 2000);
      if (opened.kind !== "open") throw new Error(opened.why);
      while (performance.now() < end) {
        const slot = below(KEYS);
        const request = requestOf(client, slot);
        const startMs = performance.now();
        const answer = await opened.connection.request(request, 2000);
        latencies.push(performance.now() - startMs);
        if (answer.ok === true) {
          lastSeen[slot] = request.op === "read" ? answer.value : (request.to ?? request.value);
        }
      }
      opened.connection.close();
    }),
  );
  return summary(latencies, process.cpuUsage(cpu));
}

async function runHarness(cluster, concurrency, dir, round) {
  const open = (thread) =>
    new RegisterClient({
      nodes,
      home: nodes[thread % nodes.length],
      dial: cluster.dial,
      timeoutMs: 2000,
    });
  const threads = new ClientThreads(concurrency, open);
  const history = new HistoryWriter(join(dir, `history-${concurrency}-${round}.jsonl`));
  const latencies = [];
  const startTimes = new Map();
  const main = workload.generator({ seed: round, concurrency });
  const recordLatencies = (generator) => ({
    next(context) {
      const step = generator.next(context);
      if (step.kind === "op") return { ...step, next: recordLatencies(step.next) };
      return step.kind === "pending" && step.next
        ? { ...step, next: recordLatencies(step.next) }
        : step;
    },
    update(event) {
      if (event.type === "invoke") startTimes.set(event.process, event.time);
      else latencies.push((event.time - startTimes.get(event.process)) / 1e6);
      return recordLatencies(generator.update(event));
    },
  });
  const cpu = process.cpuUsage();
  await interpret({
    generator: timeLimit(roundMs * 1e6, recordLatencies(main)),
    threads,
    history,
    signal: new AbortController().signal,
  });
  threads.close();
  history.close();
  return summary(latencies, process.cpuUsage(cpu));
}

/** `cpu`: µs of this process (clients, harness and links together) for one operation. */
const summary = (latencies, cpu) => {
  const sorted = latencies.toSorted((a, b) => a - b);
  return {
    rate: (latencies.length / roundMs) * 1000,
    p50: quantile(sorted, 0.5),
    p99: quantile(sorted, 0.99),
    cpu: (cpu.user + cpu.system) / latencies.length,
  };
};

const dir = mkdtempSync(join(tmpdir(), "kvtest-bench-"));
const cluster = await startReferenceCluster({
  nodes,
  protocol,
  fsync: true,
  seed: 1,
  dir,
});
try {
  console.log(
    "harness compared with a bare client loop: 5 nodes, quorum R=2 W=2, closed loop, medians of",
    rounds,
    "rounds",
  );
  for (const concurrency of [10, 50]) {
    const rows = { bare: [], harness: [] };
    for (let round = 0; round < rounds; round++) {
      rows.bare.push(await runBareLoop(cluster, concurrency));
      rows.harness.push(await runHarness(cluster, concurrency, dir, round));
    }
    const of = (name, field) => median(rows[name].map((row) => row[field]));
    for (const name of ["bare", "harness"]) {
      console.log(
        `${String(concurrency).padStart(3)} clients  ${name.padEnd(8)} ${of(name, "rate").toFixed(0).padStart(6)} ops/s   p50 ${of(name, "p50").toFixed(2)} ms   p99 ${of(name, "p99").toFixed(2)} ms   ${of(name, "cpu").toFixed(0)} µs CPU/op`,
      );
    }
    console.log(
      `${String(concurrency).padStart(3)} clients  ratio    ${((100 * of("harness", "rate")) / of("bare", "rate")).toFixed(0).padStart(5)} % of the bare loop's throughput`,
    );
  }
} finally {
  await cluster.stop();
  rmSync(dir, { recursive: true, force: true });
}
