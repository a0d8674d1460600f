import { expect, test } from "vitest";
import { runScenario, type ScenarioResult } from "../../../../src/debug/shell/run-scenario.js";
import {
  formatConclusion,
  formatScenarioPart,
  formatScenarioStep,
  formatScenarioTitle,
} from "../../../../src/debug/shell/scenario-text.js";
import type { Scenario, ScenarioPart } from "../../../../src/store/reference/shell/scenario.js";
import { SCENARIOS } from "../../../../src/store/reference/shell/scenarios.js";
import { kvtest } from "../../../cli/kvtest.js";
import { testScenarios } from "./play-scenarios.js";

// The commands of the guide play five others, and the soak tests all.
testScenarios(SCENARIOS.filter(({ name }) => name === "conflict"));

const PART: ScenarioPart = {
  cluster: { mode: "gossip", nodes: "2" },
  text: "Two replicas.",
  steps: [
    { text: "A write.", at: "n1", run: "put x 1", answers: ["ok"], holds: { x: ["1", "1"] } },
    { text: "A wrong reply.", at: "n1", run: "get x", answers: ["2"], holds: { x: ["1", "1"] } },
    { text: "A wrong state.", at: "n2", run: "get x", answers: ["1"], holds: { x: ["1", "down"] } },
  ],
};

const runTestScenario = (scenario: Scenario): Promise<ScenarioResult> =>
  runScenario(scenario, {
    signal: new AbortController().signal,
    timeoutMs: 2_000,
    onPart: () => undefined,
    onStep: () => undefined,
  });

test("a scenario with an unexpected result reports the differences", async () => {
  const result = await runTestScenario({
    name: "wrong",
    title: "wrong expectations",
    parts: [PART],
    conclusion: "None.",
  });
  expect(result.asExpected).toBe(false);
  expect(result.parts[0]!.steps.map(({ deviations }) => deviations)).toMatchInlineSnapshot(`
    [
      [],
      [
        "expected reply: 2",
      ],
      [
        "expected state of the replicas: {"x":["1","down"]}",
      ],
    ]
  `);
  expect(formatScenarioStep(result.parts[0]!.steps[1]!, 2)).toContain(
    "!! Unexpected result: expected reply: 2",
  );
  expect(formatConclusion(result)).toMatchInlineSnapshot(`
    "
    => None.

    This run did not have the expected result.
    "
  `);
});

test("the JSON output has every command, every reply and the state of every replica", async () => {
  const { stdout } = await kvtest(["demo", "read-repair", "--json"]);
  const result = JSON.parse(stdout) as ScenarioResult;
  expect(result).toMatchObject({ name: "read-repair", asExpected: true });
  const first = { x: [{ value: 1, version: "n1:1" }] };
  expect(result.parts[0]!.steps[0]).toEqual({
    text: "A client writes x.",
    typed: "n1> put x 1",
    answer: ["ok"],
    states: { n1: first, n2: first, n3: first },
    deviations: [],
  });
  const [part] = result.parts;
  expect(formatScenarioTitle(result) + formatScenarioPart(part!)).toContain(
    "kvtest shell --mode quorum",
  );
});
