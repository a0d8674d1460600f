/** Formats requests and replies for people. */

import type { Exchange, Reply } from "./client.js";
import { cutOutsideSecrets, hideSecrets } from "./secrets.js";

/** Texts are cut to this many characters, which fit an error message into a line or two. */
const SHOWN_LENGTH = 300;

/** The text as one line of at most this length, with its secrets hidden. */
export function shorten(text: string, length = SHOWN_LENGTH): string {
  const line = hideSecrets(cutOutsideSecrets(text, 2 * length))
    .replaceAll(/[\s\p{Cc}]+/gu, " ")
    .trim();
  return line.length > length ? `${line.slice(0, length)}...` : line;
}

/**
 * The status and the beginning of the text, such as `404 not found` or `(NOT_FOUND) no such key`.
 */
export function formatReply({ status, code, text }: Reply, length?: number): string {
  const label = code === undefined ? status : code && `(${code})`;
  return `${label} ${shorten(text, length)}`.trim();
}

/** Two lines, the request and the reply, shortened and without headers, which may have secrets. */
export function formatExchange({
  node,
  request,
  reply,
  error,
}: Exchange): readonly [string, string] {
  const answer = reply === null ? `no reply: ${hideSecrets(String(error))}` : formatReply(reply);
  return [
    `${node} < ${shorten(`${request.method} ${request.path} ${request.body}`)}`,
    `${node} > ${answer}`.trimEnd(),
  ];
}
