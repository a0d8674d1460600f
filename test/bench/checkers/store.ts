/** What a simulated store looks like to the clients of the benchmark. */

import type { Json } from "../../../checker/history/event.js";

export interface Request {
  readonly f: string;
  readonly value: Json;
  readonly key?: string;
}

/** The answer of a store that has refused a request, and has changed nothing. */
export const REFUSED = Symbol("refused");

interface Store {
  /** The next request of a client. After a timeout, a client gets a new process. */
  request(process: number): Request;
  /** Carries out a request at once, and correctly. */
  apply(request: Request, process: number): Json | typeof REFUSED;
  /** An answer that the store cannot have given instead of `answer`, or undefined if it knows none. */
  falsify(request: Request, answer: Json): Json | undefined;
  /** Whether a request may time out. Default: all may. */
  mayTimeOut?(request: Request): boolean;
  /** The requests that end the history, one after the other. By default, one client sends them all. */
  listFinalRequests?(): readonly (Request & { readonly client?: number })[];
}

/** The choices of one history. They follow from its seed. */
export interface Choices {
  /** An integer from 0 to `count` - 1. */
  readonly below: (count: number) => number;
  /** A number that no earlier call has returned. */
  readonly fresh: () => number;
  /** One of the keys. */
  readonly key: () => string;
  readonly keys: number;
  readonly operations: number;
}

export type CreateStore = (choices: Choices) => Store;

/** Returns a function that gives the entry of a key, and creates it when it is first asked for. */
export function createTable<Entry>(create: () => Entry): (key: unknown) => Entry {
  const entries = new Map<unknown, Entry>();
  return (key) => {
    if (!entries.has(key)) entries.set(key, create());
    return entries.get(key)!;
  };
}

/** No store of the benchmark ever writes this value. */
export const PHANTOM = 999_999_999;
