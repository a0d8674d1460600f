/** Chooses how the report reads the messages of a run. */

import type { RunConfig } from "../../core/test-spec.js";
import { MAELSTROM_MESSAGES } from "./maelstrom-messages.js";
import { type MessageFormat, STORE_MESSAGES } from "./messages.js";

export const chooseMessageFormat = (config: Pick<RunConfig, "database"> | null): MessageFormat =>
  config?.database.messages === "maelstrom" ? MAELSTROM_MESSAGES : STORE_MESSAGES;
