/** Durations that the scenarios share. */

/**
 * Replication delay, ms, as a flag. Long enough to observe the state before replication, even on a
 * busy machine.
 */
export const SLOW_REPLICATION_MS = "2000";

/** Time until a connection has detected that the other node is gone. */
export const DISCONNECT_MS = 600;
