/** Writes the names of trials or faults above their bands, in the plots and in the timeline. */

import { escapeInvisible } from "../../diagnosis/format.js";
import { listNames, type NamedPeriod } from "../plot-layout.js";
import type { View } from "./view.js";

/** Writes the names along a time axis of `width` pixels. The browser breaks them into lines. */
export function writeNames(
  container: HTMLElement,
  periods: readonly NamedPeriod[],
  { view, width }: { readonly view: View; readonly width: number },
): void {
  const labels = listNames(periods, view, width).map(({ name, left, room }) => {
    const label = document.createElement("span");
    label.textContent = escapeInvisible(name);
    label.title = label.textContent;
    Object.assign(label.style, { marginLeft: `${left}px`, width: `${room}px` });
    return label;
  });
  container.replaceChildren(...labels);
}
