/**
 * Prepares kvtest's sentences for snapshots. A snapshot should hold only the sentence that the test
 * is about, and be the same on every machine.
 */

import { tmpdir } from "node:os";
import { expect } from "vitest";

/**
 * Asserts that the text begins with this status, and returns the rest of it. The status stays out
 * of the snapshot, so that `vitest -u` cannot accept a wrong verdict.
 */
export function expectStatus(status: string, text: string): string {
  const prefix = new RegExp(`^${status}(: | {2})`);
  expect(text).toMatch(prefix);
  return text.replace(prefix, "");
}

/** The lines that mention a flag, a file or a value. There must be at least one. */
export function linesWith(text: string, part: string): string {
  expect(text).toContain(part);
  const lines = text.split("\n").filter((line) => line.includes(part));
  return lines.map((line) => line.trim()).join("\n");
}

export function lastLine(text: string): string {
  return text.trim().split("\n").at(-1)!.trim();
}

/** Replaces each temporary folder of the tests by `<dir>`. */
export function hideFolders(text: string): string {
  const parent = process.env["FOLDER_OF_TESTS"] ?? tmpdir();
  const marked = text.replaceAll(`${parent}/`, "<dir>").replaceAll(`${tmpdir()}/`, "<dir>");
  return marked.replaceAll(/<dir>[\w-]+/g, "<dir>");
}

/** Replaces each number by `#`, for sentences whose figures depend on the course of a run. */
export function hideNumbers(text: string): string {
  return text.replaceAll(/\d+([.,]\d+)*/g, "#");
}

/** Leaves out the middle of long lists, so that a new option or fault changes few snapshots. */
export function shortenLists(text: string): string {
  return text.replaceAll(/((?:, [\w .-]+){2})(?:, [\w .-]+){7,}, /g, "$1, …, ");
}

/** The message of the error that the function must throw. */
export function catchMessage(fail: () => unknown): string {
  try {
    fail();
  } catch (error) {
    if (error instanceof Error) return error.message;
    throw error;
  }
  return expect.unreachable("nothing was thrown");
}
