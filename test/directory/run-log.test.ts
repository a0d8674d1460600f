/** The log that kvtest keeps of a run. */

import { mkdirSync, readFileSync, rmdirSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { describeCommand } from "../../src/cluster/launch.js";
import { addSecrets } from "../../src/core/secrets.js";
import { HistoryWriter } from "../../src/directory/history-writer.js";
import { openRunLog } from "../../src/directory/run-log.js";
import { logEvent } from "../../src/run/log-progress.js";
import { freshDir } from "../cli/kvtest.js";

const readLines = (dir: string) =>
  readFileSync(join(dir, "kvtest.log"), "utf8")
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line) as { readonly msg: string });

test("a line is in the file at once, without its secrets", () => {
  const dir = freshDir();
  addSecrets({ TOKEN: "it's-a-secret" });
  const args = ["--join", "it's-a-secret", "--password", "abc"];

  openRunLog(dir).log(
    "cannot reach db://admin:hunter22@n1",
    describeCommand({ command: "store", args, env: { PIN: "1234" } }),
    "warn",
  );

  expect(readLines(dir)).toEqual([
    {
      level: "warn",
      time: expect.any(String),
      msg: "cannot reach db://admin:***@n1",
      command: "store --join '***' --password ***",
      variables: ["PIN"],
    },
  ]);
});

test("a line that cannot be written is dropped, and so is one after the end of the run", () => {
  const dir = freshDir();
  const { log, close } = openRunLog(dir);

  mkdirSync(join(dir, "kvtest.log"));
  log("unwritable");
  rmdirSync(join(dir, "kvtest.log"));
  log("written");
  close();
  log("late");

  expect(readLines(dir).map(({ msg }) => msg)).toEqual(["written"]);
});

test("faults and facts of the history are logged, but no operations", () => {
  const dir = freshDir();
  const { log } = openRunLog(dir);
  const history = new HistoryWriter(null, { listener: (event) => logEvent(event, log) });

  history.fault({ id: "f1", f: "kill", phase: "begin", value: { nodes: ["n1"] } });
  history.invoke({ process: 0, f: "read", key: "k1", value: null, time: 0 }, "n1");
  history.record("probe", { node: "n1", kind: "read", error: "" });
  history.record("leader", "n2");
  history.record("late", { ms: 900 });
  history.fault({ id: "f1", f: "kill", phase: "end", value: { effective: false } });

  expect(readLines(dir)).toMatchObject([
    { msg: "the fault f1 (kill) begins", value: { nodes: ["n1"] } },
    { msg: "the known leader changed", value: "n2", level: "info" },
    { msg: "a timer of kvtest was late", level: "warn" },
    { msg: "the fault f1 (kill) ends without an effect", level: "warn" },
  ]);
});
