/** Draws for the generators of transactions. */

import type { Draw } from "../../support/drawn.js";

export class Draws {
  readonly next: Draw;

  constructor(next: Draw) {
    this.next = next;
  }

  below(n: number): number {
    return Math.floor(this.next() * n);
  }

  chance(p: number): boolean {
    return this.next() < p;
  }
}
