/**
 * Draws which nodes could reach each other during a partition: pairs of groups of nodes, with an
 * arrow for each direction.
 */

import type { Cut } from "../diagnosis/cuts.js";
import { truncate } from "../diagnosis/format.js";
import { type Html, html } from "./chart/html.js";

export const drawNodes = (nodes: readonly string[]): Html =>
  html`<span class="nodes">${truncate(nodes.join(" "), 60)}</span>`;

/**
 * Draws two groups. The upper arrow leads to the right group and the lower one back. A cross marks
 * a cut.
 */
export function drawCut({ left, right, canSend, canReceive }: Cut): Html {
  const drawArrow = (line: string, y: number, isOpen: boolean): Html =>
    isOpen
      ? html`<path d="${line}"/>`
      : html`<path d="${line}" class="blocked"/><path d="M17 ${y - 4}l8 8m0-8l-8 8" class="stop"/>`;

  let label = "can neither send to nor receive from";
  if (canSend) label = "can send to, but not receive from";
  else if (canReceive) label = "can receive from, but not send to";

  return html`<span class="cut">${drawNodes(left)}<svg role="img" aria-label="${label}" width="42" height="24">${[
    drawArrow("M3 6H39m-5-3l5 3l-5 3", 6, canSend),
    drawArrow("M39 18H3m5-3l-5 3l5 3", 18, canReceive),
  ]}</svg>${drawNodes(right)}</span>`;
}
