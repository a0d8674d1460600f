import { describe, expect, test } from "vitest";
import {
  combineSettings,
  formatArguments,
  formatSetting,
  parseValues,
  readAxes,
  toOptions,
} from "../../src/config/axes.js";

describe("values of a flag", () => {
  test("values are single values or ranges, and + stands for a comma within a value", () => {
    expect(parseValues("1..4", false)).toEqual(["1", "2", "3", "4"]);
    expect(parseValues("100..350/100,max", false)).toEqual(["100", "200", "300", "max"]);
    expect(parseValues("none,partition,partition+kill", false)).toEqual([
      "none",
      "partition",
      "partition,kill",
    ]);
    expect(parseValues("2, 2..3", false)).toEqual(["2", "3"]);
  });

  test("ranges are not expanded for flags whose values are ranges", () => {
    expect(parseValues("0..10,0.5..100", true)).toEqual(["0..10", "0.5..100"]);
  });

  test("invalid values are reported", () => {
    for (const [text, why] of [
      ["5..1", "expected ascending numbers"],
      ["1..9/0", "a step of at least 1"],
      ["1..", "expected whole numbers"],
      ["0.5..2", "expected whole numbers"],
      ["1,,2", "empty value"],
      ["0..1000000", "expected at most 10000"],
    ] as const) {
      const values = parseValues(text, false);
      expect("problem" in values ? values.problem : values, text).toContain(why);
    }
  });
});

test("settings are all combinations of values, and the first flag varies slowest", () => {
  const settings = combineSettings([
    { flag: "readFrom", values: ["leader", "any"] },
    { flag: "writeQuorum", values: ["1", "2"] },
  ]);
  expect(settings.map(formatSetting)).toEqual([
    "W=1 read-from=leader",
    "W=2 read-from=leader",
    "W=1 read-from=any",
    "W=2 read-from=any",
  ]);
  expect(combineSettings([])).toEqual([{}]);
});

test("a flag with an empty value is a switch", () => {
  expect(
    toOptions({ nodes: "3", simulate: "", "set read-repair": "off", nemesis: "none" }),
  ).toEqual({
    nodes: "3",
    simulate: true,
    set: { "read-repair": "off" },
    nemesis: "none",
  });
});

test("a flag that can be given several times has a setting for each combination of its values", () => {
  const { axes, fixed } = readAxes(
    { set: ["kill.signals=SIGKILL+SIGTERM,SIGKILL", "starve.share=0.2..0.5"] },
    [],
  );
  expect(axes).toEqual([{ flag: "set kill.signals", values: ["SIGKILL,SIGTERM", "SIGKILL"] }]);
  const setting = { "set kill.signals": "SIGKILL", ...fixed };
  expect(toOptions(setting)).toEqual({
    set: { "kill.signals": "SIGKILL", "starve.share": "0.2..0.5" },
  });
  expect(formatArguments(setting)).toBe("--set kill.signals=SIGKILL --set starve.share=0.2..0.5");
});

test("a setting of a database takes ranges and lists, and other values stay as they are", () => {
  const problems: string[] = [];
  expect(
    readAxes({ db: "store.yaml", set: ["W=1..2,5", "DIR=../a", "OPTS=-Dx=1 -v"] }, problems),
  ).toEqual({
    axes: [{ flag: "set W", values: ["1", "2", "5"] }],
    fixed: { db: "store.yaml", "set DIR": "../a", "set OPTS": "-Dx=1 -v" },
  });
  readAxes({ db: "store.yaml", set: ["W=5..1"] }, problems);
  expect(problems).toEqual([expect.stringContaining("ascending")]);
});
