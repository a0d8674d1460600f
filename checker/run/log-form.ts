/** Tells whether two lines of a log come from the same statement of a program. Pure. */

/** What a quotation follows if it is code or a message, and not data. */
const BEFORE_CODE =
  /(?:reading|setting|attribute|named?|instance of|invoke|assertion|\b(?:msg|message|err|error)"?[=:]) ?$/i;
/** What a quotation follows if it is data, even though it has several words. */
const BEFORE_DATA = /(?:key|value|thread|KeyError:|got|expected|for) ?=?b?$/i;

const QUOTATION = /(?<![\p{L}\d]{2}|\\)(?:"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*')/gu;

/** These parts of a line differ between nodes, runs and builds. */
const VARYING = [
  // The names in a date.
  /\b(?:(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun),? )?(?:\d+ )?(?:Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec) +\d+|\b[AP]M\b/g,
  // The process and the role with which Redis begins a line.
  /^\d+:[A-Z] /g,
  // The name of a thread, as loggers and Python print it.
  /\[[a-z][\w .-]*\]|(?<=in thread )[\w-]+(?=:| \()/g,
  // The value of a field, unless it is the message.
  /(?<!\b(?:msg|message|err|error))(?<=\w)=[^\s="']+/g,
  // A path or an address.
  /(?<![^\s"'(=])[^\s"'(=]*\/[^\s"')]*/g,
  // The unit of a duration or a size.
  /(?<=\d) (?:[nµum]?s|[kKMG]i?B|bytes?)\b/g,
];

const WORD = /[\p{L}\d_]+(?:[-.][\p{L}\d_]+)*|(?<= )[<>=!]=?(?= )/gu;

/** A word with a digit is a number, a name or an address, unless it is a class such as `Utf8Error`. */
const isConstant = (word: string): boolean =>
  /(?:Error|Exception)$/.test(word) || !/\d|^[a-f]{8,}$/.test(word);

/**
 * The form of a line: its words, without numbers, times, addresses, paths, names of threads and quoted
 * data. A key that has no digit and no quotes looks like a word, and stays.
 *
 * @example
 * findForm('12:01:07 n2: no entry 17 for key "a" in /data/n2/log'); // "no entry for key in"
 */
export function findForm(line: string): string {
  const unquoted = line.replaceAll(QUOTATION, (quotation, at: number) => {
    const before = line.slice(Math.max(0, at - 20), at);
    const isProse = quotation.includes(" ") && !BEFORE_DATA.test(before);
    const isKept = isProse || (BEFORE_CODE.test(before) && !before.includes("KeyError"));
    return isKept ? quotation : " ";
  });
  // Python marks a quotation of bytes with a letter.
  const rest = VARYING.reduce(
    (text, part) => text.replaceAll(part, " "),
    unquoted.replaceAll(/\bb /g, " "),
  );
  return (rest.match(WORD) ?? []).filter(isConstant).join(" ");
}
