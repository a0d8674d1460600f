/** Writes the names of trials or faults above their bands, in the plots and in the timeline. */

import { escapeInvisible } from "../../diagnosis/format.js";
import { listNames, type NamedPeriod } from "../plot-layout.js";
import type { View } from "./view.js";

/**
 * Writes the names along a time axis of `width` pixels. The browser breaks them into lines. The numbers
 * that stand for names without room are explained in the element whose id ends with `-key`.
 */
export function writeNames(
  container: HTMLElement,
  periods: readonly NamedPeriod[],
  { view, width }: { readonly view: View; readonly width: number },
): void {
  const names = listNames(periods, view, width);
  const labels = names.map(({ name, number, left, room }) => {
    const label = document.createElement("span");
    label.title = escapeInvisible(name);
    label.textContent = number === undefined ? label.title : String(number);
    Object.assign(label.style, { marginLeft: `${left}px`, width: `${room}px` });
    return label;
  });
  container.replaceChildren(...labels);

  const key = names.flatMap(({ name, number }) =>
    number === undefined ? [] : `${number} ${name}`,
  );
  const explanation = escapeInvisible([...new Set(key)].join(" · "));
  document.getElementById(`${container.id}-key`)!.textContent = explanation;
}
