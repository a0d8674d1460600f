import { chmodSync, existsSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { execa } from "execa";
import { expect, test } from "vitest";
import { detectPackageManager, installCommand } from "../../src/cluster/packages.js";
import type { EnvironmentCheck } from "../../src/setup/doctor/check-environment.js";
import { hideFolders, hideNumbers, linesWith } from "../support/wording.js";
import { dropProgress, freshDir, program } from "./kvtest.js";

interface DoctorReport {
  readonly healthy: boolean;
  readonly findings: readonly EnvironmentCheck[];
}

/** Runs `kvtest doctor` with only these programs in the PATH. */
async function doctor(
  programs: { readonly [name: string]: string },
  platform: string = process.platform,
): Promise<{ report: DoctorReport; exitCode: number | undefined }> {
  const bin = join(freshDir(), "bin");
  mkdirSync(bin);
  for (const [name, script] of Object.entries(programs)) {
    writeFileSync(join(bin, name), `#!/bin/sh\n${script}\n`);
    chmodSync(join(bin, name), 0o755);
  }
  for (const tool of ["sh", "date", "env"]) {
    if (existsSync(`/bin/${tool}`)) symlinkSync(`/bin/${tool}`, join(bin, tool));
  }
  const setPlatform = `Object.defineProperty(process, "platform", { value: ${JSON.stringify(platform)} })`;
  const hook = `data:text/javascript,${encodeURIComponent(setPlatform)}`;
  const { stdout, exitCode } = await execa(
    process.execPath,
    ["--import", hook, program, "doctor", "--json"],
    {
      env: { PATH: [bin].join(delimiter) },
      reject: false,
    },
  );
  return { report: JSON.parse(stdout) as DoctorReport, exitCode };
}
const getFinding = ({ findings }: DoctorReport, name: string): EnvironmentCheck =>
  findings.find((one) => one.name === name)!;

test("the doctor succeeds on this machine, and prints what it measured", async () => {
  const { stdout, exitCode } = await execa(process.execPath, [program, "doctor"], {
    reject: false,
  });
  expect(exitCode, stdout).toBe(0);
  expect(stdout).toMatch(/^ok +Node\.js +v\d+/m);
  expect(hideNumbers(linesWith(stdout, "127.0.0.1"))).toMatchInlineSnapshot(
    `"ok        ports               # at once on #, of # to #"`,
  );
  expect(hideNumbers(linesWith(stdout, " ms"))).toMatchInlineSnapshot(
    `"ok        disk                # GB free here; a sync takes # ms, at most # ms"`,
  );
  expect(linesWith(stdout, "kvtest run")).toMatchInlineSnapshot(
    `"kvtest run works on this machine."`,
  );
});

test("a missing program is reported with its consequences and the command that installs it", async () => {
  const { report, exitCode } = await doctor({});
  expect([exitCode, report.healthy]).toEqual([0, true]);
  for (const name of [
    "libfaketime",
    "disk faults",
    "power failures",
    "container images",
    "downloads in builds",
    "etcd",
    "redis",
    "Chromium",
    "network namespaces",
  ]) {
    const finding = getFinding(report, name);
    expect(finding, name).toMatchObject({
      kind: "useful",
      status: "missing",
      impact: expect.stringMatching(/\w/) as never,
    });
    expect(finding.install, name).toMatch(/\w/);
  }
});

test("an installed program that does not work is reported as broken", async () => {
  const { report } = await doctor({
    etcd: "echo etcd Version: 3.5.0",
    "redis-server": "echo cannot open shared object >&2; exit 127",
    // This wrapper starts the program, but does not change its clock.
    faketime: 'shift 2; exec "$@"',
    setpriv: 'shift 2; exec "$@"',
    strace: 'echo "strace: ptrace(PTRACE_TRACEME, ...): Operation not permitted" >&2; exit 1',
    chromium: "echo Chromium 1.2.3",
  });
  // Tests of etcd and Redis also need network namespaces, which may be missing on this machine.
  expect(getFinding(report, "etcd").detail).toMatch(/^etcd Version: 3\.5\.0/);
  expect(getFinding(report, "redis").status).toBe("broken");
  expect(getFinding(report, "redis").detail.split(";")[0]).toMatchInlineSnapshot(
    `"does not run: cannot open shared object"`,
  );
  expect(getFinding(report, "libfaketime")).toMatchObject({
    status: "broken",
    detail: expect.stringContaining("the clock stayed in 20") as never,
  });
  expect(getFinding(report, "disk faults").status).toBe("broken");
  expect(getFinding(report, "disk faults").detail).toMatchInlineSnapshot(
    `"disk faults require ptrace, which is denied (strace: ptrace(PTRACE_TRACEME, ...): Operation not permitted); allow it with sysctl kernel.yama.ptrace_scope=0, or in a container with --cap-add SYS_PTRACE"`,
  );
  expect(getFinding(report, "Chromium")).toMatchObject({ status: "ok", detail: "Chromium 1.2.3" });
});

test("on macOS, features that require Linux are reported without an install command", async () => {
  const { report, exitCode } = await doctor({ etcd: "echo etcd Version: 3.5.0" }, "darwin");
  expect([exitCode, report.healthy]).toEqual([0, true]);
  const missing = report.findings.filter(({ detail }) => detail === "requires Linux");
  expect(missing.map(({ name, status, install }) => [name, status, install])).toEqual(
    [
      "signals",
      "network namespaces",
      "libfaketime",
      "disk faults",
      "power failures",
      "container images",
      "downloads in builds",
    ].map((name) => [name, "missing", null]),
  );
  expect(getFinding(report, "etcd")).toMatchObject({ status: "broken", install: null });
  expect(getFinding(report, "etcd").detail).toMatchInlineSnapshot(
    `"etcd Version: 3.5.0; namespaces require Linux"`,
  );
});

test("a program that hangs does not hang the doctor", async () => {
  const { report } = await doctor({ etcd: "exec /bin/sleep 60" });
  expect(getFinding(report, "etcd").status).toBe("broken");
});

const packageManagerOf = (text: string) => detectPackageManager(text, "linux");

test("install commands use the package manager of the system", () => {
  expect(packageManagerOf('ID=debian\nVERSION_ID="12"')).toBe("apt-get");
  expect(packageManagerOf('ID=linuxmint\nID_LIKE="ubuntu debian"')).toBe("apt-get");
  expect(packageManagerOf("ID=fedora")).toBe("dnf");
  expect(packageManagerOf("ID=alpine")).toBe("apk");
  expect(packageManagerOf("ID=plan9")).toBeNull();
  expect(detectPackageManager(null, "linux")).toBeNull();
  expect(detectPackageManager(null, "darwin")).toBe("brew");
  expect(installCommand("libfaketime", "apt-get", true)).toBe("apt-get install -y faketime");
  expect(installCommand("iproute2", "dnf", false)).toBe("sudo dnf install -y iproute-tc");
  expect(installCommand("etcd", "brew", false)).toBe("brew install etcd");
  expect(installCommand("strace", "brew", false)).toContain("not packaged");
  expect(installCommand("redis", null, false)).toContain("package manager");
});

test("MariaDB's link named mysqld is not taken for MySQL, whose install command uses conda-forge", async () => {
  const bin = freshDir();
  writeFileSync(join(bin, "mariadbd"), "#!/bin/sh\necho 10.11\n", { mode: 0o755 });
  symlinkSync("mariadbd", join(bin, "mysqld"));
  const { exitCode, stderr } = await execa(
    process.execPath,
    [program, "run", "--db", "mysql", "--db-bin", bin],
    {
      reject: false,
    },
  );
  expect([exitCode, stderr]).toEqual([
    254,
    expect.stringMatching(/mysqld not found: micromamba create .* -c conda-forge mysql-server/),
  ]);
});

test("--db-bin without a usable program is refused, instead of testing the one on PATH", async () => {
  const bin = freshDir();
  const run = () =>
    execa(process.execPath, [program, "run", "--db", "etcd", "--db-bin", bin], { reject: false });
  expect(await run()).toMatchObject({
    exitCode: 254,
    stderr: expect.stringContaining("a directory with etcd"),
  });
  writeFileSync(join(bin, "etcd"), "#!/bin/sh\nexit 1\n", { mode: 0o644 });
  expect(await run()).toMatchObject({
    exitCode: 254,
    stderr: expect.stringContaining("etcd is not executable"),
  });
});

test("--db-bin without any program is refused, also if the definition lists none", async () => {
  const [bin, file] = [freshDir(), join(freshDir(), "db.mjs")];
  const client = "() => ({ read: async () => null, write: async () => {} })";
  writeFileSync(
    file,
    `export default { name: "mine", start: { command: "sleep" }, client: ${client} };`,
  );
  const result = await execa(process.execPath, [program, "run", "--db", file, "--db-bin", bin], {
    reject: false,
  });
  expect(result.exitCode, result.stderr).toBe(254);
  expect(hideFolders(dropProgress(result.stderr))).toMatchInlineSnapshot(`
  "kvtest: this machine cannot run the test:
    --db-bin <dir>: expected a directory with the programs of mine, but it has none"
`);
});

test("doctor looks for a known database in --db-bin", async () => {
  const bin = freshDir();
  const run = () =>
    execa(process.execPath, [program, "doctor", "--db", "etcd", "--db-bin", bin], {
      reject: false,
    });
  expect(await run()).toMatchObject({
    exitCode: 254,
    stderr: expect.stringContaining("a directory with etcd"),
  });
  writeFileSync(join(bin, "etcd"), "#!/bin/sh\necho 9.8.7\n", { mode: 0o755 });
  expect((await run()).stdout).toContain("etcd  9.8.7");
});
