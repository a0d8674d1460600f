/**
 * Typed arrays that double their size when they are full. The buffers are public, because a method
 * call per access is measurable at 10^7 accesses.
 */

export class Ints {
  buffer: Int32Array<ArrayBuffer>;
  length = 0;

  constructor(capacity = 64) {
    this.buffer = new Int32Array(capacity);
  }

  push(value: number): void {
    if (this.length === this.buffer.length) this.reserve(Math.max(16, this.length * 2));
    this.buffer[this.length++] = value;
  }

  reserve(capacity: number): void {
    if (capacity > this.buffer.length) {
      this.buffer = widened(this.buffer, new Int32Array(Math.max(capacity, 16)));
    }
  }

  view(): Int32Array {
    return this.buffer.subarray(0, this.length);
  }
}

export class Bytes {
  buffer: Uint8Array<ArrayBuffer> = new Uint8Array(64);
  length = 0;

  push(value: number): void {
    if (this.length === this.buffer.length) this.reserve(this.length * 2);
    this.buffer[this.length++] = value;
  }

  /** Appends `bytes[start..end-1]`. */
  append(bytes: Uint8Array, start: number, end: number): void {
    const length = this.length + end - start;
    if (length > this.buffer.length) this.reserve(Math.max(2 * this.buffer.length, length));
    // Most ranges are short, so a loop is faster than creating a view.
    for (let at = start; at < end; at++) this.buffer[this.length++] = bytes[at]!;
  }

  reserve(capacity: number): void {
    if (capacity > this.buffer.length) this.buffer = widened(this.buffer, new Uint8Array(capacity));
  }

  view(): Uint8Array {
    return this.buffer.subarray(0, this.length);
  }
}

/** Copies a column into a longer one. */
export function widened<Column extends Int32Array | Uint8Array | Float64Array>(
  column: ArrayLike<number>,
  longer: Column,
): Column {
  longer.set(column);
  return longer;
}
