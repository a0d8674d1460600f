import type { Json } from "../../../checker/history/event.js";

/** The rows for `historyOf` of an operation that succeeds before the next one begins. */
export const okRows = (process: number, f: string, value: Json, result: Json) =>
  [
    [process, "invoke", f, value],
    [process, "ok", f, result],
  ] as const;
