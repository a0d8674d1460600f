/** With `clientNodes: leader`, which answers count in a store whose followers answer reads too. */

import { expect, test } from "vitest";
import { findForm } from "../../../checker/run/log-form.js";
import type { Client, Completion } from "../../../src/core/client.js";
import { CUT_OFF_FOLLOWER, FOLLOWER } from "../../../src/store/database/follower-replies.js";
import { LeaderReads } from "../../../src/store/database/leader-reads.js";
import { createLeaderSearch, leaderRequest } from "../../../src/store/database/leader-request.js";
import { ReplyForms } from "../../../src/store/database/reply-forms.js";
import { serve } from "./http-store.js";

const REFUSAL = "crash: HTTP 503 ask another node";
const NO_LEADER = "crash: HTTP 503 nobody leads";

/** n1 leads at first. A read returns whether its node led when it answered. */
async function connect({ hasRequest = false, hasControl = false } = {}) {
  const store = {
    leaders: ["n1"],
    errors: new Map<string, string>(),
    afterRead: (): void => undefined,
  };
  const forms = new ReplyForms();
  forms.add(FOLLOWER, findForm(REFUSAL));
  if (hasControl) forms.add(CUT_OFF_FOLLOWER, findForm(NO_LEADER));

  const write = async (node: string): Promise<Completion> => {
    const error = store.errors.get(node) ?? (store.leaders.includes(node) ? undefined : REFUSAL);
    return error === undefined
      ? { type: "ok", value: 1, node }
      : { type: "info", value: 1, node, error };
  };
  const reads = new LeaderReads({
    definition: { name: "store", start: { command: "store" }, clientNodes: "leader" },
    nodes: ["n1", "n2", "n3"],
    writers: ["n1"],
    write,
    forms,
    findLeader: async () => null,
    ...(hasRequest && { claimsLead: async (node: string) => store.leaders.includes(node) }),
    warn: () => undefined,
  });
  const read = async (node: string) => {
    const client: Client = {
      nodeFor: () => node,
      async invoke() {
        const value = store.leaders.includes(node) ? "of a leader" : "of a follower";
        store.afterRead();
        return { type: "ok", value, node };
      },
      close: () => undefined,
    };
    const op = { f: "read", key: "k", value: null, process: 0, time: 0 };
    const { type, value, excuse } = await reads.keepReads(client, () => true).invoke(op);
    return type === "ok" ? value : excuse;
  };
  /** Cuts n1 off, after which n2 leads too. From then on n1 fails writes with this error. */
  const depose = async (error: string): Promise<void> => {
    reads.noteOutage({ how: "cut off", nodes: ["n1"] });
    store.leaders.push("n2");
    store.errors.set("n1", error);
    await read("n2");
  };

  expect(await read("n1")).toBe("of a leader");
  return { store, read, depose };
}

test.each([false, true])(
  "the answer of a follower is excused, even if it is elected a moment later (leader request: %s)",
  async (hasRequest) => {
    const { store, read } = await connect({ hasRequest });
    expect(await read("n2")).toBe("follower-read");

    store.afterRead = () => void (store.leaders = ["n2"]);
    expect(await read("n2")).toBe("of a leader");
  },
);

test.each([
  ["timeout: no answer in time", {}],
  ["crash: HTTP 500 too few replicas", { hasControl: true }],
  [REFUSAL, { hasRequest: true }],
])(
  "the answer of a deposed leader counts if its writes end in %j, with %j",
  async (error, given) => {
    const { read, depose } = await connect(given);
    await depose(error);

    expect(await read("n1")).toBe("of a leader");
  },
);

test.each([
  [REFUSAL, { hasControl: true }],
  [NO_LEADER, { hasControl: true }],
  ["crash: HTTP 500 too few replicas", {}],
])(
  "a cut-off leader whose writes end in %j may follow, with %j, and the excuse says so",
  async (error, given) => {
    const { read, depose } = await connect(given);
    await depose(error);

    expect(await read("n1")).toBe("unknown-leader");
  },
);

test("a leader that says that it has stepped down is a follower", async () => {
  const { store, read, depose } = await connect({ hasRequest: true });
  await depose("timeout: no answer in time");
  store.leaders = ["n2"];

  expect(await read("n1")).toBe("follower-read");
});

test("of two nodes that answer the leader request so, the later one leads", async () => {
  let leaders = ["n2"];
  const nodes = await Promise.all(
    ["n1", "n2", "n3"].map((name) =>
      serve(() => [200, { leader: leaders.includes(name) ? name : "" }], name),
    ),
  );
  const find = createLeaderSearch(
    leaderRequest.parse({ path: "/status", ok: [{ "/leader": "{name}" }] }),
    undefined,
  );
  const found = [];
  for (leaders of [["n2"], ["n1", "n2"], ["n2"], []]) found.push(await find(nodes));

  expect(found).toEqual(["n2", "n1", "n2", null]);
});
