/** Runs about which kvtest is tempted to say more than it saw. */

import { expect, test } from "vitest";
import { longTest } from "../support/long-tests.js";
import { auditOutput } from "./audit.js";
import { produceOutput } from "./output.js";
import { PLAIN, type Scenario } from "./scenario.js";
import { observeRun } from "./truth.js";

/** Expects that no statement is false whose kind begins with `topic`. */
async function expectTruth(topic: string, scenario: Partial<Scenario>): Promise<void> {
  const truth = await observeRun({ ...PLAIN, ...scenario });
  const statements = auditOutput(truth, produceOutput(truth));
  expect(statements.filter(({ kind, isTrue }) => kind.startsWith(topic) && !isTrue)).toEqual([]);
}

test("a node that restarts with an empty disk is not said to stay down", async () => {
  await expectTruth("outage", {
    options: {
      mode: "raft",
      bug: "raft-ack-before-quorum",
      workload: "register",
      seed: 718275168,
      rate: 5,
      replicationDelay: "0..0",
    },
    schedules: ["at 290ms wipe n1,n2 for 1401ms", "at 327ms delay all latency=40ms for 1388ms"],
  });
});

test("a stall of kvtest is no takeover", async () => {
  await expectTruth("outage", {
    options: {
      mode: "gossip",
      versioning: "timestamp",
      workload: "unique-register",
      seed: 462259993,
      rate: 5,
      replicationDelay: "0..60",
      expect: "linearizable",
      nemesis: "pause",
    },
    stall: { afterMs: 0, forMs: 499 },
  });
});

test("a write from before a crash was not sent without a majority", async () => {
  await expectTruth("situation", {
    options: {
      mode: "leader",
      writeQuorum: "all",
      readFrom: "any",
      workload: "causal-reverse",
      seed: 985177246,
      rate: 40,
      replicationDelay: "0..60",
    },
    schedules: [
      "at 651ms kill n1,n2 for 1121ms; at 508ms cut n1 > n2 for 969ms",
      "at 431ms after write kill n1 for 876ms",
    ],
    stall: { afterMs: 0, forMs: 2755 },
  });
});

test("service that returns shortly before the end of a fault has not stopped", async () => {
  await expectTruth("table", {
    options: {
      mode: "raft",
      bug: "raft-ack-before-quorum",
      workload: "pn-counter",
      seed: 58664186,
      rate: 20,
      replicationDelay: "0..60",
    },
    schedules: ["at 879ms kill n2 for 606ms", "at 296ms pause n2 for 1273ms"],
  });
});

test("a request that is held and then rejected has waited through the outage", async () => {
  await expectTruth("availability", {
    options: {
      mode: "leader",
      failover: "naive",
      writeQuorum: "0",
      workload: "bank",
      seed: 576097282,
      rate: 20,
      replicationDelay: "0..20",
    },
    schedules: [
      "at 836ms after write kill n3 for 434ms; at 507ms isolate n3 for 641ms",
      "at 301ms after write kill all for 1339ms; at 783ms isolate n3 for 359ms",
    ],
  });
});

longTest("a defect is seen at a time within the trial that is named", async () => {
  await expectTruth("diagnosis", {
    options: {
      mode: "leader",
      writeQuorum: "0",
      workload: "set",
      seed: 148006856,
      rate: 80,
      replicationDelay: "0..60",
    },
    schedules: [
      "at 779ms wipe all for 1408ms; at 511ms cut n1 > n2 for 1651ms",
      "at 751ms isolate n2 for 485ms",
    ],
  });
});

test("the faults of earlier trials are not in effect during a recovery", async () => {
  await expectTruth("diagnosis", {
    options: {
      mode: "sequencer",
      reads: "eventual",
      workload: "register",
      seed: 13220252,
      rate: 5,
      replicationDelay: "0..60",
      expect: "linearizable",
    },
    routing: "redirect",
    schedules: [
      "at 314ms pause n1 for 1781ms; at 576ms cut n1 > n2 for 953ms",
      "at 677ms wipe n1 for 158ms",
    ],
  });
});

test("a fault without evidence of its effect still came before", async () => {
  await expectTruth("diagnosis", {
    options: {
      mode: "abd",
      bug: "abd-majority-off-by-one",
      workload: "unique-register",
      seed: 793035484,
      rate: 80,
      replicationDelay: "0..20",
    },
    routing: "forward",
    schedules: ["at 221ms isolate n3 for 214ms", "at 622ms isolate n2 for 1022ms"],
    stall: { afterMs: 0, forMs: 398 },
  });
});

test("a node has returned old values also if a loss explains them", async () => {
  await expectTruth("diagnosis", {
    options: {
      mode: "abd",
      bug: "abd-majority-off-by-one",
      workload: "unique-register",
      seed: 46564465,
      rate: 5,
      replicationDelay: "0..0",
    },
    routing: "redirect",
    schedules: ["at 432ms wipe n1 for 1428ms", "at 595ms wipe n1,n2 for 1637ms"],
  });
});

test("unknown operations do not turn stale reads and lost writes into none", async () => {
  await expectTruth("twin", {
    options: {
      mode: "leader",
      failover: "fenced",
      workload: "register",
      seed: 612409410,
      rate: 5,
      replicationDelay: "0..0",
    },
    schedules: ["at 486ms wipe all for 674ms; at 277ms isolate n1 for 1773ms"],
  });
});

test("unknown operations do not make a counter wrong", async () => {
  await expectTruth("twin", {
    options: {
      mode: "raft",
      bug: "raft-ack-before-quorum",
      workload: "counter",
      seed: 811299260,
      rate: 20,
      replicationDelay: "0..0",
    },
    routing: "redirect",
    schedules: ["at 338ms isolate n1 for 755ms"],
  });
});

test("a dead cluster is unavailable, although no client asked one of its nodes", async () => {
  await expectTruth("availability", {
    options: {
      mode: "abd",
      bug: "abd-no-write-back",
      workload: "register",
      seed: 570273900,
      rate: 5,
      replicationDelay: "0..0",
      expect: "linearizable",
    },
    routing: "redirect",
    schedules: [
      "at 391ms pause all for 855ms; at 301ms isolate n2 for 892ms",
      "at 663ms delay all latency=40ms for 1280ms",
    ],
  });
});

test("a read is not early if the new leader has acknowledged the write of a client", async () => {
  await expectTruth("situation", {
    options: {
      mode: "leader",
      failover: "fenced",
      workload: "rw-register",
      seed: 533564156,
      rate: 20,
      replicationDelay: "0..0",
      nemesis: "partition",
    },
    routing: "redirect",
    stall: { afterMs: 0, forMs: 2855 },
  });
});

longTest("replicas that differ do not show that no element is lost", async () => {
  await expectTruth("twin", {
    options: {
      mode: "leader",
      writeQuorum: "all",
      readFrom: "any",
      workload: "set-full",
      seed: 312150628,
      rate: 5,
      replicationDelay: "0..0",
    },
    routing: "forward",
    schedules: [
      "at 356ms wipe n1 for 632ms; at 860ms isolate n3 for 804ms",
      "at 529ms pause n1 for 1771ms; at 522ms delay all latency=40ms for 1766ms",
    ],
  });
});

test("operations of an unknown kind do not show that no write is lost", async () => {
  await expectTruth("twin", {
    options: {
      mode: "raft",
      workload: "causal-reverse",
      seed: 288555962,
      rate: 5,
      replicationDelay: "0..20",
    },
    routing: "forward",
    schedules: ["at 281ms wipe n1,n2 for 1089ms; at 626ms delay all latency=40ms for 1571ms"],
  });
});

test("a stale read is first seen when the first one ends, although another began earlier", async () => {
  const options = {
    mode: "leader",
    failover: "naive",
    writeQuorum: 0,
    workload: "unique-register",
    seed: 522794902,
    rate: 80,
    replicationDelay: "0..60",
    nemesis: "kill",
  };
  await expectTruth("diagnosis", { options });
});

test("reads were not always available if a trial had too few to tell", async () => {
  await expectTruth("availability", {
    options: {
      mode: "quorum",
      readRepair: "off",
      workload: "unique-register",
      seed: 289816598,
      rate: 5,
      replicationDelay: "0..0",
      expect: "linearizable",
    },
    schedules: [
      "at 774ms wipe n1,n2 for 420ms",
      "at 427ms after write kill n1,n2 for 834ms; at 400ms delay all latency=40ms for 209ms",
    ],
  });
});
