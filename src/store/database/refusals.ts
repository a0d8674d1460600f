/**
 * Learns which replies to request templates say something about a key. Many stores answer 409 both
 * for "the value is another one" and for "try again", and only the first may be checked.
 *
 * A refusal is the reply to a compare-and-set that does not match, or to the delete of an absent
 * key. Its form is a regular expression that fits the reply for any key, value and version.
 */

import { countEach } from "../../../checker/base/lists.js";
import { formatList } from "../../../checker/base/text.js";
import { PLAIN_KEY } from "../../../checker/edge-cases.js";
import type { Json } from "../../../checker/history/event.js";
import { isMismatchError } from "../../../checker/history/outcome.js";
import type { DataCoverage } from "../../../checker/run/run-record.js";
import { type Completion, OWN_PREFIX, overrideClient } from "../../core/client.js";
import type { ClusterClients, StartContext } from "../../core/database.js";
import { PROBE_PREFIX } from "../../core/encoding.js";
import type { Invocation } from "../../core/workload/generator.js";
import type { ChosenDatabase } from "./configure.js";
import { findTemplates } from "./templates/protocols.js";

/** The errors that are known to be claims about a key. */
interface KnownRefusals {
  /** The forms of the replies to a compare-and-set that cannot match. */
  readonly cas: readonly RegExp[];
  /** The nodes that did not show their refusal, for a key with a value or for one without. */
  readonly unlearned: readonly string[];
  /** False if the store says that it found nothing even when it has deleted a key. */
  readonly isDeleteTruthful: boolean;
}

/** Comes before each advice that stops the check of a refusal, because a long text may lose its end. */
const HIDES_REFUSALS = "If that is a definite refusal, the following change would hide a real bug.";

const KEY = `${PROBE_PREFIX}Refusal`;
/** Values that replies are unlikely to contain for another reason. */
const HELD = 731_907;
const EXPECTED = 964_237;
const REPLACEMENT = 953_137;

/**
 * A reply counts as the true refusal once it leads all other replies together by this many. If a
 * store is busy at every fifth request, the wrong reply wins once in a thousand times.
 */
const LEAD = 5;
const ATTEMPTS_MAX = 30;

/**
 * Returns clients whose error "mismatch" can be relied on, and remarks on the refusals that stay
 * unchecked. A client in code needs no learning, because it chooses that error itself.
 */
export async function confirmRefusals(
  clients: ClusterClients,
  { definition, locate }: ChosenDatabase,
  { test, signal }: StartContext,
): Promise<
  { readonly clients: ClusterClients } & Pick<DataCoverage, "untested" | "refusalAdvice">
> {
  const templates = findTemplates(definition);
  if (templates === null) {
    const refusalAdvice = `${HIDES_REFUSALS} If the database meant "try again", the client must report "conflict" instead of "mismatch".`;
    return test.database.isBuiltIn ? { clients } : { clients, refusalAdvice };
  }

  const { cas, deleteRate } = test.workload.options;
  const hasCas = templates.requests.cas !== undefined && cas !== false;
  const kinds: string[] = [];
  if (hasCas) kinds.push("cas");
  if (deleteRate) kinds.push("delete");
  const known = await learnRefusals(clients, kinds, signal);

  const field = [templates.name, "cas"];
  const place = [locate?.(field), field.join(".")].filter(Boolean).join(": ");
  const change =
    templates.requests.cas?.mismatch === undefined
      ? 'add "notDone: [404, 409, 412]"'
      : 'rename "mismatch" to "notDone"';
  return {
    clients: {
      ...clients,
      open(...args) {
        const client = clients.open(...args);
        return overrideClient(client, {
          invoke: async (op, index) => dropUnknownClaim(known, op, await client.invoke(op, index)),
        });
      },
    },
    untested: kinds.flatMap((kind) => describeUnchecked(kind, known) ?? []),
    refusalAdvice: `${HIDES_REFUSALS} If the store gives the same reply for "try again", ${change} in ${place}.`,
  };
}

/** Says which refusals of this kind of operation are not checked, or returns null if all are. */
function describeUnchecked(kind: string, { cas, unlearned, isDeleteTruthful }: KnownRefusals) {
  const isKnown = kind === "cas" ? cas.length > 0 : isDeleteTruthful;
  if (!isKnown) {
    return { what: `the refusals of ${kind}`, why: "no reply is known to mean only that" };
  }
  if (kind !== "cas" || unlearned.length === 0) return null;

  return {
    what: `some refusals of cas at ${formatList(unlearned)}`,
    why: "their form could not be learned before the faults",
  };
}

/**
 * Sends requests whose right answer is known to each node, one at a time. `kinds` names the
 * operations to try.
 */
export async function learnRefusals(
  clients: ClusterClients,
  kinds: readonly string[],
  signal?: AbortSignal,
): Promise<KnownRefusals> {
  const forms = new Set<string>();
  const unlearned = new Set(clients.homes);
  let isDeleteTruthful = false;

  // Each node is asked, because a node that forwards requests may wrap the reply of the leader in
  // words of its own.
  for (const [i, home] of clients.homes.entries()) {
    if (kinds.length === 0 || signal?.aborted === true) break;

    const client = clients.open(home, null);
    const send = (f: string, key: string, value: Json) =>
      client.invoke({ f, key, value, process: -1, time: 0 });
    try {
      if (!(await succeeds(() => send("write", KEY + i, HELD)))) continue;

      // A node that refuses even a cas that must match is busy, and cannot show its true refusal.
      const hasSwapped =
        kinds.includes("cas") && (await succeeds(() => send("cas", KEY + i, [HELD, HELD])));
      if (hasSwapped) unlearned.delete(home);
      for (const key of hasSwapped ? [KEY + i, `${KEY}Absent`] : []) {
        const form = await findUsualForm(() => send("cas", key, [EXPECTED, REPLACEMENT]), forms);
        if (form === null) unlearned.add(home);
        else forms.add(form);
      }

      if (kinds.includes("delete") && !isDeleteTruthful) {
        isDeleteTruthful = await succeeds(async (attempt) => {
          // The delete before may have taken effect although it failed.
          if (attempt > 0) await send("write", KEY + i, HELD);
          return send("write", KEY + i, null);
        });
        // The store may acknowledge the delete of an absent key in other words.
        await send("write", KEY + i, null);
      }
    } finally {
      client.close();
    }
  }

  return {
    cas: [...forms].map((form) => new RegExp(`^${form}$`)),
    unlearned: [...unlearned],
    isDeleteTruthful,
  };
}

/** Repeats a request that must succeed, so that one timeout does not turn a check off. */
async function succeeds(send: (attempt: number) => Promise<Completion>): Promise<boolean> {
  for (let attempt = 0; attempt < LEAD; attempt++) {
    if ((await send(attempt)).type === "ok") return true;
  }
  return false;
}

/** Repeats a request that must be refused. Resolves with null if no refusal stands out. */
async function findUsualForm(
  send: () => Promise<Completion>,
  known: ReadonlySet<string>,
): Promise<string | null> {
  const seen: (string | null)[] = [];
  while (seen.length < ATTEMPTS_MAX) {
    const { error = "" } = await send();
    const form = isMismatchError(error) ? toForm(error) : null;
    if (form !== null && known.has(form)) return form;

    seen.push(form);
    const count = countEach(seen).get(form)!;
    const otherReplies = seen.length - count;
    if (count - otherReplies >= LEAD) return form;
  }
  return null;
}

/**
 * The parts of a reply, each with the pattern that stands for it in a form. A part whose pattern is
 * null must appear literally. The first part that fits counts.
 */
const PARTS: readonly (readonly [part: string, pattern: string | null])[] = [
  [String.raw`\w*${KEY}\w+`, String.raw`(?:${OWN_PREFIX}|${PLAIN_KEY}).*`],
  // Every value of a workload has a digit, or is one of these words, or is empty.
  [`"?(?:${HELD}|${EXPECTED}|${REPLACEMENT})"?`, String.raw`(?:\D*\d.*|"?(?:[Nn]ull|[Ff]alse)?"?)`],
  // A code is part of the meaning, and so is a number that is the whole reply.
  [String.raw`(?:code|status|err|error|errno|exit|HTTP|^mismatch)[": =]+(?!${HELD})-?\d+`, null],
  // Other numbers are versions, times, ids or the names of nodes.
  [String.raw`[\w.-]*\d[\w.-]*`, String.raw`[\w.-]*\d[\w.-]*`],
  [String.raw`\W`, null],
];
const ANY_PART = new RegExp(PARTS.map(([part]) => `(${part})`).join("|"), "gi");

/** The source of a regular expression that matches this error for any key, value and version. */
const toForm = (error: string): string =>
  error.replaceAll(ANY_PART, (text, ...groups: readonly unknown[]) => {
    const [, pattern] = PARTS[groups.findIndex((group) => group !== undefined)]!;
    return pattern ?? text.replaceAll(/\W/g, "\\$&");
  });

/** A reply that is not a known refusal becomes a conflict, which claims nothing. */
function dropUnknownClaim(
  known: KnownRefusals,
  { f }: Invocation,
  completion: Completion,
): Completion {
  const { error = "" } = completion;
  if (!isMismatchError(error)) return completion;

  const isKnown = f === "cas" ? known.cas.some((form) => form.test(error)) : known.isDeleteTruthful;
  if (isKnown) return completion;

  // Whether or not such a delete has found the key, it is gone now.
  const type = f === "write" && completion.type === "fail" ? "ok" : completion.type;
  return {
    ...completion,
    type,
    error: error.replace("mismatch", "conflict"),
    excuse: type === "ok" ? undefined : "unknown-refusal",
  };
}
