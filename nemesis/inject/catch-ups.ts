/** Holds catch-ups in their middle, and knows which ones another fault can interrupt. */

import { formatNumber } from "../../checker/base/text.js";
import type { InjectionResult, LinkName } from "../system.js";
import { type InjectionContext, waitForAll } from "./injection-context.js";

/** Within this time a node has read the bytes that have passed, and has acted on them. */
const READING_MS = 50;

interface CatchUpHold {
  readonly links: readonly LinkName[];
  readonly bytes: number;
}

/** Adds to a fault of these links that each of them holds a catch-up after so many bytes. */
export async function holdCatchUps(
  context: InjectionContext,
  { links, bytes }: CatchUpHold,
  inject: () => Promise<InjectionResult>,
): Promise<InjectionResult> {
  const { system, time, heldCatchUps } = context;
  const injected = await inject();
  if (injected.kind !== "done") return injected;

  const held: LinkName[] = [];
  let isOver = false;
  const watch = async (link: LinkName): Promise<void> => {
    if (!(await system.network!.holdCatchUp!(link.from, link.to, bytes))) return;

    held.push(link);
    time.after(READING_MS, () => {
      if (!isOver) heldCatchUps.add(link);
    });
  };
  // A network that is closed meanwhile has held nothing.
  for (const link of links) watch({ ...link }).catch(() => undefined);

  const release = async ({ from, to }: LinkName): Promise<void> => {
    await system.network!.holdCatchUp!(from, to, null);
  };
  return {
    ...injected,
    undo: async () => {
      isOver = true;
      for (const link of held) heldCatchUps.delete(link);
      await waitForAll([...links.map(release), injected.undo()]);
    },
    evidence: async () => {
      const ofDelay = await injected.evidence();
      const names = held.map(({ from, to }) => `${from} > ${to}`).join(", ");
      const ofHold =
        held.length === 0
          ? `no catch-up had more than ${formatNumber(bytes)} bytes`
          : `a catch-up was held after ${formatNumber(bytes)} bytes (${names})`;
      return { ...ofDelay, evidence: `${ofDelay.evidence}; ${ofHold}` };
    },
  };
}
