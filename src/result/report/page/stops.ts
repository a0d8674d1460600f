/** The places that the buttons and keys for violations go through. */

import type { PageData } from "./data.js";
import type { Operations } from "./operations.js";
import type { View } from "./view.js";

/** `selected` is null for the example of a violation, which has a picture. */
export type Stop = Pick<View, "violation" | "selected">;

/** Lists the example of each violation, and then all other occurrences in the order of time. */
export function listStops({ payload, details }: PageData, operations: Operations): readonly Stop[] {
  const { violations } = payload;
  const examples = violations.map((_, violation): Stop => ({ violation, selected: null }));

  const taken = new Set(
    violations.flatMap(({ violation }) =>
      violation.observed === null ? violation.operations : violation.observed.operation,
    ),
  );
  const others: (Stop & { readonly seconds: number })[] = [];
  for (const { violation, event, seconds } of details.occurrences) {
    if (taken.has(event)) continue;
    taken.add(event);

    const position = seconds === undefined ? operations.find(event) : null;
    if (position !== null) {
      const selected = { kind: "operation", position } as const;
      others.push({ violation, selected, seconds: operations.start[position]! });
    } else if (seconds !== undefined) {
      others.push({ violation, selected: { kind: "moment", seconds }, seconds });
    }
  }
  return [...examples, ...others.sort((a, b) => a.seconds - b.seconds)];
}

/** The place of the view among the stops. If it shows none, that is the example of its violation. */
export function findStop(stops: readonly Stop[], { violation, selected }: View): number {
  const place = stops.findIndex((stop) => {
    if (stop.selected?.kind === "operation" && selected?.kind === "operation") {
      return stop.selected.position === selected.position;
    }
    return (
      stop.selected?.kind === "moment" &&
      selected?.kind === "moment" &&
      stop.selected.seconds === selected.seconds
    );
  });
  return place < 0 ? violation : place;
}
