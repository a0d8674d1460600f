/**
 * The operations of all models and workloads, each declared once. The reader, the detection of the
 * model, the check `tested` and the explanations all ask this table.
 */

/** What an operation takes, what it answers, and whether it can change the object. */
export interface Signature {
  /**
   * - `value`: what it stores.
   * - `pair`: what it expects, and what it stores.
   * - `range`: a range of keys.
   */
  readonly argument: "none" | "value" | "pair" | "range" | "other";
  /**
   * - `none`: only that it succeeded.
   * - `value`: what the object holds; null if there is nothing.
   * - `element`: the next element; null if there is none.
   * - `condition`: that its condition held. After false it changed nothing.
   * - `flag`: true or false, if it answers at all.
   * - `other`: anything else, if it answers at all.
   */
  readonly answer: "none" | "value" | "element" | "condition" | "flag" | "other";
  readonly writes: boolean;
}

/** Signatures by the name of the operation (`f`). */
export type Signatures = { readonly [f: string]: Signature };

const READ: Signature = { argument: "none", answer: "value", writes: false };
const STORE: Signature = { argument: "value", answer: "none", writes: true };
const SWAP: Signature = { argument: "pair", answer: "condition", writes: true };
const TAKE: Signature = { argument: "none", answer: "element", writes: true };
const PEEK: Signature = { argument: "none", answer: "element", writes: false };
const TRY: Signature = { argument: "other", answer: "condition", writes: true };
const UPDATE: Signature = { argument: "other", answer: "other", writes: true };
const PRIORITY_QUEUE = { insert: STORE, poll: TAKE, peek: PEEK };

/**
 * The operations of each model. If several models support the operations of a history equally well,
 * the first one is suggested.
 */
export const MODEL_OPERATIONS = {
  register: { read: READ, write: STORE },
  "cas-register": { read: READ, write: STORE, cas: SWAP },
  kv: {
    get: READ,
    read: READ,
    put: STORE,
    set: STORE,
    write: STORE,
    delete: { argument: "none", answer: "flag", writes: true },
    append: STORE,
    cas: SWAP,
    "versioned-put": SWAP,
    "versioned-get": READ,
    scan: { argument: "range", answer: "other", writes: false },
  },
  "multi-register": { txn: UPDATE },
  lock: { acquire: TRY, release: TRY },
  semaphore: { increment: { argument: "other", answer: "none", writes: true }, decrement: TRY },
  set: {
    add: { argument: "value", answer: "flag", writes: true },
    remove: { argument: "other", answer: "flag", writes: true },
    contains: { argument: "other", answer: "flag", writes: false },
    read: READ,
  },
  queue: { enqueue: STORE, dequeue: TAKE, peek: PEEK },
  stack: { push: STORE, pop: TAKE, peek: PEEK },
  "priority-queue": PRIORITY_QUEUE,
  "max-priority-queue": PRIORITY_QUEUE,
  counter: {
    increment: UPDATE,
    decrement: UPDATE,
    add: { ...UPDATE, argument: "value" },
    read: READ,
  },
  list: { append: STORE, read: READ },
} as const satisfies { readonly [model: string]: Signatures };

/** Further operations, which only the checkers of workloads know. */
const WORKLOAD_OPERATIONS: Signatures = {
  transfer: { argument: "other", answer: "none", writes: true },
  inc: UPDATE,
  broadcast: STORE,
  send: UPDATE,
  poll: { ...PEEK, argument: "other" },
  replay: { argument: "other", answer: "other", writes: false },
  "check-lock": { argument: "other", answer: "other", writes: false },
  watch: { argument: "other", answer: "other", writes: false },
};

/**
 * The signature of each name across all models and workloads. Where the declarations of a name
 * differ, it has only what they have in common.
 */
const COMMON = new Map<string, Signature>();
for (const signatures of [...Object.values<Signatures>(MODEL_OPERATIONS), WORKLOAD_OPERATIONS]) {
  for (const [f, one] of Object.entries(signatures)) {
    const known = COMMON.get(f) ?? one;
    COMMON.set(f, {
      argument: known.argument === one.argument ? one.argument : "other",
      answer: known.answer === one.answer ? one.answer : "other",
      writes: known.writes && one.writes,
    });
  }
}

/**
 * What the name of an operation says about it before the model is known. Returns null if no model
 * or workload declares the name.
 */
export const signatureOf = (f: string): Signature | null => COMMON.get(f) ?? null;

export const answerOf = (f: string): Signature["answer"] => signatureOf(f)?.answer ?? "other";

/** Whether an operation returns a value of the object: a read, or the removal of an element. */
export const returnsValue = (f: string): boolean =>
  answerOf(f) === "value" || answerOf(f) === "element";

/** The steps `[name, key, value]` of transactions, by what they do to the key. */
const STEPS = {
  read: ["r", "read"],
  predicate: ["scan", "rp"],
  write: ["w", "write", "insert", "delete"],
};

export const isPredicateStep = (name: unknown): boolean =>
  STEPS.predicate.some((one) => one === name);
export const isReadStep = (name: unknown): boolean =>
  STEPS.read.some((one) => one === name) || isPredicateStep(name);
export const isWriteStep = (name: unknown): boolean => STEPS.write.some((one) => one === name);

/**
 * The steps that the isolation checker reads. Knossos' `read` and `write` belong to the model
 * multi-register.
 */
export const ISOLATION_STEPS: readonly string[] = ["append", ...Object.values(STEPS).flat()].filter(
  (name) => name !== "read" && name !== "write",
);
