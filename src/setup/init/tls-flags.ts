/** Reads the options for TLS in the commands that users paste, such as curl and redis-cli. */

import { isIP } from "node:net";
import { homedir } from "node:os";
import type { TlsSettings } from "../../store/database/tls.js";

/** The flags of curl, grpcurl, redis-cli, ncat and openssl s_client, by the field that they set. */
const FLAGS = [
  ["ca", /^--?(?:cacert|CAfile|ssl-trustfile)$/],
  ["cert", /^--?(?:cert|E|ssl-cert)$/],
  ["key", /^--?(?:key|ssl-key)$/],
  ["serverName", /^--?(?:servername|authority|sni|ssl-servername)$/],
] as const;

/** Separates the flags for TLS from the other arguments of a command. */
export function takeTlsFlags(args: readonly string[]): {
  tls: {
    ca?: string | undefined;
    insecure?: boolean | undefined;
    cert?: string | undefined;
    key?: string | undefined;
    serverName?: string | undefined;
  };
  others: string[];
} {
  const tls: { -readonly [field in keyof TlsSettings]: TlsSettings[field] } = {};
  const others: string[] = [];
  const remaining = [...args];
  while (remaining.length > 0) {
    const word = remaining.shift()!;
    const [flag = "", value] = word.split(/=(.*)/);
    const [field] = FLAGS.find(([, pattern]) => pattern.test(flag)) ?? [];
    if (field !== undefined) {
      tls[field] = (value ?? remaining.shift())?.replace(/^~(?=\/)/, homedir());
    } else if (/^--?insecure$/.test(word)) {
      tls.insecure = true;
    } else {
      others.push(word);
    }
  }
  return { tls, others };
}

/** Adds the host of a pasted address as the name of the server, unless the default fits it. */
export function nameServer(tls: TlsSettings, host: string): TlsSettings {
  const isName = /^[\w.-]+$/.test(host) && isIP(host) === 0 && host !== "localhost";
  return isName ? { serverName: host, ...tls } : tls;
}
