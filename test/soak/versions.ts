/**
 * Installs versions of databases for the soak tests, without root, into a cache that later runs use
 * again.
 */

import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";

export interface Version {
  readonly package: string;
  readonly version: string;
  /** The release of Debian that has it. Default: it comes from conda-forge. */
  readonly debian?: string;
}

const CACHE = join(
  process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"),
  "kvtest",
  "versions",
);

/** The folder with the programs, for `--db-bin`. */
export async function install(wanted: Version): Promise<string> {
  const dir = join(CACHE, `${wanted.package}-${wanted.version}`);
  const done = join(dir, ".installed");
  if (!existsSync(done)) {
    mkdirSync(CACHE, { recursive: true });
    rmSync(dir, { recursive: true, force: true });
    await (wanted.debian === undefined
      ? installFromConda(wanted, dir)
      : unpackFromDebian(wanted, dir));
    writeFileSync(done, "");
  }
  return ["bin", "usr/sbin", "usr/bin"].map((folder) => join(dir, folder)).find(existsSync)!;
}

const installFromConda = ({ package: name, version }: Version, dir: string) =>
  execa`micromamba create --yes --quiet --prefix ${dir} --override-channels --channel conda-forge ${name}=${version}`;

/**
 * For programs without libraries of their own. Uses the machine's mirror, but not its list of
 * packages.
 */
async function unpackFromDebian(
  { package: name, version, debian = "" }: Version,
  dir: string,
): Promise<void> {
  const { stdout } = await execa`apt-get indextargets --format $(REPO_URI) ${"Label: Debian"}`;
  const cwd = mkdtempSync(`${dir}-`);
  try {
    mkdirSync(join(cwd, "lists/partial"), { recursive: true });
    const key = "[signed-by=/usr/share/keyrings/debian-archive-keyring.gpg]";
    writeFileSync(
      join(cwd, "sources.list"),
      `deb ${key} ${stdout.split("\n")[0]} ${debian} main\n`,
    );
    const places = {
      "Etc::SourceList": "sources.list",
      "Etc::SourceParts": "none",
      "State::Lists": "lists",
      Cache: ".",
    };
    const options = Object.entries(places).map(
      ([option, path]) => `-oDir::${option}=${join(cwd, path)}`,
    );
    await execa({ cwd })`apt-get ${options} update`;
    await execa({ cwd })`apt-get ${options} download ${name}/${debian}`;
    const file = readdirSync(cwd).find((one) => one.startsWith(`${name}_${version}-`));
    if (file === undefined) {
      throw new Error(`Debian ${debian} does not have ${name} ${version} any more`);
    }
    await execa({ cwd })`dpkg-deb --extract ${file} files`;
    renameSync(join(cwd, "files"), dir);
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}
