/** Checks that the nodes sent well-formed replies. */

import { eventsOf, type History } from "../history/operation.js";
import type { CheckResult } from "../verdict.js";

/** Invalid if an operation failed with the error `malformed-reply`. */
export const checkProtocol = (
  history: History,
): CheckResult<{ readonly malformedReplies: number }> => {
  const checker = "protocol";
  const malformed = history.operations.filter(
    ({ error }) => error?.startsWith("malformed-reply") === true,
  );
  const details = { malformedReplies: malformed.length };
  const [first] = malformed;

  if (first === undefined) {
    return {
      status: "valid",
      checker,
      because: "all replies were well-formed",
      witness: [],
      details,
    };
  }

  const problem = first.error?.replace(/^malformed-reply: /, "") ?? "";
  const because = `the reply of ${first.node ?? "a node"} to ${first.f} was malformed: ${problem}`;
  return { status: "invalid", checker, because, witness: eventsOf([first]), details };
};
