/** Pastes each block of YAML of the manual into the suite of a store, and loads the result. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { isPlainObject, mergeWith, omit } from "es-toolkit";
import { expect, test } from "vitest";
import { parse, stringify } from "yaml";
import { loadSuite } from "../../src/config/suite.js";
import { PROTOCOL_NAMES } from "../../src/store/database/templates/protocols.js";
import { freshDir } from "../cli/kvtest.js";
import { listBlocks, PAGES, readPage } from "./pages.js";

interface Block {
  readonly database?: { readonly [field: string]: unknown };
}

const STORE = {
  name: "store",
  start: { command: "./store", args: ["{port}", "{snapshot-every}"] },
  settings: { "snapshot-every": 100 },
  http: { read: { path: "/{key}" }, write: { path: "/{key}" } },
};

/** The fields of the store that a block does not bring itself. */
function chooseStore({ database = {} }: Block): object {
  if ("name" in database || "extends" in database) return {};
  const isOtherProtocol = PROTOCOL_NAMES.some((name) => name !== "http" && name in database);
  return isOtherProtocol ? omit(STORE, ["http"]) : structuredClone(STORE);
}

const blocks = [...PAGES, "runs/gallery/README.md"].flatMap((page) =>
  listBlocks(readPage(page))
    // A workflow of GitHub is no suite.
    .filter(({ language, text }) => language === "yaml" && !/^jobs:/m.test(text))
    .map(({ text }, i) => ({ page, number: i + 1, text })),
);

test("the manual has blocks of YAML", () => {
  expect(blocks.length).toBeGreaterThan(25);
});

test.each(blocks)("block $number of $page works as it is pasted", async ({ text }) => {
  const block = parse(text) as Block;
  const suite = mergeWith({ database: chooseStore(block), run: {} }, block, (_, pasted: unknown) =>
    isPlainObject(pasted) ? undefined : pasted,
  );
  const file = join(freshDir(), "kvtest.config.yaml");
  writeFileSync(file, stringify(suite));

  expect((await loadSuite(file, 1)).tests).not.toEqual([]);
});
