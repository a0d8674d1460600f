/**
 * Encodes and decodes UTF-8 with the platform's functions. Every JavaScript runtime has them, but
 * this folder's type libraries do not.
 */

import type { Bytes } from "./growable.js";

declare const TextDecoder: new (
  label: string,
  options: { fatal: boolean; ignoreBOM: boolean },
) => { decode(bytes: Uint8Array): string };
declare const TextEncoder: new () => { encode(text: string): Uint8Array };

const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
const encoder = new TextEncoder();

/** Starting the platform's decoder takes longer than decoding a short ASCII text. */
const SHORT = 24;
/** The number of arguments of a call is limited. */
const ARGUMENTS_MAX = 4096;

export const encodeUtf8 = (text: string): Uint8Array => encoder.encode(text);

/** Several times faster than `encodeUtf8` for short ASCII texts, because it allocates nothing. */
export function appendUtf8(text: string, bytes: Bytes): void {
  let at = 0;
  for (; at < text.length && text.charCodeAt(at) < 0x80; at++) bytes.push(text.charCodeAt(at));
  if (at === text.length) return;
  const rest = encodeUtf8(text.slice(at));
  bytes.append(rest, 0, rest.length);
}

/** One character for each byte, for input that may not be text. */
export function decodeLatin1(bytes: Uint8Array): string {
  let text = "";
  // Spreading the arguments would be slow.
  for (let at = 0; at < bytes.length; at += ARGUMENTS_MAX) {
    text += Reflect.apply(String.fromCharCode, null, bytes.subarray(at, at + ARGUMENTS_MAX));
  }
  return text;
}

/** @throws SyntaxError if the bytes are not UTF-8 */
export function decodeUtf8(bytes: Uint8Array, start: number, end: number): string {
  if (end - start <= SHORT) {
    let text = "";
    let at = start;
    for (; at < end && bytes[at]! < 0x80; at++) text += String.fromCharCode(bytes[at]!);
    if (at === end) return text;
  }
  try {
    return decoder.decode(bytes.subarray(start, end));
  } catch {
    throw new SyntaxError("not UTF-8");
  }
}
