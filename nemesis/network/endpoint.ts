/**
 * One end of a relayed connection: bytes are received from it and written to it.
 *
 * The cost of a link is mostly the cost of reading. Node streams allocate and queue a new buffer
 * for every chunk; here a dialled socket reads into the same buffer again and replaces it only if
 * the receiver keeps its bytes. Servers do not offer that for accepted sockets.
 */

import { connect, type Socket } from "node:net";

/** Where a TCP server listens. */
export interface Address {
  readonly host: string;
  readonly port: number;
  /**
   * A Unix socket to the same listener, if there is one. `connect` of node:net prefers it over the
   * port.
   */
  readonly path?: string;
  /** The address to dial from. Default: the operating system chooses. */
  readonly localAddress?: string;
}

/** Size of the read buffer. It is small, because every endpoint has a buffer of its own. */
const BUFFER_BYTES = 16 * 1024;

/**
 * Receives a chunk. Returns whether the receiver keeps the buffer, which then must not be reused
 */
export type ReceiveBytes = (bytes: Buffer) => boolean;

export type EndpointEvent = "connect" | "drain" | "end" | "error" | "close";

interface ReadBuffer {
  readonly buffer: () => Buffer;
  readonly callback: (length: number, buffer: Uint8Array) => boolean;
}

export class LinkEndpoint {
  readonly #socket: Socket;
  #onBytes: ReceiveBytes = () => false;
  #buffer: Buffer | null = null;

  private constructor(open: (end: ReadBuffer, onData: (bytes: Buffer) => void) => Socket) {
    const readBuffer = {
      // Undefined means: keep the same buffer. Node accepts that, but its types do not allow it.
      buffer: () => this.#next() as Buffer,
      callback: (length: number) => {
        this.#receive(length);
        return true;
      },
    };
    this.#socket = open(readBuffer, (bytes) => void this.#onBytes(bytes));
  }

  /**
   * Wraps a connection accepted by a server with `pauseOnConnect`. `accepted` must not be used
   * afterwards.
   */
  static fromAccepted(accepted: Socket): LinkEndpoint {
    return new LinkEndpoint((_, onData) => accepted.on("data", onData).resume());
  }

  static dial(address: Address): LinkEndpoint {
    return new LinkEndpoint((onread) =>
      connect({ ...address, noDelay: true, allowHalfOpen: true, onread }),
    );
  }

  /** Nothing can be written and nothing will arrive any more. */
  get destroyed(): boolean {
    return this.#socket.destroyed;
  }

  /** Bytes written but not yet sent. They are still in the writer's buffer. */
  get writableLength(): number {
    return this.#socket.writableLength;
  }

  setReceiver(onBytes: ReceiveBytes): void {
    this.#onBytes = onBytes;
  }

  /** Returns false if the endpoint is full; "drain" follows when it is not. */
  write(bytes: Buffer): boolean {
    return this.#socket.write(bytes);
  }

  end(): void {
    this.#socket.end();
  }

  /**
   * Resets the connection. The socket is destroyed without a reset in three cases: for Unix sockets
   * and unconnected sockets, which cannot be reset, and while the end of the stream is still being
   * sent, because Node would then leak the descriptor.
   */
  reset(): void {
    const socket = this.#socket;
    const isTcp = socket.remoteFamily !== undefined;
    if (!isTcp || (socket.writableEnded && !socket.writableFinished)) socket.destroy();
    else socket.resetAndDestroy();
  }

  destroy(): void {
    this.#socket.destroy();
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  on(event: EndpointEvent, listener: () => void): void {
    this.#socket.on(event, listener);
  }

  off(event: EndpointEvent, listener: () => void): void {
    this.#socket.off(event, listener);
  }

  #receive(length: number): void {
    const buffer = this.#buffer;
    if (buffer !== null && this.#onBytes(buffer.subarray(0, length))) this.#buffer = null;
  }

  #next(): Buffer | undefined {
    if (this.#buffer !== null) return undefined;
    this.#buffer = Buffer.allocUnsafeSlow(BUFFER_BYTES);
    return this.#buffer;
  }
}
