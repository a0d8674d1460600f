/**
 * What a disk may have in place of changes that were not synced. Pure: each function lists the edits
 * that turn a file, as its program has left it, into such a state.
 *
 * A disk writes a sector whole or not at all, and sectors in any order. A file that has grown may end
 * at any byte (Pillai et al., "All File Systems Are Not Created Equal", OSDI 2014, section 2).
 */

import { range } from "es-toolkit";

export const SECTOR_BYTES = 512;

/** A write or a change of the size, with what it has replaced. */
export interface Change {
  /** The size of the file before it. */
  readonly size: number;
  readonly position: number;
  /** How many bytes were written. It is 0 for a change of the size. */
  readonly length: number;
  /** The earlier bytes from `position` on, as far as the file had them. */
  readonly bytes: Buffer;
}

export type Edit =
  { readonly size: number } | { readonly position: number; readonly bytes: Buffer };

/** None of the changes has reached the disk. */
export const undoAll = (changes: readonly Change[]): readonly Edit[] =>
  changes.toReversed().flatMap(({ size, position, bytes }) => [{ size }, { position, bytes }]);

/** Linux writes a file back in pages of at least this size. */
const PAGE_BYTES = 4096;

/**
 * What is left of the changes once the pages of one write are on the disk, as after a write with O_DSYNC.
 * That also saves the size of the file up to these pages, and any change of the size alone.
 *
 * @param size the size that the file has now
 */
export function omitSaved<One extends Change>(
  changes: readonly One[],
  saved: Pick<Change, "position" | "length">,
  size: number,
): One[] {
  const from = Math.floor(saved.position / PAGE_BYTES) * PAGE_BYTES;
  const to = Math.ceil((saved.position + saved.length) / PAGE_BYTES) * PAGE_BYTES;
  const savedSize = Math.min(to, size);
  const writes = changes.slice(changes.findLastIndex(({ length }) => length === 0) + 1);

  return writes.flatMap((write) => {
    const end = write.position + write.length;
    const isUntouched = write.size >= savedSize && (end <= from || write.position >= to);
    if (isUntouched) return write;

    const sizeBefore = Math.max(write.size, savedSize);
    const parts = [
      { start: write.position, stop: Math.min(end, from) },
      { start: Math.max(write.position, to), stop: end },
    ];
    return parts
      .filter(({ start, stop }) => start < stop)
      .map(({ start, stop }) => ({
        ...write,
        size: sizeBefore,
        position: start,
        length: stop - start,
        bytes: restore(write, start, stop).bytes.subarray(0, Math.max(0, sizeBefore - start)),
      }));
  });
}

/** Some of the changes have reached the disk. `draw` returns numbers in [0, 1). */
export function undoSome(changes: readonly Change[], draw: () => number): readonly Edit[] {
  // What was written before the file was last cut short may be gone from it anyway.
  const cut = changes.findLastIndex(({ length, bytes }) => length === 0 && bytes.length > 0);
  const writes = changes.slice(cut + 1).filter(({ length }) => length > 0);
  const sectors = listSkippable(writes);
  if (sectors.length > 0 && draw() < 0.5) {
    const certain = pick(sectors, draw);
    const lost = new Set(sectors.filter((sector) => sector === certain || draw() < 0.5));
    return writes.toReversed().flatMap((write) =>
      listSectors(write)
        .filter((sector) => lost.has(sector))
        .map((sector) => restore(write, sector * SECTOR_BYTES, (sector + 1) * SECTOR_BYTES)),
    );
  }

  const allWrites = changes.filter(({ length }) => length > 0);
  if (allWrites.length === 0) return undoAll(changes);
  const torn = pick(allWrites, draw);
  return [...undoAll(changes.slice(changes.indexOf(torn) + 1)), ...undoEnd(torn, draw)];
}

/** Puts back what a write has replaced between two positions. Behind the earlier end, that is zeros. */
export function restore(
  write: Change,
  from = 0,
  to = Infinity,
): Pick<Change, "position" | "bytes"> {
  const position = Math.max(from, write.position);
  const bytes = Buffer.alloc(Math.min(to, write.position + write.length) - position);
  write.bytes.subarray(position - write.position).copy(bytes);
  return { position, bytes };
}

/** Keeps only the beginning of a write. */
function undoEnd(write: Change, draw: () => number): readonly Edit[] {
  const { size, position, length } = write;
  const added = position + length - Math.max(size, position);
  if (added > 1) return [{ size: position + length - 1 - Math.floor(draw() * (added - 1)) }];

  const borders = listSectors(write).slice(1);
  if (borders.length === 0) return undoAll([write]);
  return [restore(write, pick(borders, draw) * SECTOR_BYTES), { size }];
}

/**
 * The sectors that a disk may lack while it has a later one. The sector in which a file began to grow is
 * none of them, because the file systems of Linux save it before the new size.
 */
function listSkippable(writes: readonly Change[]): readonly number[] {
  const firstGrowth = writes.find(({ size, position, length }) => position + length > size);
  const spared = firstGrowth && firstGrowth.size % SECTOR_BYTES > 0 ? locate(firstGrowth.size) : -1;
  return [...new Set(writes.flatMap(listSectors))]
    .sort((a, b) => a - b)
    .slice(0, -1)
    .filter((sector) => sector !== spared);
}

const locate = (position: number): number => Math.floor(position / SECTOR_BYTES);

const listSectors = ({ position, length }: Change): readonly number[] =>
  range(locate(position), locate(position + length - 1) + 1);

const pick = <T>(values: readonly T[], draw: () => number): T =>
  values[Math.floor(draw() * values.length)]!;
