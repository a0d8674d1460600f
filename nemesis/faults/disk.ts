/** Makes the disk of nodes full, read-only, failing or slow. The evidence is the number of disk calls affected. */

import {
  explainUnsupportedValue,
  type FaultDefinition,
  formatShare,
  needNodeMethods,
  type Placement,
  type PlacementContext,
} from "../fault-definition.js";
import { describeTargets, explainMissing, type InjectionContext } from "../inject/injection-context.js";
import { choice, ms, optional, share, type Values, variants } from "../schedule/field.js";
import { moveBeforeKills, placeOnRunningNodes } from "../schedule/placement.js";
import { NODES, parseNodes } from "../schedule/target-fields.js";
import type { InjectionResult, Target } from "../system.js";
import { formatNumber } from "../../checker/base/text.js";

const DRAWN_CALLS = { param: "disk.calls", from: ["write", "fsync"] } as const;

const fields = {
  who: NODES,
  failure: variants(
    {
      /** Writes fail with ENOSPC. */
      full: {},
      /** Writes fail with EROFS. */
      "read-only": {},
      /** Calls fail with EIO. */
      errors: {
        on: choice("on", ["read", "write", "fsync"], DRAWN_CALLS),
        /** Default 1. */
        probability: optional(share("probability", { param: "disk.rate", from: [0.2, 1] })),
      },
      slow: {
        on: choice("on", ["write", "fsync"], DRAWN_CALLS),
        delayMs: ms("delay", { param: "disk.time", from: [10, 500] }),
      },
    },
    { param: "disk.failures", from: ["full", "read-only", "errors", "slow"], label: "failure" },
  ),
};

type DiskFault = Values<typeof fields>;
/** How a node's disk misbehaves until the fault ends. */
export type DiskFailure = DiskFault["failure"];

/** Share of the drawn slow disks whose node is killed meanwhile, if the schedule has kills. */
const BEFORE_KILL_SHARE = 0.9;

export const DISK: FaultDefinition<typeof fields> = {
  fields,
  findMissingCapability: needNodeMethods({ setDisk: "inject disk faults into" }),
  findUnsupportedOption: ({ diskFailures, optionReasons }, { failure: { kind } }) =>
    explainUnsupportedValue("disk failure", kind, diskFailures, optionReasons?.[kind]),
  limitParams: ({ kinds, diskFailures }) => ({
    // If there is no disk fault at all, the refusal is about the one that needs the least.
    "disk.failures": kinds.includes("disk") ? diskFailures : ["slow"],
  }),
  parseSubject: parseNodes,
  // A disk error may stop its node, and a stopped node has no clock and needs no CPU.
  halts: "at-risk",
  isHalting: ({ failure }) => failure.kind !== "slow",
  place: placeDiskFaults,
  inject: breakDisks,
  describe: ({ failure }, nodes) => {
    if (failure.kind === "full" || failure.kind === "read-only") return `disk of ${nodes} ${failure.kind}`;
    if (failure.kind === "slow")
      return `disk of ${nodes} takes ${formatNumber(failure.delayMs)} ms longer for every ${failure.on}`;
    const { probability = 1, on } = failure;
    return `disk of ${nodes} fails ${probability < 1 ? `${formatShare(probability)} of its` : "all"} ${on}s`;
  },
};

/** A slow disk widens the time in which a kill loses a write that was acknowledged too early. */
function placeDiskFaults(context: PlacementContext): readonly Placement[] {
  const { kinds, params } = context.options;
  // What is written survives a kill without a sync. Only a power failure needs slow syncs.
  const calls = kinds.includes("damage") ? {} : { [DRAWN_CALLS.param]: ["write"] };
  return moveBeforeKills(context, placeOnRunningNodes(context), ({ pick }) => {
    const failure = fields.failure.draw?.({ pick, params: { ...calls, ...params } });
    return failure?.kind === "slow" && pick("kill") < BEFORE_KILL_SHARE ? { failure } : null;
  });
}

const NOTICED_WITHIN_MS = 2000;

async function breakDisks(context: InjectionContext, { who, failure }: DiskFault): Promise<InjectionResult> {
  const selected = await context.selectTargets(who, (target) => explainMissing(target, "setDisk"), {
    mayBeDown: failure.kind === "slow",
  });
  if ("why" in selected) return selected;
  const { targets } = selected;
  const isFailing = new Set<Target>();
  const disks = targets.map((target) =>
    context.sharedFault<DiskFailure>(`disk of ${target.name}`, async (value) => {
      if (value !== null && value.kind !== "slow") isFailing.add(target);
      // A node may notice a failed call only after the disk works again.
      if (isFailing.has(target)) target.allowExit?.("its disk failed", value === null ? NOTICED_WITHIN_MS : Infinity);
      const hasFailed = value === null && isFailing.delete(target);
      await target.setDisk?.(value);
      if (hasFailed) await restartIfGone(context, target);
    }),
  );
  const countHits = (): Promise<readonly number[]> =>
    Promise.all(targets.map(async (target) => (await target.diskHits?.(failure.kind).catch(() => 0)) ?? 0));
  const before = await countHits();
  const applied = await context.apply(disks, failure);
  let last: readonly number[] | null = null;
  let exited: readonly boolean[] = [];
  return {
    kind: "done",
    value: { ...describeTargets(selected), failure },
    undo: async () => {
      last ??= await countHits();
      if (exited.length === 0 && failure.kind !== "slow")
        exited = await Promise.all(
          targets.map(async (target) => (await target.state?.().catch(() => null)) === "gone"),
        );
      await applied.undo();
    },
    evidence: async () => {
      const after = last ?? (await countHits());
      const gained = targets.map((_, i) => (after[i] ?? 0) - (before[i] ?? 0));
      return {
        effective: gained.every((hits) => hits > 0),
        evidence: targets
          .map((target, i) => {
            const calls =
              target.diskHits === undefined
                ? "does not count disk faults"
                : `had ${gained[i]} disk calls ${failure.kind === "slow" ? "delayed" : "affected"}`;
            return `${target.name} ${calls}${exited[i] === true ? ", exited and was restarted" : ""}`;
          })
          .join("; "),
      };
    },
  };
}

/** Restarts a node that exited because of its disk, unless another fault wants it down. */
async function restartIfGone(context: InjectionContext, target: Target): Promise<void> {
  const node = context.nodeFault(target);
  await node.waitUntilIdle();
  if (!node.isInactive || target.start === undefined || (await target.state?.()) !== "gone") return;
  // Through the shared state, so that no other fault changes the node at the same time.
  const reference = Symbol("restart");
  await node.acquire(reference, "killed");
  await node.release(reference);
}
