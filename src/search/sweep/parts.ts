/**
 * What a sweep appends to its file of results, and how the files of its parts are merged.
 *
 * Every part measures and searches all settings, with a seed of its own. If the parts divided the
 * settings instead, the table would compare the speeds of their machines. A merge reads only plain
 * data, so it loads no definition and runs nothing that a folder names.
 */

import { isDeepStrictEqual } from "node:util";
import { omit, pick, uniq } from "es-toolkit";
import { KVTEST } from "../../core/own-command.js";
import { quoteArgument } from "../../core/quote-argument.js";
import { describeLeftOut, findParts, listGaps } from "../record/choose-parts.js";
import {
  joinSearches,
  keepSettled,
  listClusterRecords,
  type SearchRecord,
} from "../record/records.js";
import { findDifference, type ResultsFile } from "../record/results-file.js";
import { SWEEP_RESULTS } from "./files.js";
import type { PlannedSweep, SettingScope, SweepScope } from "./plan.js";
import { reportSweep, type SweepReport } from "./report.js";
import { isMeasuring, type SweepRecord } from "./review.js";

/** Each process that begins or continues a sweep writes its scope, and then its records. */
export type SweepLine =
  | { readonly kind: "scope"; readonly scope: SweepScope }
  /** A sweep without a scope could not be divided into parts, and has its finished table instead. */
  | { readonly kind: "report"; readonly report: SweepReport }
  | SearchRecord;

type SweepFile = ResultsFile<SweepLine>;

export const listRecords = (lines: readonly SweepLine[]): SearchRecord[] =>
  lines.filter((line) => line.kind === "trial" || line.kind === "cluster");

const findScope = ({ lines }: SweepFile): SweepScope | undefined =>
  lines.findLast((line) => line.kind === "scope")?.scope;

/** Leaves out the tests and the definitions of a plan, which have code and secrets. */
export const describeScope = (plan: PlannedSweep): SweepScope => ({
  ...pick(plan, ["fixed", "database", "isSimulated", "isClosedLoop", "command"]),
  settings: plan.settings.map((setting) => ({
    ...omit(setting, ["resolved"]),
    shares: setting.shares.map((share) =>
      pick(share, ["name", "title", "subject", "group", "share", "effects", "count"]),
    ),
  })),
});

/**
 * Judges the parts of the latest sweep below these paths together. Unless each is there, finished
 * and intact, the report has the table so far and no recommendation.
 *
 * @throws UsageError if a path does not exist, has no results of a sweep, or it is unclear which are meant
 */
export function mergeSweep(paths: readonly string[]): SweepReport {
  const { files, unreadable, leftOut } = findParts<SweepLine>(paths, {
    name: "a sweep",
    writer: SWEEP_RESULTS,
    refuse: ({ writer }) =>
      writer === SWEEP_RESULTS
        ? null
        : "not the results of a sweep (kvtest ci --merge joins the others)",
  });
  const finished = files[0]?.lines.find((line) => line.kind === "report");
  if (finished !== undefined) return finished.report;

  const first = files.find(findScope) ?? files[0];
  const scope = first && findScope(first);

  // The records of another sweep would be taken for those of the settings with the same numbers.
  const related = files.filter((file) => findDifference(first!.header, file.header) === null);
  const alike = related.filter((file) => testsAlike(scope, findScope(file)));
  const gaps = [
    ...unreadable.map((dir) => `${dir} has no valid header`),
    ...(first === undefined ? [] : listGaps(uniq([first, ...files]))),
    ...related
      .filter((file) => !alike.includes(file))
      .map((file) =>
        findScope(file) === undefined
          ? `${file.dir} does not say what it has tested`
          : `${first!.dir} and ${file.dir} differ in their faults or promises`,
      ),
  ];

  const merge = [`${KVTEST} sweep --merge`, ...paths.map(quoteArgument)].join(" ");
  const command = [...alike.map((file) => findScope(file)!.command), merge].join("\n");
  const parts = alike.map(({ lines }) => listRecords(lines));
  return reportSweep(
    { ...(scope ?? UNKNOWN_SCOPE), command },
    {
      records: joinParts(scope?.settings ?? [], parts),
      commit: first?.header.commit,
      startedAt: first?.header.startedAt ?? new Date().toISOString(),
      interrupted: false,
      merged: { parts: parts.length, gaps, leftOut: describeLeftOut(leftOut) },
    },
  );
}

/** What is known of a sweep if the beginnings of all its parts are damaged. */
const UNKNOWN_SCOPE: Omit<SweepScope, "command"> = {
  settings: [],
  fixed: {},
  database: "?",
  isSimulated: false,
  isClosedLoop: false,
};

/** Machines may differ in the faults that they can inject, and so in what a pass needs. */
function testsAlike(one: SweepScope | undefined, other: SweepScope | undefined): boolean {
  const listDemands = ({ settings }: SweepScope) =>
    settings.map((setting) => omit(setting, ["untested"]));
  return (
    one !== undefined &&
    other !== undefined &&
    isDeepStrictEqual(listDemands(one), listDemands(other))
  );
}

/**
 * Joins the records of the parts. The latency of a setting is the median of all parts, so each machine must
 * weigh the same in every row. A part that lacks a measurement which another has therefore gives none.
 */
export function joinParts(
  settings: readonly SettingScope[],
  parts: readonly (readonly SearchRecord[])[],
): readonly SweepRecord[] {
  const measured = parts.map((records) => listMeasurements(settings, records));
  const all = uniq(measured.flat());
  return joinSearches(
    parts.map((records, part) => {
      const isComparable = all.every((name) => measured[part]!.includes(name));
      return records.map((record) => ({ ...(isComparable ? record : dropFigures(record)), part }));
    }),
  );
}

/** Names each latency that a part has measured, by its setting, its run and its kind of operation. */
function listMeasurements(
  settings: readonly SettingScope[],
  records: readonly SearchRecord[],
): readonly string[] {
  return listClusterRecords(keepSettled(records))
    .filter((cluster) => settings.some((setting) => isMeasuring(setting, cluster)))
    .flatMap(({ group, whole, summary }) =>
      (["read", "write"] as const)
        .filter((kind) => summary?.figures?.[kind])
        .map((kind) => `${group} ${whole!.number} ${kind}`),
    );
}

function dropFigures(record: SearchRecord): SearchRecord {
  if (record.kind === "trial" || record.summary === undefined) return record;
  return { ...record, summary: { ...record.summary, figures: undefined } };
}
