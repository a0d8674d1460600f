/**
 * JSON lines over a socket. The length of a line that is read is bounded. All lines written in one
 * tick share one system call.
 */

import type { Socket } from "node:net";

export interface LineEvents {
  readonly onLine: (line: string) => void;
  /** Called once if a line exceeds `lineMax`. Later input is discarded. */
  readonly onTooLong: () => void;
  /** Returns the maximum number of characters in a line. It is asked again for every chunk. */
  readonly lineMax: () => number;
}

export function readLines(socket: Socket, { onLine, onTooLong, lineMax }: LineEvents): void {
  let partialLine = "";
  socket.setEncoding("utf8");
  const onData = (chunk: string): void => {
    let from = 0;
    for (let end = chunk.indexOf("\n"); end !== -1; end = chunk.indexOf("\n", from)) {
      const line = partialLine + chunk.slice(from, end);
      partialLine = "";
      from = end + 1;
      if (line.length > 0) onLine(line);
    }

    partialLine += chunk.slice(from);
    if (partialLine.length <= lineMax()) return;
    partialLine = "";
    socket.off("data", onData).resume();
    onTooLong();
  };
  socket.on("data", onData);
}

export class LineWriter {
  readonly #socket: Socket;
  #pending = "";
  #scheduled = false;
  #ending = false;

  constructor(socket: Socket) {
    this.#socket = socket;
    // `#flush` pauses the socket while the client does not read its replies, which bounds the
    // memory for pending replies. Reading resumes once the replies are sent.
    socket.on("drain", () => socket.resume());
  }

  write(line: string): void {
    this.#pending += line;
    this.#pending += "\n";
    this.#schedule();
  }

  /** Closes the connection after all pending output. */
  end(): void {
    this.#ending = true;
    this.#schedule();
  }

  #schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    setImmediate(() => this.#flush());
  }

  #flush(): void {
    this.#scheduled = false;
    const text = this.#pending;
    this.#pending = "";
    if (!this.#socket.writable) return;
    if (this.#ending) this.#socket.end(text);
    else if (!this.#socket.write(text)) this.#socket.pause();
  }
}
