/**
 * The promises of the reference store, with one row per configuration. The records of the modes
 * contain the rows.
 */

import { toKebabCase } from "../../../../../checker/base/text.js";
import type { Setting } from "../../../../../src/config/axes.js";
import { TEST_OPTIONS } from "../../../../../src/config/options.js";
import { MODES } from "../../../../../src/store/reference/modes/modes.js";
import type {
  MatrixFault,
  MatrixProperty,
  MatrixRowSpec,
} from "../../../../../src/store/reference/modes/promises.js";

export const MATRIX_ROWS: readonly MatrixRowSpec[] = Object.entries(MODES).flatMap(
  ([mode, { promises }]) =>
    promises.map((row) => ({ ...row, settings: { mode, ...row.settings } })),
);

/**
 * Flags of all runs. Values are unique, so that each read identifies its write. Replication takes
 * up to 20 ms, because on one machine anomalies would otherwise last only microseconds.
 */
export const COMMON_FLAGS: { readonly [flag: string]: string } = {
  nodes: "3",
  workload: "unique-register",
  rate: "200",
  concurrency: "9",
  replicationDelay: "0..20",
};

export const isPromised = (
  { promises }: MatrixRowSpec,
  property: MatrixProperty,
  fault: MatrixFault,
): boolean => promises[property]?.includes(fault) ?? false;

/** Options and settings in camel case, as the fields of a sweep's setting. */
export const toFields = (given: { readonly [name: string]: string }): Setting =>
  Object.fromEntries(
    Object.entries(given).map(([name, value]) => [
      name in TEST_OPTIONS ? name : `set ${toKebabCase(name)}`,
      value,
    ]),
  );

/** The sweep setting of a row under a fault. */
export const toSetting = ({ settings, load }: MatrixRowSpec, fault: MatrixFault): Setting =>
  toFields({ ...settings, ...load, nemesis: fault });
