/** Secrets stay out of the files that a user commits or uploads. */

import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { hideSecretsInLogs, markLogs, RAW_LOGS_MARK } from "../../../src/cluster/log-secrets.js";
import { hideSecrets } from "../../../src/core/secrets.js";
import { referToSecrets } from "../../../src/setup/init/variables.js";
import type { DatabaseDefinition } from "../../../src/store/database/definition.js";
import { fillVariables, listNamedSecrets } from "../../../src/store/database/definition-secrets.js";
import { freshDir } from "../../cli/kvtest.js";

const SECRET = "s3cr3t-Zq81xK";
const define = (fields: object): DatabaseDefinition => ({
  name: "store",
  start: { command: "store" },
  ...fields,
});
const read = (more: object) => ({
  http: { read: { path: "/{key}", ...more }, write: { path: "/{key}" } },
});

test.each<object>([
  read({ headers: { Authorization: `Bearer ${SECRET}` } }),
  read({ path: `/{key}?api_key=${SECRET}&r=2` }),
  read({ body: `{"password": "${SECRET}"}` }),
  { start: { command: "store", args: ["--admin-token", SECRET] } },
  { start: { command: "store", env: { STORE_PASSWORD: SECRET } } },
  { afterStart: `curl -u admin:${SECRET} {host}:{port}/init` },
  { afterStart: `redis-cli -p {port} -a ${SECRET} ping` },
  { afterStart: `psql postgres://admin:${SECRET}@{host}/store` },
  { actions: { compact: `curl -H 'X-Auth-Token: ${SECRET}' {host}:{port}/compact` } },
  { actions: { compact: { path: "/compact", headers: { "X-Api-Key": SECRET } } } },
])("the secret in %j is found, and init writes a variable that gives it back", (fields) => {
  const given = define(fields);
  const { definition, variables } = referToSecrets(given, {});

  expect(listNamedSecrets(given).map(({ value }) => value)).toContain(SECRET);
  expect(JSON.stringify(definition)).not.toContain(SECRET);
  expect(variables).toHaveLength(1);
  expect(fillVariables(definition, { [variables[0]!.name]: SECRET })).toEqual({
    ok: true,
    value: given,
  });
});

test.each<object>([
  read({ path: "/kv?key={key}&r=2" }),
  { start: { command: "store", args: ["--auth", "off", "--port", "{port}"] } },
  { afterStart: "store-cli --password $STORE_PASSWORD init" },
])("%j has no secret", (fields) => {
  expect(referToSecrets(define(fields), {})).toEqual({ definition: define(fields), variables: [] });
});

test("a secret that the environment has keeps that name", () => {
  const given = define(read({ path: `/${SECRET}/{key}` }));

  expect(referToSecrets(given, { STORE_TOKEN: SECRET }).definition.http!.read.path).toBe(
    "/{env.STORE_TOKEN}/{key}",
  );
});

test.each([undefined, ""])("a variable with the value %j is an error that names it", (value) => {
  expect(fillVariables(define({ afterStart: "init {env.TOKEN}" }), { TOKEN: value })).toEqual({
    ok: false,
    problems: [expect.stringContaining("the variable TOKEN is not set")],
  });
});

test("the logs of nodes have their mark until the secrets in them are hidden", () => {
  const dir = freshDir();
  const log = join(dir, "logs/n1.log");
  fillVariables(define({ afterStart: "init {env.ANY_NAME}" }), { ANY_NAME: SECRET });
  mkdirSync(join(dir, "logs"));
  writeFileSync(log, `login with ${SECRET}\n`);
  markLogs(dir);
  hideSecretsInLogs(dir);

  expect(hideSecrets(SECRET)).not.toContain(SECRET);
  expect(readFileSync(log, "utf8")).toBe(`login with ${hideSecrets(SECRET)}\n`);
  expect(existsSync(join(dir, RAW_LOGS_MARK))).toBe(false);
});
