/** Explains step by step why operations of a register have no order, if no known pattern applies. */

import { RegisterAutomaton } from "../linearizability/automaton.js";
import { describeBlockedOperation, describeDeadEnds, describeFurthestOrder, type PositionNames } from "./dead-ends.js";
import type { Counterexample, ShownPrecedence } from "../linearizability/details.js";
import type { SearchInput } from "../linearizability/levels.js";
import { findBlockedOperation, exploreOrders } from "./orders.js";
import { type Part, positionsOf } from "./part.js";
import { findContradiction, type PartEvent, type Precedence } from "./precedence.js";
import { INIT, NONE, type RegisterHistory } from "../linearizability/register-history.js";

/** Larger parts have too many orders to explore. */
const EVENTS_MAX = 24;
const NODES_MAX = 5000;

interface OperationNames {
  /** "client 1's read of 3", and "client 1 read 3". */
  readonly phraseOf: (position: number) => string;
  readonly sentenceOf: (position: number) => string;
  /** Formats a value, given by its number. */
  readonly valueOf: (value: number) => string;
}

export interface ExplainedSteps {
  readonly because: string;
  readonly data: Pick<Counterexample, "precedence" | "deadEnds" | "deadEndCount">;
}

interface StepsInput {
  readonly history: RegisterHistory;
  readonly part: Part;
  /** Event index at which the part ends. */
  readonly until: number;
  readonly names: OperationNames;
}

/** null if there are too many operations. */
export function explainSteps(input: StepsInput): ExplainedSteps | null {
  const { history, names } = input;
  const events = eventsOf(input);
  if (events.length > EVENTS_MAX) return null;
  const chain = findContradiction(events);
  const orders = explainDeadEnds(input, events);
  const indexOf = (position: number): number => history.operations[position]?.invoked ?? -1;
  if (chain === null) return orders;
  const steps = describeChain(chain, names, history);
  const precedence = steps.map(({ fact, because }): ShownPrecedence => {
    return { before: indexOf(fact.before), after: indexOf(fact.after), because };
  });
  return { because: joinSteps(steps), data: { precedence, ...orders?.data } };
}

/** Converts the part to events that contain only the relevant halves of operations. */
function eventsOf({ history, part, until }: StepsInput): PartEvent[] {
  return positionsOf(part).map((position) => {
    const isSeen = part.reads.has(position);
    const end = history.end[position]!;
    return {
      position,
      from: isSeen ? history.from[position]! : NONE,
      to: part.writes.has(position) ? history.to[position]! : NONE,
      start: history.start[position]!,
      end: end > until ? Number.POSITIVE_INFINITY : end,
    };
  });
}

function explainDeadEnds({ history, names }: StepsInput, events: readonly PartEvent[]): ExplainedSteps | null {
  const input: SearchInput = {
    automaton: new RegisterAutomaton(
      events.map(({ from }) => from),
      events.map(({ to }) => to),
    ),
    start: events.map(({ start }) => start),
    end: events.map(({ end }) => end),
  };
  const shown = events.map((_, i) => i);
  const orders = exploreOrders(input, { shown, starts: [{ state: INIT, done: [] }], nodesMax: NODES_MAX });
  if (orders.answer !== "illegal") return null;
  const at = (i: number): number => events[i]?.position ?? NONE;
  const positionNames: PositionNames = {
    indexOf: (i) => history.operations[at(i)]?.invoked ?? -1,
    phraseOf: (i) => names.phraseOf(at(i)),
    sentenceOf: (i) => names.sentenceOf(at(i)),
    stateOf: (state) => `the register holds ${names.valueOf(state)}`,
  };
  const blocked = findBlockedOperation(input, orders, shown);
  const because =
    blocked === null
      ? describeFurthestOrder(input, { shown, orders, names: positionNames })
      : describeBlockedOperation(blocked, events.length - 1, positionNames);
  return { because, data: describeDeadEnds(input, { shown, orders, names: positionNames }) };
}

interface DescribedPrecedence {
  readonly fact: Precedence;
  readonly because: string;
}

function describeChain(
  chain: readonly Precedence[],
  names: OperationNames,
  { from }: RegisterHistory,
): readonly DescribedPrecedence[] {
  const { phraseOf } = names;
  const isTime = (before: number, after: number): boolean =>
    chain.some((one) => one.before === before && one.after === after && one.why.kind === "time");
  const describe = ({ before, after, why }: Precedence): string => {
    const [a, b] = [phraseOf(before), phraseOf(after)];
    if (why.kind === "time") return `${a} completed before ${b} began`;
    if (why.kind === "saw") return `${b} got its value from ${a}`;
    const precedes = `${a} must precede ${b}`;
    if (why.kind === "not over it") {
      const read = phraseOf(why.read);
      return `${precedes}, because it ${isTime(before, why.read) ? `completed before ${read} began` : `precedes ${read}`}`;
    }
    if (why.kind === "gone by then") {
      const follows = isTime(why.source, after) ? "began after that had completed" : "follows that";
      return `${precedes}, because it got its value from ${phraseOf(why.source)}, and ${b} ${follows}`;
    }
    if (why.kind === "first") {
      return `${precedes}, because it found ${names.valueOf(from[before]!)}, which the register held at the start`;
    }
    return `${precedes}, because ${phraseOf(why.via)} comes between them`;
  };
  return chain.map((fact) => ({ fact, because: describe(fact) }));
}

/** Joins the steps to one sentence that ends with the contradiction. Leaves out facts that later steps already mention. */
function joinSteps(chain: readonly DescribedPrecedence[]): string {
  const last = chain.at(-1);
  const against = chain.find(
    ({ fact }) => fact.before === last?.fact.after && fact.after === last.fact.before && last !== undefined,
  );
  const isPlain = ({ fact }: DescribedPrecedence): boolean => fact.why.kind === "time" || fact.why.kind === "saw";
  const steps = chain.filter((one) => !isPlain(one) && one !== last && one !== against);
  const ends = [against, last].flatMap((one) => one ?? []).sort((a, b) => Number(isPlain(a)) - Number(isPlain(b)));
  const [first, second] = ends.map(({ because }) => because);
  return `${[...steps.map(({ because }) => because), first ?? ""].join("; ")}; but ${second ?? ""}`;
}
