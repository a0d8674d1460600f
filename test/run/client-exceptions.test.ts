/** What becomes of the exceptions that the client of a user throws. The store runs in virtual time. */

import { expect, test } from "vitest";
import type { Json } from "../../checker/base/json.js";
import { formatSummary } from "../../src/cli/result-text.js";
import { CALM } from "./ailing-store.js";
import { runService } from "./virtual-service.js";

/** Tests a correct store, whose client calls `fail` in every third read after the first ones. */
async function summarize(fail: () => unknown): Promise<string> {
  const values = new Map<string, Json>();
  let reads = 0;
  const run = await runService(
    ({ call }) => ({
      async read(key) {
        if (!key.includes("probe") && ++reads > 10 && reads % 3 === 0) fail();
        return call(() => values.get(key) ?? null);
      },
      write: async (key, value) => call(() => void values.set(key, value)),
    }),
    { nodes: "1", rate: "100", concurrency: "3", expect: "linearizable" },
    { trials: [CALM], fields: { edgeCases: [], scans: false } },
  );
  return formatSummary(run, { columns: 100, colour: false });
}

const throwing = (error: Error) => (): never => {
  throw error;
};

test.each([
  [throwing(new ReferenceError("replay is not defined")), "ReferenceError: replay is not defined"],
  [
    () => (JSON.parse("{}") as { json: () => void }).json(),
    "TypeError: JSON.parse(...).json is not",
  ],
])("a slip in the client prevents a verdict, and is quoted with its line", async (fail, text) => {
  const error = await summarize(fail).catch((thrown: unknown) => thrown);

  expect(String(error)).toContain("the client has a mistake");
  expect(String(error)).toContain(`read threw "${text}`);
  expect(String(error)).toMatch(/client-exceptions\.test\.ts:\d+/);
});

test.each([
  new Error("HTTP 503"),
  new TypeError("fetch failed", { cause: new Error("other side closed") }),
  new SyntaxError("Unexpected token"),
])("a pass quotes the exception $message", async (error) => {
  const summary = await summarize(throwing(error));

  expect(summary).toMatch(/^VALID/);
  expect(summary).toContain(`the client threw "${error.message}" without any fault`);
});

test("a rare exception is quoted beside a frequent one, and each form only once", async () => {
  let count = 0;
  const summary = await summarize(() => {
    throw new Error(++count === 3 ? "unexpected reply" : `HTTP 503 for request ${count}`);
  });
  expect(summary.match(/the client threw "[^"]*"/g)).toEqual([
    'the client threw "HTTP 503 for request 1"',
    'the client threw "unexpected reply"',
  ]);
});

test("a client that throws nothing gets no note", async () => {
  expect(await summarize(() => null)).not.toContain("the client threw");
});
