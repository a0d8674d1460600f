/**
 * One-line explanations of anomaly names.
 *
 * Names are from Adya (1999) where he has one. The name of a cycle has three parts: its kinds of dependencies (`G2`),
 * `-item` if all dependencies concern single keys and none a predicate, and the additional order that closes it:
 * `-process` or `-realtime`.
 */

const CYCLES: { readonly [base: string]: string } = {
  G0: "A cycle of transactions that overwrote each other's writes.",
  G1c: "A cycle of transactions that each read or overwrote what the one before wrote.",
  "G-single": "A transaction missed a write of another transaction that came before it.",
  "G-nonadjacent": "A cycle in which several transactions missed a write, but no two in a row.",
  G2: "A cycle in which two transactions in a row missed a write of the next.",
};

const OTHERS: { readonly [type: string]: string } = {
  G1a: "Aborted read: a transaction read a write of a transaction that aborted.",
  G1b: "Intermediate read: a transaction read a value that its writer replaced before it committed.",
  "lost-update": "Several transactions updated the same version of a key, so all but one update were lost.",
  internal: "A read contradicts what the same transaction had read or written before.",
  "dirty-update": "A committed write was applied on top of an aborted one.",
  "duplicate-elements": "A list holds an element more than once, although it was appended once.",
  "incompatible-order": "Reads show the elements of a list in different orders.",
  "skipped-append": "A list holds an append of a transaction without the one that this transaction made before.",
  "future-read": "A transaction read a value before it wrote that value itself.",
  "wrong-row": "A read by predicate returned a row that does not match, or lacks one that always did.",
  "garbage-read": "A transaction read a value that was never written.",
};

const ORDERS: { readonly [suffix: string]: string } = {
  "": "",
  "-process": " The cycle includes the order of transactions of one client.",
  "-realtime": " The cycle includes real time: a transaction that completed before another began came first.",
};

/** One or two sentences; null for an unknown name. */
export const explainAnomalyName = (type: string): string | null => {
  const other = Object.hasOwn(OTHERS, type) ? OTHERS[type] : undefined;
  if (other !== undefined) return other;
  if (type.endsWith("-cycle-exists"))
    return "These transactions contradict the level, but there is no short explanation.";
  const [, base = "", item = "", order = ""] =
    /^(G0|G1c|G-single|G-nonadjacent|G2)(-item)?(-process|-realtime)?$/.exec(type) ?? [];
  const cycle = CYCLES[base];
  if (cycle === undefined) return null;
  const predicate = base === "G0" || base === "G1c" || item !== "" ? "" : " The cycle includes a predicate.";
  return `${cycle}${predicate}${ORDERS[order] ?? ""}`;
};
