import { expect, test } from "vitest";
import { draw, uniformIndex } from "../../../checker/base/random.js";
import { checkLinearizable } from "../../../checker/check-linearizable.js";
import type { HistoryEvent } from "../../../checker/history/event.js";
import { pairEvents } from "../../../checker/history/pair.js";
import { Source } from "../../../src/debug/script/source.js";
import { isContradiction, listStories, type Step } from "../../../src/debug/script/steps.js";
import { diagnose } from "../../../src/result/diagnosis/violations.js";
import {
  begin,
  end,
  isolate,
  read,
  recordRun,
  WALK,
  write,
} from "../../result/report/failed-walk.js";

test("steps contradict each other exactly if their history is not linearizable", () => {
  const outcomes = new Set<boolean>();
  for (let seed = 0; seed < 150; seed++) {
    const steps = Array.from({ length: 5 }, (_, i): Extract<Step, { key: unknown }> => {
      const pick = (label: string, n: number): number => uniformIndex(draw(seed, i, label), n);
      const at = { node: "n1", key: { before: "", after: "a" }, value: pick("value", 3) || null };
      if (pick("kind", 3) === 0) return { do: "read", ...at };
      const from = pick("cas", 3) === 0 && at.value !== null ? { from: 1 + pick("from", 2) } : {};
      return { do: "change", ...at, ...from, isAcknowledged: pick("answer", 3) > 0 };
    });
    const events = steps.flatMap((step, process) => {
      const isCas = step.do === "change" && step.from !== undefined;
      const change = isCas ? "cas" : "write";
      const common = {
        process,
        key: "a",
        f: step.do === "read" ? "read" : change,
        value: isCas ? [step.from, step.value] : step.value,
      };
      return [
        { ...common, type: "invoke" },
        { ...common, type: step.do === "read" || step.isAcknowledged ? "ok" : "info" },
      ];
    });
    const history = pairEvents(
      events.map((event, index) => ({ ...event, index, time: index }) as HistoryEvent),
    );

    const isInvalid = checkLinearizable(history, { explain: false }).status === "invalid";
    expect(isContradiction(steps), JSON.stringify(steps)).toBe(isInvalid);
    outcomes.add(isInvalid);
  }
  expect(outcomes.size).toBe(2);
});

function tell(...events: readonly object[]): readonly string[] {
  const run = recordRun([WALK, ...events]);
  const stories = listStories(diagnose(run).violations[0]!, run.history);
  if (typeof stories === "string") return [stories];
  return stories.map(({ steps }) =>
    steps.flatMap((step) => ("ms" in step ? [] : `${step.do} ${step.node}`)).join(", "),
  );
}

test("a script has the requests of the proof, and the kills between them", () => {
  const kill = begin("kill 1", { nodes: ["n2"] });
  expect(
    tell(
      write("n1", "x", 1),
      kill,
      write("n1", "x", 2),
      write("n1", "y", 1),
      end("kill 1"),
      read("n2", "x", 1),
    ),
  ).toEqual([
    "change n1, kill n2, change n1, start n2, read n2",
    "change n1, kill n2, change n1, fill n1, start n2, read n2",
  ]);
});

test("a partition is left out, or else becomes a kill or a pause", () => {
  expect(
    tell(
      isolate("partition 1", "n3"),
      write("n1", "x", 1),
      end("partition 1"),
      read("n3", "x", null),
    ),
  ).toEqual([
    "change n1, read n3",
    "kill n3, change n1, start n3, read n3",
    "pause n3, change n1, resume n3, read n3",
  ]);
});

test.each(["`${1}`", "\\`\\${a}\\", '"; throw 1; "', "\u2028\n\0", `${"xyz".repeat(300)}$`])(
  "the text %j stays a text in a script",
  async (text) => {
    const source = new Source();
    const code = source.write({ [text]: [text, text + source.mark("7") + text] });
    const { default: value } = (await import(
      `data:text/javascript,${encodeURIComponent(`export default ${code}`)}`
    )) as { default: unknown };
    expect(value).toEqual({ [text]: [text, `${text}7${text}`] });
  },
);
