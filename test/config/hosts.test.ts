/** How the commands learn of remote hosts, and what nodes lack there. No host is contacted. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { assert, expect, test } from "vitest";
import { loadDatabase } from "../../src/config/load.js";
import { requireResolved } from "../../src/config/resolve-test.js";
import { selectSuite } from "../../src/search/gate/select-tests.js";
import { describeLacking } from "../../src/store/database/host-program.js";
import { freshDir } from "../cli/kvtest.js";

function writeSuite(run: string): string {
  const file = join(freshDir(), "kvtest.config.yaml");
  writeFileSync(file, `run: ${run}\n`);
  return file;
}

test("the hosts of a suite are those of a single run too", async () => {
  const loaded = await loadDatabase(writeSuite("{ hosts: [a, b] }"), ".");
  assert(loaded.ok);

  expect(requireResolved(loaded.value, 1).test).toMatchObject({
    network: "hosts",
    nodes: ["n1", "n2"],
  });
});

test("a suite takes its hosts from the flags, and repeats them in its commands", async () => {
  const flags = { hosts: "a,b", via: "ssh {} sudo -n" };
  const { suite, overrides } = await selectSuite(writeSuite("{ nodes: 5 }"), flags);

  expect(suite.tests[0]!.resolved.test).toMatchObject({ network: "hosts", nodes: ["n1", "n2"] });
  expect(overrides).toEqual(["--hosts a,b", "--via 'ssh {} sudo -n'"]);
});

test("a suite takes the time of a recovery from its flag, which its messages name", async () => {
  const { suite, overrides } = await selectSuite(writeSuite("{}"), { recoveryTimeout: "2m" });

  expect(suite.tests[0]!.resolved.test.recoveryTimeoutMs).toBe(120_000);
  expect(overrides).toEqual(["--recovery-timeout 2m"]);
});

test("kvtest names the variables that only local nodes get, apart from those of a session", () => {
  expect(describeLacking(["PATH", "QUIRK", "TERM", "npm_command", "BUG"], ["PATH"])).toContain(
    ": BUG, QUIRK (",
  );
  expect(describeLacking(["PATH", "TERM"], ["PATH"])).toBeNull();
});
