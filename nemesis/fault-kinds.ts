/**
 * The names of the kinds of faults. They have a file of their own, so that `kvtest check` can use
 * them without loading any fault.
 */

export const BUILT_IN_KINDS = [
  "partition",
  "kill",
  "pause",
  "delay",
  "bandwidth",
  "packet",
  "crash-loop",
  "rolling",
  "starve",
  "clock",
  "disk",
  "damage",
  "wipe",
  "remove",
  "add",
  "promote",
  "upgrade",
  "new-address",
] as const;

/** A kind of fault that users need not write. */
export type BuiltInKind = (typeof BUILT_IN_KINDS)[number];

/** All kinds of faults. */
export const FAULT_KINDS = [...BUILT_IN_KINDS, "action"] as const;

/** One of `FAULT_KINDS`. */
export type FaultKind = (typeof FAULT_KINDS)[number];
