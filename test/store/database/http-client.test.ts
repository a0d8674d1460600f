import { expect, test } from "vitest";
import type { Json } from "../../../checker/base/json.js";
import type { Exchange } from "../../../src/core/client.js";
import { formatExchange } from "../../../src/core/exchange-text.js";
import { DefiniteError } from "../../../src/store/database/definition.js";
import { ReplyForms } from "../../../src/store/database/reply-forms.js";
import type { HttpRequest } from "../../../src/store/database/templates/http.js";
import { findTemplates } from "../../../src/store/database/templates/protocols.js";
import { createTemplateClient } from "../../../src/store/database/templates/template-client.js";
import { createHttpClient, type Reply, serve } from "./http-store.js";

const options = { signal: new AbortController().signal };
const PLAIN = { path: "/{key}" };

test.each<[HttpRequest, string]>([
  [PLAIN, "PUT /a%26b application/json 5"],
  [{ ...PLAIN, body: '{"value":"{value}"}' }, 'PUT /a%26b application/json {"value":"5"}'],
  [{ path: "/", body: '{"k":{key},"v":{value}}' }, 'PUT / application/json {"k":"a&b","v":5}'],
  [
    { method: "post", path: "/", body: '{"{key}":"{value}"}' },
    'POST / application/json {"a&b":"5"}',
  ],
  [{ path: "/", body: "k={key}&v={value}" }, "PUT / application/x-www-form-urlencoded k=a%26b&v=5"],
  [{ path: "/", body: "SET {key} {value}" }, "PUT / text/plain SET a&b 5"],
  [{ method: "GET", path: "/set?k={key}&v={value}" }, "GET /set?k=a%26b&v=5"],
  [
    { path: "/", headers: { "X-Key": "{key}", "Content-Type": "text/plain" } },
    "PUT / text/plain a&b 5",
  ],
])("the write %j is sent as %s", async (write, sent) => {
  const seen: string[] = [];
  const at = await serve(({ method, path, headers, body }) => {
    seen.push(
      [method, path, headers["content-type"], headers["x-key"], body].filter(Boolean).join(" "),
    );
    return [200];
  });
  await createHttpClient({ read: PLAIN, write }, at).write("a&b", 5, options);
  expect(seen).toEqual([sent]);
});

const VALUE = { value: "/value" };

test.each<[Partial<HttpRequest>, Reply, number | null | "error"]>([
  [{}, [200, "5"], 5],
  [{}, [200, '"5"'], 5],
  [{}, [200, "0"], 0],
  [{}, [200, ""], null],
  [{}, [404, "<html>"], null],
  [VALUE, [200, { value: "5", error: "" }], 5],
  [VALUE, [200, { value: "" }], null],
  [VALUE, [200, { value: null }], null],
  [VALUE, [200, { found: false, value: 0 }], null],
  [VALUE, [200, { message: "not the leader" }], "error"],
  [VALUE, [200, { value: null, error: "no quorum" }], "error"],
  [VALUE, [200, { found: false, error: "no quorum" }], "error"],
  [VALUE, [503, { found: false }], "error"],
  [{ value: "/{key}" }, [200, { k: "5" }], 5],
  [{ value: "/data/{key}" }, [200, { data: { other: 1 } }], null],
  [{ value: "/data/{key}" }, [200, { message: "starting" }], "error"],
  [{ value: "/{key}" }, [200, { error: "not the leader" }], "error"],
  [{ value: "/values/0" }, [200, { values: [5] }], 5],
  [{ value: "{key} = {value}" }, [200, "k = 5\n"], 5],
  [{ ...VALUE, absent: [{ "/value": null }] }, [200, { key: "k" }], null],
  [{ ...VALUE, absent: [{ "/value": null }] }, [500, { key: "k" }], "error"],
  [{ absent: [{ status: 500, text: "no such key" }] }, [500, "no such key"], null],
  [{ absent: [{ status: 500, text: "no such key" }] }, [500, "no quorum"], "error"],
  [{ ...VALUE, absent: ["not found"] }, [200, { error: "key not found" }], null],
])("with %j the reply %j to a read means %j", async (read, reply, meaning) => {
  const client = createHttpClient(
    { read: { ...PLAIN, ...read }, write: PLAIN },
    await serve(() => reply),
  );
  await client.write("k", 5, options).catch(() => undefined);
  expect(await client.read("k", options).catch(() => "error")).toBe(meaning);
});

test.each<[Partial<HttpRequest>, Reply, "ok" | "fail" | "info"]>([
  [{}, [204], "ok"],
  [{}, [200, { success: true, error: null }], "ok"],
  [{}, [200, { success: false }], "info"],
  [{}, [200, { status: "quorum_failed" }], "info"],
  [{}, [200, "ERR not the leader"], "info"],
  [{}, [503, "no quorum"], "info"],
  [{}, [403], "info"],
  [{}, [303, "", { location: "/k" }], "info"],
  [{ ok: [{ "/result": "stored" }] }, [200, { result: "queued" }], "info"],
  [{ notDone: [{ status: 503, text: "read-only" }] }, [503, "read-only"], "fail"],
  [{ notDone: [{ status: 503, text: "read-only" }] }, [503, "no quorum"], "info"],
  [{}, [307, "", { location: "http://elsewhere.invalid/k" }], "fail"],
  [{}, [307, "", { location: "/k" }], "fail"],
])("with %j the reply %j to a write means %s", async (write, reply, meaning) => {
  const client = createHttpClient(
    { read: PLAIN, write: { ...PLAIN, ...write } },
    await serve(() => reply),
  );
  const outcome = await client.write("k", 1, options).then(
    () => "ok",
    (error: unknown) => (error instanceof DefiniteError ? "fail" : "info"),
  );
  expect(outcome).toBe(meaning);
});

test("a redirect repeats the request on the leader, and both requests are reported", async () => {
  const leader = await serve(({ body }) => [200, `stored ${body}`], "main");
  const follower = await serve(() => [302, "", { location: "http://main:8000/status" }]);
  const exchanges: Exchange[] = [];
  const client = createHttpClient({ read: PLAIN, write: PLAIN }, follower, (url) =>
    url.hostname === "main" ? leader : null,
  );
  await client.write("k", 1, {
    ...options,
    onExchange: (exchange) => void exchanges.push(exchange),
  });
  expect(exchanges.flatMap(formatExchange)).toEqual([
    "n1 < PUT /k 1",
    "n1 > 302",
    "main < PUT /k 1",
    "main > 200 stored 1",
  ]);
});

test("a redirect to another node keeps its path and its query", async () => {
  const leader = await serve(({ path }) => (path === "/v2/k7?term=3" ? [200, "5"] : [404]), "main");
  const follower = await serve(() => [307, "", { location: "http://main/v2/k7?term=3" }]);
  const client = createHttpClient({ read: PLAIN, write: PLAIN }, follower, () => leader);
  expect(await client.read("k7", options)).toBe(5);
});

test.each([
  ["/", "fail"],
  ["/status", "fail"],
  ["/moved/k7", 5],
])(
  "a node that redirects the read of k7 to its own path %s gives %s",
  async (location, expected) => {
    const node = await serve(({ path }) => {
      if (path === "/k7") return [307, "", { location }];
      return path === "/moved/k7" ? [200, "5"] : [404];
    });
    const read = createHttpClient({ read: PLAIN, write: PLAIN }, node).read("k7", options);
    expect(await read.catch(() => "fail")).toBe(expected);
  },
);

test("a string that another client wrote stays a string, although it looks like a number", async () => {
  const [template, at] = [{ read: PLAIN, write: PLAIN }, await serve(() => [200, '"5"'])];
  await createHttpClient(template, at).write("k", "5", options);
  expect(await createHttpClient(template, at).read("k", options)).toBe("5");
});

test("the size of a reply excuses nothing, and a long value is shortened", async () => {
  const bodies: { readonly [path: string]: string } = {
    "/huge": "x".repeat(65 * 2 ** 20),
    "/deep": "[".repeat(200_000) + "]".repeat(200_000),
    "/long": JSON.stringify("x".repeat(2 * 2 ** 20)),
  };
  const template = { read: PLAIN, write: PLAIN, dump: { path: "/deep" } };
  const forms = Object.assign(new ReplyForms(), { isLearning: false });
  const at = await serve(({ path }) => [200, bodies[path]]);
  const client = createTemplateClient(findTemplates({ http: template })!, at, { forms });
  expect(await client.read("huge", options)).toEqual({
    unexpectedReply: '"the reply is larger than 64 MiB"',
  });
  expect(await client.read("deep", options)).toHaveProperty("unexpectedReply");
  await expect(client.dump?.({ ...options, prefix: "" })).rejects.toThrow(
    "invalid reply (expected JSON)",
  );
  expect(await client.read("long", options)).toMatch(/^"x{119}\.\.\. \(2097154 characters\)$/);
});

test("a client numbers its writes without gaps, and takes a new id after one that failed", async () => {
  const sent: { client: number; seq: number; id: number }[] = [];
  const at = await serve(({ method, body }) => {
    if (method === "GET") return [404];
    sent.push(JSON.parse(body) as (typeof sent)[number]);
    return [sent.length === 3 ? 503 : 200];
  });
  const body = '{"client":{clientId},"seq":{sequence},"id":{requestId},"value":{value}}';
  const http = { read: PLAIN, write: { ...PLAIN, body } };

  const client = createHttpClient(http, at);
  for (const value of [1, 2, 3, 4]) {
    await Promise.allSettled([client.write("a", value, options)]);
    await client.read("a", options);
  }
  await createHttpClient(http, at).write("a", 5, options);

  const clients = [...new Set(sent.map((one) => one.client))];
  expect(sent.map((one) => `${clients.indexOf(one.client)}.${one.seq}`)).toEqual([
    "0.1",
    "0.2",
    "0.3",
    "1.1",
    "2.1",
  ]);
  expect(new Set(sent.map(({ id }) => id)).size).toBe(5);
});

test("keys and values are sent in base64, and a value that is read is decoded", async () => {
  const seen: string[] = [];
  const at = await serve(({ path, body }) => {
    seen.push(`${path} ${body}`);
    return [200, { value: "NQ==" }];
  });
  const base64 = ["key", "value"] as const;
  const client = createHttpClient(
    {
      read: { ...PLAIN, value: "/value", base64 },
      write: { ...PLAIN, base64 },
      cas: { ...PLAIN, base64: ["value"] },
    },
    at,
  );

  await client.write("foo", 5, options);
  await client.cas!("foo", 5, 6, options);
  expect(await client.read("foo", options)).toBe(5);
  expect(seen).toEqual(['/Zm9v "NQ=="', '/foo {"from":"NQ==","to":"Ng=="}', "/Zm9v "]);
});

test.each<[Json, Json]>([
  ['{"a":5,"b":6}', { a: 5, b: 6 }],
  [["a", 5, "b", 6], { a: 5, b: 6 }],
  [[], {}],
])("the dump %j, as Redis would send it, is the object %j", async (state, expected) => {
  const client = createHttpClient(
    { read: PLAIN, write: PLAIN, dump: { path: "/all", value: "/state" } },
    await serve(() => [200, { state }]),
  );
  expect(await client.dump!({ ...options, prefix: "" })).toEqual(expected);
});

test("a dump may have a version beside each value", async () => {
  const cells = { a: { version: 7, value: 5 }, b: { version: 8 } };
  const dump = { path: "/all", value: "/cells/{key}/value" };
  const client = createHttpClient(
    { read: PLAIN, write: PLAIN, dump },
    await serve(() => [200, { cells }]),
  );
  expect(await client.dump!({ ...options, prefix: "" })).toEqual({ a: 5, b: { version: 8 } });
});
