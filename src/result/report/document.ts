/**
 * The HTML document around every page. A page is one file that needs no network. Its content
 * security policy allows only the page's own style and script, which it names by their hashes.
 */

import { createHash } from "node:crypto";
import { type Html, html, trusted } from "./chart/html.js";
import { type PageSummary, renderPageSummary } from "./page-summary.js";
import { readStyle } from "./style.js";

export interface DocumentParts {
  readonly title: string;
  readonly body: Html;
  readonly script?: string;
  /** What the index of runs shows of this page. */
  readonly summary?: PageSummary;
}

export function renderDocument({ title, body, script, summary }: DocumentParts): string {
  const style = readStyle();
  const code = script === undefined ? null : escapeScript(script);
  const scripts = code === null ? "" : `script-src ${hash(code)}; `;
  const policy = `default-src 'none'; ${scripts}style-src ${hash(style)}; img-src data:; base-uri 'none'; form-action 'none'`;

  return html`<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="${trusted(policy)}">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
${summary === undefined ? null : renderPageSummary(summary)}
<link rel="icon" href="data:,">
<title>${title}</title>
<style>${trusted(style)}</style>
</head>
<body>
${body}
${code === null ? null : html`<script>${trusted(code)}</script>`}
</body>
</html>
`.markup;
}

const hash = (text: string): string =>
  `'sha256-${createHash("sha256").update(text, "utf8").digest("base64")}'`;

/** Escapes a script for use in a script element, which must not end early. */
const escapeScript = (script: string): string =>
  script.replace(/<\/script/gi, "<\\/script").replace(/<!--/g, "<\\!--");
