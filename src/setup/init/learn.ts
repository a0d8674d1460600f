/** Completes a definition from the replies of its running store. */

import { isObject, type Json, sameJson } from "../../../checker/base/json.js";
import { describeSuccess, type Mistake } from "../../database/preflight/corrections.js";
import { DefinitionError, type PreflightResult } from "../../database/preflight/preflight.js";
import type { DatabaseDefinition } from "../../database/definition.js";
import type { TemplateFields } from "../../database/templates/protocols.js";
import { UsageError } from "../../core/usage-error.js";
import type { TriedCluster } from "../doctor/try-database.js";
import { askNodes, chooseNodes, describeAnswers, findOpenRole } from "./ask-nodes.js";

/** The fields of a definition that depend on replies. */
export type Learned = Pick<DatabaseDefinition, "clientNodes" | "writeNodes"> & TemplateFields;

export interface Lesson {
  readonly learned: Learned;
  /** The result of the last preflight. */
  readonly result: PreflightResult;
  /** What each node answered, and what follows from that. */
  readonly facts: readonly string[];
  /** What only the user can decide, or null if the definition is complete. */
  readonly open: Mistake | null;
}

const CORRECTIONS_MAX = 16;

/**
 * Applies the corrections of the preflight until it passes. The nodes that `first` names are the
 * user's choice.
 * @throws DefinitionError for a mistake without a correction, unless a value was written and read;
 * UsageError if no write succeeds
 */
export async function learnReplies(
  { cluster, preflight }: TriedCluster,
  definition: DatabaseDefinition,
  first: Learned,
  cwd: string,
): Promise<Lesson> {
  let learned = first;
  const reasons: string[] = [];
  const current = (): DatabaseDefinition => ({ ...definition, ...learned });
  const ask = () => askNodes(cluster, current(), cwd);

  const correct = async (mistake: Mistake, count: number): Promise<void> => {
    const field = (["clientNodes", "writeNodes"] as const).find((one) => one === mistake.field[0]);
    const isUsersChoice = field !== undefined && first[field] !== undefined;
    if (mistake.correction === undefined || count >= CORRECTIONS_MAX || isUsersChoice) {
      throw new DefinitionError(definition.name, mistake);
    }

    // For a list of nodes, the preflight's correction would also leave out the nodes that fail, and
    // take an elected leader for a fixed one. So the nodes are asked.
    const isOpen = field !== undefined && current()[field] === undefined;
    const chosen = isOpen ? chooseNodes(await ask(), current())[field] : undefined;
    const correction = chosen ?? mistake.correction;

    if (field !== undefined) {
      reasons.push(`${mistake.problem}, so the definition has ${field}`);
    } else if (mistake.advice !== undefined) {
      // The user may know better, and must see what the correction rests on.
      const details = [...(mistake.evidence ?? []), mistake.advice].map((line) => `  ${line}`);
      reasons.push(`${mistake.field.join(".")} was added: ${mistake.problem}`, ...details);
    }
    // The casts are safe, because a correction has the type of its field.
    learned = setField(learned as unknown as Json, mistake.field, correction) as unknown as Learned;
  };

  for (let count = 0; ; count++) {
    const result = await preflight(current());
    const mistake = (count < CORRECTIONS_MAX ? result.improvement : null) ?? result.mistake;
    if (mistake !== null && mistake.correction === undefined && result.hasWorked) {
      return { learned, result, facts: reasons, open: mistake };
    }
    if (mistake !== null) {
      await correct(mistake, count);
      continue;
    }
    if (result.writers.length === 0) {
      throw new UsageError(`${definition.name} acknowledges no write:`, result.warnings);
    }

    // The preflight passes. If the answers of the nodes change `clientNodes`, it must pass again.
    const answers = await ask();
    const nodes = chooseNodes(answers, current());
    if (!sameJson(nodes.clientNodes ?? null, current().clientNodes ?? null)) {
      learned = { ...learned, ...nodes };
      continue;
    }

    const facts = [...describeAnswers(answers, { ...definition, ...nodes }), ...reasons];
    const role = findOpenRole(answers, nodes, first);
    const hint = role && cluster.explainFiles?.(result.warnings.join("\n"));
    const open = role && { ...role, ...(hint && { hint }) };
    const complete = await addAcknowledgement({ ...learned, ...nodes }, result, (stricter) =>
      preflight({ ...definition, ...stricter }),
    );
    return { learned: complete, result, facts, open };
  }
}

/**
 * Adds `ok` to the write of an HTTP store, if the preflight still passes with it. The preflight has
 * asked for `ok` in other protocols, and where it has seen a refusal. Other stores may refuse with
 * the status of a success only under faults.
 */
async function addAcknowledgement(
  learned: Learned,
  result: PreflightResult,
  preflight: (stricter: Learned) => Promise<PreflightResult>,
): Promise<Learned> {
  const { http } = learned;
  if (http === undefined || http.write.ok !== undefined) return learned;
  const ok = result.acknowledgement && describeSuccess(result.acknowledgement);
  if (ok === null) return learned;

  // Other nodes may acknowledge with other words.
  const stricter = { ...learned, http: { ...http, write: { ...http.write, ok: [ok] } } };
  const strict = await preflight(stricter);
  const fits =
    strict.mistake === null &&
    sameJson(strict.writers, result.writers) &&
    strict.warnings.length <= result.warnings.length;
  return fits ? stricter : learned;
}

/** Sets the field at a path. The value "" removes the field. */
function setField(json: Json | undefined, [name, ...rest]: readonly string[], value: Json): Json {
  if (name === undefined) return value;
  const members = isObject(json) ? json : {};
  const all = Object.entries({ ...members, [name]: setField(members[name], rest, value) });
  return Object.fromEntries(all.filter(([one, held]) => one !== name || held !== ""));
}
