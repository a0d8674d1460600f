/**
 * Reference-counted fault: something that several faults may want broken at the same time, such as
 * a cut link or a node that is down.
 *
 * Each fault that needs it has a reference, and the state is reverted when the last reference is
 * released. If an operation fails half-way, the state counts as unknown and is reverted again at
 * the end. Operations run one at a time, each for the references that exist when it starts.
 */

export type FaultReference = symbol;

/**
 * State before an operation. After a failure it is unknown: any value tried since the last success
 * may be in effect.
 */
export type PreviousState<V> =
  | { readonly isKnown: true; readonly value: V | null }
  | { readonly isKnown: false; readonly tried: readonly V[] };

export interface SharedFaultOptions<V> {
  /**
   * Puts the value into effect; null reverts it. May be called again with the same value after a
   * failure.
   */
  readonly apply: (value: V | null, before: PreviousState<V>) => Promise<void>;
  /** Chooses which of several requested values takes effect. Default: the latest. */
  readonly select?: (values: readonly V[]) => V | null;
}

export class SharedFault<V> {
  readonly #options: Required<SharedFaultOptions<V>>;
  readonly #references = new Map<FaultReference, V>();
  #state: PreviousState<V> = { isKnown: true, value: null };
  #queue: Promise<void> = Promise.resolve();

  constructor(options: SharedFaultOptions<V>) {
    this.#options = { select: (values) => values.at(-1) ?? null, ...options };
  }

  get isInactive(): boolean {
    return this.#state.isKnown && this.#state.value === null;
  }

  isRequested(value: V): boolean {
    return [...this.#references.values()].includes(value);
  }

  async acquire(reference: FaultReference, value: V): Promise<void> {
    this.#references.set(reference, value);
    await this.#enqueueUpdate();
  }

  async release(reference: FaultReference): Promise<void> {
    this.#references.delete(reference);
    await this.#enqueueUpdate();
  }

  /** Drops all references and reverts, also if the last attempt failed. */
  async revert(): Promise<void> {
    this.#references.clear();
    await this.#enqueueUpdate();
  }

  /** Resolves when no operation is running, whether it succeeded or not. */
  async waitUntilIdle(): Promise<void> {
    await this.#queue;
  }

  #enqueueUpdate(): Promise<void> {
    const update = this.#queue.then(() => this.#update());
    this.#queue = update.catch(() => undefined);
    return update;
  }

  async #update(): Promise<void> {
    const value = this.#options.select([...this.#references.values()]);
    const before = this.#state;
    if (before.isKnown && before.value === value) return;

    const earlier = before.isKnown ? [before.value] : before.tried;
    this.#state = { isKnown: false, tried: [...earlier, value].filter((tried) => tried !== null) };
    await this.#options.apply(value, before);
    this.#state = { isKnown: true, value };
  }
}
