/** Repeatedly kills all nodes while clients write, and checks that acknowledged writes survive. */

import { setTimeout as sleep } from "node:timers/promises";
import { REAL_TIME } from "../../../../nemesis/index.js";
import { ReplicaConnection } from "../../../../src/store/reference/connection.js";
import { LeaderRouter } from "../../../../src/store/reference/leader-router.js";
import type { RealNode } from "./real-node.js";

/** Minimum and maximum duration of the writes. They end when enough of them are acknowledged. */
const WRITE_MIN_MS = 1200;
const WRITE_MAX_MS = 60_000;
const ACKNOWLEDGED_MIN = 15;
const WRITE_TIMEOUT_MS = 3000;
const READ_TIMEOUT_MS = 60_000;

export interface KillAllResult {
  readonly acknowledged: number;
  /** Writes with an unknown outcome. */
  readonly unknown: number;
  /** Acknowledged writes that were not read afterwards. */
  readonly lost: readonly string[];
}

export async function killAll(nodes: readonly RealNode[], rounds: number): Promise<KillAllResult> {
  const names = nodes.map(({ config }) => config.name);
  const dial = (name: string, timeoutMs: number) =>
    ReplicaConnection.open(nodes[names.indexOf(name)]!.config, timeoutMs);
  const acknowledged = new Map<string, number>();
  const lost: string[] = [];
  let unknown = 0;
  for (let round = 0; round < rounds; round++) {
    const writing = { isOver: false };
    const routers = names.map(
      (home) => new LeaderRouter({ home, nodes: names, dial, time: REAL_TIME }),
    );
    const writers = routers.map(async (router, i) => {
      for (let seq = 0; !writing.isOver; seq++) {
        const client = `client ${i} of round ${round}`;
        const write = {
          op: "write",
          key: `${client}: ${seq}`,
          value: seq,
          session: { client, seq },
        } as const;
        const { answer } = await router.request(write, WRITE_TIMEOUT_MS);
        if (answer.ok === true) acknowledged.set(write.key, seq);
        else unknown++;
      }
    });
    const [before, endMs] = [acknowledged.size, performance.now() + WRITE_MAX_MS];
    await sleep(WRITE_MIN_MS);
    while (acknowledged.size < before + ACKNOWLEDGED_MIN && performance.now() < endMs) {
      await sleep(50);
    }
    writing.isOver = true;
    for (const node of nodes) node.signal("SIGKILL");
    await Promise.all(nodes.map((node) => node.exit()));
    await Promise.all(nodes.map((node) => node.start()));
    await Promise.all(writers);
    const reader = new LeaderRouter({ home: names[0]!, nodes: names, dial, time: REAL_TIME });
    for (const [key, value] of acknowledged) {
      const { answer } = await reader.request({ op: "read", key }, READ_TIMEOUT_MS);
      if (answer.ok !== true || answer.value !== value) {
        lost.push(`${key}: ${JSON.stringify(answer)}`);
      }
    }
    for (const router of [...routers, reader]) router.close();
  }
  return { acknowledged: acknowledged.size, unknown, lost };
}
