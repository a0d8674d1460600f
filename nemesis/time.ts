/** Time source for everything that waits. Simulations provide a virtual one. */

export interface Time {
  /** Monotonic time in ms, with fractions. The origin is arbitrary. */
  nowMs(): number;
  /** Calls `action` once after `ms`. The returned function cancels it. */
  after(ms: number, action: () => void): () => void;
  /** Calls `action` after the callbacks that are ready now. */
  soon(action: () => void): void;
}

/** The monotonic clock and the timers of this process. */
export const REAL_TIME: Time = {
  nowMs: () => performance.now(),
  after(ms, action) {
    const timer = setTimeout(action, Math.max(0, ms));
    return () => clearTimeout(timer);
  },
  soon: (action) => void setImmediate(action),
};
