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

const fields = {
  name: NAME,
  who: NODES,
  /** The node that is asked. Default: as the action says. */
  at: NAME.exactOptional(),
};

const NO_ACTIONS = "the definition has no actions";

export const ACTION: FaultDefinition<typeof fields> = {
  fields,
  findMissingCapability: ({ actions }) => (actions === undefined ? NO_ACTIONS : null),
  findUnsupportedOption: ({ actions = [], undoable = [], addressable = [] }, { name, who, at }) => {
    if (actions.length === 0) return NO_ACTIONS;
    if (!actions.includes(name)) {
      return `the definition has no action ${name} (it has ${actions.join(", ")})`;
    }
    if (at !== undefined && !addressable.includes(name)) {
      return `${name} cannot be sent to ${at} (expected an action with "to: any" or {any.host})`;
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
  // Such as `action remove n2 at=n1`.
  words: { at: (at = "") => ({ at }) },
  draw: (context) => ({ name: context.name, who: drawNodes(context, "one") }),
  async inject(context, { name, who, at }, begin) {
    const action = context.system.actions?.[name];
    if (action === undefined) return unsupported(`the definition has no action ${name}`);

    // Operators also remove members that are down.
    const hasUndo = action.undo !== undefined;
    const selected = await context.selectTargets(who, () => null, { mayBeDown: hasUndo });
    if ("why" in selected) return selected;

    if (at !== undefined && !context.system.targets.some((target) => target.name === at)) {
      return unsupported(`unknown node "${at}"`);
    }
    const { targets } = selected;
    const obstacle = hasUndo ? findOpenAction(context, targets[0]!.name) : context.runningAction;
    if (obstacle !== null) return unsupported(`${obstacle} has not ended`);

    const value = { ...describeTargets(selected), action: name, ...(at !== undefined && { at }) };
    begin(value);
    const { undo, evidence } = await (hasUndo
      ? hold(context, { ...action, name, at }, targets[0]!)
      : repeat(context, { ...action, name, at }, targets));

    let undone: Promise<void> | undefined;
    return { kind: "done", value, undo: () => (undone ??= undo()), evidence };
  },
  describe: ({ name, at }, nodes) => `${name} on ${nodes}${at === undefined ? "" : ` at ${at}`}`,
};

/** Two removals could cost a database its data, unless somebody waits for the repair between them. */
function findOpenAction(context: InjectionContext, node: string): string | null {
  const { openActions, awaitEarlierActions } = context;
  const [first = null] = openActions.values();
  return awaitEarlierActions === undefined ? first : (openActions.get(node) ?? null);
}

/** An action as a fault asks for it. */
interface AskedAction extends OperatorAction {
  readonly name: string;
  readonly at: string | undefined;
}

type Running = Pick<Extract<InjectionResult, { kind: "done" }>, "undo" | "evidence">;

/** The time between the end of one call and the next. */
const INTERVAL_MS = 100;

/** The calls of one command for one node. */
class Calls {
  successes = 0;
  /** What the latest call has reported, or why it has failed. After a success, only successes count. */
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
      if (report !== null || this.successes === 0) this.last = report ?? "had nothing to do";
    } catch (error) {
      if (this.successes === 0) this.last = errorMessage(error);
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
  { name: action, run, at }: AskedAction,
  targets: readonly Target[],
): Promise<Running> {
  context.runningAction = action;
  const nodes = targets.map(({ name }) => ({
    name,
    calls: new Calls(context, () => run(name, at)),
  }));
  for (const { calls } of nodes) await calls.callOnce();

  const repeater = context.repeat(
    nodes.map(({ calls }) => ({ afterMs: INTERVAL_MS, act: () => calls.callOnce() })),
  );
  return {
    undo: () => repeater.stop().finally(() => (context.runningAction = null)),
    evidence: async () => ({
      // The first node may have done the work for all, which the others then refuse to repeat.
      effective: nodes.some(({ calls }) => calls.successes > 0),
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
 *
 * The node that is asked may be cut off, so it is asked only once, and the repetitions come at the end.
 */
async function hold(
  context: InjectionContext,
  { name, run, undo, wipes, at }: AskedAction,
  target: Target,
): Promise<Running> {
  const { openActions } = context;
  const followsAnother = openActions.size > 0;
  openActions.set(target.name, name);

  let asked = at;
  const doing = new Calls(context, () => run(target.name, asked));
  const undoing = new Calls(context, () => undo!(target.name));
  if (wipes) target.allowExit?.(REPLACED, Infinity, { isRemoved: true });

  await doing.callOnce();
  asked = undefined;
  const retry = async (): Promise<void> => {
    if (doing.successes === 0 && at === undefined) await doing.callOnce();
  };
  const retries = context.repeat([{ afterMs: INTERVAL_MS, act: retry }]);

  let isRefused = false;
  const finishAndUndo = async (): Promise<void> => {
    await retries.stop();
    const isSafe = !followsAnother || (await context.awaitEarlierActions!(name, target.name));
    const acceptsRefusal = async () => (await context.acceptsRefusal?.(name)) === true;
    const ending = isSafe ? await doing.callUntilDone(acceptsRefusal) : null;
    isRefused = ending === "refused";
    if (isRefused) target.allowExit?.(REPLACED, 0);
    // A command of several steps may have done the first ones.
    if (ending !== "done") return undoing.callOnce();

    const kill = () => context.apply([context.nodeFault(target)], "killed");
    let killed = wipes ? await kill() : null;
    if (wipes) await target.deleteData?.();

    // If the other open action has taken effect too, the members that are left may need this node for a majority.
    if (killed !== null && openActions.size > 1) await undoing.callOnce();
    const startsEarly = killed !== null && openActions.size > 1 && undoing.successes === 0;
    const starting = startsEarly ? killed!.undo().catch(() => undefined) : null;
    if ((await undoing.callUntilDone()) === null) {
      throw new Error(`its undo failed: ${undoing.last}`);
    }

    // A node may have given up, because it was no member yet.
    await starting;
    if (startsEarly) killed = await kill();
    target.allowExit?.(REPLACED, 0);
    await killed?.undo();
  };
  return {
    undo: () => finishAndUndo().finally(() => openActions.delete(target.name)),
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
