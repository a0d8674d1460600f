/** Reduces what the nodes have said about themselves to what has changed. Pure. */

import { union, uniqBy } from "es-toolkit";
import type { History } from "../../../checker/history/operation.js";
import { listStatuses, type NodeStatus } from "../../../checker/run/run-record.js";
import { escapeInvisible } from "./format.js";

export interface StatusChange {
  /** When the answer came, in nanoseconds since the start of the run. */
  readonly time: number;
  readonly node: string;
  /** Such as `role: follower → leader, term: 1 → 2`. */
  readonly text: string;
}

type Fields = NonNullable<NodeStatus["fields"]>;

/** The changes between two events, and those that each node has reported next. */
export function listStatusChanges(
  history: History,
  { from, to }: { readonly from: number; readonly to: number },
): readonly StatusChange[] {
  const later = listStatuses(history).filter(({ index }) => index > from);
  const statuses = [
    ...later.filter(({ index }) => index <= to),
    ...uniqBy(
      later.filter(({ index }) => index > to),
      ({ node }) => node,
    ),
  ];

  // A field that is the same always and everywhere, such as a version, would bury the others.
  const answers = statuses.flatMap(({ fields }) => (fields === undefined ? [] : [fields]));
  const names = [...new Set(answers.flatMap((fields) => Object.keys(fields)))];
  const varying = names.filter((name) => answers.some((one) => one[name] !== answers[0]![name]));

  const changes = new StatusChanges(varying.length > 0 ? varying : names);
  return statuses.flatMap((status) => {
    const text = changes.describe(status);
    return text === null ? [] : { time: status.time, node: status.node, text };
  });
}

/** Compares each status with the one that its node gave before. */
export class StatusChanges {
  readonly #shown: readonly string[] | undefined;
  readonly #fields = new Map<string, Fields>();
  readonly #silent = new Set<string>();

  /** @param shown the names of the fields that count. Default: all. */
  constructor(shown?: readonly string[]) {
    this.#shown = shown;
  }

  /** Returns null if nothing has changed. */
  describe({ node, fields, error = "unknown cause" }: NodeStatus): string | null {
    const wasSilent = this.#silent.has(node);
    if (fields === undefined) {
      this.#silent.add(node);
      return wasSilent ? null : escapeInvisible(`no answer (${error})`);
    }

    const before = this.#fields.get(node);
    this.#fields.set(node, fields);
    this.#silent.delete(node);

    const format = (of: Fields, name: string): string =>
      Object.hasOwn(of, name) ? String(of[name]) || '""' : "(absent)";
    const parts = union(Object.keys(fields), Object.keys(before ?? {}))
      .filter((name) => this.#shown?.includes(name) ?? true)
      .filter((name) => before === undefined || format(before, name) !== format(fields, name))
      .map(
        (name) => `${name}: ${before ? `${format(before, name)} → ` : ""}${format(fields, name)}`,
      );
    if (parts.length > 0) return escapeInvisible(parts.join(", "));
    return wasSilent ? "answers again, as before" : null;
  }
}
