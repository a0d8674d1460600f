/** The explanations for nodes that violate the protocol. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { freshDir } from "../../cli/kvtest.js";
import { askKvtest } from "../../cli/resident.js";
import { hideFolders, hideNumbers, linesWith } from "../../support/wording.js";

/**
 * Tests a node that handles each request with the code `reply`, which can use `src`, `body`,
 * `write` and `ok`.
 */
async function run(
  reply: string,
  { mode = 0o755, first = "#!/usr/bin/env node", flags = "--time-limit 20" } = {},
) {
  const dir = freshDir();
  const file = join(dir, "node.cjs");
  const program = `${first}
const write = (dest, body) => console.log(JSON.stringify({ src: "n0", dest, body }));
require("readline").createInterface({ input: process.stdin }).on("line", (line) => {
  const { src, body } = JSON.parse(line);
  const ok = (more) => write(src, { type: body.type + "_ok", in_reply_to: body.msg_id, ...more });
  if (body.type === "init") console.error("hello from init");
  ${reply}
});
`;
  writeFileSync(file, program, { mode });
  const options = [
    "-w",
    "echo",
    "--bin",
    file,
    "--node-count",
    "1",
    "--rate",
    "50",
    "--out",
    dir,
    ...flags.split(" "),
  ];
  const startMs = performance.now();
  const { exitCode, stderr, stdout } = await askKvtest([
    "maelstrom",
    "test",
    ...options,
    "--quiet",
  ]);
  return { exitCode, stderr, stdout, tookMs: performance.now() - startMs };
}

test("a reply with a missing field ends the test, and is shown with its request and the expected reply", async () => {
  const { exitCode, stderr } = await run("ok({});");
  expect(exitCode).toBe(1);
  expect(hideNumbers(linesWith(stderr, '"echo"'))).toMatchInlineSnapshot(`
    "n# sent a malformed reply: it has no "echo"
    {"src":"c#","dest":"n#","body":{"type":"echo","echo":"Please echo #","msg_id":#}}
    {"type": "echo_ok", "in_reply_to": #, "echo": "Please echo #"}"
  `);
  expect(stderr).toMatch(/request:\n.*"type":"echo"/);
  expect(stderr).toMatch(/reply:\n.*"type":"echo_ok"/);
  expect(stderr).toMatch(/expected body:\n.*"echo": "Please echo 17"/);
});

test("a crash ends the test, and is shown with the latest output", async () => {
  const { exitCode, stderr, stdout } = await run(
    'ok({ echo: body.echo }); if (body.msg_id === 5) throw new Error("oops");',
  );
  expect(exitCode).toBe(1);
  expect(stderr).toContain("n0 exited with code 1");
  expect(stderr).toContain("Error: oops");
  expect(stdout).toMatch(/invalid +survived/);
});

test("an invalid line on standard output is shown, and the test continues", async () => {
  const { exitCode, stderr } = await run(
    'if (body.msg_id === 1 && body.type === "echo") console.log("got one"); ok({ echo: body.echo });',
    { flags: "--time-limit 2" },
  );
  expect(exitCode).toBe(0);
  expect(stderr).toMatch(/wrote an invalid message to standard output: not JSON/);
  expect(stderr).toMatch(/line:\n +got one/);
});

test("a node that does not start again after a kill fails the test, and is shown with its output", async () => {
  const { exitCode, stderr, stdout } = await run(
    `const mark = process.env.KVTEST_DATA + "/started";
    if (body.type === "init" && require("fs").existsSync(mark)) throw new Error("second start");
    require("fs").writeFileSync(mark, "");
    ok({ echo: body.echo });`,
    { flags: "--time-limit 3 --nemesis kill --nemesis-interval 1" },
  );
  expect(exitCode).toBe(1);
  expect(stderr).toContain("n0 exited with code 1");
  expect(stderr).toContain("Error: second start");
  expect(stdout).toMatch(/invalid +survived/);
});

test("nodes that do not reply to init, or with a malformed reply, cannot be tested", async () => {
  const [silent, wrong] = await Promise.all([run(""), run('write(src, { type: "init_ok" });')]);
  expect([silent.exitCode, wrong.exitCode]).toEqual([254, 254]);
  expect(silent.stderr).toContain("n0 did not reply to init within 10 s");
  expect(silent.stderr).toContain("hello from init");
  expect(silent.stderr).toContain("Does it flush the output after each message?");
  expect(hideNumbers(linesWith(wrong.stderr, '"in_reply_to" is'))).toMatchInlineSnapshot(
    `"n# sent a malformed reply: its "in_reply_to" is null, not #"`,
  );
});

test("a program that cannot be executed is shown with the likely reason", async () => {
  const [mode, first] = await Promise.all([
    run("", { mode: 0o644 }),
    run("", { first: "// no such line" }),
  ]);
  expect([mode.exitCode, first.exitCode]).toEqual([254, 254]);
  expect(mode.stderr).toContain("chmod +x");
  expect(hideFolders(linesWith(first.stderr, "#!"))).toMatchInlineSnapshot(
    `"<dir>/node.cjs has no first line such as #!/usr/bin/env node, so the shell executed it."`,
  );
});
