/**
 * Reproduces the findings without kvtest: node two-holders.mjs. It needs redis-server, and a test
 * fails if two clients hold one lock. Both clients reach three Redis servers through proxies, which
 * can hold back all bytes as a lost route or a stalled server does.
 */

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createConnection, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Redlock as SesamecareRedlock } from "@sesamecare-oss/redlock";
import { Mutex, RedlockMutex } from "redis-semaphore";
import Redlock from "redlock";
import { createRedlock, IoredisAdapter } from "redlock-universal";
import { connect, disconnect } from "./redis-servers.mjs";

const LEASE_MS = Number(process.env.LEASE_MS ?? 2000);

/**
 * Each takes the lock once, and passes `work` a function that says whether the library still claims
 * to have it.
 */
const libraries = {
  "redis-semaphore RedlockMutex": (servers, key, work) =>
    withMutex(new RedlockMutex(servers, key, mutexOptions), work),
  "redis-semaphore Mutex": (servers, key, work) =>
    withMutex(new Mutex(servers[0], key, mutexOptions), work),
  redlock: (servers, key, work) =>
    new Redlock(servers, { retryCount: 0 }).using([key], LEASE_MS, untilAborted(work)),
  "@sesamecare-oss/redlock": (servers, key, work) =>
    new SesamecareRedlock(servers, { retryCount: 0 }).using([key], LEASE_MS, untilAborted(work)),
  "redlock-universal": (servers, key, work) => {
    const adapters = servers.map((server) => new IoredisAdapter(server));
    return createRedlock({ adapters, key, ttl: LEASE_MS, retryAttempts: 0 }).using(
      untilAborted(work),
    );
  },
};
const mutexOptions = {
  lockTimeout: LEASE_MS,
  acquireAttemptsLimit: 1,
  onLockLost: () => undefined,
};
const withMutex = async (mutex, work) =>
  (await mutex.tryAcquire()) && work(() => mutex.isAcquired).finally(() => mutex.release());
const untilAborted = (work) => (signal) => work(() => !signal.aborted);

/** In each, client A asks first. Afterwards client B asks until it has the lock. */
const scenarios = {
  "no fault": take,
  async "the third server stalls while both ask"(a, b) {
    for (const client of [a, b]) client.links[2].stall();
    a.ask();
    await sleep(1.5 * LEASE_MS);
    const asked = b.ask();
    await sleep(0.1 * LEASE_MS);
    for (const client of [a, b]) client.links[2].resume();
    await asked;
  },
  async "the third server stalls while one holds the lock"(a, b) {
    await take(a);
    for (const client of [a, b]) client.links[2].stall();
    await sleep(1.05 * LEASE_MS);
  },
  async "the holder is cut off from the third server"(a) {
    await take(a);
    a.links[2].stall();
  },
  async "the holder is cut off from all servers"(a) {
    await take(a);
    for (const link of a.links) link.stall();
  },
};

const folder = mkdtempSync(join(tmpdir(), "two-holders-"));
const sockets = [1, 2, 3].map((n) => join(folder, `${n}.sock`));
const processes = sockets.map((path) =>
  spawn("redis-server", ["--port", "0", "--unixsocket", path, "--save", ""], { stdio: "ignore" }),
);
process.on("exit", () => {
  for (const child of processes) child.kill();
  rmSync(folder, { recursive: true });
});
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1));
for (const path of sockets) while (!(await accepts(path))) await sleep(20);

describe("one lock has at most one holder", { concurrency: true }, () => {
  let started = 0;
  after(() => processes.forEach((child) => child.kill()));

  for (const [library, withLock] of Object.entries(libraries)) {
    for (const [scenario, play] of Object.entries(scenarios)) {
      const key = `${library}: ${scenario}`;
      test(key, async (t) => {
        // If all begin at once, their first commands are too slow for a short COMMAND_TIMEOUT_MS.
        await sleep(200 * started++);
        const [a, b] = await Promise.all([openClient(withLock, key), openClient(withLock, key)]);
        t.after(() => [a, b].forEach((client) => client.close()));
        await play(a, b);
        let [held, shared, asking] = [0, 0, null];
        for (let look = 0; look < 60; look++) {
          if (!b.holds()) asking ??= b.ask().then(() => (asking = null));
          if (a.holds() || b.holds()) held++;
          if (a.holds() && b.holds()) shared++;
          await sleep(LEASE_MS / 20);
        }
        assert(held > 0, "nobody got the lock, so this shows nothing");
        // As kvtest does, this allows a signal to come a tenth of a lease late.
        assert(
          shared <= 3,
          `both held the lock for about ${(shared * LEASE_MS) / 20} ms, and neither was notified`,
        );
      });
    }
  }
});

function accepts(path) {
  const socket = createConnection(path);
  return once(socket, "connect").then(
    () => socket.destroy(),
    () => null,
  );
}

async function take(client) {
  await client.ask();
  assert(client.holds(), "the first client did not get the lock, so this shows nothing");
}

async function openClient(withLock, key) {
  const links = await Promise.all(sockets.map(openLink));
  const servers = links.map(({ port }) =>
    connect({ host: "127.0.0.1", port }, { enableReadyCheck: false }),
  );
  await Promise.all(servers.map((server) => server.connect()));
  let holds = () => false;
  let finish;
  return {
    links,
    holds: () => holds(),
    /** Resolves when the client has the lock, which it then keeps, or was refused. */
    ask: () =>
      new Promise((resolve) => {
        const work = (claimed) => {
          holds = claimed;
          resolve();
          return new Promise((done) => (finish = done));
        };
        withLock(servers, key, work).then(resolve, resolve);
      }),
    close() {
      finish?.();
      disconnect(servers);
      for (const link of links) link.close();
    },
  };
}

async function openLink(path) {
  const ends = [];
  const proxy = createServer((near) => {
    const far = createConnection(path);
    for (const [from, to] of [
      [near, far],
      [far, near],
    ]) {
      ends.push(from.on("data", (bytes) => to.write(bytes)).on("error", () => to.destroy()));
    }
  });
  await once(proxy.listen(0, "127.0.0.1").unref(), "listening");
  return {
    port: proxy.address().port,
    stall: () => ends.forEach((end) => end.pause()),
    resume: () => ends.forEach((end) => end.resume()),
    close() {
      proxy.close();
      for (const end of ends) end.destroy();
    },
  };
}
