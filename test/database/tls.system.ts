import { cpSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { listOwnFiles } from "../../nemesis/host/files.js";
import { kvtest } from "../cli/kvtest.js";
import { createCertificates } from "./certificates.js";

const DEFINITION = `name: db
start: { command: node, args: [store.mjs, "{port}", "{data}"] }
ready: { http: /health }
afterStart: { path: /open }
tls: { ca: ca.pem, cert: client.pem, key: client.key }
http: { read: { path: "/kv/{key}" }, write: { path: "/kv/{key}" } }
shapes: [large values]`;

test("a store that speaks only TLS is judged, and no private key is in the results", async () => {
  const dir = createCertificates();
  cpSync(join(import.meta.dirname, "fixture/tls-store.mjs"), join(dir, "store.mjs"));
  writeFileSync(join(dir, "db.yaml"), DEFINITION);
  const { stdout, stderr } = await kvtest(
    "run --db db.yaml --nodes 1 --operations 20".split(" "),
    dir,
  );
  expect(stdout, stderr).toMatch(/^INVALID .* data came back changed/);

  const files = listOwnFiles(realpathSync(join(dir, "runs/latest")));
  expect(files).toContainEqual(expect.stringMatching(/own\.key$/));
  for (const key of ["localhost.key", "client.key"]) {
    const line = readFileSync(join(dir, key), "utf8").split("\n")[1]!;
    expect(files.filter((file) => readFileSync(file, "latin1").includes(line))).toEqual([]);
  }
});
