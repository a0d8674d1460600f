/**
 * Twins differ in something that must not matter. They get the same verdict, and the twin with less
 * evidence gets no stronger claim. It may get a "?".
 */

import { type Output, produceOutput, type Statement, type Statements, state } from "./output.js";
import { PLAIN, type Scenario } from "./scenario.js";
import { observeRun, type Truth } from "./truth.js";

/**
 * Two runs take different courses, so a rare defect may show in only one. These stores are
 * therefore either correct, or so broken that every partition shows it.
 */
const WITH_LEADER: readonly Scenario["options"][] = [
  { mode: "raft", expect: "linearizable" },
  { mode: "leader", failover: "naive", writeQuorum: 0, expect: "linearizable" },
];
const WITH_RING: readonly Scenario["options"][] = [
  { mode: "quorum", replicas: 3, antiEntropy: 200, expect: "fresh" },
  { mode: "quorum", replicas: 3, antiEntropy: 200, readQuorum: 1, writeQuorum: 1, expect: "fresh" },
];

/** Runs a pair of each kind. Even seeds use the correct stores, and odd seeds the broken ones. */
export async function auditTwinRuns(seed: number): Promise<readonly Statement[]> {
  const run = async (stores: typeof WITH_RING, changes: Partial<Scenario> = {}) => {
    const common = {
      seed,
      workload: "unique-register",
      nemesis: "partition",
      rate: 80,
      timeLimit: 1,
    };
    const options = { ...common, ...stores[seed % 2], ...changes.options };
    return produceOutput(await observeRun({ ...PLAIN, ...changes, options }));
  };

  const plain = await run(WITH_LEADER);
  const stall = { afterMs: seed % 1000, forMs: 4000 };
  const pairs = {
    redirects: [
      await run(WITH_LEADER, { routing: "forward" }),
      await run(WITH_LEADER, { routing: "redirect" }),
    ],
    shards: [await run(WITH_RING), await run(WITH_RING, { options: { nodes: 5 } })],
    "low rate": [plain, await run(WITH_LEADER, { options: { rate: 10 } })],
    stall: [plain, await run(WITH_LEADER, { stall })],
  } as const;
  return Object.entries(pairs).map(([name, [first, twin]]) => compareVerdicts(name, first, twin));
}

export const compareVerdicts = (name: string, first: Output, twin: Output): Statement =>
  state(`twin: ${name}`, twin.status === first.status || twin.status === "unknown", {
    first: `${first.status}: ${first.because}`,
    twin: `${twin.status}: ${twin.because}`,
  });

/** Judges the same history again, with a name that kvtest does not know for one kind of operation. */
export function* auditRenamed({ events, requests, test }: Truth, first: Output): Statements {
  const names = [...new Set(requests.map(({ f }) => f))];
  const name = names[test.seed % names.length];
  const renamed = events.map((event) =>
    event.process !== "nemesis" && event.f === name ? { ...event, f: "renamed" } : event,
  );
  const twin = produceOutput({ events: renamed, test });
  yield compareVerdicts("renamed", first, twin);

  for (const row of twin.scorecard.filter(({ status }) => status !== "unknown")) {
    const before = first.scorecard.find((other) => other.name === row.name);
    yield state("twin: renamed, scorecard", row.status === before?.status, { name, before, row });
  }
}
