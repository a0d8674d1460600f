/**
 * One connection through a link: the dialler's endpoint, the endpoint to the node, and a pipe per
 * direction.
 *
 * A handshake needs both directions. While either is cut, the dialler is accepted (the operating
 * system already did that), but the node is not dialled. If the dialler gives up meanwhile, the
 * node never sees the connection.
 */

import { type Address, LinkEndpoint } from "./endpoint.js";
import type { Link, LinkObserver } from "./link.js";
import { Pipe, type PipeOptions } from "./pipe.js";

export interface ConnectionOptions {
  /** Link for bytes from the dialler to the node. */
  readonly forward: Link;
  /** Link for bytes from the node to the dialler. */
  readonly backward: Link;
  /** Current address of the node; null while it has none. */
  readonly upstream: () => Address | null;
  readonly pipes: PipeOptions;
  readonly onClosed: (connection: Connection) => void;
}

export class Connection implements LinkObserver {
  readonly #options: ConnectionOptions;
  readonly #dialler: LinkEndpoint;
  readonly #forward: Pipe;
  #node: LinkEndpoint | null = null;
  #backward: Pipe | null = null;

  constructor(dialler: LinkEndpoint, options: ConnectionOptions) {
    const { forward, backward } = options;
    this.#options = options;
    this.#dialler = dialler;
    this.#forward = new Pipe(forward, dialler, options.pipes);
    dialler.on("end", () => this.#cancelDial());
    dialler.on("close", () => this.#handleClose());

    if (forward.isHolding) forward.count.heldConnections += 1;
    if (backward.isHolding) backward.count.heldConnections += 1;
    forward.addObserver(this);
    backward.addObserver(this);
    this.linkChanged();
  }

  /** Dials the node as soon as both directions are open. */
  linkChanged(): void {
    const { forward, backward, upstream, pipes } = this.#options;
    if (this.#node !== null || this.#dialler.destroyed) return;

    const resetting = [forward, backward].find((link) => link.state.cut === "reset");
    if (resetting !== undefined) {
      this.resetBoth(resetting);
      return;
    }
    if (forward.isHolding || backward.isHolding) return;

    this.#stopObserving();
    const address = upstream();
    if (address === null) {
      this.#dialler.reset();
      return;
    }

    const node = LinkEndpoint.dial(address);
    this.#node = node;
    // A refused connection is reported to the dialler immediately, as by the host of a node that is
    // down.
    const refused = (): void => this.#dialler.reset();
    node.on("error", refused);
    node.on("connect", () => node.off("error", refused));

    this.#backward = new Pipe(backward, node, pipes);
    node.on("close", () => this.#handleClose());
    this.#forward.connectTo(node);
    this.#backward.connectTo(this.#dialler);
  }

  uses(link: Link): boolean {
    return link === this.#options.forward || link === this.#options.backward;
  }

  /** Resets both endpoints because this link was cut. */
  resetBoth(link: Link): void {
    if (this.#dialler.destroyed) return;
    link.count.resetConnections += 1;
    this.reset();
  }

  /** Resets both endpoints. What is on its way between them is lost. */
  reset(): void {
    this.#forward.discard();
    this.#backward?.discard();
    if (!this.#dialler.destroyed) this.#dialler.reset();
    if (this.#node !== null && !this.#node.destroyed) this.#node.reset();
  }

  destroy(): void {
    this.#dialler.destroy();
    this.#node?.destroy();
    this.#stopObserving();
    this.#forward.discard();
    this.#backward?.discard();
  }

  #cancelDial(): void {
    if (this.#node === null) this.#dialler.destroy();
  }

  /** One endpoint has closed. Bytes from it may still be on the way to the other. */
  #handleClose(): void {
    const isNodeGone = this.#node?.destroyed ?? true;
    if (this.#dialler.destroyed) this.#backward?.discard();
    if (isNodeGone) this.#forward.discard();
    if (!this.#dialler.destroyed || !isNodeGone) return;
    this.#stopObserving();
    this.#options.onClosed(this);
  }

  #stopObserving(): void {
    this.#options.forward.removeObserver(this);
    this.#options.backward.removeObserver(this);
  }
}
