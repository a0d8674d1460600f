/**
 * What is known about the reruns of one defect, as plain data. Everything that the reruns do next, and
 * all that they prove, follows from it.
 */

import * as z from "zod";
import { TRIAL_ENDS } from "../../core/trial.js";
import type { Observation } from "../../result/diagnosis/observations.js";
import { SIGNATURE_FORM } from "../../result/diagnosis/signature.js";
import { type Sought, selectSought } from "../../result/diagnosis/sought.js";
import { findChangeBeforeGoingOn, programStateSchema } from "../record/program-state.js";
import { observationsSchema, storyTextSchema } from "../record/schemas.js";

const count = z.int().nonnegative();
const lines = z.array(z.string()).readonly();
const signature = z.string().regex(SIGNATURE_FORM);

/**
 * Some of the parts of the trials that have failed, by their positions in ascending order. A part is a
 * step of a walk, or a fault of another trial. Positions cannot bring any instruction into a rerun.
 */
export type Parts = readonly number[];

/**
 * What a rerun is for.
 *
 * - shrink: it looks for fewer parts that show the defect.
 * - compare: it helps to choose the *test walk* among those that have shown it.
 * - count: it repeats the test walk. These give the baseline.
 * - slow: it repeats the test walk, but waits for every takeover and every answer.
 * - found: it repeats the trial as it was first found. These give a baseline until the test walk has one.
 * - power: it is a walk of the gate that holds the syncs until the power fails.
 */
const KINDS = ["shrink", "compare", "count", "slow", "found", "power"] as const;
export type RerunKind = (typeof KINDS)[number];

/** Which rerun is made. */
export interface Variant {
  readonly kind: RerunKind;
  readonly parts: Parts;
}

/** What a rerun keeps of the cluster that has ended with it. */
const endedRunSchema = z.object({
  /** Its folder, or null if that was not kept. */
  dir: z.string().nullable(),
  /** Set if the folder was not kept. */
  logForms: lines.optional(),
  /** The most harmful failure of each signature. A healthy cluster has none. */
  failures: z
    .array(
      z.object({
        signature,
        title: z.string(),
        text: storyTextSchema,
        traits: lines.exactOptional(),
        observations: observationsSchema.optional(),
        seenMs: z.number().optional(),
      }),
    )
    .readonly(),
});

export const rerunSchema = z.object({
  /** A later line with the same id replaces this one, when its cluster has ended. */
  id: z.string(),
  /** The id of the `Version` that it has tested. */
  version: z.string(),
  kind: z.enum(KINDS),
  parts: z.array(count).readonly(),
  /** By so many places the nodes were moved. */
  turn: count,
  /** It has failed if it has a violation of any signature. It was stopped if the command ended before it. */
  result: z.enum(["passed", "failed", "unknown", "stopped"]),
  /** Why it has no verdict, or did not run to its end. */
  because: z.string().optional(),
  /** The signatures of all its symptoms. */
  signatures: z.array(signature).readonly(),
  /** How its trial has ended. */
  end: z.enum(TRIAL_ENDS),
  /** The situations that it went through or that are ruled out, and the faults that took effect. */
  seen: lines,
  /** The number of reruns that its cluster had made before. */
  age: count,
  /** Whether its cluster has had its final check. */
  isChecked: z.boolean(),
  /** Whether only that check has found the violation, which an earlier rerun may then have caused. */
  isLate: z.boolean(),
  tookMs: count,
  /** The number of clusters that shared the machine when it ended. */
  clusters: z.int().positive(),
  /** The time that its cluster took to start and to end. Only the last rerun of a cluster has it. */
  overheadMs: count.optional(),
  run: endedRunSchema.optional(),
});
export interface Rerun extends Readonly<z.output<typeof rerunSchema>> {}

export const versionSchema = z.object({
  id: z.string(),
  /** The files of the store. */
  code: programStateSchema,
  /** A digest of all else that may change what it does: the host, the environment and the settings. */
  setup: z.string(),
  /** One byte of a digest for each variable. That shows which one has changed, and gives no secret away. */
  variables: z.record(z.string(), z.string()).optional(),
});
/**
 * The store as it was during some reruns. A store that is tested again after its reruns have come to an
 * end gets a new version, because it may have changed in a way that kvtest cannot see.
 */
export interface Version extends Readonly<z.output<typeof versionSchema>> {}

/** All reruns of a defect, and the versions that they have tested, each in the order of time. */
export interface RerunLog {
  readonly versions: readonly Version[];
  readonly reruns: readonly Rerun[];
}

/** What the choice of reruns needs to know about the trials in which a defect was found. */
export interface DefectShape extends Sought {
  /** The signatures of all symptoms of the run that has found it. */
  readonly foundWith: readonly string[];
  /** The number of parts of all its trials, up to that of the violation. */
  readonly partCount: number;
  /** The parts of the trial of the violation. */
  readonly found: Parts;
  /** The proposals to begin with. The last has all parts. */
  readonly likely: readonly Parts[];
  /** The proposals to go on with after these parts have shown the defect. All are smaller. */
  readonly proposeSmaller: (parts: Parts) => readonly Parts[];
  /** Whether these parts have a walk with a slow copy. */
  readonly hasSlowCopy: (parts: Parts) => boolean;
  /** Whether the trials have a power failure, before which a gate would hold the syncs. */
  readonly hasPowerWalk: boolean;
  /** The number of ways in which the nodes can change places. */
  readonly turns: number;
  /** Chooses, of what all these reruns went through, what it takes to show the defect. */
  readonly listNeeds: (hits: readonly Rerun[]) => readonly string[];
}

/** Whether the rerun has shown the defect. One that has not kept its observations counts by its names. */
export function shows(sought: Sought, rerun: Rerun): boolean {
  if (!rerun.signatures.includes(sought.signature)) return false;

  const observations = listObserved(rerun);
  return observations.length === 0 || selectSought(sought, observations).length > 0;
}

/** Whether it has shown only another defect with the same name. */
export const showsNamesake = (sought: Sought, rerun: Rerun): boolean =>
  rerun.signatures.includes(sought.signature) && !shows(sought, rerun);

export const listObserved = ({ run }: Pick<Rerun, "run">): readonly Observation[] =>
  run?.failures.flatMap(({ observations = [] }) => observations) ?? [];

export const isSameVariant = (a: Variant, b: Variant): boolean =>
  a.kind === b.kind && isSameParts(a.parts, b.parts);

export const isSameParts = (a: Parts, b: Parts): boolean =>
  a.length === b.length && a.every((part, i) => part === b[i]);

export const listOwnReruns = ({ reruns }: RerunLog, { id }: Version): readonly Rerun[] =>
  reruns.filter(({ version }) => version === id);

export const hasSameCode = (a: Version, b: Version): boolean =>
  findChangeBeforeGoingOn(a.code, b.code) === null;

/** Whether kvtest sees no difference between two versions. */
export const looksAlike = (a: Version, b: Version): boolean =>
  a.setup === b.setup && hasSameCode(a, b);

/**
 * If the reruns before those of this version had the same code but another setup, lists the variables
 * that are known to differ. Otherwise returns null.
 */
export function listChangedVariables(log: RerunLog, version: Version): readonly string[] | null {
  const before = log.versions[log.versions.findIndex(({ id }) => id === version.id) - 1];
  if (!before || !hasSameCode(before, version) || looksAlike(before, version)) return null;

  const { variables: now = {} } = version;
  const { variables: then = now } = before;
  return Object.keys({ ...then, ...now }).filter((name) => then[name] !== now[name]);
}
