import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { stringify } from "yaml";
import type { Json } from "../../../checker/base/json.js";
import { EDGE_CASE_NAMES } from "../../../checker/edge-cases.js";
import type { DataCoverage } from "../../../checker/run/run-record.js";
import { createPlan } from "../../../src/config/choose-plan.js";
import { loadDatabase, requireDatabase } from "../../../src/config/load.js";
import { withOptions } from "../../../src/config/options.js";
import { requireResolved } from "../../../src/config/resolve-test.js";
import type { StartContext } from "../../../src/core/database.js";
import { SILENT_OBSERVER } from "../../../src/core/observer.js";
import type { GivenOptions } from "../../../src/core/option.js";
import { UsageError } from "../../../src/core/usage-error.js";
import { run } from "../../../src/run/run.js";
import {
  connectClients,
  type DefinedDatabase,
} from "../../../src/store/database/create-database.js";
import {
  type DatabaseClient,
  type DatabaseDefinition,
  DefiniteError,
} from "../../../src/store/database/definition.js";
import type { ReachableCluster } from "../../../src/store/database/reachable-cluster.js";
import { freshDir, kvtestHere } from "../../cli/kvtest.js";
import { VirtualTime } from "../../nemesis/virtual-time.js";
import { longTest, oneIn } from "../../support/long-tests.js";
import { type Reply, type Request, serve, serveInMemory } from "./http-store.js";

type Data = Map<string, string>;

/** Values are strings, and a missing key is status 400. */
function answer(data: Data, { method, path, body }: Request): Reply {
  const [, kind, key = ""] = path.split("/");
  if (kind === "all") return [200, { data: Object.fromEntries(data) }];
  if (kind !== "kv" && kind !== "cas") return [404, { detail: "Not Found" }];
  if (method === "GET") {
    return data.has(key) ? [200, { key, value: data.get(key) }] : [400, { detail: "no such key" }];
  }
  if (method !== "PUT") return [405];
  const { value = "", old } = JSON.parse(body) as {
    readonly value?: unknown;
    readonly old?: unknown;
  };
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
const refusesWrites: Follower = (data, request) =>
  request.method === "GET" ? answer(data, request) : [403, "ask n1"];

interface Store {
  /** Replaces requests of the right definition. */
  readonly http?: object;
  /** Replaces other fields. */
  readonly more?: object;
  /** Code in place of the requests. */
  readonly client?: DatabaseDefinition["client"];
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
  const definition = {
    name: "notes",
    http: { read, write, ...http },
    writeNodes: ["n1"],
    attach,
    ...more,
  };
  const dir = freshDir();
  writeFileSync(join(dir, "db.yaml"), stringify(definition));
  return { dir, nodes };
}

/** A whole run in virtual time, from the file of the definition to the verdict. */
async function runStore(store: Store, flags: GivenOptions = {}) {
  const time = new VirtualTime();
  // The client waits for a turn of the event loop before it uses a connection again. That takes no time here.
  const after = time.after.bind(time);
  time.after = (ms, action) => (time.hold(3), after(ms, action));
  const { dir, nodes } = await createProject(store, serveInMemory);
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
  const attach = { endpoints: ["n1:80", "n2:80"] };
  const coded =
    store.client &&
    (await loadDatabase({ name: "notes", attach, client: store.client, ...store.more }, dir));
  const loaded = coded?.ok === true ? coded.value : await requireDatabase(join(dir, "db.yaml"));
  const resolved = requireResolved(
    withOptions(loaded, {
      timeLimit: "1",
      rate: "100",
      recoveryTimeout: "10",
      seed: "1",
      ...flags,
    }),
  );
  const database = resolved.database as DefinedDatabase;
  const start = (context: StartContext) =>
    time.advanceUntil(connectClients(cluster, database.chosen, context));
  const warnings: string[] = [];
  const result = await run(
    { ...resolved, plan: createPlan(resolved), database: { ...database, start } },
    {
      out: dir,
      allowUntested: flags["allowUntested"] === true,
      command: "kvtest run",
      signal: new AbortController().signal,
      observer: { ...SILENT_OBSERVER, warning: (text) => void warnings.push(text) },
    },
  );
  const history = readFileSync(join(result.dir, "history.jsonl"), "utf8");
  const { status, because } = result.verdict;
  return { status, because, warnings: warnings.join("\n"), history, dir: result.dir };
}

async function expectRefusal(store: Store, says: RegExp | string): Promise<void> {
  const running = runStore(store);
  await expect(running).rejects.toThrow(UsageError);
  await expect(running).rejects.toThrow(says);
}

const ownData = (receives: boolean): Follower => {
  const own: Data = new Map();
  return (data, request) =>
    answer(receives && data.has(request.path.slice("/kv/".length)) ? data : own, request);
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
  [
    "a success listed as absent",
    { read: { ...read, absent: [200, 400] } },
    /http.read.absent: [^]*remove absent/,
  ],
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
    /unknown placeholder \{val\} \(expected \{key\}, \{value\}, \{requestId\}/,
  ],
  [
    "a body that is not JSON",
    { write: { ...write, body: "{value: {value}}" } },
    /http.write.body: invalid JSON/,
  ],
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
  [
    "a dump without its pointer",
    { dump: { path: "/all" } },
    /http.dump.value: [^]*use value: \/data$/,
  ],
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
    /writeNodes: n2 refuses writes[^]*403 ask n1\n.*use writeNodes: leader/,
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
    /no write to n1 reached another node[^]*smokeTest: false/,
    {},
    ownData(false),
  ],
])("a definition with %s is refused", (_, http, says, more, follower) =>
  expectRefusal({ http, more, follower }, says),
);

test("if no node accepts a write, the failure of the leader is shown beside the refusal of a follower", () =>
  expectRefusal(
    {
      leader: () => [403, "ask n2"],
      follower: () => [500, "disk full"],
      more: { writeNodes: undefined },
    },
    /no node accepted a write[^]*n1 > 403 ask n2[^]*n2 > 500 disk full/,
  ));

/** Acknowledges and drops a write whose id it has seen before. */
function createDeduplicating(): Follower {
  const seen = new Set<unknown>();
  return (data, request) => {
    if (request.method === "GET") return answer(data, request);

    const id = request.headers["x-request-id"];
    if (seen.has(id)) return [200, { status: "ok" }];
    seen.add(id);
    return answer(data, request);
  };
}

longTest(
  "a constant id is a mistake of the definition, and the same store passes with {requestId}",
  async () => {
    const withId = (id: string): Store => ({
      http: { write: { ...write, headers: { "X-Request-Id": id } } },
      leader: createDeduplicating(),
    });
    await expectRefusal(
      withId("1"),
      /the next one was acknowledged and lost[^]*write \{requestId\}/,
    );
    expect((await runStore(withId("{requestId}"))).status).toBe("valid");
  },
);

/** Gives this reply with status 200 to everything but a read, and changes nothing. */
const ignoresChanges =
  (body: unknown): Follower =>
  (data, request) =>
    request.method === "GET" ? keepTexts()(data, request) : [200, body];
/** Gives this reply to a change that has worked. */
const acknowledges =
  (body: unknown): Follower =>
  (data, request) => {
    const reply = keepTexts()(data, request);
    const isRefused = reply[0] >= 300 || JSON.stringify(reply).includes("swapped");
    return request.method === "GET" || isRefused ? reply : [200, body];
  };
const AT_ANY_NODE = { writeNodes: undefined };
const DONE = [{ "/code": "done" }];
const REFUSES_WITH_200 = {
  leader: acknowledges({ code: "done" }),
  follower: ignoresChanges({ code: "moved", to: "n1" }),
  more: AT_ANY_NODE,
};

oneIn(3).each<[unknown, unknown, RegExp]>([
  [{ code: "done" }, { code: "moved", to: "n1" }, /use ok: \[ \{ \/code: done \} \]/],
  [{ index: 7 }, { leader: "n1" }, /to fix it: use ok: \[ \{ \/leader: null \} \]/],
  [{ result: 1 }, { result: 0 }, /to fix it: if that is a refusal, list in ok what only/],
  ["stored", "ask n1", /to fix it: use ok: \[ \{ reply: stored \} \]/],
  [
    { ok: true, leads: true },
    { ok: true, leads: false },
    /to fix it: if that is a refusal, use ok/,
  ],
])(
  "if %j has an effect and %j has none, the definition must list the first",
  (done, refusal, says) =>
    expectRefusal(
      { leader: acknowledges(done), follower: ignoresChanges(refusal), more: AT_ANY_NODE },
      says,
    ),
);

longTest.each([{ ok: DONE }, { ok: DONE, redirect: "/to" }])(
  "a store whose followers refuse with status 200 passes with %j",
  async (rules) => {
    const http = { write: { ...write, ...rules } };
    const { status, because } = await runStore({ ...REFUSES_WITH_200, http });
    expect(status, because).toBe("valid");
  },
);

longTest.each([
  ["delete", { path: "/kv/{key}" }],
  ["cas", cas],
])("the request for a %s of such a store needs `ok` too", async (f, request) => {
  const withRules = (rules: object): Store => ({
    ...REFUSES_WITH_200,
    http: { write: { ...write, ok: DONE }, [f]: { ...request, ...rules } },
  });
  await expectRefusal(withRules({}), new RegExp(`http.${f}.ok: n2 [^]*use ok: . . /code: done`));
  expect((await runStore(withRules({ ok: DONE }))).status).toBe("valid");
});

longTest.each<[string, unknown, object?]>([
  ["the reply of the leader", { code: "done", node: "n2" }],
  ["a reply that `ok` lists", { code: "queued" }, { ok: [...DONE, { "/code": "queued" }] }],
])("a follower that drops writes with %s is invalid", async (_, reply, rules) => {
  const { status, because } = await runStore({
    leader: acknowledges({ code: "done", node: "n1" }),
    follower: ignoresChanges(reply),
    http: { write: { ...write, ...rules } },
    more: AT_ANY_NODE,
  });
  expect(status, because).toBe("invalid");
});

longTest("a follower that passes writes on may acknowledge them in other words", async () => {
  const follower = acknowledges({ code: "forwarded" });
  expect((await runStore({ ...REFUSES_WITH_200, follower })).status).toBe("valid");
});

longTest("refusals with status 200 before the first election are waited out", async () => {
  let refusals = 2;
  const leader: Follower = (data, request) =>
    request.method === "PUT" && refusals-- > 0
      ? [200, { code: "no leader" }]
      : REFUSES_WITH_200.leader(data, request);
  await expectRefusal({ ...REFUSES_WITH_200, leader }, "use ok: [ { /code: done } ]");
});

longTest(
  "the right definition passes, and no write goes to the follower that refuses them",
  async () => {
    const { status, warnings, history } = await runStore({
      http: { cas, dump },
      more: { writeNodes: undefined },
    });
    expect([status, warnings]).toEqual([
      "valid",
      expect.stringContaining("only n1 accepted writes"),
    ]);
    expect(history).toMatch(/"ok".*"read".*"n2"/);
    expect(history).not.toMatch(/HTTP 403|"process":\d.*probe/);
  },
);

longTest(
  "the baseline takes from the smoke test which nodes serve reads, and which fail for a missing key",
  async () => {
    const asked: string[] = [];
    const failsAbsent: Follower = (data, request) => {
      if (request.method === "GET") asked.push(request.path);
      const reply = refusesWrites(data, request);
      return reply[0] === 400 ? [503, "sorry"] : reply;
    };
    const { history } = await runStore({ follower: failsAbsent });
    const baseline = history.split("\n").find((line) => line.includes('"failAbsent"'));
    expect(baseline).toContain('{"node":"n1","kind":"read"},{"node":"n2","kind":"read"}');
    expect(baseline).toContain('"failAbsent":["n2"]');
    expect(asked.filter((path) => path.endsWith("probeAbsent"))).toEqual([]);
  },
);

test("a refusal to overwrite is blamed on the definition only if a new key is accepted", async () => {
  const exists = (data: Data, { method, path }: Request): boolean =>
    method === "PUT" && data.has(path.split("/")[2]!);
  const onlyCreates: Follower = (data, request) =>
    exists(data, request) ? [400, "refused"] : answer(data, request);
  await expect(runStore({ leader: onlyCreates })).rejects.toMatchObject({
    message: expect.stringContaining("refuses to overwrite"),
  });

  let isDeposed = false;
  const losesLead: Follower = (data, request) => {
    isDeposed ||= exists(data, request);
    return isDeposed && request.method === "PUT" ? [400, "refused"] : answer(data, request);
  };
  expect((await runStore({ leader: losesLead })).because).toMatch(/did not recover/);
});

longTest("a store that breaks on the read of a missing key is left to the run", async () => {
  let isBroken = false;
  const breaks: Follower = (data, request) => {
    isBroken ||= request.path.endsWith("Pu");
    return isBroken ? [500, "oops"] : answer(data, request);
  };
  const { status, because } = await runStore(onBoth(breaks));
  expect(status).toBe("invalid");
  expect(because).toMatch(/after its first requests, no write succeeds \(".*HTTP 500 oops/);
});

test("a dump that keeps a tombstone for a deleted key is a mistake of the definition", () => {
  const marks: Follower = (data, request) => {
    const reply = keepTexts()(data, request);
    if (request.method === "DELETE") data.set(`${request.path.slice("/kv/".length)}!`, "");
    if (request.path !== "/all") return reply;
    const entries = [...data].map(([key, text]) => [key.replace("!", ""), text || "deleted"]);
    return [200, { data: Object.fromEntries(entries) }];
  };
  return expectRefusal(onBoth(marks, { http: { dump, ...DELETE } }), "the dump still has");
});

/** Asks to try again for this many of the first compare-and-sets. */
function beBusy(times: number): Follower {
  let left = times;
  return (data, request) =>
    request.path.startsWith("/cas/") && left-- > 0 ? [409, "busy"] : answer(data, request);
}

longTest.each([
  [0, null],
  [Infinity, ["refusals of cas at n2"]],
])("a node that is busy %s times leaves untested: %j", async (times, untested) => {
  const store = { http: { cas }, more: { writeNodes: undefined }, follower: beBusy(times) };
  const { status, history } = await runStore(store);
  expect([status, history.match(/refusals of cas[^"]*/g)]).toEqual(["valid", untested]);
});

longTest("a store that is busy for its first seconds is waited for", async () => {
  const { status, history } = await runStore({ http: { cas }, leader: beBusy(20) });
  expect(status).toBe("valid");
  expect(history).not.toContain("refusals of cas");
});

longTest(
  "a store that stays busy gets advice that lets the run begin, but does not pass",
  async () => {
    const leader = beBusy(Infinity);
    await expectRefusal(
      { http: { cas }, leader },
      /"try again", list it in notDone.* would hide a real bug/,
    );

    const { status } = await runStore({ http: { cas: { ...cas, notDone: [409] } }, leader });
    expect(status).toBe("unknown");
  },
);

longTest("writes follow a new leader, and reach both leaders of a split brain", async () => {
  let served = 0;
  const other: Data = new Map();
  const takesOver: Follower = (data, request) => {
    if (!request.path.includes("probe")) served++;
    return served < 20 ? refusesWrites(data, request) : answer(other, request);
  };
  const store = { more: { writeNodes: "leader" }, follower: takesOver };
  const { history } = await runStore(store, {
    timeLimit: "3",
    expect: "fresh,converges within 1s",
  });
  const last = history.split("\n").filter((line) => /"ok".*"write"/.test(line));
  expect(new Set(last.slice(-20).map((line) => /"n\d"/.exec(line)?.[0]))).toEqual(
    new Set(['"n1"', '"n2"']),
  );
});

longTest(
  "a backend without the API is neither a replica that lags nor one that has diverged",
  async () => {
    const backend: Follower = () => [404, "no route"];
    const http = { read: { ...read, absent: [404, ...read.absent] } };
    await expectRefusal({ http, follower: backend }, "use clientNodes: [ n1 ]");
    expect(
      (await runStore({ http, more: { clientNodes: ["n1"] }, follower: backend })).status,
    ).toBe("valid");
  },
);

longTest("a stale replica is a violation, not a mistake of the definition", async () => {
  const copy: Data = new Map();
  const lags: Follower = (data, request) => {
    const reply = refusesWrites(copy, request);
    for (const [key, value] of data) if (request.path.endsWith(key)) copy.set(key, value);
    return reply;
  };
  const { dir } = await createProject({ follower: lags }, serve);
  const doctor = await kvtestHere(["doctor", "--db", "./db.yaml"], dir);
  expect(doctor.exitCode).toBe(0);
  expect(doctor.stdout.replace(/[\d.]+\sm?s\b/, "<time>")).toMatchInlineSnapshot(`
    "n1, n2 are ready
    writes are accepted by n1
    written values are read from n1, n2
    a read returned the old value after a write was acknowledged
    the slowest operation took <time>

    No mistake found in ./db.yaml. kvtest doctor --db reference checks this machine."
  `);
  expect((await runStore({ follower: lags })).status).toBe("invalid");
});

/** n2 reads from a copy that has only the first value of each key. */
const readsOldCopy = (write: Follower): Follower => {
  const copy: Data = new Map();
  return (data, request) => {
    for (const [key, value] of data) if (!copy.has(key)) copy.set(key, value);
    return request.method === "GET" ? answer(copy, request) : write(data, request);
  };
};

longTest("a stale read after a redirect is blamed on the node that answered", async () => {
  const redirectsReads: Follower = (data, request) =>
    request.method === "GET" && !request.path.includes("probe")
      ? [307, "", { location: `http://n2${request.path}` }]
      : answer(data, request);
  const { status, history, dir } = await runStore(
    {
      leader: redirectsReads,
      follower: readsOldCopy(refusesWrites),
      more: { clientNodes: ["n1"] },
    },
    { workload: "unique-register" },
  );
  expect(status).toBe("invalid");
  expect(history).toMatch(/"ok","f":"read".*"node":"n1","redirectedTo":"n2"/);
  expect(history).not.toMatch(/"f":"write".*redirectedTo/);

  const checked = await kvtestHere(["check", dir], dir);
  expect(checked.stdout.replaceAll(/\s+/g, " ")).toContain("n2 (redirected from n1) returns");
});

const AT_LEADER = { clientNodes: "leader", writeNodes: undefined };

longTest.each<[string, Follower, object?]>([
  ["refuses writes", refusesWrites],
  ["fails writes", () => [500, "read-only"]],
  ["redirects writes", (_, { path }) => [307, "", { location: `http://n1${path}` }]],
  ["passes writes on to a named leader", answer, { leader: "n1" }],
])("with reads at the leader, a stale follower that %s gets none", async (_, onWrite, named) => {
  const { status, because } = await runStore({
    follower: readsOldCopy(onWrite),
    more: { ...AT_LEADER, ...named },
  });
  expect(status, because).toBe("valid");
  expect(because).toContain("Served by: n1 (reads and writes)");
  expect(because).not.toContain("n2 (reads");
});

longTest(
  "with reads at the leader, a warning says if every node looks like the leader",
  async () => {
    const { warnings } = await runStore({ follower: answer, more: AT_LEADER });
    expect(warnings).toContain("every node accepts writes");
  },
);

/** n2 takes over after 20 operations of clients, and n1 keeps the data of that moment. */
function createFailover(follow: Follower, deposed: Follower): Store {
  let served = 0;
  let old: Data | null = null;
  const leader: Follower = (data, request) => {
    if (!request.path.includes("probe") && ++served === 20) old = new Map(data);
    return old === null ? answer(data, request) : deposed(old, request);
  };
  return {
    leader,
    follower: (data, request) => (old === null ? follow : answer)(data, request),
    more: AT_LEADER,
  };
}

longTest(
  "a leader that steps down is not accused of the reads that it answers as a follower",
  async () => {
    const { status, because } = await runStore(createFailover(refusesWrites, refusesWrites), {
      timeLimit: "3",
    });
    expect(status).toBe("valid");
    expect(because.split(". ")[1]).toMatchInlineSnapshot(`"Served by: n1, n2 (reads and writes)"`);
  },
);

longTest(
  "where followers refuse reads, a deposed leader that still answers them is caught",
  async () => {
    const { status, because } = await runStore(
      createFailover(() => [421], refusesWrites),
      { timeLimit: "3" },
    );
    expect(status, because).toBe("invalid");
  },
);

longTest(
  "a node that is named for writes, and fails them all, keeps the run from passing",
  async () => {
    const follower: Follower = (data, request) =>
      request.method === "GET" ? answer(data, request) : [500, "oops"];
    const { status, because } = await runStore({ follower, more: { writeNodes: ["n1", "n2"] } });
    expect(status).toBe("unknown");
    expect(because.replace(/\d+ operations?/, "# operations")).toMatchInlineSnapshot(
      `"Inconclusive: n2 accepted no write: # operations ended with "error: HTTP 500 oops" (if that is intended, change writeNodes of the definition)."`,
    );
  },
);

longTest("a store that keeps writes and answers 503 is not accused", async () => {
  let writes = 0;
  const lacksQuorum: Follower = (data, request) => {
    const reply = answer(data, request);
    return request.method === "PUT" && ++writes % 3 === 0 ? [503, "no quorum"] : reply;
  };
  expect((await runStore({ leader: lacksQuorum })).status).toBe("valid");
});

longTest(
  "a store that acknowledges no write is unknown, and a typo in its definition is still named",
  async () => {
    const lacksQuorum: Follower = (data, request) => {
      const reply = answer(data, request);
      return request.method === "PUT" ? [503, "no quorum"] : reply;
    };
    await expectRefusal(
      { http: { read: { ...read, value: "/val" } }, leader: lacksQuorum },
      "use value: /value",
    );
    const { status, warnings } = await runStore({ leader: lacksQuorum });
    expect(status).toBe("unknown");
    expect(warnings.split(": n1 <")[0]).toMatchInlineSnapshot(
      `"smoke test: a write was stored but not acknowledged"`,
    );
  },
);

/** `fails`: which reads of existing keys get the same reply as a missing key. */
const failsAlike =
  (fails: (path: string) => boolean): Follower =>
  (data, request) => {
    const reply = keepTexts()(data, request);
    return request.method === "GET" && (reply[0] !== 200 || fails(request.path))
      ? [200, { success: false }]
      : reply;
  };
const alike = (field: string) => ({
  read: { path: read.path, value: "/value", [field]: [{ "/success": false }] },
});

longTest(
  "a store that answers a missing key and a failure alike is accused only if its user rules that out",
  async () => {
    let count = 0;
    const node = failsAlike((path) => /k\d+$/.test(path) && ++count < 60 && count % 3 === 0);
    await expectRefusal(onBoth(node), "use absentOrFailed: [ { /value: null } ]");
    await expectRefusal(
      onBoth(node, { http: { ...alike("absentOrFailed"), ...DELETE } }),
      "remove delete",
    );
    const { status, because, warnings, history } = await runStore(
      onBoth(node, { http: alike("absentOrFailed") }),
    );
    expect(status, because).toBe("valid");
    expect(warnings.split("\n")[0], because).toMatchInlineSnapshot(
      `"smoke test: the reply for a missing key could also mean a failure, so a key that vanishes shows only as reads that fail, and deletes are not tested; if it never means a failure, rename absentOrFailed to absent"`,
    );
    expect(history).toMatch(/"fail","f":"read".*the key is gone, or the read has failed/);
    count = 0;
    expect((await runStore(onBoth(node, { http: alike("absent") }))).status).toBe("invalid");
  },
);

test.each([
  ["key not found", "absent"],
  ["read quorum failed: collected 0/2 responses. Last error: key not found", "absentOrFailed"],
])("the server error %j for a missing key is listed in %s", async (text, rule) => {
  const node: Follower = (data, request) => {
    const reply = keepTexts()(data, request);
    return request.method === "GET" && reply[0] === 400 ? [500, text] : reply;
  };
  const http = { read: { path: read.path, value: "/value" } };
  await expectRefusal(onBoth(node, { http }), `use ${rule}: [ { status: 500, text: not found } ]`);
});

longTest("such a store does not pass if a key vanishes", async () => {
  const loses = failsAlike((path) => path.endsWith("k0"));
  const { status, because } = await runStore(onBoth(loses, { http: alike("absentOrFailed") }));
  expect([status, because]).toEqual([
    "invalid",
    expect.stringMatching(/serves? no read .*the key is gone, or the read has failed/),
  ]);
});

test("a follower of such a store that has no values is not taken for one that refuses reads", async () => {
  const nodes = { leader: failsAlike(() => false), follower: failsAlike(() => true) };
  const { status, warnings } = await runStore({ ...nodes, http: alike("absentOrFailed") });
  expect(warnings).toContain("n2 never returned the value");
  expect(status).not.toBe("valid");
});

test("a read that fails with status 200 has not changed the value", async () => {
  const busy: Follower = (data, request) => {
    const reply = keepTexts()(data, request);
    return JSON.stringify(reply).includes("😀") ? [200, { error: "busy" }] : reply;
  };
  const { status, because, history } = await runStore(onBoth(busy));
  expect(status, because).toBe("valid");
  expect(readCoverage(history).untested).toMatchObject({
    "Unicode values": expect.stringContaining("read failed"),
  });
});

/** A store of texts in JSON, with deletes. `change`: what it does to a text. */
const keepTexts =
  (change = (text: string) => text, changeKey = (key: string) => key): Follower =>
  (data, request) => {
    const [, kind, name = ""] = request.path.split("/");
    const key = changeKey(decodeURIComponent(name));
    if (request.method === "DELETE") return [data.delete(key) ? 204 : 404];
    if (request.method === "GET" && kind === "kv") {
      return data.has(key) ? [200, { value: data.get(key) }] : [400, { detail: "no such key" }];
    }
    const own: Data = new Map(data.has(key) ? [[name, data.get(key)!]] : []);
    const reply = answer(kind === "all" ? data : own, request);
    if (own.has(name) && own.get(name) !== data.get(key)) data.set(key, change(own.get(name)!));
    return reply;
  };

const onBoth = (node: Follower, rest: Store = {}): Store => ({
  leader: node,
  follower: node,
  ...rest,
});
const DELETE = { delete: { path: "/kv/{key}" } };
const MANY_KEYS = { rate: "1000", set: { "workload.ops-per-key": "6" } };

function readCoverage(history: string): {
  readonly edgeCases: readonly string[];
  readonly untested: object;
} {
  const { edgeCases = [], untested = [] } = (
    JSON.parse(history.split("\n")[0]!) as { value: DataCoverage }
  ).value;
  return { edgeCases, untested: Object.fromEntries(untested.map(({ what, why }) => [what, why])) };
}

const LARGE = {
  faults:
    "walk with waits of 5000ms; n2 up, until unusual values at n1; n2 up, until read-back at n1",
  timeLimit: undefined,
};

longTest.each([4096, 65_535])(
  "a walk about data finds a follower that keeps %i characters",
  async (length) => {
    const follower: Follower = (data, request) =>
      keepTexts()(new Map([...data].map(([key, text]) => [key, text.slice(0, length)])), request);
    const { status, history } = await runStore({ leader: keepTexts(), follower }, LARGE);
    expect(status).toBe("invalid");
    expect(history).toMatch(/"key":"huge\d+","value":"changed/);
  },
);

longTest(
  "a correct store gets every edge case and deletes, and its history has only small numbers",
  async () => {
    const [store, seen] = [keepTexts(), [] as string[]];
    const listens: Follower = (data, request) => {
      if (!request.path.includes("probe")) {
        seen.push(`${request.method} ${request.path} ${request.body}`);
      }
      return store(data, request);
    };
    const { status, history } = await runStore(
      onBoth(listens, { http: { cas, dump, ...DELETE } }),
      MANY_KEYS,
    );
    expect([status, readCoverage(history)]).toEqual([
      "valid",
      { edgeCases: EDGE_CASE_NAMES, untested: {} },
    ]);

    const large = await runStore(onBoth(listens, { http: { cas, dump, ...DELETE } }), LARGE);
    expect(large.status, large.because).toBe("valid");
    for (const sent of [
      /^DELETE/,
      /"value":""/,
      /"value":"null"/,
      /\\n/,
      /😀/,
      /"old":"v\d+[a-g]{4900}/,
      /\/\w+a{300}/,
      /%2F/,
    ]) {
      expect(
        seen.some((line) => sent.test(line)),
        String(sent),
      ).toBe(true);
    }
    expect(history).toMatch(/"ok","f":"write","key":"k\d+","value":null/);
    expect(history).not.toMatch(/abcdefg|aaaa|😀/);
  },
);

oneIn(3).each<[string, Follower]>([
  ["large values", keepTexts((text) => text.slice(0, 4096))],
  ["values with line breaks", keepTexts((text) => text.split("\n")[0]!)],
  ["values with separators", keepTexts((text) => text.trim())],
  ["Unicode values", keepTexts((text) => Buffer.from(text).toString("latin1"))],
  [
    "integers beyond 32 bits",
    keepTexts((text) => (/^[1-9]\d*$/.test(text) ? String(Number(text) | 0) : text)),
  ],
  ["long keys", keepTexts(undefined, (key) => key.slice(0, 64))],
  ["keys with punctuation", keepTexts(undefined, (key) => key.split("?")[0]!)],
  ["values with NUL", keepTexts((text) => text.split("\0")[0]!)],
  ["keys with combining accents", keepTexts(undefined, (key) => key.normalize("NFC"))],
  ["keys with percent-encoding", keepTexts(undefined, (key) => key.replaceAll("%41", "A"))],
  ["keys that end in a space", keepTexts(undefined, (key) => key.trim())],
  [
    "empty text",
    (data, request) =>
      keepTexts()(
        request.method === "GET" ? new Map([...data].filter(([, text]) => text)) : data,
        request,
      ),
  ],
])(
  "a store that accepts and changes %s is invalid, however short the run",
  async (edgeCase, node) => {
    const { status, because, dir } = await runStore(onBoth(node), { operations: "20" });
    expect([status, because.toLowerCase()]).toEqual([
      "invalid",
      expect.stringContaining(edgeCase.toLowerCase()),
    ]);
    const checked = await kvtestHere(["check", dir], dir);
    expect(checked.exitCode, checked.stderr).toBe(1);
    expect(checked.stdout.split("\n")[0], checked.stderr).toMatchInlineSnapshot(
      `"INVALID  notes, 2 nodes: data came back changed"`,
    );
  },
);

longTest.each<[string, (count: number) => boolean]>([
  ["three of four writes", (count) => count % 4 !== 0],
  ["every other write", (count) => count % 2 === 0],
  ["eight writes in a row", (count) => count % 12 >= 4],
  ["seconds after its first write", (count) => count > 0 && count < 16],
])(
  "a store that is busy for %s gets every edge case, and its cut values are found",
  async (_, isBusy) => {
    const store = keepTexts((text) => text.slice(0, 255));
    let count = 0;
    const node: Follower = (data, request) =>
      request.method === "PUT" && isBusy(count++) ? [503, "locked"] : store(data, request);
    const { status, because, history } = await runStore(onBoth(node));
    expect([status, because]).toEqual(["invalid", expect.stringMatching(/(?:long|large) values/i)]);
    expect(Object.keys(readCoverage(history).untested)).toEqual([
      "deletes",
      "compare-and-set operations",
    ]);
  },
);

test("a refusal that differs only in its id says what the store cannot do", async () => {
  let id = 0;
  const node: Follower = (data, request) =>
    request.body.includes("😀") ? [400, `request a${id++}f: no`] : keepTexts()(data, request);
  const { history } = await runStore(onBoth(node));
  expect(readCoverage(history).untested).toHaveProperty("Unicode values");
});

test.each([
  ["the same reply", ["no"], true],
  ["changing replies", ["locked", "busy"], false],
])("a read that fails with %s (%j) switches its edge case off: %s", async (_, errors, isOff) => {
  let count = 0;
  const node: Follower = (data, request) => {
    const reply = keepTexts()(data, request);
    return JSON.stringify(reply).includes("😀") ? [503, errors[count++ % errors.length]!] : reply;
  };
  const { history } = await runStore(onBoth(node));
  expect("Unicode values" in readCoverage(history).untested).toBe(isOff);
});

longTest(
  "a value that only a follower changes is a violation, also of the weakest model",
  async () => {
    const cuts: Follower = (data, request) =>
      keepTexts()(new Map([...data].map(([key, text]) => [key, text.slice(0, 255)])), request);
    const flags = { ...MANY_KEYS, workload: "unique-register", expect: "monotonic-reads" };
    const { status, because } = await runStore({ leader: keepTexts(), follower: cuts }, flags);
    expect([status, because]).toEqual([
      "invalid",
      expect.stringMatching(/Long values: n2 returned k\d+ changed to .*\(255 characters\)/),
    ]);
  },
);

longTest(
  "a store that breaks on a value of the smoke test does not pass, and a warning names the cause",
  async () => {
    let isBroken = false;
    const breaks: Follower = (data, request) => {
      isBroken ||= request.body.includes("😀");
      return isBroken ? [500, "cannot apply"] : keepTexts()(data, request);
    };
    const { status, warnings } = await runStore(onBoth(breaks));
    expect(status).toBe("invalid");
    expect(warnings).toMatchInlineSnapshot(
      `"unusual keys and values (\`edgeCases: []\` sends none): no write succeeded any more at n1 ("HTTP 500 cannot apply")"`,
    );
  },
);

test("a value that blocks one node is noticed, although the other node goes on", async () => {
  let isBlocked = false;
  const leader: Follower = (data, request) => {
    isBlocked ||= request.body.includes("😀");
    return keepTexts()(data, request);
  };
  const follower: Follower = (data, request) =>
    isBlocked ? [500, "cannot apply"] : leader(data, request);

  const { warnings } = await runStore({ leader, follower, more: { writeNodes: ["n1", "n2"] } });
  expect(warnings).toMatchInlineSnapshot(
    `"unusual keys and values (\`edgeCases: []\` sends none): no write succeeded any more at n2 ("HTTP 500 cannot apply")"`,
  );
});

test.each([
  ["hangs", 1],
  ["steps down", 0],
])("a value after which the leader %s and is replaced harms %i nodes", async (ending, count) => {
  const data = new Map<string, Json>();
  let leader = "n1";
  const client: Store["client"] = ({ name }) => ({
    read: async (key) => data.get(key) ?? null,
    async write(key, value) {
      if (JSON.stringify(value).includes("😀")) leader = "n2";
      if (name === leader) data.set(key, value);
      else if (name === "n1" && ending === "hangs") await new Promise(() => {});
      else throw new DefiniteError("not-leader", leader);
    },
  });
  const more = { writeNodes: "leader", edgeCases: ["Unicode values"] };
  const { warnings } = await runStore({ client, more });
  expect(warnings.match(/edgeCases.* n1 /g) ?? []).toHaveLength(count);
});

const refuses =
  (pattern: RegExp): Follower =>
  (data, request) =>
    request.method === "PUT" && pattern.test(request.body)
      ? [400, "no"]
      : keepTexts()(data, request);

/** The value is all that follows the key in the path, and is not decoded. */
const inPath: Follower = (data, { method, path }) => {
  const [, , key = "", value = ""] = path.split("/");
  if (method === "PUT") data.set(key, value);
  return data.has(key) ? [200, `${data.get(key)}\n`] : [404];
};

longTest.each<[string, Store, { readonly [what: string]: string }, string]>([
  [
    "refuses line breaks",
    onBoth(refuses(/\\n/)),
    { "values with line breaks": "the write failed: HTTP 400 no" },
    "large values",
  ],
  [
    "takes only integers",
    onBoth(refuses(/:"(?!\d+")/)),
    { "large values": "does not keep a plain string" },
    "long keys",
  ],
  [
    "converts everything to a number",
    onBoth(keepTexts((text) => String(Number(text) || 0))),
    {
      "Unicode values": '"v" was written, but n1 returned "0"',
      false: "does not keep a plain boolean",
    },
    "integers beyond 32 bits",
  ],
  [
    "returns an empty text for a missing key",
    onBoth((data, request) =>
      request.method === "GET"
        ? [200, { value: data.get(request.path.slice(4)) ?? "" }]
        : answer(data, request),
    ),
    { "empty text": "the same for a key that does not exist" },
    "null as text",
  ],
  [
    "takes values in the path and returns plain text",
    onBoth(inPath, { http: { read: { path: "/kv/{key}" }, write: { path: "/kv/{key}/{value}" } } }),
    { "empty text": "only a JSON body", "values with quotes": "may be due to the request" },
    "large values",
  ],
  [
    "has a definition that excludes its defect",
    onBoth(
      keepTexts((text) => text.trim()),
      { more: { edgeCases: { except: ["values with separators"] } } },
    ),
    {
      "values with separators": "the field edgeCases of the definition leaves them out",
      deletes: "no request",
      "compare-and-set operations": "no request",
    },
    "zero",
  ],
])(
  "a store that %s is valid, and the history says what was not tested",
  async (_, store, untested, used) => {
    const { status, because, history } = await runStore(store, MANY_KEYS);
    expect(status, because).toBe("valid");
    const reasons = Object.entries(untested).map(([what, why]) => [
      what,
      expect.stringContaining(why),
    ]);
    const coverage = readCoverage(history);
    expect(coverage.untested).toMatchObject(Object.fromEntries(reasons));
    expect(coverage.edgeCases.filter((name) => name === used || name in untested)).toEqual([used]);
  },
);

longTest(
  "a delete that is ignored is found, and one with a wrong path is a mistake of the definition",
  async () => {
    const ignores: Follower = (data, request) =>
      request.method === "DELETE" ? [204] : keepTexts()(data, request);
    expect((await runStore(onBoth(ignores, { http: DELETE }), MANY_KEYS)).status).toBe("invalid");
    await expectRefusal(
      { http: { delete: { path: "/remove/{key}" } } },
      "http.delete: the store refuses the delete",
    );
  },
);

longTest(
  "deletes are left out where a weak model is expected, and one that found nothing is then no lost write",
  async () => {
    const store = onBoth(keepTexts(), { http: DELETE });
    const causal = await runStore(store, { workload: "unique-register", expect: "causal" });
    expect([causal.status, readCoverage(causal.history).untested]).toMatchObject([
      "valid",
      { deletes: expect.stringContaining("weaker") },
    ]);
    const { status, history } = await runStore(store, { ...MANY_KEYS, expect: "converges" });
    expect([status, history]).toEqual([
      "valid",
      expect.stringMatching(/"info","f":"write".*"mismatch: HTTP 404"/),
    ]);
  },
);

longTest("kvtest run, ci and doctor name the line in the suite", async () => {
  const { dir } = await createProject({ http: { read: { ...read, value: "/val" } } }, serve);
  const database = readFileSync(join(dir, "db.yaml"), "utf8").replaceAll(/^/gm, "  ");
  writeFileSync(join(dir, "kvtest.config.yaml"), `tests: [{ name: calm }]\ndatabase:\n${database}`);
  for (const command of ["run", "ci", "doctor"]) {
    const { exitCode, stderr } = await kvtestHere([command], dir);
    expect([exitCode, stderr]).toEqual([
      254,
      expect.stringContaining("kvtest.config.yaml:7: http.read.value"),
    ]);
  }
});

/** A correct store of texts. `decode`: what its client makes of a text, or of a missing key. */
function storeTexts(
  decode: (text: string | undefined) => unknown,
  more: (data: Data) => DatabaseClient = () => ({}),
): Store {
  const data: Data = new Map();
  const client: DatabaseClient = {
    read: async (key) => decode(data.get(key)) as string,
    write: async (key, value) =>
      void data.set(key, typeof value === "string" ? value : JSON.stringify(value)),
    ...more(data),
  };
  return { client: () => client };
}

const orNull = (text: string | undefined) => text ?? null;

test("a client that returns numbers as text is not accused, and one whose store loses writes still is", async () => {
  expect((await runStore(storeTexts(orNull))).status).toBe("valid");
  const loses = (data: Data): DatabaseClient => ({
    write: async (key, value) =>
      void ((key.includes("probe") || !data.has(key)) && data.set(key, JSON.stringify(value))),
  });
  expect((await runStore(storeTexts(orNull, loses))).status).toBe("invalid");
});

test("texts that a transaction reads are the values that were written", async () => {
  const transacts = (data: Data): DatabaseClient => ({
    transact: async (steps) =>
      steps.map(([f, key, value]) => {
        if (f === "w") data.set(key, JSON.stringify(value));
        return [f, key, f === "r" ? (data.get(key) ?? null) : (value ?? null)];
      }),
  });
  const { status, because } = await runStore(storeTexts(orNull, transacts), {
    workload: "rw-register",
  });
  expect(status, because).toBe("valid");
});

test.each<[string, Store, RegExp]>([
  [
    "an empty text for a missing key",
    storeTexts((text) => text ?? ""),
    /client.read: [^]*> ""\n.*return null/,
  ],
  [
    "-1 for a missing key",
    storeTexts((text) => Number(text ?? -1)),
    /client.read: [^]*> -1\n.*return null/,
  ],
  [
    "undefined for a missing key",
    storeTexts((text) => text),
    /client.read: [^]*> undefined\n.*return null/,
  ],
  [
    "the whole reply",
    storeTexts((value) => ({ value })),
    /client.read: 731901 was written[^]*return only the value/,
  ],
  [
    "a marker in a transaction",
    storeTexts(orNull, () => ({
      transact: async (steps) => steps.map(([f, key]) => [f, key, "(nil)"]),
    })),
    /client.transact: a key that was never written is read as "\(nil\)"/,
  ],
  [
    "nothing for a compare-and-set that did not match",
    storeTexts(orNull, () => ({ cas: async () => undefined })),
    /client.cas: [^]*throw DefiniteError\("mismatch"\)/,
  ],
  [
    "a definite error for a write that was stored",
    storeTexts(orNull, (data) => ({
      async write(key, value) {
        data.set(key, JSON.stringify(value));
        throw new DefiniteError("conflict", "no quorum");
      },
    })),
    /client.write: the value was stored/,
  ],
])("a client that returns %s is refused", (_, store, says) => expectRefusal(store, says));

const LISTS = {
  append: { path: "/list/{key}" },
  readList: { path: "/list/{key}", value: "/items" },
};

/** Both nodes have the same lists, to which `add` adds an element. The dump leaves them out. */
function keepLists(add: (list: readonly string[], element: string) => readonly string[]): Store {
  const lists = new Map<string, readonly string[]>();
  const node: Follower = (data, request) => {
    const { method, path, body } = request;
    if (!path.startsWith("/list/")) return answer(data, request);
    if (method === "POST") lists.set(path, add(lists.get(path) ?? [], body));
    return lists.has(path) ? [200, { items: lists.get(path) }] : [404];
  };
  return { leader: node, follower: node, http: { ...LISTS, dump }, more: { edgeCases: [] } };
}

const addToEnd = (list: readonly string[], element: string) => [...list, element];

test.each([
  ["adds each element to the end", addToEnd, "valid", ""],
  ["repeats an append", (list, element) => [...list, element, element], "invalid", "twice"],
  [
    "swaps appends",
    (list, element) => list.toSpliced(list.length === 3 ? 2 : list.length, 0, element),
    "invalid",
    "order",
  ],
] as const satisfies [string, typeof addToEnd, string, string][])(
  "with the requests for lists, a store that %s gets its verdict",
  async (_, add, expected, says) => {
    const { status, because } = await runStore(keepLists(add), { workload: "list-append" });
    expect([status, because]).toEqual([expected, expect.stringContaining(says)]);
  },
);

test.each<[string, Store, RegExp]>([
  [
    "an append that adds to the front",
    keepLists((list, element) => [element, ...list]),
    /http.readList: 731901 and then 842017 were appended, but the read does not return a list/,
  ],
  [
    "a list in another place of the reply",
    { ...keepLists(addToEnd), http: { ...LISTS, readList: { path: "/list/{key}" } } },
    /http.readList: [^]*\{"items":\["731901","842017"\]\}/,
  ],
  [
    "an append with a wrong path",
    { ...keepLists(addToEnd), http: { ...LISTS, append: { path: "/push/{key}" } } },
    /http.append: the append fails, although writes succeed/,
  ],
  [
    "an append whose errors could pass for successes",
    { ...keepLists(addToEnd), http: { ...LISTS, write: { ...write, ok: [{ "/status": "ok" }] } } },
    /http.append.ok: only the request for registers lists its successes/,
  ],
  [
    "an append without a read of the list",
    { http: { append: LISTS.append } },
    /http.readList.*lists need both append and readList/,
  ],
])("%s is a mistake in the definition", (_, store, says) => expectRefusal(store, says));

const TRANSACTION = {
  path: "/txn",
  body: '{"ops":[{steps}]}',
  read: '{"get":"{key}"}',
  write: '{"set":"{key}","to":"{value}"}',
  results: "/results",
  value: "/found",
};

interface TransactionRequest {
  readonly ops: readonly { readonly get?: string; readonly set?: string; readonly to?: string }[];
}

/** Both nodes run transactions on the same data. With `seesOwnWrites`, they do so correctly. */
function keepTransactions(changes: object, seesOwnWrites = true): Store {
  const values = new Map<string, string>();
  const node: Follower = (data, request) => {
    if (request.path !== "/txn") return answer(data, request);

    const visible = seesOwnWrites ? values : new Map(values);
    const results = (JSON.parse(request.body) as TransactionRequest).ops.map(({ get, set, to }) => {
      if (set !== undefined) values.set(set, to!);
      return get === undefined ? {} : { found: visible.get(get) };
    });
    return [200, { results }];
  };
  const http = { transaction: { ...TRANSACTION, ...changes } };
  return { leader: node, follower: node, http, more: { edgeCases: [] } };
}

test.each([
  [true, "valid"],
  [false, "invalid"],
])("a transaction in one request whose reads see its writes (%s) is %s", async (sees, expected) => {
  const { status } = await runStore(keepTransactions({}, sees), { workload: "rw-register" });
  expect(status).toBe(expected);
});

test.each<[string, object, RegExp]>([
  ["no {steps}", { body: "{}" }, /http.transaction.body.*expected JSON with a list of the steps/],
  ["a write without its value", { write: '{"set":"{key}"}' }, /transaction.write.*\{value\}/],
  ["two ways to write", { append: TRANSACTION.write }, /either the step write or the step append/],
  ["a wrong place of the results", { results: "/out" }, /transaction: .*2 results at \/out/],
  [
    "a wrong place of the value",
    { value: "/v" },
    /should find \[731901,842017,null\], but .*\[null,/,
  ],
  ["a wrong path", { path: "/batch" }, /http.transaction: it fails, although writes succeed/],
])("a transaction with %s is a mistake in the definition", (_, changes, says) =>
  expectRefusal(keepTransactions(changes), says),
);

test("the requests for lists allow no transaction of several steps", async () => {
  const flags = { workload: "list-append", set: { "workload.max-txn-length": "2" } };
  await expect(runStore(keepLists(addToEnd), flags)).rejects.toThrow(
    "allow only workload.max-txn-length=1",
  );
});

/** A leader that is in an election for two requests, from the first read of a missing key. */
function electOnce(reply: Reply): Follower {
  let left: number | null = null;
  return (data, request) => {
    if (readsMissingKey(request)) left ??= 2;
    return left !== null && left-- > 0 ? reply : answer(data, request);
  };
}

const readsMissingKey = ({ path }: Request): boolean => path.endsWith("u");

test.each<[string, Reply]>([
  ["a redirect for a missing key", [307, { error: "not the leader" }]],
  ["a refusal of a missing key", [409, { error: "wait" }]],
  ["a success that names no leader", [200, { error: "not the leader" }]],
])("%s during an election is no property of the store", async (_, reply) => {
  const { status, warnings } = await runStore({ leader: electOnce(reply) });
  expect(status).toBe("valid");
  expect(warnings).toContain("a second try did not get this reply again");
  expect(warnings).not.toMatch(/absent|missing/);
});

test("a reply that a second try gets again is a mistake of the definition", async () => {
  const leader: Follower = (data, request) =>
    readsMissingKey(request) ? [409, { error: "wait" }] : answer(data, request);
  await expectRefusal({ leader }, "does not count as absent");
});

test.each(["/cas/", "842017"])(
  "a leader that loses office at the first request with %s is no mistake of the definition",
  async (mark) => {
    let leader = "n1";
    const actAs =
      (node: string): Follower =>
      (data, request) => {
        if ((request.path + request.body).includes(mark)) leader = "n2";
        return node === leader ? answer(data, request) : refusesWrites(data, request);
      };
    const { status, warnings } = await runStore({
      http: { cas },
      more: { writeNodes: "leader" },
      leader: actAs("n1"),
      follower: actAs("n2"),
    });
    expect(status).toBe("valid");
    expect(warnings).toContain("a second try did not get this reply again");
  },
);
