/** A host that cannot be used, or was lost. In a file of its own, because every command loads it. */
export class HostError extends Error {}
