/**
 * `kvtest init`: starts the user's store, learns its requests, and writes a suite and a CI
 * workflow.
 */

import { existsSync, statSync } from "node:fs";
import { homedir } from "node:os";
import { basename, join, relative, resolve } from "node:path";
import { Command } from "commander";
import { formatDuration, invalidValue } from "../../checker/base/text.js";
import { SlowStart } from "../cluster/node.js";
import { listMissing } from "../cluster/packages.js";
import { HAS_PRIVATE_NETWORK } from "../cluster/private-network.js";
import { loadDatabase } from "../config/load.js";
import { withOptions } from "../config/options.js";
import { SUITE_FILES } from "../config/read-file.js";
import { requireResolved, resolveTest } from "../config/resolve-test.js";
import { findStatedFailover } from "../core/database.js";
import { KVTEST } from "../core/own-command.js";
import { FAILOVER_LIMIT_MS } from "../core/plan/cast.js";
import { quoteArgument } from "../core/quote-argument.js";
import { HIDDEN, hideInMessage } from "../core/secrets.js";
import { describeRunError } from "../run/placement/worker.js";
import { describeSmokeTest } from "../setup/doctor/try-database.js";
import { tryStatus } from "../setup/doctor/try-status.js";
import { type PastedTemplates, readCommands } from "../setup/init/commands.js";
import { UnclearRequest } from "../setup/init/curl.js";
import { EXAMPLES } from "../setup/init/curl-line.js";
import {
  type Answers,
  adoptPorts,
  CLIENT_EXAMPLE,
  draftDefinition,
  EXPECTATIONS,
  usesPeers,
} from "../setup/init/draft.js";
import {
  ARCHIVE,
  chooseRunDefaults,
  describeOpen,
  formatBuiltInSuite,
  formatOwnSuite,
  formatSchemaLine,
  formatWorkflow,
  listOwnSteps,
  listSteps,
  OPEN,
  SNAPSHOT_STEP,
} from "../setup/init/files.js";
import { learnReplies, UnacknowledgedWrites } from "../setup/init/learn.js";
import { learnLeader, type Takeover } from "../setup/init/learn-leader.js";
import { measureFailoverOf } from "../setup/init/measure-failover.js";
import {
  addOperations,
  type Operation,
  type OperatorAnswers,
  readOperations,
  readStatusRequest,
  takeOperations,
} from "../setup/init/operators.js";
import { listHomePaths, shortenPaths } from "../setup/init/paths.js";
import { listAllQuorums, proposeSweep } from "../setup/init/propose-sweep.js";
import { runAside } from "../setup/init/run-aside.js";
import { describeVariable, referToSecrets } from "../setup/init/variables.js";
import {
  findNpmSource,
  replaceSuite,
  SUITE,
  WORKFLOW,
  writeProject,
} from "../setup/init/write-project.js";
import { listNestedComposeFiles } from "../store/database/compose/compose.js";
import { findComposeFile } from "../store/database/compose/compose-file.js";
import { type DatabaseDefinition, isLeaderFoundByWrites } from "../store/database/definition.js";
import { DATABASES } from "../store/database/known/catalogue.js";
import type { Quorum } from "../store/database/quorums.js";
import { formatSetting } from "../store/database/smoke-test/mistake.js";
import { findTemplates, type TemplateFields } from "../store/database/templates/protocols.js";
import { listShellLimits } from "../store/database/templates/shell.js";
import { EXIT, UsageError } from "./exit.js";
import { allowOnly, collectValues, hideUnlessAll } from "./given-options.js";
import { addOperatorOptions, askForOperators, selectWorking } from "./init-operators.js";
import { locateOwnFile } from "./pages.js";
import { ProgressLine } from "./progress-line.js";
import { handleShutdown } from "./signals.js";
import { hideStatus, showStatus } from "./status.js";
import { tryOut } from "./try-out.js";

const START_EXAMPLE = "python3 store.py --port {port} --data {data} --peers {peers}";

/**
 * How often the draft may adopt the ports on which the nodes turn out to listen. One attempt is not
 * enough, because nodes that start after others show their ports only at the next attempt.
 */
const ADOPTIONS_MAX = 3;

interface InitFlags extends Answers, OperatorAnswers {
  readonly db?: string;
  readonly delete?: string;
  readonly cas?: string;
  readonly dump?: string;
  readonly workflow: boolean;
}

const RARE_OPTIONS = ["first", "router", "workflow"];

export function initCommand(): Command {
  const command = new Command()
    .argument("[path]", "the folder of the store, or a Compose file", ".")
    .option("--start <command>", "without Compose: the command that starts a node")
    .option("--first <command>", "another command for n1, which then starts before the others")
    .option("--router <command>", "starts a router, to which all clients connect")
    .option("--peer <format>", "one node in {peers} and {nodes} (default: {name}={host}:{port})")
    .option("--nodes <n>", "the number of nodes (default: 3)")
    .option(
      "--write <command>",
      "writes a key: curl, grpcurl, redis-cli, echo ... | nc, or any other client",
    )
    .option("--read <command>", "one that reads it")
    .option("--delete <command>", "one that deletes it, if the store can")
    .option("--cas <command>", "one that does a compare-and-set, if it can")
    .option("--dump <command>", "one that returns the data of one node, as a JSON object")
    .option("--client <command>", "or a program that takes requests as JSON lines")
    .option("--expect <models>", "what the store promises (default: linearizable)")
    .option("--in-memory", "it keeps no data on disk: never stop all nodes");
  addOperatorOptions(command)
    .option(
      "--set <field=value>",
      "a field of the definition, such as failover=never, clientNodes=n1,n2 or afterStart=COMMAND",
      collectValues,
    )
    .option("--db <name>", "test a database that kvtest knows instead")
    .option("--no-workflow", `do not write ${WORKFLOW}`)
    .addHelpText(
      "after",
      `
Examples:
  kvtest init
  kvtest init --start "node store.mjs --port {port} --data {data} {peers}" \\
    --write "curl -X PUT localhost/kv/foo -d bar" --read "curl localhost/kv/foo"
  kvtest init --write "redis-cli SET foo bar" --read "redis-cli GET foo"

Placeholders: {name} {index} {host} {port} {data} {peers} {ports.NAME} {n1.port}
In a terminal it asks for what is missing. An earlier suite is renamed.`,
    )
    .action(async (path: string, given: InitFlags) => {
      allowOnly(command, "db", ["workflow"]);
      const isFile = statSync(path, { throwIfNoEntry: false })?.isFile() === true;
      if (isFile && given.db !== undefined) {
        throw new UsageError("invalid options:", [`--db cannot be combined with ${path}`]);
      }
      const dir = isFile ? "." : path;
      const flags = isFile ? { ...given, compose: path } : given;

      const otherSuites = SUITE_FILES.filter((file) => file !== SUITE)
        .map((file) => join(dir, file))
        .filter(existsSync);
      if (otherSuites.length > 0) {
        throw new UsageError(
          "no file was written:",
          otherSuites.map((file) => `${file}: already exists`),
        );
      }

      const usesNpm = findNpmSource(dir) !== null;
      const { suite, steps, next, isOpen, complete, sweep } =
        flags.db === undefined ? await describeOwnStore(dir, flags) : describeBuiltIn(flags.db);
      const head = formatSchemaLine(locateOwnFile("dist/config.schema.json", dir));

      // The files come first, because a store may keep the measurement waiting.
      const shutdown = handleShutdown(() => undefined);
      const workflow = flags.workflow ? formatWorkflow(SUITE, steps, usesNpm) : null;
      const written = writeProject(dir, head + suite, workflow);
      process.stdout.write(`${written.done.join("\n")}\n`);
      const measured = await complete?.(shutdown.signal);
      shutdown.release();
      if (measured !== undefined && !replaceSuite(dir, head + suite, head + measured.suite)) {
        process.stdout.write(
          `${SUITE} has changed meanwhile, so the results of these trials were not added\n`,
        );
      }
      if (isOpen || measured?.lacksOperation || shutdown.signal.aborted) {
        process.exitCode = EXIT.unknown;
      }

      const commands = [
        ...(dir === "." ? [] : [`cd ${quoteArgument(dir)}`]),
        `${KVTEST} run --nemesis ${await chooseFirstFaults(dir)}`,
        `${KVTEST} ci`,
        ...(sweep === null ? [] : [sweep]),
        ...written.next,
      ];
      if (flags.workflow && !usesNpm) {
        commands.push(
          `for the workflow: edit the lines marked CHANGE, copy the archive that \`npm pack\` made of kvtest to ${ARCHIVE}, and git add --force ${ARCHIVE}`,
        );
      }
      const nextSteps = [...next, ...commands].map((step) => `  ${step}\n`);
      process.stdout.write(`\nNext:\n${nextSteps.join("")}`);
    });
  return hideUnlessAll(command, RARE_OPTIONS);
}

/** The usual faults that the store can have. A single node, for example, has no partitions. */
async function chooseFirstFaults(dir: string): Promise<string> {
  const loaded = await loadDatabase(SUITE, dir);
  // A file that the user must complete cannot be loaded yet.
  const possible = ["partition", "kill"].filter(
    (nemesis) => !loaded.ok || resolveTest(withOptions(loaded.value, { nemesis })).ok,
  );
  return possible.join() || "none";
}

/** A command that has started again in another process has asked its questions before. */
const canAsk = (): boolean => process.stdin.isTTY && process.stdout.isTTY && !HAS_PRIVATE_NETWORK;

function describeBuiltIn(name: string) {
  const database = DATABASES.get(name);
  if (database === undefined) {
    throw new UsageError("invalid options:", [
      invalidValue("--db", name, `expected one of ${[...DATABASES.keys()].join(", ")}`),
    ]);
  }
  const definition = database();
  return {
    suite: formatBuiltInSuite(name, database),
    steps: listSteps(definition),
    next: listMissing(definition),
    isOpen: false,
    sweep: null,
    complete: null,
  };
}

/**
 * Adds the Compose file of the folder to the flags, and in a terminal asks for what is missing.
 * @throws UsageError if the flags are incomplete or contradict each other
 */
async function completeFlags(dir: string, givenFlags: InitFlags) {
  if (statSync(dir, { throwIfNoEntry: false })?.isDirectory() !== true) {
    throw new UsageError("invalid options:", [
      invalidValue("path", dir, "expected the folder of the store, or a Compose file"),
    ]);
  }

  const compose =
    givenFlags.compose ?? (givenFlags.start === undefined ? chooseComposeFile(dir) : undefined);
  const flags = {
    ...givenFlags,
    compose,
    ...(canAsk() && (await askForMissing({ ...givenFlags, compose }))),
  };

  const problems = findFlagProblems(flags);
  if (problems.length > 0) throw new UsageError("invalid options:", problems);
  return flags;
}

/**
 * The Compose file of the folder, or else the only one in its subfolders, relative to the folder.
 * @throws UsageError if the subfolders have several
 */
function chooseComposeFile(dir: string): string | undefined {
  const own = findComposeFile(dir);
  const files = own === null ? listNestedComposeFiles(dir) : [own];
  if (files.length > 1) {
    throw new UsageError("invalid options:", [
      `found several Compose files (${files.join(", ")}): name one, as in kvtest init ${quoteArgument(files[0]!)}, or add --start`,
    ]);
  }
  return files.map((file) => relative(dir, file))[0];
}

function findFlagProblems(flags: InitFlags): string[] {
  const problems: string[] = [];
  if (flags.compose === undefined) {
    if (flags.start === undefined) {
      problems.push(
        `found no Compose file: name one, as in kvtest init cluster.yaml, or add --start "${START_EXAMPLE}"`,
      );
    }
  } else {
    for (const name of ["start", "first", "router", "peer", "nodes"] as const) {
      if (flags[name] === undefined) continue;
      problems.push(`--${name} cannot be combined with ${flags.compose}`);
    }
  }

  if (flags.client !== undefined) {
    const requests = (["write", "read", "delete", "cas", "dump"] as const).filter(
      (f) => flags[f] !== undefined,
    );
    return [...problems, ...requests.map((f) => `--${f} cannot be combined with --client`)];
  }
  for (const name of ["write", "read"] as const) {
    if (flags[name] !== undefined) continue;
    problems.push(`--${name} is missing (expected a command such as: ${EXAMPLES[name]})`);
  }
  return problems;
}

/**
 * Starts the user's store, learns its requests, and drafts a suite. `complete` resolves with the same
 * suite, the time of a failover and the commands of operators that work, if it has any of those to add.
 */
async function describeOwnStore(dir: string, givenFlags: InitFlags) {
  const flags = await completeFlags(dir, givenFlags);
  const pasted = readRequests(flags);
  const operations = readOperations(flags, flags.compose !== undefined);
  let draft = draftDefinition(basename(resolve(dir)), dir, flags, pasted.port);
  draft = { ...readStatusRequest(flags), ...draft };
  if (pasted.tls !== undefined) draft = { ...draft, tls: { ...pasted.tls, ...draft.tls } };
  draft = shortenPaths(draft, resolve(dir));
  const countNodes = () =>
    (draft.compose ?? draft.nodes) === undefined ? Number(flags.nodes ?? 3) : null;
  let adoptions = 0;
  let quorums: readonly Quorum[] = [];
  let nodeCount = 0;
  let tried: TemplateFields = pasted.templates;
  if (tried.shell !== undefined) tried = shortenPaths(tried, resolve(dir));
  const { clientNodes, writeNodes } = draft;
  const intended = { ...(clientNodes && { clientNodes }), ...(writeNodes && { writeNodes }) };

  // Starts the drafted cluster. If its nodes listen on other ports, adopts those and tries again.
  const tryDraft = async (): ReturnType<typeof learnReplies> => {
    const source = await loadDatabase({ ...draft, ...tried }, resolve(dir));
    if (!source.ok) throw new UsageError("invalid options:", source.problems);
    return tryOut(
      withOptions(source.value, { nodes: draft.nodes === undefined ? flags.nodes : undefined }),
      async (started, { definition, settings }) => {
        quorums = listAllQuorums(definition, settings);
        nodeCount = started.cluster.nodes.length;
        process.stderr.write(hideInMessage(`trying ${flags.client ?? describeRequests(tried)}\n`));
        // If the smoke test fails, the error shows the requests as they have been corrected so far.
        const smokeTest: typeof started.smokeTest = (corrected) => {
          const templates = findTemplates(corrected);
          if (templates !== null) tried = { [templates.name]: templates.requests };
          return started.smokeTest(corrected);
        };
        const lesson = await learnReplies(smokeTest, definition, { ...intended, ...tried });
        return { ...lesson, facts: [...lesson.facts, ...(await tryStatus(started.cluster))] };
      },
    ).catch((error: unknown) => {
      const { cause } = error instanceof UsageError ? error : {};
      const adopted =
        cause instanceof SlowStart && ++adoptions <= ADOPTIONS_MAX
          ? adoptPorts(draft, cause.ports, pasted.port)
          : null;
      if (adopted === null) throw error;

      for (const [name, { port }] of Object.entries(adopted.nodes ?? {})) {
        if (port !== draft.nodes?.[name]?.port) {
          process.stderr.write(
            `${name} listens on port ${port}, so the definition gets that port\n`,
          );
        }
      }
      draft = adopted;
      return tryDraft();
    });
  };

  const { learned, survey, facts, open } = await tryDraft().catch((error: unknown) => {
    // The flags cannot say everything, and the message names fields of the file.
    if (error instanceof UsageError) {
      const correct = `save this as ${SUITE}, correct it and run ${KVTEST} doctor.`;
      const advice =
        error instanceof UnacknowledgedWrites
          ? `The logs of the nodes may say why the writes fail.\nIf the cause is in how the nodes are started, ${correct}`
          : `Change the flags, or ${correct}`;
      const files =
        draft.compose === undefined
          ? "\nA configuration file for each node goes into start.files."
          : "";
      const commented = formatOwnSuite(
        { ...draft, ...tried },
        { nodes: countNodes(), slowestMs: 0 },
      );
      const suite = commented.replaceAll(/^ *#.*\n| # .*/gm, "");
      // The message may end up in a shared log, so its secrets are hidden when it is printed.
      const secrets =
        hideInMessage(suite) === suite
          ? ""
          : `\nSecrets are hidden here. In the file, write {env.NAME} in place of each ${HIDDEN}, and set the variable NAME to that secret.`;
      error.message += `\n\nNo file was written. ${advice}${files}${secrets}\n\n${suite}`;
    }
    throw error;
  });

  // Replicas that clients cannot read cannot be compared, but the nodes that serve must still have
  // every write.
  if (flags.expect === "converges" && learned.clientNodes !== undefined) {
    draft = { ...draft, run: { expect: "durable", ...draft.run } };
  }

  const expected =
    draft.run?.["expect"]?.toString() ??
    flags.expect?.replace(/^converges$/, "converges,durable") ??
    "linearizable (--expect, or promises in the file, changes that)";
  const shellLimits = tried.shell === undefined ? [] : listShellLimits(tried.shell);
  const origin =
    flags.compose === undefined ? [] : [`the nodes are the services of ${flags.compose}`];
  const lines = [...describeSmokeTest(survey), "", ...origin, ...facts, ...shellLimits];
  process.stdout.write(`${lines.join("\n")}\nruns will expect: ${expected}\n\n`);
  if (open !== null) {
    process.stdout.write(`One thing is open: ${describeOpen(open).join("\n")}\n\n`);
  }

  const definition = { ...draft, ...learned };
  const shareable = referToSecrets(addOperations(definition, operations), process.env);
  const format = (
    measured: Pick<DatabaseDefinition, "failover" | "leader">,
    working: readonly Operation[],
  ): string => {
    const others = operations.filter((one) => !working.includes(one));
    const whole = addOperations({ ...definition, ...measured }, operations);
    const { rest, taken } = takeOperations(referToSecrets(whole, process.env).definition, others);
    const facts = { nodes: countNodes(), slowestMs: survey.slowestMs, open, unproven: taken };
    return formatOwnSuite(rest, facts);
  };
  const complete = async (signal: AbortSignal) => {
    const run = {
      ...chooseRunDefaults(definition, survey.slowestMs),
      ...(countNodes() !== null && { nodes: countNodes()! }),
    };
    const plain = { ...definition, run, edgeCases: [] };
    const measured =
      definition.failover === undefined ? await learnFailover(plain, dir, signal) : {};
    const working = await selectWorking(operations, { ...plain, ...measured }, { dir, signal });
    const hasNews = measured.failover !== undefined || operations.length > 0;
    const lacksOperation = working.length < operations.length;
    return hasNews ? { suite: format(measured, working), lacksOperation } : undefined;
  };

  const completeOpen = `complete the line of ${SUITE} that is marked ${OPEN}, and try it with ${KVTEST} doctor`;
  return {
    suite: format({}, []),
    complete: open === null ? complete : null,
    steps: { ...listOwnSteps(definition), secrets: shareable.variables.map(({ name }) => name) },
    next: [
      ...shareable.variables.map(describeVariable),
      ...(open === null ? [] : [completeOpen]),
      ...listHomePaths(definition, homedir()).map(
        (path) => `before you commit ${SUITE}: replace ${path}, which only this machine has`,
      ),
      ...(definition.writesUntilSnapshot === undefined ? [SNAPSHOT_STEP] : []),
    ],
    isOpen: open !== null,
    sweep: proposeSweep(quorums, nodeCount, flags.expect),
  };
}

/**
 * Measures and prints how long a failover takes. Resolves with the fields that follow from
 * that. There are none if it could not be measured, in which case later runs measure it.
 */
async function learnFailover(
  definition: DatabaseDefinition,
  dir: string,
  interrupted: AbortSignal,
): Promise<Pick<DatabaseDefinition, "failover" | "leader">> {
  let logs = "";
  const say = (text: string): Record<string, never> => {
    process.stdout.write(`failover: ${text}\n${logs}`);
    logs = "";
    return {};
  };
  try {
    const loaded = await loadDatabase(definition, resolve(dir));
    if (!loaded.ok) throw new UsageError("invalid options:", loaded.problems);
    const { test, database } = requireResolved(loaded.value);
    const { nodes, recoveryTimeoutMs = FAILOVER_LIMIT_MS } = test;
    if (nodes.length < 2) return {};
    if (findStatedFailover(database) !== undefined) {
      return say("not tested, because the definition sends all writes to one node");
    }

    // The first takeover gets a second try, and the cluster needs time to start and to recover.
    const limitMs = 2 * Math.max(FAILOVER_LIMIT_MS, recoveryTimeoutMs);
    process.stderr.write(
      `\nmeasuring the failover, for up to ${formatDuration(limitMs)}: kvtest stops each node in turn (Ctrl-C skips this)\n`,
    );

    const observer = new ProgressLine(false).observeStatus();
    const overdue = AbortSignal.timeout(limitMs);
    const signal = AbortSignal.any([interrupted, overdue]);
    const { ms, takeover } = await runAside({
      name: "failover",
      interrupted,
      ask: (place) => measureFailoverOf(loaded.value, { ...place, signal, observer }),
      hasFailed: (measured) => typeof measured.ms !== "number",
      onLogs: (folder) => (logs = `  logs of the nodes: ${folder}\n`),
    });
    if (typeof ms === "string") {
      const why = overdue.aborted ? "The store did not serve again in time." : ms;
      return say(`not measured; kvtest ci measures it. ${why}`);
    }
    if (ms === null) {
      say(
        `none was seen: keys stayed blocked for ${formatDuration(recoveryTimeoutMs)} while one node was stopped`,
      );
      if (await confirmNoFailover()) return { failover: "never" };
      return say(
        `left open. If the store is meant to have none, add "failover: never" to its definition in ${SUITE}. Otherwise read its logs.`,
      );
    }
    say(`the other nodes served every key within ${formatDuration(ms)}`);
    return { failover: `${ms / 1000}s`, ...(takeover && noteLeader(definition, takeover)) };
  } catch (error) {
    return say(`not measured: ${interrupted.aborted ? "interrupted" : describeRunError(error)}`);
  }
}

/** Prints how later runs will find the leader, and returns the field for that if the definition needs one. */
function noteLeader(
  definition: DatabaseDefinition,
  takeover: Takeover,
): Pick<DatabaseDefinition, "leader"> {
  if (definition.leader !== undefined) return {};

  const leader = learnLeader(definition, takeover);
  const seen = `leader: the others took over from ${takeover.leader}`;
  if (typeof leader === "object") {
    const sign = formatSetting(leader.ok![0]!);
    process.stdout.write(
      hideInMessage(`${seen}. Only its status had ${sign}, and then only one other\n`),
    );
    return { leader };
  }

  if (!isLeaderFoundByWrites(definition)) {
    const advice =
      definition.status === undefined
        ? "With --status, init looks for a request that names it"
        : "To name it by a request, add the field leader";
    process.stdout.write(
      `${seen}. Runs find the leader by the traffic between the nodes. ${advice}\n`,
    );
  }
  return {};
}

/** A broken failover looks like none, so only a person can say that the store is meant to have none. */
async function confirmNoFailover(): Promise<boolean> {
  if (!process.stdin.isTTY || !process.stdout.isTTY) return false;

  hideStatus();
  const { confirm } = await import("@clack/prompts");
  const message = "Is the store meant to stay blocked until the node is back?";
  return (await confirm({ message, initialValue: false })) === true;
}

/** A client program needs no templates. */
function readRequests(flags: InitFlags): PastedTemplates {
  if (flags.client !== undefined) return { templates: {}, port: null };
  return readCommands({ ...flags, write: flags.write!, read: flags.read! });
}

function describeRequests(fields: TemplateFields): string {
  const { protocol, requests } = findTemplates(fields)!;
  const describe = (f: "write" | "read"): string => {
    const { method } = protocol.buildRequest(f, requests[f], {});
    const [[, text] = []] = protocol.listParts(f, requests[f]);
    return `${method} ${fields.http?.[f].path ?? fields.shell?.[f].run ?? text}`.trim();
  };
  return `${describe("write")} and ${describe("read")}`;
}

/**
 * Finds a request whose key or value cannot be recognised. Returns null if there is none.
 * @throws UsageError for any other mistake in the requests
 */
function findUnclear(flags: InitFlags): UnclearRequest | null {
  try {
    readRequests(flags);
    return null;
  } catch (error) {
    if (error instanceof UnclearRequest) return error;
    throw error;
  }
}

/**
 * Asks in the terminal for the missing flags. The answers are added to the command line, because
 * the command may start again in private namespaces.
 */
async function askForMissing(flags: InitFlags): Promise<Answers> {
  hideStatus();
  const { text, select, log } = await import("@clack/prompts");
  const answers: { [name: string]: string } = {};
  const keep = async (
    name: keyof InitFlags,
    prompt: Promise<string | symbol | undefined>,
  ): Promise<string> => {
    const answer = (await prompt) ?? "";
    if (typeof answer === "symbol") throw new UsageError("no file was written", []);
    if (answer.trim() !== "") answers[name] = answer;
    return answer.trim();
  };
  const validate = (answer = ""): string | undefined =>
    answer.trim() === "" ? "An answer is required." : undefined;

  if (flags.compose !== undefined) log.info(`The nodes are the services of ${flags.compose}.`);
  else if (flags.start === undefined) {
    const message =
      "Which command starts a node? kvtest fills in {name} {index} {host} {port} {ports.raft} {data} {peers} {n1.port}";
    const start = await keep("start", text({ message, placeholder: START_EXAMPLE, validate }));
    if (flags.first === undefined) {
      await keep(
        "first",
        text({
          message:
            "Does the first node, n1, have another command, for example without a join flag? Enter: no",
        }),
      );
    }
    if (flags.peer === undefined && usesPeers(start)) {
      await keep(
        "peer",
        text({
          message: "How is one node written in the list of peers?",
          initialValue: "http://{host}:{port}",
          validate,
        }),
      );
    }
  }

  if ((flags.write ?? flags.client) === undefined) {
    const message =
      "Paste a command that writes a key (curl, grpcurl, redis-cli, nc, ...), on one line. Enter: use a client program";
    if ((await keep("write", text({ message, placeholder: EXAMPLES.write }))) === "") {
      const question = "Which command starts the client program?";
      await keep("client", text({ message: question, placeholder: CLIENT_EXAMPLE, validate }));
    }
  }
  if ((flags.read ?? flags.client ?? answers["client"]) === undefined) {
    await keep(
      "read",
      text({ message: "And one that reads it", placeholder: EXAMPLES.read, validate }),
    );
  }

  for (;;) {
    const unclear = findUnclear({ ...flags, ...answers });
    if (unclear === null) break;
    const { operation, line, part } = unclear;
    await keep(
      operation,
      text({
        message: `Which part is the ${part}? Write {${part}} there`,
        initialValue: line,
        validate,
      }),
    );
  }

  if (flags.expect === undefined) {
    const options = Object.entries(EXPECTATIONS).map(([value, hint]) => ({ value, hint }));
    await keep("expect", select({ message: "What does the store promise?", options }));
  }

  // Whoever has given all that is needed as flags expects no question.
  if (Object.keys(answers).length > 0) {
    await askForOperators(flags, (name, message) =>
      keep(name, text({ message, ...(name === "add" && { validate }) })),
    );
  }

  process.argv.push(...Object.entries(answers).map(([name, answer]) => `--${name}=${answer}`));
  showStatus("preparing the store");
  return answers;
}
