/** `kvtest shell` with piped input. */

import { once } from "node:events";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { afterEach, expect, test } from "vitest";
import { expectStatus, hideFolders, linesWith, shortenLists } from "../support/wording.js";
import { freshDir, listProcesses, program } from "./kvtest.js";

// Clusters keep their files in the temporary directory, and shells look for each other there.
const dir = freshDir();
const options = { env: { TMPDIR: dir }, reject: false };
// The timeout is long enough for a reachable quorum on a busy machine.
const QUORUM = "--nodes 3 --mode quorum --set quorum-timeout=2000";

afterEach(() => {
  expect(listProcesses(dir)).toEqual([]);
  // The folders of sockets and of undo journals belong to all shells of a user.
  const isShared = (name: string): boolean => /^kvtest-(?:nemesis-)?\d+$/.test(name);
  const left = readdirSync(dir).flatMap((name) =>
    isShared(name) ? readdirSync(join(dir, name)) : name,
  );
  expect(left.filter((name) => name !== "node-compile-cache")).toEqual([]);
});

const shell = async (node: string, lines: readonly string[], flags = QUORUM) => {
  const words = [program, "shell", node, "--timeout", "20000", ...flags.split(" ")];
  const ended = await execa(process.execPath, words, {
    ...options,
    input: lines.map((line) => `${line}\n`).join(""),
  });
  return { exitCode: ended.exitCode, lines: ended.stdout.split("\n"), stderr: ended.stderr };
};

test("the shell executes get, put, cas and del in order", async () => {
  const lines = ["put x 1", "get x", "cas x 1 2", "cas x 1 3", "get x", "del x", "get x"];
  expect(await shell("n1", lines)).toEqual({
    exitCode: 0,
    lines: ["ok", "1", "ok", "no: found 2", "2", "ok", "(nothing)"],
    stderr: "",
  });
});

test("the shell moves to another node when its node is killed, and a partition takes effect until heal", async () => {
  const { lines } = await shell("n2", [
    "put y 1",
    "kill n2",
    "get y",
    "partition n1 | n3",
    "get y",
    "heal",
    "get y",
    "start n2",
  ]);
  expect(lines).toEqual([
    "ok",
    "ok",
    "n2 does not answer: moved to n1",
    "1",
    "cut: n1 | n3 | n2",
    expect.stringMatching(/^no-quorum: 1 of 2 /),
    "ok",
    "1",
    "ok",
  ]);
});

test("latency between nodes takes effect until heal", async () => {
  // The round trip is longer than the quorum timeout.
  const { lines } = await shell("n1", ["latency 1500", "put z 1", "heal", "put z 2"]);
  expect(lines.toSpliced(1, 1)).toEqual(["ok", "ok", "ok"]);
  expect(expectStatus("partial", lines[1]!)).toMatchInlineSnapshot(
    `"stored at 1 of 2 replicas in time"`,
  );
});

test("an invalid line is reported with its number, and later lines are not executed", async () => {
  const { exitCode, lines, stderr } = await shell("n1", ["put w 1", "", "gte w", "put w 2"]);
  expect({ exitCode, lines }).toEqual({ exitCode: 254, lines: ["ok"] });
  expect(shortenLists(linesWith(stderr, "gte"))).toMatchInlineSnapshot(`
    "kvtest: line 3: "gte w"
    gte: unknown command (expected one of get, put, cas, …, quit)"
  `);
});

test("delay waits, so that a write has reached the other replicas", async () => {
  const script = ["put x 1", "at n2", "get x", "delay 8000", "get x"];
  const { lines } = await shell("n1", script, "--nodes 2 --mode gossip --replication-delay 4000");
  expect(lines).toEqual(["ok", "(nothing)", "1"]);
});

test("promote makes a node the leader", async () => {
  const script = ["kill n1", "promote n1", "promote n2", "at n2", "put x 2"];
  const { lines } = await shell(
    "n2",
    script,
    "--nodes 3 --set failover=manual,quorum-timeout=5000",
  );
  expect(lines).toEqual(["ok", "failed: n1 did not become leader: it does not answer", "ok", "ok"]);
});

test("promote also makes a node the leader that has missed a write", async () => {
  // The shell opens before the first election is over, and until then writes are refused.
  const missWrite = ["promote n1", "put x 1", "kill n2", "put x 2", "kill n1", "start n2"];
  const { lines } = await shell(
    "n1",
    [...missWrite, "promote n2", "at n2", "get x"],
    "--nodes 3 --set failover=manual,quorum-timeout=5000",
  );
  expect(lines).toEqual([...missWrite.map(() => "ok"), "ok", "2"]);
});

test("a second shell joins the cluster of the first, which stops it at Ctrl-C", async () => {
  const first = execa(process.execPath, [program, "shell", ...QUORUM.split(" ")], options);
  first.stdin.write("put x 1\n");
  await once(first.stdout, "data");
  expect((await shell("n2", ["get x"], `--join ${first.pid}`)).lines).toEqual(["1"]);
  first.kill("SIGINT");
  expect((await first).exitCode).toBe(0);
});

test("a joined shell is answered while a request of the first still waits", async () => {
  const flags = "--nodes 2 --mode quorum --set quorum-timeout=1m --timeout 60000";
  const first = execa(process.execPath, [program, "shell", ...flags.split(" ")], options);
  first.stdin.end("pause n2\nput x 1\n");
  await once(first.stdout, "data");
  expect((await shell("n1", ["resume n2"], `--join ${first.pid}`)).lines).toEqual(["ok"]);
  expect((await first).stdout).toBe("ok\nok");
});

test("a write replaces the siblings that the shell has read, also at another node", async () => {
  const conflict = ["partition n1", "put x a", "at n2", "put x b", "dump all", "heal", "delay 4s"];
  const { lines } = await shell(
    "n1",
    [...conflict, "get x", "at n1", "put x c", "get x"],
    "--nodes 2 --mode gossip --set versioning=vector-clock",
  );
  expect(lines.slice(3, 6)).toEqual(["    x", "n1  a [n1:1]", "n2  b [n2:1]"]);
  expect(lines.slice(7)).toEqual([expect.stringMatching(/^. and . \(siblings\)$/), "ok", "c"]);
});

test("the reference store has fault, undo, log and exec, also if it is set up for transactions", async () => {
  const script = ["fault pause n2", "undo", "undo", "exec n1 echo {name}", "log n1 1"];
  const { lines } = await shell("n1", script, "--nodes 2 --set isolation=serializable");
  expect(lines).toEqual(["ok", "ok", "no fault is in effect", "n1", expect.stringMatching(/^\{/)]);
});

test("an unknown node and a missing cluster exit with 254", async () => {
  expect(await shell("n9", [])).toMatchObject({
    exitCode: 254,
    stderr: expect.stringContaining("no node n9 (expected"),
  });
  const alone = await shell("n1", [], "--join 1");
  expect(alone.exitCode, alone.stderr).toBe(254);
  expect(hideFolders(alone.stderr)).toMatchInlineSnapshot(`
  "kvtest: invalid options:
    invalid value for --join: "1" (no other shell is open)"
`);
});
