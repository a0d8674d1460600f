import { expect, test } from "vitest";
import { readCommands } from "../../src/setup/init/commands.js";
import { readCurlLines } from "../../src/setup/init/curl.js";
import { TCP } from "../../src/store/database/templates/tcp.js";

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
  [
    "curl -X PUT localhost/kv/foo -d bar",
    "curl localhost/kv/other",
    { ...BY_PATH, body: "{value}" },
    BY_PATH,
  ],
  [
    "curl -X PUT localhost/kv/foo -d value=bar",
    "curl localhost/kv/foo",
    { ...BY_PATH, body: "value={value}" },
    BY_PATH,
  ],
  [
    "curl -X PUT localhost/kv/foo/bar",
    "curl localhost/kv/foo",
    { path: "/kv/{key}/{value}" },
    BY_PATH,
  ],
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

test.each<[string, object]>([
  [
    "-A probe -D - --noproxy '*' --retry-delay 1 localhost/kv/foo -d bar > /dev/null",
    { headers: { "User-Agent": "probe" } },
  ],
  ["localhost/kv/foo -d bar --url-query 'mode=a b'", { path: "/kv/{key}?mode=a+b" }],
  ["-b a=1 -b b=2 localhost/kv/foo -d bar", { headers: { Cookie: "a=1; b=2" } }],
  ["--oauth2-bearer abc localhost/kv/foo -d bar", { headers: { Authorization: "Bearer abc" } }],
  ["http://ann:x@[::1]:80/kv/foo#top -d bar", { headers: { Authorization: "Basic YW5uOng=" } }],
  [
    "localhost/kv/foo --data-urlencode 'note=a&b' -d value=bar",
    { body: "note=a%26b&value={value}" },
  ],
  [
    `localhost/kv/foo -d '{"value":1,"at":9007199254740993}'`,
    { body: '{"value":{value},"at":9007199254740993}' },
  ],
])("curl %s sends what curl would send", (words, write) => {
  expect(readCurlLines(`curl -X PUT ${words}`, "curl localhost/kv/foo").http.write).toEqual({
    ...BY_PATH,
    body: "{value}",
    ...write,
  });
});

test.each([
  ["--aws-sigv4 aws:amz", "does not support the option --aws-sigv4"],
  ["-sx proxy:80", "does not support the option -x"],
  ["-T file", "does not support -T"],
  ["-b cookies.txt", "NAME=VALUE after -b"],
  ["localhost/other", "expected one URL"],
])("curl with %s is refused by name", (words, why) => {
  const line = `curl ${words} localhost/kv/foo -d bar`;
  expect(() => readCurlLines(line, "curl localhost/kv/foo")).toThrow(why);
});

test.each([
  "wget localhost/a",
  "curl ftp://localhost/kv/foo -d 1",
  "curl localhost/kv/foo -d @file",
  "curl localhost/kv/foo -d 'open",
  `curl localhost/kv/foo -d '{"a":1,"b":2}'`,
])("%s is refused", (line) => {
  expect(() => readCurlLines(line, "curl localhost/kv/foo")).toThrowErrorMatchingSnapshot();
});

test.each<[string, object]>([
  [
    `curl localhost/cas/foo -d '{"from":1,"to":2}'`,
    { path: "/cas/{key}", body: '{"from":{from},"to":{to}}' },
  ],
  [
    "curl -X PUT 'localhost/kv/foo?prevValue=a' -d value=b",
    { method: "PUT", path: "/kv/{key}?prevValue={from}", body: "value={to}" },
  ],
  [
    `curl localhost/kv/foo/swap -d '["{from}","{to}"]'`,
    { path: "/kv/{key}/swap", body: '["{from}","{to}"]' },
  ],
])("a delete and the compare-and-set %s become templates", (cas, template) => {
  const others = { delete: "curl -X DELETE localhost/kv/foo", cas };
  const { http } = readCurlLines(
    "curl -X PUT localhost/kv/foo -d 1",
    "curl localhost/kv/foo",
    others,
  );
  expect([http.delete, http.cas]).toEqual([BY_PATH, template]);
});

test("a compare-and-set whose parts have no telling names asks for placeholders", () => {
  const read = () =>
    readCurlLines("curl localhost/kv/a -d 1", "curl localhost/kv/a", {
      cas: "curl localhost/cas/a/1/2",
    });
  expect(read).toThrowErrorMatchingInlineSnapshot(`
    [UsageError: invalid options:
      invalid value for --cas: "curl localhost/cas/a/1/2" (cannot tell which part is the from: write {from} there)]
  `);
});

const send = (write: string, read: string) => ({ write: { send: write }, read: { send: read } });

test.each<[string, string, object]>([
  [
    "redis-cli -p 7001 SET foo bar",
    "redis-cli -h localhost -p 7001 GET foo",
    { redis: send("SET {key} {value}", "GET {key}") },
  ],
  [
    'redis-cli -p 7001 HSET h foo "a b"',
    "redis-cli HGET h foo",
    { redis: send("HSET h {key} '{value}'", "HGET h {key}") },
  ],
  [
    'echo "SET foo bar" | nc localhost 7001',
    "echo GET foo | nc -q 1 localhost 7001",
    { tcp: send("SET {key} {value}", "GET {key}") },
  ],
  [
    String.raw`printf 'put:k:v\r\n' | nc 127.0.0.1 7001`,
    String.raw`printf 'get:k\r\n' | nc 127.0.0.1 7001`,
    { tcp: send("put:{key}:{value}\r\n", "get:{key}\r\n") },
  ],
  [
    `echo '{"op":"set","key":"a","value":1}' | nc localhost 7001`,
    `echo '{"op":"get","key":"a"}' | nc localhost 7001`,
    { tcp: send('{"op":"set","key":"{key}","value":{value}}', '{"op":"get","key":"{key}"}') },
  ],
  [
    `grpcurl -plaintext -import-path api -proto kv.proto -d '{"key":"a","value":"b"}' localhost:7001 kv.Store/Put`,
    `grpcurl --plaintext -H 'x-mode: strong' -d '{"key": "a"}' localhost:7001 kv.Store.Get`,
    {
      grpc: {
        proto: ["kv.proto"],
        importPaths: ["api"],
        write: { method: "kv.Store/Put", body: '{"key":"{key}","value":"{value}"}' },
        read: { method: "kv.Store/Get", body: '{"key":"{key}"}', headers: { "x-mode": "strong" } },
      },
    },
  ],
  [
    "./kv put --addr localhost:7001 --key foo --value bar",
    "./kv get --port 7002 --host 127.0.0.1 foo | tail -1",
    {
      shell: {
        write: { run: "./kv put --addr {host}:{port} --key {key} --value {value}" },
        read: { run: "./kv get --port {port} --host {host} {key} | tail -1" },
      },
    },
  ],
  [
    "./kv -at localhost:7001 -store foo bar",
    "./kv -at localhost:7001 -load foo",
    {
      shell: {
        write: { run: "./kv -at {host}:{port} -store {key} {value}" },
        read: { run: "./kv -at {host}:{port} -load {key}" },
      },
    },
  ],
])("%s becomes a template", (write, read, templates) => {
  expect(readCommands({ write, read })).toEqual({ templates, port: 7001 });
});

test("the value of the example tells the two values of a compare-and-set apart", () => {
  const lines = {
    write: "redis-cli SET k a",
    read: "redis-cli GET k",
    delete: "redis-cli DEL k",
    cas: "redis-cli SET k b IFEQ a",
  };
  expect(readCommands(lines).templates.redis).toMatchObject({
    delete: { send: "DEL {key}" },
    cas: { send: "SET {key} {to} IFEQ {from}" },
  });
});

test.each([
  ["redis-cli SET a b", "curl localhost/a"],
  ["redis-cli -a secret SET a b", "redis-cli GET a"],
  ["redis-cli SET a b", "redis-cli GET c"],
  ["grpcurl -d @ localhost:1 a.B/C", "grpcurl -d @ localhost:1 a.B/D"],
])("%s with %s is refused", (write, read) => {
  expect(() => readCommands({ write, read })).toThrowErrorMatchingSnapshot();
});

test.each([
  ["--servers localhost:7001,localhost:7002,localhost:7003", "--servers {nodes}"],
  ["127.0.0.1:7001 127.0.0.1:7002", "{nodes...}"],
  ["-at localhost:7002 -all localhost:7001,localhost:7002", "-at {host}:{port} -all {nodes}"],
  ["-s a=localhost:7001 -s b=localhost:7002", "-s a={n1.host}:{n1.port} -s b={n2.host}:{n2.port}"],
  ["--config cluster.json", "--config cluster.json"],
])("a client program with %s gets %s", (given, marked) => {
  expect(
    readCommands({ write: `./kv ${given} put foo bar`, read: `./kv ${given} get foo` }).templates
      .shell,
  ).toEqual({
    write: { run: `./kv ${marked} put {key} {value}` },
    read: { run: `./kv ${marked} get {key}` },
  });
});

test.each([
  ['{"op":"set","item":"foo","payload":"bar"}', '{"op":"get","query":"foo"}'],
  ['{"id":7,"key":"foo","value":"bar"}', '{"id":7,"search":"foo"}'],
  ['{"item":"foo","payload":"bar"}', '{"item":"foo"}'],
])("the key is the text that %s and %s have in common, whatever its names", (write, read) => {
  const { http } = readCommands({
    write: `curl localhost/db -d '${write}'`,
    read: `curl localhost/db -d '${read}'`,
  }).templates;
  expect(http).toMatchObject({
    write: { path: "/db", body: write.replace("foo", "{key}").replace("bar", "{value}") },
    read: { path: "/db", body: read.replace("foo", "{key}") },
  });
});

test.each(["echo '%'", String.raw`printf 'hello\n%\nquit\n'`])(
  "a request that %s pipes into a client has its key marked",
  (echo) => {
    const pipe = (request: string): string => `${echo.replace("%", request)} | ./kv {host}:{port}`;
    expect(
      readCommands({ write: pipe("SET foo bar"), read: pipe("GET foo") }).templates.shell,
    ).toEqual({
      write: { run: pipe("SET {key} {value}") },
      read: { run: pipe("GET {key}") },
    });
  },
);

test("a length before a key or a value follows it", () => {
  const { tcp } = readCommands({
    write: "echo 'SET 3 foo 3 bar' | nc localhost 7001",
    read: "echo 'GET 3 foo' | nc localhost 7001",
  }).templates;
  expect(tcp?.read).toEqual({ send: "GET {keyLength} {key}" });
  expect(TCP.buildRequest("write", tcp!.write, { key: "é", value: 1234 }).body).toBe(
    "SET 2 é 4 1234\n",
  );
});

test("a read without the key of the write returns all keys", () => {
  const { http } = readCommands({
    write: `curl localhost/kv/put -d '{"key":"foo","value":"bar"}'`,
    read: "curl localhost/kv",
  }).templates;
  expect(http?.read).toEqual({ path: "/kv", value: "/{key}" });
});

test.each(["null", '"strong"'])(
  "an option with the value %s in both bodies is not the key",
  (option) => {
    const write = `curl -XPUT localhost/kv/foo -d '{"value":"bar","level":${option}}'`;
    const { http } = readCommands({
      write,
      read: `curl -XGET localhost/kv/foo -d '{"level":${option}}'`,
    }).templates;
    expect([http?.write.path, http?.read.path]).toEqual(["/kv/{key}", "/kv/{key}"]);
  },
);

test.each<[string, object]>([
  [
    `-H 'X-Request-Id: 123e4567-e89b-42d3-a456-426614174000' -d bar`,
    { headers: { "X-Request-Id": "123e4567-e89b-42d3-a456-{requestId}" }, body: "{value}" },
  ],
  [
    `-d '{"value": "bar", "client_id": "c1", "seq": 1}'`,
    { body: '{"value":"{value}","client_id":"{clientId}","seq":{sequence}}' },
  ],
  [
    "-d 'value=bar&ClientId=7&RequestId=1'",
    { body: "value={value}&ClientId={clientId}&RequestId={requestId}" },
  ],
  ["-d 'value=bar&client_id=shop'", { body: "value={value}&client_id=shop" }],
])("ids that tell requests apart get placeholders: %s", (options, write) => {
  const { http } = readCurlLines(
    `curl -X PUT localhost/kv/foo ${options}`,
    "curl localhost/kv/foo",
  );
  expect(http).toEqual({ read: BY_PATH, write: { ...BY_PATH, ...write } });
});

test("examples in base64 make the requests use it", () => {
  const { http } = readCurlLines(
    `curl localhost:2379/v3/kv/put -d '{"key": "Zm9v", "value": "YmFy"}'`,
    `curl localhost:2379/v3/kv/range -d '{"key": "Zm9v"}'`,
  );
  expect([http.write.base64, http.read.base64]).toEqual([["key", "value"], ["key"]]);
});

test("a pasted dump needs no key", () => {
  const curl = { write: "curl localhost/kv/foo -d bar", read: "curl localhost/kv/foo" };
  expect(readCommands({ ...curl, dump: "curl localhost/all" }).templates.http?.dump).toEqual({
    path: "/all",
  });

  const shell = { write: "kv -p 70 set foo bar", read: "kv -p 70 get foo" };
  expect(readCommands({ ...shell, dump: "kv -p 70 all" }).templates.shell?.dump).toEqual({
    run: "kv -p {port} all",
  });
});
