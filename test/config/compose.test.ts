/** From Compose files, Dockerfiles and settings to the commands of nodes. */

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, expect, test } from "vitest";
import { readDockerfile } from "../../src/cluster/container/dockerfile.js";
import { expandVariables } from "../../src/cluster/container/variables.js";
import { findNodeAt, resolveLaunchCommand } from "../../src/cluster/node-definition.js";
import { normalizeOptions } from "../../src/config/options.js";
import { restoreRecorded } from "../../src/config/recorded.js";
import { resolveTest } from "../../src/config/resolve-test.js";
import { listServices, translateCompose } from "../../src/store/database/compose/compose.js";
import { findComposeFile } from "../../src/store/database/compose/compose-file.js";
import { createDatabase, type DefinedDatabase } from "../../src/store/database/create-database.js";
import type { DatabaseDefinition } from "../../src/store/database/definition.js";
import { freshDir } from "../cli/kvtest.js";
import { hideFolders } from "../support/wording.js";

function createFolder(files: { readonly [path: string]: string }): string {
  const dir = freshDir();
  for (const [path, text] of Object.entries({ Dockerfile: "FROM python\nCMD serve", ...files })) {
    mkdirSync(dirname(join(dir, path)), { recursive: true });
    writeFileSync(join(dir, path), text);
  }
  return dir;
}

const translate = (services: string, files = {}) =>
  translateCompose(
    join(createFolder({ "compose.yaml": `services:\n${services}`, ...files }), "compose.yaml"),
  );

const HTTP = { read: { path: "/{key}" }, write: { path: "/{key}" } };

/** The problems, or the definition with its test. */
function plan(written: object, flags: object = {}, cwd = createFolder({})) {
  const definition = { name: "db", http: HTTP, ...written } as DatabaseDefinition;
  const database = createDatabase({ definition, isBuiltIn: false, cwd }, "db");
  const options = normalizeOptions(flags, (problem) => expect.fail(problem));
  const resolved = resolveTest({ database, checkers: [], options, origin: null }, 1);
  if (!resolved.ok) return { problems: resolved.problems };
  return {
    ...(resolved.value.database as DefinedDatabase).chosen,
    test: resolved.value.test,
    problems: [],
  };
}

test.each([
  ["$A ${A} $$A", "1 1 $A"],
  ["${B:-x} ${B-y} ${EMPTY:-x} ${EMPTY-y}", "x y x "],
  ["${B:-${C:-${A}}}", "1"],
  ["${A:+yes}${B:+no}", "yes"],
  ['${B:-{"a":1}} 5$', '{"a":1} 5$'],
])("%s stands for %s", (text, expanded) => {
  expect(expandVariables(text, (name) => ({ A: "1", EMPTY: "" })[name])).toBe(expanded);
});

test("a Dockerfile gives the steps and the command of its target, with arguments and variables", () => {
  const context = createFolder({
    Dockerfile: `ARG VERSION=1
FROM golang:$VERSION AS Base
ARG NAME=a
ENV DIR=/opt/$NAME \\
    # A comment.
    TEXT='$NAME'
WORKDIR $DIR
WORKDIR src
FROM base AS final
COPY --chown=1:1 ["a b", "c", "to"]
EXPOSE 53/udp 80
ENTRYPOINT ["/kv"]
CMD --id $ID
FROM scratch`,
  });
  expect(readDockerfile({ context, target: "final", args: { NAME: "b" } })).toMatchObject({
    base: "golang:1",
    env: { DIR: "/opt/b", TEXT: "$NAME" },
    workdir: "/opt/b/src",
    steps: [
      { path: "/opt/b" },
      { path: "/opt/b/src" },
      { sources: ["a b", "c"], to: "/opt/b/src/to/" },
    ],
    exposed: [80],
    entrypoint: ["/kv"],
    cmd: ["/bin/sh", "-c", "--id $ID"],
  });
});

const readStage = (Dockerfile: string) => readDockerfile({ context: createFolder({ Dockerfile }) });

test("a stage has the arguments and the shell of its parent, and ENTRYPOINT drops its command", () => {
  const stage = readStage(String.raw`FROM a AS base
ARG A=1
SHELL ["/bin/bash", "-ec"]
CMD old
FROM base
ENV B=$A C=\$A D="$A"x E='$A' F="a \"b\""
ENV G two words
COPY --chmod=755 "a b" /
ENTRYPOINT serve`);
  expect(stage).toMatchObject({
    env: { B: "1", C: "$A", D: "1x", E: "$A", F: 'a "b"', G: "two words" },
    steps: [{ sources: ["a b"], mode: 0o755 }],
    entrypoint: ["/bin/bash", "-ec", "serve"],
    cmd: [],
  });
});

test.each([
  ["COPY --parents a/b /", "refused", "the flag --parents"],
  ["ENV A=${B%.*}", "refused", "unknown form of a variable"],
  ["ONBUILD RUN make", "refused", "the instruction ONBUILD"],
  ["RUN --mount=type=secret,id=a make", "skipped", "--mount=type=secret,id=a"],
  ["ADD https://example.com/a /", "skipped", "copies from elsewhere"],
])("without an engine, %s is %s by name", (line, kind, why) => {
  expect(readStage(`FROM a\n${line}`).steps[0]).toEqual({
    kind,
    line: 2,
    why: expect.stringContaining(why),
  });
});

describe("a service", () => {
  test.each([
    ["a byte order mark", "\uFEFFQ=3\n"],
    ["an indented comment", "A=1\n  # how many\nQ=3\n"],
    ["carriage returns", "A=1\r  \rQ=3\r"],
  ])("gets the variable of a .env with %s", (_, text) => {
    const { nodes } = translate("  a: { build: ., environment: [Q] }", { ".env": text });
    expect(nodes["a"]?.start).toEqual({ env: { Q: "3" } });
  });

  test("is found under the name that a link gives it", () => {
    const { nodes } = translate('  a: { build: ., links: ["b:primary"] }\n  b: { build: . }');
    expect([nodes["a"]?.soonAfter, nodes["b"]?.hostNames]).toEqual([["b"], ["b", "primary"]]);
  });

  test("with a dollar sign in a password gets a note that shows no part of it", () => {
    const files = { "a.env": "PASSWORD=sword$fish" };
    const { notes, variables } = translate("  a: { build: ., env_file: a.env }", files);
    expect(notes.join()).toContain("PASSWORD in a.env has a $");
    expect(JSON.stringify([notes, variables])).not.toContain("fish");
  });

  test.each([
    ["build: { dockerfile_inline: FROM a }", {}, "does not support build.dockerfile_inline"],
    ["build: 'https://example.com/a.git'", {}, "does not support a URL as build.context"],
    ["image: '${A%b}'", {}, "services.a.image: unknown form of a variable"],
    ["image: a", { ".env": "A=1\nB C=2" }, ".env: line 2: expected NAME=VALUE"],
    ["image: a", { ".env": `A=12345678\n${"A=$A$A\n".repeat(40)}` }, "longer than 128 KiB"],
    [`x-a: ${"[".repeat(1000)}`, {}, "at most 100 levels"],
  ])("with something that kvtest cannot follow is refused by name: %#", (keys, files, why) => {
    expect(() => translate(`  a: { ${keys} }`, files)).toThrow(why);
  });

  test("gets its variables from anchors, .env, env_file, extends and the override file", () => {
    const { nodes, variables } = translate(
      `  a: &a { build: ., env_file: more.env, environment: { Q: "\${Q:-1}", RATIO: 1.0, BOTH: own } }
  b: { <<: *a, command: "serve --name 'x {y}'" }
  c: { extends: a, environment: [RATIO=2] }`,
      {
        ".env": "Q=3",
        "more.env": "BOTH=file\nMORE='x y'",
        "compose.override.yaml": "services: { b: { environment: [NEW=1] } }",
      },
    );
    const env = { Q: "3", RATIO: "1", BOTH: "own", MORE: "x y" };
    expect(nodes["a"]?.start).toEqual({ env });
    expect(nodes["b"]?.start).toEqual({
      env: { ...env, NEW: "1" },
      args: ["serve", "--name", "x \\{y}"],
    });
    expect(nodes["c"]?.start).toEqual({ env: { ...env, RATIO: "2" } });
    expect(variables).toEqual({ Q: "3" });
  });

  test.each([
    ['ports: ["127.0.0.1:8001:80"]', 80],
    ['ports: ["53:53/udp", { target: 81, published: 1 }]', 81],
    ["ports: [7000, 82], command: kv -raft=:7000 -http=:82", 82],
    ['ports: [7000, 83], healthcheck: { test: [CMD, curl, "localhost:83/up"] }', 83],
    ["environment: [PORT=84]", 84],
    ["command: uvicorn app:app --port 85", 85],
    ["expose: [86]", 86],
    ["container_name: other", 87],
    ["", 88],
  ])("with %s serves clients on port %i", (keys, port) => {
    const { nodes } = translate(
      `  a: { build: ., ${keys} }\n  b: { build: ., ports: [88], environment: [PEER=http://other:87] }`,
    );
    expect(nodes["a"]?.port).toBe(port);
  });

  test("has the role that its name and the others suggest", () => {
    const dir = createFolder({
      "docker-compose.yml": `services:
  node: { build: ., deploy: { replicas: 2 }, depends_on: { schema: { condition: service_completed_successfully } } }
  api-gateway: { build: ., ports: ["8000:80"] }
  schema: { build: . }
  cache: { image: redis }
  test-runner: { build: ., depends_on: [node] }
  extra: { build: ., profiles: [debug] }`,
    });
    const services = listServices(findComposeFile(dir)!);
    expect(services.map(({ name, role }) => `${name} ${role}`)).toEqual([
      "node-1 replica",
      "node-2 replica",
      "api-gateway router",
      "schema task",
      "cache helper",
      "test-runner none",
      "extra none",
    ]);
    expect(services[2]).toMatchObject({ port: 80, published: [8000] });
  });

  test("gets copies of its programs and configuration, and none of old data", () => {
    const { nodes } = translate(
      "  a: { build: ., command: /bin/kv, volumes: [./bin:/bin, ./etc:/etcd-data, ./etc:/seed:ro, ./app:/app, ./conf:/conf, ./a.json:/a.json, ./data/a:/app/db, ./new:/new, named:/named] }",
      {
        "app/main.py": "",
        "conf/a.yaml": "",
        "a.json": "",
        "data/a/state.json": "",
        "etc/member/wal": "",
        "bin/kv": "",
      },
    );
    const empty = Object.entries(nodes["a"]!.container!.volumes!).filter(
      ([, from]) => from === null,
    );
    expect(empty.map(([path]) => path)).toEqual(["/etcd-data", "/app/db", "/new", "/named"]);
  });

  test("waits for others, restarts, and finds them at their fixed addresses", () => {
    const { nodes } =
      translate(`  a: { build: ., networks: { net: { ipv4_address: 192.0.2.2, aliases: [first] } }, ports: ["81:80"] }
  b: { build: ., depends_on: [a], restart: on-failure, environment: [VIEW=192.0.2.2:80;192.0.2.20] }
  c: { build: ., depends_on: { a: { condition: service_healthy } }, restart: no }`);
    expect(nodes["b"]).toMatchObject({
      soonAfter: ["a"],
      after: [],
      restart: true,
      start: { env: { VIEW: "{a.host}:80;192.0.2.20" } },
    });
    expect([nodes["c"]?.after, nodes["c"]?.restart]).toEqual([["a"], undefined]);
    const definition = { name: "db", nodes };
    expect([
      findNodeAt(definition, "first", 80),
      findNodeAt(definition, "localhost", 81),
      findNodeAt(definition, "localhost", 80),
    ]).toEqual(["a", "a", null]);
  });

  test.each([
    ["a: { image: me/notes }, b: { image: me/notes }, c: { image: redis }", ["a", "b"]],
    ["a: { image: me/notes }, b: { image: me/ledger }", []],
    ["a: { image: me/notes }, b: { build: . }", []],
    ["a: { image: me/base }", []],
  ])("among %s falls back to the Dockerfile beside it if it is one of %j", (services, names) => {
    const { nodes } = translate(`  { ${services} }`, { Dockerfile: "FROM me/base" });
    expect(
      Object.keys(nodes).filter((name) => nodes[name]!.container?.fallback !== undefined),
    ).toEqual(names);
  });

  test("is listed with the keys that kvtest does not honour", () => {
    const { notes } =
      translate(`  a: { build: ., cap_add: [NET_ADMIN], labels: [x], volumes: [v:/v], healthcheck: { test: pg_isready } }
  b: { build: ., cap_add: [NET_ADMIN], volumes: [v:/v], environment: [X=$KVTEST_UNSET] }`);
    expect(notes.map((note) => note.replace(/^\S*compose.yaml/, "file"))).toMatchInlineSnapshot(`
      [
        "file: KVTEST_UNSET is not set, so it is empty",
        "a: not honoured: a health check without a URL (a node is ready when its port is open)",
        "a, b: not honoured: cap_add",
        "a, b: not honoured: sharing /v (each node has its own)",
      ]
    `);
  });
});

describe("a setting", () => {
  const cwd = createFolder({
    Dockerfile: "FROM python\nENV LEVEL=info",
    "compose.yaml": `services:
  leader: { build: ., ports: [80], environment: ["Q=\${QUORUM:-1}", DELAY=0, "TOKEN=\${TOKEN:-}"] }
  copy: { build: . }`,
  });

  test("is any variable of a Compose file or its Dockerfile, and secrets are not recorded", () => {
    const planned = plan(
      { compose: "compose.yaml" },
      { set: ["QUORUM=2,DELAY=5", "LEVEL=debug", "TOKEN=a=b"] },
      cwd,
    );
    expect(planned).toMatchObject({
      definition: {
        leader: "leader",
        start: { env: { LEVEL: "debug" } },
        nodes: {
          leader: { start: { env: { Q: "2", DELAY: "5", TOKEN: "a=b" } } },
          copy: { start: { env: {} } },
        },
      },
      test: { nodes: ["leader", "copy"], network: "namespaces" },
      settings: { QUORUM: "2", DELAY: "5", LEVEL: "debug", TOKEN: "***" },
    });
  });

  test("fills placeholders in commands and requests", () => {
    const http = { ...HTTP, write: { path: "/{key}?w={w}" } };
    const planned = plan(
      { settings: { w: 1, r: 2 }, start: { command: "kv", args: ["{r}", "{w}"] }, http },
      { set: ["w=3"] },
    );
    expect(planned).toMatchObject({
      definition: { start: { args: ["2", "3"] }, http: { write: { path: "/{key}?w=3" } } },
      settings: { w: "3", r: "2" },
    });
  });

  const start = { command: "kv" };

  test("in capitals is a variable of all nodes, which is named if the definition does not have it", () => {
    const result = plan({ start: { ...start, env: { QUORUM: 1 } } }, { set: ["QUORUN=2"] });
    expect(result).toMatchObject({
      definition: { start: { env: { QUORUM: "1", QUORUN: "2" } } },
      settings: { QUORUN: "2" },
    });
    expect("definition" in result && result.definition.notes).toMatchInlineSnapshot(`
      [
        "QUORUN is not in the definition (it has QUORUM): all nodes get this variable, but may not read it",
      ]
    `);
  });

  test("of a run directory is refused if it is a variable that the definition does not have", () => {
    const repeat = (more: object) => {
      const definition = { name: "db", start, http: HTTP, ...more };
      const database = createDatabase({ definition, isBuiltIn: false, cwd }, "db");
      const planned = plan({ start }, { set: ["BASH_ENV=script"] });
      if (!("test" in planned)) throw new Error(planned.problems.join());
      const loaded = { database, checkers: [], options: {}, origin: null };
      return JSON.stringify(restoreRecorded(loaded, { test: planned.test, written: null }));
    };
    expect(repeat({})).toMatchInlineSnapshot(
      `"{"ok":false,"problems":["its variable BASH_ENV is not in the definition: add it to \\"settings\\" there"]}"`,
    );
    expect(repeat({ settings: { BASH_ENV: "" } })).toContain('"ok":true');
  });

  test.each<[object, object]>([
    [{ compose: "compose.yaml" }, { set: ["quorum=2"] }],
    [{ compose: "compose.yaml" }, { set: ["QUORUM=1..5"] }],
    [{ compose: "compose.yaml" }, { nodes: "3" }],
    [{ compose: "compose.yml" }, {}],
    [{ compose: "compose.yaml", nodes: { cpoy: { port: 1 } } }, {}],
    [{ start: { ...start, args: ["{prot}"] } }, {}],
    [{ start: { ...start, args: ["{n4.host}"] } }, {}],
    [{ start: { ...start, args: [{ port: null }] } }, {}],
    [{ start, nodes: { a: { after: ["b"] }, b: { after: ["a"] } } }, {}],
    [{ start, nodes: { a: { after: ["c"] } } }, {}],
    [{ nodes: { a: { start }, b: {} } }, {}],
    [{ start, afterStart: { path: "/{veiw}" } }, {}],
    [{ start, afterStart: { path: "/join", to: "main" } }, {}],
    [{ start, afterStart: "curl localhost" }, {}],
    [{ start, leader: "main" }, {}],
  ])("or a definition %j with %j is refused", (written, flags) => {
    expect(hideFolders(plan(written, flags, cwd).problems.join("\n"))).toMatchSnapshot();
  });
});

test("a node has its own arguments, named ports, files, and a first start", () => {
  const dataDir = createFolder({});
  const definition: DatabaseDefinition = {
    name: "db",
    start: {
      command: "kv",
      args: ["{number}", "{peers...}", "\\{port} ${HOME}"],
      peer: ["--peer", "{host}:{ports.raft}"],
      env: { ROLE: "follower", SELF: "{name}" },
      files: { "kv.conf": "{nodes}" },
      separator: " ",
    },
    nodes: {
      a: {},
      b: { start: { firstArgs: ["--join", "{a.host}:{a.port}"], env: { ROLE: "learner" } } },
      c: { role: "router" },
    },
  };
  const [a, b, c] = ["a", "b", "c"].map((name, i) => ({
    name,
    host: `h${name}`,
    port: i + 1,
    ports: { raft: i + 11 },
  }));
  const node = { ...b!, index: 1, dataDir, peers: [a!, c!] };
  const args = ["2", "--peer", "ha:11", "{port} ${HOME}"];
  expect(resolveLaunchCommand(definition, node)).toEqual({
    command: "kv",
    args: [...args, "--join", "ha:1"],
    env: { ROLE: "learner", SELF: "b" },
  });
  expect(resolveLaunchCommand(definition, { ...node, isRestart: true }).args).toEqual(args);
  expect(readFileSync(join(dataDir, "kv.conf"), "utf8")).toBe("--peer ha:11 --peer hb:12");
});

test.each([
  ['"../../documents": { image: redis }', '"../../documents"'],
  ['"..": { image: redis, scale: 2 }', '"..-1"'],
  ['n1: { image: redis, hostname: "a\\nb" }', '"a\\nb"'],
  ["n1: { image: redis, container_name: a/b }", '"a/b"'],
])("the service %s is refused for its name", (service, name) => {
  const { problems } = plan(
    { compose: "c.yaml" },
    {},
    createFolder({ "c.yaml": `services: { ${service} }` }),
  );
  expect(problems).toEqual([expect.stringContaining(`: ${name} (`)]);
  expect(problems[0]!.replace(name, "<name>")).toMatchInlineSnapshot(
    `"c.yaml: invalid name of a service or host: <name> (expected up to 63 letters, digits and . - _ that begin with a letter or digit, and not "clients")"`,
  );
});

test.each([
  ["ports: [99999]", "nodes.n1.port"],
  ['environment: { A: "a\\0b" }', "without a null byte"],
  ["deploy: { replicas: 1000000000 }", "services.n1.deploy.replicas"],
])("a service with %s is refused", (keys, problem) => {
  const cwd = createFolder({ "c.yaml": `services: { n1: { image: redis, ${keys} } }` });
  expect(plan({ compose: "c.yaml" }, {}, cwd).problems.join()).toContain(problem);
});

test("the path of a volume stays inside of its container", () => {
  const container = { image: "redis", volumes: { "/../../documents": null } };
  expect(plan({ nodes: { n1: { container } } })).toHaveProperty(
    "definition.nodes.n1.container.volumes",
    {
      "/documents": null,
    },
  );
});
