/**
 * Generates the pages that list trials, mixes, situations, defects and the words of walks. The names come
 * from the code, and one without a meaning here fails the test. `vitest -u` writes the pages.
 */

import { uniq } from "es-toolkit";
import { expect, test } from "vitest";
import { nameSituation, SITUATION_IDS } from "../../checker/run/situations.js";
import { createPlan } from "../../src/config/choose-plan.js";
import { requireDatabase } from "../../src/config/load.js";
import { withOptions } from "../../src/config/options.js";
import { requireResolved } from "../../src/config/resolve-test.js";
import { MIX_MEANINGS } from "../../src/core/plan/mix-meanings.js";
import { PLANNED_KINDS } from "../../src/core/plan/named-trials.js";
import { SHARE_NAMES } from "../../src/core/plan/shares.js";
import { parseWalk } from "../../src/core/plan/walk-text.js";
import { END_NAMES, RESTART_NAMES, WAY_NAMES } from "../../src/core/walk.js";
import { SIGNATURE_STEMS } from "../../src/result/diagnosis/signature.js";
import { expectPage, formatTable } from "./pages.js";

const code = (text: string): string => `\`${text}\``;

function formatMeanings(
  head: readonly [string, string],
  names: readonly string[],
  meanings: { readonly [name: string]: string },
): string {
  expect(Object.keys(meanings).toSorted()).toEqual(names.toSorted());
  return formatTable(
    head,
    names.map((name) => [code(name), meanings[name]!]),
  );
}

const DEFECTS = {
  "changed-data": "data came back changed, or a read returned a value that nobody wrote",
  "harmful-data": "a key or a value ended a node, or stopped its writes",
  "lost-writes": "acknowledged writes were lost",
  "missed-first-write": "reads in a new cluster missed one of its first writes",
  "diverged-replicas": "the nodes did not agree in the end",
  crash:
    "a node exited, or did not start again. Each error has its own name, such as `crash-3fa2c1`",
  "logged-failure":
    "a node logged a line that `failOnLog` forbids. Each has its own name, as a crash does",
  assertion:
    "a node broke [one of its own assertions](../guide/assertions.md). Each has its own name, as a crash does",
  hang: "the cluster stopped serving",
  "blocked-majority":
    "during a partial fault, keys were blocked for longer than `serviceWithin` promises",
  "wrong-answers": "a client got any other wrong answer, such as a stale read",
  "failed-requests": "too many requests failed",
  "missed-limit": "the test missed a [limit](expectations.md)",
};

/** The names of the trials that `kvtest run --nemesis KIND --trials all` has for a store with a leader. */
async function listTrials(nemesis: string): Promise<readonly string[]> {
  const options = { mode: "raft", nemesis, trials: "all" };
  const resolved = requireResolved(withOptions(await requireDatabase("reference"), options), 1);
  return uniq(createPlan(resolved).known.map(({ name }) => name)).toSorted();
}

test("the reference lists every trial, mix, situation and defect", async () => {
  const trials = await Promise.all(PLANNED_KINDS.map(listTrials));
  const common = trials[0]!.filter((name) => trials.every((own) => own.includes(name)));
  const rows = PLANNED_KINDS.map((kind, i) => [
    code(kind),
    trials[i]!.filter((name) => !common.includes(name))
      .map(code)
      .join(", "),
  ]);

  await expectPage("lists.md", [
    "# Trials, mixes, situations and defects",
    "## Trials",
    "A trial injects a fault and reverts it. It then reads back what it wrote, and compares the replicas. `kvtest run` has time for the most telling ones, and `--trials` chooses by any part of a name, or `all`.",
    "These are the trials of the reference store with `--mode raft`. If a store has no leader, each node takes that part in turn, as in `n1 down`. Any other fault has one trial with its own name, and so has each action. If `--trials` matches none, its error lists those of your store.",
    formatTable(["`--nemesis`", "trials"], [["any", common.map(code).join(", ")], ...rows]),
    "## Mixes",
    "A gate divides its time among those of these that your definition allows. `trials: [all, not bulk]` leaves one out, and `kvtest ci --only bulk` runs it alone.",
    formatMeanings(["name", "its walks"], SHARE_NAMES, MIX_MEANINGS),
    "## Situations",
    "A fault is what kvtest does, and a situation is what your store goes through because of it. The report counts each one, and explains each zero. If a trial keeps missing the situation that it aims at, the verdict is unknown.",
    formatTable(
      ["in `--json`", "situation"],
      SITUATION_IDS.map((id) => [code(id), nameSituation(id)!]),
    ),
    "## Defects",
    "The failures with one name are one defect, unless a gate finds [triggers](../guide/6-known-defects.md#what-is-a-trigger) that tell them apart. The most harmful comes first.",
    formatMeanings(["name", "the failures in which"], SIGNATURE_STEMS, DEFECTS),
  ]);
});

const WAYS = {
  "cut off": "exchange no messages with the others",
  disconnected: "the same, and their connections are reset, so that messages on their way are lost",
  killed: "are killed, and start again with the next step",
  vanished: "the same, and [no connection is closed](../faults.md#nodes-that-vanish)",
  paused: "are stopped with SIGSTOP",
  "paused and cut off": "both. They wake up while they are still cut off",
  "cannot send": "hear the others, who do not hear them",
  "cannot receive": "are heard by the others, but do not hear them",
  "cut off from one": "lose their links to the first of the others",
  "split from as many": "lose their links to as many of the others",
  lagging: "have slow links. Write the latency too, as in `lagging by 200ms`",
  "answering late": "reach the first of the others only after one wait",
  "with slow disks": "need 100 ms longer for each write to a file",
  "with hanging disks": "finish no sync until the step ends",
  "with failing syncs":
    "get an error from each sync, and lose what it was to save at their next restart",
  "with some failing syncs": "the same for every other sync",
  "with failing writes": "get an error from each write to a file",
  "with full disks": "find no space for any write to a file",
  up: "stay as they are. The step is there for its restart or its action",
};

const RESTARTS = {
  restart: "SIGKILL, and a new start",
  "graceful restart": "SIGTERM, and a new start",
  "silent restart": "a restart that [closes no connection](../faults.md#nodes-that-vanish)",
  "new address": "a restart at [another address](../faults.md#new-addresses)",
  "power failure": "a silent restart that may lose what was not synced",
  "torn write": "a power failure during a sync, which loses only a part of that",
  "flipped bit": "a restart with a flipped bit in a file",
  "truncated file": "a restart without the last 64 bytes of a file",
  upgrade: "a restart with the new version",
  downgrade: "a restart with the previous version",
};

const ENDS = {
  write: "one of the others has acknowledged a write",
  read: "one of them has answered a read",
  "every key": "they have served all 16 keys that kvtest watches",
  takeover: "the same, with all the time that a failover may take",
  "reads and writes": "as `takeover`, and they have also answered reads",
  "many writes": "they have acknowledged `writesUntilSnapshot` writes, and at most 100",
  snapshot: "they have acknowledged some deletes, and `writesUntilSnapshot` new keys",
  "unusual values": "they have acknowledged large values, and 100 unusual ones",
  "read-back": "the first nodes have acknowledged a write, and returned the keys of the walk",
  "a moment": "300 ms have passed after a write, and some trips of a message more if nodes lag",
  timers: "ten seconds have passed between two writes, so that leases expire",
  timeouts: "one wait has passed after a write",
  service:
    "they have served all 16 keys again and again for one wait. The longest time for that is reported",
  "messages after a silence":
    "N messages have passed, from the first one between two nodes that had been quiet. That is usually a request for a vote. Further messages are held until the next step",
  "messages after a write": "N messages have passed since a write was sent. Further ones are held",
  "seconds of open writes": "writes have been sent to the others, and N seconds have passed",
};

const EXAMPLE = `walk with waits of 1500ms
n1 cut off, 3 writes to it, until write at n2 n3
n2 killed, restart n3, until 2 messages after a silence at n1 n3
n3 paused, slow links, until every key at n1 n2, 4 reads`;

test("the reference has every word of a walk", async () => {
  expect(parseWalk(EXAMPLE.split("\n"), ["n1", "n2", "n3"])).toMatchObject({ ok: true });

  await expectPage("walks.md", [
    "# The language of walks",
    "A walk is a list of steps. Each step hinders some nodes in place of those of the step before, and lasts until something has happened at the others. You can write one yourself, and give the text or its file to `--faults`:",
    `\`\`\`text\n${EXAMPLE}\n\`\`\``,
    "Here n1 is cut off and gets three writes, until n2 or n3 acknowledges a write. Then n1 is back, n2 is killed and n3 restarts, and the election that follows is stopped after two messages.",
    "`#` begins a comment, and `;` can take the place of a line break. A [kept walk](../guide/5-confirm-a-fix.md#how-do-i-keep-it-from-coming-back) shows its steps in this language, but runs from its `trials`, which also have its requests.",
    "## The first line",
    "One *wait* is the time in which the timeouts of your store expire: about one and a half failovers. A step whose end does not come gives up after one or two waits. With `slow walk`, each step waits for its failover and its answers.",
    "A test of a suite that has a walk as its `faults` also runs that slow copy.",
    "## A step",
    "The parts of a step are separated by commas, and come in this order. Only the first and `until` are required, and they must name every node between them.",
    formatTable(
      ["part", "meaning"],
      [
        ["`n1 n2 WAY`", "[what happens to these nodes](#ways)"],
        [
          "`packets dropped`",
          "a cut in both directions drops packets. Otherwise it holds the messages, and delivers them later",
        ],
        ["`under load`", "clients compete, and the step begins right after an acknowledgement"],
        [
          "`after slow syncs`",
          "syncs are slow from before a write until the restart. With any way but `up`, write `as leader after slow syncs`: the leader then takes the part of the first node, and only the others are slow. It excludes `under load`",
        ],
        [
          "`after 1000 bytes of a catch-up of n3`",
          "n3 returns from the step before over slow links, which stop when it has got so much of its [catch-up](../faults.md#catch-ups). The restart of the step, or else its outage, comes then. It is left out if no link has stopped within one wait. It excludes the two parts above",
        ],
        ["`RESTART n3`", "[these nodes restart](#restarts) when the step begins"],
        [
          "`compact on n2 during that`",
          "an [action](../guide/actions.md), `before`, `during` or `after` the outage. `at n1` after its nodes says who is asked, and a final `and left open` puts off its undo until the next step has ended",
        ],
        ["`slow links`, `very slow links`", "all links are delayed by 0.5 % or 2 % of a wait"],
        ["`3 writes to it`", "so many writes go to the first nodes. For several, write `to them`"],
        ["`until END at n3`", "[when the step ends](#ends), and which nodes are the others"],
        ["`4 reads`", "so many recent keys are read at the others in the end"],
      ],
    ),
    "## Ways",
    formatMeanings(["way", "the nodes"], WAY_NAMES, WAYS),
    "## Restarts",
    formatMeanings(["restart", "meaning"], RESTART_NAMES, RESTARTS),
    "## Ends",
    "The last three take a number first, as in `until 2 messages after a write`.",
    formatMeanings(["end", "the step lasts until"], END_NAMES, ENDS),
  ]);
});
