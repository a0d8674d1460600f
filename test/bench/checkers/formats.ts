/** Writes the events of a history in each format that kvtest reads. */

import { isArray } from "../../../checker/base/json.js";
import type { Json } from "../../../checker/history/event.js";

export interface Event {
  readonly index: number;
  readonly time: number;
  readonly process: number;
  readonly type: "invoke" | "ok" | "fail" | "info";
  readonly f: string;
  readonly key?: string;
  readonly value: Json;
  readonly error?: string;
}

export interface Format {
  readonly extension: string;
  readonly head?: string;
  readonly tail?: string;
  /** `invocation` is the event that began the operation, which may be `event` itself. */
  write(event: Event, invocation: Event): string;
  /** The source of the module for `--map`, if the format needs one. */
  readonly map?: string;
}

/** The names of the steps of transactions are keywords. */
const KEYWORD = /^(?:r|w|append|add|send|poll)$/;

function toEdn(value: Json): string {
  if (value === null) return "nil";
  if (typeof value === "string" && KEYWORD.test(value)) return `:${value}`;
  if (typeof value !== "object") return JSON.stringify(value);
  if (isArray(value)) return `[${value.map(toEdn).join(" ")}]`;
  const members = Object.entries(value).map(([name, member]) => `:${name} ${toEdn(member)}`);
  return `{${members.join(", ")}}`;
}

const quote = (value: Json): string => `"${JSON.stringify(value).replaceAll('"', '""')}"`;

/** The same text as that of `JSON.stringify`, but sooner. No name needs an escape. */
function toJsonLine({ index, time, process, type, f, key, value, error }: Event): string {
  const ofKey = key === undefined ? "" : `,"key":"${key}"`;
  const ofValue = value === null || typeof value === "number" ? value : JSON.stringify(value);
  const ofError = error === undefined ? "" : `,"error":"${error}"`;
  return `{"index":${index},"time":${time},"process":${process},"type":"${type}","f":"${f}"${ofKey},"value":${ofValue}${ofError}}\n`;
}

export const FORMATS = {
  jsonl: { extension: "jsonl", write: toJsonLine },
  json: {
    extension: "json",
    head: "[\n",
    tail: "]\n",
    write: (event) => `${event.index === 0 ? "" : ","}${toJsonLine(event)}`,
  },
  edn: {
    extension: "edn",
    write({ index, time, process, type, f, key, value, error }) {
      const ofKey = key === undefined ? "" : `, :key "${key}"`;
      const ofError = error === undefined ? "" : `, :error :${error}`;
      return `{:index ${index}, :time ${time}, :process ${process}, :type :${type}, :f :${f}${ofKey}, :value ${toEdn(value)}${ofError}}\n`;
    },
  },
  log: {
    extension: "log",
    write({ process, type, f, key, value }) {
      const shown = key === undefined ? value : [Number(key.slice(1)), value];
      return `INFO  jepsen.util - ${process}\t:${type}\t:${f}\t${toEdn(shown)}\n`;
    },
  },
  calls: {
    extension: "jsonl",
    write({ time: end, process, type, f, key, value: result, error }, { time: start, value }) {
      const call = { process, type, f, key, value, result, error, start, end };
      return type === "invoke" ? "" : `${JSON.stringify(call)}\n`;
    },
  },
  csv: {
    extension: "csv",
    head: "process,type,f,key,value,result,error,start,end\n",
    write: ({ time, process, type, f, key = "", value, error = "" }, invocation) =>
      type === "invoke"
        ? ""
        : `${process},${type},${f},${key},${quote(invocation.value)},${quote(value)},${error},${invocation.time},${time}\n`,
    map: `const parse = (cell) => (typeof cell === "string" ? JSON.parse(cell) : cell);
export default (row) => ({ ...row, key: row.key || undefined, error: row.error || undefined, value: parse(row.value), result: parse(row.result) });
`,
  },
} as const satisfies { readonly [name: string]: Format };
