/** How the parts of a run write to kvtest's own log. Has no imports, so that it loads quickly. */

/**
 * Writes one line, and never throws. `facts` is plain data, in which secrets are hidden later.
 * Operations belong into the history, and not here.
 */
export type Log = (message: string, facts?: object, level?: "info" | "warn" | "error") => void;
