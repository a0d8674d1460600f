/** The stores of the exam, and the gates that each one gets. */

import { cpSync, existsSync, mkdirSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { execa } from "execa";

interface Store {
  /** Its source. Each takes the same arguments, has `BUGS`, and prints "FIRED name" when a defect acts. */
  readonly source: string;
  readonly defects: readonly string[];
}

const locate = (path: string): string => fileURLToPath(new URL(path, import.meta.url));

/** The last two are beside the project, like the corpus, and are left out if they are not there. */
const STORES: { readonly [name: string]: Store } = {
  go: {
    source: locate("raft.go"),
    defects: ["d1", "d2", "d3", "d4", "d5", "d6", "d7", "d8", "d9", "d10"],
  },
  raft: {
    source: locate("../../../../shared/cases/walks/raft.mjs"),
    defects: ["vote-by-length", "commit-old-term", "snapshot-merged", "retry-at-new-leader"],
  },
  primary: {
    source: locate("../../../../shared/cases/gate/store.mjs"),
    defects: ["snapshot-misses-last", "second-restart"],
  },
};

/** One gate of the exam. */
export interface Question {
  /** Such as `go/d4`, `go/correct` or `go/needed`. */
  readonly name: string;
  readonly store: string;
  /** Null if the store is correct. */
  readonly defect: string | null;
  readonly flags: readonly string[];
}

/** A correct store gets a default gate, and one with only what a pass needs. */
export const listQuestions = (): readonly Question[] =>
  Object.entries(STORES)
    .filter(([, { source }]) => existsSync(source))
    .flatMap(([store, { defects }]) => [
      { name: `${store}/correct`, store, defect: null, flags: [] },
      { name: `${store}/needed`, store, defect: null, flags: ["--for", "0"] },
      ...defects.map((defect) => ({
        name: `${store}/${defect}`,
        store,
        defect,
        flags: ["--fail-fast"],
      })),
    ]);

/** Puts the program and the suite of a store into a new folder, and resolves with the name of the program. */
export async function prepareStore(store: string, folder: string): Promise<string> {
  const { source } = STORES[store]!;
  const isGo = source.endsWith(".go");
  const program = basename(source, ".go");
  mkdirSync(folder, { recursive: true });
  if (isGo) await execa("go", ["build", "-o", join(folder, program), source]);
  else cpSync(source, join(folder, program));

  const args = ["{name}", "{port}", "{data}", "{peers}"];
  const database = {
    name: store,
    start: isGo
      ? { command: `./${program}`, env: { HOST: "{host}" }, args }
      : { command: "node", args: [program, ...args] },
    http: {
      read: { path: "/kv/{key}" },
      write: { path: "/kv/{key}", body: "{value}" },
      delete: { path: "/kv/{key}" },
      cas: { path: "/cas/{key}", body: '{"from":{from},"to":{to}}' },
    },
    promises: { registers: "linearizable" },
    run: { timeout: "2s" },
    ...(store === "primary" && { failover: "never" }),
  };
  const suite = { database, run: { nodes: 3, rate: 200 } };
  writeFileSync(join(folder, "kvtest.config.yaml"), JSON.stringify(suite));
  return program;
}
