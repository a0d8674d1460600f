/**
 * A persistent array. Generators are immutable and may keep state for thousands of keys: `set`
 * copies one path of a tree with 32 branches per node instead of the whole array.
 */

export interface Vector<T> {
  /** Returns undefined if nothing was set at this index. */
  get(index: number): T | undefined;
  set(index: number, item: T): Vector<T>;
}

/** Each level of the tree uses this many bits of an index. */
const BITS = 5;
const MASK = 2 ** BITS - 1;

type Node<T> = readonly (Leaf<T> | Branch<T> | undefined)[];
interface Leaf<T> {
  readonly item: T;
}
interface Branch<T> {
  readonly node: Node<T>;
}

/** An empty vector for the indexes 0 .. size-1. */
export function vector<T>(size: number): Vector<T> {
  let levels = 1;
  while (2 ** (BITS * levels) < size) levels++;
  return vectorFrom<T>([], levels, size);
}

function vectorFrom<T>(root: Node<T>, levels: number, size: number): Vector<T> {
  return {
    get(index) {
      let node: Node<T> = root;
      for (let level = levels - 1; level >= 0; level--) {
        const slot = node[(index >>> (BITS * level)) & MASK];
        if (slot === undefined) return undefined;
        if ("item" in slot) return slot.item;
        node = slot.node;
      }
      return undefined;
    },
    set(index, item) {
      if (!Number.isSafeInteger(index) || index < 0 || index >= size) {
        throw new RangeError(`vector: index ${index}, expected 0 .. ${size - 1}`);
      }
      return vectorFrom(copyWith(root, levels - 1, index, item), levels, size);
    },
  };
}

function copyWith<T>(node: Node<T>, level: number, index: number, item: T): Node<T> {
  const i = (index >>> (BITS * level)) & MASK;
  const slot = node[i];
  const copy = node.slice();
  if (level === 0) {
    copy[i] = { item };
  } else {
    const branch = slot !== undefined && "node" in slot ? slot.node : [];
    copy[i] = { node: copyWith(branch, level - 1, index, item) };
  }
  return copy;
}
