/**
 * The last part of the preflight: finds out which shapes of keys and values a store accepts, and
 * whether it keeps them.
 */

import type { Json } from "../../../checker/base/json.js";
import { errorMessage } from "../../../checker/base/text.js";
import type { Remark } from "../../../checker/run/run-record.js";
import { type Shape, type ShapeName, SHAPES } from "../../../checker/shapes.js";
import type { Time } from "../../../nemesis/time.js";
import { shorten } from "../../core/exchange-text.js";
import { formatText, previewValue } from "../encoding.js";
import { AbsentOrFailed, readValue } from "../templates/template-client.js";
import { listPlaces, type Templates } from "../templates/protocols.js";
import { isOk, isSuccess } from "../templates/template.js";
import type { Attempt, Operate } from "./attempt.js";

/** A store whose requests work with plain keys and numbers. */
export interface TriedStore {
  /** Null if the store has a client, whose definition says what it can carry. */
  readonly templates: Templates | null;
  readonly operations: readonly string[];
  readonly keyPrefix: string;
  readonly time: Time;
  /** Whether a read must return the latest write. */
  readonly isFresh: boolean;
  /** Reads of keys that do not exist. */
  readonly missing: readonly (Attempt & { readonly of: { readonly key: string } })[];
  /**
   * Whether one shape is tried after the other, so that harm can be traced to one. That takes
   * longer.
   */
  readonly isOneByOne: boolean;
  /** Says what is wrong with the store now, such as that a node has exited, or null if it works. */
  readonly findHarm: () => Promise<string | null>;
  /**
   * The ways into the store, of which there is at least one. The clients take turns among them,
   * which saves time if each node is slow.
   */
  readonly accesses: readonly Access[];
}

/** A node that accepts writes, and one at which they show. */
interface Access {
  readonly write: (operate: Operate) => Promise<Attempt>;
  /** Repeats the attempt for a while, until it is done. */
  readonly read: (operate: Operate, isDone: (attempt: Attempt) => boolean) => Promise<Attempt>;
}

/**
 * - untested: the store or a request cannot carry the shape.
 * - changed: the store has returned another value than it got.
 * - missing: the store has lost the value, unless the reads were stale.
 */
type Problem = { readonly kind: "untested" | "changed" | "missing"; readonly why: string };

const untested = (why: string): Problem => ({ kind: "untested", why });

/** The number of concurrent clients. It is small, because small servers queue few connections. */
const CLIENTS = 4;
/** No shape is begun after this time. */
const WAIT_MS = 20_000;

export interface TriedShapes {
  readonly untested: readonly Remark[];
  readonly changed: readonly Remark[];
  /**
   * What ended the attempts, or null if the store still works. The shape that did the harm is known
   * only if the shapes were tried one by one.
   */
  readonly harm: { readonly shape: ShapeName | null; readonly why: string } | null;
}

/** A shape that is neither `untested` nor `changed` was kept, or is left to the run to judge. */
export async function tryShapes(
  names: readonly ShapeName[],
  store: TriedStore,
): Promise<TriedShapes> {
  const deadlineMs = store.time.nowMs() + WAIT_MS;
  let count = 0;
  // A problem counts only if it repeats with other keys.
  const tryTwice = async (shape: Shape, access: Access): Promise<Problem | null> => {
    const tryOnce = () => tryShape(shape, `${count++}s`, { ...store, ...access });
    return (await tryOnce()) && tryOnce();
  };

  const controls = new Map<string, Promise<Problem | null>>();
  const judge = async (shape: Shape, access: Access): Promise<Problem | null> => {
    if (store.time.nowMs() > deadlineMs) {
      return untested(`the store did not answer within ${WAIT_MS / 1000} s`);
    }
    const obstacle = findObstacle(shape, store);
    if (obstacle !== null) return untested(obstacle);

    // A store that converts every text or boolean does not have this type, which is no defect.
    const type = typeof sampleOf(shape);
    const control: Shape =
      type === "number" ? { pads: ["a", "b"] } : { first: type === "string" ? "v" : true };
    if (!controls.has(type)) controls.set(type, tryTwice(control, access));
    const failed = await controls.get(type)!;
    return failed === null
      ? tryTwice(shape, access)
      : untested(`the store does not keep a plain ${type}: ${failed.why}`);
  };

  const problems = new Map<ShapeName, Problem | null>();
  const pending = names.values();
  let harm = null as TriedShapes["harm"];
  const lookForHarm = async (shape: ShapeName | null): Promise<void> => {
    const found = await store.findHarm();
    if (found === null) return;
    const why =
      shape === null ? found : `after ${describeSample(SHAPES[shape])} was sent, ${found}`;
    harm ??= { shape, why };
  };

  const work = async (_: unknown, client: number): Promise<void> => {
    const access = store.accesses[client % store.accesses.length]!;
    for (const name of pending) {
      problems.set(
        name,
        harm === null ? await judge(SHAPES[name], access) : untested("the store no longer worked"),
      );
      if (harm === null && (store.isOneByOne || problems.get(name) !== null)) {
        await lookForHarm(store.isOneByOne ? name : null);
      }
    }
  };
  await Promise.all(Array.from({ length: store.isOneByOne ? 1 : CLIENTS }, work));
  if (harm === null && names.length > 0) await lookForHarm(null);

  const list = (...kinds: readonly (Problem["kind"] | false)[]): readonly Remark[] =>
    names.flatMap((what) => {
      const problem = problems.get(what);
      return problem && kinds.includes(problem.kind) ? { what, why: problem.why } : [];
    });
  return { untested: list("untested"), changed: list("changed", store.isFresh && "missing"), harm };
}

const sampleOf = ({ first, value }: Shape): Json => first ?? value?.(1) ?? 1;
const describeSample = (shape: Shape): string =>
  shape.pads === undefined
    ? `the value ${previewValue(sampleOf(shape))}`
    : `a key with ${previewValue(shape.pads[0])}`;
const isWord = (text: string): boolean => /^\w+$/.test(text);

/** Why the requests cannot carry the shape, whatever the store does. */
function findObstacle(shape: Shape, { templates, missing }: TriedStore): string | null {
  if (templates === null) return null;
  const { read } = templates.requests;
  const text = shape.pads?.[0] ?? formatText(sampleOf(shape));
  const places = listPlaces(templates, shape.pads === undefined ? "value" : "key");
  const isInText = places.includes("text") || read.value?.includes("{value}") === true;
  if (!isWord(text) && isInText) return "a request or reply has them in a header or in plain text";
  if (text === "" && places.some((place) => place !== "json")) {
    return "only a JSON body can carry it";
  }

  const looksMissing = missing.some(({ reply, of }) => {
    if (reply === null) return false;
    // Outside of HTTP, `absent` describes the whole reply, which says no more than its empty value
    // unless `ok` excludes it.
    const rules = reply.code === undefined ? read : { ...read, absent: [] };
    return readValue(rules, reply, of.key, (one) => one === text) === text;
  });
  return looksMissing ? "the store returns the same for a key that does not exist" : null;
}

/** Sends every request with this shape. Resolves with null if all is well. */
async function tryShape(
  shape: Shape,
  id: string,
  store: TriedStore & Access,
): Promise<Problem | null> {
  const { templates, operations } = store;
  const { pads, isPaddedAtEnd = false } = shape;
  const pad = (name: string, text: string): string => (isPaddedAtEnd ? name + text : text + name);
  const entries: readonly (readonly [string, Json])[] =
    pads === undefined
      ? [[store.keyPrefix + id, sampleOf(shape)]]
      : [pad("0", pads[0]), pad("1", pads[0]), pad("0", pads[1])].map((name, i) => [
          store.keyPrefix + id + name,
          731_001 + i,
        ]);
  const [key, value] = entries[0]!;

  const refuse = (f: string, attempt: Attempt): Problem =>
    untested(`the ${f} failed: ${describeFailure(attempt)}`);
  for (const [name, held] of entries) {
    const write = await store.write((client, options) => client.write(name, held, options));
    if (write.value === undefined) return refuse("write", write);
  }

  for (const [name, held] of entries) {
    const shows = (one: Attempt): boolean => one.value !== undefined && isSame(one.value, held);
    const isDone = (one: Attempt): boolean => (one.value ?? null) !== null;
    const read = await store.read((client, options) => client.read(name, options), isDone);
    // Outside of HTTP a reply of an unknown form proves nothing. It may be the first of several
    // lines.
    const isAnswer =
      read.reply !== null &&
      read.reply.code === undefined &&
      isOk(templates?.requests.read ?? {}, read.reply, name);
    if (read.value === undefined && (!isAnswer || read.error instanceof AbsentOrFailed)) {
      return refuse("read", read);
    }
    if (!shows(read)) return explainRead(shape, held, read, templates);
  }

  // A template may spell the key or value differently here. A refusal would then look like a lie.
  if (operations.includes("cas")) {
    const cas = await store.write((client, options) => client.cas!(key, value, value, options));
    if (cas.value === undefined) return refuse("compare-and-set", cas);
  }
  if (operations.includes("dump")) {
    const dump: Operate = async (client, options) =>
      (await client.dump!({ ...options, prefix: key }))[key] ?? null;
    const shows = (one: Attempt): boolean => one.value !== undefined && isSame(one.value, value);
    if (!shows(await store.read(dump, shows))) {
      return untested("the dump does not show them as they were written");
    }
  }

  if (!operations.includes("delete") || pads === undefined) return null;
  const deleted = await store.write((client, options) => client.delete!(key, options));
  if (deleted.value === undefined) return refuse("delete", deleted);
  if (templates === null || new Set(listPlaces(templates, "key")).size === 1) return null;
  const isGone = (one: Attempt): boolean => one.value === null;
  const read = await store.read((client, options) => client.read(key, options), isGone);
  return isGone(read)
    ? null
    : untested("the delete does not seem to name the same key as the write");
}

const isSame = (found: Json, sent: Json): boolean =>
  found !== null && formatText(found) === formatText(sent);

const describeFailure = ({ error }: Attempt): string => shorten(errorMessage(error), 80);

/** Explains a read that was answered, but not with the value that was sent. */
function explainRead(
  shape: Shape,
  sent: Json,
  { node, value, reply }: Attempt,
  templates: Templates | null,
): Problem {
  const found =
    value === undefined ? `the reply ${previewValue(reply!.text)}` : previewValue(value);
  const pad = shape.pads?.[0];
  const to = pad === undefined ? "" : ` to one of three similar keys with ${previewValue(pad)}`;
  const why = `${previewValue(sent)} was written${to}, but ${node} returned ${value === null ? "nothing" : found}`;

  const places = new Set(templates && listPlaces(templates, "key"));
  let isUndecided: boolean;
  if (pad === undefined) {
    // Servers need not decode a URL, and many leave empty members out of a reply.
    const escaped = encodeURIComponent(formatText(sent));
    const isStillEscaped = escaped !== formatText(sent) && reply!.text.includes(escaped);
    const looksEmpty = sent === "null" || (!sent && value !== null);
    isUndecided =
      isStillEscaped || ((value ?? null) === null && isSuccess(reply!.status) && looksEmpty);
  } else {
    const splitsPath = pad.includes("/") && places.has("path");
    const mayBeSpelledDifferently = !isWord(pad) && typeof value !== "number" && places.size > 1;
    isUndecided = splitsPath || mayBeSpelledDifferently;
  }
  return isUndecided
    ? untested(`${why}, which may be due to the request or the format of the reply`)
    : { kind: value === null ? "missing" : "changed", why };
}
