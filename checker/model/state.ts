/**
 * Compares states of any model by their structure: primitives, arrays, plain objects, Map, Set,
 * Date, typed arrays and instances of classes.
 *
 * Two states count as equal only if no step function can distinguish them. So the order of entries
 * matters (a Map may be an LRU cache), and objects that may hide a part of their content equal only
 * themselves. A missed equality costs time, never correctness.
 */

/** Deeper parts are compared by identity. Limits the cost of long linked lists and of cycles. */
const DEPTH_MAX = 24;

export const isPrimitive = (value: unknown): boolean =>
  value === null || (typeof value !== "object" && typeof value !== "function");

/**
 * Whether two states have the same structure. `path` has the objects that enclose `a`, so that
 * cycles are noticed.
 */
export function isSameState(a: unknown, b: unknown, path: object[] = []): boolean {
  if (Object.is(a, b)) return true;
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) return false;
  const haveSameClass = Object.getPrototypeOf(a) === Object.getPrototypeOf(b);
  if (!haveSameClass || mayHideContent(a) || !canEnter(a, path)) return false;

  const first = listContent(a);
  const second = listContent(b);
  if (first.length !== second.length) return false;

  path.push(a);
  let at = 0;
  while (
    at < first.length &&
    (Object.is(first[at], second[at]) || isSameState(first[at], second[at], path))
  ) {
    at++;
  }
  path.pop();
  return at === first.length;
}

/**
 * A 32-bit hash of everything that is visible in a state. The estimated memory of the state is
 * added to `size`, in units of 4 bytes.
 */
export function hashState(state: unknown, size = { units: 0 }, path: object[] = []): number {
  if (typeof state === "number") return (state | 0) === state ? state | 0 : hashText(`${state}`);
  if (typeof state === "string") return hashText(state);
  if (typeof state === "bigint") return hashText(`${state}`);
  // The two constants are arbitrary. False, null, undefined, functions and symbols share one.
  if (typeof state !== "object" || state === null) return state === true ? 0x51ed270b : 0x2f0b4c47;
  if (!canEnter(state, path)) return 0;

  const content = listContent(state);
  // This estimates an object's header and its entries. An array that has grown, as in
  // `[...queue, element]`, has room for half as many more, and for sixteen further ones.
  size.units += Array.isArray(state) ? 44 + 3 * content.length : 8 + 4 * content.length;

  path.push(state);
  let hash = content.length;
  for (let i = 0; i < content.length; i++) hash = mixHash(hash, hashState(content[i], size, path));
  path.pop();
  return hash;
}

/** Adds a number to a hash, with the multipliers of MurmurHash3. */
export function mixHash(hash: number, value: number): number {
  const mixed = Math.imul(hash ^ Math.imul(value + 1, 0xcc9e2d51), 0x85ebca6b);
  return mixed ^ (mixed >>> 15);
}

/** The FNV-1a hash of a text. */
function hashText(text: string): number {
  let hash = 0x811c9dc5 | 0;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  return hash;
}

const canEnter = (value: object, path: readonly object[]): boolean =>
  path.length < DEPTH_MAX && !path.includes(value);

/** The entries and properties of an object as one list. */
function listContent(value: object): ArrayLike<unknown> {
  if (Array.isArray(value) && Object.getPrototypeOf(value) === Array.prototype) return value;
  if (ArrayBuffer.isView(value)) {
    return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
  }

  const content: unknown[] = [];
  if (value instanceof Map) for (const [key, member] of value) content.push(key, member);
  else if (value instanceof Set) for (const member of value) content.push(member);
  else if (value instanceof Date) content.push(value.getTime());

  // The count separates the entries from the properties.
  content.push(content.length);
  for (const name of Reflect.ownKeys(value)) content.push(name, Reflect.get(value, name));
  return content;
}

/** The prototypes of the objects whose whole content `listContent` can list. */
const TRANSPARENT: readonly unknown[] = [
  null,
  ...[Object, Array, Map, Set, Date].map(({ prototype }) => prototype),
];
/**
 * Signs of hidden content in the source of a method: private fields, `this` as an argument
 * (compiled private fields, a WeakMap), and native code, which may use internal slots.
 */
const HIDING = /#[\p{L}_$]|[(,]\s*this\s*[,)]|\[native code\]/u;
const hidingPrototypes = new WeakMap<object, boolean>();

/**
 * Whether an object may have content that is not in its properties. Decided from the source of its
 * class.
 */
function mayHideContent(value: object): boolean {
  const prototype: object = Object.getPrototypeOf(value);
  if (TRANSPARENT.includes(prototype) || ArrayBuffer.isView(value)) return false;

  let hides = hidingPrototypes.get(prototype);
  if (hides === undefined) {
    const members = Object.values(Object.getOwnPropertyDescriptors(prototype)).flatMap(
      Object.values,
    );
    hides =
      members.some((one) => typeof one === "function" && HIDING.test(String(one))) ||
      mayHideContent(prototype);
    hidingPrototypes.set(prototype, hides);
  }
  return hides;
}
