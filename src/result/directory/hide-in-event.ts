/** Hides secrets in those parts of an event that come from the database or from its client. */

import { isArray, type Json } from "../../../checker/base/json.js";
import { type HistoryEvent, isOpEvent } from "../../../checker/history/event.js";
import { hideSecrets, hideValues, replaceTexts } from "../../core/secrets.js";

export function hideInEvent(event: HistoryEvent): HistoryEvent {
  if (!isOpEvent(event)) return { ...event, value: replaceTexts(event.value, hideInFact) };

  // This runs while latencies are measured, and most events have only a number.
  const { f, value, error, siblings } = event;
  const isPlain = typeof value === "number" || value === null;
  if (isPlain && error === undefined && siblings === undefined) return event;

  return {
    ...event,
    value: f === "txn" && isArray(value) ? value.map(hideInStep) : hideInValue(value),
    error: error && hideInError(error),
    siblings: siblings?.map(hideInValue),
  };
}

/**
 * Hides secrets in a field of a fault or of a fact. Most fields have only names and words of
 * kvtest.
 */
function hideInFact(text: string, field: string): string {
  if (field === "error") return hideInError(text);
  if (field === "errors" || field === "log") return hideSecrets(text);
  // These are sentences of kvtest, which may quote another program after a colon.
  if (field === "evidence" || field === "nothing") return text.replace(/: .*/s, hideSecrets);
  return text;
}

/** The name at the start of an error says what kvtest concluded, so checkers need it. */
function hideInError(error: string): string {
  const [name = ""] = /^[a-z-]+(?:: |$)/.exec(error) ?? [];
  return name + hideSecrets(error.slice(name.length));
}

/** A step of a transaction begins with its name, such as "append". */
const hideInStep = (step: Json): Json =>
  isArray(step) ? step.map((part, i) => (i === 0 ? part : hideInValue(part))) : hideInValue(step);

/**
 * The fields of a value that hold names which the workload chose, so that nothing is hidden in
 * them.
 */
const NAMES = new Set(["f", "id", "key", "kind", "node", "stream", "type"]);

/** Arguments are hidden like results, so that a read still matches its write. */
const hideInValue = (value: Json): Json =>
  replaceTexts(value, (text, field) => (NAMES.has(field) ? text : hideValues(text)));
