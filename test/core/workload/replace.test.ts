import { expect, test } from "vitest";
import type { OpEvent } from "../../../checker/history/event.js";
import { limit } from "../../../src/core/workload/bounds.js";
import { generateObservingOps } from "../../../src/core/workload/generate-ops.js";
import type { GeneratorContext } from "../../../src/core/workload/generator.js";
import { replaceOps } from "../../../src/core/workload/replace.js";

const context: GeneratorContext = { time: 5, free: [0], processes: [0] };

test("operations are replaced one by one, and the child receives the events of the replaced operations", () => {
  const child = generateObservingOps({
    seed: 1,
    state: "nothing",
    op: (n, _, __, state) => ({ f: n === 0 ? "cas" : "read", key: state, value: n }),
    observe: (_, event) => event.f,
  });
  const replaced = replaceOps(limit(2, child), ({ f }) =>
    f === "cas" ? { f: "write", value: 9 } : null,
  );
  const first = replaced.next(context);
  if (first.kind !== "op") throw new Error(first.kind);
  expect(first.op).toMatchObject({ f: "write", key: "nothing", value: 9, time: 5 });
  const event: OpEvent = {
    index: 0,
    time: 5,
    process: 0,
    type: "ok",
    f: "write",
    key: "k",
    value: 9,
  };
  const second = first.next.update(event).next(context);
  if (second.kind !== "op") throw new Error(second.kind);
  expect(second.op).toMatchObject({ f: "read", key: "write", value: 1 });
  expect(second.next.next(context)).toEqual({ kind: "done" });
});
