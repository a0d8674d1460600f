/** Draws small Compose projects: overrides, `extends`, `env_file`, `.env` and variables. */

import { between, type Draw, oneOf } from "../support/drawn.js";

/** The text of each file, by its path. */
export type Project = { readonly [path: string]: string };

const NAMES = ["A", "B", "C", "D"];

const WITH_VARIABLES = [
  "$A",
  "${B}",
  "x${C}y",
  "${A:-1}",
  "${B-2}",
  "${UNSET:-${C:-3}}",
  "${D:+set}",
  "${D+set}",
  "$$A",
  '${UNSET:-{"w":2}}',
  "${OF_SHELL}",
  "${COMPOSE_PROJECT_NAME}",
];

/** What may follow the sign in a file of variables. */
const ENV_VALUES = [
  ...WITH_VARIABLES,
  "",
  "3",
  "a#b",
  "a # comment",
  "two words ",
  "'${A} \\n' # comment",
  "'it\\'s'",
  '"${A} \\$B \\n\\q"',
  '"{\\"w\\":2}"',
  '"two\nlines"',
  "a=b",
  "5$",
];

/** Values without quotes, which YAML reads by their types. */
const TYPED =
  "True false yes 1.0 1.50 010 089 0x1F 1e3 1_000 1000000.0 0.00001 -7 1.2.3 2027-01-05 2027-01-05T10:00:00.50Z 1:30 null".split(
    " ",
  );

const COMMANDS = [
  "serve --w $A",
  'serve "a b" \'c \\n\' d\\ e "f\\"g"',
  'sh -c "a && b"',
  "serve --port 1 > log",
  "serve 2>&1",
  ["serve", "${B:-x}"],
  [],
  null,
];

export function drawProject(draw: Draw): Project {
  const pick = <const Item>(...items: readonly Item[]): Item => oneOf(draw, items);
  const some = <Item>(items: readonly Item[]): Item[] => items.filter(() => draw() < 0.4);
  const json = (value: unknown): string => JSON.stringify(value);

  const drawEnvFile = (...more: readonly string[]): string => {
    const lines = some([...NAMES, ...NAMES]).flatMap((name) => [
      ...some([pick("", "   ", "# W=1", "  # indented")]),
      draw() < 0.1
        ? name
        : `${pick("", "", "export ", "  ")}${name}${pick("=", "=", " = ", ": ")}${pick(...ENV_VALUES)}`,
    ]);
    const end = pick("\n", "\r\n");
    return pick("", "\uFEFF") + [...lines, ...more].map((line) => line + end).join("");
  };

  const drawVariables = (mayReset: boolean): string => {
    const names = some(NAMES);
    if (draw() < 0.4) {
      return json(names.map((name) => pick(name, `${name}=${pick("1.0", ...WITH_VARIABLES)}`)));
    }
    const drawValue = (): string =>
      pick(
        json(pick(...WITH_VARIABLES)),
        pick(...TYPED),
        mayReset ? pick("!reset null", "!override 1.0") : "x",
      );
    return `{ ${names.map((name) => `${name}: ${drawValue()}`).join(", ")} }`;
  };

  const drawKeys = (isUpper: boolean): readonly string[] => {
    const values = {
      environment: drawVariables(isUpper),
      env_file: pick(
        "one.env",
        "[two.env, one.env]",
        "[{ path: raw.env, format: raw }]",
        "[{ path: none.env, required: false }, two.env]",
      ),
      build: pick(
        ".",
        "./app",
        "{ context: app, target: last }",
        `{ dockerfile: Other, args: ${drawVariables(false)} }`,
      ),
      command: json(pick(...COMMANDS)),
      entrypoint: json(pick(...COMMANDS)),
      depends_on: pick("[db]", "{ db: { condition: service_healthy } }"),
      links: pick("[db]", '["db:primary"]'),
      ports: json(
        some(["80", "8001:81", "127.0.0.1:8002:82", "53:53/udp", "8000-9000:83", { target: 84 }]),
      ),
      volumes: json(
        some([
          pick("./a:/a", "../b:/a:ro"),
          "named:/b",
          pick<unknown>("/c", { type: "bind", source: "d", target: "/c" }),
        ]),
      ),
      networks: pick("[front]", "{ front: { aliases: [first] } }", "{ back: null }"),
      hostname: json(`host${between(draw, 1, 3)}`),
      healthcheck: pick("{ test: [CMD, one] }", "{ test: [CMD, two], disable: True }"),
      profiles: pick("[debug]", "[other]"),
    };
    return some(Object.entries(values)).map(([key, value]) => {
      const tagged =
        isUpper && !value.includes("!")
          ? pick(value, value, value, `!override ${value}`, "!reset null")
          : value;
      return `${key}: ${tagged}`;
    });
  };
  const service = (name: string, keys: readonly string[]): string =>
    `  ${name}:\n${keys.map((key) => `    ${key}\n`).join("")}`;

  const main = pick("compose.yaml", "compose.yml", "docker-compose.yml");
  const base = pick("a", "{ file: base/common.yaml, service: upper }");
  const listed = draw() < 0.2 ? [`COMPOSE_FILE=${main}:base/extra.yaml`] : [];
  const envFiles = ["one.env", "two.env", "raw.env"].flatMap((name) => [name, `base/${name}`]);
  const drawOverride = (): string =>
    `services:\n${["a", "b"].map((name) => service(name, ["image: new", ...drawKeys(true)])).join("")}`;
  return {
    ...Object.fromEntries(
      envFiles.map((path) => [
        path,
        path.endsWith("raw.env") ? `# comment\nA="$B" # ${path}\n\nOF_SHELL\n` : drawEnvFile(),
      ]),
    ),
    ".env": drawEnvFile(
      ...listed,
      ...some(["COMPOSE_PROFILES=debug", "COMPOSE_PROJECT_NAME=named"]),
    ),
    [main]: [
      pick("", "name: My-Store\n"),
      "volumes: { named: null }\nnetworks: { front: null, back: null }\nservices:\n",
      service("db", ["image: db"]),
      service("a", ["image: a", ...drawKeys(false)]),
      service("b", [`extends: ${base}`, ...drawKeys(true)]),
    ].join(""),
    "docker-compose.yaml": "services: { unread: { image: unread } }",
    "base/common.yaml": [
      "services:\n",
      service("lower", ["image: lower", ...drawKeys(false)]),
      service("upper", ["extends: lower", ...drawKeys(true)]),
    ].join(""),
    "base/extra.yaml": drawOverride(),
    ...Object.fromEntries(
      some(["compose.override.yml", "compose.override.yaml", "docker-compose.override.yml"]).map(
        (name) => [name, drawOverride()],
      ),
    ),
  };
}
