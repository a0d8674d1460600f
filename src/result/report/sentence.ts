/** Renders sentences whose names can be clicked. */

import type { Phrase, Sentence } from "../../../checker/sentence.js";
import { type Content, html } from "./chart/html.js";

/**
 * Renders a part of a sentence. The name of a client, node, key or fault becomes a button, which
 * highlights that name on the page and filters by it.
 */
export const renderPhrase = (phrase: Phrase): Content =>
  typeof phrase === "string"
    ? phrase
    : html`<button type="button" class="name ${phrase.kind}" data-${phrase.kind}="${phrase.id}">${phrase.text}</button>`;

export const renderSentence = (sentence: Sentence): Content => sentence.map(renderPhrase);

/** Renders a text of kvtest, in which backticks enclose code. */
export const renderProse = (text: string): Content =>
  text.split(/`([^`\n]+)`/).map((part, i) => (i % 2 === 0 ? part : html`<code>${part}</code>`));
