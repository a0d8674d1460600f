/** Confirming the fix of one bug in a store that has another with the same name. */

import { range } from "es-toolkit";
import { expect, test } from "vitest";
import type { KnownDefect } from "../../../src/core/traits.js";
import type { Observation } from "../../../src/result/diagnosis/observations.js";
import { describeSought, selectSought } from "../../../src/result/diagnosis/sought.js";
import type { StoryText } from "../../../src/result/diagnosis/story-text.js";
import { acceptKnownInReruns } from "../../../src/search/rerun/accept-known.js";
import { judgeReruns } from "../../../src/search/rerun/next-rerun.js";
import type { Rerun, Version } from "../../../src/search/rerun/reruns.js";
import { fitToVersion, type RerunTarget } from "../../../src/search/rerun/target.js";
import { shapeWalk } from "./play-reruns.js";

const signature = "wrong-answers";
const see = (kind: string): Observation => ({ signature, kind, traits: [] });
const OLD = see("stale read");
const BLIND = see("stale cas");
const KNOWN_OLD: readonly KnownDefect[] = [{ defect: signature, kinds: ["stale read"] }];

const createVersion = (id: string): Version => ({
  id,
  code: { commit: id, sources: {}, programs: {}, host: "", folder: "" },
  setup: "",
});

const createRerun = (version: string, observations: readonly Observation[]): Rerun => ({
  id: "",
  version,
  kind: "count",
  parts: [0],
  turn: 0,
  result: "failed",
  signatures: [signature],
  end: "whole",
  seen: [],
  age: 0,
  isChecked: true,
  isLate: false,
  tookMs: 1000,
  clusters: 1,
  run: { dir: null, failures: [{ signature, title: "", text: {} as StoryText, observations }] },
});

interface Story {
  /** What the run has shown that has found the defect, and what each rerun shows before and after the change. */
  readonly found: readonly Observation[];
  readonly before?: readonly Observation[];
  readonly after: readonly Observation[];
  readonly known?: readonly KnownDefect[];
  readonly end?: Rerun["end"];
}

function judgeChange({ found, before = found, after, known = [], end = "whole" }: Story) {
  const sought = describeSought(signature, found, [known]);
  const changed = range(40).map(() => ({ ...createRerun("new", after), end }));
  const version = createVersion("new");
  const log = {
    versions: [createVersion("old"), version],
    reruns: [...range(6).map(() => createRerun("old", before)), ...changed],
  };
  const target = { shape: shapeWalk(1, sought), observations: selectSought(sought, found) };
  const { shape } = fitToVersion(target as RerunTarget, log, version);

  const { isConfirmed } = judgeReruns({ shape, log, version }).confirmation!;
  const { status } = acceptKnownInReruns(known, { sought: shape, reruns: changed, isConfirmed });
  return { isConfirmed, status };
}

const REMAINS = { isConfirmed: false, status: "invalid" };

test("the fix of a new bug is confirmed beside a known one", () => {
  const story = { found: [BLIND, OLD], known: KNOWN_OLD };

  expect(judgeChange({ ...story, after: [OLD] })).toEqual({ isConfirmed: true, status: "valid" });
  expect(judgeChange({ ...story, after: [BLIND, OLD] })).toEqual(REMAINS);
});

test("the fix of a known bug is confirmed beside a new one, which still fails the reruns", () => {
  const story = { found: [OLD], known: KNOWN_OLD };

  expect(judgeChange({ ...story, after: [BLIND] })).toEqual({
    isConfirmed: true,
    status: "invalid",
  });
  expect(judgeChange({ ...story, after: [BLIND, OLD] })).toEqual(REMAINS);
});

test("a violation that either bug may have caused refutes a fix only if nothing clearer was found", () => {
  const open = { ...see("no order"), mayBe: ["stale read", "stale cas"] };

  expect(judgeChange({ found: [OLD, open], after: [open] })).toEqual({
    isConfirmed: true,
    status: "invalid",
  });
  expect(judgeChange({ found: [open], after: [open] })).toEqual(REMAINS);
  expect(judgeChange({ found: [open], after: [OLD] })).toEqual(REMAINS);
});

test.each<[string, Story]>([
  ["only the reruns have shown that kind", { found: [OLD], before: [OLD, BLIND], after: [BLIND] }],
  ["old reads now go back in time", { found: [OLD], after: [see("new-old inversion")] }],
  ["a new kind ends each rerun early", { found: [OLD], after: [BLIND], end: "cut" }],
])("no fix is confirmed if %s", (_, story) => {
  expect(judgeChange(story)).toEqual(REMAINS);
});

test("a known loss is no sighting of a larger one, or of one without its trigger", () => {
  const name = "lost-writes";
  const lose = (lost: number, ...traits: readonly string[]): Observation => ({
    signature: name,
    kind: "lost write",
    lost,
    traits,
  });
  const known = [{ defect: name, maxLost: 10, trigger: "restart" }];
  const sought = describeSought(name, [lose(500, "restart")], [known]);

  expect(selectSought(sought, [lose(2, "restart"), lose(2), lose(40, "restart")])).toEqual([
    lose(2),
    lose(40, "restart"),
  ]);
});
