/**
 * JSON lines over a socket. Reading is bounded; all lines written in one tick share one system
 * call.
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
  let rest = "";
  socket.setEncoding("utf8");
  const onData = (chunk: string): void => {
    let from = 0;
    for (let end = chunk.indexOf("\n"); end !== -1; end = chunk.indexOf("\n", from)) {
      const line = rest + chunk.slice(from, end);
      rest = "";
      from = end + 1;
      if (line.length > 0) onLine(line);
    }

    rest += chunk.slice(from);
    if (rest.length <= lineMax()) return;
    rest = "";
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
    // A client that does not read its replies is not read either. This bounds the memory for
    // pending replies.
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
