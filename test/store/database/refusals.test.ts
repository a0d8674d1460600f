/** Which replies count as the same refusal as that of a compare-and-set that cannot match. */

import { expect, test } from "vitest";
import type { Client } from "../../../src/core/client.js";
import type { ClusterClients } from "../../../src/core/database.js";
import { learnRefusals } from "../../../src/store/database/refusals.js";

/**
 * A store that accepts every write and, if it `swaps`, a cas that matches. It answers everything
 * else with `reply`.
 */
function learn(reply: (key: string) => string, swaps = true) {
  const clients: ClusterClients = {
    homes: ["n1"],
    serving: "each",
    replicas: null,
    open: (node) => ({
      nodeFor: () => node,
      close: () => undefined,
      invoke: async ({ key, value }) =>
        typeof value === "number" || (swaps && Array.isArray(value) && value[0] === value[1])
          ? { type: "ok", value, node }
          : { type: "fail", value, node, error: `mismatch: ${reply(`kvtestab1${key}`)}` },
    }),
  };
  return learnRefusals(clients, ["cas", "delete"]);
}

test.each([
  ["HTTP 409 differs", "HTTP 409 differs", "HTTP 409 busy"],
  ["HTTP 412", "HTTP 412", "HTTP 409"],
  ["HTTP 409 731907", 'HTTP 409 "a b 3"', 'HTTP 409 "busy"'],
  [
    'HTTP 409 {"code":101,"term":1}',
    'HTTP 409 {"code":101,"term":27}',
    'HTTP 409 {"code":300,"term":1}',
  ],
  ['HTTP 200 {"current":"731907"}', 'HTTP 200 {"current":null}', 'HTTP 200 {"current":"locked"}'],
  [
    "HTTP 409 n1: KEY is not 964237",
    "HTTP 409 n3: kvtestab1ü k7 is not 4",
    "HTTP 409 n1: kvtestab1k7 is not ready",
  ],
  ["0", "0", "-1"],
])("the refusal %s stands for %s, but not for %s", async (learned, same, other) => {
  const { cas } = await learn((key) => learned.replace("KEY", key));
  const isKnown = (reply: string) => cas.some((form) => form.test(`mismatch: ${reply}`));
  expect([isKnown(same), isKnown(other)]).toEqual([true, false]);
});

test("a store that is busy at first is asked until its true refusal stands out", async () => {
  let requests = 0;
  const { cas } = await learn(() => (++requests <= 4 ? "busy" : "differs"));
  expect(cas.map((form) => form.test("mismatch: differs"))).toEqual([true]);
});

test('"not found" claims nothing if the store also says it of a key that exists', async () => {
  expect((await learn(() => "HTTP 404")).isDeleteTruthful).toBe(false);
});

test("nothing is learned from a node that also refuses a cas that must match", async () => {
  expect((await learn(() => "busy", false)).cas).toEqual([]);
});

test("whichever request times out, all refusals are learned", async () => {
  for (let late = 0; late < 10; late++) {
    const values = new Map<string | null, unknown>();
    let requests = 0;
    const invoke: Client["invoke"] = async ({ f, key, value }) => {
      const matches = Array.isArray(value)
        ? values.get(key) === value[0]
        : (value ?? values.get(key) ?? null) !== null;
      if (f === "write") values.set(key, value);

      const reply = { value, node: "n1" };
      if (requests++ === late) return { ...reply, type: "info", error: "timeout" };
      return matches ? { ...reply, type: "ok" } : { ...reply, type: "fail", error: "mismatch: no" };
    };

    const open = () => ({ nodeFor: () => "n1", close: () => undefined, invoke });
    const known = await learnRefusals({ homes: ["n1"], serving: "each", replicas: null, open }, [
      "cas",
      "delete",
    ]);
    expect(known, `request ${late}`).toMatchObject({ unlearned: [], isDeleteTruthful: true });
  }
});
