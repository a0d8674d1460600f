/** Encrypts the connections that kvtest itself opens to the nodes of a definition. */

import { connect, isIP } from "node:net";
import { resolve } from "node:path";
import type { Duplex } from "node:stream";
import * as tls from "node:tls";
import * as z from "zod";
import { errorMessage, invalidValue } from "../../../checker/base/text.js";
import type { Address, Endpoint } from "../../core/endpoint.js";
import type { Parsed } from "../../core/fields.js";
import { readInput } from "../../core/inputs.js";
import { addSecrets } from "../../core/secrets.js";
import type { ParseResult } from "../../core/test-spec.js";

const pemFile = z
  .string()
  .regex(/^(?!\s*-----).+$/, "expected the path of a PEM file")
  .exactOptional();

const tlsFields = {
  /**
   * The file of a certificate authority. Every certificate that it has signed is accepted, whatever
   * host that names. Default: the public authorities, and the certificate must name `serverName`.
   */
  ca: pemFile,
  /** If true, any certificate is accepted, as with `curl -k`. */
  insecure: z.boolean().exactOptional(),
  /** The file with the certificate of the client. */
  cert: pemFile,
  /** The file with the private key of the client, without a passphrase. Default: `cert` has it. */
  key: pemFile,
  /** The name that the client asks for. Default: the node's host name, or else localhost. */
  serverName: z
    .string()
    .regex(/^(?![\d.]+$)[\w.-]+$/, "expected a host name")
    .exactOptional(),
};

/** The files are in PEM format, and their paths are relative to the definition. */
export interface TlsSettings extends Parsed<typeof tlsFields> {}
export const tlsSettings: z.ZodType<TlsSettings> = z
  .strictObject(tlsFields)
  .refine(({ cert, key }) => key === undefined || cert !== undefined, "expected cert with key");

/** Matches the errors of OpenSSL that mean a wrong setting, which no repetition cures. */
export const TLS_MISTAKE = /certificate|unknown ca|wrong version number|packet length too long/i;

export const TLS_ADVICE =
  'expected "ca: FILE" with the authority that signed the certificate, or "insecure: true" for any certificate, "cert" and "key" if the store wants a client certificate, and no "tls" if it has none';

/** Makes the paths absolute, and checks that the files can be used together. */
export function loadTls(written: TlsSettings, cwd: string): ParseResult<TlsSettings> {
  const settings = { ...written };
  for (const field of ["ca", "cert", "key"] as const) {
    const file = written[field];
    if (file !== undefined) settings[field] = resolve(cwd, file);
  }

  try {
    findContext(settings);
    return { ok: true, value: settings };
  } catch (error) {
    const why = `expected PEM files, and the key of the certificate without a passphrase: ${errorMessage(error)}`;
    const files = [written.ca, written.cert, written.key].filter(Boolean).join(", ");
    return { ok: false, problems: [invalidValue("tls", files, why)] };
  }
}

/** Parsing certificates takes longer than a request, so all connections share the result. */
const CONTEXTS = new WeakMap<TlsSettings, tls.SecureContext>();

function findContext(settings: TlsSettings): tls.SecureContext {
  if (!CONTEXTS.has(settings)) {
    const files = [settings.ca, settings.cert, settings.key ?? settings.cert];
    const [ca, cert, key] = files.map((file) => file && readInput(file));
    CONTEXTS.set(settings, tls.createSecureContext({ ca, cert, key }));
    addSecrets({ privateKey: key?.replaceAll(/^-----.*/gm, "") });
  }
  return CONTEXTS.get(settings)!;
}

/** The options of `tls.connect` for a node at this host. */
export function createTlsOptions(
  settings: TlsSettings,
  host: string,
): {
  secureContext: tls.SecureContext;
  servername: string;
  rejectUnauthorized: boolean;
  checkServerIdentity: (hostname: string, cert: tls.PeerCertificate) => Error | undefined;
} {
  return {
    secureContext: findContext(settings),
    servername: settings.serverName ?? (isIP(host) === 0 ? host : "localhost"),
    rejectUnauthorized: settings.insecure !== true,
    // kvtest chooses the addresses of the nodes, so the user's certificates cannot name them.
    checkServerIdentity: settings.ca === undefined ? tls.checkServerIdentity : () => undefined,
  };
}

/** Opens a connection to a node. It is encrypted if there are settings. */
export function openSocket(at: Address | Endpoint, settings?: TlsSettings): Duplex {
  const socket = "connect" in at ? at.connect() : connect(at.port, at.host);
  if (settings === undefined) return socket;
  return tls.connect({ ...createTlsOptions(settings, at.host), socket });
}
