/** Judges what the nodes have reported about the assertions in their own code. */

import { formatCount } from "../base/text.js";
import { type Finding, showNodeEvent } from "../finding.js";
import type { History } from "../history/operation.js";
import type { CheckResult } from "../verdict.js";
import { excuseOnce, joinIfAny } from "./excuses.js";
import { blameMachine } from "./machine.js";
import type { Assertion, RunRecord } from "./run-record.js";

/** An assertion that a good test reaches at some time. One that is never reached fails no test. */
export interface WantedAssertion extends Pick<Assertion, "kind" | "message" | "place"> {
  readonly isReached: boolean;
}

export interface AssertionDetails {
  readonly wanted: readonly WantedAssertion[];
  /** Set if something that a node has written was not understood or not recorded. It may be a broken assertion. */
  readonly isIncomplete?: boolean;
}

/** A history has at most so many of each kind, because a program may put values into its messages. */
export const RECORDED_MAX = { broken: 100, unreadable: 100, wanted: 10_000 };

/** `invalid` if a node has broken an assertion, and `unknown` if one could not be read. Returns null if no node has reported any. */
export function checkAssertions(
  history: History,
  record: RunRecord,
): CheckResult<AssertionDetails> | null {
  const { assertions } = record;
  if (assertions.length === 0) return null;

  const judged = assertions
    .filter(({ state }) => state === "broken")
    .map((one) => ({ ...one, blame: blameMachine(record, { ...one, waitedMs: 0 }) }));
  const broken = judged.filter(({ blame }) => blame === null);
  const excuses = judged.flatMap((one) =>
    one.blame === null ? [] : excuseOnce(one.blame.reason, one.node + describeBreak(one)),
  );

  const doubts = [
    ...assertions
      .filter(({ state }) => state === "unreadable")
      .slice(0, 1)
      .map(describeUnreadable),
    ...(judged.length >= RECORDED_MAX.broken
      ? [`Only the first ${RECORDED_MAX.broken} broken assertions were recorded.`]
      : []),
  ];

  const end = history.run?.findLast(({ f }) => f === "end")?.index ?? Infinity;
  const findings = broken.map((one): Finding => {
    const { message, place, details } = one;
    const lines = [
      place === "" ? "It names no place." : `at ${place}`,
      ...(details ? [details] : []),
    ];
    const { scene, ...shown } = showNodeEvent(one, describeBreak(one), lines);
    return {
      ...shown,
      pattern: "broken assertion",
      variant: message,
      why: doubts.length === 0 ? undefined : doubts,
      // One that was found only after the run belongs to no trial.
      scene: one.index < end ? scene : { ...scene, at: null },
    };
  });

  const wanted = joinAssertions(
    assertions
      .filter(({ kind, state }) => kind !== "unreachable" && state !== "unreadable")
      .map(({ kind, message, place, state }) => ({
        kind,
        message,
        place,
        isReached: state !== "pending",
      })),
  );
  const [first] = broken;
  const isIncomplete = doubts.length > 0;
  const sentences = [...(first ? [first.node + describeBreak(first)] : []), ...doubts];
  const otherwise = isIncomplete ? "unknown" : "valid";
  return {
    checker: "assertions",
    role: "evidence",
    status: first === undefined ? otherwise : "invalid",
    because: sentences.join(" ") || "No assertion was broken.",
    witness: broken.map(({ index }) => index),
    details: { wanted: wanted ?? [], isIncomplete: isIncomplete || undefined },
    findings,
    excuses: joinIfAny(excuses),
  };
}

const describeUnreadable = ({ node, message }: Assertion): string =>
  `${node} wrote an assertion that kvtest cannot read: ${message} (expected JSON such as {"antithesis_assert": {"message": "terms grow", "condition": false}}).`;

/** It follows the name of the node. */
const describeBreak = ({ kind, message }: Assertion): string =>
  kind === "unreachable"
    ? ` reached code that it calls unreachable: "${message}".`
    : ` broke its assertion "${message}".`;

/** An assertion is reached if any node of any cluster has reached it. Returns undefined if there is none. */
export function joinAssertions(
  all: readonly WantedAssertion[],
): readonly WantedAssertion[] | undefined {
  const joined = new Map<string, WantedAssertion>();
  for (const one of all) {
    const name = `${one.kind} ${one.message}`;
    if (joined.get(name)?.isReached !== true) joined.set(name, one);
  }
  return joined.size === 0 ? undefined : [...joined.values()];
}

/** Such as `3 of 5 assertions of the store were reached`. Empty if there are none. */
export function describeAssertions(wanted: readonly WantedAssertion[] = []): string {
  const reached = wanted.filter(({ isReached }) => isReached).length;
  const which = wanted.length >= RECORDED_MAX.wanted ? "first " : "";
  return wanted.length === 0
    ? ""
    : `the nodes reached ${reached} of the ${which}${formatCount(wanted.length, "assertion")} that they have named`;
}
