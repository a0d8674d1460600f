import { expect, test } from "vitest";
import { createLyingStore } from "./lying-store.js";
import { runService, sleep } from "./virtual-service.js";

test.each([
  ["value of a read", "invalid", false],
  [null, "valid", true],
])(
  "with failFast and the lie %j, a run is %s; it waits for a slow restart: %s",
  async (lie, status, waits) => {
    const hasWaited = new Set<boolean>();
    const { verdict } = await runService(
      createLyingStore(lie),
      { timeLimit: "5", rate: "50" },
      {
        failFast: true,
        async restartNodes(signal, time) {
          for (let seconds = 0; seconds < 20 && !signal.aborted; seconds++) await sleep(time, 1000);
          hasWaited.add(!signal.aborted);
          return [];
        },
      },
    );
    expect([verdict.status, ...hasWaited]).toEqual([status, waits]);
  },
);
