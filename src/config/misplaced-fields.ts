/** Finds the fields of a suite that exist, but under another parent. Pure. */

import * as z from "zod";
import { launchTemplate } from "../cluster/launch.js";
import { findOption } from "../core/option.js";
import { databaseDefinition } from "../store/database/definition-schema.js";
import { DATABASES } from "../store/database/known/catalogue.js";
import { TEST_OPTIONS } from "./options.js";
import { isTest } from "./test.js";

export interface Misplaced {
  /** The field and its parents, as they were written. */
  readonly path: readonly (string | number)[];
  readonly problem: string;
}

/** The schema of a suite needs the loader, which needs this file. A test holds both lists against it. */
export const SUITE_FIELDS = [
  "database",
  "unknown",
  "retries",
  "run",
  "expect",
  "known",
  "container",
  "tests",
];
export const TEST_FIELDS = [
  "name",
  "database",
  "unknown",
  "retries",
  "run",
  "expect",
  "known",
  "expected",
  "runs",
];

interface Parent {
  /** Such as "under database.start". */
  readonly name: string;
  readonly has: (field: string) => boolean;
}

const listing = (name: string, fields: readonly string[]): Parent => ({
  name,
  has: (field) => fields.includes(field),
});

const TOP = listing("at the top of the file", SUITE_FIELDS);
const TEST = listing("in an entry of tests", TEST_FIELDS);
const RUN: Parent = {
  name: "under run",
  has: (field) => findOption(TEST_OPTIONS, field) !== undefined,
};
const DATABASE = listing("under database", [...Object.keys(databaseDefinition.shape), "extends"]);

/** The fields of a definition that have a fixed set of fields themselves, by their names. */
const PARTS: ReadonlyMap<string, Parent> = new Map(
  Object.entries({ ...databaseDefinition.shape, start: launchTemplate }).flatMap(
    ([field, schema]) => {
      const inner: unknown = schema instanceof z.ZodExactOptional ? schema.unwrap() : schema;
      if (!(inner instanceof z.ZodObject)) return [];
      return [[field, listing(`under database.${field}`, Object.keys(inner.shape))] as const];
    },
  ),
);

const isMap = (value: unknown): value is { readonly [field: string]: unknown } =>
  typeof value === "object" && value !== null && !Array.isArray(value);

/** `data` is what a YAML file holds. A file that is only a definition has a name, and nothing is found in it. */
export function findMisplaced(data: unknown): readonly Misplaced[] {
  if (!isMap(data)) return [];
  const isSuite = "database" in data || "tests" in data || ("run" in data && !("name" in data));
  if (!isSuite) return [];

  // A file with a single test has its options beside its database.
  const own = isTest(data) ? [TOP, RUN] : [TOP];
  const tests = Array.isArray(data["tests"]) ? data["tests"] : [];
  return [
    ...findInTest(data, [], own),
    ...tests.flatMap((test: unknown, i) => findInTest(test, ["tests", i], [TEST])),
  ];
}

function findInTest(
  test: unknown,
  path: Misplaced["path"],
  own: readonly Parent[],
): readonly Misplaced[] {
  if (!isMap(test)) return [];

  const { database, run } = test;
  // `database` may also be a whole test.
  const definition = isMap(database) && !("database" in database) ? database : {};
  const isKnown = typeof database === "string" && DATABASES.has(database);
  const longForm = isKnown ? `, as in database: { extends: ${database}, ... }` : "";
  return [
    ...findAmong(test, path, own, longForm),
    ...findAmong(run, [...path, "run"], [RUN], longForm),
    ...findAmong(definition, [...path, "database"], [DATABASE]),
    ...[...PARTS].flatMap(([field, part]) =>
      findAmong(definition[field], [...path, "database", field], [part]),
    ),
  ];
}

/** @param longForm says how to give fields to a database that is only named */
function findAmong(
  map: unknown,
  path: Misplaced["path"],
  own: readonly Parent[],
  longForm = "",
): readonly Misplaced[] {
  const foreign = Object.keys(isMap(map) ? map : {}).filter(
    (field) => !own.some(({ has }) => has(field)),
  );
  return foreign.flatMap((field) => {
    // What the top of the file has, a test may have too. A part of a definition is only the last resort.
    const [parents = []] = [[TOP, RUN, DATABASE], [TEST], [...PARTS.values()]]
      .map((group) => group.filter(({ has }) => has(field)))
      .filter(({ length }) => length > 0);
    if (parents.length === 0) return [];

    const places = parents.map(({ name }) => name).join(", or ");
    const example = parents.at(-1) === DATABASE ? longForm : "";
    const problem = `misplaced field: it belongs ${places}${example}`;
    return { path: [...path, field], problem };
  });
}
