/** Names of isolation levels, and expects that cannot be checked. */

import { describe, expect, test } from "vitest";
import { longTest } from "../../support/long-tests.js";
import { catchMessage, shortenLists } from "../../support/wording.js";
import { check, history, lists, untimedHistory } from "./txns.js";

describe("expectedChecks", () => {
  const valid = `
      0 invoke append x 1
      0 ok     append x 1
      1 invoke r x
      1 ok     r x [1]`;

  test("a level for single operations is rejected with an alternative", () => {
    const consistency = ["linearizable"];
    expect(shortenLists(catchMessage(() => lists(valid, { consistency })))).toMatchInlineSnapshot(
      `"linearizable applies to single reads and writes; for transactions, use strict-serializable"`,
    );
  });

  test("all names of a model are equivalent", () => {
    for (const name of ["PL-SS", "strict-serializable", "strong-serializable"]) {
      expect(lists(valid, { consistency: [name] }).details.models).toEqual(["strict-serializable"]);
    }
  });

  test("without invocations and times, an expectation of real time is checked and named as one of program order", () => {
    const { status, details } = check(
      untimedHistory("0 ok r x [1 2]\n1 ok append x 1\n1 ok append x 2", "list-append"),
    );
    expect(status).toBe("valid");
    expect(details).toMatchObject({
      models: ["strong-session-serializable"],
      strongest: ["strong-session-serializable"],
      not: [],
    });
  });

  test("an unknown name is rejected", () => {
    expect(
      shortenLists(catchMessage(() => lists(valid, { consistency: ["serialisable"] }))),
    ).toMatchInlineSnapshot(
      `"serialisable: unknown isolation level (expected one of read-uncommitted, strong-session-read-uncommitted, strong-read-uncommitted, …, strict-serializable)"`,
    );
  });

  test("an empty history is unknown", () => {
    expect(lists("").status).toBe("unknown");
    expect(lists("").details.strongest).toEqual([]);
  });
});

/**
 * A store that loses every write: half of the transactions append to one key, the others read it as
 * empty.
 */
const losingStore = (pairs: number): string =>
  Array.from({ length: pairs }, (_, i) => {
    const [a, r] = [`append x ${i}`, "r x"];
    return `0 invoke ${a}\n0 ok ${a}\n1 invoke ${r}\n1 ok ${r}`;
  }).join("\n");

describe("millions of anti-dependencies", () => {
  longTest("do not hide a violation, nor cause a false one", () => {
    const read = history(losingStore(4200), "list-append");
    expect(check(read, { consistency: ["serializable"] }).status).toBe("valid");
    expect(check(read).details.anomalyTypes).toEqual(["G-single-item-realtime"]);
  });

  test("do not hide a cycle of two transactions", () => {
    const [first, last] = ["r x, r z [1]", "append x 9999, append z 1"];
    const picture = `2 invoke ${first}\n2 ok ${first}\n${losingStore(4200)}\n2 invoke ${last}\n2 ok ${last}`;
    const { status, details } = lists(picture, { consistency: ["serializable"] });
    expect([status, details.anomalies[0]?.transactions.length]).toEqual(["invalid", 2]);
  });
});
