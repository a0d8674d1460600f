/** The files that `kvtest init` writes: a suite and a CI workflow. */

import { Document, visit } from "yaml";
import { isObject } from "../../../checker/base/json.js";
import { pinLibrary } from "../../cluster/client-libraries.js";
import { RAW_LOGS_MARK } from "../../cluster/log-secrets.js";
import { listWorkflowSteps } from "../../cluster/packages.js";
import { givesPeersByName } from "../../cluster/peer-names.js";
import { hideSecrets } from "../../core/secrets.js";
import { escapeInvisible } from "../../result/diagnosis/format.js";
import type { DatabaseDefinition } from "../../store/database/definition.js";
import type { KnownDatabase } from "../../store/database/known/built-in.js";
import type { Mistake } from "../../store/database/smoke-test/mistake.js";
import { findTemplates, PROTOCOL_NAMES } from "../../store/database/templates/protocols.js";
import { listSettings } from "../doctor/describe-database.js";

/**
 * The line that gives editors the schema at this path, which is relative if it is in the project. It is
 * empty unless every checkout has the schema there.
 */
export const formatSchemaLine = (path: string): string =>
  path.startsWith("node_modules/") ? `# yaml-language-server: $schema=${path}\n` : "";

/** The suite for `--db`. Each test requires what the database promises. */
export const formatBuiltInSuite = (
  name: string,
  database: KnownDatabase,
): string => `# What ${name} must guarantee under faults. Run it with \`kvtest ci\`.
database: ${name}

# Settings for \`run: { set: name=value }\`, the default first:
${listSettings(database)
  .map((line) => `#   ${line}\n`)
  .join("")}${ABOUT_TRIALS}`;

const ABOUT_POWER = `  # If it syncs each write before it acknowledges it, this line tests that:
  # survives: [power-failure]
`;

const ABOUT_ADDRESSES = `  # Its nodes know each other by name. If one may return at another address, as a pod does, add new-address to survives.
`;

const ABOUT_SNAPSHOTS = `  # If it takes snapshots or compacts a log, lower its threshold in its start command to at most 100 writes, and state that here:
  # writesUntilSnapshot: 50
`;

/** The same advice for the terminal. Many bugs lie in snapshots, and default settings never reach one. */
export const SNAPSHOT_STEP =
  "if the store takes snapshots, lower its threshold to at most 100 writes, and state that as writesUntilSnapshot";

const UNPROVEN = "Not seen to work. Correct it, and try it with kvtest run --nemesis NAME:";

const ABOUT_TRIALS = `# To leave a mix out of \`kvtest ci\`, add to run: trials: [all, not bulk]. \`kvtest ci --list\` names them.
`;

/** A comment above each field of a definition, in the order of the file. */
const COMMENTS: { readonly [field in keyof DatabaseDefinition]?: string } = {
  name: "",
  compose: "Its services are the nodes. Its variables are settings: kvtest sweep --set NAME=1..3",
  start:
    "Runs once for each node. {data} survives restarts; the output is in logs/ of the run directory.",
  port: "",
  ports: "",
  nodes: "",
  readyWithin: "",
  writable: "Each node gets a private copy of these folders.",
  shared:
    "All nodes get the same copy of these folders. No partition cuts what they exchange there.",
  afterStart:
    "Follows every start of a node, and is repeated until it succeeds. {isRestart} is true or false.",
  client:
    "If the program can also delete, or compare and set, add delete or cas to its operations.",
  tls: "ca: accepts every certificate of this authority. insecure: accepts any. cert and key: those of the client.",
  ...Object.fromEntries(
    PROTOCOL_NAMES.map((name) => [
      name,
      "A write without a successful reply is unknown: it may have taken effect.\nIf the store has lists, add the requests append and readList. They show repeated and reordered writes.",
    ]),
  ),
  clientNodes: "The nodes that answer reads. leader: clients read only at the current leader.",
  writeNodes: "The nodes that get the writes. leader: those that accept them at the time.",
  copies: "The number of nodes that hold each key. A key with fewer copies is a violation.",
  promises:
    "Such as linearizable, sequential or causal. null: only that replicas agree and lose no write.",
  failover:
    "How soon the other nodes take over from a lost one, or never. Without it, runs measure it.",
  status: "Reruns and the shell ask each node after each step, and show what has changed.",
  leader: "The reply by which a node says that it leads. Faults aim at that node.",
  actions: "What operators do. Each runs before, during and after outages.",
  previous: "Some clusters begin with this version, and are upgraded node by node.",
  withoutFaults: "Faults that it need not survive. kill-all: a majority of the nodes stays up.",
};

/** Formats a value as YAML on one line, even if a text in it has several. */
function formatFlow(value: unknown): string {
  const document = new Document(value, { aliasDuplicateObjects: false });
  visit(document, {
    Scalar(_, scalar) {
      if (String(scalar.value).includes("\n")) scalar.type = "QUOTE_DOUBLE";
    },
  });
  return document
    .toString({ collectionStyle: "flow", lineWidth: 0, doubleQuotedAsJSON: true })
    .trim();
}

const ABSENT_OR_FAILED =
  "absentOrFailed: a missing key gets this reply, which could also mean a failure. So deletes are not tested, and a key that\n" +
  "vanishes shows only as reads that fail.";

/** The comment for the field with this path; empty if it has none. */
type Comment = (...path: readonly string[]) => string;

const formatComment = (text: string): readonly string[] =>
  text === "" ? [] : text.split("\n").map((line) => `# ${line}`);

/** Formats a field of the definition. Requests and nodes get a line each. */
function formatField(field: string, value: unknown, comment: Comment): readonly string[] {
  const isLong =
    isObject(value) && ["start", "nodes", "actions", ...PROTOCOL_NAMES].includes(field);
  if (!isLong) return [`${field}: ${formatFlow(value)}`];
  const lines = Object.entries(value).flatMap(([name, member]) => [
    ...formatComment(isObject(member) && "absentOrFailed" in member ? ABSENT_OR_FAILED : ""),
    ...formatComment(comment(field, name)),
    `${name}: ${formatFlow(member)}`,
  ]);
  return [`${field}:`, ...lines.map((line) => `  ${line}`)];
}

/** Marks the line that the user must complete. */
export const OPEN = "CHANGE";

/** Describes a mistake that only the user can settle, with its evidence and advice. */
export const describeOpen = ({
  problem,
  evidence = [],
  hint,
  advice,
}: Mistake): readonly string[] =>
  [problem, ...evidence.map((line) => `  ${line}`), hint ?? [], advice ?? []]
    .flat()
    .map((line) => escapeInvisible(hideSecrets(line)));

interface SuiteFacts {
  /** The number of nodes, or null if the definition names them. */
  readonly nodes: number | null;
  /** The duration of the slowest operation of the smoke test. */
  readonly slowestMs: number;
  /** What only the user can decide. Default: nothing. */
  readonly open?: Mistake | null;
  /** What operators do, as far as it was not seen to work. It is written as comments. Default: nothing. */
  readonly unproven?: Pick<DatabaseDefinition, "actions" | "previous">;
}

/** The suite of a user's store. */
export function formatOwnSuite(
  learned: DatabaseDefinition,
  { nodes, slowestMs, open = null, unproven = {} }: SuiteFacts,
): string {
  // A problem that belongs to no field is marked at the field that starts the nodes.
  const openPath =
    open?.field.slice(0, 2).join() || (learned.compose === undefined ? "start" : "compose");
  const mark: Comment = (...path) =>
    open !== null && path.join() === openPath ? `${OPEN}: ${describeOpen(open).join("\n")}` : "";

  const definition = {
    ...learned,
    // No value would be right for every user, so the field gets an invalid value that stops a run.
    ...((openPath === "clientNodes" || openPath === "writeNodes") && { [openPath]: OPEN }),
    run: undefined,
  };
  const run = { nodes: nodes ?? undefined, ...chooseRunDefaults(learned, slowestMs) };

  const lines = Object.keys({ ...COMMENTS, ...definition }).flatMap((field) => {
    const value: unknown = Reflect.get(definition, field);
    if (value === undefined) return [];
    return [
      ...formatComment(Reflect.get(COMMENTS, field) ?? ""),
      ...formatComment(mark(field)),
      ...formatField(field, value, mark),
    ];
  });

  const toCorrect = Object.entries(unproven).flatMap(([field, value]) =>
    formatField(field, value, () => ""),
  );
  if (toCorrect.length > 0) lines.push(...formatComment([UNPROVEN, ...toCorrect].join("\n")));

  const offers = [
    learned.survives === undefined ? ABOUT_POWER : "",
    givesPeersByName(learned) && !learned.survives?.includes("new-address") ? ABOUT_ADDRESSES : "",
    learned.writesUntilSnapshot === undefined ? ABOUT_SNAPSHOTS : "",
  ];
  return `# \`kvtest run\` tests this database, and \`kvtest ci\` searches it for bugs. After a change: \`kvtest doctor\`.
# All fields: reference/fields.md of the guide, which \`kvtest --help\` locates.
database:
${lines.map((line) => `  ${line}\n`).join("")}${offers.join("")}
# Options of \`kvtest run\`, for all commands. rate: operations per second. timeout: how long a client waits for a reply.
run: ${formatFlow(run)}
${ABOUT_TRIALS}`;
}

/**
 * Chooses the rate and the timeout of runs. The timeout has a margin, because under load and with a
 * larger quorum, operations take longer than the slowest of the smoke test.
 */
export const chooseRunDefaults = (
  learned: DatabaseDefinition,
  slowestMs: number,
): { rate: number; timeout: string } => ({
  rate: learned.shell === undefined ? 200 : 20,
  timeout: `${Math.min(10, 2 + Math.floor((3 * slowestMs) / 1000))}s`,
  ...learned.run,
});

interface WorkflowSteps {
  /** Lines of the workflow that build or install the database. */
  readonly install: readonly string[];
  /** The npm packages that its client needs. */
  readonly packages: readonly string[];
  /** The variables that the definition reads its secrets from. Default: none. */
  readonly secrets?: readonly string[];
}

/** A store that the job starts itself can take any secret, if its nodes and its clients have the same. */
const SECRET_OF_FORK =
  "github.event.pull_request.head.repo.fork && format('made-up-{0}', github.run_id) || ''";

/** The lines that give a step the secrets of the repository with these names. */
function formatSecrets(names: readonly string[]): string {
  if (names.length === 0) return "";
  const lines = names.map(
    (name) => `\n          ${name}: \${{ secrets.${name} || ${SECRET_OF_FORK} }}`,
  );
  return `\n        env: # A pull request from a fork gets no secrets, and so a made-up one.${lines.join("")}`;
}

export const listOwnSteps = (definition: DatabaseDefinition): WorkflowSteps => ({
  install: ["# CHANGE: build the database, or install its dependencies."],
  packages: findTemplates(definition)?.protocol.packages ?? [],
});

/** For a database that kvtest knows: installs its packages. */
export function listSteps({ programs = [], packages = [] }: DatabaseDefinition): WorkflowSteps {
  return { install: listWorkflowSteps(programs.map((program) => program.package)), packages };
}

/**
 * Where the repository keeps kvtest, unless package.json lists it. A pull request from a fork gets no
 * variable that could name another place, and npm 12 installs from no URL.
 */
export const ARCHIVE = ".github/kvtest.tgz";

function formatInstallStep(packages: readonly string[], usesNpm: boolean): string {
  return usesNpm
    ? `- run: npm ci # CHANGE: ${["kvtest", ...packages].join(" and ")} must be in devDependencies, and the archive of kvtest in the repository`
    : `- run: npm install --global ${[`./${ARCHIVE}`, ...packages.map(pinLibrary)].join(" ")} # Commit the archive that \`npm pack\` made of kvtest under this name.`;
}

/** The workflow for GitHub Actions. `usesNpm`: whether package.json lists kvtest. */
export const formatWorkflow = (
  suite: string,
  { install, packages, secrets = [] }: WorkflowSteps,
  usesNpm: boolean,
): string => `name: kvtest
on: [push, pull_request]
permissions:
  contents: read
jobs:
  consistency:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 24
      - run: | # Faults of networks, disks and clocks need these. kvtest itself runs without root.
          sudo apt-get update && sudo apt-get install -y iproute2 nftables strace faketime
          sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      ${install.join("\n      ")}
      ${formatInstallStep(packages, usesNpm)}
      - run: ${usesNpm ? "npx --no-install " : ""}kvtest ci ${suite} --for 5m --junit kvtest.xml${formatSecrets(secrets)}
      - run: find . -name ${RAW_LOGS_MARK} -execdir rm -rf logs ';' # If kvtest was killed, it has not hidden the secrets in these.
        if: always()
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: kvtest
          path: |
            kvtest.xml
            runs/
            !runs/**/data
            !runs/**/hardware
`;
