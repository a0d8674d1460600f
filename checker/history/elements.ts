/**
 * Gives consecutive numbers to keys, elements and register values, which arrive as codes
 * (`values.ts`). An *element* is one value of one key of a transaction.
 *
 * Codes are usually small, so they can index an array. Large codes go into a hash table instead.
 */

import { Ints, widened } from "./growable.js";

/** Maps the codes 0, -1, 1, -2, ... to the places 0, 1, 2, 3, ... */
const placeOf = (code: number): number => ((code << 1) ^ (code >> 31)) >>> 0;

/** Maps codes of values to numbers: in an array for small codes, in a map for others. */
export class CodeNumbers {
  /** The number of each small code, at the place of the code; -1 if the code has no number. */
  #small = new Int32Array(64).fill(-1);
  readonly #large = new Map<number, number>();

  /** Returns the number of the code, or -1 if it has none. */
  get(code: number): number {
    const place = placeOf(code);
    if (place < this.#small.length) return this.#small[place]!;
    return this.#large.get(code) ?? -1;
  }

  set(code: number, number: number): void {
    const place = placeOf(code);
    // A single large code must not make the array large.
    if (place >= 4 * this.#small.length) {
      this.#large.set(code, number);
      return;
    }
    if (place >= this.#small.length) this.#widen(place);
    this.#small[place] = number;
  }

  /** Enlarges the array, and moves the codes that now fit from the map into it. */
  #widen(place: number): void {
    const near = new Int32Array(Math.max(2 * this.#small.length, place + 1)).fill(-1);
    this.#small = widened(this.#small, near);
    for (const [code, number] of this.#large) {
      if (placeOf(code) >= near.length) continue;
      this.#large.delete(code);
      this.set(code, number);
    }
  }
}

/** Numbers the codes of names, in the order in which they occur. */
export class Keys {
  readonly names = new Ints();
  readonly #numbers = new CodeNumbers();

  intern(code: number): number {
    let key = this.#numbers.get(code);
    if (key === -1) {
      key = this.names.length;
      this.names.push(code);
      this.#numbers.set(code, key);
    }
    return key;
  }
}

/** Numbers the elements of all keys, in the order in which they occur. */
export class Elements {
  /** The key of each element. */
  readonly keys = new Ints();
  /** The code of each element. */
  readonly codes = new Ints();
  /**
   * Elements by code. Key k has `#rangeLength[k]` entries, beginning at `#rangeStart[k]`. An entry
   * is the number of the element plus one, or 0 if there is none.
   */
  #dense = new Int32Array(1024);
  readonly #rangeStart = new Ints();
  readonly #rangeLength = new Ints();
  /** The end of the used part of `#dense`. */
  #denseEnd = 0;
  /** The hash table for the other codes. A slot holds an element, or -1. */
  #slots = new Int32Array(64).fill(-1);
  /** The number of full slots. */
  #fullSlots = 0;

  /** Returns the number of the element with this key and code. Adds the element if it is new. */
  intern(key: number, code: number): number {
    while (this.#rangeStart.length <= key) {
      this.#rangeStart.push(0);
      this.#rangeLength.push(0);
    }

    // The range of a key grows only for a code that is near its end.
    const length = this.#rangeLength.buffer[key]!;
    const isFar = code < 0 || code > length * 2 + 64;
    if (isFar) return this.#internInTable(key, code);
    if (code >= length) this.#widen(key, code);

    const place = this.#rangeStart.buffer[key]! + code;
    const known = this.#dense[place]!;
    if (known > 0) return known - 1;

    // The array may have grown over a code that was in the hash table before.
    const element = this.#fullSlots > 0 ? this.#internInTable(key, code) : this.#add(key, code);
    this.#dense[place] = element + 1;
    return element;
  }

  /** Moves the elements of a key to a larger range at the end. */
  #widen(key: number, code: number): void {
    const start = this.#rangeStart.buffer[key]!;
    const length = this.#rangeLength.buffer[key]!;
    const wider = Math.max(2 * length + 16, code + 1);
    if (this.#denseEnd + wider > this.#dense.length) {
      this.#dense = widened(this.#dense, new Int32Array(2 * (this.#denseEnd + wider)));
    }

    this.#dense.copyWithin(this.#denseEnd, start, start + length);
    this.#rangeStart.buffer[key] = this.#denseEnd;
    this.#rangeLength.buffer[key] = wider;
    this.#denseEnd += wider;
  }

  #add(key: number, code: number): number {
    this.keys.push(key);
    this.codes.push(code);
    return this.keys.length - 1;
  }

  /** Finds or adds an element in the hash table, which is doubled when it is half full. */
  #internInTable(key: number, code: number): number {
    if (this.#fullSlots * 2 > this.#slots.length) this.#rehash();
    const slot = this.#slotOf(key, code);
    const known = this.#slots[slot]!;
    if (known >= 0) return known;

    this.#fullSlots++;
    const element = this.#add(key, code);
    this.#slots[slot] = element;
    return element;
  }

  /** Probes linearly for the slot that holds the element, or for the free slot where it belongs. */
  #slotOf(key: number, code: number): number {
    const slots = this.#slots;
    const mask = slots.length - 1;
    let hash = Math.imul(key, 0x9e3779b1) ^ Math.imul(code, 0x85ebca6b);
    hash ^= hash >>> 15;
    for (let at = hash & mask; ; at = (at + 1) & mask) {
      const element = slots[at]!;
      if (element < 0) return at;
      if (this.keys.buffer[element] === key && this.codes.buffer[element] === code) return at;
    }
  }

  #rehash(): void {
    const old = this.#slots;
    this.#slots = new Int32Array(old.length * 2).fill(-1);
    for (const element of old) {
      if (element < 0) continue;
      this.#slots[this.#slotOf(this.keys.buffer[element]!, this.codes.buffer[element]!)] = element;
    }
  }
}

/** Numbers the values of one register. The table is reused for the next register. */
export class ValueIds {
  /** The code of each value, by number. */
  #codes = new Int32Array(64);
  /** The slot of each value in the hash table, by number. */
  #places = new Int32Array(64);
  #count = 0;
  /** The hash table. A slot holds the number of a value plus one, or 0 if it is free. */
  #slots = new Int32Array(256);

  /** Removes all values except the initial one. */
  restart(initial: number): void {
    // An earlier register with many values may have enlarged the table. If few slots are in use,
    // clearing only those is faster than clearing the whole table.
    if (8 * this.#count > this.#slots.length) this.#slots.fill(0);
    else for (let id = 0; id < this.#count; id++) this.#slots[this.#places[id]!] = 0;
    this.#count = 0;
    this.number(initial);
  }

  /** Appends the code of each value, in the order of their numbers. */
  appendCodes(codes: Ints): void {
    for (let id = 0; id < this.#count; id++) codes.push(this.#codes[id]!);
  }

  /** Returns the number of the value with this code. A new value gets the next number. */
  number(code: number): number {
    const mask = this.#slots.length - 1;
    let slot = (Math.imul(code, 0x9e3779b1) >>> 7) & mask;
    for (; ; slot = (slot + 1) & mask) {
      const id = this.#slots[slot]! - 1;
      if (id === -1) break;
      if (this.#codes[id] === code) return id;
    }

    const id = this.#count++;
    if (id === this.#codes.length) {
      this.#codes = widened(this.#codes, new Int32Array(2 * id));
      this.#places = widened(this.#places, new Int32Array(2 * id));
    }
    this.#codes[id] = code;
    this.#places[id] = slot;
    this.#slots[slot] = id + 1;
    if (2 * this.#count > this.#slots.length) this.#rehash();
    return id;
  }

  #rehash(): void {
    this.#slots = new Int32Array(4 * this.#slots.length);
    const mask = this.#slots.length - 1;
    for (let id = 0; id < this.#count; id++) {
      let slot = (Math.imul(this.#codes[id]!, 0x9e3779b1) >>> 7) & mask;
      while (this.#slots[slot] !== 0) slot = (slot + 1) & mask;
      this.#slots[slot] = id + 1;
      this.#places[id] = slot;
    }
  }
}
