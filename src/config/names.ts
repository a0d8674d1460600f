/** The names that a test may use, as types, so that a misspelt one does not compile. */

import type { DrawnKind } from "../../nemesis/schedule/draw-faults.js";
import type { Inputs, Options } from "../core/option.js";
import type { workloads } from "../core/workload/presets.js";
import type { KnownDatabases } from "../store/database/known/catalogue.js";
import type { MaelstromWorkloadName } from "../store/maelstrom/workloads.js";
import type { ReferenceSettings } from "../store/reference/settings.js";
import type { FaultSettings } from "./faults.js";

type Kebab<Name> = Name extends `${infer First}${infer Rest}`
  ? `${First extends Lowercase<First> ? First : `-${Lowercase<First>}`}${Kebab<Rest>}`
  : "";

/** A workload of kvtest, or one of Maelstrom for nodes that were written for it. */
export type WorkloadName = Kebab<keyof typeof workloads> | MaelstromWorkloadName;

/**
 * A database that kvtest knows, a program that was written for Maelstrom, or a file with a
 * definition or a test.
 */
export type DatabaseName =
  | "reference"
  | keyof KnownDatabases
  | `maelstrom:${string}`
  | `${string}.${"yaml" | "yml" | "ts" | "mts" | "js" | "mjs"}`;

/** A literal must be a `DatabaseName`. A path that a program computes is validated when it runs. */
export type CheckedName<Name> = string extends Name
  ? Name
  : Name extends DatabaseName
    ? Name
    : DatabaseName;

/** Any text but the name of a fault, which is an easy mistake. The compiler then shows this advice. */
export type CheckedSchedule<Text> = Text extends DrawnKind | `${DrawnKind},${string}` | "all"
  ? "kinds of faults go into nemesis"
  : Text;

/** Each field of each of these objects, in camel case and in kebab case, with its value. */
type Entries<Values, Prefix extends string = ""> = Values extends unknown
  ? {
      [Name in keyof Values & string]: [`${Prefix}${Name | Kebab<Name>}`, Values[Name]];
    }[keyof Values & string]
  : never;

type EntriesOf<Preset, Prefix extends string = ""> = Preset extends {
  readonly options: infer Shape extends Options;
}
  ? Entries<Inputs<Shape>, Prefix>
  : never;

type SharedEntries =
  | EntriesOf<(typeof workloads)[keyof typeof workloads], "workload.">
  | {
      [Kind in keyof FaultSettings]: Entries<Inputs<FaultSettings[Kind]>, `${Kind}.`>;
    }[keyof FaultSettings];

type FromEntries<All extends [string, unknown]> = { readonly [One in All as One[0]]?: One[1] };

type EntriesByDatabase = { reference: Entries<ReferenceSettings> } & {
  [Name in keyof KnownDatabases]: EntriesOf<KnownDatabases[Name]>;
};

/**
 * What `set` takes for a database. The compiler knows the settings of kvtest's own databases. Those
 * of a definition are validated when the test begins.
 */
export type SettingsOf<Name> = [Name] extends [keyof EntriesByDatabase]
  ? FromEntries<SharedEntries | EntriesByDatabase[Name]>
  : FromEntries<SharedEntries> & { readonly [name: string]: unknown };
