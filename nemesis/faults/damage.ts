/**
 * Kills nodes, damages or deletes their files, and restarts them with what is left. The evidence is
 * what was changed.
 */

import * as z from "zod";
import { errorMessage, formatNumber } from "../../checker/base/text.js";
import {
  type DrawContext,
  explainUnsupportedValue,
  type FaultDefinition,
  needNodeMethods,
} from "../fault-definition.js";
import {
  type Begin,
  describeTargets,
  explainMissing,
  type InjectionContext,
  unsupported,
  waitForAll,
} from "../inject/injection-context.js";
import { DOWN } from "../inject/node-fault.js";
import { addSilences, readSilences } from "../inject/silence-evidence.js";
import { createDraw, pickOne, shuffle } from "../schedule/draw.js";
import { type Draws, numberParam, wordParam } from "../schedule/fault-params.js";
import { minorityOf } from "../schedule/grudge.js";
import { parseNumber } from "../schedule/statement-values.js";
import { NODES, parseNodes } from "../schedule/target-fields.js";
import type {
  Damage,
  DamageResult,
  FaultEvidence,
  InjectionResult,
  NodeName,
  NodeSelector,
  Target,
} from "../system.js";
import { drawKilledNodes } from "./kill.js";

const KINDS = wordParam("damage.kinds", ["lose-unsynced", "torn", "flip", "truncate"]);
const BITS = numberParam("damage.bits", [1, 8], { min: 1 });
const BYTES = numberParam("damage.bytes", [1, 512], { min: 1 });

/** The kinds that change nothing that was synced. */
export const POWER_FAILURES: readonly Damage["kind"][] = ["lose-unsynced", "torn"];

export const isPowerFailure = ({ kind }: Damage): boolean => POWER_FAILURES.includes(kind);

const damageFields = {
  who: NODES,
  damage: z.discriminatedUnion(
    "kind",
    [
      // Everything that was not synced is lost.
      z.strictObject({ kind: z.literal("lose-unsynced") }),
      // A part of what was not synced is lost.
      z.strictObject({ kind: z.literal("torn") }),
      // So many bits are flipped. Default 1.
      z.strictObject({ kind: z.literal("flip"), bits: BITS.schema.exactOptional() }),
      // The last bytes of a file are lost.
      z.strictObject({ kind: z.literal("truncate"), bytes: BYTES.schema }),
    ],
    `one of ${KINDS.among.join(", ")}`,
  ),
};

/**
 * The damage is permanent, except that a node which cannot start with it gets its files back when
 * the fault ends.
 */
export const DAMAGE: FaultDefinition<typeof damageFields> = {
  fields: damageFields,
  findMissingCapability: needNodeMethods({
    damage: "damage the files of",
    kill: "kill",
    start: "start",
  }),
  findUnsupportedOption: ({ damages, optionReasons }, { damage: { kind } }) =>
    explainUnsupportedValue("damage", kind, damages, optionReasons?.[kind]),
  limitParams: ({ damages }) => ({ "damage.kinds": damages }),
  parseSubject: parseNodes,
  words: {
    "lose-unsynced": () => ({ damage: { kind: "lose-unsynced" } }),
    torn: () => ({ damage: { kind: "torn" } }),
    flip: (bits = "1") => ({ damage: { kind: "flip", bits: parseNumber(bits) } }),
    truncate: (bytes) => ({ damage: { kind: "truncate", bytes: parseNumber(bytes) } }),
  },
  params: [KINDS, BITS, BYTES],
  takesAway: "restarting",
  draw: (context) => {
    const damage = drawDamage(context);
    return {
      who: isPowerFailure(damage) ? drawKilledNodes(context) : drawNodeToDamage(context),
      damage,
    };
  },
  inject: (context, { who, damage }, begin) =>
    changeFiles(context, { who, method: "damage", record: { damage }, begin }, async (target) => {
      const damaged = await target.damage?.(damage);
      if (damaged === undefined) throw new Error(`${target.name} does not support "damage"`);
      return damaged;
    }),
  describe: ({ damage }, nodes) => `SIGKILL ${nodes}, ${describeDamage(damage)}`,
};

function drawDamage(draws: Draws): Damage {
  const kind = KINDS.draw(draws, "damage");
  if (kind === "flip") return { kind, bits: BITS.draw(draws, "bits") };
  return kind === "truncate" ? { kind, bytes: BYTES.draw(draws, "bytes") } : { kind };
}

function describeDamage(damage: Damage): string {
  if (damage.kind === "lose-unsynced") return "unsynced data lost";
  if (damage.kind === "torn") return "last write torn";
  if (damage.kind === "truncate") {
    return `last ${formatNumber(damage.bytes)} bytes of a file truncated`;
  }
  const { bits = 1 } = damage;
  return `${bits === 1 ? "a bit" : `${formatNumber(bits)} bits`} flipped`;
}

const wipeFields = { who: NODES };

/** The node restarts with an empty disk and the same name. The data is not restored. */
export const WIPE: FaultDefinition<typeof wipeFields> = {
  fields: wipeFields,
  findMissingCapability: needNodeMethods({
    wipe: "wipe the disk of",
    kill: "kill",
    start: "start",
  }),
  parseSubject: parseNodes,
  takesAway: "restarting",
  draw: (context) => ({ who: drawNodeToDamage(context) }),
  inject: (context, { who }, begin) =>
    changeFiles(context, { who, method: "wipe", record: {}, begin }, async (target) => {
      const bytes = (await target.wipe?.()) ?? 0;
      return {
        description: bytes === 0 ? null : `${bytes} bytes wiped`,
        restore: () => Promise.resolve(),
      };
    }),
  describe: (_, nodes) => `SIGKILL ${nodes}, data deleted`,
};

/**
 * A minority that is the same throughout the run, because lost data does not come back. Only a power
 * failure may hit any node.
 */
export function listDamageable(nodes: readonly NodeName[], seed: number): readonly NodeName[] {
  const order = shuffle(nodes, createDraw(seed, 0, "damage"), "who");
  return order.slice(0, Math.max(1, minorityOf(nodes.length)));
}

const drawNodeToDamage = ({ nodes, seed, pick }: DrawContext): readonly NodeName[] => [
  pickOne(listDamageable(nodes, seed), pick("who")),
];

/** For so long a torn write waits for a node to sync. */
const TEAR_WITHIN_MS = 1000;

/** A node mostly has nothing to tear, except between a write and the end of its sync. */
async function awaitHeldSync(
  { time }: InjectionContext,
  targets: readonly Target[],
): Promise<void> {
  const over = new AbortController();
  const waits = targets.flatMap((target) => target.holdSyncs?.(over.signal) ?? []);
  if (waits.length === 0) return;

  const cancel = time.after(TEAR_WITHIN_MS, () => over.abort());
  await Promise.race(waits).finally(() => {
    cancel();
    over.abort();
  });
  await Promise.all(waits);
}

/**
 * The reason why a node may exit while its files are changed. The permission stays in force only if
 * the change fails, for example because a disk cannot be mounted again.
 */
const NOT_CHANGED = "kvtest could not restore its disk";

interface ChangedNode extends DamageResult {
  readonly target: Target;
  /** Why the node did not start with the changed files; null if it did. */
  startError: string | null;
}

interface FileChange {
  readonly who: NodeSelector;
  readonly method: "damage" | "wipe";
  readonly record: { readonly damage?: Damage };
  readonly begin: Begin;
}

/** Kills the nodes, calls `change` for each of them, and starts them again. */
async function changeFiles(
  context: InjectionContext,
  { who, method, record, begin }: FileChange,
  change: (target: Target) => Promise<DamageResult>,
): Promise<InjectionResult> {
  const selected = await context.selectTargets(who, (target) =>
    explainMissing(target, "kill", "start", method),
  );
  if ("why" in selected) return selected;

  // Two faults may have waited for the same restart, and must not change its files at once.
  const targets = selected.targets.filter(
    (target) => !DOWN.some((state) => context.nodeFault(target).isRequested(state)),
  );
  if (targets.length === 0) return unsupported("another fault has just killed its nodes");

  if (record.damage?.kind === "torn") await awaitHeldSync(context, targets);

  // A machine without power closes no connection.
  const cutsPower = record.damage !== undefined && isPowerFailure(record.damage);
  const silent = cutsPower && targets.every((target) => target.vanish !== undefined);
  const value = {
    ...describeTargets({ ...selected, targets }),
    ...record,
    ...(silent && { silent }),
  };
  begin(value);

  const reference = Symbol(method);
  const release = (): Promise<void> =>
    waitForAll(targets.map((target) => context.nodeFault(target).release(reference)));
  const changed: ChangedNode[] = [];
  const changeNode = async (target: Target): Promise<void> => {
    const state = context.nodeFault(target);
    await state.acquire(reference, silent ? "vanished" : "killed");

    target.allowExit?.(NOT_CHANGED, Infinity);
    const result = await context.withTimeout(`${method} of ${target.name}`, change(target));
    target.allowExit?.(NOT_CHANGED, 0);

    // A database must survive a power failure. It may refuse to work without data that it had
    // synced.
    if (result.description !== null && !cutsPower) {
      target.allowExit?.(`its files were ${method === "wipe" ? "deleted" : "damaged"}`, Infinity);
    }

    const node: ChangedNode = { ...result, target, startError: null };
    changed.push(node);
    await state.release(reference).catch((error: unknown) => {
      node.startError = errorMessage(error);
    });
  };

  await context.applyOrRevert(waitForAll(targets.map(changeNode)), release);
  if (changed.every(({ description }) => description === null)) {
    return unsupported(`nothing to ${method}`);
  }

  const silences = readSilences(targets);
  return {
    kind: "done",
    value,
    undo: async () => {
      // Only nodes that cannot start get their files back. For the other nodes the loss is the
      // fault, and it is permanent.
      for (const { target, startError, restore } of changed) {
        if (startError !== null && (await target.state?.()) === "gone") await restore();
      }
      await release();
    },
    evidence: async () =>
      cutsPower ? addSilences(describeChanges(changed), silences) : describeChanges(changed),
  };
}

function describeChanges(changed: readonly ChangedNode[]): FaultEvidence {
  const untested = changed.flatMap((node) => node.untested ?? []);
  return {
    // A node that keeps everything can make up for the loss of the others. But a node may have
    // had no reason to write, so it is enough that one of them had something to lose.
    effective:
      changed.every(
        ({ description, isUnfollowed, hasKeptData }) =>
          description !== null && !isUnfollowed && !hasKeptData,
      ) && changed.some(({ isIdle }) => !isIdle),
    ...(untested.length > 0 && { untested }),
    evidence: changed
      .map(({ target, description, startError }) => {
        const result = `${target.name}: ${description ?? "nothing to change"}`;
        return startError === null
          ? `${result}, restarted with the remaining data`
          : `${result}, did not start: ${startError}`;
      })
      .join("; "),
  };
}
