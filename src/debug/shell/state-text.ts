/** The lines in which a shell shows its cluster, its replies and its stops. Pure. */

import { isObject, type Json } from "../../../checker/base/json.js";
import { formatCount, formatTable } from "../../../checker/base/text.js";
import { isMismatchError } from "../../../checker/history/outcome.js";
import type { NodeStatus } from "../../../checker/run/run-record.js";
import type {
  HeldFault,
  HeldState,
  HoldAnswer,
  HoldReply,
  HoldRequest,
  HoldStop,
} from "../../core/hold.js";
import { quoteArgument } from "../../core/quote-argument.js";
import type { NodeDescription } from "../../core/test-cluster.js";
import { StatusChanges } from "../../result/diagnosis/story-statuses.js";

interface StoredValue {
  readonly value: Json;
  /** The version as text. Absent if the store does not report versions. */
  readonly version?: string;
}

/** The values of each key. A key has more than one if there are siblings. */
export type StoredValues = { readonly [key: string]: readonly StoredValue[] };

const STATES = { running: "up", stopped: "paused", gone: "down" } as const;

export const formatState = ({ nodes, faults, statuses }: HeldState): readonly string[] => [
  ...nodes.flatMap((node) =>
    formatNode(
      node,
      statuses?.find((one) => one.node === node.name),
    ),
  ),
  ...formatFaults(faults),
];

function formatNode(node: NodeDescription, status: NodeStatus | undefined): readonly string[] {
  const { name, address, state, processes = [], log, data, enter = [] } = node;
  const fields = {
    status: status && new StatusChanges().describe(status),
    process: processes.map((one) => `${one.pid} (${one.name})`).join(", "),
    log,
    data,
    network: enter.length === 0 ? "" : `${enter.map(quoteArgument).join(" ")} PROGRAM`,
  };
  const head = [name, state && STATES[state], address && `${address.host}:${address.port}`];
  return [
    head.filter(Boolean).join("  "),
    ...Object.entries(fields).flatMap(([field, text]) =>
      text ? `  ${field.padEnd(9)}${text}` : [],
    ),
  ];
}

export const formatFaults = (faults: readonly HeldFault[]): readonly string[] =>
  faults.length === 0
    ? ["no fault is in effect"]
    : faults.map(({ id, kind, description }) => `in effect: ${id}  ${kind}: ${description}`);

export function formatReply(f: HoldRequest["f"], reply: HoldReply): string {
  const { type, value, siblings, error = "", explanation, redirectedTo } = reply;
  if (explanation !== undefined) return explanation;

  const place = redirectedTo === undefined ? "" : ` (redirected to ${redirectedTo})`;
  if (type === "info") return `outcome unknown: ${error}${place}`;
  if (type === "fail") return `${isMismatchError(error) ? "no" : "failed"}: ${error}${place}`;
  if (f !== "read") return `ok${place}`;

  const values = siblings && `${siblings.map(formatShellValue).join(" and ")} (siblings)`;
  return (values ?? formatShellValue(value)) + place;
}

/** The state that a dump has returned, or null if it has failed. */
export function readDump(answer: HoldAnswer): StoredValues | null {
  if (answer.kind !== "reply") return null;
  const { type, value, versions } = answer.reply;
  if (type !== "ok" || !isObject(value)) return null;
  const toValues = (values: Json) => (Array.isArray(values) ? values : [values]);
  return Object.fromEntries(
    Object.entries(value).map(([key, values]) => [
      key,
      toValues(values).map((one: Json, i) => ({ value: one, version: versions?.[key]?.[i] })),
    ]),
  );
}

/** A value in the shell's input notation. */
const formatShellValue = (value: Json): string => {
  if (value === null) return "(nothing)";
  return typeof value === "string" ? value : JSON.stringify(value);
};

/** A table with a line per node and a column per key. */
export function formatStates(
  states: readonly (readonly [node: string, values: StoredValues | null])[],
): readonly string[] {
  const keys = [...new Set(states.flatMap(([, values]) => Object.keys(values ?? {})))].toSorted();
  const formatRow = (values: StoredValues): readonly string[] =>
    keys.length === 0 ? ["(empty)"] : keys.map((key) => formatStoredValues(values[key]));
  const rows = states.map(([node, values]) => [
    node,
    ...(values === null ? ["(no answer)"] : formatRow(values)),
  ]);
  return formatTable(keys.length === 0 ? rows : [["", ...keys], ...rows]);
}

/** The values of a key on a replica, with their versions: `apple [n1:1] & pear [n2:1]`. */
export function formatStoredValues(values: readonly StoredValue[] = []): string {
  const texts = values
    .filter(({ value }) => value !== null)
    .map(
      ({ value, version }) =>
        formatShellValue(value) + (version === undefined ? "" : ` [${version}]`),
    );
  return texts.length === 0 ? "-" : texts.toSorted().join(" & ");
}

/** The operations that have ended since the stop before. */
export const formatOperations = ({ operations, omitted }: HoldStop): readonly string[] =>
  [...(omitted > 0 ? [`… ${formatCount(omitted, "earlier operation")}`] : []), ...operations].map(
    (line) => `  ${line}`,
  );
