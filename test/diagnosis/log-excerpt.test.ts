/** What the terminal shows of the log of a node that has crashed. */

import { expect, test } from "vitest";
import { drawPicture } from "../../src/diagnosis/diagnosis-text.js";

test("a long stack trace does not push its error out of the excerpt", () => {
  const frames = Array.from({ length: 10 }, (_, i) => `at call${i} (store.js:${i})`);
  const lines = ["Error: no such term", ...frames];

  expect(drawPicture({ kind: "log", node: "n1", lines }, 80).map((line) => line.trim())).toEqual([
    "Error: no such term",
    ...frames.slice(0, 5),
  ]);
});
