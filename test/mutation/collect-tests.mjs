/**
 * Takes the place of vitest for `runner.mjs`: the same assertions, but tests are only collected.
 */

import { setTimeout } from "node:timers/promises";

// The bundler would replace a literal name by this file.
export const { chai, expect, vi } = await import(import.meta.resolve("vitest"));

export const tests = [];

const hooks = [];
export const beforeAll = (hook) => void hooks.push(hook);

/** Calls `load` and the hooks that it declares, and marks its tests as those of the file. */
export async function collect(file, load) {
  const first = tests.length;
  await load();
  for (const hook of hooks.splice(0)) await hook();
  for (const one of tests.slice(first)) one.file = file;
}

/**
 * Only vitest can read its snapshots. Here a snapshot is the value that the assertion got first,
 * which is from the code without a mutant. The values outlast a new load of this module.
 */
const snapshots = (globalThis.snapshotsOfMutation ??= new Map());
let running = { id: "", snapshotCount: 0 };

function compareWithFirst(value) {
  const key = `${running.id} ${running.snapshotCount++}`;
  if (!snapshots.has(key)) snapshots.set(key, value);
  expect(JSON.stringify(value)).toBe(JSON.stringify(snapshots.get(key)));
}

function catchMessage(action) {
  try {
    action();
    return null;
  } catch (error) {
    return error.message;
  }
}

for (const name of ["toMatchSnapshot", "toMatchInlineSnapshot"]) {
  chai.Assertion.addMethod(name, function () {
    compareWithFirst(chai.util.flag(this, "object"));
  });
}
chai.Assertion.addMethod("toThrowErrorMatchingInlineSnapshot", function () {
  compareWithFirst(catchMessage(chai.util.flag(this, "object")));
});

/** Vitest's own `expect.poll` works only inside of its tests. Stryker ends a wait that is in vain. */
expect.poll = (read) => ({
  async toBe(expected) {
    while (!Object.is(await read(), expected)) await setTimeout(10);
  },
});

export function test(name, body) {
  const id = String(tests.length);
  tests.push({
    id,
    name,
    body() {
      running = { id, snapshotCount: 0 };
      return body();
    },
  });
}

test.each = (rows) => (name, body) => {
  for (const row of rows.map((one) => [one].flat())) {
    test(name.replace("%s", row[0]), () => body(...row));
  }
};

test.runIf = (condition) => (condition ? test : () => undefined);

export const describe = (_name, body) => body();
