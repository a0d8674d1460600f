/**
 * All scenarios of `kvtest demo`. Their commands are shell commands, so that readers can repeat
 * them.
 */

import {
  CONFLICT,
  HINTED_HANDOFF,
  PARTITION,
  READ_REPAIR,
  SPLIT_BRAIN,
} from "./fault-scenarios.js";
import type { Scenario } from "./scenario.js";
import { BASIC_QUORUM, CONCURRENT, EVENTUAL, STRONG } from "./write-scenarios.js";

export const SCENARIOS: readonly Scenario[] = [
  STRONG,
  EVENTUAL,
  CONCURRENT,
  BASIC_QUORUM,
  CONFLICT,
  PARTITION,
  READ_REPAIR,
  HINTED_HANDOFF,
  SPLIT_BRAIN,
];
