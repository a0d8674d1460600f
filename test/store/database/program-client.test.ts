import { afterEach, describe, expect, test } from "vitest";
import type { DatabaseClient } from "../../../src/store/database/definition.js";
import {
  CLIENT_OPERATIONS,
  createProgramClient,
} from "../../../src/store/database/program-client.js";

const opened: DatabaseClient[] = [];
afterEach(() => {
  for (const client of opened.splice(0)) client.close?.();
});

/**
 * Starts a program that replies to every operation `op` with the value of a JavaScript expression.
 */
async function clientOf(result: string): Promise<DatabaseClient> {
  const script = `
    require("node:readline").createInterface({ input: process.stdin }).on("line", (line) => {
      const op = JSON.parse(line);
      console.log(JSON.stringify(op.f === "connect" ? { type: "ok" } : ${result}));
    });`;
  const program = {
    command: process.execPath,
    args: ["-e", script, "{host}:{port}"],
    operations: CLIENT_OPERATIONS,
  };
  const client = createProgramClient(program, { host: "127.0.0.1", port: 7 });
  await client.connect?.();
  opened.push(client);
  return client;
}
const options = { signal: AbortSignal.timeout(120_000) };

describe("a client program", () => {
  test("receives each operation as a line of JSON, and the address of its node", async () => {
    const client = await clientOf(
      `{ type: "ok", value: op.f === "dump" ? { at: process.argv[1] } : op }`,
    );
    expect(await client.read?.("k", options)).toEqual({ f: "read", key: "k" });
    expect(await client.transact?.([["r", "k", null]], options)).toEqual({
      f: "transact",
      steps: [["r", "k", null]],
    });
    expect(await client.dump?.({ ...options, prefix: "" })).toEqual({ at: "127.0.0.1:7" });
  });

  test("gets the requests of locks and logs, and is asked for changes with its last token", async () => {
    const client = await clientOf(
      `{ type: "ok", value: op.f === "watch" ? { changes: [], token: op.after + 1 } : op }`,
    );
    const lock = { owner: "7", leaseMs: 50 };
    expect(await client.acquireLock?.("a", { ...options, ...lock })).toEqual({
      f: "acquireLock",
      name: "a",
      ...lock,
    });
    expect(await client.appendToLog?.("a", 3, options)).toEqual({
      f: "appendToLog",
      name: "a",
      message: 3,
    });
    expect(await client.readLog?.("a", 3, options)).toEqual({ f: "readLog", name: "a", from: 3 });
    const tokens: unknown[] = [];
    for await (const { token } of client.watch!("w", { ...options, after: 4 })) {
      if (tokens.push(token) === 2) break;
    }
    expect(tokens).toEqual([5, 6]);
  });

  test("decides whether a failed operation may have had an effect", async () => {
    const refused = await clientOf(`{ type: "fail", error: "mismatch" }`);
    await expect(refused.cas?.("k", 1, 2, options)).rejects.toMatchObject({
      name: "DefiniteError",
      error: "mismatch",
    });
    const other = await clientOf(`{ type: "fail", error: "deadlock found" }`);
    await expect(other.write?.("k", 1, options)).rejects.toMatchObject({
      error: "conflict",
      message: "deadlock found",
    });
    const unknown = await clientOf(`{ type: "info", error: "connection lost" }`);
    await expect(unknown.write?.("k", 1, options)).rejects.toMatchObject({
      name: "Error",
      message: "connection lost",
    });
  });

  test("leaves the outcome unknown if it exits or writes an invalid result", async () => {
    const client = await clientOf("process.exit(3)");
    await expect(client.write?.("k", 1, options)).rejects.toThrowErrorMatchingInlineSnapshot(
      `[Error: the client program ended (exit code 3)]`,
    );
    const odd = await clientOf("[1]");
    await expect(odd.write?.("k", 1, options)).rejects.toThrowErrorMatchingInlineSnapshot(
      `[Error: invalid result of the client program: [1] (expected type ok, fail or info)]`,
    );
  });

  test("leaves the outcome unknown if it is closed before it answers, or answers with another type", async () => {
    const silent = await clientOf("Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)");
    const written = silent.write?.("k", 1, options);
    silent.close?.();
    await expect(written).rejects.toMatchObject({ name: "Error" });
    const odd = await clientOf(`{ type: "error", error: "conflict" }`);
    await expect(odd.write?.("k", 1, options)).rejects.toMatchObject({ name: "Error" });
  });

  test("fails an operation if it was not started", async () => {
    const client = createProgramClient(
      { command: "no-such-client" },
      { host: "127.0.0.1", port: 7 },
    );
    await expect(client.write?.("k", 1, options)).rejects.toMatchObject({ error: "unreachable" });
  });

  test("is named in the error if it is not installed", async () => {
    const client = createProgramClient(
      { command: "no-such-client" },
      { host: "127.0.0.1", port: 7 },
    );
    await expect(client.connect?.()).rejects.toThrow("no-such-client");
  });
});
