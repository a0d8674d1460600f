/** What an operator does to a running cluster: the `actions` of a definition, and its requests `repair` and `status`. */

import { once } from "node:events";
import { resolve } from "node:path";
import * as z from "zod";
import { parseData } from "../../../checker/base/json.js";
import { errorMessage, invalidValue } from "../../../checker/base/text.js";
import { FAULT_KINDS } from "../../../nemesis/fault-kinds.js";
import { quoteFailure, runWithin } from "../../../nemesis/host/run-program.js";
import type { OperatorAction, StatusFields, System } from "../../../nemesis/system.js";
import { TimeoutError } from "../../../nemesis/timeout.js";
import { type ClusterDefinition, commonToNodes, type NodeSpec } from "../../cluster/launch.js";
import type { Address } from "../../core/endpoint.js";
import { shorten } from "../../core/exchange-text.js";
import { code, type Output } from "../../core/fields.js";
import { ignoreLaterErrors, runForeignCode } from "../../core/foreign-code.js";
import { hideSecrets } from "../../core/secrets.js";
import { isAddressable, runStep, type Step, type StepOptions } from "./after-start.js";
import { readStatusReply } from "./node-status.js";
import { protocolRequests } from "./protocol-request.js";
import { reportsError } from "./templates/template.js";

type Node = Address & { readonly name: string };

/**
 * An action in code. It throws if it fails, and resolves with null if it had nothing to do. A text
 * that it resolves with is shown in the report.
 */
type ActionFunction = (
  node: Node,
  context: { readonly nodes: readonly Node[]; readonly signal: AbortSignal },
) => Promise<unknown>;

const commandForms = [
  z.string().regex(/^[^\0]+$/),
  commonToNodes.afterStart.unwrap(),
  ...protocolRequests,
  code<ActionFunction>(),
] as const;
const command = z.union(commandForms);

/** If true, a cluster of one node does not have the action. */
const needsPeers = z.boolean().exactOptional();

const action = z.union(
  [
    ...commandForms,
    z.strictObject({ do: command, undo: command, wipe: z.boolean().exactOptional(), needsPeers }),
    z.strictObject({ do: command, needsPeers: needsPeers.unwrap() }),
  ],
  "expected a line of shell, { command, args }, a request such as { path: /compact } or { redis: BGSAVE }, a function, or { do, undo, wipe } with two of these",
);

const RESERVED_NAMES: readonly string[] = [...FAULT_KINDS, "all", "none", "walk"];

export const actionsSchema = z.record(z.string(), action).superRefine((actions, context) => {
  for (const name of Object.keys(actions)) {
    if (/^[A-Za-z][\w-]{0,62}$/.test(name) && !RESERVED_NAMES.includes(name)) continue;
    const message = `expected a name such as move-leader, and none of ${RESERVED_NAMES.join(", ")}`;
    context.addIssue({ code: "custom", path: [name], message });
  }
});

export const repairCheck = z.strictObject({ until: command });

export const statusRequest = z.union(
  [...commandForms, z.strictObject({ do: command, fields: z.array(z.string().min(1)).min(1) })],
  "expected a line of shell, { command, args }, a request such as { path: /status } or { redis: ROLE }, a function, or { do, fields }",
);

type WithActions = ClusterDefinition & {
  readonly actions?: Output<typeof actionsSchema>;
  readonly repair?: string | Output<typeof repairCheck>;
  readonly status?: Output<typeof statusRequest>;
};
type Command = Output<typeof command>;

interface Action {
  readonly name: string;
  readonly do: Command;
  readonly undo?: Command;
  readonly wipe?: boolean;
  readonly needsPeers?: boolean;
  /** Whether any node can be asked for its `do`. */
  readonly isAddressable: boolean;
}

/** The actions of a definition, all in their long form. */
export const listActions = ({ actions = {} }: WithActions): readonly Action[] =>
  Object.entries(actions).map(([name, written]) => {
    const long = typeof written === "object" && "do" in written ? written : { do: written };
    const step = typeof long.do === "function" ? null : toStep(long.do);
    return { name, ...long, isAddressable: step !== null && isAddressable(step) };
  });

/** In a line of shell, {peers} and {nodes} are lists of addresses, as most tools take them. */
const toStep = (written: string | Step): Step =>
  typeof written === "string"
    ? { command: "sh", args: ["-c", written], peer: "{host}:{port}", separator: "," }
    : written;

const findRepairCheck = ({ repair }: WithActions): Command | undefined =>
  typeof repair === "object" ? repair.until : undefined;

/** The request for a status in its long form. Unlike an action, it changes nothing, so its usual method is GET. */
export function findStatusRequest({ status }: Pick<WithActions, "status">): {
  readonly do: Command;
  readonly fields?: readonly string[];
} | null {
  if (status === undefined) return null;

  const long = typeof status === "object" && "do" in status ? status : { do: status };
  const isHttp = typeof long.do === "object" && "path" in long.do;
  return isHttp ? { ...long, do: { method: "GET", ...long.do } } : long;
}

/** The commands and requests of all actions, of `repair` and of `status`, each with its place in the definition. */
export function listActionSteps(definition: WithActions) {
  const listSteps = (field: string, ...commands: readonly (Command | undefined)[]) =>
    commands
      .filter((written) => written !== undefined && typeof written !== "function")
      .map((written) => ({ field, written, step: toStep(written) }));
  return [
    ...listActions(definition).flatMap((one) => listSteps(`actions.${one.name}`, one.do, one.undo)),
    ...listSteps("repair.until", findRepairCheck(definition)),
    ...listSteps("status", findStatusRequest(definition)?.do),
  ];
}

/** The longest time for one call. It ends before the nemesis gives up on it. */
const CALL_TIMEOUT_MS = 20_000;

/** A node that is paused or hangs gives no status, and a shell waits for that. */
export const STATUS_TIMEOUT_MS = 1000;

/** Tools such as etcdctl print a long warning before the reason of a refusal. */
const ERROR_LENGTH = 1000;

/** Finds programs of actions that are not installed, and lines that the shell cannot parse. */
export async function findCommandProblems(
  definition: WithActions,
  cwd: string,
): Promise<readonly string[]> {
  const problems: string[] = [];
  for (const { field, written, step } of listActionSteps(definition)) {
    if (!("command" in step)) continue;

    const env = { ...process.env, ...step.env };
    const askShell = (...args: string[]) =>
      runWithin(CALL_TIMEOUT_MS, ["/bin/sh", ...args], { env });
    const isLine = typeof written === "string";
    const parsed = isLine ? await askShell("-nc", written) : null;
    if (parsed?.failed) {
      problems.push(`${field}: ${quoteFailure(parsed)} (expected a line of shell)`);
    }

    // Which further programs a line needs shows only when it runs.
    const program = isLine
      ? /^\s*(?:(?!PATH=)\w+=\w*\s+)*([\w./-]+)(?:\s|$)/.exec(written)?.[1]
      : step.command;
    if (program === undefined || program.includes("{")) continue;

    const found = await (program.includes("/")
      ? askShell("-c", 'test -x "$0"', resolve(cwd, step.cwd ?? ".", program))
      : askShell("-c", 'command -v "$0"', program));
    if (found.failed) {
      problems.push(
        invalidValue(
          field,
          program,
          "expected a program on the PATH of this machine, or the path of an executable file",
        ),
      );
    }
  }
  return problems;
}

/** Makes the actions callable for a cluster. `listNodes` returns its nodes as they are now. */
export function createActions(
  definition: WithActions,
  listNodes: () => readonly NodeSpec[],
  options: Omit<StepOptions, "signal">,
): Pick<System, "actions" | "checkRepair" | "status"> {
  const call = async (
    written: Command,
    { name, asked }: { readonly name: string; readonly asked?: string },
    signal: AbortSignal,
  ): Promise<string | null> => {
    const nodes = listNodes();
    const node = nodes.find((one) => one.name === name)!;
    if (typeof written !== "function") {
      let output = "";
      const onOutput = (text: string) => void (output = text);
      const problem = await runStep(definition, toStep(written), node, {
        ...options,
        signal,
        asked,
        onOutput,
        // The reply is judged like that of a write.
        isRefusal: (text) => reportsError({ text, json: parseData(text) }),
      });
      // Some stores answer with the snapshot itself.
      if (problem === null && output.includes("\ufffd")) return "a reply that is not text";
      if (problem === null) return shorten(hideSecrets(output)) || "done";
      throw new Error(signal.aborted ? `it took longer than ${CALL_TIMEOUT_MS / 1000} s` : problem);
    }

    const report = await runForeignCode(
      () => undefined,
      () => written(node, { nodes, signal }),
    );
    if (report === null) return null;
    return typeof report === "string" ? shorten(hideSecrets(report)) : "done";
  };
  const bind = (written: Command) => (name: string, asked?: string) => {
    const signal = AbortSignal.timeout(CALL_TIMEOUT_MS);
    return call(written, { name, asked }, signal).catch((error: unknown) => {
      const message = shorten(hideSecrets(errorMessage(error)), ERROR_LENGTH);
      throw signal.aborted ? new TimeoutError(message) : new Error(message);
    });
  };

  const fetchStatus = async (
    written: Command,
    name: string,
    signal: AbortSignal,
  ): Promise<string> => {
    const nodes = listNodes();
    const node = nodes.find((one) => one.name === name)!;
    if (typeof written === "function") {
      const reply = await runForeignCode(ignoreLaterErrors, () => written(node, { nodes, signal }));
      return JSON.stringify(reply ?? null);
    }

    let reply = "";
    const onOutput = (text: string, whole = text): void => void (reply = whole);
    const step = toStep(written);
    const problem = await runStep(definition, step, node, { ...options, signal, onOutput });
    if (problem !== null) throw new Error(problem);
    return reply;
  };

  const entries = listActions(definition).map((one): readonly [string, OperatorAction] => [
    one.name,
    {
      run: bind(one.do),
      undo: one.undo === undefined ? undefined : bind(one.undo),
      wipes: one.wipe,
      isAddressable: one.isAddressable,
    },
  ]);
  const check = findRepairCheck(definition);
  const request = findStatusRequest(definition);
  const status = async (name: string): Promise<StatusFields> => {
    const signal = AbortSignal.timeout(STATUS_TIMEOUT_MS);
    const overdue = once(signal, "abort").then(() => null);
    const reply = await Promise.race([fetchStatus(request!.do, name, signal), overdue]);
    if (reply === null) throw new TimeoutError(`none within ${STATUS_TIMEOUT_MS / 1000} s`);
    return readStatusReply(reply, request!.fields);
  };
  return {
    ...(request !== null && { status }),
    ...(entries.length > 0 && { actions: Object.fromEntries(entries) }),
    ...(check !== undefined && { checkRepair: bind(check) }),
  };
}
