/** Makes all that a command prints inert, so that no single message has to remember it. */

import { makeInert } from "../result/diagnosis/inert-text.js";

/** What kvtest and its questions send to a terminal: colours, styles, and whether the cursor shows. */
// oxlint-disable-next-line no-control-regex
const OWN_SEQUENCE = /(\u001B\[(?:(?:[0-79]|2\d|[39][0-79])m|\?25[hl])|\r(?=\n))/;

/** Guards both outputs for the rest of the process. */
export function guardOutput(): void {
  for (const stream of [process.stdout, process.stderr]) {
    const write = stream.write.bind(stream);
    stream.write = (chunk: unknown, ...rest: unknown[]) => {
      const guarded = typeof chunk === "string" ? guard(chunk, stream.isTTY) : chunk;
      return Reflect.apply(write, stream, [guarded, ...rest]);
    };
  }
}

function guard(text: string, isTerminal: boolean): string {
  if (!isTerminal) return makeInert(text);
  // A question, or the editor of a line, moves the cursor while it has the keyboard.
  if (process.stdin.isRaw) return text;

  // `split` puts the sequences between the other parts.
  return text
    .split(OWN_SEQUENCE)
    .map((part, index) => (index % 2 === 0 ? makeInert(part) : part))
    .join("");
}

/** Prints a line that is meant as a command. It passes the guard because it is written as bytes. */
export const printCommand = (stream: NodeJS.WriteStream, line: string): void =>
  void stream.write(Buffer.from(`${line}\n`));
