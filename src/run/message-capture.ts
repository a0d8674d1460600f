/**
 * Collects the messages that the links recorded, with their times relative to the start of the
 * history and the operations to which they belong.
 *
 * The links keep only the latest messages, and could drop those around an early violation before
 * the run ends. So the messages are also fetched when the first violation is found. The final
 * counterexample may show another violation, but usually one that is close in time.
 */

import type { Links } from "../../nemesis/index.js";
import type { LinkMessage } from "../../nemesis/network/message-log.js";
import type { RecordedMessage } from "../core/message.js";

/** How often the clock of the links is compared with that of the history. */
const CLOCK_READS = 5;

export class MessageCapture {
  readonly #links: Pick<Links, "messages">;
  #kept: Promise<readonly LinkMessage[]> = Promise.resolve([]);

  constructor(links: Pick<Links, "messages">) {
    this.#links = links;
  }

  /** Keeps the messages that the links have now. */
  keepRecent(): void {
    this.#kept = this.#links.messages();
    // The error is handled in `all`.
    this.#kept.catch(() => undefined);
  }

  /**
   * Returns all collected messages in the order of sending, or none if the links are closed
   * already. `now` returns the time since the start of the history, in ns.
   */
  async all(now: () => number): Promise<readonly RecordedMessage[]> {
    const [early, late] = await Promise.all([this.#kept, this.#links.messages()]).catch(() => [
      [],
      [],
    ]);
    const firstMs = late[0]?.sentMs ?? Number.POSITIVE_INFINITY;
    const messages = [...early.filter(({ sentMs }) => sentMs < firstMs), ...late];

    // The start of the history on the clock of the links. An interruption between the two clock
    // reads makes the difference too small, so take the maximum.
    const startMs = Math.max(...Array.from({ length: CLOCK_READS }, () => clockMs() - now() / 1e6));
    const toHistoryTime = (ms: number): number => Math.round((ms - startMs) * 1e6);

    const operationOf = matchOperations();
    return messages.map((message) => {
      const { from, to, sentMs, arrivedMs, connection, bytes, text } = message;
      const arrived = arrivedMs === null ? null : toHistoryTime(arrivedMs);
      const operation = operationOf(message);
      return { sent: toHistoryTime(sentMs), arrived, from, to, connection, operation, bytes, text };
    });
  }
}

/**
 * Returns a function that finds the operation of each message, and must get the messages in the
 * order of sending. A request names its operation, and a reply has the same connection and id as
 * its request. The id and the operation come first in a message, so truncation does not lose them.
 */
const matchOperations = (): ((message: LinkMessage) => number | null) => {
  const requests = new Map<string, number>();
  return ({ connection, text }) => {
    const [, id, operation] = /^\{"id":(\d+)(?:,"operation":(\d+))?/.exec(text) ?? [];
    if (id === undefined) return null;
    const request = `${connection} ${id}`;
    if (operation !== undefined) requests.set(request, Number(operation));
    return requests.get(request) ?? null;
  };
};

const clockMs = (): number => Number(process.hrtime.bigint()) / 1e6;
