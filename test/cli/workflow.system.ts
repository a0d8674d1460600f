/** From the README's install line to a green CI job, as an ordinary user. */

import { copyFileSync, cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { readPage } from "../docs/pages.js";
import { freshDir, repoRoot } from "./kvtest.js";
import { HAS_NAMESPACES, shellAsUser } from "./ordinary-user.js";

interface Workflow {
  readonly jobs: { readonly consistency: { readonly steps: readonly { readonly run?: string }[] } };
}

const FILES = [".github/workflows/kvtest.yml", ".gitignore", "kvtest.config.yaml", "store.mjs"];

test.runIf(HAS_NAMESPACES).each([
  {
    how: "globally",
    line: /^npm pack.*--global.*$/m,
    step: /^npm install --global \.\/\.github\/kvtest\.tgz$/,
    kvtest: "kvtest",
    files: [...FILES, ".github/kvtest.tgz"],
  },
  {
    how: "in the project",
    line: /^npm pack.*\n.*npm install.*$/m,
    step: /^npm ci$/,
    kvtest: "npx --no-install kvtest",
    files: [...FILES, "kvtest-1.2.0.tgz", "package-lock.json", "package.json"],
  },
])(
  "installed $how, the workflow of init passes in a fresh clone, without the folder of kvtest",
  async ({ how, line, step, kvtest, files }) => {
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
      `npm_config_prefix=${home}/global`,
      "npm_config_update_notifier=false",
      `NODE_EXTRA_CA_CERTS=${process.env["CERTIFICATES_OF_NPM"]}`,
    ];
    for (const [name, value] of Object.entries(process.env)) {
      if (/^\w+_proxy$/i.test(name)) env.push(`${name}=${value}`);
    }
    const shell = async (script: string): Promise<string> => {
      const { exitCode, stdout, stderr } = await shellAsUser(
        `PATH=~/global/bin:$PATH\n${script}`,
        home,
        env,
      );
      expect(exitCode, `${script}\n${stdout}\n${stderr}`).toBe(0);
      return stdout;
    };

    const [install] = line.exec(
      readPage("README.md") + readPage("src/docs/reference/machines.md"),
    )!;
    await shell(`cd kvtest
    ${install}
    cp kvtest-1.2.0.tgz ~ && cd ~/my-store
    ${kvtest} init --nodes 1 --start "node store.mjs {host} {port} {ports.peers}" --write "curl localhost/set -d '{\\"key\\":\\"a\\",\\"value\\":\\"b\\"}'" --read "curl localhost/get?key=a"
    # All trials would take minutes, and this store keeps its data in memory.
    sed -i 's/^run: { /&trials: no fault, /; s/rate: [0-9]*/rate: 100/' kvtest.config.yaml
    git init --quiet
    ${how === "globally" ? "cp ~/kvtest-1.2.0.tgz .github/kvtest.tgz && git add --force .github/kvtest.tgz" : ""}
    git add . && git -c user.name=user -c user.email=user@example.com commit --quiet -m store
    git clone --quiet . ../elsewhere/clone
    cd .. && rm -rf kvtest my-store global .local`);
    expect((await shell("git -C elsewhere/clone ls-files")).split("\n")).toEqual(files.toSorted());

    const text = readFileSync(join(home, "elsewhere/clone/.github/workflows/kvtest.yml"), "utf8");
    // This machine has what the step with sudo installs.
    const commands = (parse(text) as Workflow).jobs.consistency.steps.flatMap(({ run = "sudo" }) =>
      run.startsWith("sudo") ? [] : run,
    );
    expect(commands).toEqual([
      expect.stringMatching(step),
      expect.stringContaining("kvtest ci"),
      expect.stringContaining("logs-may-have-secrets"),
    ]);
    await shell(["cd elsewhere/clone", ...commands].join("\n"));
    expect(readFileSync(join(home, "elsewhere/clone/kvtest.xml"), "utf8")).toContain(
      'failures="0"',
    );
    expect(await shell("cd elsewhere/clone && git status --porcelain")).toBe("?? kvtest.xml");
  },
);
