/**
 * The actions of an operator, such as a compaction or a change of members. A fault has only the name
 * of an action, and the system has its command. The evidence is what the command reports.
 */

import { errorMessage, formatCount } from "../../checker/base/text.js";
import type { FaultDefinition } from "../fault-definition.js";
import {
  describeTargets,
  type InjectionContext,
  unsupported,
} from "../inject/injection-context.js";
import { drawNodes } from "../schedule/draw-targets.js";
import { NAME, NODES, parseNodes } from "../schedule/target-fields.js";
import type { InjectionResult, OperatorAction, Target } from "../system.js";
import { poll, TimeoutError } from "../timeout.js";

const fields = { name: NAME, who: NODES };

const NO_ACTIONS = "the definition has no actions";

export const ACTION: FaultDefinition<typeof fields> = {
  fields,
  findMissingCapability: ({ actions }) => (actions === undefined ? NO_ACTIONS : null),
  findUnsupportedOption: ({ actions = [], undoable = [] }, { name, who }) => {
    if (actions.length === 0) return NO_ACTIONS;
    if (!actions.includes(name)) {
      return `the definition has no action ${name} (it has ${actions.join(", ")})`;
    }

    const hitsSeveral = who !== "leader" && who.length > 1;
    return hitsSeveral && undoable.includes(name)
      ? `${name} has an undo, so it takes one node at a time`
      : null;
  },
  // Such as `action compact n1`.
  parseSubject: (subject, options) => {
    const [name, ...nodes] = subject.trim().split(/\s+/);
    return { name, ...parseNodes(nodes.join(" ") || "one", options) };
  },
  draw: (context) => ({ name: context.name, who: drawNodes(context, "one") }),
  async inject(context, { name, who }, begin) {
    const action = context.system.actions?.[name];
    if (action === undefined) return unsupported(`the definition has no action ${name}`);

    // Operators also remove members that are down.
    const hasUndo = action.undo !== undefined;
    const selected = await context.selectTargets(who, () => null, { mayBeDown: hasUndo });
    if ("why" in selected) return selected;

    // Few databases allow two changes at once, and two removals could cost them their majority.
    if (context.runningAction !== null) {
      return unsupported(`${context.runningAction} has not ended`);
    }
    context.runningAction = name;

    const value = { ...describeTargets(selected), action: name };
    begin(value);
    const { targets } = selected;
    const { undo, evidence } = await (hasUndo
      ? hold(context, { ...action, name }, targets[0]!)
      : repeat(context, action, targets));

    let undone: Promise<void> | undefined;
    const end = () => (undone ??= undo().finally(() => (context.runningAction = null)));
    return { kind: "done", value, undo: end, evidence };
  },
  describe: ({ name }, nodes) => `${name} on ${nodes}`,
};

type Running = Pick<Extract<InjectionResult, { kind: "done" }>, "undo" | "evidence">;

/** The time between the end of one call and the next. */
const INTERVAL_MS = 100;

/** The calls of one command for one node. */
class Calls {
  successes = 0;
  /** What the latest call has reported, or why it has failed. */
  last = "did not finish";
  /** Whether a call has timed out. Its work may then still be going on. */
  #isInDoubt = false;
  readonly #context: InjectionContext;
  readonly #command: () => Promise<string | null>;

  constructor(context: InjectionContext, command: () => Promise<string | null>) {
    this.#context = context;
    this.#command = command;
  }

  /** A failure is only noted, because another fault may have caused it. */
  async callOnce(): Promise<void> {
    try {
      const report = await this.#context.withTimeout("it", this.#command());
      if (report !== null) this.successes++;
      this.last = report ?? "had nothing to do";
    } catch (error) {
      this.last = errorMessage(error);
      this.#isInDoubt ||= error instanceof TimeoutError;
    }
  }

  /**
   * Repeats the call, because databases refuse changes while they elect a leader, and shortly after
   * another change. A failure is final if `acceptsRefusal` holds both before and after it.
   */
  async callUntilDone(acceptsRefusal = async () => false): Promise<"done" | "refused" | null> {
    const { operationTimeoutMs, time } = this.#context;
    const attempt = async (): Promise<"done" | "refused" | null> => {
      if (this.successes > 0) return "done";

      const wasAccepting = await acceptsRefusal();
      await this.callOnce();
      if (this.successes > 0) return "done";
      return wasAccepting && !this.#isInDoubt && (await acceptsRefusal()) ? "refused" : null;
    };
    return poll(operationTimeoutMs, attempt, time, INTERVAL_MS);
  }
}

/** Runs an action on one node after the other, again and again until the fault ends. */
async function repeat(
  context: InjectionContext,
  { run }: OperatorAction,
  targets: readonly Target[],
): Promise<Running> {
  const nodes = targets.map(({ name }) => ({ name, calls: new Calls(context, () => run(name)) }));
  for (const { calls } of nodes) await calls.callOnce();

  const repeater = context.repeat(
    nodes.map(({ calls }) => ({ afterMs: INTERVAL_MS, act: () => calls.callOnce() })),
  );
  return {
    undo: () => repeater.stop(),
    evidence: async () => ({
      effective: nodes.every(({ calls }) => calls.successes > 0),
      evidence: nodes
        .map(
          ({ name, calls }) =>
            `${name}: succeeded ${formatCount(calls.successes, "time")}, last: ${calls.last}`,
        )
        .join("; "),
    }),
  };
}

/** Why a node may exit until its action is undone. */
const REPLACED = "an action replaces it";

const REFUSED = "the healthy cluster refused them; the report has its replies";

/**
 * Runs an action once, and undoes it when the fault ends. A call that has failed may still have taken
 * effect, so it is repeated until it succeeds or a healthy system refuses it. Only then is it known
 * what there is to undo.
 */
async function hold(
  context: InjectionContext,
  { name, run, undo, wipes }: OperatorAction & { readonly name: string },
  target: Target,
): Promise<Running> {
  const doing = new Calls(context, () => run(target.name));
  const undoing = new Calls(context, () => undo!(target.name));
  if (wipes) target.allowExit?.(REPLACED, Infinity);

  await doing.callOnce();
  const retry = async (): Promise<void> => {
    if (doing.successes === 0) await doing.callOnce();
  };
  const retries = context.repeat([{ afterMs: INTERVAL_MS, act: retry }]);

  let isRefused = false;
  return {
    async undo() {
      await retries.stop();
      const ending = await doing.callUntilDone(
        async () => (await context.acceptsRefusal?.(name)) === true,
      );
      isRefused = ending === "refused";
      if (isRefused) target.allowExit?.(REPLACED, 0);
      // A command of several steps may have done the first ones.
      if (ending !== "done") return undoing.callOnce();

      const killed = wipes ? await context.apply([context.nodeFault(target)], "killed") : null;
      if (wipes) await target.deleteData?.();
      if ((await undoing.callUntilDone()) === null) {
        throw new Error(`its undo failed: ${undoing.last}`);
      }

      target.allowExit?.(REPLACED, 0);
      await killed?.undo();
    },
    evidence: async () => {
      const effective = doing.successes > 0;
      const isUndone = undoing.successes > 0;
      return {
        effective,
        evidence: `${target.name}: ${doing.last}; its undo${isUndone ? "" : " failed"}: ${undoing.last}`,
        ...(effective && !isUndone && { stuck: true }),
        ...(!((effective || isRefused) && isUndone) && { mayRemain: true }),
        ...(isRefused && { untested: [{ what: `some calls of ${name}`, why: REFUSED }] }),
      };
    },
  };
}
