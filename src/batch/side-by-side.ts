/** Runs asynchronous work several times at once. */

/**
 * Calls `work` so many times at once, and waits for all calls. Each can raise that number with
 * `grow`.
 */
export async function runSideBySide(
  jobs: number,
  work: (grow: (jobs: number) => void) => Promise<void>,
): Promise<void> {
  const calls: Promise<void>[] = [];
  const grow = (count: number): void => {
    while (calls.length < count) calls.push(Promise.resolve(grow).then(work));
  };
  grow(jobs);
  for (let awaited = 0; awaited < calls.length; ) {
    awaited = calls.length;
    await Promise.all(calls);
  }
}
