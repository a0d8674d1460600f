/**
 * The policy of the reruns against a model: stores with up to three defects of known frequencies, and
 * a user who tries one change after the other. The model knows whether the defect is still there.
 */

import { range } from "es-toolkit";
import { expect, test } from "vitest";
import { createDraw, type LabelledDraw, pickOne } from "../../../nemesis/schedule/draw.js";
import { rounds } from "../../support/rounds.js";
import { DefectFolder, LOST, type Store, shapeWalk } from "./play-reruns.js";

interface Bug {
  readonly signature: string;
  /** The share of the reruns with its step in which it shows. */
  readonly share: number;
  readonly step: number;
  /** Whether it ends the rerun before any other bug can show. */
  readonly isEarly: boolean;
}

const STEPS = 3;

function drawBugs(pick: LabelledDraw): readonly Bug[] {
  const others = ["wrong-answers", "crash-01"].filter((name) => pick(`has ${name}`) < 0.5);
  return [LOST, ...others].map((signature) => ({
    signature,
    share: pickOne(
      signature === LOST ? [0.15, 0.3, 0.5, 0.9] : [0.1, 0.3],
      pick(`${signature} share`),
    ),
    step: pickOne(range(STEPS), pick(`${signature} step`)),
    isEarly: signature === "crash-01",
  }));
}

const toStore =
  (bugs: readonly Bug[]): Store =>
  ({ parts, chance }) => {
    const shown = bugs.filter(({ step, share }) => parts.includes(step) && chance(share));
    const early = shown.find(({ isEarly }) => isEarly);
    const signatures = (early ? [early] : shown).map(({ signature }) => signature);
    return { signatures, isEarly: early !== undefined };
  };

/** What a user may do to the store as it was found. The first bug is the one that is rerun. */
const CHANGES = {
  "a comment": (bugs) => bugs,
  "half a fix": ([first, ...others]) => [{ ...first!, share: first!.share / 2 }, ...others],
  "a change for the worse": ([first, ...others]) => [{ ...first!, share: 1 }, ...others],
  "a fix of the other defects": (bugs) => bugs.slice(0, 1),
  "a new crash in each rerun": (bugs) => [
    ...bugs,
    { signature: "crash-02", share: 1, step: bugs[0]!.step, isEarly: true },
  ],
  "a new crash in place of the defect": ([first, ...others]) => [
    { ...first!, signature: "crash-02", isEarly: true },
    ...others,
  ],
  "a revert": (bugs) => bugs,
  "a fix": (bugs) => bugs.slice(1),
} satisfies Record<string, (bugs: readonly Bug[]) => readonly Bug[]>;
type Change = keyof typeof CHANGES;

interface Try {
  readonly change: Change;
  readonly isConfirmed: boolean;
  readonly status: string;
}

/** Measures a drawn store, perhaps not to the end, tries three drawn changes, and then the true fix. */
function playUser(seed: number): readonly Try[] {
  const pick = createDraw(seed, 0, "user");
  const bugs = drawBugs(pick);
  const folder = new DefectFolder(shapeWalk(STEPS), seed);
  const clusters = pickOne([1, 2, 6], pick("clusters"));

  // The user stops the measurement at some time, but not before it has three hits.
  const forMs = pickOne([20_000, 60_000], pick("time")) / clusters;
  const measuring = { clusters, forMs, countsFirst: pick("is no gate") < 0.5 };
  let measured = folder.like(toStore(bugs), measuring);
  while ((measured.baseline?.hits ?? 0) < 3) {
    measured = folder.like(toStore(bugs), measuring);
  }

  const shams = Object.keys(CHANGES).slice(0, -1) as Change[];
  const changes: Change[] = [...range(3).map((i) => pickOne(shams, pick(`change ${i}`))), "a fix"];
  return changes.map((change, i) => {
    const code = change === "a revert" ? "old" : `attempt ${i}`;
    const { isConfirmed, status } = folder.like(toStore(CHANGES[change](bugs)), { code, clusters });
    return { change, isConfirmed, status };
  });
}

test("an unfixed defect is confirmed in at most one case of a hundred, and a fixed one nearly always", () => {
  // The seeds are fixed, since any number of drawn cases has too many lucky ones now and then.
  const tries = range(rounds(400)).flatMap(playUser);
  const measureShare = (select: (change: Change) => boolean): number => {
    const selected = tries.filter(({ change }) => select(change));
    expect(selected.length).toBeGreaterThan(0);
    return selected.filter(({ isConfirmed }) => isConfirmed).length / selected.length;
  };

  expect(measureShare((change) => change !== "a fix")).toBeLessThanOrEqual(0.01);
  expect(measureShare((change) => change === "a new crash in each rerun")).toBe(0);
  expect(measureShare((change) => change === "a fix")).toBeGreaterThan(0.9);
  expect(tries.filter(({ status, isConfirmed }) => status === "valid" && !isConfirmed)).toEqual([]);
});
