/**
 * What to do about an unknown verdict. Every command and page gives the same advice. This file
 * imports nothing, because even `kvtest --version` loads it.
 */

/** The advice, by the name of the section of src/docs/unknown.md that says more. */
export const ADVICE = {
  "nothing-was-expected":
    "Say what must hold. For registers, that may be --expect linearizable or --expect converges,durable. Most other workloads have a check of their own name, such as --expect counter.",
  "the-run-tested-too-little":
    "If requests failed, try the database with kvtest doctor. If a fault had no effect or no time, raise --time-limit, and check that the nodes talk to each other.",
  "a-situation-was-not-reached":
    "Look at these trials in the report. If the failover takes longer than `failover` in the definition says, raise that field. If the database has no failover, write `failover: never`.",
  "a-fault-had-no-effect":
    "Correct what the reason names, or take that fault, action or promise out of the definition.",
  "an-assertion-could-not-be-read":
    "Correct the code that writes the quoted text. If that assertion was broken, the store has a defect too.",
  "the-run-failed":
    "Correct what the error above names. kvtest doctor tries to start the database and to use it.",
  "one-cluster-did-not-work":
    "The same definition works on other clusters, so look for a race in the store or the client. The folder of each cluster has the logs of its nodes.",
  "a-known-defect-was-in-the-way":
    "Give the known defect its trigger, so that the gate avoids it, or leave out the fault that it needs.",
  "the-run-was-interrupted": "Run it again, and let it finish.",
  "the-time-was-too-short":
    "Give the gate that time, or leave out --for, so that it goes on until it has all that a pass needs.",
  "the-run-did-not-finish":
    "Look for the cause in the errors and the logs of the report. If faults kept the database down, end them sooner. If it is slow, raise --time-limit, --timeout or --recovery-timeout.",
  "the-machine-was-too-busy":
    "Run it again on a machine that is less busy and has free disk space.",
  "the-replicas-could-not-be-compared":
    'Make sure that every node can be read at the end. If the replicas need more time, expect "converges within 2m".',
  "a-limit-could-not-be-measured":
    "Raise --time-limit or --rate, so that there are more operations to measure. If the expectation is about a fault, inject that too. If kvtest was stalled, use a quieter machine instead.",
  "a-check-could-not-decide":
    "Add the option that the reason names, if it names one. If the check was too long, use fewer clients or more keys, or raise --steps-max of kvtest check. If there was too little to check, raise --time-limit.",
  "a-history-from-elsewhere-is-undecided":
    "If the history lacks something, record one that has it. If the reason names an option, add it. If the check was too long, raise --steps-max.",
  "a-checker-failed":
    "Correct the checker, or report the bug if it is one of kvtest. --json prints its stack trace.",
  "a-part-is-missing":
    "If a part has not finished, run its command again, which continues it. After a change of the database or the suite, run all parts again.",
} as const;

export type NextStep = keyof typeof ADVICE;
