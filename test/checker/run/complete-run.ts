/** The history of a run that passes, in pieces that tests replace. */

import type { Json } from "../../../checker/history/event.js";
import { readHistory } from "../../../checker/history/reader.js";
import { type JudgeOptions, judgeHistory } from "../../../checker/judge.js";

export type Line = { readonly [field: string]: Json };

export const call = (node: string, f: string, value: Json, type = "ok"): readonly Line[] => [
  { process: 0, type: "invoke", f, key: "k", value: f === "read" ? null : value, node },
  {
    process: 0,
    type,
    f,
    key: "k",
    value,
    node,
    ...(type === "ok" ? {} : { error: "crash: HTTP 500" }),
  },
];
export const note = (f: string, value: Json = null): readonly Line[] => [
  { process: "nemesis", type: "info", f, phase: "run", value },
];
export const fault = (id: string, phase: string, f = "kill"): readonly Line[] => [
  { process: "nemesis", type: "info", f, phase, fault: id, value: { effective: true } },
];
export const exit = (more: Line = {}): readonly Line[] =>
  note("exit", {
    node: "n2",
    state: "running",
    status: "exit code 2",
    log: ["panic: oops"],
    allowed: null,
    ...more,
  });

export const COMPLETE = {
  start: note("start", { faults: ["f1"], serving: ["n1", "n2"], seesExits: true }),
  early: [...call("n1", "write", 1), ...call("n2", "read", 1)],
  begin: fault("f1", "begin"),
  during: call("n1", "read", 1),
  heal: fault("f1", "end"),
  final: note("final"),
  write: call("n1", "write", 2),
  readN1: call("n1", "read", 2),
  readN2: call("n2", "read", 2),
  reads: note("final-reads"),
  end: note("end", { interrupted: false }),
};

export function toHistory(...pieces: readonly (readonly Line[])[]) {
  const lines = pieces.flat();
  const read = readHistory(
    lines.map((line, index) => JSON.stringify({ index, time: index * 1e8, ...line })).join("\n"),
  );
  if (!read.ok) throw new Error(JSON.stringify(read.problems));
  return read.history;
}

export function judge(changes: Partial<typeof COMPLETE>, options: Partial<JudgeOptions> = {}) {
  const history = toHistory(...Object.values({ ...COMPLETE, ...changes }));
  const { status, because } = judgeHistory(history, {
    expectedChecks: ["linearizable"],
    informational: [],
    ...options,
  });
  return `${status}: ${because}`;
}

/** A fault with these values in its two events. */
export const inject = (
  f: string,
  begin: Line = {},
  end: Line = { effective: true },
): readonly Line[] => [
  { ...fault("f2", "begin", f)[0], value: begin },
  { ...fault("f2", "end", f)[0], value: end },
];
export const STALE = call("n1", "read", null);
export const UNPROMISED = { unpromised: ["damage"], allowUntested: true } as const;
