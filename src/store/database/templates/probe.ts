/** Reads a number from a node, such as its clock. A probe says how to get that number. */

import type { Json } from "../../../../checker/history/event.js";
import type { HardwareAccess, HardwareFaultConfig, Probe } from "../../../cluster/launch.js";
import type { Address } from "../../../core/endpoint.js";
import type { TlsSettings } from "../tls.js";
import { requestJson } from "./template-client.js";

/** The same configuration, with a function for each probe. */
export const compileProbes = (
  { readClock, ...rest }: HardwareFaultConfig = {},
  tls?: TlsSettings,
): HardwareAccess => ({
  ...rest,
  ...(readClock !== undefined && {
    readClock: (at, timeoutMs) => readProbe(readClock, at, { timeoutMs, tls }),
  }),
});

/** @throws when the node does not answer in time, or the answer is no number */
async function readProbe(
  probe: Probe,
  at: Address,
  { timeoutMs, tls }: { timeoutMs: number; tls?: TlsSettings },
): Promise<number> {
  const signal = AbortSignal.timeout(timeoutMs);
  const answer =
    typeof probe === "function"
      ? await Promise.race([probe(at), rejectOnAbort(signal)])
      : await requestJson({ path: probe.http, value: probe.value }, at, { signal, tls });
  const number = parseNumber(answer);
  if (Number.isFinite(number)) return number;

  const source = typeof probe === "function" ? "the function" : probe.http;
  throw new Error(
    `${source} returned ${JSON.stringify(answer).slice(0, 80)} (expected a number or a date)`,
  );
}

const rejectOnAbort = (signal: AbortSignal): Promise<never> =>
  new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));

function parseNumber(answer: Json): number {
  if (typeof answer === "number") return answer;
  if (typeof answer !== "string") return Number.NaN;
  const isNumeric = answer.trim() !== "" && Number.isFinite(Number(answer));
  return isNumeric ? Number(answer) : Date.parse(answer);
}
