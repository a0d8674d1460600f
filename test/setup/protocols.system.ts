/**
 * From pasted commands to definitions that neither accuse a correct store nor take an error for a
 * success.
 */

import { once } from "node:events";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { type AddressInfo, connect, createServer } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { createServer as createSecureServer } from "node:tls";
import {
  type handleBidiStreamingCall,
  type handleUnaryCall,
  Server,
  ServerCredentials,
} from "@grpc/grpc-js";
import protobuf from "protobufjs";
import descriptor from "protobufjs/ext/descriptor/index.js";
import { describe, expect, onTestFinished, test } from "vitest";
import { parse } from "yaml";
import { EDGE_CASE_NAMES } from "../../checker/edge-cases.js";
import { findExecutable } from "../../nemesis/host/run-program.js";
import { REAL_TIME } from "../../nemesis/time.js";
import { readCommands } from "../../src/setup/init/commands.js";
import type { Pasted } from "../../src/setup/init/curl.js";
import { learnReplies } from "../../src/setup/init/learn.js";
import {
  createDatabaseClient,
  type DatabaseDefinition,
  DefiniteError,
} from "../../src/store/database/definition.js";
import { parseDefinition } from "../../src/store/database/definition-schema.js";
import { findEndpoint, type ReachableCluster } from "../../src/store/database/reachable-cluster.js";
import { inspectCluster } from "../../src/store/database/smoke-test/check-definition.js";
import { loadTls } from "../../src/store/database/tls.js";
import { freshDir, repoRoot } from "../cli/kvtest.js";
import { askKvtest } from "../cli/resident.js";
import { createCertificates } from "../store/database/certificates.js";
import { serve } from "../store/database/http-store.js";
import { repeatIfBusy } from "../support/repeat-if-busy.js";

const cwd = join(repoRoot, "test/store/database/fixture");
const certificates = await createCertificates();
const { signal } = new AbortController();

/** As `kvtest init` does with nodes n1, n2, ... on these ports. */
async function learn(ports: readonly number[], lines: Pasted<string>, clientNodes?: "leader") {
  const nodes = ports.map((port, i) => ({
    name: `n${i + 1}`,
    host: "127.0.0.1",
    port,
    connect: () => connect(port, "127.0.0.1"),
  }));
  const endpointOf = (node: string) => nodes.find(({ name }) => name === node)!;
  const cluster = { nodes, time: REAL_TIME, endpointOf, system: {} } as unknown as ReachableCluster;
  let count = 0;
  const smokeTest = (definition: DatabaseDefinition, edgeCases: typeof EDGE_CASE_NAMES = []) =>
    inspectCluster(cluster, {
      definition,
      cwd,
      keyPrefix: `kvtest${count++}`,
      signal,
      edgeCases,
      isFresh: true,
    });
  const { templates, tls } = readCommands(lines);
  const loaded = tls && loadTls(tls, certificates);
  if (loaded?.ok === false) throw new Error(loaded.problems.join());
  const draft = {
    name: "notes",
    ...(loaded && { tls: loaded.value }),
    ...(clientNodes && { clientNodes }),
    attach: { endpoints: ports.map((port) => `127.0.0.1:${port}`) },
  };
  const { learned } = await learnReplies(smokeTest, draft, templates);
  const definition = { ...draft, ...learned };
  expect(parseDefinition(definition)).toMatchObject({ ok: true });
  const open = (node: string, given: DatabaseDefinition = definition) => {
    const client = createDatabaseClient(given, node, {
      endpoints: [endpointOf(node)],
      cwd,
      findEndpoint: (url) => findEndpoint(cluster, given, url),
    });
    onTestFinished(() => client.close?.());
    return client;
  };
  const tryEdgeCases = async () => {
    const { untested, changed } = (await smokeTest(definition, EDGE_CASE_NAMES)).survey.results
      .edgeCases!;
    return { untested: untested.map(({ what }) => what), changed };
  };
  return { definition, open, tryEdgeCases };
}

const findOutcome = (operation: Promise<unknown>): Promise<unknown> =>
  operation.catch((error: unknown) => (error instanceof DefiniteError ? error.error : "unknown"));

async function serveLines(answer: (words: readonly string[]) => string): Promise<number> {
  const server = createServer((socket) => {
    socket.on("error", () => undefined);
    createInterface(socket)
      .on("error", () => undefined)
      .on("line", (line) => socket.write(answer(line.split(" "))));
  }).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  return (server.address() as AddressInfo).port;
}

function createLineStore(end = "\n") {
  const data = new Map<string, string>();
  let version = 10;
  return ([command, key = "", value = "", next = ""]: readonly string[]): string => {
    if (command === "GET") return (data.has(key) ? `VALUE ${data.get(key)}` : "(nil)") + end;
    if (command === "DEL") return (data.delete(key) ? "1" : "0") + end;
    if (command === "CAS" && data.get(key) !== value) return `DIFFERS${end}`;
    const reply = `${data.has(key) ? "UPDATED" : "CREATED"} ${version++}${end}`;
    data.set(key, command === "CAS" ? next : value);
    return reply;
  };
}

test("base64: values are decoded, and an empty one that the reply leaves out is not called lost", async () => {
  const data = new Map<string, string>();
  // Like the JSON gateway of etcd.
  const { port } = await serve(({ path, body }) => {
    const { key, value = "" } = JSON.parse(body) as { key: string; value?: string };
    if (path === "/put") data.set(key, value);
    if (path === "/put" || !data.has(key)) return [200, { header: {} }];
    return [200, { header: {}, kvs: [{ key, value: data.get(key) || undefined }] }];
  });

  const { definition, tryEdgeCases } = await learn([port], {
    write: `curl localhost/put -d '{"key":"Zm9v","value":"YmFy"}'`,
    read: `curl localhost/range -d '{"key":"Zm9v"}'`,
  });
  expect(definition.http?.read).toMatchObject({
    value: "/kvs/0/value",
    base64: ["key", "value"],
    absent: [{ "/kvs": null }],
  });
  expect((await tryEdgeCases()).changed).toEqual([]);
});

const nc = (line: string): string => `echo ${line} | nc localhost 7000`;
const NETCAT = { write: nc("SET a b"), read: nc("GET a") };

test("lines: every reply is learned, any other is unknown, and what a line cannot carry is not tested", async () => {
  const store = createLineStore();
  let trouble: string | null = null;
  const ports = [
    await serveLines((words) => trouble ?? store(words)),
    await serveLines(() => "NOT_LEADER n1\n"),
  ];
  const { definition, open, tryEdgeCases } = await learn(
    ports,
    { ...NETCAT, delete: nc("DEL a"), cas: nc("CAS a b c") },
    "leader",
  );
  expect(definition).toMatchObject({
    tcp: {
      read: { value: "VALUE {value}", absent: [{ reply: "(nil)" }] },
      write: { ok: [{ reply: "CREATED {number}" }, { reply: "UPDATED {number}" }] },
      delete: { ok: [{ reply: "1" }], absent: [{ reply: "0" }] },
      cas: { ok: [{ reply: "UPDATED {number}" }], mismatch: [{ reply: "DIFFERS" }] },
    },
  });
  const { untested, changed } = await tryEdgeCases();
  expect(changed).toEqual([]);
  expect(untested).toEqual(
    expect.arrayContaining(["values with line breaks", "keys with punctuation", "empty text"]),
  );
  expect(untested).not.toContain("large values");

  const { redirect, ...write } = definition.tcp!.write;
  const unredirected = open("n2", { ...definition, tcp: { ...definition.tcp!, write } });
  expect(redirect).toBe("NOT_LEADER {leader}");
  expect(await findOutcome(unredirected.write!("k", 1, { signal }))).toBe("unknown");
  await open("n2").write!("k", 2, { signal });
  await open("n1").write!("other", 1, { signal });
  expect(Number(await open("n1").read!("k", { signal }))).toBe(2);

  const client = open("n1");
  for (trouble of ["BUSY\n", "\n", "NOT CREATED 1\n"]) {
    const all = [
      client.write!("k", 1, { signal }),
      client.read!("k", { signal }),
      client.delete!("k", { signal }),
      client.cas!("k", 1, 2, { signal }),
    ];
    expect(await Promise.all(all.map(findOutcome)), trouble).toEqual([
      "unknown",
      "unknown",
      "unknown",
      "unknown",
    ]);
  }
});

test("lines: a long value that follows in a second line is not tested, and has not changed", async () => {
  const store = createLineStore();
  const port = await serveLines((words) => store(words).replace(/^VALUE (?=.{100})/, "LONG\n"));
  expect(await (await learn([port], NETCAT)).tryEdgeCases()).toEqual({
    untested: expect.arrayContaining(["long values"]),
    changed: [],
  });
});

test("lines: replies without a line break are learned, and get no values that could arrive in parts", async () => {
  const { definition, tryEdgeCases } = await learn([await serveLines(createLineStore(""))], NETCAT);
  expect(definition.tcp?.replies).toBe("packet");
  expect(await tryEdgeCases()).toEqual({
    untested: expect.arrayContaining(["large values"]),
    changed: [],
  });
});

test.each([
  [{ success: true }, { success: false, value: null }, "absentOrFailed"],
  [{ ret: "GOOD" }, { ret: "BAD", value: "" }, "absentOrFailed"],
  [{ ret: "GOOD" }, { ret: "NOT_FOUND", value: "" }, "absent"],
  [{ found: true }, { found: false, value: "" }, "absent"],
  [{ success: true }, { success: true, value: "" }, "absent"],
])(
  "lines: beside %j, the reply %j for a missing key is learned as %s",
  async (marks, missing, field) => {
    const data = new Map<string, string>();
    const port = await serveLines(([command, key = "", value = ""]) => {
      if (command === "SET") data.set(key, value);
      if (command === "DEL") data.delete(key);
      return `${command === "GET" ? JSON.stringify(data.has(key) ? { ...marks, value: data.get(key) } : missing) : "OK"}\n`;
    });
    const { tcp } = (await learn([port], { ...NETCAT, delete: nc("DEL a") })).definition;
    expect(Object.keys(tcp!.read).filter((name) => name.startsWith("absent"))).toEqual([field]);
    expect("delete" in tcp!).toBe(field === "absent");
  },
);

test("commands: the output and the exit code are learned, and silence is no missing key", async () => {
  const dir = freshDir();
  const script = `cd ${dir}; [ -e down ] && exit 0
    if [ $2 = put ]; then echo $4 > $3; echo "stored $3 in $$ us"; exit; fi
    [ -e $3 ] || { echo "$$: key $3 not found" >&2; exit 1; }
    echo "$$: $(cat $3)"`;
  writeFileSync(join(dir, "kv"), script);
  const lines = {
    write: `sh ${dir}/kv localhost:7000 put a b`,
    read: `sh ${dir}/kv localhost:7000 get a`,
  };
  const { definition, open } = await learn([1], lines);
  expect(definition.shell).toMatchObject({
    write: { ok: [{ reply: "stored {key} in {number} us" }] },
    read: {
      value: "{number}: {value}",
      absent: [{ status: "exit 1", reply: "{number}: key {key} not found" }],
    },
  });
  const client = open("n1");
  expect(await findOutcome(client.write!("k", "a; touch down", { signal }))).toBe("bad-request");
  writeFileSync(join(dir, "down"), "");
  expect(await findOutcome(client.write!("k", 1, { signal }))).toBe("unknown");
  expect(await findOutcome(client.read!("k", { signal }))).toBe("unknown");
  await expect(
    learn([1], { write: "./nope localhost:7000 put a b", read: "./nope localhost:7000 get a" }),
  ).rejects.toThrow("cannot be started");
});

test.each([
  ["Redis", { write: "redis-cli SET a b", read: "redis-cli GET a" }],
  [
    "gRPC",
    {
      write: 'grpcurl -plaintext -d \'{"k":"a","v":"b"}\' localhost:1 s/P',
      read: 'grpcurl -plaintext -d \'{"k":"a"}\' localhost:1 s/G',
    },
  ],
])("%s: a request that gets no reply ends with its signal", async (_, lines) => {
  const stop = new AbortController();
  const port = await serveLines(() => (stop.abort(), ""));
  const at = { name: "n1", host: "127.0.0.1", port, connect: () => connect(port, "127.0.0.1") };
  const client = createDatabaseClient({ name: "notes", ...readCommands(lines).templates }, "n1", {
    endpoints: [at],
    cwd,
  });
  await expect(client.write!("k", 1, { signal: stop.signal })).rejects.toThrow(Error);
});

type Entry = { readonly key: string; readonly value: Buffer | number };

/** `data`: null for a follower, which answers with the status OK too. */
async function serveGrpc(data: Map<string, Buffer> | null, hasReflection = false): Promise<number> {
  const root = protobuf.loadSync(join(cwd, "kv.proto"));
  const server = new Server();
  const result = root.lookupType("Result");
  const add = (
    name: string,
    type: string,
    answer: (store: Map<string, Buffer>, entry: Entry) => object,
  ) => {
    const handle: handleUnaryCall<Entry, object> = ({ request }, done) =>
      done(null, data === null ? { outcome: 2 } : answer(data, request));
    const decode = (bytes: Buffer) => root.lookupType(type).decode(bytes) as unknown as Entry;
    server.register(
      `/kv.Store/${name}`,
      handle,
      (reply) => Buffer.from(result.encode(reply).finish()),
      decode,
      "unary",
    );
  };
  add("Put", "Entry", (store, { key, value }) => (store.set(key, value as Buffer), {}));
  add(
    "PutNumber",
    "Number",
    (store, { key, value }) => (store.set(key, Buffer.from(String(value))), {}),
  );
  add("Get", "Entry", (store, { key }) =>
    store.has(key) ? { value: store.get(key) } : { outcome: 1 },
  );
  add("Delete", "Entry", (store, { key }) => ({ outcome: store.delete(key) ? 0 : 1 }));
  if (hasReflection) {
    const { file } = (
      root as unknown as { toDescriptor(syntax: string): { file: object[] } }
    ).toDescriptor("proto3");
    const bytes = descriptor.FileDescriptorProto.encode(file[0]!).finish();
    // Field 1 inside of field 4.
    const reply = Buffer.from(
      protobuf.Writer.create().uint32(34).fork().uint32(10).bytes(bytes).ldelim().finish(),
    );
    const handle: handleBidiStreamingCall<Buffer, Buffer> = (call) =>
      void call.on("data", () => call.write(reply)).on("end", () => call.end());
    const path = "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo";
    server.register(
      path,
      handle,
      (one: Buffer) => one,
      (one: Buffer) => one,
      "bidi",
    );
  }
  onTestFinished(() => server.forceShutdown());
  return new Promise((resolve) =>
    server.bindAsync("127.0.0.1:0", ServerCredentials.createInsecure(), (_, port) => resolve(port)),
  );
}

const grpcurl = (flags: string, put = "Put", body = '{"key":"a","value":"Yg=="}') => ({
  write: `grpcurl -plaintext ${flags} -d '${body}' localhost:7000 kv.Store/${put}`,
  read: `grpcurl -plaintext ${flags} -d '{"key":"a"}' localhost:7000 kv.Store/Get`,
  delete: `grpcurl -plaintext ${flags} -d '{"key":"a"}' localhost:7000 kv.Store/Delete`,
});

test("gRPC: an error inside of a message is neither a success nor a missing key, and all edge cases are carried", async () => {
  const { definition, open, tryEdgeCases } = await learn(
    [await serveGrpc(new Map()), await serveGrpc(null)],
    grpcurl("-proto kv.proto"),
  );
  expect(definition).toMatchObject({
    clientNodes: "leader",
    grpc: { read: { value: "/value", absent: [{ "/outcome": "NO_KEY" }] } },
  });
  const follower = open("n2");
  expect(await findOutcome(follower.write!("k", 1, { signal }))).toBe("unknown");
  expect(await findOutcome(follower.read!("k", { signal }))).toBe("unknown");
  expect(await findOutcome(follower.delete!("k", { signal }))).toBe("unknown");
  expect(await tryEdgeCases()).toEqual({ untested: [], changed: [] });
  const down = createDatabaseClient(definition, "n3", {
    endpoints: [{ name: "n3", host: "127.0.0.1", port: 1, connect: () => connect(1) }],
    cwd,
  });
  expect(await findOutcome(down.write!("k", 1, { signal }).finally(() => down.close?.()))).toBe(
    "unreachable",
  );
});

test("gRPC: reflection replaces the files, and a field is not given what its type cannot hold", async () => {
  const { tryEdgeCases } = await learn(
    [await serveGrpc(new Map(), true)],
    grpcurl("", "PutNumber", '{"key":"a","value":1}'),
  );
  expect(await tryEdgeCases()).toEqual({
    untested: expect.arrayContaining(["integers beyond 32 bits", "text values"]),
    changed: [],
  });
});

test.each([
  [grpcurl(""), "grpc.proto: the store has no reflection"],
  [grpcurl("-proto other.proto"), "other.proto"],
  [grpcurl("-proto kv.proto", "Set"), "expected one of kv.Store/Put"],
  [
    grpcurl("-proto kv.proto", "Put", '{"key":"a","val":"b"}'),
    "Entry has no field val (expected key, value)",
  ],
])("gRPC: mistake %# is named", async (lines, says) => {
  await expect(learn([await serveGrpc(new Map())], lines)).rejects.toThrow(says);
});

/** Puts TLS in front of a server, with a certificate for localhost. Clients need one too. */
async function encrypt(port: number): Promise<number> {
  const [ca, cert, key] = ["ca.pem", "localhost.pem", "localhost.key"].map((file) =>
    readFileSync(join(certificates, file)),
  );
  const options = { ca, cert, key, requestCert: true, ALPNProtocols: ["h2"] };
  const server = createSecureServer(options, (outer) => {
    const inner = connect(port, "127.0.0.1").on("error", () => outer.destroy());
    outer
      .on("error", () => inner.destroy())
      .pipe(inner)
      .pipe(outer);
  });
  onTestFinished(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return (server.address() as AddressInfo).port;
}

async function serveHttp(): Promise<number> {
  const data = new Map<string, string>();
  const { port } = await serve(({ method, path, body }) => {
    if (method !== "GET") data.set(path, body);
    return data.has(path) ? [200, data.get(path)] : [404];
  });
  return port;
}

/** Answers SET and GET, in the protocol of Redis or in lines. Each request is one packet. */
async function serveWords(): Promise<number> {
  const data = new Map<string, string>();
  const server = createServer((socket) => {
    socket.on("error", () => undefined).setEncoding("utf8");
    socket.on("data", (request: string) => {
      const [, key = "", value] = request.split(/\s+/).filter((word) => /^\w/.test(word));
      if (value !== undefined) data.set(key, value);
      const reply = value === undefined ? data.get(key) : "OK";
      if (request.startsWith("*")) socket.write(reply === undefined ? "$-1\r\n" : `+${reply}\r\n`);
      else socket.write(`${reply ?? "NOT_FOUND"}\n`);
    });
  });
  onTestFinished(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return (server.address() as AddressInfo).port;
}

describe.each([
  {
    line: "curl TRUST --cert client.pem --key client.key https://localhost/kv/a REQUEST",
    requests: ["-d b", ""],
    flags: { ca: "--cacert", any: "-sk" },
    start: serveHttp,
  },
  {
    line: "grpcurl TRUST -cert=client.pem -key client.key -proto kv.proto REQUEST",
    requests: [
      `-d '{"key":"a","value":"b"}' db:1 kv.Store/Put`,
      `-d '{"key":"a"}' db:1 kv.Store/Get`,
    ],
    flags: { ca: "-cacert", any: "-insecure" },
    start: () => serveGrpc(new Map()),
  },
  {
    line: "redis-cli --tls TRUST --cert client.pem --key client.key REQUEST",
    requests: ["SET a b", "GET a"],
    flags: { ca: "--cacert", any: "--insecure" },
    start: serveWords,
  },
  {
    line: "echo REQUEST | ncat --ssl TRUST --ssl-cert client.pem --ssl-key client.key db 7000",
    requests: ["SET a b", "GET a"],
    flags: { ca: "--ssl-trustfile", any: "" },
    start: serveWords,
  },
  {
    line: "echo REQUEST | openssl s_client -quiet TRUST -cert client.pem -key client.key db:7000",
    requests: ["SET a b", "GET a"],
    flags: { ca: "-CAfile", any: "" },
    start: serveWords,
  },
])("TLS from $line", ({ line, requests, flags, start }) => {
  async function learnWith(trust: string, template = line) {
    const [write = "", read = ""] = requests.map((request) =>
      template.replace("TRUST", trust).replace("REQUEST", request),
    );
    return learn([await encrypt(await start())], { write, read });
  }

  test.each([`${flags.ca} ca.pem`, flags.any])("works with %j", async (trust) => {
    const { open, definition } = await learnWith(trust);
    await open("n1").write!("k", 5, { signal });
    expect(await open("n1").read!("k", { signal })).toBe(5);

    const endpoints = [{ name: "n2", host: "127.0.0.1", port: 1, connect: () => connect(1) }];
    const down = createDatabaseClient(definition, "n2", { endpoints, cwd });
    onTestFinished(() => down.close?.());
    expect(await findOutcome(down.write!("k", 1, { signal }))).toBe("unreachable");
  });

  test("names a wrong authority, a missing file and a missing client certificate", async () => {
    await expect(learnWith(`${flags.ca} stranger.pem`)).rejects.toThrow(
      "tls: no encrypted connection",
    );
    await expect(learnWith(`${flags.ca} none.pem`)).rejects.toThrow(/none.pem.*expected PEM files/);
    const anonymous = line.replaceAll(/ -\S+[ =]client\.\w+/g, "");
    await expect(learnWith(flags.any, anonymous)).rejects.toThrow("wants a client certificate");
  });
});

async function initAndRun(dir: string, flags: readonly string[]) {
  const init = await askKvtest(["init", "--set", "failover=never", "--no-workflow", ...flags], dir);
  expect(init.exitCode, init.stderr).toBe(0);
  const short = ["run", "--time-limit", "2", "--rate", "100", "--seed"];
  const run = await repeatIfBusy(async (seed) => askKvtest([...short, String(seed)], dir));
  expect(run.exitCode, run.stdout + run.stderr).toBe(0);
  return (
    parse(readFileSync(join(dir, "kvtest.config.yaml"), "utf8")) as { database: DatabaseDefinition }
  ).database;
}

test("from two lines for nc, a correct store is valid", async () => {
  const dir = freshDir();
  cpSync(join(cwd, "lines"), dir, { recursive: true });
  const start = [
    "--start",
    "node store.mjs {name} {port} {n1.host} {n1.port} {data}",
    "--nodes",
    "2",
  ];
  expect(
    (await initAndRun(dir, [...start, "--write", NETCAT.write, "--read", NETCAT.read])).tcp,
  ).toEqual({
    read: { send: "GET {key}" },
    write: { send: "SET {key} {value}", ok: [{ reply: "OK" }] },
  });
});

test.runIf(findExecutable("redis-server") !== null)(
  "from lines for redis-cli, Redis is valid",
  async () => {
    const start = [
      "--start",
      "redis-server --port {port} --dir {data} --protected-mode no",
      "--nodes",
      "1",
    ];
    const requests = [
      "--write",
      "redis-cli SET a b",
      "--read",
      "redis-cli GET a",
      "--delete",
      "redis-cli DEL a",
    ];
    expect((await initAndRun(freshDir(), [...start, ...requests])).redis).toEqual({
      read: { send: "GET {key}" },
      write: { send: "SET {key} {value}", ok: [{ reply: "OK" }] },
      delete: { send: "DEL {key}", ok: [{ reply: "1" }], absent: [{ reply: "0" }] },
    });
  },
);
