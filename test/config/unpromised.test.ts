import { expect, test } from "vitest";
import { isPromised } from "../../src/config/expected-checks.js";
import { loadDatabase } from "../../src/config/load.js";
import { withOptions } from "../../src/config/options.js";
import { resolveTest } from "../../src/config/resolve-test.js";

/** The faults after which a violation does not count, for a database with these further fields. */
async function listUnpromised(
  fields: object,
  flags: { readonly nodes: string; readonly expect?: string },
) {
  const http = { read: { path: "/{key}" }, write: { path: "/{key}" } };
  const database = { name: "store", start: { command: "store" }, http, ...fields };
  const source = await loadDatabase(database, ".");
  const resolved = source.ok
    ? resolveTest(withOptions(source.value, { nemesis: "damage,wipe", ...flags }))
    : source;
  if (!resolved.ok) throw new Error(resolved.problems.join("; "));
  return resolved.value.test.unpromised;
}

test("a database must survive damage if its definition says so and a majority is left, or if the user expects it", async () => {
  const promising = { survives: ["file-damage"] };
  expect(await listUnpromised({}, { nodes: "3" })).toEqual(["damage", "wipe"]);
  expect(await listUnpromised(promising, { nodes: "3" })).toEqual(["wipe"]);
  expect(await listUnpromised(promising, { nodes: "2" })).toEqual(["damage", "wipe"]);
  expect(await listUnpromised({}, { nodes: "1", expect: "linearizable" })).toBeUndefined();
});

/**
 * The expectations that a campaign would draw a workload with, for a database with transactions and
 * these promises.
 */
async function listExpectedChecks(workload: string, promises: object, nodes = "3") {
  const client = () => ({ transact: async () => [], dump: async () => ({}) });
  const source = await loadDatabase(
    { name: "store", start: { command: "store" }, client, promises },
    ".",
  );
  const resolved = source.ok ? resolveTest(withOptions(source.value, { workload, nodes })) : source;
  if (!resolved.ok) throw new Error(resolved.problems.join("; "));
  const { test, database } = resolved.value;
  return isPromised(resolved.value.workload, database.promises) ? test.expectedChecks : [];
}

test.each(["monotonic", "counter", "pn-counter", "set-full", "queue"])(
  "%s fails on a stale read, so it is drawn only for a database that promises fresh reads",
  async (workload) => {
    const mayBeStale = { registers: null, transactions: "serializable" };
    expect(await listExpectedChecks(workload, mayBeStale)).not.toContain(workload);

    const withFreshKeys = { ...mayBeStale, registers: "linearizable" };
    expect(await listExpectedChecks(workload, withFreshKeys)).toContain(workload);
    const inRealTime = { ...mayBeStale, transactions: "strong-snapshot-isolation" };
    expect(await listExpectedChecks(workload, inRealTime)).toContain(workload);
  },
);

test.each(["bank", "long-fork", "set"])(
  "%s is expected also where reads may be stale",
  async (workload) => {
    const promises = { registers: null, transactions: "snapshot-isolation" };
    expect(await listExpectedChecks(workload, promises)).toContain(workload);
  },
);

test.each(["registers", "transactions"])("a misspelt promise for %s is refused", async (field) => {
  const promises = { [field]: "linearisable" };
  const client = () => ({});
  const loaded = await loadDatabase(
    { name: "store", start: { command: "store" }, client, promises },
    ".",
  );
  expect(loaded).toMatchObject({ problems: [expect.stringContaining(`promises.${field}: `)] });
});
