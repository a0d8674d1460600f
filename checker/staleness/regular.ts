/** Checks regular and safe registers, one read at a time. */

import { countBelow } from "../base/lists.js";
import { formatValue } from "../history/canonical.js";
import { clientOf, endOf, eventsOf, type History, type Operation } from "../history/operation.js";
import { type Register, registersOf } from "../history/registers.js";
import { valueRead } from "../model/register.js";
import { type CheckResult, toValidity } from "../verdict.js";
import { computeBounds, FRESH, NOBODY, UNWRITTEN } from "./per-read.js";

export type WeakRegister = "regular" | "safe";

export interface RegularDetails {
  readonly reads: number;
  /** Reads that overlap a write, for which a safe register may return anything. */
  readonly overlapped: number;
  readonly violations: number;
  /**
   * Reads that were not checked, because operations other than read, write and cas changed their
   * keys.
   */
  readonly ambiguous: number;
  /** Event indexes of the invocations of the first hundred violating reads. */
  readonly first: readonly number[];
}

/** More violations would only make the verdict large. */
const FIRST_MAX = 100;

/**
 * `regular`: every read returns the value of a write that it overlaps, or of one that was not
 * overwritten before the read began (Lamport, On interprocess communication, 1986; for several
 * writers this is the weak regularity of Shao, Welch, Pierce and Lee, 2011). `safe`: the same, but
 * reads that overlap a write may return anything.
 *
 * Sound and complete, also for repeated values, except for keys changed by other operations
 * (`unknown`). An `info` write overlaps everything after its invocation. For a read with siblings
 * one permitted value is enough.
 */
export const checkWeakRegister = (
  history: History,
  kind: WeakRegister,
): CheckResult<RegularDetails> => {
  const registers = registersOf(history);
  const violations: Violation[] = [];
  let reads = 0;
  let overlapped = 0;
  let ambiguous = 0;

  for (const register of registers) {
    if (register.isForeign) {
      ambiguous += register.reads.length;
      continue;
    }

    reads += register.reads.length;
    const overlaps = overlapsOf(register);
    overlapped += overlaps.reduce((count, doesOverlap) => count + (doesOverlap ? 1 : 0), 0);
    for (const violation of findViolations(register)) {
      const isPermitted = kind !== "regular" && (overlaps[violation.position] ?? false);
      if (!isPermitted) violations.push(violation);
    }
  }

  violations.sort((a, b) => a.read.invoked - b.read.invoked);
  const [earliest] = violations;
  return {
    checker: kind,
    status: toValidity({
      isViolated: earliest !== undefined,
      isUndecided: reads === 0 || ambiguous > 0,
    }),
    because:
      earliest === undefined
        ? describeNoViolation(kind, reads, ambiguous)
        : describeViolation(kind, earliest, violations.length),
    witness:
      earliest === undefined
        ? []
        : eventsOf(
            [earliest.read, earliest.source, earliest.overwriter].filter((op) => op !== null),
          ),
    details: {
      reads,
      overlapped,
      violations: violations.length,
      ambiguous,
      first: violations.slice(0, FIRST_MAX).map(({ read }) => read.invoked),
    },
  };
};

interface Violation {
  /** Position among the reads of its register. */
  readonly position: number;
  readonly read: Operation;
  /** The newest write of the returned value; null for the initial value or a phantom value. */
  readonly source: Operation | null;
  /**
   * A write that completed before the read and was invoked after `source` completed; null for a
   * phantom value.
   */
  readonly overwriter: Operation | null;
}

const findViolations = (register: Register): Violation[] => {
  const bounds = computeBounds(register, { readsProve: false });
  const found: Violation[] = [];
  for (const [position, read] of register.reads.entries()) {
    const overwriter = bounds.overwriter[position] ?? FRESH;
    if (overwriter === FRESH) continue;

    const source = bounds.inPlaceBy[position]!;
    found.push({
      position,
      read,
      source: source === NOBODY ? null : register.operation(source),
      overwriter: overwriter === UNWRITTEN ? null : (register.writes[overwriter] ?? null),
    });
  }
  return found;
};

/** Whether each read overlaps a write. A cas does not overlap itself. */
const overlapsOf = ({ reads, writes }: Register): boolean[] => {
  const invoked = writes.map((write) => write.invoked);
  const ended = Float64Array.from(writes, endOf).sort();
  return reads.map((read) => {
    // The overlapping writes are those that began before the read ended, except for those that
    // ended before it began. A cas is among the writes itself.
    const begun = countBelow(invoked, endOf(read));
    const finished = countBelow(ended, read.invoked);
    const ownWrites = read.f === "cas" ? 1 : 0;
    return begun - finished > ownWrites;
  });
};

const describeNoViolation = (kind: WeakRegister, reads: number, ambiguous: number): string => {
  if (ambiguous > 0) {
    return `${ambiguous} reads were not checked: operations other than read, write and cas changed their keys.`;
  }
  return reads === 0
    ? "No read succeeded."
    : `A ${kind} register may return the values of all ${reads} reads.`;
};

const describeViolation = (
  kind: WeakRegister,
  { read, overwriter }: Violation,
  count: number,
): string => {
  const value = formatValue(valueRead(read));
  const why =
    overwriter === null
      ? "which was never written"
      : `although client ${clientOf(overwriter)}'s ${overwriter.f} (#${overwriter.invoked}) had overwritten it`;
  const more = count > 1 ? ` ${count} reads violate a ${kind} register.` : "";
  return `Client ${clientOf(read)} read ${value} (#${read.invoked}), ${why}.${more}`;
};
