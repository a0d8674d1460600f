/**
 * Drafts the module for `--map` from what a file contains. The draft says what was seen, and leaves
 * every meaning to the user: it gives no verdict until it has been filled in.
 */

import { isArray, isObject, type Json } from "../../../checker/base/json.js";
import { formatNumber } from "../../../checker/base/text.js";
import { readHistoryFile } from "../directory/history-file.js";

/** A field with more values than this is data, and is shown by a few examples. */
const VALUES_SHOWN = 16;
const EXAMPLES_SHOWN = 3;
const FIELDS_SHOWN = 40;
const VALUE_WIDTH = 120;

/** How often each field has each value. A field is named as in code, such as `record.Input.Op`. */
type Survey = Map<string, Map<string, number>>;

/** The fields of a whole operation, and what they mean. */
const OPERATION = {
  client: "who sent it",
  op: '"read", "write", "cas", ...',
  key: "null if there is only one object",
  value: "its argument: null for a read, [from, to] for a cas",
  result: "what it returned: null for a write or a missing key, false for a refused cas",
  type: '"ok": it was answered, "fail": it did not happen, "info": unknown, as after a timeout',
  start: "nanoseconds or a date, all from one clock",
  end: "null if it never ended",
};

/**
 * The lines that present the draft. There are none if the records of the file cannot be parsed,
 * because no function helps then. `kept` is as for `readHistoryFile`.
 */
export async function draftMap(path: string, kept: Uint8Array[]): Promise<readonly string[]> {
  const survey: Survey = new Map();
  const map = (record: Json): null => {
    // Lines of text that differ only in their numbers are of one kind.
    if (typeof record === "string") countValue(survey, "record", record.replaceAll(/\d+/g, "0"));
    else if (isArray(record)) {
      for (const [column, cell] of record.entries()) countValue(survey, `record[${column}]`, cell);
    } else if (isObject(record) && !("process" in record && record["process"] === "nemesis")) {
      countValue(survey, "record", record);
    }
    return null;
  };
  const read = await readHistoryFile(path, { map, allowTruncatedTail: kept.length > 0 }, kept);
  if (!read.ok || survey.size === 0) return [];

  const hasEvents =
    ["process", "type", "f"].every((name) => survey.has(`record.${name}`)) &&
    !survey.has("record.start");
  return [
    "",
    "To say what the records mean, save this as map.mjs, complete it, and add --map map.mjs:",
    "",
    ...(read.format === "text" ? describeLines(survey) : Array.from(survey, describeField)),
    "export default (record) => {",
    "  // Return null to leave a record out, or a list if it holds several operations.",
    ...(hasEvents ? draftEvent(survey) : draftOperation(survey)),
    "};",
  ];
}

function countValue(survey: Survey, field: string, value: Json): void {
  // The members of a value are the data of the workload, such as its accounts.
  if (isObject(value) && field !== "record.value") {
    for (const [name, member] of Object.entries(value)) {
      const access = /^[A-Za-z_]\w*$/.test(name) ? `.${name}` : `[${quote(name)}]`;
      countValue(survey, field + access, member);
    }
    return;
  }

  if (!survey.has(field) && survey.size < FIELDS_SHOWN) survey.set(field, new Map());
  const counts = survey.get(field);
  if (counts === undefined || counts.size > VALUES_SHOWN) return;
  const text = quote(value);
  counts.set(text, (counts.get(text) ?? 0) + 1);
}

/** The user will run the draft, so nothing from the file may end a comment. */
const quote = (value: Json): string =>
  JSON.stringify(value).replaceAll("\u2028", "\\u2028").replaceAll("\u2029", "\\u2029");

const shorten = (text: string): string =>
  text.length <= VALUE_WIDTH ? text : `${text.slice(0, VALUE_WIDTH)}...`;

function describeField([field, counts]: readonly [string, ReadonlyMap<string, number>]): string {
  const values =
    counts.size > VALUES_SHOWN
      ? [...[...counts.keys()].slice(0, EXAMPLES_SHOWN).map(shorten), "..."]
      : Array.from(counts, ([text, count]) =>
          count === 1 ? shorten(text) : `${shorten(text)} (${formatNumber(count)} times)`,
        );
  return `// ${field}: ${values.join(", ")}`;
}

const describeLines = (survey: Survey): readonly string[] => [
  "// If an operation spans several lines, also export a function end() that returns the last one.",
  "// Each record is a line. The first kinds of lines, with 0 for any number:",
  ...Array.from(survey.get("record")!.keys(), (line) => `//   ${shorten(line)}`),
];

function draftEvent(survey: Survey): readonly string[] {
  const names = [...survey.get("record.f")!.keys()].map((name) => `    [${name}, ${name}],`);
  return [
    "  // Each name in the file, and the operation that it stands for.",
    "  const names = new Map([",
    ...names,
    "  ]);",
    "  return { ...record, f: names.get(record.f) ?? record.f };",
  ];
}

function draftOperation(survey: Survey): readonly string[] {
  const fields = Object.entries(OPERATION).map(([name, meaning]) => {
    // The cells of a table are all texts, so even a column called `value` needs a decision.
    const isThere = survey.has(`record.${name}`) && name !== "value";
    return `    ${name}: ${isThere ? `record.${name}` : "FILL_IN"}, // ${meaning}`;
  });
  return [
    '  // If requests and answers are separate records, leave out start and end, and give requests the type "invoke".',
    "  return {",
    ...fields,
    "  };",
  ];
}
