/** The databases that kvtest can start and test without further definitions. */

import type { KnownDatabase } from "./built-in.js";
import { etcd } from "./etcd.js";
import { galera } from "./galera.js";
import { mongodb } from "./mongodb.js";
import { mysql } from "./mysql.js";
import { nats } from "./nats.js";
import { patroni } from "./patroni.js";
import { postgres } from "./postgres.js";
import { rabbitmq } from "./rabbitmq.js";
import { redis, valkey } from "./redis.js";

const KNOWN = {
  etcd,
  redis,
  valkey,
  postgres,
  patroni,
  mysql,
  galera,
  mongodb,
  nats,
  rabbitmq,
};

export type KnownDatabases = typeof KNOWN;

// The cast erases the types of the settings. Each preset validates what it is called with.
export const DATABASES = new Map(Object.entries(KNOWN)) as unknown as ReadonlyMap<
  string,
  KnownDatabase
>;
