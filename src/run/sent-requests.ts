/** Records the requests that a walk draws while it runs, so that a rerun can send the same ones. */

import type { OpEvent } from "../../checker/history/event.js";
import type { Instruction, Trial } from "../core/trial.js";
import type { SentRequest } from "../core/workload/generator.js";

/**
 * Whether later requests or a proof may depend on what this instruction draws. Other requests follow
 * from the answers so far, or are so many that none of them matters.
 */
export function drawsRequests(instruction: Instruction): boolean {
  const isFew =
    instruction.kind === "send" ||
    (instruction.kind === "repeat" && instruction.count === undefined);
  return isFew && ["read", "write", "write-new"].includes(instruction.request);
}

export class SentRequests {
  /** The answers, by the position of their instruction, and then by their place in it. */
  readonly #answers = new Map<number, Map<number, OpEvent>>();

  /** A later answer in the same place replaces the earlier one. */
  note(position: number, place: number, answer: OpEvent): void {
    const ofInstruction = this.#answers.get(position) ?? new Map<number, OpEvent>();
    this.#answers.set(position, ofInstruction.set(place, answer));
  }

  /** Returns undefined if there is no request. */
  describe(): Trial["sent"] {
    const written = new Set<string>();
    const describeRequest = ({ f, key, value }: OpEvent): SentRequest | [] => {
      if (key === null) return [];
      if (f === "read" || f === "cas") return { access: f, key };
      if (value === null) return { access: "delete", key };

      const access = written.has(key) ? "overwrite" : "create";
      written.add(key);
      return { access, key };
    };

    const entries = inOrder(this.#answers).map(([position, answers]) => [
      position,
      inOrder(answers).flatMap(([, answer]) => describeRequest(answer)),
    ]);
    return entries.length === 0 ? undefined : Object.fromEntries(entries);
  }
}

const inOrder = <T>(map: ReadonlyMap<number, T>): [number, T][] =>
  [...map].sort(([a], [b]) => a - b);
