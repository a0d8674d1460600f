/**
 * Injects faults: fault + system -> what was done, how to undo it, and evidence of its effect.
 *
 * All faults of one system must go through one injector, which counts how many faults need each
 * link cut or node down. A link is healed and a node restarted only when no fault needs it
 * otherwise.
 */

import { errorMessage } from "../../checker/base/text.js";
import { definitionOf, type Fault } from "../fault.js";
import { NO_UNDO_JOURNAL } from "../host/undo-journal.js";
import type { InjectionResult, LinkName, NodeName, System } from "../system.js";
import { type Begin, InjectionContext, type InjectorOptions } from "./injection-context.js";

export type { InjectorOptions };

/**
 * Creates an injector for single faults without a schedule. Its `inject(fault)` resolves with what
 * was done, and with the function that undoes it.
 *
 * @param system what the faults act on
 * @param options timeouts in ms, the undo journal and the clock
 */
export const createInjector = (system: System, options: InjectorOptions = {}): Injector =>
  new Injector(system, options);

export class Injector {
  readonly #context: InjectionContext;

  constructor(system: System, options: InjectorOptions = {}) {
    this.#context = new InjectionContext(system, { journal: NO_UNDO_JOURNAL, ...options });
  }

  /**
   * Injects a fault, and never throws. Returns `unsupported` if the fault is impossible, and
   * `failed`, with changes reverted as far as possible, if an operation failed. Faults that stop
   * nodes, and actions, call `begin` just before they do.
   */
  async inject(fault: Fault, begin: Begin = () => undefined): Promise<InjectionResult> {
    try {
      const { f, ...fields } = fault;
      return await definitionOf(f).inject(this.#context, fields, begin);
    } catch (error) {
      return { kind: "failed", why: errorMessage(error) };
    }
  }

  /** Whether a delay holds a catch-up that no fault has interrupted yet. */
  get holdsCatchUp(): boolean {
    return this.#context.heldCatchUps.size > 0;
  }

  /**
   * Returns the link of a held catch-up that ends because these nodes are taken away, or null if there
   * is none. Each catch-up is returned once.
   */
  interruptCatchUp(nodes: readonly NodeName[]): LinkName | null {
    const { heldCatchUps } = this.#context;
    const link = [...heldCatchUps].find(
      ({ from, to }) => nodes.includes(from) || nodes.includes(to),
    );
    if (link !== undefined) heldCatchUps.delete(link);
    return link ?? null;
  }

  /**
   * Reverts everything that was changed, in parallel and despite errors. Returns the errors; an
   * empty list means that the system is back to normal. The next call retries what failed.
   */
  revertAll(): Promise<readonly Error[]> {
    return this.#context.revertAll();
  }
}
