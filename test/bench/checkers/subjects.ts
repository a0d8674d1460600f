/** Everything that kvtest can check, with a store that produces such a history. */

import { fileURLToPath } from "node:url";
import {
  collection,
  container,
  counter,
  laggingRegisters,
  members,
  permits,
  registers,
  table,
  texts,
} from "./objects.js";
import type { CreateStore } from "./store.js";
import {
  bank,
  echo,
  groups,
  ids,
  jobs,
  leases,
  levels,
  logs,
  streams,
  transactions,
} from "./workloads.js";

export interface Subject {
  readonly name: string;
  readonly store: CreateStore;
  /** The options of `kvtest check`, which `checkHistory` has too. */
  readonly options: {
    readonly workload?: string;
    readonly model?: string;
    readonly expect?: string;
  };
  /** The model with which Porcupine decides the same question. */
  readonly porcupine?: string;
}

// Subjects with the same store share their histories, which take as long to write as to check.
const plainRegisters = registers();
const lagging = laggingRegisters({ staysMonotonic: false });
const laggingMonotonically = laggingRegisters({ staysMonotonic: true });
const registerTransactions = transactions("w");
const signedCounter = counter(-5);
const growingSet = collection("add");
const queue = container("enqueue", "dequeue", () => 0);
const stack = container("push", "pop", (held) => held.length - 1);
const byPriority = (best: (...values: number[]) => number): CreateStore =>
  container("insert", "poll", (held) => held.indexOf(best(...held)));
const lock = permits({ give: "release", take: "acquire", initial: 1, most: 1 });
const semaphore = permits({ give: "increment", take: "decrement", initial: 0, most: 5 });

const ofModel = (model: string, store: CreateStore, porcupine?: string): Subject => ({
  name: `model ${model}`,
  store,
  options: { model },
  porcupine,
});
const ofWorkload = (workload: string, store: CreateStore): Subject => ({
  name: workload,
  store,
  options: { workload },
});
const ofExpectation = (expect: string, store: CreateStore): Subject => ({
  name: `registers ${expect}`,
  store,
  options: { expect },
});
const ofLevel = (expect: string): Subject => ({
  name: `rw-register ${expect}`,
  store: registerTransactions,
  options: { workload: "rw-register", expect },
});

export const SUBJECTS: readonly Subject[] = [
  ofModel("register", plainRegisters, "register"),
  ofModel("cas-register", registers({ hasCas: true }), "register"),
  {
    ...ofModel("cas-register", registers({ hasCas: true, values: 5 }), "register"),
    name: "model cas-register, 5 values",
  },
  ofModel("kv", texts, "text"),
  { ...ofModel("kv", table), name: "model kv, scans" },
  ofModel("multi-register", registerTransactions),
  ofModel("queue", queue, "queue"),
  ofModel("stack", stack, "stack"),
  ofModel("priority-queue", byPriority(Math.min), "priority-queue"),
  ofModel("max-priority-queue", byPriority(Math.max)),
  ofModel("set", members),
  ofModel("list", collection("append")),
  ofModel("counter", signedCounter, "counter"),
  ofModel("lock", lock),
  ofModel("semaphore", semaphore),
  {
    name: "model of your own",
    store: plainRegisters,
    options: { model: fileURLToPath(new URL("own-model.mjs", import.meta.url)) },
    porcupine: "register",
  },
  ...[
    "sequential",
    "causal-convergence",
    "causal-memory",
    "causal",
    "pram",
    "read-your-writes",
    "monotonic-reads",
  ].map((expect) => ofExpectation(expect, lagging)),
  ofExpectation("monotonic-writes", laggingMonotonically),
  ofExpectation("writes-follow-reads", laggingMonotonically),
  ofExpectation("regular", plainRegisters),
  ofExpectation("safe", plainRegisters),
  ofWorkload("list-append", transactions("append")),
  ofWorkload("rw-register", registerTransactions),
  ...["serializable", "snapshot-isolation", "causal", "read-atomic", "read-committed"].map(ofLevel),
  ofWorkload("long-fork", groups),
  ofWorkload("causal-reverse", groups),
  ofWorkload("monotonic", levels),
  ofWorkload("bank", bank),
  ofWorkload("counter", counter(1)),
  ofWorkload("pn-counter", signedCounter),
  ofWorkload("eventual-counter", signedCounter),
  ofWorkload("set", growingSet),
  ofWorkload("set-full", growingSet),
  ofWorkload("eventual-set", growingSet),
  ofWorkload("queue", queue),
  ofWorkload("total-queue", queue),
  ofWorkload("unique-ids", ids),
  ofWorkload("echo", echo),
  ofWorkload("kafka", logs),
  ofWorkload("log", logs),
  ofWorkload("watch", streams),
  ofWorkload("lock", leases),
  ofWorkload("jobs", jobs),
];
