import { expect, test } from "vitest";
import type { Fault, TimedFault } from "../../nemesis/fault.js";
import { createInjector } from "../../nemesis/inject/injector.js";
import { runSchedule } from "../../nemesis/run-schedule.js";
import { isolate } from "../../nemesis/schedule/grudge.js";
import type { System, Target } from "../../nemesis/system.js";
import { sleepUntil } from "../../nemesis/timeout.js";
import { chooseSeed } from "../support/rounds.js";
import { drawSchedule } from "./draw-schedule.js";
import { createNoOpSystem } from "./no-op-system.js";
import { VirtualTime } from "./virtual-time.js";

const seed = chooseSeed("run-schedule");

const nodes = ["n1", "n2", "n3"];

const createSchedule = (
  ...faults: readonly [atMs: number, forMs: number, fault: Fault][]
): TimedFault[] =>
  faults.map(([atMs, forMs, fault], i) => ({ id: `f${i + 1}`, atMs, forMs, fault }));

const partition: Fault = { f: "partition", pattern: "one", grudge: isolate("n1", nodes) };

/** Two nodes whose state changes immediately. */
function createInstantSystem(): System {
  const system = createNoOpSystem();
  const targets = system.targets.map((target): Target => {
    let state: "running" | "stopped" | "gone" = "running";
    const become = (next: typeof state) => async () => void (state = next);
    const [kill, pause] = [become("gone"), become("stopped")];
    return {
      ...target,
      state: async () => state,
      kill,
      pause,
      start: become("running"),
      resume: become("running"),
    };
  });
  return { ...system, targets };
}

test("if operations take no time, every fault begins and ends to the millisecond", async () => {
  const kinds = ["partition", "kill", "pause", "delay"] as const;
  const faults = drawSchedule(kinds, 10, {
    nodes: ["n1", "n2"],
    patterns: ["one"],
    hasLeader: false,
    seed,
  });
  const time = new VirtualTime();
  const events = new Map<string, number>();
  const running = runSchedule({
    schedule: faults,
    system: createInstantSystem(),
    injector: { time },
    onEvent: ({ id, phase }) => events.set(`${id} ${phase}`, time.nowMs()),
  });
  expect((await time.advanceUntil(running)).broken).toEqual([]);
  expect(faults.length).toBeGreaterThan(8);
  for (const { id, atMs, forMs } of faults) {
    expect([events.get(`${id} begin`), events.get(`${id} end`)], id).toEqual([atMs, atMs + forMs]);
  }
});

test("nodes that cannot be restarted are not killed", async () => {
  let kills = 0;
  const kill = async (): Promise<void> => void (kills += 1);
  const injected = await createInjector({ targets: [{ name: "n1", kill }] }).inject({
    f: "kill",
    who: ["n1"],
  });
  expect(injected).toEqual({ kind: "unsupported", why: expect.any(String) });
  expect(injected).toMatchInlineSnapshot(`
    {
      "kind": "unsupported",
      "why": "n1 does not support "start", so the fault could not be undone",
    }
  `);
  expect(kills).toBe(0);
  expect(await createInjector({ targets: [] }).inject(partition)).toMatchObject({
    kind: "unsupported",
  });
});

/** What happens to a kill from 100 to 1,100 ms, with virtual times. */
async function traceKill(
  waiting: Partial<TimedFault>,
  writesAtMs: readonly number[],
): Promise<readonly string[]> {
  const time = new VirtualTime();
  const trace: string[] = [];
  const note = async (what: string): Promise<void> => void trace.push(`${time.nowMs()} ${what}`);
  const end = new AbortController();
  time.after(5_000, () => end.abort());
  const { outcomes } = await time.advanceUntil(
    runSchedule({
      schedule: [
        { id: "f1", atMs: 100, forMs: 1_000, fault: { f: "kill", who: ["n1"] }, ...waiting },
      ],
      system: {
        targets: [{ name: "n1", kill: () => note("SIGKILL"), start: () => note("start") }],
      },
      injector: { time },
      signal: end.signal,
      watchWrites: (onWrite) => writesAtMs.forEach((ms) => void time.after(ms, onWrite)),
      onEvent: ({ phase, value }) =>
        void note(value["after"] === "write" ? `${phase} after a write` : phase),
    }),
  );
  return outcomes[0]!.begun ? trace : [outcomes[0]!.evidence];
}

test("a kill is recorded before its signal is sent", async () => {
  expect(await traceKill({}, [])).toEqual(["100 begin", "100 SIGKILL", "1100 start", "1100 end"]);
});

test("a kill after a write follows the first acknowledgement after its time, and does not begin without one", async () => {
  expect(await traceKill({ after: "write" }, [50, 300, 400])).toEqual([
    "300 begin after a write",
    "300 SIGKILL",
    "1300 start",
    "1300 end",
  ]);
  expect(await traceKill({ after: "write" }, [50])).toMatchInlineSnapshot(`
    [
      "no write was acknowledged before the run ended",
    ]
  `);
});

test("a kill with a limited wait ends on time, and says whether it followed a write", async () => {
  const waiting = { after: "write", withinMs: 500 } as const;
  expect(await traceKill(waiting, [300])).toEqual([
    "300 begin after a write",
    "300 SIGKILL",
    "1100 start",
    "1100 end",
  ]);
  expect(await traceKill(waiting, [700])).toEqual([
    "600 begin",
    "600 SIGKILL",
    "1100 start",
    "1100 end",
  ]);
});

test("no node goes down during a change of members that takes longer than planned", async () => {
  const time = new VirtualTime();
  const remove = async (): Promise<void> =>
    void (await sleepUntil(1_000, new AbortController().signal, time));
  const events: string[] = [];
  const running = runSchedule({
    schedule: createSchedule(
      [0, 100, { f: "remove", who: ["n1"] }],
      [200, 100, { f: "remove", who: ["n2"] }],
      [400, 100, { f: "pause", who: ["n2"] }],
      [900, 300, { f: "kill", who: ["n2"] }],
    ),
    system: { ...createInstantSystem(), remove, add: async () => undefined },
    injector: { time },
    onEvent: ({ id, phase }) => phase === "begin" && events.push(`${id} ${time.nowMs()}`),
  });
  const { outcomes } = await time.advanceUntil(running);
  expect(outcomes[1]).toMatchObject({ begun: false });
  expect(outcomes[1]!.evidence).toMatchInlineSnapshot(
    `"skipped: the change of members f1 has not ended"`,
  );
  expect(events).toEqual(["f2 300", "f3 400", "f1 1000", "f4 1000"]);
});

test("two faults that are due at once do not both change the files of a node", async () => {
  const system = createInstantSystem();
  let wipes = 0;
  const injector = createInjector({
    ...system,
    targets: [{ ...system.targets[0]!, wipe: async () => ++wipes }],
  });
  await Promise.all([1, 2].map(() => injector.inject({ f: "wipe", who: ["n1"] })));
  expect(wipes).toBe(1);
});

test("a leader that is unknown for a while and then the same is no election", async () => {
  const time = new VirtualTime();
  const leader = async () => (time.nowMs() > 100 && time.nowMs() < 200 ? null : "n1");
  const values: object[] = [];
  const running = runSchedule({
    schedule: [
      {
        id: "f1",
        atMs: 0,
        forMs: 600,
        after: "election",
        withinMs: 500,
        fault: { f: "partition", pattern: "one", grudge: { n1: ["n2"] } },
      },
    ],
    system: { ...createNoOpSystem(), leader },
    injector: { time },
    onEvent: ({ value }) => values.push(value),
  });
  await time.advanceUntil(running);
  expect(values[0]).not.toHaveProperty("after");
});
