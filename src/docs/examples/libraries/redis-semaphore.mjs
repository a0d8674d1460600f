import { defineDatabase, redis } from "kvtest";
import { Mutex } from "redis-semaphore";
import { connect } from "./redis-servers.mjs";

export default defineDatabase({
  ...redis({ failover: "none" }),
  name: "redis-semaphore",
  run: { workload: "lock", nodes: 1 },
  failover: "never",
  survives: [],
  campaign: {},
  client(at) {
    const server = connect(at);
    return {
      async withLock(name, work, { leaseMs }) {
        const lost = new AbortController();
        const options = {
          lockTimeout: leaseMs,
          acquireAttemptsLimit: 1,
          onLockLost: () => lost.abort(),
        };
        const mutex = new Mutex(server, name, options);
        if (await mutex.tryAcquire()) await work(lost.signal).finally(() => mutex.release());
      },
      close: () => server.disconnect(),
    };
  },
});
