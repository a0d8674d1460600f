/** Which cuts of a search are like a pulled cable, and which only hold messages. */

import { expect, test } from "vitest";
import { listSubjects } from "../../../src/config/further-tests.js";
import { drawTrial, listShares } from "../../../src/core/plan/shares.js";
import { formatWalk, parseWalk } from "../../../src/core/plan/walk-text.js";
import type { ResolvedTest } from "../../../src/core/resolved-test.js";
import { listFaults, type Trial } from "../../../src/core/trial.js";
import { endsByCounting } from "../../../src/core/walk.js";
import { planStore } from "./plan-store.js";

const PROXIES = await planStore({}, { nodes: 3, trials: "all" });
const NAMESPACES = await planStore({}, { nodes: 3, trials: "all", network: "namespaces" });

function drawWalks(resolved: ResolvedTest, name: string): readonly Trial[] {
  const share = listShares(resolved).find((one) => one.name === name)!;
  return Array.from({ length: 30 }, (_, number) => drawTrial(resolved, share, { number }));
}

function listCutModes(resolved: ResolvedTest, name: string): readonly string[] {
  const faults = listFaults(drawWalks(resolved, name)).map(({ fault }) => fault);
  return [
    ...new Set(faults.flatMap((fault) => (fault.f === "partition" ? `${fault.mode}` : []))),
  ].sort();
}

test("the takeovers, the long steps and some usual ones drop packets", () => {
  const modes = ["takeovers", "long", "usual", "quick"].map((one) => listCutModes(NAMESPACES, one));
  expect(modes).toEqual([["drop"], ["drop"], ["drop", "hold"], ["hold"]]);
});

test("a step that counts messages drops none", () => {
  const steps = drawWalks(NAMESPACES, "usual").flatMap(({ walk }) => walk!.steps);
  const counting = steps.filter(endsByCounting);

  expect(counting).not.toEqual([]);
  expect(counting.filter(({ dropsPackets }) => dropsPackets)).toEqual([]);
});

test("the lines of a walk say which steps drop packets, and can be read again", () => {
  const walks = drawWalks(NAMESPACES, "usual").map(({ walk }) => walk!);

  expect(walks.flatMap(formatWalk).join("\n")).toContain(" cut off, packets dropped, ");
  for (const walk of walks) {
    expect(parseWalk(formatWalk(walk), NAMESPACES.test.nodes)).toEqual({ ok: true, value: walk });
  }
});

test("with proxies no step drops packets, and the search lists that as not tested", () => {
  const listUntested = (resolved: ResolvedTest) =>
    listSubjects(resolved).untested.map(({ what }) => what);

  expect(listCutModes(PROXIES, "long")).toEqual(["hold"]);
  expect(listUntested(PROXIES)).toContain("connections that time out or are refused");
  expect(listUntested(NAMESPACES)).not.toContain("connections that time out or are refused");
});
