/** Turns the commands of operators, as the user has pasted them, into parts of a definition. */

import { invalidValue } from "../../../checker/base/text.js";
import { UsageError } from "../../core/usage-error.js";
import type { DatabaseDefinition } from "../../store/database/definition.js";
import { markAddresses } from "./commands.js";
import { parseCurl } from "./curl-line.js";
import { parseCommand } from "./draft.js";

type Flag = "status" | "transfer" | "remove" | "add" | "snapshot" | "previous";

export type OperatorAnswers = { readonly [flag in Flag]?: string };

/** One thing that operators do. */
export interface Operation {
  /** The kind of its faults, as `--nemesis` takes it. */
  readonly name: string;
  readonly fields: Pick<DatabaseDefinition, "actions" | "previous">;
}

/** Such as {name} or {ports.raft}: a placeholder of the node that an action is about. */
const OF_SUBJECT = /\{(?:name|index|number|host|port|ports\.[\w-]+)\}/;

/**
 * @param runsImages whether `previous` names an image, and not a command
 * @throws UsageError if an answer is invalid
 */
export function readOperations(
  answers: OperatorAnswers,
  runsImages: boolean,
): readonly Operation[] {
  const { transfer, remove, add, snapshot, previous } = answers;
  if ((remove === undefined) !== (add === undefined)) {
    throw new UsageError("invalid options:", ["--remove and --add need each other"]);
  }

  const operations: Operation[] = [];
  const addAction = (name: string, action: Action): void =>
    void operations.push({ name, fields: { actions: { [name]: action } } });
  if (transfer !== undefined) addAction("transfer", readStep("transfer", transfer));
  if (remove !== undefined && add !== undefined) {
    addAction("replace", {
      do: readStep("remove", remove),
      undo: readStep("add", add),
      wipe: true,
    });
  }
  if (snapshot !== undefined) addAction("snapshot", readStep("snapshot", snapshot));
  if (previous !== undefined) {
    const version = runsImages
      ? readImage(previous)
      : { start: parseCommand("--previous", previous) };
    operations.push({ name: "upgrade", fields: { previous: version } });
  }
  return operations;
}

type Action = NonNullable<DatabaseDefinition["actions"]>[string];

function readImage(answer: string): { readonly image: string } {
  const image = answer.trim();
  if (/^\w[!-~]*$/.test(image)) return { image };
  throw new UsageError("invalid options:", [
    invalidValue("--previous", answer, "expected the name of an image, such as store:1.0"),
  ]);
}

/**
 * A command that names its node goes to one node after the other, because often only the leader accepts
 * it. So do a transfer, and the command that adds a node, which is down by then.
 * Any other goes to the node that it is about.
 */
const goesToAny = (flag: Flag, text: string): boolean =>
  flag !== "status" && (flag === "transfer" || flag === "add" || OF_SUBJECT.test(text));

/**
 * The field `status` of a definition.
 * @throws UsageError if the answer is invalid
 */
export const readStatusRequest = ({
  status,
}: OperatorAnswers): Pick<DatabaseDefinition, "status"> =>
  status === undefined ? {} : { status: readStep("status", status) };

function readStep(flag: Flag, pasted: string) {
  const line = pasted.replace(/^\s*\$ /, "").trim();
  if (line === "") {
    throw new UsageError("invalid options:", [
      invalidValue(`--${flag}`, pasted, "expected a command"),
    ]);
  }

  // The exit code of curl does not say whether the store has refused, but the status of a request does.
  if (
    /^curl(?:\.exe)?\s/.test(line) &&
    !/[|;`$]|&&|\{ports\.[\w-]+\}\//.test(line.replaceAll(/'[^']*'/g, ""))
  ) {
    const { method, path, headers, body } = parseCurl(flag, line);
    return {
      ...(method !== (flag === "status" ? "GET" : "POST") && { method }),
      path,
      ...(Object.keys(headers).length > 0 && { headers }),
      ...(body !== "" && { body }),
      ...(goesToAny(flag, path + body) && { to: "any" }),
    };
  }

  // The user's own placeholders are set aside, so that only the pasted address is taken for the receiver.
  const own = line.match(/\{(?:host|port)\}/g) ?? [];
  const marked = markAddresses(completeRedisCli(line).replaceAll(/\{(?:host|port)\}/g, "\0"));
  // A client without an address would use its default, where another server may listen.
  if (own.length === 0 && !/\{[\w.-]+\}/.test(marked)) {
    const expected =
      "expected the address of a node in it, such as localhost:8000 or {host}:{port}";
    throw new UsageError("invalid options:", [invalidValue(`--${flag}`, pasted, expected)]);
  }

  const addressed = goesToAny(flag, line)
    ? marked.replaceAll(/\{(host|port)\}/g, "{any.$1}")
    : marked;
  return addressed.split("\0").reduce((text, part, i) => text + own[i - 1]! + part);
}

/** Writes out the address that redis-cli takes by default, and makes it report an error in its exit code. */
function completeRedisCli(line: string): string {
  const words = line.split(/\s+/);
  if (words[0] !== "redis-cli" || words.includes("-u")) return line;

  const missing = ["-e", "-h localhost", "-p 6379"].filter(
    (option) => !words.includes(option.slice(0, 2)),
  );
  return ["redis-cli", ...missing].join(" ") + line.slice("redis-cli".length);
}

/** Adds these operations to a definition. */
export const addOperations = (
  definition: DatabaseDefinition,
  operations: readonly Operation[],
): DatabaseDefinition =>
  operations.reduce(
    (all, { fields }) => ({
      ...all,
      ...fields,
      ...(fields.actions && { actions: { ...all.actions, ...fields.actions } }),
    }),
    definition,
  );

/** Takes these operations out of a definition that has them. */
export function takeOperations(
  { actions = {}, previous, ...others }: DatabaseDefinition,
  operations: readonly Operation[],
): { readonly rest: DatabaseDefinition; readonly taken: Operation["fields"] } {
  const isTaken = (name: string): boolean => operations.some((one) => one.name === name);
  const select = (wanted: boolean): Operation["fields"] => {
    const own = Object.entries(actions).filter(([name]) => isTaken(name) === wanted);
    return {
      ...(own.length > 0 && { actions: Object.fromEntries(own) }),
      ...(previous !== undefined && isTaken("upgrade") === wanted && { previous }),
    };
  };
  return { rest: { ...others, ...select(false) }, taken: select(true) };
}
