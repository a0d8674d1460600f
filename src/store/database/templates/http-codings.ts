/** Unpacks the body of an HTTP reply that the server has compressed (RFC 9110, 8.4). */

import { isUtf8 } from "node:buffer";
import type { IncomingMessage } from "node:http";
import { brotliDecompressSync, inflateRawSync, unzipSync } from "node:zlib";
import { errorMessage } from "../../../../checker/base/text.js";
import { type Limits, ReplyTooLarge } from "./template.js";

/** @throws RangeError if the result would be longer than `maxOutputLength` */
type Decoder = (
  bytes: Buffer,
  options: { readonly maxOutputLength: number },
) => Buffer | Promise<Buffer>;

/** The lower half of the first byte of the zlib format. Some servers send `deflate` without that wrapper. */
const ZLIB_METHOD = 8;

const DECODERS = new Map<string, Decoder>([
  ["gzip", unzipSync],
  ["x-gzip", unzipSync],
  [
    "deflate",
    (bytes, options) =>
      (bytes[0]! & 0x0f) === ZLIB_METHOD
        ? unzipSync(bytes, options)
        : inflateRawSync(bytes, options),
  ],
  ["br", brotliDecompressSync],
  ["zstd", decodeZstd],
]);

/** The codings that leave nothing to undo. Node.js has already joined the chunks. */
const PLAIN = ["", "identity", "chunked"];

/** @throws if the body is not what its headers say, or is too large once it is unpacked */
export async function decodeBody(
  body: Buffer,
  response: IncomingMessage,
  limits: Limits,
): Promise<Buffer> {
  const { "content-encoding": ofContent = "", "transfer-encoding": ofTransfer = "" } =
    response.headers;
  const codings = `${ofContent},${ofTransfer}`
    .split(",")
    .map((coding) => coding.trim().toLowerCase())
    .filter((coding) => !PLAIN.includes(coding));
  if (body.length === 0) return body;

  let bytes = body;
  for (const coding of codings.toReversed()) {
    const decode: Decoder = DECODERS.get(coding) ?? requireText;
    try {
      bytes = await decode(bytes, { maxOutputLength: limits.bytesMax });
    } catch (error) {
      if (error instanceof RangeError) throw new ReplyTooLarge(limits, response.statusCode);
      const message = `the reply cannot be read as Content-Encoding ${coding}: ${errorMessage(error)}`;
      throw new Error(message, { cause: error });
    }
  }
  return bytes;
}

/** Some servers name a character set as the coding of a plain text. */
function requireText(bytes: Buffer): Buffer {
  if (isUtf8(bytes)) return bytes;
  throw new Error(`expected one of ${[...DECODERS.keys()].join(", ")} in Accept-Encoding`);
}

async function decodeZstd(
  bytes: Buffer,
  { maxOutputLength }: Parameters<Decoder>[1],
): Promise<Buffer> {
  const { Decompress } = await import("fzstd");
  const chunks: Buffer[] = [];
  let length = 0;
  const decoder = new Decompress((chunk) => {
    length += chunk.length;
    if (length > maxOutputLength) throw new RangeError("the result is too long");
    chunks.push(Buffer.from(chunk));
  });
  decoder.push(bytes, true);
  return Buffer.concat(chunks);
}
