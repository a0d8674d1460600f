/** A workload or a model may judge a history only if it knows every kind of operation in it. */

import { formatList, formatNumber } from "./base/text.js";
import { findInitialRows } from "./history/initial.js";
import type { History } from "./history/operation.js";
import { columnsOf } from "./history/operation-columns.js";
import { suggestModel } from "./history/suggest-model.js";
import type { ModelChoice } from "./linearizability/split.js";
import { MODEL_NAMES } from "./model/models.js";
import { MODEL_OPERATIONS } from "./model/signatures.js";
import {
  type CheckableWorkload,
  checkerForWorkload,
  KNOWN_OPERATIONS,
} from "./workload/workload.js";

/** A workload or a model, with the names of the operations that it knows. */
interface Vocabulary {
  readonly kind: "workload" | "model";
  readonly name: string;
  readonly known: readonly string[];
}

const MODELS = MODEL_NAMES.map(
  (name): Vocabulary => ({ kind: "model", name, known: Object.keys(MODEL_OPERATIONS[name]) }),
);
const WORKLOADS = Object.entries(KNOWN_OPERATIONS).flatMap(([name, lists]) =>
  lists.map((known): Vocabulary => ({ kind: "workload", name, known })),
);

/**
 * Says which operations would not be checked, and what to do about it. Returns no sentence if all
 * would be. Without a workload, the model counts.
 */
export function describeUnknownOperations(
  history: History,
  workload: CheckableWorkload | null,
  model: ModelChoice["model"] = "auto",
): readonly string[] {
  const columns = columnsOf(history);
  const { names } = columns;
  const count = (name: string): number => {
    const number = names.indexOf(name);
    return columns.f.filter((f) => f === number).length;
  };
  const formatCounts = (some: readonly string[]): string =>
    some.map((name) => `${name} (${formatNumber(count(name))})`).join(", ");

  // A first `init` gives the rows that transactions on registers begin with.
  const usesInit =
    workload?.name === "rw-register" && findInitialRows(columns) !== null && count("init") === 1;
  const listUnknown = ({ known }: Vocabulary) =>
    names.filter((name) => !known.includes(name) && !(usesInit && name === "init"));

  const byFit = (a: Vocabulary, b: Vocabulary) => listUnknown(a).length - listUnknown(b).length;
  const [closest] = listChosen(history, workload, model).toSorted(byFit);
  if (closest !== undefined && listUnknown(closest).length === 0) return [];

  const nearest = MODELS.toSorted(byFit)[0]!;
  const problem =
    closest === undefined
      ? `no model was found for these operations: ${formatCounts(names)}; the nearest is ${nearest.name}, with ${formatList(nearest.known)}`
      : `the ${closest.kind} ${workload?.name ?? closest.name} does not know ${formatCounts(listUnknown(closest))} (expected ${formatList(closest.known, "or")})`;
  const fitting = [...MODELS, ...WORKLOADS]
    .filter((other) => other.name !== "isolation" && listUnknown(other).length === 0)
    .map(({ kind, name }) => `--${kind} ${name}`);
  const choices = formatList([...new Set(fitting), "--model FILE"], "or");
  return [
    problem,
    `rename operations or leave them out with --map, or choose what knows them all: ${choices}`,
  ];
}

function listChosen(
  history: History,
  workload: CheckableWorkload | null,
  model: NonNullable<ModelChoice["model"]>,
): readonly Vocabulary[] {
  if (workload !== null) {
    return WORKLOADS.filter(({ name }) => name === checkerForWorkload(workload.name));
  }
  if (typeof model === "object") {
    // A user's model that declares no operations is given all of them.
    const known =
      model.operations === null ? columnsOf(history).names : Object.keys(model.operations);
    return [{ kind: "model", name: model.name, known }];
  }

  const chosen = model === "auto" ? suggestModel(history) : model;
  return MODELS.filter(({ name }) => name === chosen);
}
