/** Upgrades the lines of `results.jsonl`. */

import { basename } from "node:path";
import { omit, uniqBy } from "es-toolkit";
import type { Json, JsonObject } from "../../../checker/base/json.js";
import type { Pattern } from "../../../checker/pattern.js";
import { FORMAT } from "../../core/format.js";
import type { TrialEnd } from "../../core/trial.js";
import { nameSignature } from "../diagnosis/signature.js";
import { splitRerunCommand } from "./commands.js";
import { readFields, readItems, readTexts } from "./formats.js";
import { upgradeStoryLines, upgradeStoryText } from "./story.js";

/**
 * Upgrades the header of a file and its other lines.
 *
 * @param readSweep reads `sweep.json` beside the file. A sweep of format 1 has its table only there.
 */
export function upgradeResults(
  header: JsonObject,
  lines: readonly JsonObject[],
  readSweep: () => unknown,
): { readonly header: object; readonly lines: readonly object[] } {
  if (header["format"] !== undefined) return { header, lines };

  // Neither format has its number. The second names the command that has written it.
  const isFirst = header["writer"] === undefined;
  const writer = header["writer"] ?? nameWriter(header["dir"]);
  const complete = { ...header, format: FORMAT, writer };
  let whole = lines;
  if (isFirst) {
    whole = writer === "sweep" ? [...addReport(readSweep()), ...lines] : addSearch(lines);
  }
  return { header: complete, lines: whole.flatMap((line) => upgradeLine(line, lines)) };
}

/** The folder of format 1 has a name such as `20270105-141203-sweep`. */
function nameWriter(dir: Json | undefined): string {
  const name = typeof dir === "string" ? basename(dir) : "";
  return /-(sweep|campaign|reruns)\b/.exec(name)?.[1] ?? "suite";
}

/**
 * Format 1 does not say what a pass needs, so its records cannot be judged again, and the result of each
 * part stands. Only a violation needs nothing more, and must count even if its part has not finished.
 */
function addSearch(lines: readonly JsonObject[]): readonly JsonObject[] {
  const from = lines.findLastIndex(({ kind }) => kind === "result") + 1;
  const failed = lines.slice(from).find(({ status }) => status === "invalid");
  if (failed === undefined) return lines;

  const { test = null, seed = null } = failed;
  const scope = { shares: [], untested: [] };
  return lines.toSpliced(from, 0, { kind: "search", test, seed, attempt: 1, scope });
}

function addReport(report: unknown): readonly JsonObject[] {
  if (report === undefined) return [];

  const settings = readItems(readFields(report)["settings"]).map(upgradeSetting);
  return [{ kind: "report", report: { ...readFields(report), format: 8, settings } }];
}

function upgradeSetting(setting: Json): JsonObject {
  const fields = readFields(setting);
  const addSpread = (speed: Json = null): Json => speed && { spreadMs: null, ...readFields(speed) };
  const speeds = { read: addSpread(fields["read"]), write: addSpread(fields["write"]) };
  return { flaws: [], requests: { failed: 0, total: 0 }, ...fields, ...speeds };
}

function upgradeLine(line: JsonObject, all: readonly JsonObject[]): readonly object[] {
  switch (typeof line["kind"] === "string" ? line["kind"] : "") {
    case "trial":
      return [upgradeTrialRecord(line)];
    case "cluster":
      return [upgradeClusterRecord(line)];
    case "result": {
      const result = readFields(line["result"]);
      const trials = all.filter(({ kind, test }) => kind === "trial" && test === result["name"]);
      return [{ ...line, result: upgradeResult(result, trials) }];
    }
    case "search":
      return [{ ...line, scope: upgradeScope(readFields(line["scope"])) }];
    // The story of the result has what the reruns of format 1 have measured.
    case "rerun":
      return [];
    default:
      return [line];
  }
}

/** The name of a share is its mix, after that of its workload if that is not the test's own. */
function upgradeScope(scope: JsonObject): object {
  const shares = readItems(scope["shares"]).map(readFields);
  const addNames = (share: JsonObject): object => {
    const [mix, workload] = (typeof share["name"] === "string" ? share["name"] : "")
      .split(": ")
      .toReversed();
    return { ...share, mix, workload };
  };
  return { ...scope, shares: shares.map(addNames) };
}

function upgradeLabel(label: Json | undefined): object | undefined {
  if (label === undefined) return undefined;

  const { isAimed, mayCount, setting, ...fields } = readFields(label);
  let purpose: string | undefined;
  if (isAimed === true) purpose = "situation";
  else if (fields["effect"] !== undefined) purpose = "effect";
  else if (mayCount === true) purpose = "candidate";
  return { group: setting, ...fields, purpose };
}

/** Names the end of a trial or a rerun by its flags. */
export function upgradeTrialEnd(flags: JsonObject): TrialEnd {
  const { isWhole, hasStalled, lostFailover, wasParked } = flags;
  if (lostFailover === true) return "no-takeover";
  if (isWhole !== true) return wasParked === true ? "waiting" : "cut";
  if (hasStalled === true) return "stalled";
  return wasParked === true ? "late" : "whole";
}

const upgradeTrialRecord = (record: JsonObject): object => ({
  ...upgradeLabel(omit(record, ["isWhole", "hasStalled", "lostFailover", "wasParked"])),
  end: upgradeTrialEnd(record),
});

function upgradeClusterRecord(record: JsonObject): object {
  const { setting, summary, first, whole, ...fields } = record;
  return {
    group: setting,
    ...omit(fields, ["isMistake", "isSuspect", "wasInterrupted", "wasParked"]),
    end: upgradeClusterEnd(record),
    first: upgradeLabel(first),
    whole: upgradeLabel(whole),
    summary: summary && upgradeSummary(readFields(summary)),
  };
}

function upgradeClusterEnd(flags: JsonObject): object {
  const { isMistake, isSuspect, wasInterrupted, wasParked, summary } = flags;
  const cause = isMistake === true ? "definition" : "unclear";
  // Which sign a suspect had is only in its reason.
  if (isSuspect === true && summary === undefined) return { kind: "suspect", sign: "crash", cause };
  if (isSuspect === true) return { kind: "suspect", sign: "wait-in-vain" };
  if (wasInterrupted === true && wasParked === true) {
    return { kind: "suspect", sign: "wait-abandoned" };
  }
  if (wasInterrupted === true) return { kind: "stopped", by: "user" };
  return summary === undefined ? { kind: "not-started", cause } : { kind: "judged" };
}

function upgradeSummary({ hasStalled, findings, ...summary }: JsonObject): object {
  return {
    trials: 0,
    ...summary,
    rerun: summary["proven"] === "invalid" ? splitRerunCommand(summary["command"]) : undefined,
    hasRecovered: hasStalled !== true,
    findings: readItems(findings).map(readFields).map(upgradeFailure),
  };
}

function upgradeFailure(failure: JsonObject): object {
  const violation = upgradeViolation(readFields(failure["violation"]));
  return {
    signatures: [violation["signature"]],
    trials: [],
    proofFaults: [],
    ...omit(failure, ["name", "kinds"]),
    violation,
    text: upgradeStoryText(failure["text"]),
  };
}

/** Format 1 has no signatures. The cast is safe, because an unknown pattern is a wrong answer. */
const upgradeViolation = (violation: JsonObject): JsonObject => ({
  signature: nameSignature({ pattern: violation["pattern"] as Pattern }),
  ...violation,
});

const upgradeResult = (result: JsonObject, trials: readonly JsonObject[]): object => ({
  ...result,
  attempts: readItems(result["attempts"])
    .map(readFields)
    .map((one) => upgradeAttempt(one, trials.filter(({ seed }) => seed === one["seed"]).length)),
});

function upgradeAttempt({ story, shrunkDir, ...attempt }: JsonObject, trials: number): object {
  const all = readItems(attempt["violations"]).map(readFields).map(upgradeViolation);
  const violations = uniqBy(all, ({ signature }) => signature);

  // Format 1 has no defects, and its search ended with the first trial that failed. It has the story of the
  // first violation, and the others only in `details`.
  const toDefect = (violation: JsonObject, place: number): JsonObject => ({
    name: violation["signature"]!,
    title: violation["title"]!,
    count: 1,
    trials,
    story:
      place === 0 ? story! : readTexts(violation["steps"]).map((step, i) => `${i + 1}. ${step}`),
    dir: (place === 0 ? shrunkDir : undefined) ?? violation["dir"] ?? null,
    command: attempt["command"]!,
    baseline: null,
  });
  const stored = attempt["defects"];
  const defects =
    stored === undefined ? violations.map(toDefect) : readItems(stored).map(readFields);
  return { ...attempt, violations, defects: defects.map(upgradeDefect) };
}

function upgradeDefect(defect: JsonObject): object {
  const text = upgradeStoryLines(defect["story"]);
  return { ...defect, text, rerun: splitRerunCommand(defect["command"]) ?? null };
}
