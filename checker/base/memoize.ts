/**
 * Wraps a function so that it computes the result for each object only once. Results are freed
 * with their objects.
 */
export function memoize<Key extends object, Result>(
  compute: (key: Key) => Result,
): (key: Key) => Result {
  const known = new WeakMap<Key, { readonly result: Result }>();
  return (key) => {
    const found = known.get(key);
    if (found !== undefined) return found.result;

    const result = compute(key);
    known.set(key, { result });
    return result;
  };
}
