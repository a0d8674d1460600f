/**
 * Describes faults as text: as planned, as recorded, and with the evidence that they took effect.
 */

import { isObject, type Json, type JsonObject } from "../../../checker/base/json.js";
import { formatCount } from "../../../checker/base/text.js";
import { definitionOf, FAULT_KINDS, type Fault, listClients } from "../../../nemesis/fault.js";
import { FAULT } from "../../../nemesis/schedule/validate-schedule.js";
import { formatJson, formatList, formatNumber, truncate } from "./format.js";

// Records come from a file, so the length of what is shown of them is limited, in characters.
const RECORD_LENGTH_MAX = 600;
const TEXT_LENGTH_MAX = 400;
const FIELD_LENGTH_MAX = 200;

/**
 * Describes a planned fault, as in `majority: n4 and n5 cut off from n1, n2 and n3, both ways` or
 * `SIGSTOP the leader`.
 */
export function describeFault(fault: Fault): string {
  const flap = "flap" in fault ? fault.flap : undefined;
  const flapping =
    flap && `, flapping: ${formatNumber(flap.onMs)} ms on, ${formatNumber(flap.offMs)} ms off`;
  return definitionOf(fault.f).describe(fault, describeTargets(fault)) + (flapping ?? "");
}

function describeTargets(fault: Fault): string {
  if ("links" in fault) {
    const clients = listClients(fault);
    return (
      formatCount(fault.links.length, "link") +
      (clients.length === 0 ? "" : ` of ${formatList(clients)}`)
    );
  }

  if (!("who" in fault)) return "";
  return fault.who === "leader" ? "the leader" : formatList(fault.who);
}

/**
 * Describes what the nemesis recorded when a fault began. The text is that of `describeFault` if
 * the record has the fields of a planned fault.
 */
export function describeRecordedFault(kind: string, record: Json): string {
  if (!isObject(record)) return describeRecord(record);

  const { nothing, leader, skipped, after, ...rest } = record;
  const fault = readRecordedFault(kind, rest);
  let trigger: string[] = [];
  if (after === "write") trigger = ["right after an acknowledged write"];
  else if (after === "election") trigger = ["after an election"];

  const parts = [
    ...(typeof nothing === "string" ? [`not injected: ${nothing}`] : []),
    fault === null ? describeRecord(rest) : describeFault(fault),
    ...trigger,
    ...(typeof leader === "string" ? [`${leader} was the leader`] : []),
    ...(isNames(skipped) ? [`skipped: ${skipped.join("; ")}`] : []),
  ];
  return truncate(parts.filter((part) => part !== "").join("; "), RECORD_LENGTH_MAX);
}

/**
 * Reads a record as a planned fault. Returns null for unknown kinds or fields, which may come from
 * another version of kvtest or from another nemesis.
 */
function readRecordedFault(kind: string, record: JsonObject): Fault | null {
  if (record["action"] === kind) {
    const { nodes: who, at } = record;
    return FAULT.safeParse({ f: "action", name: kind, who, ...(at && { at }) }).data ?? null;
  }

  const f = FAULT_KINDS.find((one) => one === kind);
  if (f === undefined) return null;

  const fields = Object.keys(definitionOf(f).fields)
    .map((name) => [name, record[name === "who" ? "nodes" : name]])
    .filter(([, value]) => value !== undefined);
  return FAULT.safeParse({ f, ...Object.fromEntries(fields) }).data ?? null;
}

/**
 * Describes a record of any shape, as in `nodes: n1, n2; heldBytes: 4,120`, without `effective`.
 */
export const describeRecord = (record: Json): string => {
  if (record === null) return "";
  if (typeof record === "string") return truncate(record, TEXT_LENGTH_MAX);
  if (Array.isArray(record)) {
    return truncate(record.map((each) => describeRecord(each)).join(", "), TEXT_LENGTH_MAX);
  }
  if (!isObject(record)) return formatJson(record);

  const parts = Object.entries(record)
    .filter(([name]) => name !== "effective")
    .map(([name, each]) =>
      name === "evidence" && typeof each === "string"
        ? truncate(each, TEXT_LENGTH_MAX)
        : `${name}: ${formatField(each)}`,
    );
  return truncate(parts.join("; "), RECORD_LENGTH_MAX);
};

const formatField = (json: Json): string => {
  if (typeof json === "number") return formatNumber(json);
  if (typeof json === "string") return truncate(json, FIELD_LENGTH_MAX);
  return isNames(json) ? json.join(", ") : formatJson(json, FIELD_LENGTH_MAX);
};

const isNames = (json: Json | undefined): json is readonly string[] =>
  Array.isArray(json) && json.every((each) => typeof each === "string");
