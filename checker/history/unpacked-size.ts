/** Stops compressed files that expand to gigabytes before they fill the memory. */

/** Any file may expand to this many bytes. */
const FREE_BYTES = 2 ** 26;
/** Histories typically expand to ten to fifty times their size. */
const RATIO_MAX = 200;

export class UnpackedSize {
  #packed = 0;
  #unpacked = 0;

  addPacked(bytes: number): void {
    this.#packed += bytes;
  }

  /** @throws RangeError if the ratio of output to input is too large */
  addUnpacked(bytes: number): void {
    this.#unpacked += bytes;
    if (this.#unpacked <= Math.max(FREE_BYTES, RATIO_MAX * this.#packed)) return;
    throw new RangeError(
      `it unpacks to more than ${RATIO_MAX} times its size, which no history does`,
    );
  }
}
