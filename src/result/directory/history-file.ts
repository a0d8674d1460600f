/** Reads a history from a file or from standard input, and unpacks it if it is compressed. */

import { closeSync, openSync, readSync, statSync } from "node:fs";
import { Readable } from "node:stream";
import { errorMessage } from "../../../checker/base/text.js";
import {
  HistoryReader,
  type ReadOptions,
  type ReadResult,
} from "../../../checker/history/reader.js";
import { UnpackedSize } from "../../../checker/history/unpacked-size.js";
import { recordInput } from "../../core/inputs.js";
import { isDirectory } from "./files.js";
import { findStoredTest, isHistoryOfOneKey } from "./store-folder.js";

/**
 * A file is read in chunks of this size. Larger chunks would push the tables of the reader out of
 * the processor's cache.
 */
const CHUNK_BYTES = 1 << 16;
/** This many chunks of a pipe are kept, to show the user what its records look like. */
const CHUNKS_KEPT = 64;
const GZIP = [0x1f, 0x8b];
const ZSTD = [0x28, 0xb5, 0x2f, 0xfd];

/**
 * Reads the history at a path, where "-" is standard input and a folder of Jepsen stands for its
 * history. Gzip and zstd are recognised by their first bytes, not by the file name.
 *
 * A file that cannot be read, or is damaged, is a problem like any other, at line 0.
 *
 * A pipe can be read only once. So its beginning is added to `kept`, and a second call with the
 * same list reads that instead.
 */
export async function readHistoryFile(
  path: string,
  options: ReadOptions,
  kept: Uint8Array[] = [],
): Promise<ReadResult> {
  recordInput(path === "-" ? "/dev/stdin" : path);

  const stored = path === "-" ? null : findStoredTest(path);
  if (stored !== null) {
    const read = await readHistoryFile(stored.file, options);
    const notes = [`found ${stored.file}`, ...(read.notes ?? [])];
    return read.ok
      ? { ...read, notes, test: { ...read.test, ...stored.test } }
      : { ...read, notes };
  }

  let reader = new HistoryReader(options);
  try {
    if (/\.[ct]sv(?:\.gz|\.zst)?$/i.test(path)) {
      const { readTable } = await import("./table-file.js");
      return await readTable(unpacked(chunksOf(path)), options);
    }
    if (kept.length > 0) {
      for (const chunk of kept) reader.push(chunk);
    } else if (path !== "-" && isPlain(path)) {
      reader = new HistoryReader({ ...options, bytes: statSync(path).size });
      for (const chunk of chunksOf(path)) {
        reader.push(chunk);
        if (reader.hasGivenUp) break;
      }
    } else {
      const isPipe = path === "-" || !statSync(path).isFile();
      for await (const chunk of unpacked(path === "-" ? process.stdin : chunksOf(path))) {
        if (isPipe && kept.length < CHUNKS_KEPT) kept.push(chunk);
        reader.push(chunk);
        // The draft for --map needs the beginning of a pipe in an unknown format.
        if (reader.hasGivenUp && (!isPipe || kept.length === CHUNKS_KEPT)) break;
      }
    }
  } catch (error) {
    const message = `cannot be read: ${errorMessage(error)}`;
    return { ok: false, format: null, problems: [{ line: 0, message }], problemCount: 1 };
  }
  return excuseOtherKeys(path, reader.end());
}

/** The history of one key skips the indexes of the other keys, which can explain nothing. */
function excuseOtherKeys(path: string, read: ReadResult): ReadResult {
  if (!read.ok || read.foreign?.gap === undefined || !isHistoryOfOneKey(path)) return read;
  // Half of an operation is not among the events of other keys.
  if ((read.foreign.uninvoked ?? 0) > 0) return read;

  const note = `the file is in Jepsen's folder "independent", so the missing events are taken to be those of other keys`;
  return { ...read, foreign: { ...read.foreign, gap: undefined }, notes: [...read.notes, note] };
}

const begins = (bytes: Uint8Array, magic: readonly number[]): boolean =>
  magic.every((byte, at) => bytes[at] === byte);

/** Whether a path is the directory of a run, and not one of Jepsen. */
export const isRunDirectory = (path: string): boolean =>
  path !== "-" && isDirectory(path) && findStoredTest(path) === null;

/**
 * Whether a path is a regular file without compression. A pipe is not examined, because it can be
 * read only once.
 */
function isPlain(path: string): boolean {
  if (!statSync(path).isFile()) return false;
  const [first = new Uint8Array(0)] = chunksOf(path);
  return !begins(first, GZIP) && !begins(first, ZSTD);
}

/**
 * The chunks of a file. The chunks share a buffer, so each is valid only until the next is
 * requested.
 */
function* chunksOf(path: string): Generator<Uint8Array> {
  const descriptor = openSync(path, "r");
  try {
    const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
    for (let size = readSync(descriptor, chunk); size > 0; size = readSync(descriptor, chunk)) {
      yield chunk.subarray(0, size);
    }
  } finally {
    closeSync(descriptor);
  }
}

/** The chunks of a source, unpacked if its first bytes show that it is compressed. */
async function* unpacked(
  source: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): AsyncIterable<Uint8Array> {
  const size = new UnpackedSize();
  const chunks = copied(source, size);

  let head = Buffer.alloc(0);
  while (head.length < ZSTD.length) {
    const { done, value } = await chunks.next();
    if (done === true) break;
    head = Buffer.concat([head, value]);
  }

  const whole = prefixed(head, chunks);
  if (begins(head, ZSTD)) {
    yield* unzstd(whole, size);
  } else if (begins(head, GZIP)) {
    for await (const chunk of await gunzipped(Readable.from(whole, { objectMode: false }))) {
      size.addUnpacked(chunk.length);
      yield chunk;
    }
  } else {
    yield* whole;
  }
}

/** Counts the chunks of a source and copies them, because the source may reuse its buffer. */
async function* copied(
  source: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  size: UnpackedSize,
): AsyncGenerator<Uint8Array, void> {
  for await (const chunk of source) {
    size.addPacked(chunk.length);
    yield Buffer.from(chunk);
  }
}

/**
 * Unpacks a stream. An error of the source also ends the result, which `pipe` alone would not do.
 */
async function gunzipped(source: Readable): Promise<AsyncIterable<Uint8Array>> {
  const { createGunzip } = await import("node:zlib");
  const gunzip = createGunzip();
  source.on("error", (error) => gunzip.destroy(error));
  return source.pipe(gunzip);
}

async function* unzstd(
  source: AsyncIterable<Uint8Array>,
  size: UnpackedSize,
): AsyncIterable<Uint8Array> {
  const { Decompress } = await import("fzstd");
  const ready: Uint8Array[] = [];
  const decompress = new Decompress((chunk) => {
    size.addUnpacked(chunk.length);
    ready.push(chunk);
  });

  for await (const chunk of source) {
    decompress.push(chunk);
    yield* ready.splice(0);
  }
  decompress.push(new Uint8Array(0), true);
  yield* ready;
}

/** Puts `head`, which was read to detect the compression, back in front of the other chunks. */
async function* prefixed(
  head: Uint8Array,
  rest: AsyncIterator<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  if (head.length > 0) yield head;
  for (;;) {
    const { done, value } = await rest.next();
    if (done === true) return;
    yield value;
  }
}
