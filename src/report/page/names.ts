/** Writes the names of trials or faults above their bands, in the plots and in the timeline. */

import { escapeInvisible } from "../../diagnosis/format.js";
import { listNames, type NamedPeriod } from "../plot-layout.js";
import type { View } from "./view.js";

/** `width`: that of the time axis, px. The browser breaks each name into lines that fit. */
export function writeNames(
  container: HTMLElement,
  periods: readonly NamedPeriod[],
  { view, width }: { readonly view: View; readonly width: number },
): void {
  const labels = listNames(periods, view, width).map(({ name, left, room }) => {
    const label = document.createElement("span");
    label.textContent = label.title = escapeInvisible(name);
    Object.assign(label.style, { marginLeft: `${left}px`, width: `${room}px` });
    return label;
  });
  container.replaceChildren(...labels);
}
