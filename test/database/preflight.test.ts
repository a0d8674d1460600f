import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { stringify } from "yaml";
import type { ReachableCluster } from "../../src/database/http/check-definition.js";
import { connectClients, type DefinedDatabase } from "../../src/database/create-database.js";
import { requireDatabase } from "../../src/config/load.js";
import type { GivenOptions } from "../../src/config/options.js";
import { requirePlan, withOptions } from "../../src/config/plan.js";
import type { StartContext } from "../../src/core/database.js";
import { SILENT_OBSERVER } from "../../src/core/observer.js";
import { UsageError } from "../../src/core/usage-error.js";
import { run } from "../../src/run/run.js";
import { freshDir, kvtestHere } from "../cli/kvtest.js";
import { VirtualTime } from "../nemesis/virtual-time.js";
import { type Reply, type Request, serve, serveInMemory } from "./http-store.js";

type Data = Map<string, string>;

/** Values are strings, and a missing key is status 400. */
function answer(data: Data, { method, path, body }: Request): Reply {
  const [, kind, key = ""] = path.split("/");
  if (kind === "all") return [200, { data: Object.fromEntries(data) }];
  if (kind !== "kv" && kind !== "cas") return [404, { detail: "Not Found" }];
  if (method === "GET") return data.has(key) ? [200, { key, value: data.get(key) }] : [400, { detail: "no such key" }];
  if (method !== "PUT") return [405];
  const { value = "", old } = JSON.parse(body) as { readonly value?: unknown; readonly old?: unknown };
  if (typeof value !== "string") return [422, "value must be text"];
  if (kind === "cas" && data.get(key) !== old) return [200, { swapped: false }];
  data.set(key, value);
  return [200, { status: "ok" }];
}

const read = { path: "/kv/{key}", value: "/value", absent: [{ status: 400, text: "no such key" }] };
const write = { path: "/kv/{key}", body: '{"value":"{value}"}' };
const cas = {
  method: "PUT",
  path: "/cas/{key}",
  body: '{"old":"{from}","value":"{to}"}',
  mismatch: [{ "/swapped": false }],
};
const dump = { path: "/all", value: "/data" };

/** How n2 answers, given the data of n1. */
type Follower = (data: Data, request: Request) => Reply;
const refusesWrites: Follower = (data, request) => (request.method === "GET" ? answer(data, request) : [403, "ask n1"]);

interface Store {
  /** Replaces requests of the right definition. */
  readonly http?: object;
  /** Replaces other fields. */
  readonly more?: object;
  readonly leader?: Follower;
  readonly follower?: Follower;
}

/** A folder with the definition of a running store of two nodes. */
async function createProject(store: Store, open: typeof serveInMemory | typeof serve) {
  const { http, more, leader = answer, follower = refusesWrites } = store;
  const data: Data = new Map();
  const nodes = [
    await open((request) => leader(data, request), "n1"),
    await open((request) => follower(data, request), "n2"),
  ];
  const attach = { endpoints: nodes.map(({ host, port }) => `${host}:${port}`) };
  const definition = { name: "notes", http: { read, write, ...http }, writeNodes: ["n1"], attach, ...more };
  const dir = freshDir();
  writeFileSync(join(dir, "db.yaml"), stringify(definition));
  return { dir, nodes };
}

/** A whole run in virtual time, from the file of the definition to the verdict. */
async function runStore(store: Store, flags: GivenOptions = {}) {
  const { dir, nodes } = await createProject(store, serveInMemory);
  const time = new VirtualTime();
  const cluster: ReachableCluster = {
    nodes,
    time,
    system: { targets: nodes.map(({ name }) => ({ name, state: async () => "running" })) },
    endpointOf: (node) => nodes.find(({ name }) => name === node)!,
    isResponding: async () => true,
    drive: (work) => time.advanceUntil(work),
    killNow: () => undefined,
    stop: async () => undefined,
  };
  const loaded = await requireDatabase(join(dir, "db.yaml"));
  const planned = requirePlan(withOptions(loaded, { timeLimit: "1", rate: "100", seed: "1", ...flags }));
  const database = planned.database as DefinedDatabase;
  const start = (context: StartContext) => time.advanceUntil(connectClients(cluster, database.chosen, context));
  const warnings: string[] = [];
  const result = await run(
    { ...planned, database: { ...database, start } },
    {
      out: dir,
      allowVacuous: flags["allowVacuous"] === true,
      command: "",
      signal: new AbortController().signal,
      observer: { ...SILENT_OBSERVER, warning: (text) => void warnings.push(text) },
    },
  );
  const history = readFileSync(join(result.dir, "history.jsonl"), "utf8");
  return { status: result.verdict.status, warnings: warnings.join("\n"), history };
}

async function expectRefusal(store: Store, says: RegExp | string): Promise<void> {
  const running = runStore(store);
  await expect(running).rejects.toThrow(UsageError);
  await expect(running).rejects.toThrow(says);
}

const ownData = (receives: boolean): Follower => {
  const own: Data = new Map();
  return (data, request) => answer(receives && data.has(request.path.slice("/kv/".length)) ? data : own, request);
};

test.each<[string, object, RegExp, object?, Follower?]>([
  [
    "a typo in the pointer",
    { read: { ...read, value: "/val" } },
    /db.yaml:5: http.read.value: [^]*< GET \/kv\/kvtest[^]*> 200 \{"key"[^]*use value: \/value$/,
  ],
  [
    "no pointer",
    { read: { ...read, value: undefined } },
    /http.read.value: 731901 was written, but the read gives \{"key[^]*use value: \/value$/,
  ],
  [
    "no reply for a missing key",
    { read: { ...read, absent: undefined } },
    /use absent: \[ \{ status: 400, text: no such \} \]/,
  ],
  ["a success listed as absent", { read: { ...read, absent: [200, 400] } }, /http.read.absent: [^]*remove absent/],
  [
    "a wrong path of the read",
    { read: { ...read, path: "/get/{key}", absent: [404] } },
    /http.read: no read returned[^]*GET \/get\//,
  ],
  [
    "a read without the key",
    { read: { ...read, path: "/kv/foo" } },
    /http.read.path: the request does not contain \{key\}/,
  ],
  [
    "a wrong path of the write",
    { write: { ...write, path: "/set/{key}" } },
    /http.write: no node accepted a write\n.*PUT \/set.*\n.*404/,
  ],
  ["a wrong method", { write: { ...write, method: "POST" } }, /> 405\n.*use method: PUT/],
  [
    "a number for a string",
    { write: { ...write, body: '{"value":{value}}' } },
    /422 value must be text\n.*use body: '\{"value":"\{value\}"\}'/,
  ],
  [
    "a wrong name in the body",
    { write: { ...write, body: '{"val":"{value}"}' } },
    /no read returned[^]*"val"[^]*names in the body/,
  ],
  [
    "a wrong placeholder",
    { write: { ...write, body: '{"value":"{val}"}' } },
    /unknown placeholder \{val\} \(expected \{key\}, \{value\}\)/,
  ],
  ["a body that is not JSON", { write: { ...write, body: "{value: {value}}" } }, /http.write.body: invalid JSON/],
  [
    "a server error as a definite failure",
    { write: { ...write, notDone: [503] } },
    /notDone: after status 503 the write may have been stored/,
  ],
  [
    "a wrong mark of success",
    { write: { ...write, ok: [{ "/status": "OK" }] } },
    /http.write.ok: the value was stored/,
  ],
  ["a dump without its pointer", { dump: { path: "/all" } }, /http.dump.value: [^]*use value: \/data$/],
  [
    "a mismatch that looks like a success",
    { cas: { ...cas, mismatch: undefined } },
    /http.cas.mismatch: [^]*"swapped":false/,
  ],
  [
    "a number as the old value",
    { cas: { ...cas, body: '{"old":{from},"value":"{to}"}' } },
    /http.cas: a compare-and-set with the current value/,
  ],
  [
    "writes to a follower",
    {},
    /writeNodes: n2 refuses writes[^]*403 ask n1\n.*use writeNodes: \[ n1 \]/,
    { writeNodes: ["n2"] },
  ],
  [
    "reads from a node that refuses them",
    {},
    /clientNodes: n2 refused reads[^]*use clientNodes: leader/,
    {},
    () => [421],
  ],
  [
    "writes to a follower that keeps them to itself",
    {},
    /no write to n2 reached[^]*use writeNodes: \[ n1 \]/,
    { writeNodes: undefined },
    ownData(true),
  ],
  [
    "nodes that do not know each other",
    {},
    /no write to n1 reached another node[^]*preflight: false/,
    {},
    ownData(false),
  ],
])("a definition with %s is refused", (_, http, says, more, follower) => expectRefusal({ http, more, follower }, says));

test("the right definition passes, and no write goes to the follower that refuses them", async () => {
  const { status, warnings, history } = await runStore({ http: { cas, dump }, more: { writeNodes: undefined } });
  expect([status, warnings]).toEqual(["valid", expect.stringContaining("only n1 accepted writes")]);
  expect(history).toMatch(/"ok".*"read".*"n2"/);
  expect(history).not.toMatch(/HTTP 403|probe/);
});

test("writes follow a new leader, and reach both leaders of a split brain", async () => {
  let served = 0;
  const other: Data = new Map();
  const takesOver: Follower = (data, request) => {
    if (!request.path.includes("probe")) served++;
    return served < 20 ? refusesWrites(data, request) : answer(other, request);
  };
  const store = { more: { writeNodes: "leader" }, follower: takesOver };
  const { history } = await runStore(store, { timeLimit: "3", expect: "fresh,converges within 1s" });
  const last = history.split("\n").filter((line) => /"ok".*"write"/.test(line));
  expect(new Set(last.slice(-20).map((line) => /"n\d"/.exec(line)?.[0]))).toEqual(new Set(['"n1"', '"n2"']));
});

test("a backend without the API is neither a replica that lags nor one that has diverged", async () => {
  const backend: Follower = () => [404, "no route"];
  const http = { read: { ...read, absent: [404, ...read.absent] } };
  await expectRefusal({ http, follower: backend }, "use clientNodes: [ n1 ]");
  expect((await runStore({ http, more: { clientNodes: ["n1"] }, follower: backend })).status).toBe("valid");
});

test("a stale replica is a violation, not a mistake of the definition", async () => {
  const copy: Data = new Map();
  const lags: Follower = (data, request) => {
    const reply = refusesWrites(copy, request);
    for (const [key, value] of data) if (request.path.endsWith(key)) copy.set(key, value);
    return reply;
  };
  const { dir } = await createProject({ follower: lags }, serve);
  const doctor = await kvtestHere(["doctor", "--db", "./db.yaml"], dir);
  expect([doctor.exitCode, doctor.stdout]).toEqual([0, expect.stringContaining("a read returned the old value")]);
  expect((await runStore({ follower: lags })).status).toBe("invalid");
});

test("a store that keeps writes and answers 503 is not accused", async () => {
  let writes = 0;
  const lacksQuorum: Follower = (data, request) => {
    const reply = answer(data, request);
    return request.method === "PUT" && ++writes % 3 === 0 ? [503, "no quorum"] : reply;
  };
  expect((await runStore({ leader: lacksQuorum })).status).toBe("valid");
});

test("a store that acknowledges no write is unknown, and a typo in its definition is still named", async () => {
  const lacksQuorum: Follower = (data, request) => {
    const reply = answer(data, request);
    return request.method === "PUT" ? [503, "no quorum"] : reply;
  };
  await expectRefusal({ http: { read: { ...read, value: "/val" } }, leader: lacksQuorum }, "use value: /value");
  const { status, warnings } = await runStore({ leader: lacksQuorum });
  expect([status, warnings]).toEqual(["unknown", expect.stringContaining("a write was stored but not acknowledged")]);
});

test("kvtest run, ci and doctor name the line in the suite", async () => {
  const { dir } = await createProject({ http: { read: { ...read, value: "/val" } } }, serve);
  const database = readFileSync(join(dir, "db.yaml"), "utf8").replaceAll(/^/gm, "  ");
  writeFileSync(join(dir, "kvtest.config.yaml"), `tests: [{ name: calm }]\ndatabase:\n${database}`);
  for (const command of ["run", "ci", "doctor"]) {
    const { exitCode, stderr } = await kvtestHere([command], dir);
    expect([exitCode, stderr]).toEqual([254, expect.stringContaining("kvtest.config.yaml:7: http.read.value")]);
  }
});
