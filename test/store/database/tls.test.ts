/** Tries each TLS setting of a definition against each kind of certificate, with real handshakes. */

import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { type AddressInfo, connect } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { createServer, type TlsOptions } from "node:tls";
import { expect, test } from "vitest";
import {
  createTlsOptions,
  loadTls,
  openSocket,
  type TlsSettings,
} from "../../../src/store/database/tls.js";
import { createCertificates } from "./certificates.js";

const dir = await createCertificates();
const read = (file: string): string => readFileSync(join(dir, file), "utf8");
const readIdentity = (name: string) => ({ cert: read(`${name}.pem`), key: read(`${name}.key`) });

const KINDS = ["localhost", "other-host", "expired", "other-authority", "self-signed"];

function load(written: TlsSettings): TlsSettings {
  const loaded = loadTls(written, dir);
  if (!loaded.ok) throw new Error(loaded.problems.join("\n"));
  return loaded.value;
}

/** Whether a client with these settings gets the greeting of a node that it knows as `host`. */
async function connects(settings: TlsSettings, node: TlsOptions, host = "127.0.0.1") {
  const server = createServer(node, (socket) => socket.on("error", () => undefined).end("hello"));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;

  const endpoint = { name: "n1", host, port, connect: () => connect(port, "127.0.0.1") };
  const greeting = await text(openSocket(endpoint, settings)).catch(() => null);
  server.close();
  return greeting === "hello";
}

async function listAccepted(settings: TlsSettings, host?: string): Promise<readonly string[]> {
  const accepted: string[] = [];
  for (const kind of KINDS) {
    if (await connects(settings, readIdentity(kind), host)) accepted.push(kind);
  }
  return accepted;
}

test.each<[TlsSettings, readonly string[]]>([
  [{}, []],
  [{ insecure: false }, []],
  [{ serverName: "db.example" }, []],
  [{ cert: "client.pem", key: "client.key" }, []],
  [{ ca: "ca.pem" }, ["localhost", "other-host"]],
  [{ ca: "ca.pem", serverName: "db.example" }, ["localhost", "other-host"]],
  [{ ca: "stranger.pem" }, ["other-authority"]],
  [{ insecure: true }, KINDS],
  [{ insecure: true, ca: "ca.pem" }, KINDS],
])("a client with %j accepts exactly the certificates %j", async (written, accepted) => {
  expect(await listAccepted(load(written))).toEqual(accepted);
});

test.each<[TlsSettings, string, string]>([
  [{}, "127.0.0.1", "localhost"],
  [{}, "db.example", "other-host"],
  [{ serverName: "db.example" }, "localhost", "other-host"],
])(
  "of a public authority, a client with %j for %s accepts only the certificate %s",
  async (written, host, accepted) => {
    const settings = load(written);
    // No public authority signs for a test, so ours joins them, for this client only.
    createTlsOptions(settings, host).secureContext.context.addCACert(read("ca.pem"));
    expect(await listAccepted(settings, host)).toEqual([accepted]);
  },
);

test.each<[TlsSettings, boolean]>([
  [{}, false],
  [{ cert: "client.pem", key: "client.key" }, true],
  [{ cert: "client-with-key.pem" }, true],
  [{ cert: "other-authority.pem", key: "other-authority.key" }, false],
])("a node that wants a client certificate serves %j: %s", async (written, isServed) => {
  writeFileSync(join(dir, "client-with-key.pem"), read("client.pem") + read("client.key"));
  const node = { ...readIdentity("localhost"), ca: read("ca.pem"), requestCert: true };
  expect(await connects(load({ ca: "ca.pem", ...written }), node)).toBe(isServed);
});

test.each([{ ca: "missing.pem" }, { cert: "client.pem" }, { cert: "client.pem", key: "ca.key" }])(
  "the files of %j are refused before any connection",
  (written) => {
    expect(loadTls(written, dir).ok).toBe(false);
  },
);
