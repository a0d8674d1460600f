/**
 * Takes the place of vitest for `runner.mjs`: the same assertions, but tests are only collected.
 */

// The bundler would replace a literal name by this file.
export const { expect } = await import(import.meta.resolve("vitest"));

export const tests = [];

export const test = (name, body) => tests.push({ id: String(tests.length), name, body });

test.each = (rows) => (name, body) => {
  for (const row of rows.map((one) => [one].flat())) {
    test(name.replace("%s", row[0]), () => body(...row));
  }
};

export const describe = (_name, body) => body();
