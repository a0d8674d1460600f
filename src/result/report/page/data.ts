/** Reads the data that the report embedded into the page. */

import { measurePacked, type OperationColumns, unpackOperations } from "../packed.js";
import type { PageDetails, Payload } from "../payload.js";

export interface PageData {
  readonly payload: Payload;
  readonly table: OperationColumns;
  readonly details: PageDetails;
}

export const readPageData = async (): Promise<PageData> => {
  // The same version of kvtest wrote the payload into this page, so it needs no validation.
  const payload = JSON.parse(textOf("payload")) as Payload;
  const bytes = await inflate(
    Uint8Array.from(atob(textOf("columns")), (character) => character.charCodeAt(0)),
  );
  const rest = new TextDecoder().decode(bytes.subarray(measurePacked(payload.packed)));
  const details = JSON.parse(rest) as PageDetails;
  return { payload, details, table: unpackOperations({ ...payload.packed, bytes }) };
};

const textOf = (id: string): string => document.getElementById(id)?.textContent ?? "";

/** Decompresses raw deflate data. */
const inflate = async (bytes: Uint8Array<ArrayBuffer>): Promise<Uint8Array<ArrayBuffer>> => {
  const stream = new Blob([bytes]).stream().pipeThrough(new DecompressionStream("deflate-raw"));
  return new Uint8Array(await new Response(stream).arrayBuffer());
};
