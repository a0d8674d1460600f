/** What the terminal shows of the log of a node that has crashed. */

import { expect, test } from "vitest";
import { drawPicture } from "../../../src/result/diagnosis/diagnosis-text.js";
import { quoteLines } from "../../../src/result/diagnosis/story-text.js";

test("a long stack trace does not push its error out of the excerpt", () => {
  const frames = Array.from({ length: 10 }, (_, i) => `at call${i} (store.js:${i})`);
  const lines = ["Error: no such term", ...frames];

  expect(drawPicture({ kind: "log", node: "n1", lines }, 80).map((line) => line.trim())).toEqual([
    "Error: no such term",
    ...frames.slice(0, 5),
  ]);
});

test("a long line of a log keeps the cause at its end, and a short one its indentation", () => {
  const long = 'failed to join: Post "http://10.0.0.1/join": dial tcp: connection refused';
  expect(quoteLines([long, "  at main"], 50)).toEqual([
    '  failed to join: Post "http://10.0.0.1/join":',
    "    dial tcp: connection refused",
    "    at main",
  ]);
});
