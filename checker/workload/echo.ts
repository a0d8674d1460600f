/** Checks that every echo returns what was sent. */

import { formatCount, formatNumber } from "../base/text.js";
import { canonical } from "../history/canonical.js";
import type { History } from "../history/operation.js";
import type { CheckResult } from "../verdict.js";
import {
  collectWitness,
  type FindingDetails,
  summarizeFindings,
  unknownVerdict,
} from "./evidence.js";

/**
 * The result of each ok `echo` must equal its value. Sound and complete; operations without a reply
 * are ignored.
 */
export const checkEcho = (history: History): CheckResult<FindingDetails> => {
  const checker = "echo";
  const answered = history.operations.filter(({ f, type }) => f === "echo" && type === "ok");
  const wrong = answered.filter(({ value, result }) => canonical(value) !== canonical(result));
  const details = summarizeFindings(
    wrong.map((op) => {
      const because = `${op.node ?? "a node"} returned ${JSON.stringify(op.result)} for ${JSON.stringify(op.value)}`;
      return { kind: "wrong", because, proof: [op] };
    }),
  );

  if (answered.length === 0) return unknownVerdict(checker, "no echo got a reply", details);
  const total = formatCount(answered.length, "reply", "replies");
  const [first] = details.errors;

  if (first === undefined) {
    return {
      status: "valid",
      checker,
      because: `${total}, all with the value that was sent`,
      witness: [],
      details,
    };
  }
  const because = `${formatNumber(wrong.length)} of ${total} had another value than the request: ${first.because}`;
  return {
    status: "invalid",
    checker,
    because,
    witness: collectWitness(wrong),
    example: [wrong[0]!.invoked],
    details,
  };
};
