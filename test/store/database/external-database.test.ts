import { createServer, type Server } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { afterEach, describe, expect, test } from "vitest";
import type { Json } from "../../../checker/history/event.js";
import type { NodeSpec } from "../../../src/cluster/launch.js";
import { resolveLaunchCommand } from "../../../src/cluster/node-definition.js";
import type { Invocation } from "../../../src/core/workload/generator.js";
import { microOpMapping } from "../../../src/core/workload/micro-ops.js";
import { AdapterClient } from "../../../src/store/database/adapter-client.js";
import {
  type DatabaseClient,
  DefiniteError,
  listOperations,
} from "../../../src/store/database/definition.js";
import type { HttpTemplate } from "../../../src/store/database/templates/http.js";
import { longTest } from "../../support/long-tests.js";
import { createHttpClient } from "./http-store.js";

const op = (f: string, value: Json = null, key: string | null = "k"): Invocation => ({
  process: 0,
  f,
  key,
  value,
  time: 0,
});

const plain: DatabaseClient = {
  read: () => Promise.resolve(7),
  write: () => Promise.resolve(),
};
const working: DatabaseClient = {
  ...plain,
  cas: () => Promise.resolve(),
  dump: () => Promise.resolve({ k: 7, l: [1, 2] }),
};
const clientOf = (client: DatabaseClient, timeoutMs = 60_000) =>
  new AdapterClient({ home: "n2", open: () => client, timeoutMs, onUncaught: () => undefined });
const failing = (thrown: unknown): DatabaseClient => ({
  read: async () => {
    throw thrown;
  },
  write: async () => {
    throw thrown;
  },
});

describe("a database client in code", () => {
  test("results become completions", async () => {
    const client = clientOf(working);
    expect(await client.invoke(op("read"))).toEqual({ type: "ok", value: 7, node: "n2" });
    expect(await client.invoke(op("write", 3))).toEqual({ type: "ok", value: 3, node: "n2" });
    expect(await client.invoke(op("cas", [1, 2]))).toEqual({
      type: "ok",
      value: [1, 2],
      node: "n2",
    });
    // In the format of the reference store: a list of values per key.
    expect(await client.invoke(op("dump", null, null))).toMatchObject({
      type: "ok",
      value: { k: [7], l: [[1, 2]] },
    });
  });

  test("a DefiniteError with an unknown name leaves the outcome open, and lists the names", async () => {
    const write = async () => {
      throw Reflect.construct(DefiniteError, ["busy", "try again"]);
    };
    expect(await clientOf({ ...plain, write }).invoke(op("write", 1))).toMatchObject({
      type: "info",
      error: expect.stringMatching(/DefiniteError: "busy" \(expected one of .*mismatch, conflict/),
    });
  });

  longTest("a write fails only on a definite error", async () => {
    const definite = clientOf(failing(new DefiniteError("mismatch", "it was 3")));
    expect(await definite.invoke(op("write", 1))).toMatchObject({
      type: "fail",
      error: "mismatch: it was 3",
    });
    for (const error of [
      new Error("HTTP 500"),
      Object.assign(new Error("refused"), { code: "ECONNREFUSED" }),
      "words",
    ]) {
      expect(await clientOf(failing(error)).invoke(op("write", 1))).toMatchObject({ type: "info" });
      expect(await clientOf(failing(error)).invoke(op("read"))).toMatchObject({ type: "fail" });
    }
  });

  test.each([
    ["only reads", [["r", 1, null]], "fail"],
    ["only writes", [["w", 1, 5]], "info"],
    [
      "reads and then writes",
      [
        ["r", 1, null],
        ["append", 1, 5],
      ],
      "info",
    ],
    [
      "writes and then reads",
      [
        ["w", 1, 5],
        ["r", 2, null],
      ],
      "info",
    ],
  ])("a transaction that %s and times out (%j) is %s", async (_, steps, type) => {
    const open = (): DatabaseClient => ({ transact: () => new Promise(() => undefined) });
    const client = new AdapterClient({
      home: "n2",
      open,
      timeoutMs: 10,
      mapping: microOpMapping,
      onUncaught: () => undefined,
    });
    expect(await client.invoke(op("txn", steps, null))).toMatchObject({
      type,
      error: expect.stringMatching(/^timeout/),
    });
  });

  test("an answer that is nested too deeply is an error of the operation", async () => {
    const deep = JSON.parse(`${"[".repeat(50_000)}${"]".repeat(50_000)}`) as Json;
    const completion = await clientOf({ ...working, read: async () => deep }).invoke(op("read"));
    expect(completion).toMatchObject({
      type: "fail",
      error: expect.stringContaining("nested more than 100"),
    });
  });

  test("a read must not return undefined, which is often a field of an error response", async () => {
    const client = clientOf({
      ...plain,
      read: async () => (JSON.parse('{"error":"no leader"}') as { value: Json }).value,
    });
    expect(await client.invoke(op("read"))).toMatchObject({
      type: "fail",
      error: /returned undefined/ as never,
    });
  });

  test("after a timeout the operation is indefinite, its signal is aborted, and a new client is opened", async () => {
    let opened = 0;
    const signals: AbortSignal[] = [];
    const client = new AdapterClient({
      home: "n1",
      timeoutMs: 30,
      onUncaught: () => undefined,
      open: () => {
        opened++;
        return {
          ...working,
          write: (_, __, { signal }) => new Promise(() => signals.push(signal)),
        };
      },
    });
    const result = await client.invoke(op("write", 1));
    expect(result.type).toBe("info");
    expect(result.error).toMatchInlineSnapshot(`"timeout: no answer in time"`);
    expect(signals.map(({ aborted }) => aborted)).toEqual([true]);
    expect(await client.invoke(op("read"))).toMatchObject({ type: "ok" });
    expect(opened).toBe(2);
  });

  test("operations without a method fail, and can be detected in advance", async () => {
    expect(await clientOf(plain).invoke(op("cas", [1, 2]))).toMatchObject({
      type: "fail",
      error: /^unsupported/ as never,
    });
    const definition = { name: "x", start: { command: "x" } };
    expect(listOperations({ ...definition, client: () => plain })).not.toContain("cas");
    expect(listOperations({ ...definition, client: () => working })).toContain("cas");
    expect(
      listOperations({ ...definition, http: { read: { path: "/" }, write: { path: "/" } } }),
    ).not.toContain("dump");
  });
});

test("the launch command is filled in from a template", () => {
  const spec: NodeSpec = {
    name: "n2",
    index: 1,
    host: "127.0.0.1",
    port: 4002,
    dataDir: "/d/n2",
    peers: [
      { name: "n1", host: "127.0.0.1", port: 5001 },
      { name: "n3", host: "127.0.0.1", port: 5003 },
    ],
  };
  const start = {
    command: "./db",
    args: ["{name}", "{port}", "{peers}", "{other}"],
    env: { DIR: "{data}/{index}" },
  };
  expect(resolveLaunchCommand({ name: "x", start }, spec)).toEqual({
    command: "./db",
    args: ["n2", "4002", "n1=127.0.0.1:5001,n3=127.0.0.1:5003", "{other}"],
    env: { DIR: "/d/n2/1" },
  });
  const other = { ...start, peer: "http://{host}:{port}", separator: " " };
  expect(resolveLaunchCommand({ name: "x", start: other }, spec).args?.[2]).toBe(
    "http://127.0.0.1:5001 http://127.0.0.1:5003",
  );
});

describe("an HTTP template", () => {
  const servers: Server[] = [];
  afterEach(() => {
    for (const server of servers.splice(0)) {
      server.closeAllConnections();
      server.close();
    }
  });
  const requests: string[] = [];
  const serve = async (status: (method: string) => number, answer: (method: string) => string) => {
    requests.length = 0;
    const server = createServer((request, response) => {
      let body = "";
      request.on("data", (chunk) => {
        body += String(chunk);
      });
      request.on("end", () => {
        requests.push(`${request.method} ${request.url} ${body}`.trim());
        response.statusCode = status(request.method ?? "");
        response.end(answer(request.method ?? ""));
      });
    });
    servers.push(server);
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    const address = { host: "127.0.0.1", port: (server.address() as AddressInfo).port };
    return { name: "n1", ...address, connect: () => connect(address) };
  };
  const template: HttpTemplate = {
    read: { path: "/v2/{key}", value: "/node/value" },
    write: { path: "/v2/{key}" },
    cas: { path: "/v2/{key}", body: '{"key":{key},"was":{from},"is":{to}}' },
    greet: "/health",
  };
  const options = { signal: AbortSignal.timeout(120_000) };

  test("keys are escaped in paths, and JSON in bodies", async () => {
    const address = await serve(
      () => 200,
      () => '{"node":{"value":[1]}}',
    );
    const client = createHttpClient(template, address);
    expect(await client.read('a/"b', options)).toEqual([1]);
    await client.write("k", { x: "{key}" }, options);
    await client.cas?.('a"', null, 2, options);
    client.close?.();
    expect(requests).toEqual([
      "GET /health",
      "GET /v2/a%2F%22b",
      'PUT /v2/k {"x":"{key}"}',
      'POST /v2/a%22 {"key":"a\\"","was":null,"is":2}',
    ]);
  });

  test("an absent key is null, a mismatch is definite, and other errors of a write are indefinite unless listed", async () => {
    const statuses: { [method: string]: number } = { GET: 404, PUT: 503, POST: 409 };
    const address = await serve(
      (method) => statuses[method] ?? 200,
      () => "no",
    );
    const bare: HttpTemplate = {
      read: template.read,
      write: template.write,
      cas: { path: "/{key}" },
    };
    expect(await createHttpClient(bare, address).read("k", options)).toBeNull();
    await expect(createHttpClient(bare, address).cas?.("k", 1, 2, options)).rejects.toMatchObject({
      error: "mismatch",
    });
    await expect(createHttpClient(bare, address).write("k", 1, options)).rejects.not.toBeInstanceOf(
      DefiniteError,
    );
    const client = createHttpClient(
      { ...bare, write: { path: "/{key}", notDone: [503] } },
      address,
    );
    await expect(client.write("k", 1, options)).rejects.toMatchObject({
      error: "bad-request",
      message: "HTTP 503 no",
    });
  });

  test("an operation is not sent to a node that does not answer the greeting", async () => {
    const address = await serve(
      () => 200,
      () => "1",
    );
    servers[0]?.close();
    servers[0]?.closeAllConnections();
    await expect(createHttpClient(template, address).write("k", 1, options)).rejects.toMatchObject({
      error: "unreachable",
    });
    expect(requests).toEqual([]);
  });

  test("a response that is not JSON is an error", async () => {
    const address = await serve(
      () => 200,
      () => "<html>",
    );
    await expect(
      createHttpClient(template, address).read("k", options),
    ).rejects.toThrowErrorMatchingInlineSnapshot(
      `[Error: invalid reply (expected /node/value): HTTP 200 <html>]`,
    );
  });
});
