/** Runs a test that is only to answer a question of `kvtest init`, and so leaves no files in the project. */

import { existsSync, mkdtempSync, readdirSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { KEPT_LOGS_VARIABLE } from "../../cluster/container/own-image.js";

interface Question<Answer> {
  /** The temporary folder is named after it. */
  readonly name: string;
  /** The user's interruption, after which nothing is kept. */
  readonly interrupted: AbortSignal;
  /** Runs the test with these controls. */
  readonly ask: (place: { readonly out: string; readonly id: string }) => Promise<Answer>;
  /** Whether the user will want to know why. */
  readonly hasFailed: (answer: Answer) => boolean;
  /** Gets the folder with the logs of the nodes, if the test has failed or thrown. */
  readonly onLogs: (folder: string) => void;
}

const RUN = "run";

/** @throws what `ask` throws */
export async function runAside<Answer>(question: Question<Answer>): Promise<Answer> {
  const { name, interrupted, ask, hasFailed, onLogs } = question;
  const out = mkdtempSync(join(process.env[KEPT_LOGS_VARIABLE] ?? tmpdir(), `kvtest-${name}-`));
  const remove = (path = out): void => rmSync(path, { recursive: true, force: true });
  const removeAll = (): void => remove();

  // A second signal ends the process at once.
  process.once("exit", removeAll);
  let isFailure = true;
  try {
    const answer = await ask({ out, id: RUN });
    isFailure = hasFailed(answer);
    return answer;
  } finally {
    process.off("exit", removeAll);
    const logs = join(out, RUN, "logs");
    if (isFailure && !interrupted.aborted && existsSync(logs)) {
      renameSync(logs, join(out, "logs"));
      for (const entry of readdirSync(out)) if (entry !== "logs") remove(join(out, entry));
      onLogs(join(out, "logs"));
    } else {
      removeAll();
    }
  }
}
