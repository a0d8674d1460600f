/**
 * The same function, which computes the result for each object only once. Results are freed with
 * their objects.
 */
export function memoize<Key extends object, Result>(
  compute: (key: Key) => Result,
): (key: Key) => Result {
  const known = new WeakMap<Key, { readonly result: Result }>();
  return (key) => {
    let found = known.get(key);
    if (found === undefined) known.set(key, (found = { result: compute(key) }));
    return found.result;
  };
}
