import { expect, test } from "vitest";
import { readCurlLines } from "../../src/setup/init/curl.js";
import { readOpenApi } from "../../src/setup/init/openapi.js";

const BY_PATH = { path: "/kv/{key}" };

test.each<[string, string, object, object]>([
  [
    `$ curl -sS -X PUT http://localhost:9000/kv/foo \\\n -H "Content-Type: application/json" -d '{"value": "bar"}' | jq`,
    "curl -i localhost:9001/kv/foo",
    { ...BY_PATH, body: '{"value":"{value}"}' },
    BY_PATH,
  ],
  [
    `curl -XPOST localhost/key -d '{"user1": "ann"}'`,
    "curl localhost/key/user1",
    { method: "POST", path: "/key", body: '{"{key}":"{value}"}' },
    { path: "/key/{key}" },
  ],
  [
    `curl localhost/set --json '{"key":"a","val":1,"w":2}'`,
    "curl 'localhost/get?key=b&r=1'",
    { method: "POST", path: "/set", body: '{"key":"{key}","val":{value},"w":2}' },
    { path: "/get?key={key}&r=1" },
  ],
  ["curl -X PUT localhost/kv/foo -d bar", "curl localhost/kv/other", { ...BY_PATH, body: "{value}" }, BY_PATH],
  [
    "curl -X PUT localhost/kv/foo -d value=bar",
    "curl localhost/kv/foo",
    { ...BY_PATH, body: "value={value}" },
    BY_PATH,
  ],
  ["curl -X PUT localhost/kv/foo/bar", "curl localhost/kv/foo", { path: "/kv/{key}/{value}" }, BY_PATH],
  [
    "curl -G localhost/set -d k=foo -d v=bar",
    "curl localhost/kv/foo",
    { method: "GET", path: "/set?k={key}&v={value}" },
    BY_PATH,
  ],
  [
    `curl -X PUT -u ann:x localhost/kv/{key} -d '{"a":{value},"b":1}'`,
    "curl localhost/kv/{key}",
    { ...BY_PATH, headers: { Authorization: "Basic YW5uOng=" }, body: '{"a":{value},"b":1}' },
    BY_PATH,
  ],
  [
    `curl localhost/put -d '{"key":"a","value":"a"}'`,
    `curl localhost/get -d '{"key":"a"}'`,
    { method: "POST", path: "/put", body: '{"key":"{key}","value":"{value}"}' },
    { method: "POST", path: "/get", body: '{"key":"{key}"}' },
  ],
])("%s", (writeLine, readLine, write, read) => {
  expect(readCurlLines(writeLine, readLine).http).toEqual({ read, write });
});

test.each([
  ["wget localhost/a", "expected a request over plain HTTP"],
  ["curl https://localhost/kv/foo -d 1", "expected a request over plain HTTP"],
  ["curl localhost/kv/foo -d @file", "expected the body as text"],
  ["curl localhost/kv/foo -d 'open", "--write"],
  [`curl localhost/kv/foo -d '{"a":1,"b":2}'`, "cannot tell which part is the value: write {value} there"],
])("%s is refused", (line, says) => {
  expect(() => readCurlLines(line, "curl localhost/kv/foo")).toThrow(says);
});

test("OpenAPI: the write may be on one node only, and requests between nodes are not chosen", () => {
  const parameters = [{ name: "item", in: "path", required: true }];
  const requestBody = { content: { "application/json": { schema: { properties: { value: { type: "integer" } } } } } };
  const follower = {
    paths: {
      "/reset": { post: {} },
      "/sync/{item}": { put: { parameters, requestBody } },
      "/items/{item}": { get: { parameters } },
    },
  };
  const leader = { paths: { "/items/{item}": { parameters, put: { requestBody } } } };
  expect(readOpenApi([follower, null])).toBeNull();
  expect(readOpenApi([follower, leader])).toEqual({
    read: { path: "/items/{key}" },
    write: { path: "/items/{key}", body: '{"value":{value}}' },
  });
});

test.each<[string, object]>([
  [`curl localhost/cas/foo -d '{"from":1,"to":2}'`, { path: "/cas/{key}", body: '{"from":{from},"to":{to}}' }],
  [
    "curl -X PUT 'localhost/kv/foo?prevValue=a' -d value=b",
    { method: "PUT", path: "/kv/{key}?prevValue={from}", body: "value={to}" },
  ],
  [`curl localhost/kv/foo/swap -d '["{from}","{to}"]'`, { path: "/kv/{key}/swap", body: '["{from}","{to}"]' }],
])("a delete and the compare-and-set %s become templates", (cas, template) => {
  const others = { delete: "curl -X DELETE localhost/kv/foo", cas };
  const { http } = readCurlLines("curl -X PUT localhost/kv/foo -d 1", "curl localhost/kv/foo", others);
  expect([http.delete, http.cas]).toEqual([BY_PATH, template]);
});

test("a compare-and-set whose parts have no telling names asks for placeholders", () => {
  const read = () =>
    readCurlLines("curl localhost/kv/a -d 1", "curl localhost/kv/a", { cas: "curl localhost/cas/a/1/2" });
  expect(read).toThrow("cannot tell which part is the from: write {from} there");
});
