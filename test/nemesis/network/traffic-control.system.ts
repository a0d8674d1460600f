/** Generated tc commands, checked as far as possible if the kernel has no netem. */

import { execFile } from "node:child_process";
import { expect, test } from "vitest";
import { formatTcCommands } from "../../../nemesis/network/traffic-control.js";
import { SHAPES } from "./traffic-shapes.js";

/** Runs tc commands in a separate network namespace. tc exits with 1 for invalid syntax. */
function inNetwork(script: string): Promise<string> {
  const root = process.getuid?.() === 0 ? [] : ["--user", "--map-root-user"];
  return new Promise((resolve) => {
    execFile("unshare", [...root, "--net", "sh", "-c", script], (error, stdout, stderr) =>
      resolve(error === null ? stdout : `${stdout}${stderr}${error.message}`),
    );
  });
}

const can =
  (await inNetwork("tc -V > /dev/null && ip link set lo up && echo yes")).trim() === "yes";
if (!can) console.log("skipped: tc does not work in a network namespace");

test.runIf(can || process.env["CI"] === "true")(
  "tc accepts the syntax of all commands, whether or not the kernel has netem",
  async () => {
    const scripts = Object.entries(SHAPES).map(([name, shape]) => {
      const lines = formatTcCommands({ device: "lo", class: null }, shape, false).map(
        (words) => `tc ${words.join(" ")} 2>&1 || echo "code $?"`,
      );
      return `echo "== ${name}"; ${lines.join("; ")}; tc qdisc del dev lo root 2>/dev/null`;
    });
    const wrong = `echo "== nonsense"; tc qdisc add dev lo root handle 1: netem limit 10000 delay 5.0parsecs 2>&1 || echo "code $?"`;
    const outputs = (await inNetwork(`ip link set lo up; ${[...scripts, wrong].join("; ")}; true`))
      .split("== ")
      .slice(1);
    expect(outputs.map((part) => part.split("\n")[0])).toEqual([
      ...Object.keys(SHAPES),
      "nonsense",
    ]);
    for (const part of outputs.slice(0, -1)) {
      // Without netem in the kernel, the qdisc below it has no parent.
      expect(part).not.toContain("code 1");
      if (part.startsWith("narrow") || part.startsWith("very narrow")) {
        expect(part).not.toContain("code");
      }
    }
    expect(outputs.at(-1)).toContain("code 1");
  },
);
