/**
 * Finds invalid updates: of aborted writes (dirty update), and of the same version by several
 * transactions (lost update).
 */

import {
  FAIL,
  INFO,
  listRead,
  NOTHING,
  OK,
  READ,
  type TxnHistory,
  WRITE,
} from "../history/transaction-columns.js";
import { INITIAL, type InferredAnomalies } from "./inferred-anomaly.js";
import { lastRead, type VersionLists } from "./version-lists.js";
import type { Writers } from "./writers.js";

/** Finds committed writes that replaced an aborted one, directly or through other aborted ones. */
export const checkDirtyUpdates = (
  history: TxnHistory,
  writers: Writers,
  versions: VersionLists,
  findings: InferredAnomalies,
): void => {
  versions.order.forEach((order, key) => {
    if (!order.some((element) => writers.failed[element]! >= 0)) return;

    // While `aborted` is set, `txns` and `elements` hold the writes since the first aborted one
    // that no committed write has followed yet.
    let aborted = false;
    let txns: number[] = [];
    let elements: number[] = [];
    for (const element of order) {
      const failed = writers.failed[element]!;
      const writer = failed >= 0 ? failed : writers.writer[element]!;
      // Values that were never written are reported separately, and say nothing about the order of
      // writes.
      const type = writer < 0 ? INFO : (history.txnType[writer] ?? INFO);
      if (type === INFO) {
        if (aborted && writer >= 0) {
          txns.push(writer);
          elements.push(element);
        }
        continue;
      }

      if (type === OK && aborted) {
        findings.add("dirty-update", {
          kind: "dirty-update",
          key,
          txns: [...txns, writer],
          elements: [...elements, element],
        });
      }
      if (type === FAIL && aborted) {
        txns.push(writer);
        elements.push(element);
      } else {
        aborted = type === FAIL;
        txns = [writer];
        elements = [element];
      }
    }
  });
};

/**
 * Finds committed transactions that read the same version of a key and then wrote the key.
 * `ambiguous` has the reads whose version is unknown.
 */
export const checkLostUpdates = (
  history: TxnHistory,
  { mops }: Writers,
  findings: InferredAnomalies,
  ambiguous?: ReadonlyMap<number, unknown>,
): void => {
  const { txnType, mopKind, mopKey, elements } = history;
  const { revisits, txnOf, before } = mops;
  const isList = history.workload === "list-append";
  const branches = new Int32Array(history.keys);
  for (const key of history.listKey) branches[key] = branches[key]! + 1;

  // Each version has a slot: its element or, for the initial state, a slot after all elements.
  // `first` has the first transaction that updated the version in each slot. A group of updaters
  // is usually created only when a second transaction updates the version.
  const first = new Int32Array(elements + history.keys).fill(-1);
  const groups = new Map<number | string, { key: number; version: number; txns: number[] }>();

  for (let i = 0; i < revisits.length; i++) {
    const mop = revisits[i]!;
    const txn = txnOf[mop]!;
    if (mopKind[mop] !== WRITE || txnType[txn] !== OK) continue;

    // The first write of a key updates what the first read returned.
    let read = before[mop]!;
    while (mopKind[read] === READ && before[read]! >= 0) read = before[read]!;
    if (mopKind[read] !== READ || ambiguous?.has(read) === true) continue;

    const key = mopKey[mop]!;
    const version = isList ? lastRead(history, read) : (history.mopTarget[read] ?? NOTHING);
    const slot = version === INITIAL ? elements + key : version;

    // If reads of a key contradict each other, versions with the same last element may still
    // differ.
    const hasBranches = isList && branches[key]! > 1;
    const groupId = hasBranches ? `${slot} ${JSON.stringify(listRead(history, read))}` : slot;
    const group = groups.get(groupId);
    if (group !== undefined) group.txns.push(txn);
    else if (hasBranches) groups.set(groupId, { key, version, txns: [txn] });
    else if (first[slot]! < 0) first[slot] = txn;
    else groups.set(groupId, { key, version, txns: [first[slot]!, txn] });
  }

  for (const group of groups.values()) {
    if (group.txns.length > 1) findings.add("lost-update", { kind: "lost-update", ...group });
  }
};
