/** Runs the command line again in a container, on a system that has no Linux namespaces. */

import { randomUUID } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { delimiter, dirname, isAbsolute, join, resolve } from "node:path";
import type { Command } from "commander";
import { execa } from "execa";
import { isObject } from "../../checker/base/json.js";
import { errorMessage } from "../../checker/base/text.js";
import { isWithin, omitNested } from "../../nemesis/host/file-boundary.js";
import { isLocaleVariable } from "../../nemesis/host/locale.js";
import { packageFile } from "../../nemesis/host/package-file.js";
import { describeEnd } from "../../nemesis/host/run-program.js";
import {
  chooseEngine,
  exportImages,
  locateCache,
  toContainerPath,
} from "../cluster/container/container-image.js";
import { buildOwnImage, KEPT_LOGS_VARIABLE } from "../cluster/container/own-image.js";
import type { Container } from "../cluster/launch.js";
import { listNodes, resolveNode } from "../cluster/node-definition.js";
import { findSuiteFile, readConfigFile } from "../config/read-file.js";
import { listInputs } from "../core/inputs.js";
import { isOnPath, ON_PATH_VARIABLE } from "../core/own-command.js";
import { escapeInvisible } from "../result/diagnosis/format.js";
import { createRunsFolder } from "../result/directory/create-run.js";
import { CANNOT_RUN, type NeedsLinux } from "../run/placement/requirements.js";
import type { ChosenDatabase } from "../store/database/configure.js";
import type { DefinedDatabase } from "../store/database/create-database.js";
import { UsageError } from "./exit.js";
import { type Ending, OUTSIDE_VARIABLE, type Outside } from "./inside-container.js";
import { openReport } from "./open-report.js";
import { hideStatus, showStatus } from "./status.js";

type Engine = Awaited<ReturnType<typeof chooseEngine>>;

const say = (text: string): void => void process.stderr.write(`${escapeInvisible(text)}\n`);

/**
 * Where the container leaves the logs that its messages name. Its temporary folder is its own,
 * because a shared folder may have another owner, and can hold neither sockets nor private files.
 */
const locateKeptLogs = (): string => join(locateCache(), "tmp");

/**
 * Asks for consent, runs the command in a container, and resolves with its exit code.
 * @throws UsageError without an engine or consent, or if the container does not work
 */
export async function continueInContainer(
  { tests, problems }: NeedsLinux,
  command: Command,
): Promise<number> {
  if (tests.some(({ test }) => test.network === "hosts" || test.database.isAttached === true)) {
    throw new UsageError(CANNOT_RUN, [
      ...problems,
      "a container would not reach your servers: use Linux or WSL 2",
    ]);
  }
  const engine = await chooseEngine().catch((error: unknown) => {
    throw new UsageError(CANNOT_RUN, [...problems, errorMessage(error)]);
  });

  // Only a defined database has the field `chosen`.
  const databases = tests.flatMap(
    ({ database }) => (database as Partial<DefinedDatabase>).chosen ?? [],
  );
  const containers = databases.flatMap(listContainers);
  const { written, read } = listPaths(command, databases, containers);
  const { uid, gid, options, description } = choosePrivileges(engine);

  const isAllowed = await hasConsent(command, tests);
  if (!isAllowed || command.opts()["quiet"] !== true) {
    say(`${problems[0]}. kvtest can run it with ${engine.name}, in a container that has:`);
    say(`  ${description}`);
    say(
      "  no filter of seccomp, AppArmor or SELinux, and all of /proc, to give the nodes namespaces",
    );
    say(`  your variables, but no network and no access to ${engine.name}`);
    say(`  write access to ${[...written, ...listSummaryFile()].join(", ")}`);
    if (read.length > 0) say(`  read access to ${read.join(", ")}`);
  }
  if (!isAllowed && !(await askForConsent())) {
    throw new UsageError("the container needs your consent:", [
      'add --container to the command, or "container: true" to kvtest.config.yaml',
    ]);
  }

  const packages = databases
    .filter(({ definition: { image, bin } }) => (image ?? bin) === undefined)
    .flatMap(({ definition: { programs = [] } }) => programs.map((program) => program.package));
  const image = await buildOwnImage(engine.name, { containers, packages, uid, gid }, say);

  const out: unknown = command.getOptionValue("out");
  if (typeof out === "string") createRunsFolder(out);
  for (const folder of written) mkdirSync(folder, { recursive: true });
  const mount = (path: string, mode: string) => `--volume=${path}:${toContainerPath(path)}:${mode}`;
  const mounts = [
    ...read.map((path) => mount(path, "ro")),
    ...[...written, ...listSummaryFile()].map((path) => mount(path, "rw")),
  ];
  return runContainer(engine, image, [...options, ...mounts]);
}

/** The file for the job summary of GitHub Actions, which the runner has created. */
const listSummaryFile = (): readonly string[] =>
  [process.env["GITHUB_STEP_SUMMARY"] ?? ""].filter(existsSync);

function listContainers({ definition, cwd, hasOwnImage }: ChosenDatabase): readonly Container[] {
  const { image, bin } = definition;
  if (image !== undefined && bin === undefined) {
    return [{ image, fallback: hasOwnImage ? { context: cwd } : undefined }];
  }
  const nodes = listNodes(definition, "replica", "router", "helper", "task");
  return nodes.flatMap((node) => resolveNode(definition, node).container ?? []);
}

/** Lists the folders that the command writes to, and what it reads outside of them. */
function listPaths(
  command: Command,
  databases: readonly ChosenDatabase[],
  containers: readonly Container[],
) {
  const listFlags = (...names: readonly string[]): readonly string[] =>
    names
      .map((name): unknown => command.getOptionValue(name))
      .filter((value) => typeof value === "string");
  const outputs = [
    ".",
    locateKeptLogs(),
    ...(command.name() === "init" ? command.args : []),
    ...listFlags("out", "like"),
    ...listFlags("junit", "html", "plot").map((file) => dirname(file)),
  ];
  const written = omitNested(outputs.map((path) => resolve(path)));

  const inputs = [
    ...listInputs(),
    ...databases.flatMap(({ cwd, definition }) => [cwd, definition.bin]),
    ...containers.flatMap(({ build, fallback, volumes = {} }) => [
      (build ?? fallback)?.context,
      ...Object.values(volumes),
    ]),
  ];
  // A volume may be the socket of the engine.
  const read = inputs
    .filter((path) => typeof path === "string")
    .map((path) => resolve(path))
    .filter((path) => existsSync(path) && !statSync(path).isSocket())
    .filter((path) => !written.some((folder) => isWithin(path, folder)));
  return { written, read: omitNested(read) };
}

/** Windows has no numbers for users. This is the first ordinary user of Linux. */
const FIRST_USER = 1000;

/** Chooses the user whose files belong to the caller outside, and the least that it needs. */
function choosePrivileges({ name, isRootless }: Engine) {
  const isMappedToRoot = name === "docker" && isRootless;
  const uid = isMappedToRoot ? 0 : (process.getuid?.() ?? FIRST_USER);
  const gid = isMappedToRoot ? 0 : (process.getgid?.() ?? FIRST_USER);

  const unmask = name === "docker" ? "systempaths=unconfined" : "unmask=ALL";
  const security = [
    "seccomp=unconfined",
    "apparmor=unconfined",
    "label=disable",
    unmask,
    "no-new-privileges",
  ];
  const options = [
    `--user=${uid}:${gid}`,
    "--network=none",
    ...security.map((one) => `--security-opt=${one}`),
  ];
  if (name === "podman" && isRootless) options.push(`--userns=keep-id:uid=${uid},gid=${gid}`);

  // An ordinary user makes a user namespace, and needs no capability outside of it.
  if (uid !== 0) {
    options.push("--cap-drop=ALL");
    return { uid, gid, options, description: "your user, without any capability" };
  }
  const capabilities = ["SYS_ADMIN", "NET_ADMIN", "SYS_PTRACE", "SYS_CHROOT"];
  options.push(...capabilities.map((capability) => `--cap-add=${capability}`));
  return {
    uid,
    gid,
    options,
    description: `root, with the capabilities ${capabilities.join(", ")}`,
  };
}

/** Whether the command line, the suite of a test or the suite of this folder allows a container. */
async function hasConsent(command: Command, tests: NeedsLinux["tests"]): Promise<boolean> {
  if (command.optsWithGlobals()["container"] === true) return true;

  const origin = tests[0]?.loaded.origin?.database;
  for (const place of typeof origin === "string" ? [origin, "."] : ["."]) {
    const file = findSuiteFile(place);
    const read = file === null ? {} : await readConfigFile(file);
    if ("data" in read && isObject(read.data) && read.data["container"] === true) return true;
  }
  return false;
}

async function askForConsent(): Promise<boolean> {
  if (!process.stdin.isTTY || !process.stderr.isTTY) return false;
  const { confirm } = await import("@clack/prompts");
  const message = 'Start that container? ("container: true" in kvtest.config.yaml always does.)';
  hideStatus();
  const answer = await confirm({ message, initialValue: false, output: process.stderr });
  showStatus("preparing the container");
  return answer === true;
}

/**
 * Runs kvtest, and sends it the signals whose names arrive as lines of input. The input closes when
 * kvtest ends outside, even by SIGKILL. That kills kvtest inside too. The container ends when the
 * guardians have cleaned up, and the engine removes it.
 */
const SUPERVISE = `exec 3<&0
node /opt/kvtest/dist/src/cli/main.js "$@" </dev/null 3<&- &
kvtest=$!
(while read -r signal <&3; do kill -s "$signal" $kvtest; done; kill -s KILL $kvtest) 2>/dev/null &
wait $kvtest 2>/dev/null
status=$?
pidwait --full 'guardian-process[.]js'
exit $status`;

/** Whether a variable names files or a locale of this machine. Another path may be a setting of the store. */
const isAboutMachine = (variable: string, value: string): boolean =>
  /^(?:PATH|HOME|TMPDIR|NODE_OPTIONS|XDG_\w+)$/i.test(variable) ||
  isLocaleVariable(variable) ||
  (isAbsolute(value) && value.split(delimiter).some(existsSync));

async function runContainer(
  { name: engine }: Engine,
  image: string,
  options: readonly string[],
): Promise<number> {
  const name = `kvtest-${randomUUID()}`;
  const endingFile = join(locateKeptLogs(), `${name}.json`);
  const outside: Outside = {
    columns: { stdout: process.stdout.columns, stderr: process.stderr.columns },
    installation: packageFile("."),
    endingFile: toContainerPath(endingFile),
  };
  const env = {
    TZ: Intl.DateTimeFormat().resolvedOptions().timeZone,
    ...exportImages(),
    [ON_PATH_VARIABLE]: String(isOnPath()),
    [OUTSIDE_VARIABLE]: JSON.stringify(outside),
  };
  // Only names are arguments, because values may be secret.
  const variables = Object.entries<string | undefined>({ ...process.env, ...env })
    .filter(([variable, value = ""]) => /^\w+$/.test(variable) && !isAboutMachine(variable, value))
    .map(([variable]) => `--env=${variable}`);

  const words = process.argv
    .slice(2)
    .map((word) => (existsSync(word) ? toContainerPath(word) : word));
  const args = [
    "run",
    "--rm",
    "--interactive",
    "--pids-limit=-1",
    `--name=${name}`,
    `--workdir=${toContainerPath(process.cwd())}`,
    `--env=${KEPT_LOGS_VARIABLE}=${toContainerPath(locateKeptLogs())}`,
    ...variables,
    ...listSummaryFile().map((file) => `--env=GITHUB_STEP_SUMMARY=${toContainerPath(file)}`),
    ...options,
  ];

  // The kvtest in the container shows its own progress.
  hideStatus();

  // The engine is detached, because kvtest must get Ctrl-C only once, from this process. On
  // Windows it then has no console, so its output passes through here.
  const output = process.platform === "win32" ? (["inherit", "pipe"] as const) : "inherit";
  const child = execa(engine, [...args, image, "sh", "-c", SUPERVISE, "sh", ...words], {
    env,
    stdio: ["pipe", output, output],
    detached: true,
    buffer: false,
    reject: false,
  });
  for (const signal of ["INT", "TERM", "HUP"]) {
    process.on(`SIG${signal}`, () => child.stdin.write(`${signal}\n`));
  }

  const result = await child;
  if (!existsSync(endingFile)) {
    throw new UsageError("the container has ended before kvtest was done:", [
      `${engine}: ${describeEnd(result)}`,
    ]);
  }
  // The same version of kvtest has written the file.
  const { exitCode, page } = JSON.parse(readFileSync(endingFile, "utf8")) as Ending;
  rmSync(endingFile);
  if (page?.endsWith(".html") === true) await openReport(resolve(page));
  return exitCode!;
}
