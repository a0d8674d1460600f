/**
 * Run directories can be shared: they hold no passwords, and those of strangers disclose no files.
 */

import { expect, test } from "vitest";
import { repeatCommand } from "../../../src/cli/run-command.js";
import {
  addSecrets,
  hideInCommand,
  hideInOptions,
  hideSecrets,
} from "../../../src/core/secrets.js";
import { hideInEvent } from "../../../src/result/directory/hide-in-event.js";

test.each([
  [
    "connect postgres://ann:s3/cr:et@db:5432/x failed",
    "connect postgres://ann:***@db:5432/x failed",
  ],
  ["redis://:s3cret@db", "redis://:***@db"],
  ["--endpoints ann:s3cret@db:1,bob:other@db:2", "--endpoints ann:***@db:1,bob:***@db:2"],
  [
    "--via 'env MYSQL_PWD=s3cret sshpass -p s3cret ssh {}'",
    "--via 'env MYSQL_PWD=*** sshpass -p *** ssh {}'",
  ],
  ["GET /k?api_key=s3cret&x=1", "GET /k?api_key=***&x=1"],
  ["server --requirepass s3cret --port 1", "server --requirepass *** --port 1"],
  ["--db-image postgres:17@sha256:ab --via 'ssh ann@{}' http://db:80/a", null],
])("passwords are hidden, and nothing else: %s", (text, hidden) => {
  expect(hideSecrets(text)).toBe(hidden ?? text);
});

test("the command that repeats a run leaves out the commands for nodes", () => {
  expect(
    repeatCommand(
      ["--node-command", "kill=redis-cli -a s3cret shutdown", "--node-command=start=up s3cret"],
      1,
    ),
  ).toBe(
    "npx --no-install kvtest run --node-command 'kill=***' '--node-command=start=***' --seed 1",
  );
});

test.each([
  ["run --set API_TOKEN=x,W=2 --seed 1", "run --set 'API_TOKEN=***,W=2' --seed 1"],
  [String.raw`run --set 'PASSWORD=it'\''s mine'`, "run --set 'PASSWORD=***'"],
  [
    "run --endpoints ann:pw@db:1 --faults 'at 1s kill n1'",
    "run --endpoints 'ann:***@db:1' --faults 'at 1s kill n1'",
  ],
])("a command stays a command without its secrets: %s", (command, hidden) => {
  expect(hideInCommand(command)).toBe(hidden);
});

test("a variable is hidden in every form, unless it is a path, an address or an ordinary word", () => {
  const ordinary = {
    A: "/opt/kv:/usr/bin",
    B: "n1=192.0.2.1:80,http://n2:80",
    C: "production",
    D: "60000",
  };
  addSecrets({ ...ordinary, E: 'a "b"/c+d' });
  const texts = ['a "b"/c+d', String.raw`a \"b\"/c+d`, "a%20%22b%22%2Fc%2Bd"];
  expect(texts.map(hideSecrets)).toEqual(["***", "***", "***"]);
  expect(Object.values(ordinary).map(hideSecrets)).toEqual(Object.values(ordinary));
});

test("a secret is hidden in the foreign parts of events and options, and not in the names of kvtest", () => {
  const word = "own-or-foreign";
  addSecrets({ TOKEN: word });
  const event = { index: 0, time: 0, type: "info", f: "txn" } as const;
  const op = (text: string) => ({
    ...event,
    process: 0,
    key: null,
    value: [[word, 1, text]],
    error: `${word}: ${text}`,
    siblings: [text],
  });
  const fact = (text: string) =>
    ({
      ...event,
      process: "nemesis",
      phase: "run",
      value: { state: word, log: [text], evidence: `${word} failed: ${text}` },
    }) as const;
  const options = (text: string) => ({ expect: word, "set LEVEL": text, via: `ssh ${text}` });

  expect(hideInEvent(op(word))).toEqual(op("***"));
  expect(hideInEvent(fact(word))).toEqual(fact("***"));
  expect(hideInOptions(options(word))).toEqual(options("***"));
});

test('the password "kvtest" is hidden in a command, but not as the name of the program', async () => {
  // The query gives a copy of the module, so that other tests do not get this password.
  const copy = "../../../src/core/secrets.ts?copy";
  const secrets = (await import(copy)) as typeof import("../../../src/core/secrets.js");
  secrets.addSecrets({ PASSWORD: "kvtest" });
  expect(secrets.hideInCommand("npx kvtest run --via kvtest")).toBe("npx kvtest run --via '***'");
  expect(secrets.hideInCommand("kvtest ci")).toBe("kvtest ci");
});
