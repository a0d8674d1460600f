/**
 * Turns the story of a defect into steps that a script can take one after the other. Pure.
 *
 * The steps keep every order that the proof has. So if they get the same answers, that is a violation too.
 */

import { isArray, type Json, sameJson } from "../../../checker/base/json.js";
import { lookUp } from "../../../checker/base/lists.js";
import { EDGE_CASES, type EdgeCase } from "../../../checker/edge-cases.js";
import type { History } from "../../../checker/history/operation.js";
import type { ShownOperation } from "../../../checker/linearizability/details.js";
import { valueWritten } from "../../../checker/model/register.js";
import { fieldsOf, readRunRecord } from "../../../checker/run/run-record.js";
import { toShownOperation } from "../../result/diagnosis/format.js";
import { collectFaults } from "../../result/diagnosis/spans.js";
import type { IllustratedViolation } from "../../result/diagnosis/violations.js";

/** The keys of a script have a part that is new in each round, between these two. */
export interface ScriptKey {
  readonly before: string;
  readonly after: string;
}

interface Request {
  readonly node: string;
  readonly key: ScriptKey;
}

type NodeChange = "kill" | "start" | "pause" | "resume";

export type Step =
  /** A null value deletes. With `from`, it is a compare-and-set. */
  | (Request & {
      readonly do: "change";
      readonly value: Json;
      readonly from?: Json;
      readonly isAcknowledged: boolean;
    })
  /** The story goes on only if the read returns this value, or with `isOther` any other. */
  | (Request & { readonly do: "read"; readonly value: Json; readonly isOther?: true })
  | { readonly do: NodeChange; readonly node: string }
  /** Writes of other keys. */
  | { readonly do: "fill"; readonly node: string; readonly count: number }
  /** The answers that follow a wait mean something only after it. Idle time is merely what the story had. */
  | { readonly do: "wait" | "idle"; readonly ms: number };

export interface Story {
  readonly steps: readonly Step[];
  /** What shows the defect: that all steps go as described, or that a node exits by itself. */
  readonly sign: "answers" | "exit";
  /** How it differs from the recorded story. Empty if it does not. */
  readonly remark: string;
}

/** Shorter waits are left out, and longer ones cut. */
const WAIT_MS = { least: 50, most: 5000 };
/** A write counts as lost only if it is still missing after so long. */
const LOST_FOR_MS = 3000;
/** The values of a script have seven digits, so that no other part of a reply looks like them. */
export const FIRST_VALUE = 7_310_001;
/** So many requests before a crash are repeated. */
const BEFORE_EXIT_MAX = 10;

/** Lists the stories to try, the shortest first. A text says why there is none. */
export function listStories(
  defect: IllustratedViolation,
  history: History,
): readonly Story[] | string {
  const { violation, picture, story } = defect;
  const { changed = [], harmful = [] } = readRunRecord(history) ?? {};
  if (violation.checker === "intact" && changed.length > 0) {
    return changed.flatMap(({ what }) => tellEdgeCase(what, "answers"));
  }
  if (violation.checker === "robust") {
    return harmful.flatMap(({ what }) => tellEdgeCase(what, "exit"));
  }
  if (story === undefined) return "the defect is about the whole run, and has no steps";

  const from = story.steps[0]!.time;
  const during = history.operations.filter(
    ({ invokedTime }) => from <= invokedTime && invokedTime <= story.endTime,
  );
  const sign = violation.checker === "survived" ? "exit" : "answers";
  let proof: readonly ShownOperation[] = [];
  if (sign === "exit") proof = during.slice(-BEFORE_EXIT_MAX).map(toShownOperation);
  else if (picture.kind === "intervals") proof = picture.operations;
  else if (picture.kind === "path") {
    proof = [picture.source ?? [], picture.write, picture.read].flat();
  }

  const isOfRegisters = proof.every(
    ({ f, key, node }) => key !== null && node !== null && ["read", "write", "cas"].includes(f),
  );
  if (!isOfRegisters || (sign === "answers" && proof.length === 0)) {
    return "a script can show crashes, and wrong answers to reads, writes and compare-and-set operations, and this proof has other parts";
  }

  const requests = tellRequests(sign === "exit" ? proof : addSources(proof, history), sign);
  if (sign === "answers" && !isContradiction(requests.map(({ step }) => step))) {
    return "the proof needs requests that overlap or fail, and a script sends one after the other";
  }

  const end = Math.max(story.endTime, ...requests.map(({ time }) => time));
  const others = during.filter(
    ({ f, type, invoked }) =>
      f !== "read" && type === "ok" && !proof.some((op) => op.invoked === invoked),
  );
  const fills = others.map(
    ({ invokedTime, node }): Timed => ({
      time: invokedTime,
      step: { do: "fill", node: node!, count: 1 },
    }),
  );
  const last = requests.at(-1)?.step;
  const ending: readonly Step[] =
    violation.pattern === "lost write" && last?.do === "read"
      ? [{ do: "wait", ms: LOST_FOR_MS }, last]
      : [];

  const stories = CUT_OFF.flatMap(({ instead, remark }) =>
    [[], fills].map((more): Story => {
      const faults = tellFaults(history, { from, to: end }, instead);
      const all = [...requests, ...faults.steps, ...more].filter(
        ({ time }) => sign === "exit" || time <= requests.at(-1)!.time,
      );
      const remarks = [
        faults.hasCuts ? remark : "",
        faults.others.length > 0 ? `It has no ${faults.others.join(" or ")} faults.` : "",
      ];
      return { steps: [...arrange(all), ...ending], sign, remark: remarks.join(" ").trim() };
    }),
  );
  return stories.filter(
    ({ steps }, i) =>
      stories.findIndex((one) => JSON.stringify(one.steps) === JSON.stringify(steps)) === i,
  );
}

/** What a script can do in place of a partition. */
const CUT_OFF = [
  { instead: null, remark: "It has no partition." },
  { instead: "down", remark: "It kills the nodes that were cut off." },
  { instead: "paused", remark: "It pauses the nodes that were cut off." },
] as const;

interface Timed {
  readonly time: number;
  readonly step: Step;
}

/** Writes an unusual value, or three similar keys, and reads them. A null node stands for any. */
function tellEdgeCase(name: string, sign: Story["sign"]): readonly Story[] {
  const edgeCase = lookUp<EdgeCase>(EDGE_CASES, name);
  if (edgeCase === undefined) return [];

  const { pads, isPaddedAtEnd = false, first, value } = edgeCase;
  const pad = (own: string, text: string): ScriptKey => ({
    before: "",
    after: isPaddedAtEnd ? own + text : text + own,
  });
  const entries =
    pads === undefined
      ? [{ key: pad("a", ""), value: first ?? value?.(1) ?? FIRST_VALUE }]
      : [pad("0", pads[0]), pad("1", pads[0]), pad("0", pads[1])].map((key, i) => ({
          key,
          value: FIRST_VALUE + i,
        }));

  const writes = entries.map(
    (entry): Step => ({ do: "change", node: "", ...entry, isAcknowledged: sign === "answers" }),
  );
  const tell = (reads: typeof entries): Story => ({
    steps: [
      ...writes,
      { do: "wait", ms: 500 },
      ...reads.map((entry): Step => ({ do: "read", node: "", ...entry, isOther: true })),
    ],
    sign,
    remark: "",
  });
  return sign === "exit" ? [tell(entries)] : entries.map((entry) => tell([entry]));
}

const readValue = ({ f, value }: ShownOperation): Json | undefined => {
  if (f === "cas") return isArray(value) ? value[0] : undefined;
  return f === "read" ? value : undefined;
};
const writtenValue = ({ f, value }: ShownOperation): Json | undefined => {
  if (f === "cas") return isArray(value) ? value[1] : undefined;
  return f === "write" ? value : undefined;
};

/** Adds the writes of the values that the proof reads and does not write. */
function addSources(
  proof: readonly ShownOperation[],
  { operations }: History,
): readonly ShownOperation[] {
  const sources = proof.flatMap((op) => {
    const value = readValue(op) ?? null;
    const isWritten = proof.some(
      (one) => one.key === op.key && sameJson(writtenValue(one) ?? null, value),
    );
    if (value === null || isWritten) return [];
    return (
      operations.findLast(
        (one) =>
          one.key === op.key &&
          one.f !== "read" &&
          one.type !== "fail" &&
          one.invoked < op.invoked &&
          sameJson(valueWritten(one), value),
      ) ?? []
    );
  });
  return [...[...new Set(sources)].map(toShownOperation), ...proof];
}

function tellRequests(
  operations: readonly ShownOperation[],
  sign: Story["sign"],
): readonly Timed[] {
  const keys: (string | null)[] = [];
  const values: string[] = [];
  const number = <T>(list: T[], item: T): number =>
    list.includes(item) ? list.indexOf(item) : list.push(item) - 1;
  const rename = (value: Json = null): Json =>
    value === null ? null : FIRST_VALUE + number(values, JSON.stringify(value));

  const current = new Map<string | null, Json>();
  const ordered = operations.toSorted((a, b) => a.start - b.start || a.invoked - b.invoked);
  return ordered
    .flatMap((op): Timed | [] => {
      const at = {
        node: op.redirectedTo ?? op.node!,
        key: { before: "", after: String.fromCodePoint(97 + (number(keys, op.key) % 26)) },
      };
      // A fault that began while a request was open may be the cause of its answer.
      const time = op.type === "ok" ? (op.end ?? op.start) : op.start;
      if (op.f === "read") {
        return op.type === "ok" || sign === "exit"
          ? { time, step: { do: "read", ...at, value: rename(op.value) } }
          : [];
      }
      if (op.type === "fail" && sign === "answers") return [];

      // Without the earlier writes of its key, a compare-and-set would be refused.
      const expected = readValue(op);
      const isCas =
        expected !== undefined &&
        expected !== null &&
        (op === ordered.at(-1) || sameJson(current.get(op.key) ?? null, expected));
      const from = isCas ? { from: rename(expected) } : {};
      current.set(op.key, writtenValue(op) ?? null);
      return {
        time,
        step: {
          do: "change",
          ...at,
          ...from,
          value: rename(writtenValue(op)),
          isAcknowledged: op.type === "ok" && sign === "answers",
        },
      };
    })
    .sort((a, b) => a.time - b.time);
}

/**
 * Whether no correct store answers these steps so. A write without an answer may take effect at any later
 * time, once.
 */
export function isContradiction(steps: readonly Step[]): boolean {
  interface State {
    readonly value: Json;
    readonly open: readonly Extract<Step, { do: "change" }>[];
  }
  const settle = (state: State): readonly State[] => [
    state,
    ...state.open
      .filter(({ from }) => from === undefined || sameJson(from, state.value))
      .flatMap((write) =>
        settle({ value: write.value, open: state.open.filter((one) => one !== write) }),
      ),
  ];

  const byKey = new Map<string, readonly State[]>();
  return steps.some((step) => {
    if (step.do !== "change" && step.do !== "read") return false;

    const before = (byKey.get(step.key.after) ?? [{ value: null, open: [] }]).flatMap(settle);
    const after = before.flatMap(({ value, open }): State | [] => {
      if (step.do === "read") return sameJson(value, step.value) ? { value, open } : [];
      if (!step.isAcknowledged) return { value, open: [...open, step] };
      return step.from === undefined || sameJson(step.from, value)
        ? { value: step.value, open }
        : [];
    });
    byKey.set(step.key.after, after);
    return after.length === 0;
  });
}

const CHANGES = { down: ["kill", "start"], paused: ["pause", "resume"] } as const;

function tellFaults(
  history: History,
  { from, to }: { readonly from: number; readonly to: number },
  instead: keyof typeof CHANGES | null,
): {
  readonly steps: readonly Timed[];
  readonly hasCuts: boolean;
  readonly others: readonly string[];
} {
  const faults = collectFaults(history).filter(
    ({ begin, end }) => begin.time <= to && (end?.time ?? Infinity) >= from,
  );
  const steps = faults.flatMap(({ away, begin, end }) => {
    const how = away?.how === "cut off" ? instead : (away?.how ?? null);
    if (how === null) return [];

    const [first, second] = CHANGES[how === "restarting" ? "down" : how];
    const back = how === "restarting" ? begin.time : (end?.time ?? Infinity);
    return away!.nodes.flatMap((node): readonly Timed[] => [
      { time: begin.time, step: { do: first, node } },
      ...(back <= to ? [{ time: back, step: { do: second, node } }] : []),
    ]);
  });
  const others = faults
    .map(({ kind, done }) => (kind === "kill" && fieldsOf(done)["silent"] ? "silent kill" : kind))
    .filter((kind) => !["kill", "pause", "partition"].includes(kind));
  return {
    steps,
    hasCuts: faults.some(({ kind }) => kind === "partition"),
    others: [...new Set(others)],
  };
}

/** Orders the steps, joins the writes of other keys, and waits where the story has. */
function arrange(timed: readonly Timed[]): readonly Step[] {
  const steps: Step[] = [];
  let latest: number | undefined;
  for (const { time, step } of timed.toSorted((a, b) => a.time - b.time)) {
    const before = steps.at(-1);
    const ms = Math.min(WAIT_MS.most, 10 * Math.round((time - (latest ?? time)) / 1e7));
    latest = time;
    if (step.do === "fill" && before?.do === "fill") {
      steps[steps.length - 1] = { ...before, count: before.count + 1 };
      continue;
    }
    // The time before a start is mostly that of the start itself.
    if (ms >= WAIT_MS.least && step.do !== "start") steps.push({ do: "idle", ms });
    steps.push(step);
  }
  return steps;
}
