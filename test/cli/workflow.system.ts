/** From the README's install line to a green CI job, as an ordinary user. */

import { copyFileSync, cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { freshDir, repoRoot } from "./kvtest.js";
import { HAS_NAMESPACES, shellAsUser } from "./ordinary-user.js";

interface Workflow {
  readonly jobs: { readonly consistency: { readonly steps: readonly { readonly run?: string }[] } };
}

test.runIf(HAS_NAMESPACES)(
  "the workflow of init passes in a fresh clone, without the folder of kvtest",
  async () => {
    const home = freshDir();
    const [source, store] = [join(home, "kvtest"), join(home, "my-store")];
    // A copy without scripts: they would build again while other tests use the build.
    cpSync(join(repoRoot, "dist"), join(source, "dist"), { recursive: true });
    const manifest = JSON.parse(readFileSync(join(repoRoot, "package.json"), "utf8")) as object;
    writeFileSync(join(source, "package.json"), JSON.stringify({ ...manifest, scripts: {} }));
    mkdirSync(store);
    copyFileSync(join(repoRoot, "test/setup/elected-store.mjs"), join(store, "store.mjs"));
    writeFileSync(join(store, ".gitignore"), "*.tgz\n");
    const { stdout: registry } = await execa("npm", ["config", "get", "registry"]);
    const env = [
      `npm_config_registry=${registry}`,
      "npm_config_audit=false",
      "npm_config_update_notifier=false",
    ];
    for (const [name, value] of Object.entries(process.env)) {
      if (/^(?:NODE_EXTRA_CA_CERTS|\w+_proxy)$/i.test(name)) env.push(`${name}=${value}`);
    }
    const shell = async (script: string): Promise<string> => {
      const { exitCode, stdout, stderr } = await shellAsUser(script, home, env);
      expect(exitCode, `${script}\n${stdout}\n${stderr}`).toBe(0);
      return stdout;
    };

    const [install] = /^npm pack.*\n.*npm install.*$/m.exec(
      readFileSync(join(repoRoot, "README.md"), "utf8"),
    )!;
    await shell(`cd kvtest
    ${install}
    npx kvtest init --nodes 1 --start "node store.mjs {host} {port} {ports.peers}" --write "curl localhost/set -d '{\\"key\\":\\"a\\",\\"value\\":\\"b\\"}'" --read "curl localhost/get?key=a"
    # All trials would take minutes, and this store keeps its data in memory.
    sed -i 's/^run: { /&trials: no fault, /' kvtest.config.yaml
    git init --quiet && git add . && git -c user.name=user -c user.email=user@example.com commit --quiet -m store
    git clone --quiet . ../elsewhere/clone
    cd .. && rm -rf kvtest my-store`);

    const text = readFileSync(join(home, "elsewhere/clone/.github/workflows/kvtest.yml"), "utf8");
    // This machine has what the step with sudo installs.
    const commands = (parse(text) as Workflow).jobs.consistency.steps.flatMap(({ run = "sudo" }) =>
      run.startsWith("sudo") ? [] : run,
    );
    expect(commands).toEqual(["npm ci", expect.stringContaining("npx kvtest ci")]);
    await shell(["cd elsewhere/clone", ...commands].join("\n"));
    expect(readFileSync(join(home, "elsewhere/clone/kvtest.xml"), "utf8")).toContain(
      'failures="0"',
    );
    expect(await shell("cd elsewhere/clone && git status --porcelain")).toBe("?? kvtest.xml");
  },
);
