/** Tests which features of kvtest work on this machine, by using them. Cleans up afterwards. */

import {
  closeSync,
  existsSync,
  fdatasyncSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  statfsSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { createServer, type Server } from "node:net";
import { availableParallelism, freemem, tmpdir, totalmem } from "node:os";
import { join } from "node:path";
import { errorMessage, formatList } from "../../../checker/base/text.js";
import { explainNoDataDisk } from "../../../nemesis/host/data-disk.js";
import { Enclosure, TIMEOUT_PROGRAM } from "../../../nemesis/host/enclosure.js";
import { findFaketime } from "../../../nemesis/host/faketime.js";
import { createFaultyDisk, explainNoDiskFaults } from "../../../nemesis/host/faulty-disk.js";
import { describeEnd, findExecutable, runWithin } from "../../../nemesis/host/run-program.js";
import { startProgram } from "../../../nemesis/host/sandbox.js";
import { poll } from "../../../nemesis/timeout.js";
import { specifyLibrary } from "../../cluster/client-libraries.js";
import { explainOfflineBuild } from "../../cluster/container/build-network.js";
import { CONTAINER_ENGINES } from "../../cluster/container/container-image.js";
import { explainNoPowerFailure } from "../../cluster/fault-support.js";
import {
  findMissingPackages,
  findMissingPrograms,
  findProgram,
} from "../../cluster/installed-program.js";
import { describeFix, installFromNpm, installHere } from "../../cluster/packages.js";
import { findObstacle, type Obstacle } from "../../cluster/private-network.js";
import type { KnownDatabase } from "../../store/database/known/built-in.js";
import { DATABASES } from "../../store/database/known/catalogue.js";

export interface EnvironmentCheck {
  readonly name: string;
  /** `kvtest run` does not work without what is "needed". Only some features use the "useful". */
  readonly kind: "needed" | "useful";
  readonly status: "ok" | "missing" | "broken";
  /** What was measured, or the error. */
  readonly detail: string;
  /** What does not work without the feature; null if it is available. */
  readonly impact: string | null;
  /** How to install the feature; null if it is available or cannot be installed. */
  readonly install: string | null;
}

type Found = Omit<EnvironmentCheck, "name" | "kind">;

/** The number of ports that must be open at once. */
const PORTS = 100;
/** How long a program or a trial of a feature may take. */
const TRY_MS = 10_000;
/** The number of syncs whose duration is measured. */
const FSYNCS = 20;
/** A run of a minute can write 100 MB, so twice that must be free. */
const FREE_GB_MIN = 0.2;

/** Features that exist on Linux only, and what does not work without them. */
const LINUX_ONLY = {
  signals: "nodes have no sandbox",
  "network namespaces":
    "partitions cut only the links to {peers}, and databases that need their own addresses cannot run",
  libfaketime: "no clock faults in external databases",
  "disk faults": "no slow, full or failing disks of external databases",
  "power failures": "no loss of writes that external databases have not synced",
  "container images": "no databases that are not installed (--db-image)",
  "downloads in builds":
    "RUN lines of a Dockerfile have no network, unless podman or Docker builds it",
} as const;

/**
 * Checks every feature. `db` is the built-in database that will be tested, or null for the
 * reference store.
 */
export async function checkEnvironment(db: string | null): Promise<readonly EnvironmentCheck[]> {
  const network = db === null ? undefined : DATABASES.get(db)?.().network;
  const isRoot = process.getuid?.() === 0;
  const install = installHere;
  const obstacle = await findObstacle();

  const checks: readonly (readonly [
    name: string,
    kind: EnvironmentCheck["kind"],
    check: () => Promise<Found> | Found,
  ])[] = [
    // kvtest does not start with an older version.
    ["Node.js", "needed", () => available(`${process.version} (${process.execPath})`)],
    [
      "shell",
      "needed",
      () =>
        program(
          ["/bin/sh", "-c", "echo ok"],
          "guardian, which kills the nodes after a crash of kvtest",
          install("dash"),
        ),
    ],
    ["ports", "needed", ports],
    ["disk", "needed", disk],
    ["process states", "needed", () => processStates(install("procps"))],
    ["signals", "useful", () => signals(install("gnu-coreutils"))],
    ["cores and memory", "useful", size],
    ["root", "useful", () => root(isRoot)],
    [
      "network namespaces",
      network === "namespaces" ? "needed" : "useful",
      () => namespaces(obstacle),
    ],
    ["libfaketime", "useful", () => faketime(install("libfaketime"))],
    ["disk faults", "useful", () => diskFaults(install("strace"))],
    ["power failures", "useful", () => powerFailures(install("strace"))],
    ["container images", "useful", () => containerImages(install("podman"))],
    ["downloads in builds", "useful", () => buildNetwork(install("slirp4netns"))],
    ...[...DATABASES].map(
      ([name, database]) =>
        [
          name,
          name === db ? "needed" : "useful",
          () => checkDatabase(database, obstacle?.why ?? null),
        ] as const,
    ),
    ["Chromium", "useful", () => chromium(install("chromium"))],
  ];

  // One after another, because some checks measure times.
  const findings: EnvironmentCheck[] = [];
  for (const [name, kind, check] of checks) {
    const impact =
      process.platform === "linux"
        ? undefined
        : Object.entries(LINUX_ONLY).find(([feature]) => feature === name);
    const finding: Found =
      impact === undefined
        ? await safely(check)
        : { status: "missing", detail: "requires Linux", impact: impact[1], install: null };
    findings.push({ name, kind, ...finding });
  }
  return findings;
}

/** Runs a check, and reports an exception of the check as a broken feature. */
async function safely(check: () => Promise<Found> | Found): Promise<Found> {
  try {
    return await check();
  } catch (error) {
    const detail = `the check failed: ${errorMessage(error)}`;
    return { status: "broken", detail, impact: "unknown", install: null };
  }
}

const available = (detail: string): Found => ({
  status: "ok",
  detail,
  impact: null,
  install: null,
});
const firstLine = (text: string): string => text.trim().split("\n")[0]?.trim().slice(0, 120) ?? "";

interface ProgramResult {
  readonly status: EnvironmentCheck["status"];
  readonly out: string;
}

async function runProgram(command: readonly string[]): Promise<ProgramResult> {
  const result = await runWithin(TRY_MS, command, { forceKillAfterDelay: 500 });
  const { failed, stdout, stderr, code } = result;
  if (code === "ENOENT") return { status: "missing", out: "not found" };
  const words = firstLine(failed ? `${stderr}\n${stdout}` : `${stdout}\n${stderr}`);
  return failed
    ? { status: "broken", out: words || describeEnd(result) }
    : { status: "ok", out: words };
}

/** Checks that the program is installed and runs. */
async function program(words: readonly string[], what: string, install: string): Promise<Found> {
  const { status, out } = await runProgram(words);
  if (status === "ok") return available(out || "runs");
  return {
    status,
    detail: status === "missing" ? out : `does not run: ${out}`,
    impact: `no ${what}`,
    install,
  };
}

/**
 * Checks that a built-in database can run here. `noNamespaces` says why network namespaces, which
 * most databases need, are unavailable. It is null if they work.
 */
async function checkDatabase(database: KnownDatabase, noNamespaces: string | null): Promise<Found> {
  const finding = await findPrograms(database);
  const { name, network } = database();
  if (network !== "namespaces" || noNamespaces === null) return finding;
  return {
    status: finding.status === "ok" ? "broken" : finding.status,
    detail: `${finding.detail}; ${noNamespaces}`,
    impact: `no test of ${name}, except with --hosts or --endpoints`,
    install: process.platform === "linux" ? finding.install : null,
  };
}

async function findPrograms(database: KnownDatabase): Promise<Found> {
  const definition = database();
  const { programs = [], packages, version: [command = "", ...args] = [], name } = definition;
  const missingPrograms = findMissingPrograms(programs);
  const missing = [
    ...missingPrograms.map((required) => required.command),
    ...findMissingPackages(packages),
  ];

  const wanted = missingPrograms.length === 0 ? programs : missingPrograms;
  const install = [
    ...new Set(wanted.map((required) => installHere(required.package))),
    ...findMissingPackages(packages).map(specifyLibrary).map(installFromNpm),
  ].join(" && ");

  if (missing.length === 0) {
    return program([findProgram(command) ?? command, ...args], `test of ${name}`, install);
  }
  return {
    status: "missing",
    detail: `no ${missing.join(", ")}`,
    impact: `no test of ${name}`,
    install,
  };
}

async function ports(): Promise<Found> {
  const servers: Server[] = [];
  try {
    for (let i = 0; i < PORTS; i++) servers.push(await listening());
    const range = "/proc/sys/net/ipv4/ip_local_port_range";
    const [from, to] = existsSync(range) ? readFileSync(range, "utf8").trim().split(/\s+/) : [];
    const ofRange = from === undefined ? "" : `, of ${from} to ${to}`;
    return available(`${PORTS} at once on 127.0.0.1${ofRange}`);
  } catch (error) {
    const why = errorMessage(error);
    const detail = `${servers.length} of ${PORTS} on 127.0.0.1, then: ${why}`;
    return {
      status: "broken",
      detail,
      impact: "a cluster of n nodes needs about n × (n + 2) ports",
      install: "raise ulimit -n",
    };
  } finally {
    await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
  }
}

const listening = (): Promise<Server> =>
  new Promise((resolve, reject) => {
    const server = createServer();
    server.on("error", reject);
    server.listen(0, "127.0.0.1", () => resolve(server));
  });

/**
 * Checks the free space and measures syncs. Every acknowledged write of the reference store waits
 * for one or two syncs.
 */
function disk(): Found {
  const dir = mkdtempSync(join(tmpdir(), "kvtest-doctor-"));
  try {
    const file = openSync(join(dir, "synced"), "w");
    const took: number[] = [];
    for (let i = 0; i < FSYNCS; i++) {
      const began = performance.now();
      writeSync(file, "x".repeat(200));
      fdatasyncSync(file);
      took.push(performance.now() - began);
    }
    closeSync(file);
    took.sort((a, b) => a - b);

    const { bavail, bsize } = statfsSync(process.cwd());
    const freeGb = (bavail * bsize) / 1e9;
    const median = took[FSYNCS / 2]!.toFixed(2);
    const slowest = took.at(-1)!.toFixed(2);
    const detail = `${freeGb.toFixed(1)} GB free here; a sync takes ${median} ms, at most ${slowest} ms`;
    if (freeGb >= FREE_GB_MIN) return available(detail);
    return {
      status: "broken",
      detail,
      impact: "a run of a minute can write 100 MB",
      install: "free some space",
    };
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

async function processStates(install: string): Promise<Found> {
  if (existsSync("/proc/self/stat")) return available("/proc");
  return program(
    ["ps", "-o", "state=", "-p", String(process.pid)],
    "evidence that nodes were killed or paused",
    install,
  );
}

/** A node runs under `timeout`, which must end by the same signal as the node. */
async function signals(install: string): Promise<Found> {
  const script = `exec ${TIMEOUT_PROGRAM} --foreground 0 sh -c 'kill -s TERM $$'`;
  const { signal, exitCode } = await runWithin(10_000, ["sh", "-c", script]);
  if (signal === "SIGTERM") return available("passed on");
  return {
    status: "broken",
    detail: `timeout turns SIGTERM into the exit code ${exitCode}, as that of Rust coreutils 0.8 does`,
    impact: "a node that dies of a signal is reported with an exit code",
    install,
  };
}

const gb = (bytes: number): string => (bytes / 2 ** 30).toFixed(1);

function size(): Found {
  return available(
    `${availableParallelism()} cores, ${gb(freemem())} of ${gb(totalmem())} GB free`,
  );
}

function root(isRoot: boolean): Found {
  if (isRoot) return available("yes");
  const impact = "a power failure loses only a part of what was not synced";
  return { status: "missing", detail: "no", impact, install: null };
}

function namespaces(obstacle: Obstacle | null): Found {
  if (obstacle === null) return available("every node gets its own network and processes");
  const status = obstacle.fix === null ? "missing" : "broken";
  return {
    status,
    detail: obstacle.why,
    impact: LINUX_ONLY["network namespaces"],
    install: describeFix(obstacle),
  };
}

/** Checks that the clock really changes, because libfaketime can fail silently. */
async function faketime(install: string): Promise<Found> {
  const impact = LINUX_ONLY.libfaketime;
  const { status, out } = await runProgram([
    "faketime",
    "-f",
    "@2001-02-03 04:05:06",
    "date",
    "+%Y",
  ]);
  const library = findFaketime();
  if (status === "ok" && out === "2001" && library !== null) {
    return available(`changes the clock of a process (${library})`);
  }
  if (status === "ok" && out === "2001") {
    return { status: "broken", detail: "its library was not found", impact, install };
  }
  return {
    status: status === "missing" ? "missing" : "broken",
    detail: status === "ok" ? `the clock stayed in ${out}` : out,
    impact,
    install,
  };
}

/** Checks that a call of a running program is really delayed. */
async function diskFaults(install: string): Promise<Found> {
  const impact = LINUX_ONLY["disk faults"];
  const detail = explainNoDiskFaults();
  if (detail !== null && findExecutable("strace") === null) {
    return { status: "missing", detail, impact, install };
  }
  if (detail !== null) return { status: "broken", detail, impact, install: null };

  const dir = mkdtempSync(join(tmpdir(), "kvtest-doctor-"));
  writeFileSync(join(dir, "file"), "");
  // Some systems allow ptrace only inside of a sandbox.
  const enclosure = await Enclosure.open({ sandbox: { hostName: "n1" } }).catch(() => undefined);
  const writer = startProgram({
    words: ["sh", "-c", "exec 4>file; while read -r line; do echo >&4; done"],
    cwd: dir,
    stdout: "pipe",
    stderr: "pipe",
    enclosure,
  });
  const slow = createFaultyDisk(dir, async () => (await (await writer.members)?.list()) ?? []);

  try {
    await slow.setDisk({ kind: "slow", on: "write", delayMs: 1 });
    const delayed = await poll(TRY_MS, async () => {
      writer.child.stdin?.write("\n");
      return (await slow.diskHits("slow")) > 0 ? true : null;
    });
    if (delayed === null) throw new Error("strace delayed no call");
    return available("strace delays calls of a process");
  } catch (error) {
    return { status: "broken", detail: errorMessage(error), impact, install: null };
  } finally {
    await slow.setDisk(null);
    writer.child.stdin?.end();
    await writer.exited;
    await enclosure?.close();
    rmSync(dir, { recursive: true, force: true });
  }
}

function powerFailures(install: string): Found {
  const detail = explainNoPowerFailure();
  const loss =
    explainNoDataDisk() === null
      ? "all that was not synced"
      : "what was not synced, except through mmap";
  if (detail === null) return available(`lose ${loss}`);
  return { status: "missing", detail, impact: LINUX_ONLY["power failures"], install };
}

async function containerImages(install: string): Promise<Found> {
  const impact = LINUX_ONLY["container images"];
  const engines = await Promise.all(
    // Docker needs its daemon. `podman info` would leave a process of podman behind.
    CONTAINER_ENGINES.map(async (engine) => ({
      engine,
      ...(await runProgram(
        engine === "docker" ? [engine, "info", "--format", "ok"] : [engine, "--version"],
      )),
    })),
  );
  const working = engines.find(({ status }) => status === "ok");
  if (working === undefined) {
    const broken = engines.find(({ status }) => status === "broken");
    const detail =
      broken === undefined
        ? `no ${formatList(CONTAINER_ENGINES, "or")}`
        : `${broken.engine}: ${broken.out}`;
    return { status: broken === undefined ? "missing" : "broken", detail, impact, install };
  }

  const { status, out } = await runProgram(["unshare", "--map-root-user", "--mount", "true"]);
  if (status === "ok") return available(`with ${working.engine}`);
  return { status: "broken", detail: `no user namespaces: ${out}`, impact, install: null };
}

function buildNetwork(install: string): Found {
  const detail = explainOfflineBuild();
  if (detail === null) return available("with slirp4netns");
  return { status: "missing", detail, impact: LINUX_ONLY["downloads in builds"], install };
}

async function chromium(install: string): Promise<Found> {
  for (const name of ["chromium", "chromium-browser", "google-chrome"]) {
    const { status, out } = await runProgram([name, "--version"]);
    if (status === "ok") return available(out);
  }
  const impact = "tests of the HTML pages are skipped (only relevant for developing kvtest)";
  return { status: "missing", detail: "not found", impact, install };
}
