/** Who can reach the databases that kvtest starts, and with whose rights they run. */

import { chmodSync, existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { expect, test } from "vitest";
import { prepareWithoutRoot } from "../../../src/cluster/without-root.js";
import { DATABASES } from "../../../src/store/database/known/catalogue.js";
import { openPostgresSession } from "../../../src/store/database/known/postgres-session.js";
import { RedisConnection } from "../../../src/store/database/known/redis-connection.js";
import { startExternalCluster } from "../../../src/store/database/start-cluster.js";
import { freshDir } from "../../cli/kvtest.js";
import { missingFor } from "./installed.js";

const define = (name: string, settings = {}) => DATABASES.get(name)!(settings);

test("every database that kvtest knows is closed", () => {
  expect([...DATABASES.keys()].filter((name) => define(name).closed === undefined)).toEqual([]);
});

for (const [name, set, logIn, refusal] of [
  [
    "postgres",
    {},
    (port: number) => openPostgresSession({ host: "127.0.0.1", port, password: "guess" }),
    "password",
  ],
  [
    "redis",
    { failover: "none" },
    (port: number) => RedisConnection.open({ host: "127.0.0.1", port }),
    "NOAUTH",
  ],
] as const) {
  test.skipIf(missingFor(name))(
    `${name} replicates with a password, and does not run as root`,
    async () => {
      const dir = join(freshDir(), "my project");
      const cluster = await startExternalCluster({
        nodes: ["n1", "n2"],
        database: define(name, set),
        cwd: ".",
        dir,
        seed: 1,
      });
      try {
        for (const node of cluster.nodes) {
          await expect(logIn(cluster.directAddressOf(node.name).port)).rejects.toThrow(refusal);
          expect(readFileSync(`/proc/${node.pid}/status`, "utf8")).not.toMatch(/^Uid:\s+0\b/m);
          expect(statSync(join(dir, "data", node.name, "data")).mode & 0o077).toBe(0);
        }
      } finally {
        await cluster.stop();
      }
    },
  );
}

test.runIf(process.getuid?.() === 0)(
  "under root, a program reaches its data in a closed folder, and nothing else",
  async () => {
    const dir = freshDir();
    chmodSync(dir, 0o700);
    const data = join(dir, "data", "n1");
    mkdirSync(data, { recursive: true });
    writeFileSync(join(dir, "private"), "secret");
    const script = 'echo written > "$1/file"; cat "$2/private"; echo > "$2/new"; cat /etc/shadow';
    const [command, ...args] = [
      ...prepareWithoutRoot(data, data),
      "sh",
      "-c",
      script,
      "sh",
      data,
      dir,
    ];
    const { stdout } = await execa(command, args, { cwd: data, reject: false });
    expect([
      stdout,
      readFileSync(join(data, "file"), "utf8"),
      existsSync(join(dir, "new")),
    ]).toEqual(["", "written\n", false]);
  },
);
