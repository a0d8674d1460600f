/**
 * Injects random faults into a simulated cluster. Kind, time and duration are drawn from the seed.
 */

import type { Simulation } from "../../../../../src/store/reference/server/protocol/simulate.js";

export interface RandomFaultsConfig {
  /** Mean time between two faults, ms. Default 95. */
  readonly everyMs?: number;
  /** Mean duration of a fault, ms. Default 180. */
  readonly forMs?: number;
  /** The kinds to draw from. List a kind twice to double its frequency. */
  readonly kinds?: readonly SimulatedFaultKind[];
}

export interface RandomFaultsOptions extends RandomFaultsConfig {
  readonly sim: Simulation;
  readonly nodes: readonly string[];
  readonly durationMs: number;
  readonly draw: (label: string) => number;
  readonly count: (what: string) => void;
  /**
   * Called when a fault begins, with its name in the history. The returned function is called when
   * it ends.
   */
  readonly onBegin?: (f: "kill" | "pause" | "partition", nodes: readonly string[]) => () => void;
}

const FAULTS = ["kill", "kill between effects", "pause", "cut", "isolate", "heal"] as const;

export type SimulatedFaultKind =
  | (typeof FAULTS)[number]
  /** Kills all nodes. Each restarts after its own delay. */
  | "kill all"
  /** Cuts one node off from all others. Heals earlier cuts. */
  | "isolate one"
  | "halves"
  /** A partition with one node that is connected to both sides. */
  | "bridge"
  /** As `bridge`, but the connected node crashes repeatedly. */
  | "failing bridge"
  | "crash loop"
  | "promote";

export class RandomFaults {
  readonly #options: RandomFaultsOptions;
  /** Functions that end the active partitions, and all active faults. */
  readonly #cuts = new Set<() => void>();
  readonly #open = new Set<() => void>();

  constructor(options: RandomFaultsOptions) {
    this.#options = options;
  }

  /** Injects a fault now and further ones until the end of the run. */
  start(): void {
    const {
      sim,
      nodes,
      durationMs,
      count,
      draw,
      everyMs = 95,
      forMs: meanMs = 180,
      kinds = FAULTS,
    } = this.#options;
    if (sim.nowMs >= durationMs) return;
    const node = this.#pick("victim", nodes);
    const other = this.#pick("other", nodes);
    const forMs = meanMs * (1 / 6 + (10 / 6) * draw("for"));
    const kind = this.#pick("fault", kinds);
    count(kind);
    this.#inject(kind, { node, other, forMs });
    sim.after(everyMs * (0.2 + 1.6 * draw("pause")), () => this.start());
  }

  /** Ends all active faults. */
  repairAll(): void {
    const { sim, nodes } = this.#options;
    this.#heal();
    for (const node of nodes) {
      sim.resume(node);
      // Cancels a pending crash.
      sim.crashAfterEffects(node, Number.POSITIVE_INFINITY);
      sim.start(node);
    }
    for (const over of this.#open) over();
  }

  #inject(
    kind: SimulatedFaultKind,
    { node, other, forMs }: { node: string; other: string; forMs: number },
  ): void {
    const { sim, nodes, draw, count } = this.#options;
    switch (kind) {
      case "kill":
        sim.crash(node);
        this.#startAfter(forMs, node, this.#reportBegin("kill", [node]));
        break;
      case "kill between effects":
        sim.crashAfterEffects(node, Math.floor(8 * draw("fuse")));
        this.#startOnceDown(node, forMs, this.#reportBegin("kill", [node]));
        break;
      case "pause":
        this.#pause(node, forMs);
        break;
      case "cut":
        this.#cut([[node, other]]);
        break;
      case "isolate":
        this.#cut(nodes.flatMap((far) => [[node, far] as const, [far, node] as const]));
        break;
      case "kill all":
        for (const each of nodes) {
          sim.crash(each);
          this.#startAfter(forMs * draw("back"), each, this.#reportBegin("kill", [each]));
        }
        break;
      case "isolate one":
        this.#split([node]);
        break;
      case "halves":
        this.#split(nodes.filter(() => draw("side") < 0.5));
        break;
      case "bridge":
        this.#split([...nodes.filter(() => draw("side") < 0.5), other], node);
        break;
      case "failing bridge":
        this.#split([other], node);
        this.#crashLoop(node, forMs, this.#reportBegin("kill", [node]));
        break;
      case "crash loop":
        this.#crashLoop(node, forMs, this.#reportBegin("kill", [node]));
        break;
      case "promote":
        sim.promote(node, (reply) => count(reply.ok ? "promoted" : "not promoted"));
        break;
      case "heal":
        this.#heal();
        break;
    }
  }

  #pause(node: string, forMs: number): void {
    const { sim } = this.#options;
    const over = this.#reportBegin("pause", [node]);
    sim.pause(node);
    sim.after(forMs, () => {
      sim.resume(node);
      over();
    });
  }

  #cut(links: readonly (readonly [from: string, to: string])[]): void {
    const cut = links.filter(([from, to]) => from !== to);
    if (cut.length === 0) return;
    this.#cuts.add(this.#reportBegin("partition", [...new Set(cut.flat())]));
    for (const [from, to] of cut) this.#options.sim.cut(from, to);
  }

  /**
   * Heals earlier cuts and separates `side` from the other nodes. `bridge` stays connected to both
   * sides.
   */
  #split(side: readonly string[], bridge?: string): void {
    const { nodes } = this.#options;
    this.#heal();
    const isBetween = (here: string, there: string): boolean =>
      side.includes(here) !== side.includes(there) && here !== bridge && there !== bridge;
    this.#cut(
      nodes.flatMap((here) =>
        nodes.filter((there) => isBetween(here, there)).map((there) => [here, there] as const),
      ),
    );
  }

  #heal(): void {
    this.#options.sim.heal();
    for (const over of this.#cuts) over();
    this.#cuts.clear();
  }

  /** Crashes and restarts the node repeatedly for `forMs`. */
  #crashLoop(node: string, forMs: number, over: () => void): void {
    const { sim, draw, durationMs } = this.#options;
    if (forMs <= 0 || sim.nowMs >= durationMs) {
      over();
      return;
    }
    const upMs = 20 * draw("up");
    const downMs = 4 * draw("down");
    sim.crash(node);
    sim.after(downMs, () => sim.start(node));
    sim.after(downMs + upMs, () => this.#crashLoop(node, forMs - downMs - upMs, over));
  }

  /**
   * Restarts the node `forMs` after it crashed. Polls, because the time of the crash is not known
   * in advance.
   */
  #startOnceDown(node: string, forMs: number, over: () => void): void {
    const { sim, durationMs } = this.#options;
    if (sim.nowMs >= durationMs) return;
    if (sim.isUp(node)) sim.after(10, () => this.#startOnceDown(node, forMs, over));
    else this.#startAfter(forMs, node, over);
  }

  #startAfter(ms: number, node: string, over: () => void): void {
    const { sim } = this.#options;
    sim.after(ms, () => {
      sim.start(node);
      over();
    });
  }

  /** Reports the begin of a fault. The returned function reports its end, once. */
  #reportBegin(f: "kill" | "pause" | "partition", nodes: readonly string[]): () => void {
    const end = this.#options.onBegin?.(f, nodes);
    const over = (): void => {
      if (this.#open.delete(over)) end?.();
    };
    this.#open.add(over);
    return over;
  }

  #pick<T>(label: string, from: readonly T[]): T {
    const picked = from[Math.floor(from.length * this.#options.draw(label))];
    if (picked === undefined) throw new Error(`nothing to pick for ${label}`);
    return picked;
  }
}
