/** Renders which assertions in the code of a store were reached, and which never. */

import { partition } from "es-toolkit";
import type { WantedAssertion } from "../../../checker/run/assertions.js";
import { type Html, html } from "./chart/html.js";
import type { RenderHeading } from "./coverage-section.js";

/** Returns null if the nodes have reported no assertion. */
export function renderAssertions(
  assertions: readonly WantedAssertion[] | undefined,
  renderHeading: RenderHeading,
): Html | null {
  if (assertions === undefined || assertions.length === 0) return null;

  const [reached, missed] = partition(assertions, ({ isReached }) => isReached);
  return html`<div class="columns">
<div>${renderHeading("Assertions that were reached")}${renderList(reached)}</div>
<div>${renderHeading("Assertions that were never reached")}<p class="note">A program may name an assertion only when it first gets there. Those are missing here.</p>${renderList(missed)}</div>
</div>`;
}

function renderList(assertions: readonly WantedAssertion[]): Html {
  const items = assertions.map(
    ({ kind, message, place }) =>
      html`<li>${message} <span class="note">(${place === "" ? kind : `${kind}, ${place}`})</span></li>`,
  );
  return items.length === 0 ? html`<p>None.</p>` : html`<ul class="gaps">${items}</ul>`;
}
