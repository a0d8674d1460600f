/**
 * Sorts and selects columns of integers in linear time.
 *
 * Each loop is a function of its own. A check runs most loops only once, so compiling a loop takes
 * as long as running it, unless the loop is small and shared by several callers. The built-in
 * methods of typed arrays are several times slower than these loops.
 */

export interface Groups {
  /** The rows of group g are rows[start[g]] .. rows[start[g + 1] - 1], ascending. */
  readonly start: Int32Array;
  readonly rows: Int32Array;
}

/**
 * Groups rows by their values, which are below `groups`. Rows with a negative value are left out.
 */
export function groupRows(column: Int32Array, groups: number): Groups {
  // This is a counting sort. The count of group g goes to start[g + 2], so that after accumulating,
  // start[g + 1] is where the group begins. Placing the rows advances that entry to the end of the
  // group, which is where group g + 1 begins.
  const start = new Int32Array(groups + 2);
  countRows(column, start.subarray(2));
  accumulate(start);
  const rows = new Int32Array(start[groups + 1]!);
  placeRows(column, start.subarray(1), rows);
  return { start: start.subarray(0, groups + 1), rows };
}

/** Increments `counts[value]` for every value that is not negative. */
export function countRows(column: Int32Array, counts: Int32Array): void {
  for (let row = 0; row < column.length; row++) if (column[row]! >= 0) counts[column[row]!]!++;
}

/** Stores each row at the next free position of its group, and advances `next`. */
function placeRows(column: Int32Array, next: Int32Array, rows: Int32Array): void {
  for (let row = 0; row < column.length; row++) {
    if (column[row]! >= 0) rows[next[column[row]!]!++] = row;
  }
}

/** Adds to each number all numbers before it. */
export function accumulate(column: Int32Array): void {
  for (let row = 1; row < column.length; row++) column[row]! += column[row - 1]!;
}

/** The values of these rows, and -1 for a negative row. `into` may be `rows` itself. */
export function pickRows(
  column: Int32Array,
  rows: Int32Array,
  into: Int32Array = new Int32Array(rows.length),
): Int32Array {
  for (let i = 0; i < rows.length; i++) into[i] = rows[i]! < 0 ? -1 : column[rows[i]!]!;
  return into;
}

/** The largest value, or -1 if the column is empty. */
export function findLargest(column: Int32Array): number {
  let largest = -1;
  for (let row = 0; row < column.length; row++) largest = Math.max(largest, column[row]!);
  return largest;
}
