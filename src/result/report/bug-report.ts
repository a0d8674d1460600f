/** Renders the report on one defect in Markdown, for readers who have neither the run nor kvtest. */

import { formatCount } from "../../../checker/base/text.js";
import { sentenceText } from "../../../checker/sentence.js";
import { nameCommit } from "../../core/commit.js";
import { INSTEAD_OF_ZERO } from "../../core/encoding.js";
import type { NodeStart } from "../../core/test-cluster.js";
import type { RunConfig } from "../../core/test-spec.js";
import { describeSubject } from "../diagnosis/describe.js";
import { formatStart, formatTime } from "../diagnosis/format.js";
import {
  describeExample,
  formatSteps,
  listStepRows,
  PLAIN_COLUMNS,
} from "../diagnosis/story-text.js";
import type { Trace, TraceLine } from "../diagnosis/trace.js";
import type { ShownViolation } from "./evidence.js";
import { escapeMarkdown, fence } from "./markdown.js";

/** What a run has kept for its bug reports. Secrets are hidden. */
export interface LiteralRequests {
  readonly starts: readonly NodeStart[];
  readonly exchanges: readonly {
    /** The index of its invocation in the history. */
    readonly operation: number;
    readonly node: string;
    readonly request: string;
    readonly reply: string;
    /** Whether a long text was shortened. */
    readonly isCut: boolean;
  }[];
}

export interface BugReport {
  readonly config: RunConfig;
  readonly defect: ShownViolation;
  readonly requests: LiteralRequests;
  readonly trace: Trace | null;
  /** The last section, in Markdown. */
  readonly script: string;
}

export function renderBugReport(report: BugReport): string {
  const { config, defect, requests, script } = report;
  const { violation, story, picture, caption } = defect;
  const { database, version } = describeSubject(config);
  const section = (title: string, ...parts: readonly string[]): readonly string[] =>
    parts.length === 0 ? [] : [`## ${title}`, ...parts];

  const steps = formatSteps(listStepRows(story?.steps ?? [], Infinity), PLAIN_COLUMNS).flat();
  const starts = requests.starts.flatMap(({ node, command }) => [`# ${node}`, command]);
  const paragraphs = [
    `# ${escapeMarkdown(`${[database, version ?? []].flat().join(" ")}: ${violation.title}`)}`,
    ...[describeExample(violation), `${violation.meaning} ${violation.circumstances}`.trim()]
      .filter((text) => text !== "")
      .map(escapeMarkdown),
    ...section("Versions and setup", listFacts(config).join("\n")),
    ...section(
      "How the nodes were started",
      starts.length > 0 ? fence(starts, "sh") : explainNoStarts(config),
    ),
    ...section("Steps", ...(steps.length > 0 ? [fence(steps)] : [])),
    ...section("Requests and replies", ...listRequests(report)),
    ...(picture.kind === "log"
      ? section(
          caption ?? `The last output of ${escapeMarkdown(picture.node)}`,
          fence(picture.lines),
        )
      : []),
    ...(picture.kind === "replicas"
      ? section(
          "What the nodes held at the end",
          fence(picture.replicas.map(({ node, value }) => `${node}: ${value}`)),
        )
      : []),
    ...section("What the nodes said about themselves", ...listStatuses(defect)),
    ...section("What the nodes logged", ...listLogLines(report)),
    ...section("A script that shows it", script),
  ];
  return `${paragraphs.join("\n\n")}\n`;
}

function listFacts(config: RunConfig): readonly string[] {
  const { database, version, settings, expected } = describeSubject(config);
  const { commit, nodes, startedAt } = config;
  const facts = [
    [
      "Store",
      `${database}, ${version === null ? "whose version was not recorded" : `version ${version}`}`,
    ],
    ["Image", config.database.imageId],
    ["Commit", commit && `${nameCommit(commit)} (${commit.id})`],
    [
      "Cluster",
      [`${formatCount(nodes.length, "node")} (${nodes.join(", ")})`, ...settings].join("; "),
    ],
    ["Expected", expected.join(", ")],
    ["Found", `by kvtest ${config.version}, ${formatStart(startedAt)}`],
  ] as const;
  return facts.flatMap(([name, text]) => (text ? `- ${name}: ${escapeMarkdown(text)}` : []));
}

function explainNoStarts({ simulated, database }: RunConfig): string {
  if (simulated) return "The nodes were simulated.";
  return database.isAttached
    ? "The nodes were running already."
    : "The commands were not recorded.";
}

function listRequests({ defect, requests, trace }: BugReport): readonly string[] {
  const exchanges = requests.exchanges.filter(({ operation }) =>
    defect.violation.operations.includes(operation),
  );
  if (exchanges.length === 0) {
    const lines = (trace?.lines ?? []).filter(({ kind }) => kind === "request");
    return lines.length === 0 ? [] : [fence(lines.map(formatLine))];
  }

  const quote = (mark: string, text: string): readonly string[] =>
    text.split("\n").map((line) => `${mark} ${line}`.trimEnd());
  const events = (defect.story?.steps ?? []).flatMap((step) => step.events);
  const describeTiming = (operation: number): string => {
    const timing = events.find((event) => event.operation === operation)?.timing;
    return timing === undefined ? "" : `, ${timing}`;
  };
  const lines = exchanges.flatMap(({ operation, node, request, reply, isCut }, i) => [
    ...(i === 0 ? [] : [""]),
    `# to ${node}${describeTiming(operation)}${isCut ? " (a long text is shortened)" : ""}`,
    ...quote(">", request),
    ...quote("<", reply),
  ]);
  const zero = lines.some((line) => line.includes(String(INSTEAD_OF_ZERO)))
    ? ` The value 0 of the history was sent as ${INSTEAD_OF_ZERO}, because some stores take 0 for no value.`
    : "";
  return [
    `In the order of their replies. \`>\` marks what was sent, and \`<\` what came back.${zero}`,
    fence(lines),
  ];
}

function listStatuses({ story }: ShownViolation): readonly string[] {
  if (!story || story.statuses.length === 0) return [];

  const rows = [
    ...story.steps.map(({ time, faults }, i) => ({
      time,
      text: `step ${i + 1}: ${sentenceText(faults)}`,
    })),
    ...story.statuses.map(({ time, node, text }) => ({ time, text: `  ${node}  ${text}` })),
  ];
  const lines = rows
    .toSorted((a, b) => a.time - b.time)
    .map(({ time, text }) => `${formatTime(time, 3)}  ${text}`);
  return [
    "Each node was asked for its status after each step. A line has what changed.",
    fence(lines),
  ];
}

/** Of the lines that name nothing of the proof, the report has so many before its end. */
const OTHER_LINES_MAX = 40;

function listLogLines({ trace, config }: BugReport): readonly string[] {
  if (config.database.isAttached) return ["kvtest did not start the nodes, and so has no logs."];

  const logged = (trace?.lines ?? []).filter(({ kind }) => kind !== "request");
  if (logged.length === 0) return ["No line was seen at that time."];

  const end = trace!.lines.findLast(({ kind }) => kind === "request")?.time ?? Infinity;
  const others = logged
    .filter(({ kind, time }) => kind === "other" && time <= end)
    .slice(-OTHER_LINES_MAX);
  const shown =
    logged.length <= OTHER_LINES_MAX
      ? logged
      : logged.filter((line) => line.kind !== "other" || others.includes(line));
  const omitted = trace!.omitted + logged.length - shown.length;
  const rest =
    omitted === 0
      ? ""
      : ` ${formatCount(omitted, "further line")} of that time can be found in the whole logs.`;
  return [`Times count from the start of the test.${rest}`, fence(shown.map(formatLine))];
}

const formatLine = ({ time, source, text }: TraceLine): string =>
  `${formatTime(time, 3)}  ${source}  ${text}`;
