import { expect, test } from "vitest";
import { type CheckOptions, checkHistory } from "../../../checker/check-history.js";
import { parseInitial } from "../../../checker/history/initial.js";
import { events, inTurn } from "../history/in-turn.js";

const read = (value: number | "nil"): string => inTurn(`txn [[:r :y ${value}]]`);
const write = (value: number, type = "ok"): string =>
  events(`1 invoke txn [[:w :y ${value}]]`, `1 ${type} txn [[:w :y ${value}]]`);

test.each([
  ["an empty register", "", "valid", [read("nil"), write(1)]],
  ["an empty register", "0", "invalid", [read("nil"), write(1)]],
  ["a failed write", "", "invalid", [write(2, "fail"), read(2), write(1)]],
  ["a write that came back", "", "invalid", [write(2, "info"), read(2), write(1), read(2)]],
  ["a write that came back", "2", "valid", [write(2, "info"), read(2), write(1), read(2)]],
  ["an unwritten value", "", "unknown", [read(99), write(1)]],
  ["an unwritten value", "null", "invalid", [read(99), write(1)]],
  ["an unwritten value", "99", "valid", [read(99), write(1)]],
  ["an unwritten value", "observed", "valid", [read(99), write(1)]],
  ["a zero that is written later", "", "unknown", [read(0), write(0)]],
  ["another value that is written later", "", "invalid", [read(7), write(7)]],
])(
  "a read of %s with the initial value '%s' is %s, however one asks",
  (_, given, status, lines) => {
    const initial = given === "" ? undefined : parseInitial(given);
    const judge = (text: string, options: CheckOptions): string =>
      checkHistory(text, { ...options, initial }).verdict.status;
    const text = lines.join("\n");
    const asInKnossos = text.replaceAll(":r ", ":read ").replaceAll(":w ", ":write ");

    expect(judge(text, { expect: "strict-serializable" })).toBe(status);
    expect(judge(text, { model: "multi-register" })).toBe(status);
    expect(judge(asInKnossos, {})).toBe(status);
  },
);
