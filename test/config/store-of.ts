import type { TestSpec } from "../../src/core/test-spec.js";
import { configureStore } from "../../src/store/reference/settings.js";
import { planReference } from "./plan-test.js";

/** The protocol and the disks of the reference store under these options of a test. */
export const planStore = (options: object) => {
  const { test } = planReference(options);
  return configureStore(test.database.settings, test, []);
};

/** As a run writes it to config.json. */
export const addHeader = (test: TestSpec) =>
  ({ format: 3, id: "x", version: "0", startedAt: "now", command: "kvtest run", ...test }) as const;
