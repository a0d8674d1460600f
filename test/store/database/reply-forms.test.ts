/** What the successful replies to reads mean, once the forms of a store have been learnt. */

import { type AddressInfo, connect, createServer } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import type { Json } from "../../../checker/base/json.js";
import { checkIntact, EDGE_CASES } from "../../../checker/edge-cases.js";
import type { Endpoint } from "../../../src/core/endpoint.js";
import type { Measurements } from "../../../src/core/observer.js";
import { ReplyForms } from "../../../src/store/database/reply-forms.js";
import type { HttpRequest } from "../../../src/store/database/templates/http.js";
import { findTemplates } from "../../../src/store/database/templates/protocols.js";
import { fillJson } from "../../../src/store/database/templates/template.js";
import { createTemplateClient } from "../../../src/store/database/templates/template-client.js";
import {
  decodeValues,
  parseStored,
  WrittenValues,
} from "../../../src/store/database/written-values.js";
import { call, note, toHistory } from "../../checker/run/complete-run.js";
import { runService } from "../../run/virtual-service.js";
import { longTest } from "../../support/long-tests.js";
import { type Reply, serveInMemory } from "./http-store.js";

const options = { signal: new AbortController().signal };
const PLAIN = { path: "/{key}" };
const VALUE = { value: "/value" };
const UNEXPECTED = { unexpectedReply: expect.any(String) };
const LONG = EDGE_CASES["integers beyond 53 bits"].first;

function open(read: Partial<HttpRequest>, at: Endpoint, forms: ReplyForms) {
  const http = { read: { ...PLAIN, ...read }, write: PLAIN, delete: PLAIN, cas: PLAIN };
  const client = createTemplateClient(findTemplates({ http })!, at, { forms });
  onTestFinished(() => client.close());
  return client;
}

/** A store whose next reply to a read is chosen by the test. */
function createStore(rules: Partial<HttpRequest>) {
  let next: Reply;
  const forms = new ReplyForms();
  const client = open(
    rules,
    serveInMemory(({ method }) => (method === "GET" ? next : [200]), "n1"),
    forms,
  );
  const read = (reply: Reply, key = "k") => {
    next = reply;
    return client.read(key, options).catch(() => "error");
  };
  return { client, forms, read };
}

test.each<[Partial<HttpRequest>, written: Json, first: Reply, later: Reply, meaning: unknown]>([
  [{}, 5, [200, "5"], [200, "5\n"], 5],
  [{}, 5, [200, "5"], [200, "5\0x"], { unexpectedReply: 'HTTP 200 "5\\u0000x"' }],
  [{}, 5, [200, "5"], [200, '"5"'], UNEXPECTED],
  [{}, 5, [200, '"5"'], [200, '"5"'], 5],
  [{}, 5, [200, "5"], [200, "5.00000000000000000001"], "5.00000000000000000001"],
  [{}, "a", [200, "a"], [200, '"a"'], UNEXPECTED],
  [{}, "a", [200, '"a"'], [200, '"\\"a\\""'], UNEXPECTED],
  [{}, 5, [404], [200, ""], UNEXPECTED],
  [{}, 5, [404], [200, "null"], UNEXPECTED],
  [{}, 5, [200, ""], [200, ""], null],
  [{}, 5, [200, ""], [404], null],
  [{}, 5, [200, "5"], [503, "busy"], "error"],
  [{ notDone: [{ reply: "busy" }] }, 5, [200, "5"], [200, "busy"], "error"],
  [{ absent: [404, { reply: "" }] }, 5, [404], [200, ""], null],
  [{ base64: ["value"] }, "a", [200, '"YQ=="'], [200, '"a"'], UNEXPECTED],
  [VALUE, 5, [200, { value: 5 }], [200, {}], UNEXPECTED],
  [VALUE, 5, [200, { value: 5 }], [200, '{"value":'], UNEXPECTED],
  [VALUE, 5, [200, { value: 5 }], [200, { message: "not the leader" }], "error"],
  [VALUE, 5, [200, { value: null }], [200, { value: "" }], UNEXPECTED],
  [VALUE, LONG, [404], [200, '{"value":9007199254740993}'], LONG],
  [VALUE, LONG, [404], [200, '{"value":9007199254740992}'], "9007199254740992"],
])(
  "with %j and the value %j, after the reply %j, %j means %j",
  async (rules, written, first, later, meaning) => {
    const { client, forms, read } = createStore(rules);
    await client.write("k", written, options);
    await read(first);
    forms.isLearning = false;
    expect(await read(later)).toEqual(meaning);
  },
);

test("a tombstone and the value of a compare-and-set may have their own forms", async () => {
  const { client, forms, read } = createStore({});
  await client.write("k", 5, options);
  await read([404]);
  await read([200, '"5"']);
  forms.isLearning = false;

  await client.cas!("k", 5, 6, options);
  expect([await read([200, "6"]), await read([200, "5"])]).toEqual([6, UNEXPECTED]);
  await client.delete!("k", options);
  expect([await read([200, "null"]), await read([200, ""])]).toEqual([null, UNEXPECTED]);
  expect(await read([200, "null"], "other")).toEqual(UNEXPECTED);
});

test.each<[Partial<HttpRequest>, afterStatus: string, meaning: unknown]>([
  [{}, 'content-length: 7\r\n\r\n"ab', "error"],
  [{}, "\r\n", "error"],
  [{}, '\r\n"ab', "error"],
  [VALUE, '\r\n{"value":"a}', "error"],
  [{}, '\r\n"abc"', "abc"],
  [{}, '\r\n"abc"junk', UNEXPECTED],
  [VALUE, "\r\n{}", UNEXPECTED],
])("with %j, a connection that ends after %j means %j", async (rules, rest, meaning) => {
  const replies = ["200 OK\r\n\r\n", "404 Not Found\r\n\r\n", `200 OK\r\n${rest}`];
  const server = createServer((socket) => {
    socket.once("data", () => socket.end(`HTTP/1.0 ${replies.shift()}`));
  });
  onTestFinished(() => void server.close());
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const address = { host: "127.0.0.1", port: (server.address() as AddressInfo).port };

  const forms = new ReplyForms();
  const client = open(rules, { name: "n1", ...address, connect: () => connect(address) }, forms);
  await client.write("k", "abc", options);
  await client.read("k", options);
  forms.isLearning = false;
  expect(await client.read("k", options).catch(() => "error")).toEqual(meaning);
});

test("a client in code reports a value that is damaged, or encoded once more than before", async () => {
  const stored = ["5", '"5"', "5\0"];
  const forms = new ReplyForms();
  forms.isLearning = false;
  const values = new WrittenValues();
  values.add("k", 5);
  const { read } = decodeValues(
    values,
    { read: async (_key: string) => parseStored(stored.shift()!) },
    forms,
  );
  expect([await read("k"), await read("k"), await read("k")]).toEqual([5, UNEXPECTED, UNEXPECTED]);
});

test("an integer beyond 53 bits is sent with all its digits, and as a number where JSON has one", () => {
  expect(fillJson('[{value},"{value}"]', { value: LONG })).toBe(
    '[9007199254740993,"9007199254740993"]',
  );
});

test("an unexpected reply is a violation that shows the reply, and how to declare it", () => {
  const history = toHistory(
    note("start", { replyAdvice: "List it in notDone" }),
    call("n2", "read", { unexpectedReply: 'HTTP 200 "busy"' }),
  );
  const verdict = checkIntact(history);
  expect(verdict?.status).toBe("invalid");
  expect(verdict?.because).toMatchInlineSnapshot(
    `"n2 answered a read of k (#1) with HTTP 200 "busy", which is not how it returns a written value or a missing key. List it in notDone."`,
  );
});

longTest(
  "a cluster that does not try the edge cases accepts the forms that the first one has seen",
  async () => {
    let measured: Measurements = {};
    const runCluster = async (known: Measurements) => {
      // The store puts quotes only around texts that could be taken for numbers.
      const data = new Map<string, Json>();
      const encode = (value: Json) =>
        typeof value === "string" && /^\d/.test(value) ? `"${value}"` : value;
      const { verdict } = await runService(
        (library) => ({
          read: (key) => library.call(() => data.get(key) ?? null),
          write: (key, value) => library.call(() => void data.set(key, encode(value))),
        }),
        { workload: "unique-register", expect: "linearizable", timeLimit: "1s" },
        {
          measured: known,
          fields: { edgeCases: ["text values", "Unicode values", "digits as text"] },
          observer: { measured: (facts) => (measured = { ...facts, ...measured }) },
        },
      );
      return verdict.status;
    };

    expect([await runCluster({}), await runCluster(measured)]).toEqual(["valid", "valid"]);
    expect(await runCluster({ ...measured, replyForms: [] })).toBe("invalid");
  },
);
