/** Slows down links or changes what they carry. The evidence are the counters of the links. */

import * as z from "zod";
import { formatNumber } from "../../checker/base/text.js";
import { explainUnsupportedValue, type FaultDefinition, formatShare } from "../fault-definition.js";
import { describeLimits, type FaultLimits } from "../fault-support.js";
import { breakLinks, type Count } from "../inject/break-links.js";
import { holdCatchUps } from "../inject/catch-ups.js";
import { unsupported } from "../inject/injection-context.js";
import { interpolate } from "../schedule/draw.js";
import { drawLinks } from "../schedule/draw-targets.js";
import {
  MILLISECONDS,
  numberParam,
  shareParam,
  type Values,
  wordParam,
} from "../schedule/fault-params.js";
import { parseNumber, parseTime } from "../schedule/statement-values.js";
import { areClients, LINKS, parseLinks } from "../schedule/target-fields.js";
import {
  CLIENTS,
  DISTRIBUTIONS,
  type InjectionResult,
  type LinkName,
  type Network,
} from "../system.js";

interface LinkFault<F extends z.ZodRawShape>
  extends Pick<
    FaultDefinition<F>,
    "fields" | "words" | "params" | "draw" | "findUnsupportedOption" | "limitParams" | "describe"
  > {
  /** The method of the network that `apply` calls. */
  readonly method: keyof Network;
  /** Puts the fault into effect on one link, or removes the effect if `fault` is null. */
  readonly apply: (
    network: Network,
    link: LinkName,
    fault: Values<F> | null,
  ) => Promise<void> | undefined;
  readonly counts: readonly Count[];
}

/** Completes the definition of a kind of fault with what all faults of links have in common. */
const defineLinkFault = <F extends z.ZodRawShape>({
  method,
  apply,
  counts,
  ...rest
}: LinkFault<F>): FaultDefinition<F> => ({
  ...rest,
  findMissingCapability: ({ network }) => {
    if (network === undefined) return "the system has no network to inject faults into";
    return network[method] === undefined ? "the network does not support this fault" : null;
  },
  parseSubject: parseLinks,
  // A fault affects what the client receives, and in half of the cases also what it sends.
  aimAtClient: (client, nodes, pick) => {
    const links = nodes.flatMap((node) => {
      const toClient = { from: node, to: client };
      return pick("client/direction") < 0.5 ? [toClient, { from: client, to: node }] : [toClient];
    });
    // The cast is safe, because every fault of links has the field `links`.
    return { links } as object;
  },
  inject: async (context, fault: Values<F> & { readonly links: readonly LinkName[] }) => {
    const { network } = context.system;
    if (network?.[method] === undefined) {
      return unsupported("the network does not support this fault");
    }
    return breakLinks(context, {
      name: method,
      network,
      links: fault.links,
      value: fault,
      apply: (link, value) => apply(network, link, value),
      counts,
      remark: method === "packet" ? undefined : network.unaffected,
      record: { ...fault },
    });
  },
});

const explainUnshapedClients = (
  { shapesClients }: FaultLimits,
  { links }: { readonly links: readonly LinkName[] },
): string | null =>
  shapesClients === false && links.some(({ from }) => from === CLIENTS)
    ? `what ${CLIENTS} send cannot be delayed or limited here, only what they receive`
    : null;

const LATENCY = numberParam("delay.latency", [5, 200], { unit: "ms" });
const DISTRIBUTION = wordParam("delay.distributions", DISTRIBUTIONS, ["uniform"]);

export const NO_CATCH_UPS =
  "no way to hold a catch-up: kvtest does not carry the bytes between these nodes";

function explainUnheldCatchUp(
  { holdsCatchUps }: FaultLimits,
  { links, catchUpBytes }: { readonly links: readonly LinkName[]; readonly catchUpBytes?: number },
): string | null {
  if (catchUpBytes === undefined) return null;
  if (holdsCatchUps !== true) return NO_CATCH_UPS;
  const hasClients = links.some(({ from, to }) => areClients(from) || areClients(to));
  return hasClients ? "a catch-up takes only links between nodes" : null;
}

const PLAIN_DELAY = defineLinkFault({
  fields: {
    links: LINKS,
    latencyMs: LATENCY.schema,
    jitterMs: MILLISECONDS.exactOptional(),
    distribution: DISTRIBUTION.schema.exactOptional(),
    catchUpBytes: z.int("a number of bytes").positive("a number of bytes").exactOptional(),
  },
  words: {
    latency: (text) => ({ latencyMs: parseTime(text) }),
    jitter: (text) => ({ jitterMs: parseTime(text) }),
    distribution: (distribution) => ({ distribution }),
    "catch-up": (text) => ({ catchUpBytes: parseNumber(text) }),
  },
  params: [LATENCY, DISTRIBUTION],
  draw: (draws) => {
    const latencyMs = LATENCY.draw(draws, "latency");
    const jitterMs = Math.floor(latencyMs * interpolate(0, 0.5, draws.pick("jitter")));
    const distribution = DISTRIBUTION.draw(draws, "distribution");
    return {
      links: drawLinks(draws),
      latencyMs,
      jitterMs,
      ...(distribution !== "uniform" && { distribution }),
    };
  },
  method: "delay",
  findUnsupportedOption: (limits, fault) =>
    explainUnshapedClients(limits, fault) ??
    explainUnheldCatchUp(limits, fault) ??
    explainUnsupportedValue(
      "delay distribution",
      fault.distribution ?? "uniform",
      limits.distributions,
    ),
  apply: (network, { from, to }, delay) =>
    network.delay?.(
      from,
      to,
      delay && {
        latencyMs: delay.latencyMs,
        jitterMs: delay.jitterMs ?? 0,
        distribution: delay.distribution,
      },
    ),
  counts: [["delayedBytes", "bytes delayed"]],
  describe: ({ latencyMs, jitterMs = 0, distribution = "uniform", catchUpBytes }, links) => {
    const jitter = jitterMs === 0 ? "" : ` ± ${jitterMs}`;
    const shape = distribution === "uniform" ? "" : ` (${distribution})`;
    const hold = catchUpBytes ? `, a catch-up held after ${formatNumber(catchUpBytes)} bytes` : "";
    return `${links} delayed by ${latencyMs}${jitter} ms${shape}${hold}`;
  },
});

/** With `catchUpBytes`, a link also stops in the middle of a catch-up, so that another fault can interrupt it. */
export const DELAY: typeof PLAIN_DELAY = {
  ...PLAIN_DELAY,
  inject: async (context, fault, begin) => {
    const { links, catchUpBytes: bytes } = fault;
    const inject = (): Promise<InjectionResult> => PLAIN_DELAY.inject(context, fault, begin);
    if (bytes === undefined) return inject();

    const why = explainUnheldCatchUp(describeLimits(context.system), fault);
    return why === null ? holdCatchUps(context, { links, bytes }, inject) : unsupported(why);
  },
};

const BYTES = numberParam("bandwidth.bytes", [1_000, 100_000], { min: 1, unit: "bytes a second" });

export const BANDWIDTH = defineLinkFault({
  fields: { links: LINKS, bytesPerSecond: BYTES.schema },
  words: { bytes: (text) => ({ bytesPerSecond: parseNumber(text) }) },
  params: [BYTES],
  draw: (draws) => ({ links: drawLinks(draws), bytesPerSecond: BYTES.draw(draws, "bytes") }),
  method: "bandwidth",
  findUnsupportedOption: explainUnshapedClients,
  apply: (network, { from, to }, limit) =>
    network.bandwidth?.(from, to, limit && limit.bytesPerSecond),
  counts: [["throttledBytes", "bytes throttled"]],
  describe: ({ bytesPerSecond }, links) =>
    `${links} limited to ${formatNumber(bytesPerSecond)} bytes per second`,
});

const LOSS = shareParam("packet.loss", [0.05, 0.4]);
const DUPLICATE = shareParam("packet.duplicate", [0.05, 0.4]);
const REORDER = shareParam("packet.reorder", [0.05, 0.4]);
const EFFECTS = { loss: "lost", duplicate: "duplicated", reorder: "reordered" } as const;
const EFFECT_NAMES = ["loss", "duplicate", "reorder"] as const;

/** Loses, duplicates or reorders messages. It needs links that know where a message ends. */
export const PACKET = defineLinkFault({
  fields: {
    links: LINKS,
    effects: z
      .strictObject(
        { loss: LOSS.schema, duplicate: DUPLICATE.schema, reorder: REORDER.schema },
        "{ loss, duplicate, reorder }",
      )
      .partial(),
  },
  words: Object.fromEntries(
    EFFECT_NAMES.map((name) => [name, (text) => ({ effects: { [name]: parseNumber(text) } })]),
  ),
  params: [LOSS, DUPLICATE, REORDER],
  draw: (draws) => ({
    links: drawLinks(draws),
    effects: {
      loss: LOSS.draw(draws, "loss"),
      duplicate: DUPLICATE.draw(draws, "duplicate"),
      reorder: REORDER.draw(draws, "reorder"),
    },
  }),
  method: "packet",
  findUnsupportedOption: ({ packetEffects }, { effects }) => {
    const wanted = EFFECT_NAMES.filter((effect) => (effects[effect] ?? 0) > 0);
    const problems = wanted.map((effect) =>
      explainUnsupportedValue("packet effect", effect, packetEffects),
    );
    return problems.find((problem) => problem !== null) ?? null;
  },
  limitParams: ({ packetEffects }) =>
    Object.fromEntries(
      EFFECT_NAMES.filter((effect) => packetEffects?.includes(effect) === false).map((effect) => [
        `packet.${effect}`,
        [0, 0],
      ]),
    ),
  apply: (network, { from, to }, packets) => network.packet?.(from, to, packets && packets.effects),
  counts: [
    ["lostMessages", "messages lost"],
    ["duplicatedMessages", "duplicated"],
    ["reorderedMessages", "reordered"],
  ],
  describe: ({ effects }, links) => {
    const active = EFFECT_NAMES.filter((effect) => (effects[effect] ?? 0) > 0);
    const parts = active.map((effect, i) => {
      const share = formatShare(effects[effect] ?? 0);
      return `${share}${i === 0 ? " of the messages" : ""} ${EFFECTS[effect]}`;
    });
    return `${links}: ${parts.join(", ")}`;
  },
});
