import { expect, test } from "vitest";
import { hideSecrets } from "../../../src/core/secrets.js";
import { createExternalProgram } from "../../../src/store/database/definition-program.js";

test("passwords that a function gives to a node are hidden wherever the node prints them", () => {
  const start = () => ({
    command: "db",
    args: ["--password", "tr0ub4dor"],
    env: { DB_PASSWORD: "correct-horse" },
  });
  const database = {
    name: "db",
    start,
    http: { read: { path: "/{key}" }, write: { path: "/{key}" } },
  };
  const program = createExternalProgram({
    database,
    nodes: ["n1"],
    cwd: ".",
    dir: ".",
    seed: 1,
    warn: (text) => expect.fail(text),
    faultKinds: new Set(),
    addresses: () => [],
  });
  program.launch(
    { name: "n1", index: 0, host: "127.0.0.1", port: 1, dataDir: ".", peers: [] },
    null,
  );
  expect(hideSecrets("using correct-horse and tr0ub4dor")).toBe("using *** and ***");
});
