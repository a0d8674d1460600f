/** Slows down links or changes what they carry. The evidence are the counters of the links. */

import { explainUnsupportedValue, type FaultDefinition, formatShare } from "../fault-definition.js";
import type { FaultLimits } from "../fault-support.js";
import { breakLinks, type Count } from "../inject/break-links.js";
import { unsupported } from "../inject/injection-context.js";
import { interpolate } from "../schedule/draw.js";
import { choice, type Field, type Fields, group, ms, number, optional, share, type Values } from "../schedule/field.js";
import { placeOnLinks } from "../schedule/placement.js";
import { LINKS, parseLinks } from "../schedule/target-fields.js";
import { CLIENTS, DISTRIBUTIONS, type LinkName, type Network, type PacketEffects } from "../system.js";
import { formatNumber } from "../../checker/base/text.js";

interface LinkFault<F extends Fields>
  extends Pick<FaultDefinition<F>, "fields" | "findUnsupportedOption" | "limitParams" | "describe"> {
  /** The method of the network that `apply` calls. */
  readonly method: keyof Network;
  /** Null removes the effect. */
  readonly apply: (network: Network, link: LinkName, fault: Values<F> | null) => Promise<void> | undefined;
  readonly counts: readonly Count[];
}

const defineLinkFault = <F extends Fields>({ method, apply, counts, ...rest }: LinkFault<F>): FaultDefinition<F> => ({
  ...rest,
  findMissingCapability: ({ network }) => {
    if (network === undefined) return "the system has no network to inject faults into";
    return network[method] === undefined ? "the network does not support this fault" : null;
  },
  parseSubject: parseLinks,
  findPlacementProblems: ({ nodes }) => (nodes.length < 2 ? ["nodes: faults on links need at least 2"] : []),
  place: placeOnLinks,
  // What it receives, and in half of the faults also what it sends.
  aimAtClient: (client, nodes, pick) => ({
    links: nodes.flatMap((node) => [
      { from: node, to: client },
      ...(pick("client/direction") < 0.5 ? [{ from: client, to: node }] : []),
    ]),
  }),
  inject: async (context, fault: Values<F> & { readonly links: readonly LinkName[] }) => {
    const { network } = context.system;
    if (network?.[method] === undefined) return unsupported("the network does not support this fault");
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

const latencyMs = ms("latency", { param: "delay.latency", from: [5, 200] });

export const DELAY = defineLinkFault({
  fields: {
    links: LINKS,
    latencyMs,
    /** Drawn: at most half of the latency. */
    jitterMs: optional({
      ...ms("jitter"),
      draw: (draws) => Math.floor((latencyMs.draw?.(draws) ?? 0) * interpolate(0, 0.5, draws.pick("jitter"))),
    }),
    distribution: optional(
      choice("distribution", DISTRIBUTIONS, { param: "delay.distributions", from: ["uniform"] }),
      "uniform",
    ),
  },
  method: "delay",
  findUnsupportedOption: (limits, fault) =>
    explainUnshapedClients(limits, fault) ??
    explainUnsupportedValue("delay distribution", fault.distribution ?? "uniform", limits.distributions),
  apply: (network, { from, to }, delay) =>
    network.delay?.(
      from,
      to,
      delay && { latencyMs: delay.latencyMs, jitterMs: delay.jitterMs ?? 0, distribution: delay.distribution },
    ),
  counts: [["delayedBytes", "bytes delayed"]],
  describe: ({ latencyMs, jitterMs = 0, distribution = "uniform" }, links) =>
    `${links} delayed by ${latencyMs}${jitterMs === 0 ? "" : ` ± ${jitterMs}`} ms${distribution === "uniform" ? "" : ` (${distribution})`}`,
});

export const BANDWIDTH = defineLinkFault({
  fields: {
    links: LINKS,
    bytesPerSecond: number("bytes", {
      min: 1,
      unit: "bytes a second",
      drawn: { param: "bandwidth.bytes", from: [1_000, 100_000] },
    }),
  },
  method: "bandwidth",
  findUnsupportedOption: explainUnshapedClients,
  apply: (network, { from, to }, limit) => network.bandwidth?.(from, to, limit && limit.bytesPerSecond),
  counts: [["throttledBytes", "bytes throttled"]],
  describe: ({ bytesPerSecond }, links) => `${links} limited to ${formatNumber(bytesPerSecond)} bytes per second`,
});

const effects = {
  loss: optional(share("loss", { param: "packet.loss", from: [0.05, 0.4] })),
  duplicate: optional(share("duplicate", { param: "packet.duplicate", from: [0.05, 0.4] })),
  reorder: optional(share("reorder", { param: "packet.reorder", from: [0.05, 0.4] })),
};
const EFFECTS = { loss: "lost", duplicate: "duplicated", reorder: "reordered" } as const;
const EFFECT_NAMES = ["loss", "duplicate", "reorder"] as const;

/** Each effect is a parameter of its own in scripts. */
const effectsField: Field<PacketEffects> = {
  ...group("effects", effects),
  words: Object.assign({}, ...Object.values(effects).map(({ words }) => words)),
  isCombined: true,
};

/** Needs links with message framing. */
export const PACKET = defineLinkFault({
  fields: { links: LINKS, effects: effectsField },
  method: "packet",
  findUnsupportedOption: ({ packetEffects }, { effects }) => {
    const wanted = EFFECT_NAMES.filter((effect) => (effects[effect] ?? 0) > 0);
    const problems = wanted.map((effect) => explainUnsupportedValue("packet effect", effect, packetEffects));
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
    const parts = EFFECT_NAMES.flatMap((effect) => {
      const share = effects[effect] ?? 0;
      return share > 0 ? [[formatShare(share), EFFECTS[effect]]] : [];
    });
    return `${links}: ${parts.map(([share, done], i) => `${share}${i === 0 ? " of the messages" : ""} ${done}`).join(", ")}`;
  },
});
