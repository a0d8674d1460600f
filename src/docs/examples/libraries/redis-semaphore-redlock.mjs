import { defineDatabase } from "kvtest";
import { RedlockMutex } from "redis-semaphore";
import { connect, disconnect, independentServers } from "./redis-servers.mjs";

export default defineDatabase({
  ...independentServers,
  name: "redis-semaphore-redlock",
  client(_, nodes) {
    const servers = nodes.map((node) => connect(node));
    return {
      async withLock(name, work, { leaseMs }) {
        const lost = new AbortController();
        const options = {
          lockTimeout: leaseMs,
          acquireAttemptsLimit: 1,
          onLockLost: () => lost.abort(),
        };
        const mutex = new RedlockMutex(servers, name, options);
        if (await mutex.tryAcquire()) await work(lost.signal).finally(() => mutex.release());
      },
      close: () => disconnect(servers),
    };
  },
});
