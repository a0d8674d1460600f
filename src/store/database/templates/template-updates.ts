/** The requests of a client that change something, and what it takes for a reply to acknowledge them. */

import { isArray, type Json } from "../../../../checker/base/json.js";
import type { MicroOp } from "../../../../checker/base/micro-op.js";
import { errorMessage } from "../../../../checker/base/text.js";
import { DefiniteError, type OperationOptions } from "../database-client.js";
import { ExcusedReply } from "../excused-reply.js";
import { listTraits } from "./acknowledgements.js";
import { describe, requireList, requireOk, requireValue } from "./replies.js";
import { UnreadSiblings } from "./siblings.js";
import {
  followPointer,
  isAbsent,
  isSuccess,
  matches,
  type Operation,
  type ParsedReply,
  type ReplyRules,
  readReply,
  type TransactionStep,
  type TransactionTemplate,
} from "./template.js";
import { read, readList } from "./template-reads.js";
import type { TemplateSession } from "./template-session.js";

/** The statuses of a refused compare-and-set, unless the template lists its own. */
const MISMATCH = [409, 412] as const;
/** Refusals are compared with each other, so more of their text is kept. */
const REFUSAL_LENGTH = 1000;

export async function write(
  session: TemplateSession,
  { f, key, value }: { readonly f: "write" | "append"; readonly key: string; readonly value: Json },
  options: OperationOptions,
): Promise<void> {
  if (f === "write" && value === null) session.forms?.addOtherChange(key, null);
  requireAcknowledged(session, await session.send(f, { key, value }, options), { f, key });
  session.values.existing.add(key);
}

export async function remove(
  session: TemplateSession,
  key: string,
  options: OperationOptions,
): Promise<void> {
  const { requests } = session.templates;
  const spec = requests.delete!;
  session.forms?.addOtherChange(key, null);
  // A delete replaces only what its context covers, and no read shows that it has left a sibling.
  const sendsContext =
    requests.read.context !== undefined && JSON.stringify(spec).includes("{context}");
  if (sendsContext) await readContextAnew(session, key, options);

  const reply = await session.send("delete", { key }, options);
  // The patterns of the read may describe a success without a value. Outside of HTTP the defaults are too vague.
  const rules = reply.code === undefined ? spec : { absent: [], ...spec };
  if (isAbsent(rules, reply, key) || failsAsAbsent(session, reply, key)) {
    throw new DefiniteError("mismatch", describe(reply));
  }
  requireAcknowledged(session, reply, { f: "delete", key });
}

export async function compareAndSet(
  session: TemplateSession,
  operands: { readonly key: string; readonly from: Json; readonly to: Json },
  options: OperationOptions,
): Promise<void> {
  const { key, to } = operands;
  const { mismatch, notDone = [] } = session.templates.requests.cas!;
  session.forms?.addOtherChange(key, to);

  const reply = await session.send("cas", operands, options);
  const isUsualRefusal =
    (mismatch === undefined && matches(MISMATCH, reply, key)) || failsAsAbsent(session, reply, key);
  const isRefusal =
    matches(mismatch ?? [], reply, key) || (isUsualRefusal && !matches(notDone, reply, key));
  if (isRefusal) throw new DefiniteError("mismatch", describe(reply, REFUSAL_LENGTH));

  requireAcknowledged(session, reply, { f: "cas", key });
  session.values.existing.add(key);
}

/** Two requests would not be atomic, so without a template for transactions one has only one step. */
export async function transactSingleStep(
  session: TemplateSession,
  steps: readonly MicroOp[],
  options: OperationOptions,
): Promise<readonly (readonly Json[])[]> {
  const [step] = steps;
  if (steps.length !== 1 || (step?.[0] !== "append" && step?.[0] !== "r")) {
    throw new DefiniteError("unsupported", "a request is one append, or one read of a list");
  }

  const [f, key, value] = step;
  if (f === "r") return [[f, key, await readList(session, key, options)]];
  await write(session, { f, key, value }, options);
  return [step];
}

export async function transact(
  { templates, connections }: TemplateSession,
  steps: readonly MicroOp[],
  options: OperationOptions,
): Promise<readonly (readonly Json[])[]> {
  const transaction = templates.transaction!;
  const own = steps.map((step) => toTransactionStep(step, transaction));
  const reply = await connections.sendTransaction(transaction, own, options);
  const results = requireResults(transaction.rules, reply, steps.length);
  return steps.map((step, i) =>
    step[0] === "r" ? ["r", step[1], readResult(transaction, results[i]!, step[1])] : step,
  );
}

/** Whether the request has failed with the reply that a read gets for a missing key. */
const failsAsAbsent = ({ templates }: TemplateSession, reply: ParsedReply, key: string): boolean =>
  !isSuccess(reply.status) && isAbsent(templates.requests.read, reply, key);

/** @throws DefiniteError, because nothing has been changed yet */
async function readContextAnew(
  session: TemplateSession,
  key: string,
  options: OperationOptions,
): Promise<void> {
  try {
    await read(session, key, { ...options, onSiblings: undefined });
  } catch (error) {
    if (error instanceof UnreadSiblings || error instanceof DefiniteError) throw error;
    throw new DefiniteError(
      "unreachable",
      `the read for its context failed: ${errorMessage(error)}`,
    );
  }
}

/** @throws unless the reply is the store's own word that it has carried out the request */
function requireAcknowledged(
  { templates, forms, versions, nodes }: TemplateSession,
  reply: ParsedReply,
  { f, key }: { readonly f: Operation; readonly key: string },
): void {
  const spec = templates.requests[f]!;
  requireOk(spec, reply, key);
  if (spec.ok !== undefined || forms === undefined) return;

  // The random prefix of all first keys may happen to contain a word of the reply, such as "ok".
  const isData = (text: string): boolean =>
    (forms.isLearningWrites ? key === text : key.includes(text)) ||
    versions.isPartOfWritten(key, text) ||
    nodes.includes(text);
  if (forms.acknowledges(f, listTraits(reply, isData))) return;
  const advice = `if it means success, list it in ${templates.name}.${f}.ok`;
  throw new ExcusedReply("unknown-reply", `${describe(reply)} (${advice})`);
}

function toTransactionStep(step: MicroOp, { writesBy }: TransactionTemplate): TransactionStep {
  const [kind, key, value = null] = step;
  if (kind === "r") return { f: "read", key, value: null };
  if (kind === (writesBy === "write" ? "w" : "append")) return { f: writesBy, key, value };
  throw new DefiniteError("unsupported", `the transaction of the definition has no step ${kind}`);
}

/** The list in the reply to a transaction that has the result of each of its steps. */
function requireResults(rules: ReplyRules, reply: ParsedReply, count: number): readonly Json[] {
  requireOk(rules, reply, "");
  const results = followPointer(reply.json, rules.value ?? "", "");
  if (results !== undefined && isArray(results) && results.length === count) return results;

  const place = rules.value === undefined ? "" : ` at ${rules.value}`;
  throw new ExcusedReply(
    "unreadable-reply",
    `invalid reply (expected a list of ${count} results${place}): ${describe(reply)}`,
  );
}

/** What the read of a transaction has found. The transaction has succeeded, so no value means no key. */
function readResult({ readRules, writesBy }: TransactionTemplate, result: Json, key: string): Json {
  const reply = { status: 200, code: "", text: JSON.stringify(result), json: result, isJson: true };
  const reading = readReply(readRules, reply, key);
  if (reading.kind === "missing") return null;
  return writesBy === "append"
    ? requireList(readRules, reply, key)
    : requireValue(readRules, reply, key);
}
