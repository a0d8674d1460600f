/** The TCP and UDP sockets of processes, from /proc, or from lsof where there is no /proc. */

import { existsSync, readdirSync, readFileSync, readlinkSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { endianness } from "node:os";
import type { Address } from "../network/endpoint.js";
import { findExecutable, runWithin, TOOL_TIMEOUT_MS } from "./run-program.js";

export interface SocketInfo {
  readonly protocol: "TCP" | "UDP";
  /** The host is `ANY_HOST` for a socket that receives on all addresses. */
  readonly local: Address;
  /** The other end, or null if the socket listens or is not connected. */
  readonly remote: Address | null;
}

export const ANY_HOST = "*";

/**
 * The sockets that each group of processes has open, or null if they cannot be seen, like those of
 * another user. `inNetworkOf` is a process in their network namespace.
 */
export async function listSockets(
  groups: readonly (readonly number[])[],
  inNetworkOf: number | "self" = "self",
): Promise<readonly (readonly SocketInfo[])[] | null> {
  if (!existsSync("/proc/self/net/tcp")) return listSocketsWithLsof(groups);
  const table = readSocketTable(inNetworkOf);
  const inodes = groups.map((pids) => pids.flatMap(listSocketInodes));
  if (inodes.flat().includes(null)) return null;
  return inodes.map((own) => table.filter(({ inode }) => own.includes(inode)));
}

export interface TableEntry extends SocketInfo {
  /** The inode is 0 if the connection was closed, and the kernel remembers it for a minute. */
  readonly inode: number;
  /** Whether it is a TCP socket that was closed, and whose close has not been acknowledged. */
  readonly isClosing: boolean;
}

/** FIN_WAIT1, LAST_ACK and CLOSING, as /proc writes them. */
const CLOSING_STATES = ["04", "09", "0B"];

/** All sockets in the network namespace of a process. Empty without /proc. */
export function readSocketTable(
  pid: number | "self" = "self",
  protocols: readonly SocketInfo["protocol"][] = ["TCP", "UDP"],
): readonly TableEntry[] {
  return protocols.flatMap((protocol) =>
    ["", "6"].flatMap((version) =>
      readTable(`/proc/${pid}/net/${protocol.toLowerCase()}${version}`).map((line) =>
        parseSocket(protocol, line),
      ),
    ),
  );
}

/**
 * The addresses at which the network namespace of a process accepts TCP connections. For each table
 * the kernel may visit the buckets of the whole machine, about 8 ms. So this function skips empty
 * tables, and does not block the clients.
 */
export async function listListeners(pid: number): Promise<readonly Address[]> {
  const tables = (["", "6"] as const).map(async (version) =>
    /^TCP6?: inuse 0\b/m.test(readText(`/proc/${pid}/net/sockstat${version}`))
      ? []
      : readTcpTable(pid, version),
  );
  const sockets = (await Promise.all(tables)).flat();
  return sockets.flatMap(({ local, remote }) => (remote === null ? [local] : []));
}

/**
 * The number of TCP sockets in the network namespace of a process that are not connected: listeners,
 * and those that are just being opened or closed. The kernel has these figures at hand.
 */
export function countUnconnected(pid: number): number {
  const inUse = ["", "6"].map((version) =>
    Number(/^TCP6?: inuse (\d+)/m.exec(readText(`/proc/${pid}/net/sockstat${version}`))?.[1] ?? 0),
  );
  // The ninth number of this line is CurrEstab.
  const [, connected] = /^Tcp:(?: -?\d+){8} (\d+)/m.exec(readText(`/proc/${pid}/net/snmp`)) ?? [];
  return inUse[0]! + inUse[1]! - Number(connected);
}

/**
 * The TCP sockets of one version of IP in the network namespace of a process. Empty if the process
 * has ended.
 */
export const readTcpTable = async (
  pid: number,
  version: "" | "6",
): Promise<readonly TableEntry[]> =>
  splitTable(await readNetFile(pid, `tcp${version}`)).map((line) => parseSocket("TCP", line));

/** Whether a program in the network namespace of a process has ever received a UDP datagram. */
export const hasReceivedDatagrams = (pid: number): boolean =>
  // The first number of this line is InDatagrams.
  !readTable(`/proc/${pid}/net/snmp`).some((line) => line.startsWith("Udp: 0 "));

const readNetFile = (pid: number, name: string): Promise<string> =>
  readFile(`/proc/${pid}/net/${name}`, "utf8").catch(() => "");

function parseSocket(protocol: SocketInfo["protocol"], line: string): TableEntry {
  const [, local = "", remote = "", state = "", , , , , , inode = ""] = line.trim().split(/\s+/);
  const other = parseHexAddress(remote);
  return {
    protocol,
    local: parseHexAddress(local),
    remote: other.port === 0 ? null : other,
    inode: Number(inode),
    isClosing: CLOSING_STATES.includes(state),
  };
}

/** The lines after the heading. */
const splitTable = (text: string): readonly string[] => text.trimEnd().split("\n").slice(1);

const readTable = (path: string): readonly string[] => splitTable(readText(path));

function readText(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    // No /proc, or no IPv6.
    return "";
  }
}

/** Parses "0100007F:1F90". IPv4 addresses in IPv6 sockets are returned as IPv4 addresses. */
function parseHexAddress(text: string): Address {
  const [hex = "", portHex = ""] = text.split(":");
  const port = Number.parseInt(portHex, 16);
  const bytes = Buffer.from(hex, "hex");
  if (endianness() === "LE") bytes.swap32();
  if (bytes.every((byte) => byte === 0)) return { host: ANY_HOST, port };

  const digits = bytes.toString("hex");
  if (bytes.length === 4 || /^0{20}ffff/.test(digits)) {
    return { host: bytes.subarray(-4).join("."), port };
  }
  return { host: new URL(`http://[${digits.replaceAll(/(.{4})(?!$)/g, "$1:")}]`).hostname, port };
}

/**
 * The inodes of the sockets that a process has open. The list contains null if the descriptors of
 * the process are hidden.
 */
function listSocketInodes(pid: number): readonly (number | null)[] {
  const inodes: (number | null)[] = [];
  const attempt = (read: () => void): void => {
    try {
      read();
    } catch (error) {
      // Other errors mean that the process has ended, or has closed the descriptor. The kernel also
      // hides the descriptors of a process that is ending, which has no memory any more.
      if ((error as NodeJS.ErrnoException).code === "EACCES" && hasMemory(pid)) inodes.push(null);
    }
  };
  attempt(() => {
    for (const fd of readdirSync(`/proc/${pid}/fd`)) {
      attempt(() => {
        const inode = /^socket:\[(\d+)\]$/.exec(readlinkSync(`/proc/${pid}/fd/${fd}`))?.[1];
        if (inode !== undefined) inodes.push(Number(inode));
      });
    }
  });
  return inodes;
}

const hasMemory = (pid: number): boolean =>
  readTable(`/proc/${pid}/status`).some((line) => line.startsWith("VmSize"));

/** Like `listSockets`, but asks lsof. It is exported for tests, which compare it with /proc. */
export async function listSocketsWithLsof(
  groups: readonly (readonly number[])[],
): Promise<readonly (readonly SocketInfo[])[] | null> {
  const lsof = findExecutable("lsof");
  if (lsof === null) return null;
  if (groups.flat().length === 0) return groups.map(() => []);

  const args = ["-nPw", "-a", "-i", "-p", groups.flat().join(), "-F", "Pn"];
  const { exitCode, stdout } = await runWithin(TOOL_TIMEOUT_MS, [lsof, ...args]);
  // lsof exits with 1 if one of the processes has no socket.
  if (exitCode !== 0 && exitCode !== 1) return null;

  // Each line is a field: p process, P protocol, n addresses.
  const processes = stdout.split(/^p/m).map((text) => ({
    pid: Number.parseInt(text, 10),
    sockets: [...text.matchAll(/^P(TCP|UDP)\nn([^\s>]+):(\d+)(?:->(\S+):(\d+))?$/gm)].map(
      ([, protocol, host = "", port, remoteHost, remotePort]): SocketInfo => ({
        protocol: protocol === "TCP" ? "TCP" : "UDP",
        local: { host, port: Number(port) },
        remote: remoteHost === undefined ? null : { host: remoteHost, port: Number(remotePort) },
      }),
    ),
  }));
  return groups.map((pids) =>
    processes.flatMap(({ pid, sockets }) => (pids.includes(pid) ? sockets : [])),
  );
}

/** Whether the socket accepts TCP connections to the address. */
export const listensAt = (
  { protocol, local, remote }: SocketInfo,
  { host, port }: Address,
): boolean =>
  protocol === "TCP" &&
  remote === null &&
  local.port === port &&
  (local.host === host || local.host === ANY_HOST);
