/** Formats requests and replies for people. */

import type { Exchange, Reply } from "./client.js";
import { hideSecrets } from "./secrets.js";

const SHOWN_LENGTH = 300;

export function shorten(text: string, length = SHOWN_LENGTH): string {
  const line = hideSecrets(text.slice(0, 2 * length).replaceAll(/[\s\p{Cc}]+/gu, " ")).trim();
  return line.length > length ? `${line.slice(0, length)}...` : line;
}

export const formatReply = ({ status, code, text }: Reply, length?: number): string =>
  `${code === undefined ? status : code && `(${code})`} ${shorten(text, length)}`.trim();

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
