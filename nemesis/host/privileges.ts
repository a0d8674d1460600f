/** What this process may do, and the user whom root gives untrusted programs to. */

import { existsSync, readFileSync } from "node:fs";

/**
 * The user that runs untrusted programs, which is "daemon" or "bin" on every Linux. PostgreSQL
 * requires that the user has a name, and "nobody" is shared by too many.
 */
export const USER_ID = 1;

/** Words that run the rest of a command as that user. */
export const AS_USER = [
  "setpriv",
  `--reuid=${USER_ID}`,
  `--regid=${USER_ID}`,
  "--clear-groups",
  "--no-new-privs",
];

/**
 * Whether this process can run programs as another user. An ordinary user cannot, even one who is
 * root in a user namespace of their own.
 */
export const canChangeUser = (): boolean =>
  process.getuid?.() === 0 && !/^\s*0\s+\d+\s+1\s*$/.test(readIfPresent("/proc/self/uid_map"));

const CAP_SYS_ADMIN = 21n;

/** Whether this process may create namespaces and mount file systems. */
export function canMount(): boolean {
  const capabilities = /^CapEff:\s*(\w+)/m.exec(readIfPresent("/proc/self/status"))?.[1] ?? "0";
  return ((BigInt(`0x${capabilities}`) >> CAP_SYS_ADMIN) & 1n) === 1n;
}

/**
 * Options of unshare with which an ordinary user may create the other namespaces, and keeps the
 * user number.
 */
export const listUserOptions = (): readonly string[] =>
  canMount() || process.getuid?.() === 0 ? [] : ["--user", "--map-current-user", "--keep-caps"];

const readIfPresent = (path: string): string =>
  existsSync(path) ? readFileSync(path, "utf8") : "";
