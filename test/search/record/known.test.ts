/**
 * What an entry under `known` accepts. Stores with generated bugs leave histories, which the real checkers
 * judge, and the entries are those that a failed gate prints.
 */

import { isEqual, range } from "es-toolkit";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { checkHistory } from "../../../checker/check-history.js";
import type { Json } from "../../../checker/history/event.js";
import { formatTestResult } from "../../../src/cli/ci-text.js";
import { suiteSchema } from "../../../src/config/suite.js";
import type { KnownDefect } from "../../../src/core/traits.js";
import { formatKnownList, summarizeFailure } from "../../../src/result/diagnosis/defects.js";
import { diagnose } from "../../../src/result/diagnosis/violations.js";
import { renderReport } from "../../../src/result/report/report.js";
import { concludeSearch } from "../../../src/search/gate/conclusion.js";
import { formatJunit } from "../../../src/search/gate/junit.js";
import {
  decideOutcome,
  describeSingleAttempt,
  type TestResult,
} from "../../../src/search/gate/test-result.js";
import { isKnown } from "../../../src/search/record/known.js";
import type { SearchRecord } from "../../../src/search/record/records.js";
import { type Conclusion, summarizeRun } from "../../../src/search/record/summary.js";
import { exit, fault, type Line, note, toHistory } from "../../checker/run/complete-run.js";
import { validRun } from "../../result/report/sample-runs.js";
import { longTest } from "../../support/long-tests.js";
import { rounds } from "../../support/rounds.js";
import { recordCluster, recordTrial } from "../pool/search-records.js";

/** What a bug does, and whether it does that after the restart of its cluster, or before. */
type Bug = { readonly needsRestart: boolean } & (
  | { readonly does: "old read" | "blind cas" | "refused write" | "early read" }
  | {
      readonly does:
        | "many old reads"
        | "lost update"
        | "wrong refusal"
        | "hard key"
        | "tangled reads"
        | "tangled cas";
    }
  | { readonly does: "crash"; readonly place: string }
  | { readonly does: "lose"; readonly writes: number; readonly keepsOlder?: boolean }
);

const call = (f: string, key: string, value: Json, type = "ok", node = "n1"): readonly Line[] => [
  { process: 0, type: "invoke", f, key, value: f === "read" ? null : value, node },
  { process: 0, type, f, key, value, node },
];

const byProcess = (process: number, lines: readonly Line[]): readonly Line[] =>
  lines.map((line) => ({ ...line, process }));

const listLostKeys = (bug: Bug, key: string): readonly string[] =>
  bug.does === "lose" ? range(bug.writes).map((i) => `${key}${i}`) : [];

/** What the bug does to keys that begin so. Those that are not lost end with the value 2. */
function act(bug: Bug, key: string): readonly (readonly Line[])[] {
  const overwrite = [call("write", key, 1), call("write", key, 2)];
  switch (bug.does) {
    case "old read":
      return [...overwrite, call("read", key, 1), call("read", key, 2)];
    case "blind cas":
      return [call("write", key, 0), call("write", key, 1), call("cas", key, [0, 2])];
    case "refused write":
      return [
        call("write", key, 1),
        call("write", key, 3, "fail"),
        call("read", key, 3),
        ...overwrite,
      ];
    case "many old reads":
      return range(30).flatMap((i) => [
        ...act({ ...bug, does: "old read" }, `${key}${i}`),
        call("write", `${key}${i}`, null),
        call("write", key, 2),
      ]);
    case "lost update": {
      const first = call("cas", key, [0, 1]);
      const second = byProcess(1, call("cas", key, [0, 2]));
      return [call("write", key, 0), [first[0]!, ...second, first[1]!], call("write", key, 2)];
    }
    case "wrong refusal": {
      const [invoke, end] = call("cas", key, [2, 3], "fail");
      const refused = [invoke!, { ...end!, error: "mismatch" }];
      return [...act({ ...bug, does: "old read" }, key), refused];
    }
    case "tangled reads": {
      const writes = [1, 2].map((value) => byProcess(value, call("write", key, value)));
      const reads = [1, 2, 1].map((value) => call("read", key, value));
      return [
        writes.map(([begin]) => begin!),
        ...reads,
        writes.map(([, end]) => end!),
        call("write", key, 2),
      ];
    }
    case "hard key": {
      // Each value is left as often as it is entered, so all orders but the last step fit.
      const swaps = range(6).flatMap((from) => range(6).map((to) => [from + 10, to + 10]));
      const calls = [...swaps, [10, 16], [10, 17]].map((swap, i) =>
        byProcess(i + 1, call("cas", key, swap)),
      );
      const [begins, ends] = [0, 1].map((part) => calls.map((lines) => lines[part]!));
      return [call("write", key, 10), begins!, ends!, call("write", key, 2)];
    }
    case "tangled cas": {
      const [begin, end] = byProcess(1, call("cas", key, [0, 2]));
      const meanwhile = [call("write", key, 1), call("read", key, 1)];
      return [call("write", key, 0), [begin!], ...meanwhile, [end!], call("read", key, 2)];
    }
    case "early read":
      return [call("read", key, 2), ...overwrite];
    case "crash": {
      const stack = [`    at ${bug.place} (/src/store.js:7:1)`, "    at main (/src/store.js:90:3)"];
      return [...overwrite, exit({ log: ["TypeError: x is undefined", ...stack] })];
    }
    case "lose": {
      const keys = listLostKeys(bug, key);
      const writes = keys.map((one) => call("write", one, 1));
      const kept = bug.keepsOlder ? [overwrite, writes] : [writes, overwrite];
      return [...kept.flat(), ...keys.map((one) => call("read", one, null))];
    }
    default:
      return bug satisfies never;
  }
}

const { config } = validRun();

/** A cluster that is restarted once, and in which all these bugs show. `missed` follows a write of 1 and that restart. */
function recordRun(bugs: readonly Bug[], missed?: readonly (readonly Line[])[]) {
  const keys = bugs.map((_, i) => "abc"[i]!);
  const actAll = (isAfter: boolean) =>
    bugs.flatMap((bug, i) => (bug.needsRestart === isAfter ? act(bug, keys[i]!) : []));
  const state = Object.fromEntries([...keys, "z"].map((key) => [key, [2]]));
  const nodes = ["n1", "n2"];
  const history = toHistory(
    note("start", { faults: ["f1"], serving: nodes, seesExits: true }),
    ...actAll(false),
    ...(missed ? [call("write", "z", 1)] : []),
    fault("f1", "begin"),
    ...(missed ?? []),
    call("write", "z", 2),
    fault("f1", "end"),
    ...actAll(true),
    note("final"),
    ...nodes.map((node) => [
      ...call("read", "z", 2, "ok", node),
      ...call("dump", "z", state, "ok", node),
    ]),
    note("replicas", { nodes, expectsConvergence: true, outcome: "agreed" }),
    note("end", { interrupted: false }),
  );
  return checkHistory(history, { expectedChecks: ["linearizable", "durable"] });
}

function runCluster(
  number: number,
  judged: ReturnType<typeof recordRun>,
  known: readonly KnownDefect[],
) {
  const checked = { ...judged, config: { ...config!, known } };
  const run = { dir: `${number}`, ...checked, ...diagnose(checked) };
  const summary = summarizeRun({ ...run, logs: [], interrupted: false, warnings: [] });
  return [
    recordTrial(number, { traits: ["restart"] }),
    recordCluster(number, summary.proven, { summary }),
  ];
}

function conclude(known: readonly KnownDefect[], records: readonly SearchRecord[]): Conclusion {
  const shares = [{ name: "usual", subject: "0", share: 1, effects: [] }];
  return concludeSearch({ shares, untested: [], known }, records, new Map());
}

const gate = (
  known: readonly KnownDefect[],
  ...clusters: readonly (readonly Bug[])[]
): Conclusion =>
  conclude(
    known,
    clusters.flatMap((bugs, number) => runCluster(number, recordRun(bugs), known)),
  );

const readEntries = (line: string): readonly KnownDefect[] => suiteSchema.parse(parse(line)).known!;
const formatLine = ({ outline, defects }: Conclusion): string =>
  formatKnownList(outline.known ?? [], defects);

/** One cluster is too few to find a trigger, so this adds it, as a user may. */
const accept = (bug: Bug): readonly KnownDefect[] =>
  readEntries(formatLine(gate([], [bug]))).map((entry) =>
    bug.needsRestart ? { ...entry, trigger: "restart" } : entry,
  );

function toResult(conclusion: Conclusion): TestResult {
  const outcome = decideOutcome({ expected: "valid", unknown: "fail" }, conclusion);
  return describeSingleAttempt("gate", { ...conclusion, ...outcome, seed: 1, tookMs: 0 });
}

const print = (conclusion: Conclusion): string =>
  formatTestResult(toResult(conclusion), { colour: false, columns: 100 });

const OLD: Bug = { does: "old read", needsRestart: false };
const BLIND: Bug = { does: "blind cas", needsRestart: false };
const forget = (writes: number) => ({ does: "lose", writes, needsRestart: false }) as const;
const lose = (writes: number): Bug => ({ ...forget(writes), keepsOlder: true, needsRestart: true });
const crash = (place: string): Bug => ({ does: "crash", place, needsRestart: false });

const EFFECTS: readonly Bug[] = [
  OLD,
  BLIND,
  { does: "refused write", needsRestart: false },
  { does: "early read", needsRestart: false },
  ...["recover", "evict"].map(crash),
  ...[2, 40].map(lose),
];
const anyBug = fc
  .tuple(fc.constantFrom(...EFFECTS), fc.boolean())
  .map(([bug, needsRestart]): Bug => ({ ...bug, needsRestart }));

/** Whether a bug differs from the known one in its kind or its place, is larger, or lacks its trigger. */
function isNew(bug: Bug, known: Bug): boolean {
  if (known.needsRestart && !bug.needsRestart) return true;
  if (bug.does === "lose" && known.does === "lose") return bug.writes > known.writes;
  return !isEqual({ ...bug, needsRestart: true }, { ...known, needsRestart: true });
}

longTest(
  "a new defect is never green, alone or on the cluster of a known one, and its line then accepts it",
  () => {
    let red = 0;
    const property = fc.property(anyBug, anyBug, (old, other) => {
      const known = accept(old);
      expect(gate(known, [old]).status).toBe("valid");

      for (const clusters of [[[other]], [[old], [other]], [[old, other]], [[other, old]]]) {
        const conclusion = gate(known, ...clusters);
        const hasNew = isNew(other, old);
        expect([conclusion.status, conclusion.defects.length > 0]).toEqual([
          hasNew ? "invalid" : "valid",
          hasNew,
        ]);
        expect(gate(readEntries(formatLine(conclusion)), ...clusters).status).toBe("valid");
        red += Number(hasNew);
      }
    });
    fc.assert(property, { numRuns: rounds(400), examples: [[OLD, BLIND]] });
    expect(red).toBeGreaterThan(0);
  },
);

test.each([
  [OLD, BLIND, "as stale cas", '{ defect: wrong-answers, kinds: "stale read, stale cas" }'],
  [crash("recover"), crash("evict"), "in evict < main", 'places: "recover < main, evict < main" }'],
  [lose(2), lose(40), "with 40 writes lost at once", "maxLost: 200, trigger: restart }"],
  [lose(2), { ...lose(2), needsRestart: false }, "without a restart before it", "maxLost: 10 }"],
])(
  "a gate says how a defect differs from the known one, and prints the wider entry (%#)",
  (old, other, how, entry) => {
    const text = print(gate(accept(old), [other]));

    expect(text).toContain(`, it has shown ${how}.`);
    expect(text).toContain(`${entry}]\n`);
  },
);

test.each([
  ["lost update", "many old reads"],
  ["wrong refusal", "old read"],
] as const)("a %s is not crowded out by the known %s", (does, old) => {
  const { defects } = gate(accept(OLD), [
    { ...OLD, does: old },
    { ...OLD, does },
  ]);

  expect(defects.map(({ novelty }) => novelty)).toEqual([
    `Unlike the known wrong-answers, it has shown as ${does}.`,
  ]);
});

const TANGLED_READS: Bug = { ...OLD, does: "tangled reads" };
const TANGLED_CAS: Bug = { ...OLD, does: "tangled cas" };

test("old reads that no pattern fits count as stale reads", () => {
  expect(diagnose(recordRun([TANGLED_READS])).violations[0]!.violation.pattern).toBe("no order");
  expect(gate(accept(OLD), [TANGLED_READS]).status).toBe("valid");
  expect(gate(accept(BLIND), [TANGLED_READS]).status).toBe("invalid");
});

test("a violation that a read or a cas may have caused is new to an entry for either, and its entry accepts neither", () => {
  const judge = (known: Bug, bug: Bug): string => gate(accept(known), [bug]).status;

  expect([OLD, BLIND].map((bug) => judge(bug, TANGLED_CAS))).toEqual(["invalid", "invalid"]);
  expect(judge(TANGLED_CAS, TANGLED_CAS)).toBe("valid");
  expect([OLD, BLIND].map((bug) => judge(TANGLED_CAS, bug))).toEqual(["invalid", "invalid"]);
  expect(formatLine(gate([], [OLD, TANGLED_CAS]))).toContain('kinds: "stale read" }');
});

test("a loss that has shown only after restarts is accepted only after one, however few walks there were", () => {
  const early = { ...lose(2), needsRestart: false };
  const known = readEntries(formatLine(gate([], [lose(2)])));

  expect([lose(2), early].map((bug) => gate(known, [bug]).status)).toEqual(["valid", "invalid"]);
  expect(formatLine(gate([], [lose(2)], [early]))).not.toContain("trigger");
});

test.each([
  ["one loss of all data", [forget(60)], 200],
  ["two such losses of about the same size", [forget(20), forget(60)], 200],
  ["a loss of all data that has outgrown another", [forget(5), forget(60)], "all"],
  ["that, and as large a loss of the last writes", [forget(5), forget(60), lose(60)], 200],
])("the entry for %s has the bound that has held", (_, bugs, maxLost) => {
  const known = readEntries(formatLine(gate([], ...bugs.map((bug) => [bug]))));

  expect(known).toMatchObject([{ maxLost }]);
  expect(gate(known, [forget(700)]).status).toBe(maxLost === "all" ? "valid" : "invalid");
});

test("a loss of all data beyond the known bound is new, and its line then accepts any size", () => {
  const conclusion = gate(accept(forget(2)), [forget(40)]);

  expect(conclusion.status).toBe("invalid");
  expect(formatLine(conclusion)).toContain("maxLost: all");
});

test("a kind that has shown only with the trigger of another defect is not accepted without it", () => {
  const line = formatLine(gate([], [lose(2)], [BLIND], [{ ...OLD, needsRestart: true }]));

  expect(line).toContain('{ defect: wrong-answers, kinds: "stale read", trigger: restart }');
  expect(line).toContain('{ defect: wrong-answers, kinds: "stale cas" }');
  expect(gate(readEntries(line), [OLD]).status).toBe("invalid");
});

test("a count belongs to the known defect, although its cluster has a new one too", () => {
  const text = print(gate(accept(lose(2)), [BLIND, lose(2)]));

  expect(text).toMatch(/linearizable no \(new and known\).*lost writes 2\s\(known\)/s);
});

test("a new crash on the cluster of a known loss has refuted no row", () => {
  const text = print(gate(accept(lose(2)), [crash("evict"), lose(2)]));

  expect(text).toContain("linearizable no (known)");
});

test("a key that is too hard to search beside a known defect gets a note", () => {
  const listNotes = (...bugs: readonly Bug[]) => gate(accept(OLD), bugs).outline.notes ?? [];

  expect(listNotes(OLD)).toEqual([]);
  expect(listNotes(OLD, { ...OLD, does: "hard key" }).join()).toContain(
    "1 key could not be searched",
  );
});

test("a wrong answer that a known loss explains gets no entry of its own", () => {
  const clusters = [recordRun([lose(2)]), recordRun([], [readZ(null)])];
  const records = clusters.flatMap((run, number) => runCluster(number, run, []));

  expect(readEntries(formatLine(conclude([], records)))).toMatchObject([{ defect: "lost-writes" }]);
});

test("the line of a known defect has its kinds", () => {
  expect(print(gate(accept(OLD), [OLD]))).toContain("known      wrong-answers (stale read), in 1");
});

const readZ = (value: Json): readonly Line[] => call("read", "z", value);
const REFUSED_AT_1 = call("cas", "z", [1, 3], "fail").map((line, i) =>
  i === 0 ? line : { ...line, error: "mismatch" },
);

test.each([
  ["stale read", "never seen again", [readZ(null)], true],
  ["stale read", "read later", [readZ(null), readZ(1)], false],
  ["stale cas", "never seen again", [call("cas", "z", [null, 3])], true],
  ["wrong refusal", "never seen again", [REFUSED_AT_1], true],
  ["wrong refusal", "read later", [REFUSED_AT_1, readZ(1)], false],
])("a known loss accepts a %s only if the write is gone (%s)", (pattern, _, missed, isLoss) => {
  const [failure] = diagnose(recordRun([], missed)).violations.map(summarizeFailure);

  expect(failure!.violation.pattern).toBe(pattern);
  expect(isKnown(accept(lose(2)), failure!)).toBe(isLoss);
});

test("a new violation that follows a known loss has its own name and story", () => {
  const { defects } = gate(accept(lose(2)), [lose(2), { ...BLIND, needsRestart: true }]);

  expect(defects.map(({ name, title }) => [name, title])).toEqual([
    ["wrong-answers", "an update replaced an old value"],
  ]);
});

test("the story is that of the new failure, although its cluster has a more harmful known one of that name", () => {
  const { defects } = gate(accept(BLIND), [OLD, BLIND]);

  expect(defects.map(({ title }) => title)).toEqual(["reads returned old values"]);
});

test("a violation before the first restart does not share the trigger of a known defect", () => {
  const findShared = (needsRestart: boolean) =>
    gate(accept(lose(2)), [{ ...BLIND, needsRestart }]).defects[0]!.sharedTrigger;

  expect([findShared(false), findShared(true)]).toEqual([undefined, "restart"]);
});

test("the heading, each count and the cases of JUnit tell a new defect from a known one", () => {
  const conclusion = gate(accept(lose(2)), [lose(2)], [BLIND]);
  const text = print(conclusion);
  const junit = formatJunit("suite", [toResult(conclusion)], () => "");

  expect(text).toContain("an update replaced an old value (1 new defect, 1 known)");
  expect(text).toMatch(/linearizable no \(new and known\).*lost writes 2\s\(known\)/s);
  expect(junit).toContain('name="gate: new wrong-answers"');
  expect(junit).toContain('message="New: an update replaced an old value');
  expect(junit).toContain('name="gate: known lost-writes with a restart"');
});

test("the report of a cluster says which of its violations are known", async () => {
  const known = accept(lose(2));
  const page = await renderReport({
    ...recordRun([BLIND, lose(2)]),
    config: { ...config!, known },
    title: "",
  });

  expect(page).toContain(
    "were lost. The suite accepts lost-writes (lost write; up to 10 at once) with a restart.",
  );
  expect(page).toContain("An update replaced an old value. The suite does not accept that.");
});

test("an entry with only a name still passes, and the gate prints the narrower one", () => {
  const conclusion = gate([{ defect: "wrong-answers", note: "old reads" }], [OLD]);
  const text = print(conclusion);

  expect(conclusion.status).toBe("valid");
  expect(text).toContain("too wide   The entry accepts wrong-answers of any kind, so it may hide");
  expect(text).toContain(
    'to narrow  known: [{ defect: wrong-answers, kinds: "stale read", note: "old reads" }]',
  );
  expect(print(gate(accept(OLD), [OLD]))).not.toMatch(/too wide|to narrow/);
});

test("an entry with only a name hides no violation of another name that follows its own", () => {
  const later = { ...BLIND, needsRestart: true };

  expect(gate([{ defect: "lost-writes" }], [lose(2)]).status).toBe("valid");
  expect(gate([{ defect: "lost-writes" }], [lose(2), later]).status).toBe("invalid");
});

test.each([
  ["defect: wrong-answers, kinds: stale raed", '"stale raed" is no kind of wrong-answers'],
  ["defect: wrong-answers, kinds: []", "expected no empty list"],
  ["defect: hang, kinds: no service", "hang has only one kind"],
  ["defect: hang, places: main", "only a crash has places"],
  ["defect: hang, maxLost: 3", "only lost-writes has this limit"],
])("the entry { %s } is refused", (fields, problem) => {
  const { error } = suiteSchema.safeParse(parse(`known: [{ ${fields} }]`));

  expect(error?.issues[0]?.message).toContain(problem);
});
