import { expect, test } from "vitest";
import type { Json } from "../../../checker/base/json.js";
import { AdapterClient } from "../../../src/store/database/adapter-client.js";
import { ReplyForms } from "../../../src/store/database/reply-forms.js";
import type { HttpTemplate } from "../../../src/store/database/templates/http.js";
import { findTemplates } from "../../../src/store/database/templates/protocols.js";
import { removeContext } from "../../../src/store/database/templates/siblings.js";
import { createTemplateClient } from "../../../src/store/database/templates/template-client.js";
import { type Reply, type Request, serveInMemory } from "./http-store.js";

/** A client that has written 1 and then 2 to the key k. Each read or dump gets the reply that it is given. */
async function connect(rules: Partial<HttpTemplate["read"]>, others: Partial<HttpTemplate> = {}) {
  const writes: Request[] = [];
  let next: Reply = [404];
  const at = serveInMemory((request) => {
    if (request.method === "GET") return next;
    writes.push(request);
    return [200];
  }, "n1");
  const http = { read: { path: "/{key}", ...rules }, write: { path: "/{key}" }, ...others };
  const forms = Object.assign(new ReplyForms(), { isLearning: false });
  const client = new AdapterClient({
    home: "n1",
    open: () => createTemplateClient(findTemplates({ http })!, at, { forms }),
    timeoutMs: 10_000,
    isOwn: true,
    onUncaught: () => undefined,
  });
  const invoke = (f: string, value: Json, index?: number) =>
    client.invoke({ f, key: "k", value, process: 0, time: 0 }, index);
  const write = (value: number) => invoke("write", value, 0);
  const ask = (f: string, index?: number) => (reply: Reply) => {
    next = reply;
    return invoke(f, null, index);
  };
  await write(1);
  await write(2);
  return { read: ask("read", 0), probe: ask("read"), dump: ask("dump"), write, writes };
}

const LISTED = { value: "/values/0", siblings: "/values/*" };

test.each<[Reply, Json, Json[] | undefined]>([
  [[200, { values: ["1", "2"] }], 2, [1, 2]],
  [[300, { values: [2, 1] }], 2, [2, 1]],
  [[409, { error: "conflict", values: [null, 1] }], 1, [null, 1]],
  [[200, { values: [1, 1] }], 1, undefined],
  // A read that lacks the latest write, or has a value that nobody wrote, is recorded as that.
  [[200, { values: [1] }], 1, undefined],
  [[200, { values: [2, 9] }], 9, [2, 9]],
])("the reply %j is recorded as %j with the siblings %j", async (reply, value, siblings) => {
  const { read } = await connect(LISTED);
  const done = await read(reply);
  expect([done.type, done.value, done.siblings]).toEqual(["ok", value, siblings]);
});

test.each<[number, object]>([
  [503, { values: [1, 2] }],
  [200, { error: "no quorum", values: [1, 2] }],
])("an error with status %i is no read, whatever versions it has", async (status, body) => {
  const reply: Reply = [status, body];
  const { read } = await connect(LISTED);
  expect((await read(reply)).type).toBe("fail");
});

test.each<[string, Reply, string]>([
  ["/values/0", [200, { values: [1, 2] }], 'add siblings: "/values/*"'],
  ["/value", [200, { value: [1, 2] }], 'add siblings: "/value/*"'],
  ["/value", [200, { value: 1, all: [{ v: 1 }, { v: 2 }] }], 'add siblings: "/all/*/v"'],
  ["/value", [409, { conflict: [1, 2] }], 'add siblings: "/conflict/*"'],
  ["/value", [300, "Siblings:\n4v5x\n6zY2"], "add siblings to http.read"],
])(
  "with only value: %s, the reply %j ends the run without a verdict",
  async (value, reply, advice) => {
    const { read } = await connect({ value });
    await expect(read(reply)).rejects.toThrow(advice);
  },
);

test("a node whose siblings the definition does not read still counts as serving", async () => {
  const { probe } = await connect({ value: "/values/0" });
  expect(await probe([200, { values: [1, 2] }])).toMatchObject({ type: "ok", siblings: [1, 2] });
});

test("a list that has held other things, or that is declared so, has no siblings", async () => {
  const learning = await connect({ value: "/value" });
  await learning.read([200, { value: 1, clock: [1, 0] }]);
  const declared = await connect({ value: "/value", siblings: "none" });
  for (const { read } of [learning, declared]) {
    expect(await read([200, { value: 1, clock: [1, 2] }])).toEqual({
      type: "ok",
      value: 1,
      node: "n1",
    });
  }
});

test("a dump has all siblings of a key", async () => {
  const { dump } = await connect(LISTED, { dump: { path: "/all", value: "/{key}/0/v" } });
  const { value } = await dump([200, { k: [{ v: 1 }, { v: 2 }], other: [{ v: 3 }] }]);
  expect(value).toEqual({ k: [1, 2], other: [3] });
});

test("a write sends back the context of the latest read, from its body or a header", async () => {
  const body = '{"clock":{context},"value":{value}}';
  const inBody = await connect(
    { ...LISTED, context: "/clock" },
    { write: { path: "/{key}", body } },
  );
  await inBody.read([200, { values: [1, 2], clock: { n1: 2 } }]);
  await inBody.write(3);
  expect(inBody.writes.map((one) => one.body).slice(1)).toEqual([
    '{"value":2}',
    '{"clock":{"n1":2},"value":3}',
  ]);

  const write = { path: "/{key}", headers: { "X-Vclock": "{context}" } };
  const inHeader = await connect({ ...LISTED, context: "X-Vclock" }, { write });
  await inHeader.read([300, { values: [1, 2] }, { "x-vclock": "a85h" }]);
  await inHeader.write(3);
  expect(inHeader.writes.map(({ headers }) => headers["x-vclock"])).toEqual([
    undefined,
    undefined,
    "a85h",
  ]);
});

test.each([
  ["/k?c={context}", "/k"],
  ["/k?c={context}&w=2", "/k?w=2"],
  ["/k?w=2&c={context}&r=1", "/k?w=2&r=1"],
  ['{"a":1, "c": "{context}","b":2}', '{"a":1,"b":2}'],
])("without a context, %s becomes %s", (path, expected) => {
  expect(removeContext({ path })).toEqual({ path: expected });
});

test("a delete reads its key first, and sends that context", async () => {
  const remove = { path: "/{key}", headers: { "X-Vclock": "{context}" } };
  const requests: string[] = [];
  const at = serveInMemory(({ method, headers }) => {
    requests.push([method, headers["x-vclock"]].join(" ").trim());
    return method === "GET" ? [200, { values: [1] }, { "x-vclock": "a85h" }] : [204];
  }, "n1");
  const read = { path: "/{key}", ...LISTED, context: "X-Vclock" };
  const http = { read, write: { path: "/{key}" }, delete: remove };

  const client = createTemplateClient(findTemplates({ http })!, at, {});
  await client.delete!("k", { signal: new AbortController().signal });
  expect(requests).toEqual(["GET", "DELETE a85h"]);
});
