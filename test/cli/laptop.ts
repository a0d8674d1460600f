/** A laptop that kvtest takes for a Mac: an ordinary user with a Compose store and podman. */

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { execa } from "execa";
import { USER_ID } from "../../nemesis/host/privileges.js";
import { prepareWithoutRoot } from "../../src/cluster/without-root.js";
import { freshDir, program, type RunningCommand, repoRoot } from "./kvtest.js";

const COMPOSE = `services:
  n1: { build: ., command: "node store.mjs 0.0.0.0 8000 /tmp n1", expose: [8000] }
  n2:
    build: .
    command: node store.mjs 0.0.0.0 8000 /tmp n2 n1:8000
    expose: [8000]
    environment: { READS: "\${READS:-primary}", PREFIX: "\${PREFIX:?}" }`;

export const INIT = `init --container --set failover=never --set compose.programs=image --write "curl -X PUT localhost/kv/a -d b" --read "curl localhost/kv/a"`;

/** Root lends the user the further user numbers that podman needs, without changing /etc. */
const LEND_NUMBERS =
  'for file in /etc/subuid /etc/subgid; do mount --bind "$0" $file; done; exec "$@"';

/** `base` is the image on which the store builds. `shell` runs a script in the store's folder. */
export function createLaptop(base: string) {
  const home = freshDir();
  const store = join(home, "my store");
  const files = {
    "my store/compose.yaml": COMPOSE,
    "my store/Dockerfile": `FROM ${base}\nCOPY store.mjs /`,
    "my store/store.mjs": readFileSync(join(repoRoot, "src/docs/examples/store/store.mjs"), "utf8"),
    // crun does not work with every layout of cgroups.
    ".config/containers/containers.conf": '[engine]\nruntime = "runc"\nevents_logger = "none"',
    ".config/containers/storage.conf": '[storage]\ndriver = "overlay"',
    "run/numbers": `${USER_ID}:200000:65536\n`,
    "mac.cjs": 'Object.defineProperty(process, "platform", { value: "darwin" });',
    "bin/kvtest": `#!/bin/sh\nexec node --require ~/mac.cjs ${program} "$@"`,
  };
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(home, path)), { recursive: true });
    writeFileSync(join(home, path), text, { mode: 0o755 });
  }

  const asUser = prepareWithoutRoot(home, repoRoot).filter((word) => word !== "--no-new-privs");
  if (asUser.length > 0) {
    asUser.unshift("unshare", "--mount", "sh", "-ec", LEND_NUMBERS, join(home, "run/numbers"));
  }
  const path = `${home}/bin:${dirname(process.execPath)}:/usr/bin:/usr/sbin`;
  const env = [
    "env",
    "-i",
    "-C",
    store,
    `HOME=${home}`,
    `XDG_RUNTIME_DIR=${home}/run`,
    `PATH=${path}`,
    // The Compose file requires this variable, which only looks like a path.
    "PREFIX=/api/v1",
    // Otherwise builds would need /dev/net/tun, which not every user may open.
    "BUILDAH_ISOLATION=chroot",
  ];
  const [command, ...words] = [...asUser, ...env, "sh", "-ec"];
  const shell = (script: string) =>
    execa(command, [...words, script], {
      reject: false,
      cwd: repoRoot,
    }) as unknown as RunningCommand;

  async function importImage(root: string, name: string, changes: readonly string[]) {
    const flags = changes.map((change) => `--change '${change}'`).join(" ");
    await execa("tar", ["-cf", join(home, "image.tar"), "-C", root, "."]);
    const { exitCode, stderr } = await shell(`podman import --quiet ${flags} ~/image.tar ${name}`);
    if (exitCode !== 0) throw new Error(stderr);
  }

  // The second command ends the process that holds the namespaces of podman.
  const close = async () => void (await shell("podman rmi --all --force; podman system migrate"));
  return { home, store, shell, importImage, close };
}
