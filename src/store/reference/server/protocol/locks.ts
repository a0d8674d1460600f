/**
 * Shared and exclusive locks on keys, held until their owner ends, with wound-wait against
 * deadlock.
 *
 * An owner only waits for older owners. A younger owner that blocks an older owner is wounded: it
 * loses all its locks and must be aborted. So every wait leads to an older owner, and there are no
 * cycles (Rosenkrantz, Stearns and Lewis 1978, "System Level Concurrency Control for Distributed
 * Database Systems", section 5.2). Nothing depends on time: the same requests in the same order
 * wound the same owners.
 */

export interface LockOwner {
  /** The owner's place in the order of arrival: an older owner has a smaller, unique number. */
  readonly age: number;
}

interface Claim<T> {
  readonly owner: T;
  readonly exclusive: boolean;
}

interface Queue<T> {
  readonly holders: Claim<T>[];
  /** The requests that are not granted yet, oldest owner first. */
  readonly waiting: Claim<T>[];
}

export interface LocksChanged<T> {
  /** Owners that blocked the request and have lost all their locks. */
  readonly wounded: readonly T[];
  /** Owners that waited and have now got their lock. */
  readonly woken: readonly T[];
}

export class Locks<T extends LockOwner> {
  readonly #queues = new Map<string, Queue<T>>();
  /** Keys that each owner holds or waits for. */
  readonly #keys = new Map<T, Set<string>>();

  /**
   * Requests a lock. An owner that does not get the lock at once waits, and is among the `woken` of
   * a later change. A repeated request must not ask for more than the first: there is no upgrade
   * from shared to exclusive.
   */
  request(
    owner: T,
    key: string,
    exclusive: boolean,
  ): LocksChanged<T> & { readonly granted: boolean } {
    const queue = this.#queueOf(key);
    if (queue.holders.some((claim) => claim.owner === owner)) {
      return { granted: true, wounded: [], woken: [] };
    }

    const claim = { owner, exclusive };
    const place = queue.waiting.findIndex((other) => other.owner.age > owner.age);
    queue.waiting.splice(place === -1 ? queue.waiting.length : place, 0, claim);
    this.#keysOf(owner).add(key);

    const youngerBlockers = queue.holders.filter(
      (other) => conflict(claim, other) && other.owner.age > owner.age,
    );
    const changed = this.#wound(youngerBlockers, key);
    const granted = changed.woken.includes(owner);
    return {
      granted,
      wounded: changed.wounded,
      woken: changed.woken.filter((woken) => woken !== owner),
    };
  }

  /** Takes the key from all holders, for an operation that needs it only for a moment. */
  seize(key: string): LocksChanged<T> {
    return this.#wound(this.#queues.get(key)?.holders ?? [], key);
  }

  /** Releases all locks of the owner. Returns the owners that got a lock. */
  release(owner: T): readonly T[] {
    return this.#drop(owner).flatMap((key) => this.#grant(key));
  }

  /** The owner of the exclusive lock on a key, or null. */
  exclusiveHolder(key: string): T | null {
    return this.#queues.get(key)?.holders.find(({ exclusive }) => exclusive)?.owner ?? null;
  }

  #wound(claims: readonly Claim<T>[], key: string): LocksChanged<T> {
    const wounded = claims.map(({ owner }) => owner);
    const touched = new Set([key, ...wounded.flatMap((owner) => this.#drop(owner))]);
    return { wounded, woken: [...touched].flatMap((each) => this.#grant(each)) };
  }

  /** Removes all locks and waiting requests of an owner, and returns their keys. */
  #drop(owner: T): string[] {
    const keys = [...(this.#keys.get(owner) ?? [])];
    this.#keys.delete(owner);
    for (const key of keys) {
      const queue = this.#queueOf(key);
      for (const claims of [queue.holders, queue.waiting]) {
        const at = claims.findIndex((claim) => claim.owner === owner);
        if (at !== -1) claims.splice(at, 1);
      }
    }
    return keys;
  }

  /** Grants each waiting request that conflicts with no holder and no older waiting request. */
  #grant(key: string): T[] {
    const queue = this.#queues.get(key);
    if (queue === undefined) return [];

    const granted: T[] = [];
    for (let at = 0; at < queue.waiting.length; ) {
      const claim = queue.waiting[at]!;
      const blocking = [...queue.holders, ...queue.waiting.slice(0, at)];
      if (blocking.some((other) => conflict(claim, other))) {
        at++;
        continue;
      }
      queue.waiting.splice(at, 1);
      queue.holders.push(claim);
      granted.push(claim.owner);
    }

    if (queue.holders.length === 0 && queue.waiting.length === 0) this.#queues.delete(key);
    return granted;
  }

  #queueOf(key: string): Queue<T> {
    const known = this.#queues.get(key);
    if (known !== undefined) return known;
    const queue: Queue<T> = { holders: [], waiting: [] };
    this.#queues.set(key, queue);
    return queue;
  }

  #keysOf(owner: T): Set<string> {
    const known = this.#keys.get(owner);
    if (known !== undefined) return known;
    const keys = new Set<string>();
    this.#keys.set(owner, keys);
    return keys;
  }
}

function conflict<T>(a: Claim<T>, b: Claim<T>): boolean {
  return a.exclusive || b.exclusive;
}
