/** Renders a section of a result that has no place of its own on a page. */

import { capitalize } from "../diagnosis/format.js";
import type { Section } from "../diagnosis/sections.js";
import { type Html, html } from "./chart/html.js";
import { renderProse } from "./sentence.js";

export type Remark = Extract<Section, { readonly texts: readonly string[] }>;

export const renderRemark = ({ kind, label, texts }: Remark): readonly Html[] =>
  texts.map(
    (text) =>
      html`<p class="remark"><b>${capitalize(label)}:</b> ${kind === "command" ? html`<code>${text}</code>` : renderProse(text)}</p>`,
  );
