/** Run directories can be shared: they hold no passwords, and those of strangers disclose no files. */

import { expect, test } from "vitest";
import { repeatCommand } from "../../src/cli/run-command.js";
import { hideSecrets } from "../../src/core/secrets.js";

test.each([
  ["connect postgres://ann:s3/cr:et@db:5432/x failed", "connect postgres://ann:***@db:5432/x failed"],
  ["redis://:s3cret@db", "redis://:***@db"],
  ["--endpoints ann:s3cret@db:1,bob:other@db:2", "--endpoints ann:***@db:1,bob:***@db:2"],
  ["--via 'env MYSQL_PWD=s3cret sshpass -p s3cret ssh {}'", "--via 'env MYSQL_PWD=*** sshpass -p *** ssh {}'"],
  ["GET /k?api_key=s3cret&x=1", "GET /k?api_key=***&x=1"],
  ["server --requirepass s3cret --port 1", "server --requirepass *** --port 1"],
  ["--db-image postgres:17@sha256:ab --via 'ssh ann@{}' http://db:80/a", null],
])("passwords are hidden, and nothing else: %s", (text, hidden) => {
  expect(hideSecrets(text)).toBe(hidden ?? text);
});

test("the command that repeats a run leaves out the commands for nodes", () => {
  expect(
    repeatCommand(["--node-command", "kill=redis-cli -a s3cret shutdown", "--node-command=start=up s3cret"], 1),
  ).toBe("npx kvtest run --node-command 'kill=***' '--node-command=start=***' --seed 1");
});
