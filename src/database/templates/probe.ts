/** Reads a number from a node, such as its clock. */

import type { Json } from "../../../checker/history/event.js";
import type { HardwareAccess } from "../../cluster/launch.js";
import type { Address } from "../../core/endpoint.js";
import { requestJson } from "./template-client.js";
import type { HttpRequest } from "./http.js";

/**
 * A GET whose response is the number, or contains it at the JSON pointer `value` (such as
 * /clock/ms); or a function. Clocks return ms since 1970, or a date string.
 */
export type Probe =
  { readonly http: string; readonly value?: string } | ((at: Address) => Promise<number>);

/** The same configuration, with a function for each probe. */
export const compileProbes = ({
  readClock,
  ...rest
}: HardwareAccess<Probe> = {}): HardwareAccess => ({
  ...rest,
  ...(readClock !== undefined && {
    readClock: (at, timeoutMs) => readProbe(readClock, at, timeoutMs),
  }),
});

/** @throws when the node does not answer in time, or the answer is no number */
async function readProbe(probe: Probe, at: Address, timeoutMs: number): Promise<number> {
  const signal = AbortSignal.timeout(timeoutMs);
  const [answer, source] =
    typeof probe === "function"
      ? [await Promise.race([probe(at), rejectOnAbort(signal)]), "the probe function"]
      : [await requestJson(buildRequest(probe), at, { signal }), probe.http];
  const number = parseNumber(answer);
  if (Number.isFinite(number)) return number;
  throw new Error(
    `${source} returned ${JSON.stringify(answer).slice(0, 80)} (expected a number or a date)`,
  );
}

const rejectOnAbort = (signal: AbortSignal): Promise<never> =>
  new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));

const buildRequest = ({
  http,
  value,
}: Exclude<Probe, (...args: never) => unknown>): HttpRequest => ({
  path: http,
  ...(value === undefined ? {} : { value }),
});

function parseNumber(answer: Json): number {
  if (typeof answer === "number") return answer;
  if (typeof answer !== "string") return Number.NaN;
  return answer.trim() !== "" && Number.isFinite(Number(answer))
    ? Number(answer)
    : Date.parse(answer);
}
