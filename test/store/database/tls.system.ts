import { cpSync, existsSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { listOwnFiles } from "../../../nemesis/host/files.js";
import { kvtest, listProcesses, until } from "../../cli/kvtest.js";
import { createCertificates } from "./certificates.js";

const DEFINITION = `name: db
start: { command: node, args: [store.mjs, "{port}", "{data}"] }
ready: { http: /health }
afterStart: { path: /open }
tls: { ca: ca.pem, cert: client.pem, key: client.key }
http: { read: { path: "/kv/{key}" }, write: { path: "/kv/{key}" } }
edgeCases: [large values]`;

async function createStore(): Promise<string> {
  const dir = await createCertificates();
  cpSync(join(import.meta.dirname, "fixture/tls-store.mjs"), join(dir, "store.mjs"));
  writeFileSync(join(dir, "db.yaml"), DEFINITION);
  return dir;
}

/** Lists the files of the latest run that have the first line of a key. */
function listFilesWithKey(dir: string, key: string): readonly string[] {
  const files = listOwnFiles(realpathSync(join(dir, "runs/latest")));
  expect(files).toContainEqual(expect.stringMatching(/own\.key$/));
  const line = readFileSync(join(dir, key), "utf8").split("\n")[1]!;
  return files.filter((file) => readFileSync(file, "latin1").includes(line));
}

test("a store that speaks only TLS is judged, and no private key is in the results", async () => {
  const dir = await createStore();
  const { stdout, stderr } = await kvtest(
    "run --db db.yaml --nodes 1 --operations 20".split(" "),
    dir,
  );
  expect(stdout, stderr).toMatch(/^INVALID .* data came back changed/);
  expect(listFilesWithKey(dir, "localhost.key")).toEqual([]);
  expect(listFilesWithKey(dir, "client.key")).toEqual([]);
});

test("no private key stays in the data or the log of a node when kvtest is killed", async () => {
  const dir = await createStore();
  const out = join(dir, "runs");
  const running = kvtest(
    ["run", "--db=db.yaml", "--nodes=1", "--time-limit=600", "--out", out],
    dir,
  );
  const copy = join(out, "latest/data/n1/data/own.key");
  await until("a copy of the key", () => existsSync(copy) && readFileSync(copy, "utf8"), Boolean);

  running.kill("SIGKILL");
  await running;
  await until(
    "no process",
    () => listProcesses(out),
    (lines) => lines.length === 0,
  );
  expect(listFilesWithKey(dir, "localhost.key")).toEqual([]);
});
