/**
 * Transactions with real processes: serializable under SIGKILL and SIGSTOP, and an example of each
 * weaker level.
 */

import fs from "node:fs";
import path from "node:path";
import { afterEach, describe, expect, test } from "vitest";
import { draw } from "../../../../checker/base/random.js";
import { checkIsolation } from "../../../../checker/check-isolation.js";
import type {
  Isolation,
  Json,
  MicroOp,
  Reply,
} from "../../../../src/store/reference/server/protocol/wire.js";
import { fromEvents, type TxnEvent } from "../../../checker/isolation/txns.js";
import { type Dump, isAtomic } from "./protocol/simulated.js";
import { leaderConfig } from "./protocol/single-node.js";
import { Client, RealCluster, type RealNode } from "./real-node.js";

/** Minimum and maximum duration. The run ends when there are enough transactions. */
const DURATION_MS = 5000;
const DURATION_MAX_MS = 90_000;
/** The run needs more of each than this. */
const COUNTS_MIN = { ok: 100, fail: 0, dumps: 20 } as const;
const CLIENT_TIMEOUT_MS = 400;
const KEYS = ["x", "y", "z"];

let cluster = new RealCluster();
afterEach(async () => {
  await cluster.end();
  cluster = new RealCluster();
});

test("serializable: transactions are strictly serializable, and no node has a part of a transaction", async () => {
  const seed = Date.now() % 1_000_000;
  const protocol = leaderConfig({
    quorumTimeoutMs: 200,
    readFrom: "any",
    isolation: "serializable",
  });
  const run = new Run(seed, await cluster.start(protocol));
  await Promise.all([
    run.nemesis(),
    run.recordDumps(),
    ...Array.from({ length: 6 }, () => run.client()),
  ]);
  const { events, faults, dumps } = run;
  const ended = ["ok", "fail", "info"].map((type) => `${run.count(type)} ${type}`).join(", ");
  console.log(`seed ${seed}: ${ended}, ${dumps.length} dumps, ${faults.join(", ")}`);
  const { status, details } = checkIsolation(fromEvents(events, "list-append"), {
    workload: "list-append",
  });
  expect({ status, problems: details.problems, not: details.not }, `seed ${seed}`).toEqual({
    status: "valid",
    problems: [],
    not: [],
  });
  expect(dumps.filter((dump) => !isAtomic(events, dump))).toEqual([]);
  expect(run.count("ok")).toBeGreaterThan(COUNTS_MIN.ok);
  expect(run.count("fail")).toBeGreaterThan(COUNTS_MIN.fail);
  expect(dumps.length).toBeGreaterThan(COUNTS_MIN.dumps);
  // The check detects missing elements in the same history.
  const modified = events.map((event) =>
    event.type === "ok" ? { ...event, value: withoutSecond(event.value) } : event,
  );
  expect(
    checkIsolation(fromEvents(modified, "list-append"), { workload: "list-append" }).status,
  ).toBe("invalid");
});

/** Removes the second element from lists of even length. */
function withoutSecond(value: Json | undefined): Json {
  return (value as [string, string, Json][]).map(([f, key, found]) =>
    f === "r" && Array.isArray(found) && found.length % 2 === 0
      ? [f, key, found.filter((_, i) => i !== 1)]
      : [f, key, found],
  );
}

const ok = (...value: readonly Json[]): Reply => ({ ok: true, value });

/** Runs two transactions concurrently. Each micro-operation takes 20 ms. */
async function runConcurrently(
  isolation: Isolation,
  ...[a, b]: [MicroOp[], MicroOp[]]
): Promise<Reply[]> {
  const protocol = leaderConfig({
    writeQuorum: 0,
    readQuorum: 1,
    isolation,
    txnStepDelayMs: [20, 20],
  });
  const node = cluster.node({ name: "n1", peers: [], protocol });
  await node.start();
  const client = cluster.client(node);

  // Both requests leave in one packet, so the second begins before the first takes another step.
  client.socket.cork();
  const replies = [client.ask({ op: "txn", ops: a }), client.ask({ op: "txn", ops: b })];
  client.socket.uncork();
  return Promise.all(replies);
}

describe("two concurrent transactions on one connection", () => {
  const skew: [MicroOp[], MicroOp[]] = [
    [
      ["r", "x", null],
      ["w", "y", 1],
    ],
    [
      ["r", "y", null],
      ["w", "x", 1],
    ],
  ];
  const skewed = [ok(["r", "x", null], ["w", "y", 1]), ok(["r", "y", null], ["w", "x", 1])];

  test("serializable: write skew is prevented by an abort", async () => {
    const [older, younger] = await runConcurrently("serializable", ...skew);
    expect([older, younger]).toEqual([
      skewed[0],
      { ok: false, error: "conflict", message: "an older transaction needed y" },
    ]);
  });

  test("snapshot: write skew is possible", async () => {
    expect(await runConcurrently("snapshot-isolation", ...skew)).toEqual(skewed);
  });

  test("read-committed: an update can be lost", async () => {
    const add: MicroOp[] = [
      ["add", "n", 1],
      ["r", "n", null],
    ];
    const ended = ok(["add", "n", 1], ["r", "n", 1]);
    expect(await runConcurrently("read-committed", add, add)).toEqual([ended, ended]);
  });

  test("read-uncommitted: each transaction can see the other's write", async () => {
    const [a, b]: [MicroOp[], MicroOp[]] = [
      [
        ["w", "x", 1],
        ["r", "y", null],
      ],
      [
        ["w", "y", 1],
        ["r", "x", null],
      ],
    ];
    expect(await runConcurrently("read-uncommitted", a, b)).toEqual([
      ok(["w", "x", 1], ["r", "y", 1]),
      ok(["w", "y", 1], ["r", "x", 1]),
    ]);
  });
});

const writeBoth = (value: number): MicroOp[] => [
  ["w", "x", value],
  ["w", "y", value],
];

test("a transaction that is incomplete in the log has no effect", async () => {
  const node = cluster.node({
    name: "n1",
    peers: [],
    protocol: leaderConfig({ writeQuorum: 0, readQuorum: 1 }),
  });
  await node.start();
  const first = cluster.client(node);
  for (const value of [1, 2]) {
    expect(await first.ask({ op: "txn", ops: writeBoth(value) })).toMatchObject({ ok: true });
  }
  await node.kill();
  const file = path.join(node.config.dataDir, "log");
  const log = fs.readFileSync(file);
  const lastAt = log.lastIndexOf("\n", log.length - 2) + 1;
  const dumps: Json[] = [];
  for (const cut of [
    lastAt,
    lastAt + 9,
    Math.floor((lastAt + log.length) / 2),
    log.length - 1,
    log.length,
  ]) {
    fs.writeFileSync(file, log.subarray(0, cut));
    await node.start();
    dumps.push(await cluster.client(node).dump());
    await node.kill();
  }
  const former = { x: [1], y: [1] };
  expect(dumps).toEqual([former, former, former, former, { x: [2], y: [2] }]);
});

class Run {
  readonly events: TxnEvent[] = [];
  readonly faults: string[] = [];
  readonly dumps: Dump[] = [];
  readonly #seed: number;
  readonly #nodes: readonly RealNode[];
  readonly #startMs = performance.now();
  #draws = 0;
  #values = 0;
  #processes = 0;

  constructor(seed: number, nodes: readonly RealNode[]) {
    this.#seed = seed;
    this.#nodes = nodes;
  }

  count(type: string): number {
    return this.events.filter((event) => event.type === type).length;
  }

  #isOver(): boolean {
    const ms = this.#elapsedMs();
    if (ms < DURATION_MS) return false;
    const [ok, fail, dumps] = [this.count("ok"), this.count("fail"), this.dumps.length];
    return (
      ms >= DURATION_MAX_MS ||
      (ok > COUNTS_MIN.ok && fail > COUNTS_MIN.fail && dumps > COUNTS_MIN.dumps)
    );
  }

  /** One to four reads and appends. */
  #transaction(): readonly MicroOp[] {
    return Array.from({ length: 1 + Math.floor(4 * this.#draw("length")) }, (): MicroOp => {
      const key = KEYS[Math.floor(KEYS.length * this.#draw("key"))]!;
      return this.#draw("f") < 0.5 ? ["r", key, null] : ["append", key, ++this.#values];
    });
  }

  /**
   * Sends transactions to the leader one after the other. An unknown outcome ends the process and
   * its connection.
   */
  async client(): Promise<void> {
    let process = this.#processes++;
    let connection: Client | null = null;
    while (!this.#isOver()) {
      connection ??= await connect(this.#nodes[0]!);
      if (connection === null) {
        await sleep(10);
        continue;
      }
      const ops = this.#transaction();
      this.#event(process, "invoke", ops);
      const pending = connection.ask({ op: "txn", ops });
      const reply: Reply | null = await Promise.race([
        pending,
        connection.broken,
        sleep(CLIENT_TIMEOUT_MS),
      ]);
      let type: "ok" | "fail" | "info" = "fail";
      if (reply === null || (!reply.ok && reply.error === "partial")) type = "info";
      else if (reply.ok) type = "ok";

      this.#event(process, type, reply?.ok ? reply.value : ops);
      if (type === "info") process = this.#processes++;
      if (reply !== null) continue;
      connection.close();
      connection = null;
    }
    connection?.close();
  }

  /** Periodically records the data of random nodes. */
  async recordDumps(): Promise<void> {
    while (!this.#isOver()) {
      const node = this.#nodes[Math.floor(this.#nodes.length * this.#draw("looked at"))]!;
      const connection = await connect(node);
      const pending = connection?.ask({ op: "dump" }) ?? null;
      const reply: Reply | null = await Promise.race([
        pending,
        connection?.broken ?? null,
        sleep(100),
      ]);
      if (reply?.ok) this.dumps.push(reply.value as Dump);
      connection?.close();
      await sleep(5);
    }
  }

  /** Kills and pauses the leader, and then injects random faults. */
  async nemesis(): Promise<void> {
    await this.#fault("kill", 0, 200);
    await this.#fault("pause", 0, CLIENT_TIMEOUT_MS + 200);
    while (!this.#isOver()) {
      const victim = Math.floor(this.#nodes.length * this.#draw("victim"));
      await this.#fault(
        this.#draw("fault") < 0.5 ? "kill" : "pause",
        victim,
        50 + 400 * this.#draw("for"),
      );
    }
  }

  async #fault(fault: "kill" | "pause", victim: number, forMs: number): Promise<void> {
    await sleep(150 + 300 * this.#draw("calm"));
    const node = this.#nodes[victim]!;
    this.faults.push(`${fault} ${node.config.name}`);
    if (fault === "kill") await node.kill();
    else node.signal("SIGSTOP");
    await sleep(forMs);
    if (fault === "kill") await node.start();
    else node.signal("SIGCONT");
  }

  #event(process: number, type: string, value: Json): void {
    this.events.push({
      index: this.events.length,
      time: this.#elapsedMs() * 1e6,
      process,
      type,
      f: "txn",
      value,
    });
  }

  #elapsedMs(): number {
    return performance.now() - this.#startMs;
  }

  #draw(label: string): number {
    return draw(this.#seed, this.#draws++, label);
  }
}

async function connect(node: RealNode): Promise<Client | null> {
  const client = new Client(node);
  const connected = new Promise<Client>((resolve) =>
    client.socket.once("connect", () => resolve(client)),
  );
  return Promise.race([connected, client.broken]);
}

function sleep(ms: number): Promise<null> {
  return new Promise((resolve) => setTimeout(() => resolve(null), ms));
}
