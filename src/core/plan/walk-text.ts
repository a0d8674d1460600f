/**
 * A walk as the lines that `--faults` accepts. Pure.
 *
 *     walk with waits of 1500ms
 *     n1 cut off, 3 writes to it, until write at n2 n3
 *     n2 cut off, restart n3, until 2 messages after a silence at n1 n3
 */

import { formatCount } from "../../../checker/base/text.js";
import type { ParseResult } from "../test-spec.js";
import {
  COUNTED_ENDS,
  dividesNodes,
  END_NAMES,
  endsByCounting,
  LATENCIES,
  MOMENTS,
  normalizeWalk,
  RESTART_NAMES,
  SERVED_ENDS,
  type StepAction,
  TIMED_END,
  TWO_WAY_CUTS,
  WAY_NAMES,
  type Walk,
  type WalkStep,
} from "../walk.js";

export const formatWalk = ({ holdMs, steps, isSlow }: Walk): readonly string[] => [
  `${isSlow ? "slow " : ""}walk with waits of ${holdMs}ms`,
  ...steps.map(formatStep),
];

/** A step as its line, such as "n1 cut off, until write at n2 n3". */
export function formatStep(step: WalkStep): string {
  const { away, present, way, restarts, latency, absentWrites, until, messages, reads } = step;
  const count = endsByCounting(step) ? messages : step.seconds;
  const end = endsByCounting(step) || until === TIMED_END ? `${count} ${until}` : until;
  const clauses = [
    `${away.join(" ")} ${way}${step.lagMs ? ` by ${step.lagMs}ms` : ""}`,
    step.dropsPackets && TWO_WAY_CUTS.includes(way) && "packets dropped",
    step.isBusy
      ? "under load"
      : step.hasSlowSyncs && `${way === "up" ? "" : "as leader "}after slow syncs`,
    step.catchUp &&
      `after ${step.catchUp.bytes} bytes of a catch-up of ${step.catchUp.nodes.join(" ")}`,
    restarts.length > 0 && `${step.restartAs ?? "restart"} ${restarts.join(" ")}`,
    step.action && formatAction(step.action),
    Object.entries(LATENCIES).find(([, share]) => share === latency)?.[0],
    absentWrites > 0 &&
      `${formatCount(absentWrites, "write")} to ${away.length > 1 ? "them" : "it"}`,
    `until ${end} at ${present.join(" ")}`,
    reads > 0 && formatCount(reads, "read"),
  ];
  return clauses.filter(Boolean).join(", ");
}

/** Such as "remove on n2 n3 at n1 during that". */
function formatAction({ name, nodes, at, when, staysOpen }: StepAction): string {
  const asked = at === undefined ? "" : ` at ${at}`;
  return `${name} on ${nodes.join(" ")}${asked} ${when} that${staysOpen ? " and left open" : ""}`;
}

const HEADING = /^(?:slow )?walk with waits of ([1-9]\d{0,6})ms$/;

const COUNT = "[1-9]\\d{0,2}";
const STEP = new RegExp(
  [
    `^(?<away>[^,]+?) (?<way>${WAY_NAMES.join("|")})`,
    "((?<=lagging) by (?<lag>[1-9]\\d{0,4})ms|(?<!lagging))",
    `(?<drops>(?<=${TWO_WAY_CUTS.join("|")}), packets dropped)?`,
    "((?<busy>, under load)|(?<syncs>, ((?<= up, )|(?<! up, )as leader )after slow syncs)",
    "|, after (?<bytes>[1-9]\\d{0,7}) bytes of a catch-up of (?<behind>[^,]+))?",
    `(, (?<restartAs>${RESTART_NAMES.join("|")}) (?<restarts>[^,]+))?`,
    `(, (?<action>[\\w-]+) on (?<targets>[^,]+?)( at (?<asked>[^, ]+))? (?<when>${MOMENTS.join("|")}) that(?<open> and left open)?)?`,
    `(, (?<latency>${Object.keys(LATENCIES).join("|")}))?`,
    `(, (?<writes>${COUNT}) writes? to (it|them))?`,
    `, until ((?<served>${SERVED_ENDS.join("|")})|(?<messages>${COUNT}) (?<counted>${COUNTED_ENDS.join("|")})|(?<seconds>${COUNT}) (?<timed>${TIMED_END}))`,
    " at (?<present>[^,]+)",
    `(, (?<reads>${COUNT}) reads?)?$`,
  ].join(""),
);

const STEP_FORM = [
  '"NODES WAY[, packets dropped][, under load|[as leader] after slow syncs|after N bytes of a catch-up of NODES][, RESTART NODES][, ACTION on NODES[ at NODE] before|during|after that[ and left open]][, [very] slow links][, N writes to it], until END at NODES[, N reads]"',
  `WAY is one of: ${WAY_NAMES.join(", ").replace("lagging", "lagging by Nms")}`,
  `RESTART is one of: ${RESTART_NAMES.join(", ")}`,
  `END is one of: ${[...SERVED_ENDS, ...[...COUNTED_ENDS, TIMED_END].map((end) => `N ${end}`)].join(", ")}`,
].join("; ");

/** Reads what `formatWalk` writes, for a cluster of these nodes. Each problem quotes its line. */
export function parseWalk(lines: readonly string[], nodes: readonly string[]): ParseResult<Walk> {
  const [heading = "", ...rest] = lines.map((line) => line.trim()).filter((line) => line !== "");
  const parsed = rest.map((line) => parseStep(line, nodes));
  const problems = parsed.filter((one) => typeof one === "string");

  const holdMs = Number(HEADING.exec(heading)?.[1]);
  if (Number.isNaN(holdMs) || parsed.length === 0) {
    problems.unshift(
      `"${heading}": expected a line such as "walk with waits of 1500ms", and then steps`,
    );
  }
  if (problems.length > 0) return { ok: false, problems };

  const steps = parsed.filter((one) => typeof one !== "string");
  const isSlow = heading.startsWith("slow");
  return { ok: true, value: normalizeWalk({ holdMs, steps, isSlow }) };
}

/** Returns the step, or what is wrong with its line. */
function parseStep(line: string, nodes: readonly string[]): WalkStep | string {
  const words = STEP.exec(line)?.groups;
  if (words === undefined) return `"${line}": expected ${STEP_FORM}`;

  const away = words["away"]!.split(" ");
  const present = words["present"]!.split(" ");
  const restarts = words["restarts"]?.split(" ") ?? [];
  const when = MOMENTS.find((name) => name === words["when"]);
  const action = when && {
    name: words["action"]!,
    nodes: words["targets"]!.split(" "),
    at: words["asked"],
    when,
    staysOpen: words["open"] !== undefined,
  };
  const behind = words["behind"]?.split(" ");
  const named = [restarts, behind ?? [], action?.nodes ?? [], action?.at ?? []].flat();
  if (!dividesNodes({ away, present }, nodes) || named.some((node) => !nodes.includes(node))) {
    return `"${line}": expected only the nodes ${nodes.join(" ")}, each either at the beginning or after "at"`;
  }

  return {
    away,
    present,
    restarts,
    restartAs: RESTART_NAMES.find((name) => name === words["restartAs"]),
    action,
    way: WAY_NAMES.find((name) => name === words["way"])!,
    lagMs: words["lag"] === undefined ? undefined : Number(words["lag"]),
    dropsPackets: words["drops"] !== undefined,
    isBusy: words["busy"] !== undefined,
    hasSlowSyncs: words["syncs"] !== undefined,
    catchUp: behind && { nodes: behind, bytes: Number(words["bytes"]) },
    latency: Object.entries(LATENCIES).find(([name]) => name === words["latency"])?.[1] ?? 0,
    absentWrites: Number(words["writes"] ?? 0),
    until: END_NAMES.find(
      (name) => name === (words["served"] ?? words["counted"] ?? words["timed"]),
    )!,
    messages: Number(words["messages"] ?? 0),
    seconds: Number(words["seconds"] ?? 0),
    reads: Number(words["reads"] ?? 0),
  };
}
