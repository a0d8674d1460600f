/**
 * Formats an event as a line of JSON. Members always have the same order, so that equal histories
 * are equal files.
 */

import type { HistoryEvent } from "./event.js";
import { isOpEvent } from "./event.js";

/**
 * Formats the line of an event, without a newline. Omits `key` if it is null.
 *
 * Written by hand because it runs for every event while latencies are measured: numbers need no
 * quoting, and only external strings need JSON.stringify.
 */
export function lineOf(event: HistoryEvent): string {
  const head = `{"index":${event.index},"time":${event.time},"process":`;
  if (!isOpEvent(event)) {
    const fault = event.phase === "run" ? "" : `"fault":${JSON.stringify(event.fault)},`;
    // An uninterpreted event is written without a phase, so that the reader again takes it for the
    // operation of another tool.
    const meaning = "isUninterpreted" in event ? "" : `"phase":"${event.phase}",${fault}`;
    const error =
      event.phase !== "run" && event.error ? `"error":${JSON.stringify(event.error)},` : "";
    return `${head}"nemesis","type":"info","f":${JSON.stringify(event.f)},${meaning}${error}"value":${JSON.stringify(event.value)}}`;
  }

  let line = `${head}${event.process},"type":"${event.type}","f":${quote(event.f)}`;
  if (event.key !== null) line += `,"key":${quote(event.key)}`;
  const value =
    typeof event.value === "number" ? numberOf(event.value) : JSON.stringify(event.value);
  line += `,"value":${value}`;
  if (event.node !== undefined) line += `,"node":${quote(event.node)}`;
  if (event.redirectedTo !== undefined) line += `,"redirectedTo":${quote(event.redirectedTo)}`;
  if (event.error !== undefined) line += `,"error":${JSON.stringify(event.error)}`;
  if (event.final === true) line += ',"final":true';
  if (event["seek-to-beginning?"] === true) line += ',"seek-to-beginning?":true';
  if (event.siblings !== undefined) line += `,"siblings":${JSON.stringify(event.siblings)}`;
  return `${line}}`;
}

const quote = (text: string): string =>
  /^[\w-]*$/.test(text) ? `"${text}"` : JSON.stringify(text);

/** JSON has neither NaN nor infinity. JSON.stringify writes null for them. */
const numberOf = (value: number): string => (Number.isFinite(value) ? `${value}` : "null");
