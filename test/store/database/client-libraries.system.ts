/**
 * Each client library, in the oldest and in the newest version that package.json allows, against its
 * real server. The libraries are in a folder above the working directory, and not beside kvtest.
 */

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { freshDir, kvtest, repoRoot } from "../../cli/kvtest.js";

const { peerDependencies } = JSON.parse(readFileSync(join(repoRoot, "package.json"), "utf8"));
const RANGES = Object.entries<string>(peerDependencies).filter(([name]) => name !== "vitest");

/** The range ">=3.2" begins with 3.2.0. */
const toOldest = (range: string): string =>
  `${range.replace(/^\D+/, "")}.0.0`.split(".", 3).join(".");

/** The preset of etcd speaks HTTP, so this definition gives the libraries for gRPC their server. */
const GRPC_FILES = {
  "etcd.proto": `syntax = "proto3";
    package etcdserverpb;
    service KV { rpc Range(Key) returns (Rows); rpc Put(Pair) returns (Done); }
    message Key { string key = 1; }
    message Pair { string key = 1; string value = 2; }
    message Row { string value = 5; }
    message Rows { repeated Row kvs = 2; }
    message Done {}`,
  "grpc.yaml": `name: etcd
start:
  command: etcd
  args: [--data-dir, "{data}", --listen-client-urls, "http://{host}:{port}", --advertise-client-urls, "http://{host}:{port}"]
network: namespaces
ready: { http: /health }
grpc:
  proto: [etcd.proto]
  write: { method: etcdserverpb.KV/Put, body: '{"key":"{key}","value":"{value}"}' }
  read: { method: etcdserverpb.KV/Range, body: '{"key":"{key}"}', value: /kvs/0/value, absent: [{ /kvs/0: null }] }`,
};

describe.each([
  ["oldest", toOldest],
  ["newest", (range: string) => range],
])("the %s version", (_, choose) => {
  const project = freshDir();
  const cwd = join(project, "store");

  beforeAll(async () => {
    const dependencies = Object.fromEntries(RANGES.map(([name, range]) => [name, choose(range)]));
    writeFileSync(join(project, "package.json"), JSON.stringify({ dependencies }));
    await execa("npm", ["install", "--ignore-scripts", "--no-audit"], {
      cwd: project,
      env: { NODE_EXTRA_CA_CERTS: process.env["CERTIFICATES_OF_NPM"] },
    });
    mkdirSync(cwd);
    for (const [name, text] of Object.entries(GRPC_FILES)) writeFileSync(join(cwd, name), text);
  }, 300_000);

  test.each([
    ["@redis/client", "redis --set failover=none"],
    ["pg", "postgres"],
    ["mysql2", "mysql"],
    ["mongodb", "mongodb"],
    ["nats", "nats"],
    ["amqplib", "rabbitmq"],
    ["@grpc/grpc-js and protobufjs", "grpc.yaml"],
  ])("of %s logs in, writes and reads", async (_, db) => {
    // The oldest pg takes long to log in, and a client logs in again after each timeout.
    const flags = `--db ${db} --nodes 1 --nemesis none --operations 30 --timeout 10s`;
    // SSH passes on the locale of another machine, with which initdb would not start.
    vi.stubEnv("LANG", "xx_XX.UTF-8");
    onTestFinished(() => void vi.unstubAllEnvs());

    const { exitCode, stdout, stderr } = await kvtest(["run", ...flags.split(" ")], cwd);
    expect(exitCode, stdout + stderr).toBe(0);
  });
});
