/**
 * The files in which a node reports the assertions in its own code. Each start gets another one, because
 * the older SDKs of Antithesis empty their file when a program starts.
 */

import * as fs from "node:fs";
import { dirname, join } from "node:path";
import type { Assertion } from "../../checker/run/run-record.js";
import { attempt } from "../../nemesis/host/file-boundary.js";
import { readAt } from "../../nemesis/host/followed-file.js";
import { canChangeUser, USER_ID } from "../../nemesis/host/privileges.js";
import { parseAssertion, parseUnfinished, splitRecords } from "./assertion-text.js";
import type { LaunchCommand } from "./launch.js";

const VARIABLE = "ANTITHESIS_SDK_LOCAL_OUTPUT";

/** So much of a file is read at once. A longer assertion is unreadable. */
const CHUNK_BYTES = 2 ** 24;

interface OpenFile {
  readonly path: string;
  /** How much of it has been read. */
  position: number;
  /** The bytes that were read last. If the file no longer has them there, it was written anew. */
  last: Buffer;
  /** Its size and time when it was last read. */
  version: string;
}

export class AssertionFiles {
  readonly #node: string;
  readonly #folder: string;
  #starts = 0;
  /** The file of the latest start. */
  #file: OpenFile | null = null;
  readonly #unread: Assertion[] = [];

  constructor(node: string, folder: string) {
    this.#node = node;
    this.#folder = folder;
  }

  /** Gives a start its file. The earlier processes of the node must have ended. */
  wrapLaunch(launch: LaunchCommand & { readonly withoutRoot?: boolean }): LaunchCommand {
    this.#finishFile();
    const path = join(this.#folder, `${++this.#starts}.jsonl`);
    fs.mkdirSync(this.#folder, { recursive: true });
    fs.rmSync(path, { force: true, recursive: true });
    fs.writeFileSync(path, "", { flag: "wx" });
    // The node may run as another user. The SDK for C++ writes only to a file whose mode it can set.
    fs.chmodSync(path, 0o666);
    const { root, withoutRoot = false } = launch;
    const changesUser =
      root === undefined ? withoutRoot && canChangeUser() : root.user === "changed";
    if (changesUser) fs.lchownSync(path, USER_ID, USER_ID);
    this.#file = { path, position: 0, last: Buffer.alloc(0), version: "" };

    const writable = [...(launch.writable ?? []), this.#folder];
    return { ...launch, env: { ...launch.env, [VARIABLE]: path }, writable };
  }

  /** Returns the assertions that no earlier call has returned. */
  readNew(): readonly Assertion[] {
    this.#read({ isLast: false });
    return this.#unread.splice(0);
  }

  /** Removes the files, which may have secrets. `readNew` still returns what they had. */
  close(): void {
    this.#finishFile();
    fs.rmSync(this.#folder, { recursive: true, force: true });
    attempt(() => fs.rmdirSync(dirname(this.#folder)), undefined);
  }

  #finishFile(): void {
    this.#read({ isLast: true });
    this.#file = null;
  }

  /** Only the last time accepts a record without its end. */
  #read({ isLast }: { readonly isLast: boolean }): void {
    const file = this.#file;
    // The node may have removed its file, or put a link to a file of the user in its place.
    const stats = file && attempt(() => fs.lstatSync(file.path), null);
    if (file === null || !stats?.isFile()) return;

    const version = `${stats.size} ${stats.mtimeMs}`;
    if (version === file.version && !isLast) return;
    file.version = version;

    const { O_RDONLY, O_NOFOLLOW, O_NONBLOCK } = fs.constants;
    const fd = attempt(() => fs.openSync(file.path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK), null);
    if (fd === null) return;
    try {
      const { last } = file;
      if (!readAt(fd, file.position - last.length, last.length).equals(last)) {
        file.position = 0;
        file.last = Buffer.alloc(0);
      }

      for (let isFull = true; isFull && file.position < stats.size; ) {
        const bytes = readAt(fd, file.position, Math.min(CHUNK_BYTES, stats.size - file.position));
        isFull = bytes.length === CHUNK_BYTES;
        // In this encoding, each character is one byte.
        const { records, rest } = splitRecords(bytes.toString("latin1"));
        const isTooLong = rest.length === CHUNK_BYTES;
        for (const record of isTooLong ? [rest] : records) {
          this.#add(parseAssertion(decode(record)));
        }
        if (isLast && !isFull) this.#add(parseUnfinished(decode(rest)));

        const length = isTooLong ? bytes.length : bytes.length - rest.length;
        if (length > 0) file.last = bytes.subarray(0, length);
        file.position += length;
      }
    } finally {
      fs.closeSync(fd);
    }
  }

  #add(assertion: Omit<Assertion, "node"> | null): void {
    if (assertion !== null) this.#unread.push({ node: this.#node, ...assertion });
  }
}

const decode = (bytes: string): string => Buffer.from(bytes, "latin1").toString();
