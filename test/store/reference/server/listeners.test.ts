/** The TCP and HTTP interfaces of a real node, also with invalid input and broken clients. */

import { once } from "node:events";
import net from "node:net";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import type { Json } from "../../../../src/store/reference/server/protocol/wire.js";
import { longTest } from "../../../support/long-tests.js";
import { leaderConfig, OK } from "./protocol/single-node.js";
import { Client, RealCluster, type RealNode } from "./real-node.js";

const cluster = new RealCluster();
let node: RealNode;
let clients: Client[] = [];
const connectClient = (): Client => {
  const client = new Client(node);
  clients.push(client);
  return client;
};

beforeAll(async () => {
  const protocol = leaderConfig({ writeQuorum: 0, readQuorum: 1, readFrom: "any" });
  node = cluster.node({ name: "n1", peers: [], protocol });
  await node.start();
});
afterEach(() => {
  for (const client of clients) client.close();
  clients = [];
});
afterAll(() => cluster.end());

describe("the ready line", () => {
  test("contains the name, the process id and the ports of the node", async () => {
    const { ready } = node;
    expect(ready).toEqual({
      ready: true,
      name: "n1",
      port: expect.any(Number),
      httpPort: expect.any(Number),
      pid: node.child.pid,
    });
    expect(ready.port).not.toBe(ready.httpPort);
  });
});

describe("TCP", () => {
  test("replies to every pipelined request with its id", async () => {
    const c = connectClient();
    const written = await Promise.all(
      Array.from({ length: 500 }, (_, i) => c.write(`pipe${i}`, i)),
    );
    expect(written).toEqual(Array(500).fill(OK));
    const read = await Promise.all(Array.from({ length: 500 }, (_, i) => c.read(`pipe${i}`)));
    expect(read).toEqual(Array.from({ length: 500 }, (_, i) => ({ ok: true, value: i })));
  });

  test("a request may arrive in pieces, even within a character", async () => {
    const c = connectClient();
    const bytes = Buffer.from('{"id":1,"op":"write","key":"€","value":"naïve"}\n');
    const answered = once(c.socket, "data");
    for (const byte of bytes) {
      c.socket.write(Buffer.from([byte]));
      await new Promise((resolve) => setImmediate(resolve));
    }
    await answered;
    expect(await c.read("€")).toEqual({ ok: true, value: "naïve" });
  });

  test("a client that ends its side of the connection after a request still receives the reply", async () => {
    const c = connectClient();
    const answer = c.write("half", 1);
    c.socket.end();
    expect(await answer).toEqual(OK);
    await once(c.socket, "close");
  });

  const invalidLines: { readonly [line: string]: string } = {
    "not json": "the line is not valid JSON",
    "7": "id is missing or not a number",
    '{"op":"read","key":"k"}': "id is missing or not a number",
    '{"id":"x","op":"read","key":"k"}': "id is missing or not a number",
    '{"id":1}':
      "op is missing, expected read, write, delete, cas, txn, voters, promote, delay, dump or health",
    '{"id":1,"op":"forget","key":"k"}':
      'op is "forget", expected read, write, delete, cas, txn, voters, promote, delay, dump or health',
    '{"id":1,"op":"read"}': "key is missing, expected a string",
    '{"id":1,"op":"read","key":7}': "key is 7, expected a string",
    '{"id":1,"op":"write","key":"k"}': "value is missing",
    '{"id":1,"op":"cas","key":"k","to":1}':
      "from is missing (use null for a key that was never written)",
    '{"id":1,"op":"cas","key":"k","from":1}': "to is missing",
    '{"id":1,"op":"txn"}': "ops is missing, expected a list",
    '{"id":1,"op":"txn","ops":[["r","x",null],7]}': "ops[1] is 7, expected a list",
    '{"id":1,"op":"txn","ops":[["r","x"]]}': 'ops[0] is ["r","x"], expected ["r", key, null]',
    '{"id":1,"op":"txn","ops":[["w","x"]]}': 'ops[0] is ["w","x"], expected ["w", key, value]',
    '{"id":1,"op":"txn","ops":[["append","x",1,2]]}':
      'ops[0] is ["append","x",1,2], expected ["append", key, element]',
    '{"id":1,"op":"txn","ops":[["add","x","1"]]}':
      'ops[0] is ["add","x","1"], expected ["add", key, delta, min?]',
    '{"id":1,"op":"txn","ops":[["pop","x",null]]}':
      'ops[0] is ["pop","x",null], expected ["pop", key]',
    '{"id":1,"op":"txn","ops":[["r",1,null]]}': "ops[0] has a key that is 1, expected a string",
    '{"id":1,"op":"txn","ops":[["toString","x"]]}':
      'ops[0] is ["toString","x"], expected one of ["r", key, null] ["w", key, value] ["append", key, element] ["include", key, element] ["add", key, delta, min?] ["pop", key] ["delete", key] ["scan", from, to]',
  };
  test("an invalid request is rejected with the reason, and the connection stays open", async () => {
    const c = connectClient();
    for (const line of Object.keys(invalidLines)) c.socket.write(`${line}\n`);
    await expect.poll(() => c.stray.length).toBe(Object.keys(invalidLines).length);
    expect(c.stray).toEqual(
      Object.entries(invalidLines).map(([line, message]) => {
        const id = line.startsWith('{"id":1') ? 1 : -1;
        return { id, ok: false, error: "bad-request", message };
      }),
    );
    expect(await c.ask({ op: "health" })).toMatchObject({ ok: true });
  });

  test("a key of more than 1024 characters is rejected", async () => {
    expect(await connectClient().read("k".repeat(1025))).toMatchObject({ error: "bad-request" });
    expect(await connectClient().read("k".repeat(1024))).toMatchObject({ ok: true });
  });

  test("the reply to a transaction contains the results of its reads", async () => {
    const ops = [
      ["append", "list", 1],
      ["add", "sum", 2],
      ["r", "list", null],
      ["pop", "list"],
    ] as const;
    expect(await connectClient().ask({ op: "txn", ops })).toEqual({
      ok: true,
      value: [
        ["append", "list", 1],
        ["add", "sum", 2],
        ["r", "list", [1]],
        ["pop", "list", 1],
      ],
    });
  });

  test("a transaction has at most 1024 micro-operations", async () => {
    const ops = Array.from({ length: 1025 }, () => ["r", "x", null] as const);
    expect(await connectClient().ask({ op: "txn", ops })).toMatchObject({ error: "bad-request" });
  });

  test("a line that is too long is rejected with a message", async () => {
    const c = connectClient();
    c.socket.write("x".repeat(2 * 1024 * 1024));
    await once(c.socket, "end");
    expect(c.stray).toEqual([
      { id: -1, ok: false, error: "bad-request", message: expect.any(String) },
    ]);
    expect(c.stray).toMatchInlineSnapshot(`
      [
        {
          "error": "bad-request",
          "id": -1,
          "message": "the line is too long",
          "ok": false,
        },
      ]
    `);
  });

  test("an unknown node cannot connect as a peer", async () => {
    const c = connectClient();
    c.socket.write(
      '{"peer":"n9"}\n{"kind":"replicate","entries":[{"key":"forged","version":99,"value":1}]}\n',
    );
    await once(c.socket, "end");
    expect(c.stray[0]).toMatchObject({ error: "bad-request" });
    expect(c.stray[0]).toMatchInlineSnapshot(`
      {
        "error": "bad-request",
        "id": -1,
        "message": ""n9" is not a peer of this node",
        "ok": false,
      }
    `);
    expect(await connectClient().read("forged")).toEqual({ ok: true, value: null });
  });

  test("clients that disconnect at any moment do no harm", async () => {
    for (let i = 0; i < 50; i++) {
      const socket = net.connect({ host: "127.0.0.1", port: node.ready.port });
      socket.on("error", () => undefined);
      await once(socket, "connect");
      socket.write('{"id":1,"op":"write","key":"gone","value":1}\n{"id":2,"op":"wri');
      if (i % 2 === 0) socket.resetAndDestroy();
      else socket.destroy();
    }
    expect(await connectClient().ask({ op: "health" })).toMatchObject({ ok: true });
  });

  longTest("a client that does not read its replies receives all of them later", async () => {
    const c = connectClient();
    const big = "v".repeat(100_000);
    expect(await c.write("big", big)).toEqual(OK);
    c.socket.pause();
    const answers = Array.from({ length: 300 }, () => c.read("big"));
    await expect.poll(() => connectClient().ask({ op: "health" })).toMatchObject({ ok: true });
    c.socket.resume();
    expect(await Promise.all(answers)).toEqual(
      Array.from(answers, () => ({ ok: true, value: big })),
    );
  });
});

describe("HTTP", () => {
  test("supports write, cas, read, dump and health", async () => {
    expect(await node.http("POST", "/write", '{"key":"h","value":{"a":[1,null]}}')).toEqual({
      status: 200,
      json: OK,
    });
    expect(await node.http("GET", "/read?key=h")).toEqual({
      status: 200,
      json: { ok: true, value: { a: [1, null] } },
    });
    expect(
      await node.http("POST", "/cas", '{"key":"h","from":{"a":[1,null]},"to":2}'),
    ).toMatchObject({ status: 200 });
    expect(await node.http("GET", "/read?key=never%20written")).toEqual({
      status: 200,
      json: { ok: true, value: null },
    });
    const { json } = await node.http("GET", "/dump");
    expect(json).toMatchObject({ ok: true, value: { h: [2] } });
    expect(await node.http("GET", "/health")).toMatchObject({
      status: 200,
      json: { value: { role: "leader" } },
    });
  });

  test("a cas that finds another value returns 409 with that value", async () => {
    const { status, json } = await node.http("POST", "/cas", '{"key":"h2","from":1,"to":2}');
    expect([status, json]).toEqual([409, { ok: false, error: "mismatch", message: "found null" }]);
  });

  test("a transaction returns 200 with its results, or 409 without an effect", async () => {
    const ops = '{"ops":[["append","t","a"],["add","n",3],["r","t",null]]}';
    expect(await node.http("POST", "/txn", ops)).toEqual({
      status: 200,
      json: {
        ok: true,
        value: [
          ["append", "t", "a"],
          ["add", "n", 3],
          ["r", "t", ["a"]],
        ],
      },
    });
    const result = await node.http("POST", "/txn", '{"ops":[["w","t",0],["add","n",-4,0]]}');
    expect(result).toEqual({
      status: 409,
      json: { ok: false, error: "mismatch", message: expect.any(String) },
    });
    expect(result).toMatchInlineSnapshot(`
      {
        "json": {
          "error": "mismatch",
          "message": "n would become -1, less than 0",
          "ok": false,
        },
        "status": 409,
      }
    `);
    expect(await node.http("GET", "/read?key=t")).toEqual({
      status: 200,
      json: { ok: true, value: ["a"] },
    });
  });

  const invalidRequests: readonly (readonly [
    "GET" | "POST",
    string,
    string | undefined,
    number,
    string,
  ])[] = [
    ["GET", "/read", undefined, 400, "key is missing"],
    ["POST", "/write", "{", 400, "the body is not JSON"],
    ["POST", "/write", "[1]", 400, "not a JSON object"],
    ["POST", "/write", "", 400, "the body is not JSON"],
    ["POST", "/write", '{"key":"k"}', 400, "value is missing"],
    ["POST", "/write", '{"value":1}', 400, "key is missing"],
    ["POST", "/cas", '{"key":"k","from":1}', 400, "to is missing"],
    ["POST", "/txn", '{"ops":[["pop"]]}', 400, "ops[0] has a key that is missing"],
    ["GET", "/nowhere", undefined, 404, "/nowhere is unknown, expected one of /write"],
    ["GET", "/constructor", undefined, 404, "unknown"],
    ["GET", "/write", undefined, 405, "answers POST only"],
    ["POST", "/dump", "{}", 405, "answers GET only"],
    [
      "POST",
      "/write",
      JSON.stringify({ key: "k", value: "v".repeat(1024 * 1024) }),
      413,
      "longer than 1048576 bytes",
    ],
  ];
  for (const [method, url, body, status, message] of invalidRequests) {
    test(`${method} ${url} ${(body ?? "").slice(0, 30)} is ${status}`, async () => {
      const answer = await node.http(method, url, body);
      expect(answer.status).toBe(status);
      expect((answer.json as { message: Json }).message).toContain(message);
      if (status === 405) expect(answer.allow).toBe(method === "GET" ? "POST" : "GET");
    });
  }

  test("invalid HTTP is answered with 400, and the node keeps working", async () => {
    const socket = net.connect({ host: "127.0.0.1", port: node.ready.httpPort });
    socket.write("what?\r\n\r\n");
    expect(String((await once(socket, "data"))[0])).toMatch(/^HTTP\/1.1 400 /);
    socket.destroy();
    expect((await node.http("GET", "/health")).status).toBe(200);
  });
});
