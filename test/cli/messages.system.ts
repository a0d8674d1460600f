import { existsSync, readFileSync, realpathSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { isErrorOf } from "../../checker/history/outcome.js";
import { PROBE_PREFIX } from "../../src/core/encoding.js";
import { runTest } from "../../src/index.js";
import { readMessages } from "../../src/result/directory/run-directory.js";
import { repeatIfBusy } from "../support/repeat-if-busy.js";
import { type CommandResult, freshDir, kvtestHere, listProcesses } from "./kvtest.js";
import { askKvtest } from "./resident.js";

const dir = freshDir();
afterAll(() => expect(listProcesses(dir)).toEqual([]));

/** Asynchronous replication with reads from followers: stale reads appear quickly. */
const run = (out: string): Promise<CommandResult> =>
  repeatIfBusy(
    async (seed) =>
      askKvtest(
        `run --nodes 3 --mode leader --read-from any --write-quorum 0 --replication-delay 100..300 --workload unique-register --time-limit 1500ms --rate 100 --seed ${seed} --quiet --out ${out}`.split(
          " ",
        ),
        dir,
      ),
    3,
  );

test("messages around a violation are kept with the timestamps of the history, and explain its cause", async () => {
  const { stdout } = await run("around");
  expect(stdout).toContain("INVALID");
  const latest = join(dir, "around/latest");
  const messages = readMessages(latest);
  expect(messages.length).toBeGreaterThan(10);
  // A request is captured between the invocation and the completion of its operation.
  const events = readFileSync(join(latest, "history.jsonl"), "utf8")
    .split("\n")
    .filter((line) => line !== "")
    .map(
      (line) =>
        JSON.parse(line) as { time: number; type: string; f: string; key: string; value: unknown },
    );
  let found = 0;
  for (const { from, sent, text } of messages) {
    const request = (from === "clients" ? JSON.parse(text) : {}) as {
      op?: string;
      key?: string;
      value?: unknown;
    };
    // The probes of the baseline can be close to an early violation, and are not in the history.
    if (request.op !== "write" || request.key!.startsWith(PROBE_PREFIX)) continue;
    const own = events.filter(
      ({ f, key, value }) => f === "write" && key === request.key && value === request.value,
    );
    expect(own).toHaveLength(2);
    expect(sent).toBeGreaterThan((own[0]?.time ?? Number.NaN) - 1e6);
    expect(sent).toBeLessThan((own[1]?.time ?? Number.NaN) + 1e6);
    found++;
  }
  expect(found).toBeGreaterThan(0);
  // The cause is found from the recorded messages, and is in the verdict as data.
  const { violations } = JSON.parse(readFileSync(join(latest, "verdict.json"), "utf8")) as {
    violations: readonly {
      delivery: { sent: number; to: string } | null;
      observed: { node: string } | null;
    }[];
  };
  expect(violations[0]?.delivery?.to).toBe(violations[0]?.observed?.node);
  const report = readFileSync(join(latest, "report.html"), "utf8");
  expect(report).toContain("had not received that write");
  // The same page is rendered from the files of the run alone. Its links depend on its folder.
  const again = join(realpathSync(latest), "again.html");
  await kvtestHere(["report", latest, "--out", again], dir);
  expect(readFileSync(again, "utf8")).toBe(report);
});

test("the reply recorded for a transaction is the one that its client received", async () => {
  await runTest(
    {
      database: "reference",
      nodes: 3,
      workload: "list-append",
      set: { isolation: "snapshot-isolation" },
      nemesis: ["partition", "kill"],
      timeLimit: "2s",
      rate: 200,
      seed: 3,
    },
    { messages: "all", out: join(dir, "txn") },
  );
  const latest = join(dir, "txn/latest");
  const outcomes = new Map<number, string>();
  const pending = new Map<number, number>();
  for (const line of readFileSync(join(latest, "history.jsonl"), "utf8").trim().split("\n")) {
    const { index, process, type, error } = JSON.parse(line) as {
      index: number;
      process: number;
      type: string;
      error?: string;
    };
    // A read-only transaction has no effect, so its timeout is recorded as "fail" and not as "info".
    const outcome = isErrorOf(["timeout"], error ?? "") ? "info" : type;
    if (type === "invoke") pending.set(process, index);
    else outcomes.set(pending.get(process) ?? -1, outcome);
  }
  const replies = (readMessages(latest) ?? []).filter(
    ({ to, operation }) => to === "clients" && operation !== null,
  );
  expect(replies.length).toBeGreaterThan(10);
  for (const { operation, text } of replies) {
    const outcome = outcomes.get(operation ?? -1);
    // A reply after the timeout does not change the outcome.
    if (outcome !== "info") expect(text.includes('"ok":true') ? "ok" : "fail", text).toBe(outcome);
  }
});

test("a program can keep all messages, or none", async () => {
  const keep = (messages: "all" | "none") =>
    runTest(
      {
        database: "reference",
        nodes: 3,
        readFrom: "any",
        writeQuorum: 0,
        replicationDelay: "100..300ms",
        workload: "unique-register",
        timeLimit: "1500ms",
        rate: 100,
        seed: 3,
      },
      { messages, out: join(dir, messages) },
    );

  await keep("all");
  const all = readMessages(join(dir, "all/latest"));
  expect(all.length).toBeGreaterThan(300);
  await keep("none");
  expect(existsSync(join(dir, "none/latest/messages.jsonl"))).toBe(false);
  expect(readFileSync(join(dir, "none/latest/report.html"), "utf8")).not.toContain(
    "had not received that write",
  );
});
