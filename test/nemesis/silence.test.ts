/** A fault is called silent only if that was measured. */

import { expect, test } from "vitest";
import type { Fault } from "../../nemesis/fault.js";
import { describeSupport, explainUnsupported } from "../../nemesis/inject/capabilities.js";
import { createInjector } from "../../nemesis/inject/injector.js";
import type { FaultEvidence, SilenceCounts, Target } from "../../nemesis/system.js";

/** A node that can vanish if it has `counts`. */
function createNode(counts?: SilenceCounts): Target {
  let state: "running" | "gone" = "running";
  const kill = async (): Promise<void> => void (state = "gone");
  return {
    name: "n1",
    kill,
    terminate: kill,
    start: async () => void (state = "running"),
    state: async () => state,
    damage: async () => ({ description: "9 bytes lost", restore: async () => undefined }),
    ...(counts && { vanish: kill, countSilence: () => counts }),
  };
}

async function prove(fault: Fault, target: Target): Promise<FaultEvidence> {
  const injected = await createInjector({ targets: [target] }).inject(fault);
  if (injected.kind !== "done") throw new Error(injected.why);
  await injected.undo();
  return injected.evidence();
}

const SILENT_KILL = { f: "kill", who: ["n1"], silent: true } as const;
const POWER_FAILURE = { f: "damage", who: ["n1"], damage: { kind: "lose-unsynced" } } as const;

test.each([SILENT_KILL, POWER_FAILURE])(
  "$f is silent only if no packet got through",
  async (fault) => {
    expect(await prove(fault, createNode({ withheldCloses: 2, passedPackets: 0 }))).toMatchObject({
      wasSilent: true,
      evidence: expect.stringContaining("n1 was silent: 2 closes withheld, no packet got through"),
    });
    expect(await prove(fault, createNode({ withheldCloses: 2, passedPackets: 1 }))).toMatchObject({
      wasSilent: false,
      evidence: expect.stringContaining("n1 was not silent: 1 packet got through"),
    });
  },
);

test("a power failure that closes connections says what it has not tested", async () => {
  const { effective, wasSilent, untested } = await prove(POWER_FAILURE, createNode());

  expect([effective, wasSilent]).toEqual([true, undefined]);
  expect(untested).toMatchObject([{ what: "nodes that vanish in silence" }]);
});

test("a silent kill is refused without the means for it, and with SIGTERM", () => {
  const explain = (fault: Fault, target: Target): string | null =>
    explainUnsupported(describeSupport({ targets: [target] }), { fault });
  const vanishing = createNode({ withheldCloses: 0, passedPackets: 0 });

  expect(explain(SILENT_KILL, vanishing)).toBeNull();
  expect(explain(SILENT_KILL, createNode())).toContain("no way to kill a node in silence");
  expect(explain({ ...SILENT_KILL, signal: "SIGTERM" }, vanishing)).toContain("cannot be silent");
});
