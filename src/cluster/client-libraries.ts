/** Finds and loads the client libraries, which users install as they need them. */

import { existsSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join, resolve } from "node:path";
import { packageFile } from "../../nemesis/host/package-file.js";

/** What kvtest loads, by the name that it gives to `require`. */
interface Libraries {
  "@grpc/grpc-js": typeof import("@grpc/grpc-js");
  "@redis/client": typeof import("@redis/client");
  amqplib: typeof import("amqplib");
  mongodb: typeof import("mongodb");
  "mysql2/promise": typeof import("mysql2/promise");
  nats: typeof import("nats");
  pg: typeof import("pg");
  protobufjs: typeof import("protobufjs");
  "protobufjs/ext/descriptor/index.js": typeof import("protobufjs/ext/descriptor/index.js");
}

interface Manifest {
  readonly version: string;
  readonly peerDependencies: { readonly [name: string]: string };
}

const readManifest = (file: string): Manifest => JSON.parse(readFileSync(file, "utf8"));

/** The versions of a library that kvtest works with, such as ">=5" or "^7.5". */
const readRange = (name: string): string | undefined =>
  readManifest(packageFile("package.json")).peerDependencies[name];

function isAllowed(version: string, range = ">=0"): boolean {
  const oldest = range.replace(/^\D+/, "");
  const isNewEnough = version.localeCompare(oldest, "en", { numeric: true }) >= 0;
  const hasSameMajor = Number.parseInt(version, 10) === Number.parseInt(oldest, 10);
  return isNewEnough && (hasSameMajor || !range.startsWith("^"));
}

interface Installation {
  readonly version: string;
  readonly require: NodeJS.Require;
}

/** The library as the working directory sees it, and then as kvtest itself does. */
const listInstallations = (name: string): readonly Installation[] =>
  [resolve("package.json"), packageFile("package.json")].flatMap((from) => {
    const require = createRequire(from);
    const folders = require.resolve.paths(name) ?? [];
    const file = folders.map((folder) => join(folder, name, "package.json")).find(existsSync);
    return file === undefined ? [] : [{ version: readManifest(file).version, require }];
  });

/** Each connection asks for its library, so the search is not repeated. */
const chosen = new Map<string, Installation>();

/** The installation of a library that kvtest uses, or null if none has a version that it allows. */
export function findLibrary(name: string): Installation | null {
  const found =
    chosen.get(name) ??
    listInstallations(name).find(({ version }) => isAllowed(version, readRange(name)));
  if (found !== undefined) chosen.set(name, found);
  return found ?? null;
}

/** Such as "nats not found", or "pg 7.18.2 does not work (expected >=8.0.3)". */
export function describeMissingLibrary(name: string): string {
  const [other] = listInstallations(name);
  return other === undefined
    ? `${name} not found`
    : `${name} ${other.version} does not work (expected ${readRange(name)})`;
}

/** The name of a library for `npm install`, with its version if the latest is not allowed. */
export function pinLibrary(name: string): string {
  const major = /^\^(\d+)/.exec(readRange(name) ?? "")?.[1];
  return major === undefined ? name : `${name}@${major}`;
}

/** Like `pinLibrary`, for this machine. Without a version, npm would keep one that is installed. */
export const specifyLibrary = (name: string): string =>
  pinLibrary(name) === name && listInstallations(name).length > 0
    ? `${name}@latest`
    : pinLibrary(name);

/** @throws if the library is not installed. A run checks that before it starts. */
export function loadLibrary<Path extends keyof Libraries>(path: Path): Libraries[Path] {
  const name = path.split("/", path.startsWith("@") ? 2 : 1).join("/");
  const found = findLibrary(name);
  if (found === null) throw new Error(`npm package ${describeMissingLibrary(name)}`);
  return found.require(path);
}
