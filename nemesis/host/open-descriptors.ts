/**
 * The descriptors that the processes of a program have for one file.
 *
 * Two processes may have the same number for it, and strace shows only the thread that makes a call. So a
 * number can stand for several descriptors, and the caller must then assume what loses the least data.
 */

/** How a program has opened a file. Duplicates of a descriptor share one of these. */
export interface Descriptor {
  position: number;
  readonly appends: boolean;
  /** Whether each write is synced before it returns. */
  readonly syncs: boolean;
  /** The line of the trace up to which it knows of failed syncs: that of its opening, or of its last sync. */
  checkedAt: number;
}

/** Who has made a call. */
export interface Caller {
  /** It is empty while the program has only one. */
  readonly thread: string;
  /** Null if the thread had ended before kvtest could look. */
  readonly process: string | null;
}

interface Opening {
  readonly caller: Caller;
  readonly descriptors: readonly Descriptor[];
}

const isSame = (one: Caller, other: Caller): boolean =>
  one.process === other.process && (one.process !== null || one.thread === other.thread);

export class OpenDescriptors {
  /** For each number, what each process has last opened with it. The latest comes last. */
  readonly #openings = new Map<number, readonly Opening[]>();

  /** `descriptors` are several for the duplicate of a number that stands for several. */
  add(caller: Caller, fd: number, descriptors: readonly Descriptor[]): void {
    const isAlone = caller.thread === "";
    const others = (this.#openings.get(fd) ?? []).filter((one) => !isSame(one.caller, caller));
    this.#openings.set(fd, [...(isAlone ? [] : others), { caller, descriptors }]);
  }

  /** The descriptors that this number may stand for. The likeliest comes last. */
  find(caller: Caller, fd: number): readonly Descriptor[] {
    const openings = this.#openings.get(fd) ?? [];
    const own = openings.findIndex((one) => isSame(one.caller, caller));
    // A process that has not opened the file has inherited it from any other.
    const possible = openings.filter(
      (one, i) =>
        own === -1 ||
        i === own ||
        (i > own && (one.caller.process === null || caller.process === null)),
    );
    return possible.flatMap(({ descriptors }) => descriptors);
  }

  /** The processes have ended. */
  clear(): void {
    this.#openings.clear();
  }
}
