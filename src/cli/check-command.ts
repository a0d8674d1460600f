/** `kvtest check FILE|RUN`: runs the checkers on a recorded history. Changes no file. */

import { setFlagsFromString } from "node:v8";
import { Command } from "commander";
import { CHECK_NAMES } from "../../checker/judge.js";
import { MODEL_NAMES } from "../../checker/model/models.js";
import { requireNoInput } from "../core/inputs.js";
import { inputInWords } from "../result/check/check-input.js";
import { type CheckFlags, MAP_OPTION, TIME_UNIT_OPTION } from "../result/check/check-options.js";
import { type CheckedPath, checkPath } from "../result/check/check-path.js";
import { CHECK_SETTINGS, CHECKABLE_NAMES } from "../result/check/check-subject.js";
import { addFindings } from "../result/diagnosis/diagnosis-text.js";
import { scoreVerdict } from "../result/diagnosis/scorecard.js";
import type { Diagnosis } from "../result/diagnosis/violations.js";
import { describeFailure, exitCodeOf, warn } from "./exit.js";
import { filterHelp } from "./given-options.js";
import { formatSummary } from "./result-text.js";
import { showStatus } from "./status.js";
import { readTerminalStyle } from "./verdict-text.js";

const MORE_OPTIONS = "More options:";

const EXAMPLES = `
Examples:
  kvtest check runs/latest
  kvtest check history.jsonl --expect causal --html report.html
  kvtest check store/latest
  kvtest check history.edn.gz --workload list-append --json

kvtest reads JSON and Jepsen's files, also with gzip or zstd. Anything else
needs --map. One event or one whole operation per line:
  {"process":0,"type":"invoke","f":"write","key":"x","value":3}
  {"client":0,"op":"write","key":"x","value":3,"start":10,"end":25}

More options: add --all to --help`;

const NAMES_HELP = `
Workloads: ${CHECKABLE_NAMES.join(", ")}
Models: ${MODEL_NAMES.join(", ")}
Checks for --expect: ${CHECK_NAMES.join(", ")}`;

export function checkCommand(): Command {
  const command = new Command("check")
    .argument("<path>", "run directory, history or folder of Jepsen; - for standard input")
    .option(
      "--expect <what>",
      "such as causal, snapshot-isolation or fresh,converges (default: linearizable, or as in the run)",
    )
    .option(
      "--workload <name>",
      "what the history contains, such as list-append (default: detected)",
    )
    .option(
      "--model <name|file>",
      "what the operations mean: queue, lock, ./model.ts (default: detected)",
    )
    .option(
      "--initial <value>",
      'initial value of registers: a value, a JSON file by key, or "observed"',
    )
    .option(...MAP_OPTION)
    .option("--verbose", "print every check, also those that do not decide the verdict")
    .option("--json", "print the verdict as JSON")
    .option("--html <file>", "also write the report as a page")
    .optionsGroup(MORE_OPTIONS)
    .option(...TIME_UNIT_OPTION)
    .option("--steps-max <steps>", "maximum steps of the check; then the verdict is unknown")
    .option(
      "--allow-untested",
      "accept histories without successful operations or effective faults",
    )
    .option("--availability <share>", "required share of successful operations: total, or 0 to 1")
    .option(
      "--set <name=value>",
      `as in kvtest run: ${Object.keys(CHECK_SETTINGS).join(", ")}`,
      (text: string, before?: readonly string[]) => [...(before ?? []), ...text.split(",")],
    )
    .optionsGroup("");
  return filterHelp(
    command,
    ({ helpGroupHeading }) => helpGroupHeading !== MORE_OPTIONS || command.args.includes("--all"),
  )
    .addHelpText("after", () => (command.args.includes("--all") ? NAMES_HELP : EXAMPLES))
    .action(check);
}

async function check(path: string, flags: CheckFlags): Promise<void> {
  // V8 would let the heap grow to four times its live data. Here it may double, because a long
  // history is checked key by key, and what one key leaves behind is soon garbage.
  setFlagsFromString("--heap-growing-percent=100");
  const checked = await checkPath(path, flags, warn);
  requireNoInput(flags.html);
  const { input, config } = checked;
  const { verdict, ...diagnosis } = await explain(path, checked);

  if (flags.json === true) {
    const scorecard = scoreVerdict(verdict);
    const violations = diagnosis.violations.map(({ violation }) => violation);
    const json = { ...verdict, scorecard, violations, table: diagnosis.table, input };
    process.stdout.write(`${JSON.stringify(json)}\n`);
  } else {
    const style = readTerminalStyle();
    const summary = formatSummary({ verdict, config, ...diagnosis }, style, flags.verbose);
    process.stdout.write(`${summary}\n\n${inputInWords(input)}\n`);
  }

  process.exitCode = exitCodeOf(verdict.status);
  if (flags.html !== undefined) await writePage(flags.html, path, checked);
}

/**
 * Writes the report. If that fails after a violation was found, the error is only printed, so that
 * the exit code still reports the violation.
 */
async function writePage(file: string, path: string, result: CheckedPath): Promise<void> {
  showStatus(`writing ${file}`);
  const { writeReport } = await import("../library/write-report.js");
  try {
    await writeReport(file, path, result);
  } catch (error) {
    if (result.verdict.status !== "invalid") throw error;
    process.stderr.write(`kvtest: ${describeFailure(error).text}\n`);
  }
}

/**
 * Finds the violations and the table of trials. The modules of the diagnosis are loaded on demand,
 * because loading them takes longer than checking most histories.
 */
async function explain(
  path: string,
  checked: CheckedPath,
): Promise<Diagnosis & Pick<CheckedPath, "verdict">> {
  const { config, history, verdict } = checked;
  if (verdict.status !== "invalid" && history.run === undefined) {
    return { verdict, violations: [], table: null };
  }

  const [{ readMessages }, { diagnose }] = await Promise.all([
    import("../result/directory/run-directory.js"),
    import("../result/diagnosis/violations.js"),
  ]);
  const diagnosis = diagnose({ ...checked, messages: config === null ? [] : readMessages(path) });
  return { ...diagnosis, verdict: addFindings(verdict, diagnosis.violations) };
}
