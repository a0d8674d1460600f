/**
 * ABD mode (after Attiya, Bar-Noy and Dolev): an atomic register over majorities, without a leader.
 */

import { guaranteeAll } from "../../../core/guarantees.js";
import type { AbdConfig } from "../server/protocol/wire.js";
import type { Mode } from "./mode.js";
import { EVERYTHING } from "./promises.js";

export const ABD_MODE: Mode<AbdConfig> = {
  shared: [],
  settings: {},
  configure: ({ shared }) => ({ mode: "abd", ...shared }),
  describe: (_, nodes) => [`abd: an atomic register over majorities of ${nodes}`],
  promises: [{ name: "abd", promises: EVERYTHING }],
  listWeakSettings: () => [],
  guarantees: (_, nodes) => (nodes < 2 ? {} : guaranteeAll("any two majorities share a node")),
  campaign: [{}],
  leadership: () => "none",
  cas: "none",
};
