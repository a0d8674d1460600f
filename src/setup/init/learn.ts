/**
 * Completes a definition from the replies of its running store. The smoke test tries the definition
 * with a few requests, and proposes a correction for each mistake that it finds.
 */

import { omit, pick } from "es-toolkit";
import { isObject, type Json, sameJson } from "../../../checker/base/json.js";
import { UsageError } from "../../core/usage-error.js";
import type { DatabaseDefinition } from "../../store/database/definition.js";
import { findEndpoint } from "../../store/database/reachable-cluster.js";
import { hasSucceeded } from "../../store/database/smoke-test/attempt.js";
import { describeRedirect, describeSuccess } from "../../store/database/smoke-test/corrections.js";
import { listWarnings } from "../../store/database/smoke-test/diagnose.js";
import {
  DefinitionError,
  formatSetting,
  type Mistake,
} from "../../store/database/smoke-test/mistake.js";
import type { Survey } from "../../store/database/smoke-test/survey.js";
import type { TemplateFields } from "../../store/database/templates/protocols.js";
import type { TriedCluster } from "../doctor/try-database.js";
import { describeOpen } from "./files.js";
import { learnSiblings } from "./learn-siblings.js";
import {
  chooseNodes,
  describeAnswers,
  findOpenRole,
  listAnswers,
  type ServingNodes,
} from "./node-roles.js";

/** The fields of a definition that depend on replies. */
type Learned = ServingNodes & TemplateFields & Pick<DatabaseDefinition, "copies">;

interface Lesson {
  readonly learned: Learned;
  /** The results of the last smoke test. */
  readonly survey: Survey;
  /** What each node answered, and what follows from that. */
  readonly facts: readonly string[];
  /** What only the user can decide, or null if the definition is complete. */
  readonly open: Mistake | null;
}

/** No write has succeeded, although the smoke test has found no mistake in the requests. */
export class UnacknowledgedWrites extends UsageError {}

/** No definition needs more corrections than this. More would mean that they undo each other. */
const CORRECTIONS_MAX = 16;

/** The fields that say which nodes get requests. */
const ROLES = ["clientNodes", "writeNodes"] as const;

/**
 * Applies the corrections of the smoke test until it passes. The nodes that `first` names are the
 * user's choice.
 * @throws DefinitionError for a mistake without a correction, unless a value was written and read;
 * UnacknowledgedWrites if no write succeeds
 */
export async function learnReplies(
  smokeTest: TriedCluster["smokeTest"],
  definition: DatabaseDefinition,
  first: Learned,
): Promise<Lesson> {
  let learned = first;
  const reasons: string[] = [];

  const set = (field: readonly string[], value: Json): void => {
    // The casts are safe, because each value has the type of its field.
    learned = setField(learned as unknown as Json, field, value) as unknown as Learned;
  };

  const correct = (mistake: Mistake, count: number): void => {
    const { field, problem, correction, evidence = [], advice } = mistake;
    const role = ROLES.find((candidate) => candidate === field[0]);
    const isUsersChoice = role !== undefined && first[role] !== undefined;
    if (correction === undefined || count >= CORRECTIONS_MAX || isUsersChoice) {
      throw new DefinitionError(definition.name, mistake);
    }

    if (role !== undefined) {
      reasons.push(`${problem}, so the definition has the field ${role}`);
    } else if (advice !== undefined) {
      // The user may know better, and must see what the correction rests on.
      const details = [...evidence, advice].map((line) => `  ${line}`);
      reasons.push(`${field.join(".")} was added: ${problem}`, ...details);
    }
    set(field, correction);
  };

  let hasRedirect = false;
  let isSecondLook = false;
  for (let count = 0; ; count++) {
    const current = { ...definition, ...learned };
    const { survey, mistake: reported } = await smokeTest(current);
    const redirect = hasRedirect ? null : findRedirect(survey);
    if (redirect !== null) {
      // Which nodes serve may change with it, so that is learnt anew.
      learned = { ...omit(learned, ROLES), ...pick(first, ROLES) };
      for (const field of redirect.fields) set(field, redirect.value);
      reasons.push(...redirect.reasons);
      hasRedirect = true;
      continue;
    }

    const warnings = listWarnings(survey);
    const [improvement] = warnings.flatMap((warning) => warning.improvement ?? []);
    const mistake = (count < CORRECTIONS_MAX ? improvement : null) ?? reported;
    if (mistake !== null && mistake.correction === undefined && survey.hasWorked) {
      return { learned, survey, facts: reasons, open: mistake };
    }
    if (mistake !== null) {
      correct(mistake, count);
      continue;
    }

    const lines = warnings.map(({ warning }) => warning);
    if (survey.writers.length === 0) {
      throw new UnacknowledgedWrites(`${definition.name} acknowledges no write:`, lines);
    }

    // The smoke test passes. A node that fails or lags may only have been joining the others.
    const answers = listAnswers(survey);
    const kinds = answers.flatMap(({ write, read }) => [write.kind, read.kind]);
    if (!isSecondLook && (kinds.includes("failed") || kinds.includes("no value"))) {
      isSecondLook = true;
      continue;
    }

    // If the answers of the nodes change `clientNodes`, the smoke test must pass again.
    const nodes = chooseNodes(answers, current);
    learned = { ...learned, ...nodes };
    if (!sameJson(nodes.clientNodes ?? null, current.clientNodes ?? null)) continue;

    // A cut may cost the cluster its leader, so no smoke test follows it.
    learned = await addAcknowledgement(learned, survey, smokeTest);
    const ofSiblings = await learnSiblings(survey);
    for (const lesson of ofSiblings) {
      if (lesson.correction === undefined) reasons.push(describeOpen(lesson).join("\n  "));
      else correct(lesson, 0);
    }

    const facts = [...describeAnswers(answers, { ...definition, ...nodes }), ...reasons];
    const role = findOpenRole(answers, nodes, first);
    const open = role && { ...role, hint: survey.cluster.explainFiles?.(lines.join("\n")) };
    return { learned, survey, facts, open };
  }
}

interface Redirect {
  readonly value: string;
  /** Its place in each request that a leader may have to serve. */
  readonly fields: readonly (readonly string[])[];
  readonly reasons: readonly string[];
}

/** Finds a `redirect` if a node has refused a write, and named one that accepted its own. */
function findRedirect(survey: Survey): Redirect | null {
  const { cluster, definition, templates, writers, results } = survey;
  const isWriter = (url: URL): boolean =>
    writers.some((node) => node === findEndpoint(cluster, definition, url)?.name);

  for (const write of results.firstWrites?.writes ?? []) {
    const { node, reply, of, lines } = write;
    if (templates === null || reply === null || hasSucceeded(write)) continue;
    const value = describeRedirect({ reply, key: of.key }, isWriter);
    if (value === null) continue;

    // A dump is about the node that is asked.
    const requests = Object.keys(templates.requests).filter((f) => f !== "dump");
    const reasons = [
      `redirect: ${formatSetting(value)} was added: ${node} answered a write with a node that accepts writes`,
      ...lines.map((line) => `  ${line}`),
      "  clients repeat such a request there. If it may take effect all the same, remove redirect from each request",
    ];
    return { value, fields: requests.map((f) => [templates.name, f, "redirect"]), reasons };
  }
  return null;
}

/**
 * Adds `ok` to the write of an HTTP store, if the smoke test still passes with it. The smoke test
 * has asked for `ok` in other protocols, and where it has seen a refusal. Other stores may refuse
 * with the status of a success only under faults.
 */
async function addAcknowledgement(
  learned: Learned,
  before: Survey,
  smokeTest: TriedCluster["smokeTest"],
): Promise<Learned> {
  const { http } = learned;
  const { reply } = before.kept[0]!;
  const ok = reply && describeSuccess(reply);
  if (http === undefined || http.write.ok !== undefined || ok === null) return learned;

  // Other nodes may acknowledge with other words.
  const stricter = { ...learned, http: { ...http, write: { ...http.write, ok: [ok] } } };
  const { survey, mistake } = await smokeTest({ ...before.definition, ...stricter });
  const fits =
    mistake === null &&
    sameJson(survey.writers, before.writers) &&
    listWarnings(survey).length <= listWarnings(before).length;
  return fits ? stricter : learned;
}

/** Sets the field at a path. The value "" removes the field. */
export function setField(
  json: Json | undefined,
  [name, ...rest]: readonly string[],
  value: Json,
): Json {
  if (name === undefined) return value;
  const members = isObject(json) ? json : {};
  const entries = Object.entries({ ...members, [name]: setField(members[name], rest, value) });
  return Object.fromEntries(entries.filter(([member, held]) => member !== name || held !== ""));
}
