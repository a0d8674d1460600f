/**
 * The viewer's worker: reads a file, checks its history and renders the page, with the same checkers as the command
 * line.
 */

import { Decompress } from "fzstd";
import * as z from "zod";
import { HistoryReader } from "../../../checker/history/reader.js";
import { checkHistory, HistoryError } from "../../../checker/check-history.js";
import { parseInitial } from "../../../checker/history/initial.js";
import { UnpackedSize } from "../../../checker/history/unpacked-size.js";
import { renderReportParts } from "../render.js";
import { VIEWER_WORKLOADS } from "../viewer-workloads.js";
import type { CheckResponse, CheckRequest } from "./viewer-messages.js";
import { errorMessage } from "../../../checker/base/text.js";

// The page's policy forbids code generation, which zod would otherwise try.
z.config({ jitless: true });

const PIECE = 1 << 20;

const send = (answer: CheckResponse, transfer: Transferable[] = []): void => postMessage(answer, { transfer });

const check = async ({ name, bytes, workload, map, initial }: CheckRequest): Promise<void> => {
  send({ kind: "progress", words: "Reading" });
  const wanted = VIEWER_WORKLOADS.find((each) => each === workload);
  const reader = new HistoryReader({
    map,
    workload: wanted === "list-append" || wanted === "rw-register" ? wanted : undefined,
  });
  for await (const piece of unpack(new Uint8Array(bytes))) reader.push(piece);
  const read = reader.end();
  if (!read.ok) {
    send({ kind: "problems", problems: read.problems, problemCount: read.problemCount });
    return;
  }
  send({ kind: "progress", words: `Checking ${read.history.operations.length.toLocaleString("en-US")} operations` });
  const { history, verdict, notes } = checkHistory(read, {
    workload: { name: wanted },
    initial: initial === "" ? undefined : parseInitial(initial),
  });
  send({ kind: "progress", words: "Drawing" });
  const { body, payload, packed } = await renderReportParts({
    config: null,
    history,
    verdict,
    title: name,
    notes,
  });
  const title = `${verdict.status}: ${name}`;
  send({ kind: "page", title, body: body.markup, payload, bytes: packed.bytes }, [packed.bytes.buffer]);
};

/** Gzip and zstd are detected from the content, not from the name. */
async function* unpack(bytes: Uint8Array<ArrayBuffer>): AsyncGenerator<Uint8Array, void> {
  const size = new UnpackedSize();
  size.addPacked(bytes.length);
  if (bytes[0] === 0x28 && bytes[1] === 0xb5 && bytes[2] === 0x2f && bytes[3] === 0xfd) {
    const ready: Uint8Array[] = [];
    const decompress = new Decompress((piece) => {
      size.addUnpacked(piece.length);
      ready.push(piece);
    });
    for (let at = 0; at < bytes.length; at += PIECE) {
      decompress.push(bytes.subarray(at, at + PIECE), at + PIECE >= bytes.length);
      yield* ready.splice(0);
    }
  } else if (bytes[0] === 0x1f && bytes[1] === 0x8b) {
    const reader = new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip")).getReader();
    for (let read = await reader.read(); !read.done; read = await reader.read()) {
      size.addUnpacked(read.value.length);
      yield read.value;
    }
  } else for (let at = 0; at < bytes.length; at += PIECE) yield bytes.subarray(at, at + PIECE);
}

addEventListener("message", (event: MessageEvent<CheckRequest>) => {
  check(event.data).catch((error: unknown) => {
    const message = `cannot be read: ${errorMessage(error)}`;
    const problems = error instanceof HistoryError ? error.problems : [{ line: 0, message }];
    send({ kind: "problems", problems, problemCount: problems.length });
  });
});
