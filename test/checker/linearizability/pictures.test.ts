import { describe, expect, test } from "vitest";
import { checkLinearizable } from "../../../checker/check-linearizable.js";
import { historyOfPicture } from "../history/picture.js";

const check = (picture: string) => checkLinearizable(historyOfPicture(picture));

describe("linearizable", () => {
  test.each<[claim: string, picture: string]>([
    ["an empty history", ""],
    ["a register is initially null", "0: |-r_-|"],
    [
      "a read that overlaps a write may return the old or the new value",
      `0: |-------w1-------|
       1:   |-r_-|  |-r1-|`,
    ],
    [
      "intervals that touch overlap",
      `0: |-w1-|
       1:      |-r_-|`,
    ],
    [
      "a write of unknown outcome may take effect much later",
      `0: |-w1-?
       1:       |-w2-| |-r2-| |-r1-| |-r1-|`,
    ],
    [
      "a write of unknown outcome may never take effect",
      `0: |-w1-?
       1:       |-r_-|  |-r_-|`,
    ],
    [
      "a crashed cas explains the result of a read",
      `0: |-w1-| |-c1,2-?
       1:                |-r1-| |-r2-|`,
    ],
    [
      "two crashed writes of one value explain two returns to this value",
      `0: |-w1-?
       1: |-w1-?
       2:        |-w2-| |-r2-| |-r1-| |-w3-| |-r3-| |-r1-|`,
    ],
    [
      "each key is a separate register",
      `0: |-x.w1-| |-y.r_-|
       1: |-y.w2-|       |-y.r2-|`.replace("y.r_", "x.r1"),
    ],
    [
      "two crashed cas that only explain each other may both have had no effect",
      `0: |-c_,2-|
       1:         |-c1,3-?
       2:           |-c3,1-?`,
    ],
    [
      "a failed write has no effect",
      `0: |-w1-| |-w2-!
       1:               |-r1-|`,
    ],
    [
      "values need not be numbers",
      `0: |-wapple-| |-capple,pear-|
       1:                          |-rpear-|`,
    ],
  ])("%s", (_, picture) => {
    expect(check(picture)).toMatchObject({ status: "valid", witness: [] });
  });
});

describe("not linearizable", () => {
  test.each<[claim: string, pattern: string, picture: string]>([
    [
      "a read never returns an older value than an earlier read",
      "new-old inversion",
      `0: |-------w1-------|
       1:   |-r1-|
       2:          |-r_-|`,
    ],
    [
      "an overwritten value is not read again",
      "stale read",
      `0: |-w1-| |-w2-|
       1:               |-r1-|`,
    ],
    [
      "an overwritten value is not read again, even if values repeat",
      "stale read",
      `0: |-w1-| |-w2-| |-w1-| |-w2-|
       1:                             |-r1-|`,
    ],
    [
      "an acknowledged write is visible",
      "stale read",
      `0: |-w1-|
       1:        |-r_-|`,
    ],
    [
      "a read of the initial value is stale, not a lost write, when a later read finds the write",
      "stale read",
      `0: |-w1-|
       1:        |-r_-| |-r1-|`,
    ],
    [
      "a value that was never written is not read",
      "value never written",
      `0: |-w1-|
       1:        |-r7-|`,
    ],
    [
      "the value of a failed write is not read",
      "read of a failed write",
      `0: |-w7-!
       1:        |-r7-|`,
    ],
    [
      "a value is not read before its write begins",
      "read from the future",
      `0:         |-w1-|
       1:  |-r1-|`,
    ],
    [
      "a value that was written once is replaced only once",
      "lost update",
      `0: |-w1-| |-c1,2-|
       1:         |-c1,3-|`,
    ],
    [
      "the initial value is replaced only once",
      "lost update",
      `0: |-c_,2-|
       1:  |-c_,3-|`,
    ],
    [
      "a cas does not replace an overwritten value",
      "stale cas",
      `0: |-w1-| |-w2-|
       1:               |-c1,3-|`,
    ],
    [
      "one crashed write explains one return to its value, not two",
      "no order",
      `0: |-w1-?
       1:        |-w2-| |-r2-| |-r1-| |-w3-| |-r3-| |-r1-|`,
    ],
    [
      "two cas cannot both get their values from each other",
      "no order",
      `0: |-c1,2-|
       1: |-c2,1-|`,
    ],
  ])("%s", (_, pattern, picture) => {
    const verdict = check(picture);
    expect(verdict.status).toBe("invalid");
    const [found] = verdict.details.counterexamples;
    expect(found?.pattern).toBe(pattern);
    expect(found?.because).toMatchSnapshot();
  });
});

describe("the verdict", () => {
  const stale = `0: |-a.w1-| |-b.w5-| |-a.w2-| |-b.r5-| |-a.w9-|
                 1:                              |-a.r1-|      |-b.r5-|`;

  test("names only the events that prove it", () => {
    const verdict = check(stale);
    expect(verdict).toMatchObject({ status: "invalid", witness: [0, 1, 4, 5, 7, 10] });
    expect(verdict.because).toMatchInlineSnapshot(
      `"key a: client 1 read 1 after client 0's write of 2 had overwritten 1"`,
    );
    expect(verdict.details).toMatchObject({
      keys: 2,
      operations: 7,
      invalidKeys: ["a"],
      unknownKeys: [],
    });
  });

  test("is unknown with an exhausted budget, and counts the undecided keys", () => {
    const verdict = checkLinearizable(
      historyOfPicture(`0: |-w1-?
                        1:        |-w2-| |-r2-| |-r1-| |-w3-| |-r3-| |-r1-|
                        2: |-w1-|`),
      { stepsMax: 0 },
    );
    expect(verdict.status).toBe("unknown");
    expect(verdict.because).toMatchInlineSnapshot(
      `"1 of 1 keys were not decided within 0 steps; the object is linearizable up to event 0"`,
    );
  });

  test("is unknown, not invalid, if the model does not support an operation", () => {
    const history = historyOfPicture("0: |-w1-| |-c1,2-|");
    const verdict = checkLinearizable(history, { model: "register" });
    expect(verdict.status).toBe("unknown");
    expect(verdict.because).toMatchInlineSnapshot(`"the model register does not support cas (#2)"`);
    expect(checkLinearizable(history, { model: "cas-register" }).status).toBe("valid");
  });
});
