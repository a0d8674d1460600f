/** Made-up logs of reruns, in which a test sets only what matters to it. */

import type { Rerun, Version } from "../../../src/search/rerun/reruns.js";
import { LOST } from "./play-reruns.js";

export const createVersion = (id: string, commit = id, setup = ""): Version => ({
  id,
  code: { commit, sources: {}, programs: {}, host: "", folder: "" },
  setup,
});

export const OLD = createVersion("old");
export const NEW = createVersion("new");

/** What makes a rerun show the defect. */
export const HIT = { result: "failed", signatures: [LOST] } as const;

/** By default, counted reruns of the walk [0] that pass, and go through a failover. */
export const repeat = (count: number, { id }: Version, more: Partial<Rerun> = {}): Rerun[] =>
  Array.from({ length: count }, () => ({
    id: "",
    version: id,
    kind: "count",
    parts: [0],
    turn: 0,
    result: "passed",
    signatures: [],
    end: "whole",
    seen: ["failover"],
    age: 0,
    isChecked: true,
    isLate: false,
    tookMs: 1000,
    clusters: 1,
    ...more,
  }));
