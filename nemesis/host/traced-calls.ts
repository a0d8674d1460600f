/**
 * Reads what strace prints with `TRACE_FORMAT`. All data and paths are then in hexadecimal, so no
 * text of the program can be mistaken for a comma, a quote or a bracket.
 */

/** The longest write that strace prints in full. It reserves five times as much memory. */
const WRITE_BYTES_MAX = 2 ** 26;

export const TRACE_FORMAT = ["-f", "-qq", "-y", "-ttt", "-xx", "-s", String(WRITE_BYTES_MAX)];

export interface TracedCall {
  /** The number of the thread. It is empty while strace follows only one. */
  readonly thread: string;
  readonly name: string;
  /** Such as `3<\x2f\x61>` for a descriptor with its path, `"\x61"` for data, or `O_RDWR|O_CREAT`. */
  readonly args: readonly string[];
  /** What the call has returned, or null if it has not returned. */
  readonly result: string | null;
  /** Whether strace has made it fail. */
  readonly hasFailed?: boolean;
  /** The numbers of the lines on which the call began and ended. */
  readonly beganAt: number;
  readonly endedAt: number;
  /** When it began, in ms since 1970. */
  readonly timeMs: number;
}

/** The first half of a call. */
type BegunCall = Pick<TracedCall, "beganAt" | "timeMs"> & { readonly text: string };

/** Joins the two halves in which strace prints a call if another thread comes between. */
export class CallReader {
  /** The last message that strace has printed of its own. It may have displaced a call. */
  complaint: string | null = null;
  readonly #unfinished = new Map<string, BegunCall>();
  #partialLine = "";
  #lines = 0;

  /** Prepares for another run of strace. The numbers of the lines go on. */
  beginAgain(): void {
    this.complaint = null;
    this.#unfinished.clear();
    this.#partialLine = "";
    this.#lines++;
  }

  /** Returns the calls that have ended, without those that have failed by themselves. */
  read(chunk: string): readonly TracedCall[] {
    const parts = chunk.split("\n");
    const rest = parts.pop()!;
    const calls = parts.flatMap((part) => {
      const line = this.#partialLine + part;
      const isInterrupted = line.endsWith(" has delayed wait data set already");
      this.#partialLine = isInterrupted ? line.replace(KILLED_WHILE_HELD, "") : "";
      return isInterrupted ? [] : this.#readLine(line);
    });
    this.#partialLine += rest;
    return calls;
  }

  /** The calls that have begun and not ended. strace prints a call before the kernel sees it. */
  listUnfinished(): readonly TracedCall[] {
    const last = { ...splitThread(this.#partialLine), beganAt: this.#lines };
    const earlier = [...this.#unfinished].map(([thread, begun]) => ({ thread, ...begun }));
    return [...earlier, last].flatMap(({ text, ...begun }) =>
      parseCall(text, { ...begun, endedAt: Infinity }),
    );
  }

  #readLine(line: string): readonly TracedCall[] {
    const endedAt = ++this.#lines;
    const { thread, timeMs, text } = splitThread(line);
    if (text.includes("strace: ")) this.complaint = text.slice(text.indexOf("strace: "));

    if (text.endsWith(UNFINISHED)) {
      this.#unfinished.set(thread, {
        text: text.slice(0, -UNFINISHED.length),
        beganAt: endedAt,
        timeMs,
      });
      return [];
    }

    const resumed = /^<\.\.\. \w+ resumed>/.exec(text)?.[0];
    if (resumed === undefined) {
      return parseCall(text, { thread, beganAt: endedAt, endedAt, timeMs });
    }

    // The last thread that is left has no number any more.
    const owner = thread || ([...this.#unfinished.keys()].at(-1) ?? "");
    const begun = this.#unfinished.get(owner);
    this.#unfinished.delete(owner);
    if (begun === undefined) return [];

    const whole = begun.text + text.slice(resumed.length);
    return parseCall(whole, { thread, beganAt: begun.beganAt, endedAt, timeMs: begun.timeMs });
  }
}

const UNFINISHED = " <unfinished ...>";

/** strace says this, even in the middle of a line, if a thread is killed while its call is held. */
const KILLED_WHILE_HELD = /strace: \w+: pid \d+ has delayed wait data set already$/;

function splitThread(
  line: string,
): Pick<TracedCall, "thread" | "timeMs"> & { readonly text: string } {
  const [prefix = "", thread = "", seconds] = /^(?:\[pid +(\d+)\] )?(\d+\.\d+) /.exec(line) ?? [];
  return { thread, timeMs: 1000 * Number(seconds), text: line.slice(prefix.length) };
}

/** strace aligns the results of short calls with fewer blanks than this. */
const PADDING_MAX = 64;

function parseCall(
  text: string,
  place: Pick<TracedCall, "thread" | "beganAt" | "endedAt" | "timeMs">,
): readonly TracedCall[] {
  const name = /^(\w+)\(/.exec(text)?.[1];
  // The arguments may be megabytes, so the search for the result begins at the end.
  const end = text.lastIndexOf(" = ");
  const isEnded =
    end >= 0 &&
    text
      .slice(Math.max(0, end - PADDING_MAX), end)
      .trimEnd()
      .endsWith(")");
  const call = isEnded ? text.slice(0, text.lastIndexOf(")", end)) : text;
  const result = isEnded ? text.slice(end + " = ".length) : "?";
  // An error follows -1, or a question mark if the kernel will repeat the call.
  const hasFailed = result.endsWith("(INJECTED)");
  if (name === undefined || (/^(-1|\?) E/.test(result) && !hasFailed)) return [];

  const args = call.slice(name.length + 1).split(", ");
  return [
    {
      ...place,
      name,
      args,
      result: result.startsWith("?") ? null : result,
      ...(hasFailed && { hasFailed }),
    },
  ];
}

/** The node waits while this runs, and `replaceAll` would take ten times as long. */
function decode(escaped: string): Buffer {
  const bytes = Buffer.allocUnsafe(escaped.length >> 2);
  const readDigit = (at: number): number => {
    const code = escaped.charCodeAt(at);
    return code < 0x61 ? code - 0x30 : code - 0x61 + 10;
  };
  for (let i = 0; i < bytes.length; i++) {
    bytes[i] = 16 * readDigit(4 * i + 2) + readDigit(4 * i + 3);
  }
  return bytes;
}

/** All strings among the arguments, one after the other. */
export const readData = (args: readonly string[]): Buffer =>
  Buffer.concat(args.flatMap((arg) => arg.split('"').slice(1, 2).map(decode)));

/** The path of a descriptor. It is null for other arguments, and if the file has been deleted. */
export function readPath(arg = ""): string | null {
  const escaped = /<([\\x\da-f]+)>(?!\(deleted)/.exec(arg)?.[1];
  return escaped === undefined ? null : decode(escaped).toString();
}
