/** What `kvtest doctor` and `kvtest init` do around a cluster that they only try out. */

import type { DatabaseDefinition } from "../definition/database.js";
import type { RunFlags } from "../config/flags.js";
import { type Trial, tryDatabase } from "../doctor/try-database.js";
import { planTest, type TestSource } from "../spec/test.js";
import { UsageError } from "./exit.js";
import { requireResources } from "./requirements.js";
import { handleShutdown } from "./signals.js";

/** The command may start again in private namespaces, so nothing should be printed before. @throws UsageError */
export async function startTrial<T>(
  source: TestSource,
  flags: RunFlags,
  work: (trial: Trial, definition: DatabaseDefinition) => Promise<T>,
): Promise<T> {
  const planned = planTest(source, flags);
  if (!planned.ok) throw new UsageError("invalid options:", planned.problems);
  const { test, code } = planned.value;
  const definition = code.database.programs?.definition;
  if (definition === undefined) throw new UsageError("invalid database:", [`${code.database.name} has no definition`]);
  await requireResources([{ ...test, database: definition }]);
  process.stderr.write(`starting ${test.nodes.join(", ")}\n`);
  const shutdown = handleShutdown(() => undefined);
  try {
    return await tryDatabase(planned.value, shutdown.signal, (trial) => {
      shutdown.onEmergency(() => trial.cluster.killNow());
      return work(trial, definition);
    });
  } finally {
    shutdown.release();
  }
}
