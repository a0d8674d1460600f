/** A dump that is only a first page. The three nodes of the store run in virtual time. */

import { expect, test } from "vitest";
import type { Json } from "../../checker/base/json.js";
import { CALM } from "./ailing-store.js";
import { type Library, runService } from "./virtual-service.js";

const PAGE = 2;

/** @param isStale whether a node answers a read of a key with its first value, long after the trial */
async function runPagedStore(isStale: (node: string, place: number) => boolean) {
  const values = new Map<string, readonly Json[]>();
  const client = ({ node, call }: Library) => {
    const find = (key: string): Json =>
      values.get(key)?.at(isStale(node, [...values.keys()].indexOf(key)) ? 0 : -1) ?? null;
    const listPage = () =>
      [...values.keys()].slice(0, PAGE).map((key) => [key, find(key)] as const);
    return {
      read: (key: string) => call(() => find(key)),
      write: (key: string, value: Json) =>
        call(() => void values.set(key, [...(values.get(key) ?? []), value])),
      dump: () => call(() => Object.fromEntries(listPage())),
    };
  };
  const warnings: string[] = [];
  const { verdict } = await runService(
    client,
    { nodes: "3", rate: "100", expect: "converges", workload: "register", recoveryTimeout: "10s" },
    {
      trials: [CALM],
      fields: { edgeCases: [], scans: false },
      observer: { warning: (text) => void warnings.push(text) },
    },
  );
  return { status: verdict.status, because: verdict.because, warnings };
}

test("keys that a dump lacks are read, and so are not called lost", async () => {
  expect(await runPagedStore(() => false)).toMatchObject({
    status: "valid",
    warnings: [expect.stringContaining("the dump lacks keys that reads return")],
  });
});

test("replicas that agree only on the first page do not converge", async () => {
  const { status } = await runPagedStore((node, place) => node === "n3" && place >= PAGE);

  expect(status).toBe("invalid");
});
