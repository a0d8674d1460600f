/**
 * What a command has found: about a run, a history, a test of a suite, a sweep, or the reruns of a defect.
 * `sections.ts` says what is shown of it. Pure.
 */

import type { Validity } from "../../../checker/verdict.js";
import { chooseCommand } from "../../core/test-spec.js";
import type { NextStep } from "./advice.js";
import { type Defect, listDefects } from "./defects.js";
import { type Diagnosed, describeLogged, type Outline, outlineVerdict } from "./outline.js";
import type { Violation } from "./violations.js";

export interface Result {
  /** How it has ended for the user. A suite may expect a violation, or accept an unknown verdict. */
  readonly status: Validity;
  /** The word for that, such as `INVALID` or `pass`. Empty if the title says it. */
  readonly mark: string;
  /** What was tested. Null if kvtest has not recorded that. */
  readonly subject: string | null;
  /** What held, what was violated, or that neither is known. */
  readonly title: string;
  /** What the histories prove. */
  readonly verdict: Validity;
  /** Why it has not passed, if its defects do not say that. Otherwise empty. */
  readonly reason: string;
  /** The most harmful comes first. */
  readonly defects: readonly Defect[];
  /** The first violation of each defect. */
  readonly violations: readonly Violation[];
  /** What its clusters have shown together. It is empty if none has run. */
  readonly outline: Partial<Outline>;
  /** The failures that nodes have logged. */
  readonly logged: readonly string[];
  /** What the user can do next: about an unknown verdict, or in a sentence. */
  readonly advice: { readonly step: NextStep } | { readonly text: string } | null;
  /** The run directory whose report says more, or null. */
  readonly dir: string | null;
  /** The command that repeats it, or null if there is no need to. */
  readonly command: string | null;
  /** Present if it rests on one history, of which it then has everything. */
  readonly run?: Diagnosed;
  /** Present if it is a test of a suite. */
  readonly test?: TestFacts;
  /** Present if it comes from the reruns of a defect. */
  readonly reruns?: RerunFacts;
  /** Present if it is the recommendation of a sweep. `dir` then has its page, and `command` continues it. */
  readonly sweep?: SweepFacts;
}

/** The settings of a sweep, side by side. */
export interface SweepTable {
  readonly heading: string;
  /** The name of each row. */
  readonly settings: readonly string[];
  readonly columns: readonly {
    readonly title: string;
    readonly cells: readonly string[];
    /** What it says, unless the title is enough. */
    readonly legend?: string;
    /** Set if it has the answer of a check. */
    readonly isProperty?: boolean;
  }[];
  /** Explains the words of some cells, for a medium that has no room for the legends. */
  readonly briefLegends: readonly string[];
  readonly notes: readonly string[];
}

export interface SweepFacts {
  readonly table: SweepTable;
  /** Why this setting is recommended, or why none is. */
  readonly reasons: readonly string[];
  /** The run directory with the story against the setting that comes closest, or null. */
  readonly story: string | null;
}

interface TestFacts {
  /** The reason for its outcome, also if that is a pass. */
  readonly because: string;
  /** How an earlier attempt has ended, if only a later one has passed. Otherwise empty. */
  readonly flaky: string;
  /** Whether a line under `known` would let it pass. */
  readonly canAccept: boolean;
}

interface RerunFacts {
  /** What has become of the defect, and in how many reruns it has shown. Null if the title says so. */
  readonly comparison: {
    readonly state: "remains" | "gone" | "not seen";
    readonly tally: string;
  } | null;
  /** The known defects that they have shown too. */
  readonly accepted: readonly string[];
  /** Why some did not count, and what an earlier release has measured. Each may be null. */
  readonly leftOut: string | null;
  readonly earlierBaseline: string | null;
  /** The commands that rerun another failure of the defect, and that keep its walk. Each may be null. */
  readonly other: string | null;
  readonly keep: string | null;
}

export const NOT_MEASURED =
  "Before you change the store, run the line to reproduce it. That measures how often it fails. To stop at the failure and look inside, replace its `run` with `shell`.";

interface RunPlace {
  /** The directory of the run. Default: neither its files nor its command are named. */
  readonly dir?: string | null;
  /** The width of the stories. */
  readonly columns?: number;
  /** Whether it has stopped at its first violation, which only reruns can then measure. */
  readonly failFast?: boolean;
}

/** The result of a single run, or of a history from elsewhere. */
export function describeRun(
  run: Diagnosed,
  { dir = null, columns, failFast }: RunPlace = {},
): Result {
  const { verdict, violations, config } = run;
  const { status } = verdict;
  const outline = outlineVerdict(run);
  const logged = describeLogged(verdict);

  const isUnmeasured = status === "invalid" && failFast === true && config?.rerun !== undefined;
  const step = outline.nextStep && { step: outline.nextStep };
  return {
    status,
    mark: status.toUpperCase(),
    subject: outline.subject,
    title: outline.title,
    verdict: status,
    reason: outline.reason,
    defects: config === null ? [] : listDefects({ ...run, config, dir }, columns),
    violations: violations.map(({ violation }) => violation),
    outline,
    logged: logged === null ? [] : [logged],
    advice: isUnmeasured ? { text: NOT_MEASURED } : step,
    dir,
    command: dir === null || config === null ? null : chooseCommand(config, status),
    run,
  };
}
