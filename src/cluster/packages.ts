/** Install commands for the system's package manager. */

import { existsSync, readFileSync } from "node:fs";
import { packageFile } from "../../nemesis/host/package-file.js";
import type { Obstacle } from "../cluster/private-network.js";
import { quoteArgument } from "../core/quote-argument.js";
import { describeMissingLibrary, specifyLibrary } from "./client-libraries.js";
import { findMissingPackages, findMissingPrograms } from "./installed-program.js";
import type { ClusterDefinition } from "./launch.js";

export type PackageManager = "apt-get" | "dnf" | "apk" | "pacman" | "brew";

const COMMANDS: { readonly [manager in PackageManager]: string } = {
  "apt-get": "apt-get install -y",
  dnf: "dnf install -y",
  apk: "apk add",
  pacman: "pacman -S --noconfirm",
  brew: "brew install",
};

/** Package names that differ between systems; null: not available. */
const PACKAGES: {
  readonly [what: string]: { readonly [manager in PackageManager]?: string | null };
} = {
  iproute2: { dnf: "iproute-tc", brew: null },
  nftables: { brew: null },
  libfaketime: { "apt-get": "faketime" },
  slirp4netns: { brew: null },
  strace: { brew: null },
  chromium: { brew: "--cask chromium" },
  etcd: { "apt-get": "etcd-server" },
  redis: { "apt-get": "redis-server" },
  valkey: { "apt-get": "valkey-server" },
  galera: { "apt-get": "galera-4" },
  mariadb: { "apt-get": "mariadb-server", dnf: "mariadb-server" },
  postgresql: { dnf: "postgresql-server" },
  "util-linux": { brew: null },
};

/** Packages that most distributions do not have, while conda-forge has many versions of them. */
export const FROM_CONDA_FORGE: ReadonlySet<string> = new Set(["mongodb", "mysql-server"]);

/** The command that installs such a package into a folder of its own. */
export const createEnvironment = (what: string, folder: string): string =>
  `micromamba create -y -p ${folder} --override-channels -c conda-forge ${what}`;

/** The steps of a workflow that install these packages on GitHub's runners, which have no conda. */
export function listWorkflowSteps(packages: readonly string[]): readonly string[] {
  const commands = [...new Set(packages)].flatMap((what) =>
    FROM_CONDA_FORGE.has(what)
      ? [createEnvironment(what, `~/${what}`), `echo ~/${what}/bin >> "$GITHUB_PATH"`]
      : [installCommand(what, "apt-get", false)],
  );
  const needsMicromamba = packages.some((what) => FROM_CONDA_FORGE.has(what));
  return [
    ...(needsMicromamba ? ["- uses: mamba-org/setup-micromamba@v3"] : []),
    "- run: |",
    ...commands.map((command) => `    ${command}`),
  ];
}

/** Detects the package manager from the text of /etc/os-release. Returns null if it is unknown. */
export function detectPackageManager(
  osRelease: string | null,
  platform: string,
): PackageManager | null {
  if (platform === "darwin") return "brew";
  const ids = new Set(
    (osRelease ?? "")
      .split("\n")
      .flatMap(
        (line) => /^ID(?:_LIKE)?=(.*)$/.exec(line)?.[1]?.replaceAll('"', "").split(" ") ?? [],
      ),
  );

  const has = (...names: readonly string[]): boolean => names.some((name) => ids.has(name));
  if (has("debian", "ubuntu")) return "apt-get";
  if (has("fedora", "rhel", "centos")) return "dnf";
  if (has("alpine")) return "apk";
  return has("arch") ? "pacman" : null;
}

/** The install command, or a sentence if there is none. */
export function installCommand(
  what: string,
  manager: PackageManager | null,
  isRoot: boolean,
): string {
  if (FROM_CONDA_FORGE.has(what)) {
    return `${createEnvironment(what, `~/${what}`)} && PATH=~/${what}/bin:$PATH`;
  }
  if (manager === null) return `install ${what} with the package manager of this system`;

  const name = PACKAGES[what]?.[manager];
  if (name === null) return `not packaged for ${manager}: see the website of ${what}`;
  const sudo = isRoot || manager === "brew" ? "" : "sudo ";
  return `${sudo}${COMMANDS[manager]} ${name ?? what}`;
}

/** The command that installs a package on this machine. */
export function installHere(what: string): string {
  const release = existsSync("/etc/os-release") ? readFileSync("/etc/os-release", "utf8") : null;
  return installCommand(
    what,
    detectPackageManager(release, process.platform),
    process.getuid?.() === 0,
  );
}

/** The command that installs npm packages where this installation of kvtest finds them. */
export function installFromNpm(names: string): string {
  const isInstalled = /node_modules.?$/.test(packageFile(".."));
  const isGlobal = isInstalled && !existsSync(packageFile("../../package.json"));
  if (!isGlobal) return `npm install ${names}`;

  // An installation without root is not under the prefix that npm takes by default.
  const prefix = packageFile(process.platform === "win32" ? "../.." : "../../..");
  return `npm install --global --prefix ${quoteArgument(prefix)} ${names}`;
}

/**
 * What must be installed to test the database, such as
 * `etcd not found: apt-get install -y etcd-server`.
 */
export const listMissing = ({
  programs,
  packages,
  attach,
}: Pick<ClusterDefinition, "programs" | "packages"> & {
  readonly attach?: object;
}): readonly string[] => [
  ...findMissingPrograms(attach === undefined ? programs : []).map(
    ({ command, package: name }) => `${command} not found: ${installHere(name)}, or use --db-image`,
  ),
  ...findMissingPackages(packages).map(
    (name) =>
      `npm package ${describeMissingLibrary(name)}: ${installFromNpm(specifyLibrary(name))}`,
  ),
];

/** What the user can do to get private namespaces. */
export const describeFix = ({ fix, packages }: Obstacle): string =>
  fix ?? packages.map(installHere).join(" && ");
