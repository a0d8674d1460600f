import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { linesWith } from "../support/wording.js";
import { freshDir, kvtest, kvtestHere } from "./kvtest.js";

const dir = freshDir();
const here = (line: string) => kvtestHere(line.split(" "), dir);
const readLatest = (file: string): string => readFileSync(join(dir, "runs/latest", file), "utf8");
const SHORT = "--simulate --nodes 3 --time-limit 1 --rate 50 --quiet";

const STORE = `
  const values = new Map();
  require("node:http").createServer(async (request, response) => {
    let body = "";
    for await (const chunk of request) body += chunk;
    if (request.method === "PUT") values.set(request.url, body);
    response.end(values.get(request.url) ?? "null");
  }).listen(process.argv[2], "127.0.0.1");`;
const DATABASE = `{ name: notes, start: { command: node, args: [store.cjs, "{port}"] }, http: { read: { path: "/{key}" }, write: { path: "/{key}" } } }`;

test("beside a suite, run and sweep test its database and say so", async () => {
  writeFileSync(join(dir, "store.cjs"), STORE);
  writeFileSync(
    join(dir, "kvtest.config.yaml"),
    `database: ${DATABASE}\nrun: { nodes: 1, nemesis: kill }\ntests: [{ name: a }]`,
  );
  const { stderr, stdout } = await kvtest(
    "run --time-limit 1 --rate 50 --seed 1 --quiet --verbose".split(" "),
    dir,
  );
  expect(linesWith(stderr, "kvtest.config.yaml")).toMatchInlineSnapshot(`
    "testing the database of kvtest.config.yaml (--db reference selects the reference store)
    kvtest: this command ignores run.nemesis and tests in kvtest.config.yaml (kvtest ci does not)"
  `);
  expect(stdout).toMatch(/reproduce .* --db kvtest.config.yaml/);
  expect(JSON.parse(readLatest("config.json"))).toMatchObject({
    database: { name: "notes" },
    nodes: ["n1"],
    nemesis: { faults: [] },
  });
  for (const command of ["run", "sweep", "campaign"]) {
    expect((await here(`${command} --mode raft`)).stderr).toContain(
      "not to notes (--db reference selects it)",
    );
  }

  const reference = await here(`run --db reference --mode raft ${SHORT}`);
  expect(reference.stderr).toBe("");
  expect(JSON.parse(readLatest("config.json"))).toMatchObject({
    database: { settings: { mode: "raft" } },
  });
  const swept = await here(
    "sweep --db reference --mode leader --nodes 1 --nemesis none --time-limit 1 --rate 50 --for 0 --runs 1 --json",
  );
  expect(JSON.parse(swept.stdout)).toMatchObject({ settings: [{ status: "valid" }] });
});
