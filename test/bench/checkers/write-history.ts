/** Simulates clients of a store, and writes their history to a file. */

import { closeSync, openSync, writeSync } from "node:fs";
import { draw, uniformIndex } from "../../../checker/base/random.js";
import type { Event, Format } from "./formats.js";
import { type Choices, type CreateStore, REFUSED, type Request } from "./store.js";

export interface Shape {
  readonly seed: number;
  readonly operations: number;
  readonly keys: number;
  /** The share of the operations that time out. Half of those take effect. */
  readonly timeouts: number;
  /** Whether a few answers in the last third, and the final ones, are wrong. */
  readonly isWrong: boolean;
}

const CLIENTS = 10;
const WRONG_ANSWERS = 5;
/** The file is written in pieces of this many characters. Longer ones burden the garbage collector. */
const PIECE_LENGTH = 1 << 15;

type Completion = Pick<Event, "type" | "value" | "error">;

interface Client {
  process: number;
  /** The operation in progress. It has a completion once the store has answered. */
  open: { readonly request: Request; readonly invocation: Event; completion?: Completion } | null;
}

/** Returns the events of a history, each with the invocation of its operation. */
function* simulate(createStore: CreateStore, shape: Shape): Generator<[Event, Event]> {
  const { seed, operations, keys, timeouts } = shape;
  let draws = 0;
  let values = 0;
  const next = (): number => draw(seed, draws++, "");
  const below = (count: number): number => uniformIndex(next(), Math.ceil(count));
  const choices: Choices = {
    below,
    fresh: () => ++values,
    key: () => `k${below(keys)}`,
    keys,
    operations,
  };
  const store = createStore(choices);

  let begun = 0;
  let wrongLeft = shape.isWrong ? WRONG_ANSWERS : 0;
  const answer = (request: Request, process: number, isFinal: boolean): Completion => {
    if (!isFinal && next() < timeouts && store.mayTimeOut?.(request) !== false) {
      if (below(2) === 0) store.apply(request, process);
      return { type: "info", value: request.value, error: "timeout" };
    }
    const value = store.apply(request, process);
    if (value === REFUSED) return { type: "fail", value: request.value, error: "mismatch" };

    const isDue = isFinal ? shape.isWrong : wrongLeft > 0 && begun > (2 / 3) * operations;
    const wrong = isDue ? store.falsify(request, value) : undefined;
    if (wrong !== undefined) wrongLeft--;
    return { type: "ok", value: wrong === undefined ? value : wrong };
  };

  let events = 0;
  const createEvent = (process: number, { f, key }: Request, part: Completion): Event => {
    const index = events++;
    return {
      index,
      time: 1e6 * index,
      process,
      type: part.type,
      f,
      key,
      value: part.value,
      error: part.error,
    };
  };
  const invoke = (process: number, request: Request): Event =>
    createEvent(process, request, { type: "invoke", value: request.value });

  // In each step, one client invokes a request, or has it carried out, or gets its answer.
  const clients = Array.from(
    { length: CLIENTS },
    (_, process): Client => ({ process, open: null }),
  );
  while (begun < operations || clients.some(({ open }) => open !== null)) {
    const client = clients[below(CLIENTS)]!;
    const { process, open } = client;
    if (open === null) {
      if (begun === operations) continue;
      begun++;
      const request = store.request(process);
      client.open = { request, invocation: invoke(process, request) };
      yield [client.open.invocation, client.open.invocation];
    } else if (open.completion === undefined) {
      open.completion = answer(open.request, process, false);
    } else {
      yield [createEvent(process, open.request, open.completion), open.invocation];
      if (open.completion.type === "info") client.process += CLIENTS;
      client.open = null;
    }
  }

  for (const request of store.listFinalRequests?.() ?? []) {
    const { process } = clients.at(request.client ?? -1)!;
    const invocation = invoke(process, request);
    yield [invocation, invocation];
    yield [createEvent(process, request, answer(request, process, true)), invocation];
  }
}

export function writeHistory(
  path: string,
  { store, format }: { readonly store: CreateStore; readonly format: Format },
  shape: Shape,
): void {
  const file = openSync(path, "w");
  let piece = format.head ?? "";
  for (const [event, invocation] of simulate(store, shape)) {
    piece += format.write(event, invocation);
    if (piece.length < PIECE_LENGTH) continue;
    writeSync(file, piece);
    piece = "";
  }
  writeSync(file, piece + (format.tail ?? ""));
  closeSync(file);
}
