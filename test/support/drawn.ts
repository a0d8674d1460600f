/**
 * Turns a generator that draws random numbers into an arbitrary of fast-check whose cases shrink.
 *
 * The numbers of each case are recorded. To shrink the case, the generator runs again on an edited
 * record, as in Hypothesis (MacIver and Donaldson, ECOOP 2020). So a shrunk case is still one that
 * the generator can make, and generators need no shrinkers of their own.
 */

import * as fc from "fast-check";
import { draw as hash } from "../../checker/base/random.js";

/** Returns a number that is uniform in [0, 1). */
export type Draw = () => number;

/**
 * A generator passes the length of its case through this function, such as the number of
 * operations. It returns that length, or a smaller one while a failure shrinks.
 */
export type Shorten = (length: number) => number;

type Generate<Case> = (draw: Draw, shorten: Shorten) => Case;

/** Everything that decides a case. */
interface Recording {
  readonly numbers: readonly number[];
  /** How much `shorten` subtracts. */
  readonly omitted: number;
}

/** No generator draws more numbers for one operation, so a deletion of this many can remove any. */
const DELETION_MAX = 24;

/** The cases have exactly the distribution of `generate`; fast-check adds no bias. */
export const drawn = <Case>(generate: Generate<Case>): fc.Arbitrary<Case> => new Drawn(generate);

/** Checks `count` cases. If `check` throws, this throws with the smallest case that it finds. */
export function forAll<Case>(
  cases: fc.Arbitrary<Case>,
  count: number,
  check: (one: Case) => void,
): void {
  fc.assert(fc.property(cases, check), { numRuns: count });
}

/** An integer from `min` to `max`, both included. */
export const between = (draw: Draw, min: number, max: number): number =>
  min + Math.floor(draw() * (max - min + 1));

export const oneOf = <const Item>(draw: Draw, items: readonly Item[]): Item =>
  items[between(draw, 0, items.length - 1)]!;

class Drawn<Case> extends fc.Arbitrary<Case> {
  readonly #generate: Generate<Case>;

  constructor(generate: Generate<Case>) {
    super();
    this.#generate = generate;
  }

  generate(random: fc.Random): fc.Value<Case> {
    return this.#record(() => random.nextDouble(), 0);
  }

  // oxlint-disable-next-line no-unused-vars -- fast-check requires a type guard here.
  canShrinkWithoutContext(_: unknown): _ is Case {
    return false;
  }

  shrink(_: Case, recording: Recording): fc.Stream<fc.Value<Case>> {
    // A smaller case is one that draws fewer numbers, so shrinking always ends.
    const isSmaller = ({ context }: fc.Value<Case>): boolean =>
      (context as Recording).numbers.length < recording.numbers.length;
    return fc
      .stream(listEdits(recording))
      .map((edited) => this.#replay(edited))
      .filter(isSmaller);
  }

  /** After the recording, the numbers must still vary. With zeros, a generator may never end. */
  #replay({ numbers, omitted }: Recording): fc.Value<Case> {
    return this.#record((index) => numbers[index] ?? hash(0, index, "after the end"), omitted);
  }

  #record(numberAt: (index: number) => number, omitted: number): fc.Value<Case> {
    const numbers: number[] = [];
    const draw = (): number => {
      const number = numberAt(numbers.length);
      numbers.push(number);
      return number;
    };
    const one = this.#generate(draw, (length) => Math.max(Math.min(length, 1), length - omitted));
    return new fc.Value(one, { numbers, omitted });
  }
}

/** The recordings that may give a smaller case, the most promising first. */
function* listEdits({ numbers, omitted }: Recording): Generator<Recording> {
  // The case loses its last operation, or the one that the deleted numbers made.
  yield { numbers, omitted: omitted + 1 };
  for (const rest of listDeletions(numbers)) yield { numbers: rest, omitted: omitted + 1 };

  // The case keeps its length, but becomes simpler, after which another operation can often go.
  for (const rest of listDeletions(numbers)) yield { numbers: rest, omitted };

  // A number is halved and never set to 0, because generators rely on drawn times being distinct.
  for (const [index, number] of numbers.entries()) {
    yield { numbers: numbers.with(index, number / 2), omitted };
  }
}

function* listDeletions(numbers: readonly number[]): Generator<readonly number[]> {
  for (const start of numbers.keys()) {
    const countMax = Math.min(DELETION_MAX, numbers.length - start);
    for (let count = 1; count <= countMax; count++) yield numbers.toSpliced(start, count);
  }
}
