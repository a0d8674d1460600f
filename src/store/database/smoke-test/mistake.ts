/** A mistake in a definition, and the error that reports it. */

import { stringify } from "yaml";
import type { Json } from "../../../../checker/base/json.js";
import { UsageError } from "../../../core/usage-error.js";
import type { DefinitionSource } from "../configure.js";

/** What is wrong with a definition. */
export interface Mistake {
  /** The path to the field that is wrong, such as ["http", "read", "value"]. */
  readonly field: readonly string[];
  readonly problem: string;
  /** Requests and replies, or the output of a node. */
  readonly evidence?: readonly string[];
  /** The value of the field that fits the replies, if it is known. "" means to remove the field. */
  readonly correction?: Json;
  readonly advice?: string;
  /** A possible cause outside of the definition, such as a full disk or a file boundary. */
  readonly hint?: string | null;
  /** Set if the problem is that reads miss an acknowledged write: the node of one, and for how long they were tried. */
  readonly missed?: { readonly node: string; readonly waitedMs: number };
}

export const formatSetting = (value: Json): string =>
  stringify(value, { collectionStyle: "flow", lineWidth: 0 }).trim();

/** Shows the user a mistake with its evidence and its fixes. `locate` finds the line of a field. */
export class DefinitionError extends UsageError {
  constructor(name: string, mistake: Mistake, locate?: DefinitionSource["locate"]) {
    const { field, problem, evidence = [], correction, advice, hint } = mistake;
    const value = correction === undefined ? "" : formatSetting(correction);
    const change = correction === "" ? `remove ${field.at(-1)}` : `use ${field.at(-1)}: ${value}`;
    const fixes = [correction === undefined ? hint : change, advice].filter(Boolean);
    super(`the definition of ${name} does not fit the store, so nothing was tested:`, [
      [locate?.(field), field.join("."), problem].filter(Boolean).join(": "),
      ...evidence.map((line) => `  ${line}`),
      ...fixes.map((fix, i) => `${i === 0 ? "to fix it" : "or"}: ${fix}`),
    ]);
    this.observation = [`in its smoke test, ${problem}`, ...evidence].join("\n  ");
  }
}
