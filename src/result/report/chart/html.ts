/**
 * HTML templates that escape their values.
 *
 * Everything from a run (keys, values, errors, node names) is untrusted: `html` escapes every value
 * unless it is itself the result of `html`. `trusted` is the only exception, for kvtest's own
 * styles and scripts.
 */

import { escapeInvisible } from "../../diagnosis/format.js";

/** Markup that is safe to put into a page. */
export class Html {
  readonly markup: string;
  constructor(markup: string) {
    this.markup = markup;
  }
}

export type Content = Html | string | number | null | readonly Content[];

/**
 * A template tag: ``html`<b>${text}</b>` ``. Nulls are omitted, arrays are joined without a
 * separator.
 */
export const html = (strings: TemplateStringsArray, ...contents: readonly Content[]): Html => {
  let markup = strings[0] ?? "";
  for (const [i, content] of contents.entries()) {
    markup += markupOf(content) + (strings[i + 1] ?? "");
  }
  return new Html(markup);
};

/** Marks markup as safe. Never use it for data of a run. */
export const trusted = (markup: string): Html => new Html(markup);

export const EMPTY_HTML = new Html("");

const markupOf = (content: Content): string => {
  if (content === null) return "";
  if (content instanceof Html) return content.markup;
  if (typeof content === "string") return escapeText(content);
  if (typeof content === "number") return String(content);
  return content.map(markupOf).join("");
};

const ENTITIES: { readonly [character: string]: string } = {
  "&": "&amp;",
  "<": "&lt;",
  ">": "&gt;",
  '"': "&quot;",
  "'": "&#39;",
};

/** Escapes a text so that it is safe between tags and inside quoted attributes. */
export const escapeText = (text: string): string =>
  escapeInvisible(text).replace(/[&<>"']/g, (character) => ENTITIES[character] ?? "");

/**
 * Serializes a value for a script element. Every `<` is escaped, so that the text can contain
 * neither `</script` nor `<!--`.
 */
export const jsonInScript = (value: unknown): Html =>
  new Html(
    JSON.stringify(value).replace(
      /[<\u2028\u2029]/g,
      (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`,
    ),
  );
