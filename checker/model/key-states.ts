/**
 * The states of an object with many keys. A state is a number, so that a step copies only a path
 * through a tree and not all keys, and two states are compared at once.
 */

import { Interner } from "../history/canonical.js";
import type { Json } from "../history/event.js";
import type { Model } from "./model.js";
import { Vectors } from "./vectors.js";

export interface KeyStates extends Required<Pick<Model<number>, "init" | "show" | "weigh">> {
  /** The value of a key, or null if it is missing. */
  read(this: void, state: number, key: string): Json;
  write(this: void, state: number, key: string, value: Json): number;
}

/** `initial` has every key that will be read or written, in the order in which they are shown. */
export function createKeyStates(initial: ReadonlyMap<string, Json>): KeyStates {
  const places = new Map(Array.from(initial.keys(), (key, place) => [key, place]));
  const vectors = new Vectors(places.size);

  // The entry of a key is the number of its value, and 0 stands for null.
  const values = new Interner();
  values.intern(null);
  const read = (state: number, key: string): Json =>
    values.values[vectors.get(state, places.get(key)!)]!;
  const write = (state: number, key: string, value: Json): number =>
    vectors.with(state, places.get(key)!, values.intern(value));

  let init = 0;
  for (const [key, value] of initial) if (value !== null) init = write(init, key, value);

  return {
    init,
    read,
    write,
    weigh: () => vectors.weight,
    show(state) {
      const rows = Array.from(places.keys(), (key) => [key, read(state, key)] as const);
      return Object.fromEntries(rows.filter(([, value]) => value !== null));
    },
  };
}
