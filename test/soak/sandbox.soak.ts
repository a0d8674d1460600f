/**
 * SIGKILL at random moments of a run in sandboxes, from its set-up to its faults, as an ordinary
 * user.
 */

import { spawn } from "node:child_process";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { draw } from "../../checker/base/random.js";
import { readVariable } from "../../nemesis/host/node-processes.js";
import { hasEnded, listProcesses } from "../../nemesis/host/processes.js";
import { freshDir } from "../cli/kvtest.js";
import { kvtestAsUser } from "../cli/ordinary-user.js";
import { rounds } from "../support/rounds.js";

const FAULTS =
  "at 0s pause n1 for 60s; at 0s isolate n2 for 60s; at 0s starve n3 share=0.5 for 60s";
/** Programs that appear one after the other: the probe, the network, the sandboxes, the nodes. */
const STAGES = ["unshare", "nsenter", "cat", "etcd", "stopped"] as const;

test("SIGKILL leaves no process, namespace, mount or device, and bystanders alone", async () => {
  const bystander = spawn("sleep", ["3000"], process.getuid?.() === 0 ? { uid: 1, gid: 1 } : {});
  try {
    for (let round = 0; round < STAGES.length * rounds(6); round++) {
      const dir = freshDir();
      writeFileSync(join(dir, "precious"), "precious");
      // Everything that the run starts inherits its home. Namespaces end with their last process.
      const listOwn = async () =>
        (await listProcesses()).filter(
          (one) => !hasEnded(one) && readVariable(one.pid, "HOME") === dir,
        );
      const running = kvtestAsUser(
        ["run", "--db", "etcd", "--time-limit", "90", "--faults", FAULTS],
        dir,
      );
      const stage = round % STAGES.length;
      const hasReached = async () =>
        (await listOwn()).some(({ name, state }) =>
          STAGES.slice(stage).some((one) => one === (state === "T" ? "stopped" : name)),
        );
      await expect.poll(hasReached, { timeout: 120_000, interval: 150 }).toBe(true);
      await sleep(draw(1, round, "kill after") * 1_000);
      running.kill("SIGKILL");
      await expect.poll(listOwn, { timeout: 60_000, message: `round ${round}` }).toEqual([]);
      expect(readFileSync("/proc/self/mounts", "utf8")).not.toContain(dir);
      expect(JSON.stringify(networkInterfaces())).not.toContain("198.18.0.254");
      expect([
        readFileSync(join(dir, "precious"), "utf8"),
        bystander.exitCode,
        bystander.signalCode,
      ]).toEqual(["precious", null, null]);
      rmSync(dir, { recursive: true });
      console.log(`round ${round + 1}: killed after ${STAGES[stage]}, nothing is left`);
    }
  } finally {
    bystander.kill("SIGKILL");
  }
}, 1_800_000);
