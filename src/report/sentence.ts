/** Renders sentences whose names can be clicked. */

import type { Phrase, Sentence } from "../../checker/sentence.js";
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
