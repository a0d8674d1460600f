/**
 * Combines the outcomes of all runs into a matrix of promises and violations, as data and as a
 * Markdown table. Pure.
 */

import { formatArguments } from "../../../../../src/config/axes.js";
import {
  MATRIX_FAULTS,
  type MatrixFault,
  type MatrixProperty,
  type MatrixRowSpec,
  PROPERTIES,
  PROPERTY_LABELS,
} from "../../../../../src/store/reference/modes/promises.js";
import type { MatrixOutcome } from "./outcome.js";
import { isPromised, MATRIX_ROWS, toFields } from "./rows.js";

interface MatrixCell {
  readonly fault: MatrixFault;
  readonly promised: boolean;
  /** Runs with a valid or invalid finding, without inconclusive ones. */
  readonly judged: number;
  readonly violated: number;
  readonly unknown: number;
  readonly inconclusive: number;
  /** The first violation. `dir`: the run's folder; null if it was simulated. */
  readonly first: {
    readonly because: string;
    readonly seed: number;
    readonly dir: string | null;
  } | null;
}

interface MatrixRow {
  readonly name: string;
  readonly flags: MatrixRowSpec["settings"];
  readonly load?: { readonly [flag: string]: string };
  readonly cells: { readonly [property in MatrixProperty]: readonly MatrixCell[] };
}

export interface Matrix {
  readonly format: 1;
  readonly seeds: number;
  /** Whether the clusters were simulated. */
  readonly simulated: boolean;
  readonly rows: readonly MatrixRow[];
  /** Violated promises. */
  readonly broken: readonly string[];
  /** Properties that were never violated under the faults for which they are not promised. */
  readonly neverViolated: readonly string[];
  /** Number of runs without an outcome. */
  readonly missing: number;
}

export interface RowUnderFault {
  readonly row: MatrixRowSpec;
  readonly fault: MatrixFault;
}

export interface MatrixOptions {
  /** Number of runs per configuration and fault. */
  readonly seeds: number;
  /** Default: 1. */
  readonly firstSeed?: number;
  readonly simulated?: boolean;
}

/**
 * `settings`: row and fault of each setting in the plan; null: a row that this version does not
 * have.
 */
export function buildMatrix(
  settings: readonly (RowUnderFault | null)[],
  outcomes: readonly MatrixOutcome[],
  { seeds, firstSeed = 1, simulated = false }: MatrixOptions,
): Matrix {
  const known = settings.filter((setting) => setting !== null);
  const included = new Set(known.map(({ row }) => row));
  // In the order of `MATRIX_ROWS`, whenever they were added.
  const inOrder = [...included].toSorted((a, b) => MATRIX_ROWS.indexOf(a) - MATRIX_ROWS.indexOf(b));
  const rows = inOrder.map((row): MatrixRow => {
    const cellsOf = (property: MatrixProperty): readonly MatrixCell[] =>
      MATRIX_FAULTS.map((fault) => {
        const setting = settings.findIndex((at) => at?.row === row && at.fault === fault);
        const of = outcomes.filter((outcome) => outcome.setting === setting);
        return buildCell(
          { fault, promised: isPromised(row, property, fault) },
          property,
          of,
          firstSeed,
        );
      });
    const cells = Object.fromEntries(PROPERTIES.map((property) => [property, cellsOf(property)]));
    // Complete, because it has an entry for every element of `PROPERTIES`.
    const complete = cells as MatrixRow["cells"];
    return {
      name: row.name,
      flags: row.settings,
      ...(row.load === undefined ? {} : { load: row.load }),
      cells: complete,
    };
  });
  return {
    format: 1,
    seeds,
    simulated,
    rows,
    broken: rows.flatMap(violatedPromises),
    neverViolated: rows.flatMap(neverViolatedProperties),
    missing:
      known.length * seeds -
      outcomes.filter(({ setting }) => (settings[setting] ?? null) !== null).length,
  };
}

function buildCell(
  of: Pick<MatrixCell, "fault" | "promised">,
  property: MatrixProperty,
  outcomes: readonly MatrixOutcome[],
  firstSeed: number,
): MatrixCell {
  const violating = outcomes.filter(({ findings }) => findings[property].status === "invalid");
  const others = outcomes.filter(({ findings }) => findings[property].status !== "invalid");
  const inconclusive = others.filter((outcome) => outcome.inconclusive).length;
  const unknown = others.filter(
    (outcome) => !outcome.inconclusive && outcome.findings[property].status === "unknown",
  ).length;
  const [first] = violating;
  return {
    ...of,
    judged: outcomes.length - inconclusive - unknown,
    violated: violating.length,
    unknown,
    inconclusive,
    first:
      first === undefined
        ? null
        : {
            because: first.findings[property].because,
            seed: firstSeed + first.repeat,
            dir: first.dir,
          },
  };
}

function violatedPromises({ name, cells }: MatrixRow): readonly string[] {
  return PROPERTIES.flatMap((property) =>
    cells[property]
      .filter((cell) => cell.promised && cell.violated > 0)
      .map(({ fault, violated, first }) => {
        const where = first === null ? "" : ` (${first.dir ?? `seed ${first.seed}`})`;
        return `${name}: ${PROPERTY_LABELS[property]}, ${faultLabel(fault)}, in ${violated}: ${first?.because ?? ""}${where}`;
      }),
  );
}

function neverViolatedProperties({ name, cells }: MatrixRow): readonly string[] {
  return PROPERTIES.flatMap((property) => {
    const unpromised = cells[property].filter((cell) => !cell.promised && cell.judged > 0);
    return unpromised.length > 0 && unpromised.every(({ violated }) => violated === 0)
      ? [
          `${name}: ${PROPERTY_LABELS[property]} (${unpromised.map(({ fault }) => faultLabel(fault)).join(", ")})`,
        ]
      : [];
  });
}

const faultLabel = (fault: MatrixFault): string => (fault === "none" ? "no fault" : fault);

/** The matrix as a Markdown table with notes. */
export function formatMatrixMarkdown({
  rows,
  seeds,
  simulated,
  broken,
  neverViolated,
  missing,
}: Matrix): string {
  const withOwnLoad = rows.flatMap(({ name, load }) =>
    load === undefined ? [] : [`${name}: ${formatFlags(load)}`],
  );
  const head = ["setting", ...PROPERTIES.map((property) => PROPERTY_LABELS[property])];
  const body = rows.map(({ name, cells }) => [
    name,
    ...PROPERTIES.map((property) => cells[property].map(formatCell).join(" ")),
  ]);
  const widths = head.map((_, i) =>
    Math.max(3, ...[head, ...body].map((row) => row[i]?.length ?? 0)),
  );
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell, i) => cell.padEnd(widths[i] ?? 0)).join(" | ")} |`;
  return [
    line(head),
    `| ${widths.map((width) => "-".repeat(width)).join(" | ")} |`,
    ...body.map(line),
    "",
    `Each cell has one result per fault: ${MATRIX_FAULTS.map(faultLabel).join(", ")}; ${seeds} ${simulated ? "simulated " : ""}run${seeds === 1 ? "" : "s"} each. ✓: promised and never violated. Number: not promised, violated in this number of runs. **✗**: promised and violated. ?: unknown.`,
    ...paragraph(
      "Rows with a different load, under which violations of unpromised properties are more likely:",
      withOwnLoad,
    ),
    ...paragraph("Violated promises:", broken),
    ...paragraph("Not promised and never violated:", neverViolated),
    ...(missing === 0 ? [] : ["", `Incomplete: ${missing} runs are missing.`]),
  ].join("\n");
}

/** Flags as typed on the command line. A flag with an empty value takes none. */
const formatFlags = (flags: { readonly [flag: string]: string }): string =>
  formatArguments(toFields(flags));

const paragraph = (title: string, items: readonly string[]): readonly string[] =>
  items.length === 0 ? [] : ["", title, "", ...items.map((item) => `- ${item}`)];

function formatCell({ promised: isPromised, judged, violated }: MatrixCell): string {
  if (judged === 0) return "?";
  if (!isPromised) return String(violated);
  return violated === 0 ? "✓" : `**✗${violated}**`;
}
