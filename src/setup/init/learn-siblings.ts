/**
 * Finds out whether a store keeps concurrent writes side by side as siblings, where its replies have
 * them, and whether a write must send a context back to replace them.
 */

import { uniq } from "es-toolkit";
import { isObject, type Json } from "../../../checker/base/json.js";
import { formatList } from "../../../checker/base/text.js";
import { sleep } from "../../../nemesis/timeout.js";
import type { DatabaseDefinition } from "../../store/database/definition.js";
import {
  ask,
  type Entry,
  hasSucceeded,
  type SentRequest,
  shows,
} from "../../store/database/smoke-test/attempt.js";
import type { Mistake } from "../../store/database/smoke-test/mistake.js";
import { Sender } from "../../store/database/smoke-test/sender.js";
import { type Survey, VALUES } from "../../store/database/smoke-test/survey.js";
import { addDefaults, type HttpTemplate } from "../../store/database/templates/http.js";
import {
  followEach,
  generalizePointer,
  hasSiblings,
  listPlacesOfLists,
  mayHaveSiblings,
  NO_SIBLINGS,
  readEach,
} from "../../store/database/templates/siblings.js";
import { isJsonTemplate } from "../../store/database/templates/template.js";
import { decodeText } from "../../store/database/written-values.js";

/** A write that waits for the other side is not awaited for longer than this. */
const CUT_MS = 1000;
/** How long the nodes get after the cut to exchange the two writes. */
const EXCHANGE_MS = 2000;
/** Two writes that are sent together do not always overlap, so that is tried several times. */
const RACES = 5;

/**
 * Lists what the definition lacks for siblings, with a correction where that is known. `survey` is of a
 * smoke test that has passed. The cluster may need time to recover afterwards.
 */
export async function learnSiblings(survey: Survey): Promise<readonly Mistake[]> {
  const { templates, definition } = survey;
  if (templates === null || survey.rules("read").siblings === NO_SIBLINGS) return [];

  const lesson = hasSiblings(survey.rules("read"))
    ? null
    : (findListOfOne(survey) ??
      (await raceWrites(survey)) ??
      (await provokeSiblings(survey, "on two sides of a cut", "s")));
  const lessons = lesson === null ? [] : [lesson];
  const { http } = definition;
  const siblings = lesson?.correction ?? http?.read.siblings;
  if (http === undefined || typeof siblings !== "string") return lessons;

  const reading = { ...http, read: { ...http.read, siblings } };
  return [...lessons, ...(await learnContext(survey, reading))];
}

/** A key that was written once has one version. If that comes in a list of its own, others may join it. */
function findListOfOne(survey: Survey): Mistake | null {
  const place = generalizePointer(survey.rules("read").value);
  const isAlone = ({ reply, of }: SentRequest): boolean =>
    followEach(reply?.json, place!, of.key).length === 1;
  const read = place === null ? undefined : survey.shown.find(isAlone);
  if (read === undefined) return null;

  return describeSiblings(survey, read, place!, "a read returns its value in a list");
}

const describeSiblings = (
  { templates }: Survey,
  { lines }: SentRequest,
  place: string,
  problem: string,
): Mistake => ({
  field: [templates!.name, "read", "siblings"],
  problem,
  evidence: lines,
  correction: place,
  advice: `a write is not lost while it is among these versions; if they are something else, write siblings: ${NO_SIBLINGS}`,
});

/**
 * A store that reads from a quorum before it writes keeps nothing behind a cut. There, only writes at the
 * same time conflict.
 */
async function raceWrites(survey: Survey): Promise<Mistake | null> {
  for (let race = 0; race < RACES; race++) {
    const lesson = await provokeSiblings(survey, "at the same time", `t${race}`);
    if (lesson !== null) return (await listsEarlierValues(survey)) ? null : lesson;
  }
  return null;
}

/** The control of a race: whether a reply also has both values if one write has followed the other. */
async function listsEarlierValues(survey: Survey): Promise<boolean> {
  const sender = new Sender(survey, survey.definition, { needsReplies: true });
  const first = survey.entryOf(survey.writers[0]!, "o");
  const entries = [first, { ...first, value: VALUES.second }];
  for (const entry of entries) await sender.retry(ask("write", entry), hasSucceeded);

  const read = await sender.send(ask("read", first, survey.chooseReader(first.writer)));
  return findPlaceOfBoth(survey, read, entries) !== undefined;
}

/** Writes the new key with this suffix at two nodes, and looks for a reply that has both values. */
async function provokeSiblings(
  survey: Survey,
  how: "at the same time" | "on two sides of a cut",
  suffix: string,
): Promise<Mistake | null> {
  const { cluster, writers, readers } = survey;
  const [one, other] = writers;
  if (one === undefined || other === undefined) return null;

  const { network } = cluster.system;
  const needsCut = how === "on two sides of a cut";
  if (needsCut && network === undefined) return null;

  const first = survey.entryOf(one, suffix);
  const second = { ...first, writer: other, value: VALUES.second };
  const links = survey.nodes
    .filter((node) => needsCut && node !== one)
    .flatMap((node) => [[one, node] as const, [node, one] as const]);

  // A write that fails for lack of a quorum is often stored nevertheless, so its outcome does not matter.
  const sender = new Sender(survey, survey.definition, { timeoutMs: CUT_MS, needsReplies: true });
  try {
    await Promise.all(links.map(([from, to]) => network!.cut(from, to)));
    await sender.sendAll([ask("write", first), ask("write", second)]);
  } finally {
    await Promise.all(links.map(([from, to]) => network!.heal(from, to)));
  }

  const findPlace = (read: SentRequest) => findPlaceOfBoth(survey, read, [first, second]);
  const isConflict = (read: SentRequest): boolean =>
    findPlace(read) !== undefined || read.reply?.status === 300;
  const endMs = cluster.time.nowMs() + EXCHANGE_MS;
  for (;;) {
    const reads = await sender.sendAll(readers.map((node) => ask("read", first, node)));
    const read = reads.find(isConflict);
    if (read !== undefined) {
      const problem = `after writes to ${one} and ${other} ${how}, a read returned several versions`;
      const place = findPlace(read);
      if (place !== undefined) return describeSiblings(survey, read, place, problem);

      return {
        field: [survey.templates!.name, "read", "siblings"],
        problem: `${problem}, and kvtest cannot find their values`,
        evidence: read.lines,
        advice: "change the read so that it returns them as JSON, and say where in siblings",
      };
    }

    const agree = reads.every(({ value }) => value !== undefined && value === reads[0]!.value);
    if (agree || !needsCut || cluster.time.nowMs() >= endMs) return null;
    await sleep(EXCHANGE_MS / 10, cluster.time);
  }
}

/** The place of a list that has, together with the value that the definition reads, both values. */
function findPlaceOfBoth(
  survey: Survey,
  { reply, of, value }: SentRequest,
  entries: readonly Entry[],
): string | undefined {
  if (reply === null || !mayHaveSiblings(reply)) return undefined;

  return listPlacesOfLists(reply, of.key).find((place) => {
    const listed = readEach(survey.rules("read"), reply, place, of.key).map(decodeText);
    return entries.every((entry) => listed.includes(entry.value) || value === entry.value);
  });
}

/**
 * If a second write leaves the first beside it, tries each header and each member of the reply as the
 * context, under the same name in the write. The one with which a write replaces what was read is right.
 */
async function learnContext(survey: Survey, http: HttpTemplate): Promise<readonly Mistake[]> {
  const { writer } = survey.kept[0]!.of;
  const reader = survey.chooseReader(writer);
  let keys = 0;

  // Writes a new key twice, with a read after each write, and returns the last read.
  const overwrite = async (tried: HttpTemplate): Promise<SentRequest> => {
    const definition: DatabaseDefinition = { ...survey.definition, http: tried };
    const sender = new Sender(survey, definition, { needsReplies: true });
    const writeAndRead = async (entry: Entry): Promise<SentRequest> => {
      const write = await sender.retry(ask("write", entry), hasSucceeded);
      return hasSucceeded(write) ? sender.retry(ask("read", entry, reader), shows) : write;
    };
    const first = survey.entryOf(writer, `c${keys++}`);
    await writeAndRead(first);
    return writeAndRead({ ...first, value: VALUES.second });
  };
  const hasBoth = ({ reply, of }: SentRequest): boolean =>
    reply !== null &&
    readEach(http.read, reply, http.read.siblings!, of.key).some(
      (value) => decodeText(value) === survey.entryOf(writer).value,
    );

  const blind = await overwrite(http);
  if (!hasBoth(blind)) return [];

  const problem = "a write without a context leaves the earlier version beside it";
  const candidates = listContexts(http, blind);
  for (const { name, context, field, correction } of candidates) {
    const read = { ...http.read, context };
    const last = await overwrite({ ...http, read, write: { ...http.write, [field]: correction } });
    if (last.f !== "read" || !shows(last) || hasBoth(last)) continue;

    const advice = `each write sends back the ${name} of the latest read of its key, which replaces the versions of that read`;
    return [
      { field: ["http", "read", "context"], problem, correction: context, advice },
      { field: ["http", "write", field], problem, correction },
      ...listContexts(http, blind, "delete")
        .filter((one) => one.context === context && one.field === field)
        .map((one) => ({ field: ["http", "delete", field], problem, correction: one.correction })),
    ];
  }

  const names = uniq(candidates.map(({ name }) => name));
  const tried = names.length > 0 ? `, also with ${formatList(names, "or")}` : "";
  const advice =
    "if the store takes a context, say in context where a reply has it (a JSON pointer or a header), and write {context} into the write";
  return [
    { field: ["http", "read", "context"], problem: problem + tried, evidence: blind.lines, advice },
  ];
}

/** A part of a reply that may be the context, and a write or a delete that sends it back. */
interface ContextCandidate {
  readonly name: string;
  /** Its place, as in the field `context` of a read. */
  readonly context: string;
  /** The field of the write that carries it, and the value of that field. */
  readonly field: "headers" | "body" | "path";
  readonly correction: Json;
}

/** These headers describe a reply or its connection, and would break a request (RFC 9110, sections 6 to 10). */
const OWN_HEADERS_OF_HTTP = /^(content-.*|transfer-encoding|connection|keep-alive|date|server)$/;

/** A header goes back as a header, and a member of the reply as one of the body or as a parameter. */
function listContexts(
  http: HttpTemplate,
  read: SentRequest,
  f: "write" | "delete" = "write",
): readonly ContextCandidate[] {
  const request = http[f];
  if (request === undefined) return [];

  const { path, headers = {}, body = "" } = addDefaults(f, request);
  const inHeaders = read.headerNames
    .filter((name) => !OWN_HEADERS_OF_HTTP.test(name))
    .map((name): ContextCandidate => {
      // The pasted write may have an example of this header.
      const own = Object.keys(headers).find((one) => one.toLowerCase() === name) ?? name;
      const correction = { ...headers, [own]: "{context}" };
      return { name, context: name, field: "headers", correction };
    });

  const { json } = read.reply!;
  const members = Object.keys(isObject(json) ? json : {}).filter(
    (name) => !http.read.siblings!.startsWith(`/${name}/`),
  );
  const sendMembers = (field: "body" | "path", add: (name: string) => string) =>
    members.map((name) => ({ name, context: `/${name}`, field, correction: add(name) }));
  const hasMembers = isJsonTemplate(body) && /^\s*\{\s*"/.test(body);
  return [
    ...inHeaders,
    ...(hasMembers ? sendMembers("body", (name) => addMember(body, name)) : []),
    ...sendMembers("path", (name) => addParameter(path, name)),
  ];
}

/** Puts the context at the end of a query, and drops an example with its name. */
function addParameter(path: string, name: string): string {
  const [route, query] = path.split("?");
  const prefix = `${encodeURIComponent(name)}=`;
  const others = query?.split("&").filter((one) => !one.startsWith(prefix)) ?? [];
  return `${route}?${[...others, `${prefix}{context}`].join("&")}`;
}

/** Puts the context into a JSON object: in the place of an example with its name, or else at the end. */
function addMember(body: string, name: string): string {
  const member = JSON.stringify(name);
  const example = String.raw`(?:null|"[^"]*"|\{[^{}]*\}|\[[^[\]]*\])`;
  const escaped = member.replaceAll(/[^\w"]/g, "\\$&");
  const replaced = body.replace(
    new RegExp(String.raw`(${escaped}\s*:\s*)${example}`),
    "$1{context}",
  );
  return replaced === body ? body.replace(/\}\s*$/, `,${member}:{context}}`) : replaced;
}
