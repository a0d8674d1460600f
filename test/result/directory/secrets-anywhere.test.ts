/** A secret of any length, at any place of a request, a reply or a log line, reaches no output. */

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import * as fc from "fast-check";
import { afterAll, expect, test } from "vitest";
import { hideSecretsInLogs, markLogs } from "../../../src/cluster/log-secrets.js";
import { previewValue } from "../../../src/core/encoding.js";
import { formatExchange } from "../../../src/core/exchange-text.js";
import { SecretFinder } from "../../../src/core/find-secrets.js";
import {
  addKnownSecrets,
  cutOutsideSecrets,
  hideInMessage,
  hideSecrets,
} from "../../../src/core/secrets.js";
import { hideInEvent } from "../../../src/result/directory/hide-in-event.js";
import { spellExchange } from "../../../src/result/directory/requests-file.js";
import { openRunLog } from "../../../src/result/directory/run-log.js";
import { freshDir } from "../../cli/kvtest.js";
import { chooseSeed, rounds } from "../../support/rounds.js";

const toBase64 = (text: string, alphabet: "base64" | "base64url" = "base64"): string =>
  Buffer.from(text).toString(alphabet);
const escapeAll = (text: string): string =>
  Buffer.from(text).toString("hex").replaceAll(/../g, "%$&");

/** What programs do to a secret. `before` is the text that they encode together with it. */
const ENCODINGS: { readonly [name: string]: (secret: string, before: string) => string } = {
  plain: (secret) => secret,
  JSON: (secret) => JSON.stringify(secret).replaceAll("/", "\\/"),
  URL: (secret) => encodeURIComponent(secret),
  "URL, twice": (secret) => encodeURIComponent(encodeURIComponent(secret)),
  "URL, each byte": escapeAll,
  form: (secret) => new URLSearchParams({ q: secret }).toString(),
  Base64: (secret, before) => toBase64(`${before}${secret}!`),
  "Base64 for URLs": (secret, before) => toBase64(before + secret, "base64url"),
  "Base64 in a URL": (secret, before) => encodeURIComponent(toBase64(before + secret)),
  "wrapped Base64": (secret, before) => toBase64(before + secret).replaceAll(/.{76}/g, "$&\n"),
};

const ALPHABETS = [
  "0123456789abcdef",
  "abcXYZ0189+/",
  'aB3 "\\/%&=?é€',
  "abcdefghijklmnopqrstuvwxyz",
];
const secrets = fc
  .tuple(fc.constantFrom(...ALPHABETS), fc.constantFrom(6, 9, 20, 128, 700, 2500))
  .chain(([alphabet, length]) =>
    fc.string({
      unit: fc.constantFrom(...Array.from(alphabet)),
      minLength: length,
      maxLength: length,
    }),
  )
  .filter((secret) => secret.trim() === secret);

/** Whether the text has 8 characters of the secret in a row, or all of a shorter one. */
function hasPart(text: string, secret: string): boolean {
  const length = Math.min(8, secret.length);
  const listParts = (whole: string): readonly string[] =>
    Array.from({ length: whole.length - length + 1 }, (_, at) => whole.slice(at, at + length));
  const parts = new Set(listParts(secret));
  return length >= 6 && listParts(text).some((part) => parts.has(part));
}

let copies = 0;

/** A process never forgets a secret. So a copy of the module learns it, and lends it until the next call. */
async function lendSecrets(values: { readonly [name: string]: string }): Promise<void> {
  const path = `../../../src/core/secrets.ts?copy=${copies++}`;
  const copy = (await import(path)) as typeof import("../../../src/core/secrets.js");
  copy.addSecrets(values);
  addKnownSecrets(copy.listKnownSecrets());
}

afterAll(() => addKnownSecrets({ values: [], names: [] }));

/** Everything that kvtest makes of a foreign text. */
function listOutputs(text: string, cut: number): { readonly [name: string]: string } {
  const dir = freshDir();
  mkdirSync(join(dir, "logs"));
  writeFileSync(join(dir, "logs/n1.log"), text);
  markLogs(dir);
  hideSecretsInLogs(dir);

  const { log, close } = openRunLog(dir);
  log(text, { text });
  close();

  const request = { method: "PUT", path: text, headers: { "x-id": text }, body: text };
  const exchange = { node: "n1", request, reply: { status: 500, text }, tookMs: 1 };
  const event = { index: 0, time: 0, process: 0, type: "fail", f: "read", key: "k" } as const;
  return {
    "the log of a node": readFileSync(join(dir, "logs/n1.log"), "utf8"),
    "the log of kvtest": readFileSync(join(dir, "kvtest.log"), "utf8"),
    "the history": JSON.stringify(hideInEvent({ ...event, value: text, error: `error: ${text}` })),
    "a bug report": JSON.stringify(spellExchange({ ...exchange, operation: 0, time: 0 })),
    "a trace": formatExchange(exchange).join("\n"),
    "a value": previewValue(text),
    "a message": hideInMessage(text),
    "a text that was cut": hideSecrets(cutOutsideSecrets(text, cut)),
  };
}

test("no output has a part of a secret, however that is encoded and wherever it stands", async () => {
  const seen = new Set<string>();
  const property = fc.asyncProperty(
    secrets,
    fc.constantFrom(...Object.keys(ENCODINGS)),
    fc.constantFrom("", "a", "ab"),
    fc.nat(1100),
    fc.nat(40),
    async (secret, encoding, before, place, depth) => {
      const encoded = ENCODINGS[encoding]!(secret, before);
      const text = `${"_".repeat(place)} ${encoded} end`;
      // The ends of a form in Base64 belong to the neighbours of the secret.
      const own = encoding.includes("Base64") ? encoded.slice(4, -5) : encoded;
      expect(hasPart(text, encoded)).toBe(true);

      await lendSecrets({ TOKEN: secret });
      for (const [name, output] of Object.entries(listOutputs(text, place + depth))) {
        expect(hasPart(output, own), `${name}: ${output.slice(place - 10)}`).toBe(false);
      }
      seen.add(encoding);
    },
  );
  await fc.assert(property, {
    seed: chooseSeed("secrets"),
    numRuns: 20 + rounds(300),
    endOnFailure: true,
  });
  expect(seen.size).toBeGreaterThan(5);
});

const find = (value: string, text: string): readonly string[] =>
  new SecretFinder([{ value, reach: "parts" }]).find(text).map((span) => text.slice(...span));

test.each([
  ["its start", "token f3a9c07be1… refused", ["f3a9c07be1"]],
  ["its middle", "…07be15d2846a…", ["07be15d2846a"]],
  ["its lines", "is f3a9c\n   07be15d2846ab0\nnext", ["f3a9c\n   07be15d2846ab0"]],
  ["nothing of another value", "f3a9c17be15e2846ab1", []],
])("where a store has cut or wrapped a secret, kvtest finds %s", (_, text, found) => {
  expect(find("f3a9c07be15d2846ab0", text)).toEqual(found);
});

test("the words of a secret are no secrets, and a short one is found only as a word", async () => {
  expect(find("connection-of-7", "connection refused")).toEqual([]);
  await lendSecrets({ TOKEN: "q7Z", PASSWORD: "root" });
  expect(hideSecrets("Bearer q7Z, aq7Zb, root")).toBe("Bearer ***, aq7Zb, root");
});

test("a log keeps its number of lines, and a login that is cut keeps no part of its password", async () => {
  await lendSecrets({ TOKEN: "Zq81mLp0Xv55Ka" });
  expect(hideSecrets("a Zq81mLp\n0Xv55Ka\nb")).toBe("a ***\n***\nb");
  expect(cutOutsideSecrets("redis://ann:unknown-password@db", 20)).toBe("redis://ann:***");
});
