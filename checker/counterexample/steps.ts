/** Lists the steps that explain a counterexample in more detail than its sentence. */

import { sumBy } from "es-toolkit";
import { capital, formatCount } from "../base/text.js";
import type { Counterexample, LongestOrder } from "../linearizability/details.js";

export interface StepList {
  readonly title: string;
  readonly steps: readonly string[];
}

/**
 * Lists the dead ends of a counterexample, or nothing if its sentence already says everything.
 * `#12` refers to the event with index 12.
 */
export function listSteps(
  example: Pick<Counterexample, "deadEnds" | "deadEndCount">,
): readonly StepList[] {
  const { deadEnds = [], deadEndCount = 0 } = example;
  const steps = sumBy(deadEnds, (end) => end.steps.length);
  if (steps <= 1) return [];

  const lists = deadEnds.map(({ order, holds, steps: left }): StepList => {
    const state = `${holds}, and nothing can come next:`;
    const after =
      order.length === 0 ? "" : `After ${order.map((index) => `#${index}`).join(", ")} `;
    return {
      title: after === "" ? capital(state) : after + state,
      steps: left.map(({ because }) => because),
    };
  });

  const more = deadEndCount - deadEnds.length;
  if (more <= 0) return lists;
  const title = `${more} more ${more === 1 ? "order ends" : "orders end"} there or earlier.`;
  return [...lists, { title, steps: [] }];
}

/**
 * Turns the longest order into the rows of a table. Each row has the number of a step, what
 * happened, and the state after it. The operations that the model rejects come last.
 */
export function tabulateOrder({
  earlier,
  before,
  steps,
  rejected,
}: LongestOrder): readonly OrderRow[] {
  return [
    {
      mark: "",
      text: earlier === 0 ? "at the start" : `after ${formatCount(earlier, "earlier step")}`,
      state: before,
    },
    ...steps.map(({ text, state }, i) => ({ mark: String(earlier + i + 1), text, state })),
    ...rejected.map(({ text }) => ({ mark: "✕", text, state: null })),
  ];
}

interface OrderRow {
  /** The number of the step, a cross for a rejected operation, or nothing in the first row. */
  readonly mark: string;
  readonly text: string;
  /** null if the model rejects the operation in the last state. */
  readonly state: string | null;
}

/** The same table as text. If a row is wider than `columns`, every state gets a line of its own. */
export function listOrderLines(order: LongestOrder, columns: number): readonly string[] {
  const rows = tabulateOrder(order).map((row) => ({ ...row, state: row.state ?? REJECTED }));
  const widthOf = (name: keyof OrderRow): number =>
    Math.max(...rows.map((row) => row[name].length));
  const markWidth = widthOf("mark");
  const textWidth = widthOf("text");
  const gapsWidth = 4;
  const isNarrow = markWidth + textWidth + widthOf("state") + gapsWidth > columns;
  return [
    "The longest legal order found, and the state after each step:",
    ...rows.flatMap(({ mark, text, state }) =>
      isNarrow
        ? [`${mark.padStart(markWidth)}  ${text}`, `${" ".repeat(markWidth)}    ${state}`]
        : `${mark.padStart(markWidth)}  ${text.padEnd(textWidth)}  ${state}`,
    ),
  ];
}

export const REJECTED = "the model rejects it in that state";
