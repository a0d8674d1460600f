/**
 * Turns text into bytes and back, with the platform's functions. Every JavaScript runtime has them,
 * but this folder's type libraries do not. Decoding is strict: to replace invalid bytes would make
 * different values equal.
 */

import type { Bytes } from "./growable.js";

declare const TextDecoder: new (
  label: string,
  options: { fatal: boolean; ignoreBOM: boolean },
) => { decode(bytes: Uint8Array, options?: { stream: boolean }): string };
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

/** Decodes the next piece of a file. An empty piece ends the file. */
export type DecodePiece = (bytes: Uint8Array) => string;

/**
 * Creates the decoder for a file that begins with `head`. The file is UTF-8, unless its byte order
 * mark says UTF-16. The mark is dropped. The decoder throws a SyntaxError for any other file.
 */
export function createFileDecoder(head: Uint8Array): DecodePiece {
  const encoding = ENCODING_OF_MARK.get(head.subarray(0, 2).join()) ?? "UTF-8";
  const ofFile = new TextDecoder(encoding, { fatal: true, ignoreBOM: false });
  return (bytes) => {
    let text: string;
    try {
      text = ofFile.decode(bytes, { stream: bytes.length > 0 });
    } catch {
      throw new SyntaxError(`it is not valid ${encoding} (save it as UTF-8)`);
    }
    if (text.includes("\0")) throw new SyntaxError(NULL_BYTE);
    return text;
  };
}

export const NULL_BYTE = "it has a null byte, as UTF-16 and binary files do (save it as UTF-8)";

const ENCODING_OF_MARK: ReadonlyMap<string, string> = new Map([
  ["255,254", "UTF-16LE"],
  ["254,255", "UTF-16BE"],
]);
