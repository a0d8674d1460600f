/**
 * Generates nft rules for the namespace or host of one node (which senders are cut off, what is
 * counted) and parses its counters. Pure.
 */

import type { CutMode } from "../system.js";

/** Filter for the packets of one directed link, where one end of it runs. */
export interface LinkFilter {
  /** A name that is unique where the filter runs. The names of its counters end with it. */
  readonly name: string;
  /** nft expression that selects the packets, such as `iifname "eth0"`. */
  readonly match: string;
  readonly way: "in" | "out";
  readonly cut: CutMode | null;
  /** Share of packets that are lost, 0 to 1. */
  readonly loss: number;
}

/** Packets that traffic control treats separately, such as `6b76:1`. */
export interface PacketClass {
  /** nft expression that selects the packets. */
  readonly match: string;
  readonly class: string;
}

const COUNTERS = ["passed", "held", "dials", "reset", "lost"] as const;
type FilterCounter = (typeof COUNTERS)[number];

export const TABLE = "kvtest";

/** Creates the table, its chains and counters. Needed once, before the rules. */
export const formatFilterTable = (filters: readonly LinkFilter[]): string =>
  [
    `add table inet ${TABLE}`,
    `add chain inet ${TABLE} in { type filter hook input priority 0; policy accept; }`,
    `add chain inet ${TABLE} out { type filter hook output priority 0; policy accept; }`,
    ...filters.flatMap(({ name }) =>
      COUNTERS.map((counter) => `add counter inet ${TABLE} ${counter}_${name}`),
    ),
  ].join("\n");

/**
 * Replaces all rules in one transaction. Counters keep their values. `controlPort` is a TCP port
 * that is never filtered.
 */
export function formatFilterRules(
  filters: readonly LinkFilter[],
  classes: readonly PacketClass[],
  controlPort: number | null,
): string {
  const rules = [`flush chain inet ${TABLE} in`, `flush chain inet ${TABLE} out`];
  if (controlPort !== null) {
    rules.push(
      `add rule inet ${TABLE} in tcp dport ${controlPort} accept`,
      `add rule inet ${TABLE} out tcp sport ${controlPort} accept`,
    );
  }
  for (const packets of classes) {
    rules.push(`add rule inet ${TABLE} out ${packets.match} meta priority set ${packets.class}`);
  }
  return [...rules, ...filters.flatMap(formatLinkRules)].join("\n");
}

function formatLinkRules(filter: LinkFilter): readonly string[] {
  const { name, match, way, cut, loss } = filter;
  const rule = `add rule inet ${TABLE} ${way} ${match}`;
  const count = (counter: FilterCounter): string => `counter name ${counter}_${name}`;
  const dial = "tcp flags & (syn | ack) == syn";
  const lossPerMille = Math.round(1000 * loss);

  const rules: string[] = [];
  if (cut === "reset") {
    // The resets that answer our own rejects must pass, because they close the local end.
    rules.push(`${rule} tcp flags rst accept`);
    rules.push(`${rule} meta l4proto tcp ${count("reset")} reject with tcp reset`);
  }
  if (cut !== null) {
    rules.push(`${rule} ${dial} ${count("dials")}`, `${rule} ${count("held")} drop`);
  }
  if (lossPerMille > 0) {
    rules.push(`${rule} numgen random mod 1000 < ${lossPerMille} ${count("lost")} drop`);
  }
  rules.push(`${rule} ${count("passed")}`);
  return rules;
}

export interface Admission {
  /** The ports that are protected, for TCP and UDP. */
  readonly ports: readonly number[];
  /** The machines that may connect, this one included. */
  readonly addresses: readonly string[];
  /** The numbers of the users of this machine who may connect. */
  readonly users: readonly number[];
}

/**
 * Rules that let only the admitted machines and users reach the ports. They are independent of the
 * rules for faults.
 */
export function formatAdmissionRules({ ports, addresses, users }: Admission): string {
  const set = (items: readonly (string | number)[]): string =>
    `{ ${[...new Set(items)].join(", ")} }`;
  const toPorts = `meta l4proto { tcp, udp } th dport ${set(ports)}`;
  const ofOthers = `${toPorts} meta skuid != ${set(users)} reject`;
  const families = ["ip", "ip6"].flatMap((family) => {
    const own = addresses.filter((address) => address.includes(":") === (family === "ip6"));
    return own.length === 0 ? [] : [{ family, members: set(own) }];
  });
  return [
    `add table inet ${TABLE}`,
    `add chain inet ${TABLE} admit_in { type filter hook input priority -1; policy accept; }`,
    `add chain inet ${TABLE} admit_out { type filter hook output priority -1; policy accept; }`,
    `add rule inet ${TABLE} admit_in iifname lo accept`,
    ...families.map(
      ({ family, members }) => `add rule inet ${TABLE} admit_in ${family} saddr ${members} accept`,
    ),
    `add rule inet ${TABLE} admit_in ${toPorts} reject`,
    `add rule inet ${TABLE} admit_out oifname lo ${ofOthers}`,
    ...families.map(
      ({ family, members }) =>
        `add rule inet ${TABLE} admit_out ${family} daddr ${members} ${ofOthers}`,
    ),
    "",
  ].join("\n");
}

interface UserRules {
  /** The name of the table. The names of the devices that lead to the nodes begin with it. */
  readonly name: string;
  readonly subnet: string;
  /** Ports on 127.0.0.1 that lead to the nodes. */
  readonly linkPorts: readonly number[];
  readonly user: number;
}

/**
 * A table that lets only the nodes and one user of this machine reach the nodes. The kernel removes
 * it with the process of nft that has added it.
 */
export function formatUserRules({ name, subnet, linkPorts, user }: UserRules): string {
  const targets = [
    `ip daddr ${subnet}`,
    ...linkPorts.map((port) => `ip daddr 127.0.0.1 tcp dport ${port}`),
  ];
  const rules = [
    `add table ip ${name} { flags owner; }`,
    `add chain ip ${name} out { type filter hook output priority -150; }`,
    `add chain ip ${name} in { type filter hook prerouting priority -150; }`,
    ...targets.map((target) => `add rule ip ${name} out ${target} meta skuid != ${user} reject`),
    `add rule ip ${name} in ip daddr ${subnet} iifname != lo iifname != "${name}*" drop`,
  ];
  return `${rules.join("; ")}\n`;
}

export type FilterCounts = {
  readonly [counter in FilterCounter]: { readonly packets: number; readonly bytes: number };
};

/** Parses `nft -j list counters` into counts per filter name. */
export function parseFilterCounts(json: string): ReadonlyMap<string, FilterCounts> {
  // The output of nft is trusted to have this form.
  const { nftables } = JSON.parse(json) as {
    readonly nftables: readonly { readonly counter?: NftCounter }[];
  };

  const counts = new Map<string, FilterCounts>();
  const none = { packets: 0, bytes: 0 };
  for (const { counter } of nftables) {
    if (counter === undefined) continue;
    const [, kind = "", name = ""] = /^([a-z]+)_(.*)$/.exec(counter.name) ?? [];
    const before = counts.get(name) ?? {
      passed: none,
      held: none,
      dials: none,
      reset: none,
      lost: none,
    };
    counts.set(name, { ...before, [kind]: { packets: counter.packets, bytes: counter.bytes } });
  }
  return counts;
}

interface NftCounter {
  readonly name: string;
  readonly packets: number;
  readonly bytes: number;
}
