import { E_LOCK_NOT_OWNED, LockFactory } from "@verrou/core";
import { RedisStore } from "@verrou/core/drivers/redis";
import { DefiniteError, defineDatabase, redis } from "kvtest";
import { connect } from "./redis-servers.mjs";

function refuse(error) {
  throw error instanceof E_LOCK_NOT_OWNED ? new DefiniteError("mismatch", error.message) : error;
}

export default defineDatabase({
  ...redis({ failover: "none" }),
  name: "verrou",
  run: { workload: "lock", nodes: 1 },
  failover: "never",
  survives: [],
  campaign: {},
  client(at) {
    const connection = connect(at);
    const factory = new LockFactory(new RedisStore({ connection }));
    const lockOf = (key, { owner, leaseMs }) => factory.restoreLock({ key, owner, ttl: leaseMs });
    return {
      async acquireLock(name, options) {
        if (!(await lockOf(name, options).acquireImmediately())) {
          throw new DefiniteError("mismatch", "it is held");
        }
        return null;
      },
      renewLock: (name, options) => lockOf(name, options).extend().catch(refuse),
      releaseLock: (name, options) => lockOf(name, options).release().catch(refuse),
      close: () => connection.disconnect(),
    };
  },
});
