/** What a checker of real time answers for a file that has only completions. */

export const NO_INVOCATIONS = "no operation has an invocation";

export const NO_REAL_TIME = `${NO_INVOCATIONS}, so their order in real time is not known`;

/** The checkers of workloads whose verdicts do not depend on the order of the operations. */
export const ORDER_FREE_CHECKERS: readonly string[] = ["unique-ids", "echo", "long-fork"];
