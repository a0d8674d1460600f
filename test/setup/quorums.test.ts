import { expect, test } from "vitest";
import { readCommands } from "../../src/setup/init/commands.js";
import { listAllQuorums, proposeSweep } from "../../src/setup/init/propose-sweep.js";
import type { DatabaseDefinition } from "../../src/store/database/definition.js";
import { expandDefinition } from "../../src/store/database/node-definitions.js";

/** The texts that the templates of two pasted commands send. */
function mark(write: string, read: string): readonly string[] {
  const { http, shell } = readCommands({ write, read }).templates;
  return (["write", "read"] as const).map(
    (f) => shell?.[f].run ?? `${http![f].path} ${http![f].body ?? ""}`.trim(),
  );
}

test.each([
  [
    `/kv/foo -d '{"value":"bar","N":3,"W":2}'`,
    "/kv/foo?R=2",
    '/kv/{key} {"value":"{value}","N":3,"W":2}',
    "/kv/{key}?R=2",
  ],
  [
    `/kv/foo -d '{"text":"bar","w":2}'`,
    "/kv/foo?r=2",
    '/kv/{key} {"text":"{value}","w":2}',
    "/kv/{key}?r=2",
  ],
  [
    `/kv -d '{"foo":"bar","w":2}'`,
    "/kv/other?r=2",
    '/kv {"{key}":"{value}","w":2}',
    "/kv/{key}?r=2",
  ],
  ["/kv/foo?w=all -d bar", "/kv/foo?r=all", "/kv/{key}?w=all {value}", "/kv/{key}?r=all"],
  ["/kv/foo?wait=2 -d bar", "/kv/foo?ask=2", "/kv/{key}?wait=2 {value}", "/kv/{key}?ask=2"],
  ["/kv/foo/w/2 -d bar", "/kv/foo/r/2", "/kv/{key}/w/2 {value}", "/kv/{key}/r/2"],
  ["/kv/foo?w=2\\&x=bar", "/kv/foo?r=2", "/kv/{key}?w=2&x={value}", "/kv/{key}?r=2"],
  ["/kv/2?w=2 -d bar", "/kv/2?r=2", "/kv/{key}?w=2 {value}", "/kv/{key}?r=2"],
])(
  "in the requests %s and %s, no quorum is taken for the key or the value",
  (write, read, ...expected) => {
    expect(mark(`curl -X PUT localhost${write}`, `curl localhost${read}`)).toEqual(expected);
  },
);

test("a quorum between the key and the value of a command is neither", () => {
  expect(mark("kv put foo -w 3 bar", "kv get foo -r 1")).toEqual([
    "kv put {key} -w 3 {value}",
    "kv get {key} -r 1",
  ]);
});

test("init asks if a digit at the end of a path may be the key or a quorum", () => {
  expect(() => mark("curl -X PUT localhost/kv/foo/2 -d bar", "curl localhost/kv/foo/2")).toThrow(
    "cannot tell which part is the key: write {key} there",
  );
});

const define = (r: number, w: number): DatabaseDefinition => ({
  name: "store",
  start: {
    command: "store",
    args: ["--port", "80", "--write-quorum", `${w}`, `--read_quorum=${r}`, "--workers", "2"],
    files: { "node.json": `{"vnodes": 64, "rq": ${r}}` },
    env: { MIN_ACKS: `${w}`, THREADS: "2" },
  },
  http: {
    read: { path: `/v1/{key}/r/${r}?R=${r}&page=2`, headers: { "X-Quorum": `${r}` } },
    write: { path: "/v1/{key}", body: `{"value":{value},"N":3,"W": ${w}}`, ok: ["W=2"] },
  },
});

test("the sweep that init proposes varies each quorum, wherever it stands, and nothing else", () => {
  const line = proposeSweep(listAllQuorums(define(2, 2), {}), 3, undefined)!;
  const names = [...line.matchAll(/--set (\S+)=1\.\.2/g)].map(([, name]) => name!);
  expect(names).toEqual([
    "MIN_ACKS",
    "R",
    "W",
    "X-Quorum",
    "r",
    "read_quorum",
    "rq",
    "write-quorum",
  ]);
  expect(line).toMatch(/^npx --no-install kvtest sweep --set .* --expect fresh,durable$/);

  const settings = Object.fromEntries(names.map((name) => [name, /^[RrX]/.test(name) ? "1" : "3"]));
  const expanded = expandDefinition(define(2, 2), settings, ".");
  expect(expanded.ok && expanded.value.definition).toEqual({
    ...define(1, 3),
    notes: expect.arrayContaining(["the setting W replaces 2 in http.write"]),
  });
});

test("a name that a request and a command line both have is not set by itself, and not proposed", () => {
  const store = { ...define(2, 2), start: { command: "store", args: ["-W", "4"] } };

  expect(listAllQuorums(store, {}).map(({ name }) => name)).not.toContain("W");
  expect(expandDefinition(store, { W: "3" }, ".")).toEqual({
    ok: false,
    problems: [expect.stringContaining("W stands in http.write and start.args")],
  });
});

test("a setting that differs from a quorum only in case is refused, and not made a variable", () => {
  const http = { read: { path: "/{key}" }, write: { path: "/{key}?w=1" } };

  expect(
    expandDefinition({ name: "store", start: { command: "store" }, http }, { W: "2" }, "."),
  ).toEqual({
    ok: false,
    problems: [expect.stringContaining("expected one of w, in just that spelling")],
  });
});

test("init proposes no sweep without a quorum, and keeps what the user expects", () => {
  expect(proposeSweep([{ name: "N", value: 3 }], 3, undefined)).toBeNull();
  expect(proposeSweep([{ name: "w", value: 4 }], 5, "converges")).toBe(
    "npx --no-install kvtest sweep --set w=1..4",
  );
});

test("a single quorum is varied up to the number of followers", () => {
  expect(proposeSweep([{ name: "w", value: 3 }], 6, "fresh")).toBe(
    "npx --no-install kvtest sweep --set w=1..5",
  );
});
