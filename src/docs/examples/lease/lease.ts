import { defineTest, gen, type Json } from "kvtest";
import { defineModel, INCONSISTENT, linearizable } from "kvtest/checker";

async function call(
  at: { host: string; port: number },
  path: string,
  signal?: AbortSignal,
): Promise<Json> {
  const response = await fetch(`http://${at.host}:${at.port}/${path}`, { signal });
  if (!response.ok) throw new Error(`HTTP ${response.status}`);
  return (await response.json()) as Json;
}

// The state is the holder of the lease. Every operation answers with the holder after it.
const lease = defineModel<Json>({
  name: "lease",
  init: null,
  step(holder, { f, value, type, result }) {
    let next = holder;
    if (f === "acquire") next = holder ?? value;
    else if (f === "release" && holder === value) next = null;

    return type !== "ok" || result === next ? next : INCONSISTENT;
  },
});

const compactAt = (ms: number) => `at ${ms}ms action compact n1 for 100ms`;

export default defineTest({
  database: {
    name: "lease service",
    start: {
      command: "node",
      args: ["lease-server.mjs", "{host}", "{port}", "{data}", "{name}", "{n1.host}:{n1.port}"],
    },
    client: (at) => ({
      holder: (_, { signal }) => call(at, "holder", signal),
      acquire: (owner, { signal }) => call(at, `acquire/${owner as string}`, signal),
      release: (owner, { signal }) => call(at, `release/${owner as string}`, signal),
    }),
    actions: { compact: (node) => call(node, "compact") },
  },
  workload: {
    name: "lease",
    operations: { holder: "read", acquire: "write", release: "write" },
    generator: ({ seed }) =>
      gen.generateOps(seed, (_, random, thread) => {
        const f = ["holder", "acquire", "release"][Math.floor(random("f") * 3)]!;
        return { f, value: f === "holder" ? null : `owner-${thread}` };
      }),
    readBack: () => gen.eachThread(gen.retryUntilOk({ f: "holder" })),
    checkers: [linearizable(lease)],
  },
  faults: Array.from({ length: 24 }, (_, i) => compactAt(200 * (i + 1))).join("; "),
  nodes: 3,
  concurrency: 6,
  rate: 200,
  timeLimit: "5s",
});
