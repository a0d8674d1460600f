/** What kvtest knows about a database that it can test without a definition from the user. */

import { randomBytes } from "node:crypto";
import type { LaunchCommand } from "../../../cluster/launch.js";
import { createPreset, type Options, type Values } from "../../../core/option.js";
import type { DatabaseDefinition, DatabasePreset } from "../definition.js";

export type KnownDatabase<Shape extends Options = Options> = DatabasePreset<Shape> & {
  /** What kvtest has found. `test/soak/databases.soak.ts` repeats these runs. */
  readonly results: readonly KnownResult[];
};

/** Makes the preset of a built-in database from its settings, definition and known results. */
export const defineKnownDatabase = <Shape extends Options>(
  name: string,
  known: Pick<KnownDatabase, "results"> & {
    readonly settings: Shape;
    readonly define: (settings: Values<Shape>) => DatabaseDefinition;
  },
): KnownDatabase<Shape> => {
  // The built-in clients need no smoke test: they are known to fit, so the run judges any failure.
  const define = (settings: Values<Shape>): DatabaseDefinition => ({
    smokeTest: false,
    ...known.define(settings),
  });
  return Object.assign(createPreset(name, known.settings, define), { results: known.results });
};

/** Real servers are slower than the reference store. Distinct values show every lost write. */
export const RUN_DEFAULTS = { rate: 200, workload: "unique-register" } as const;

/**
 * The numbers of nodes from which a campaign draws. A single node shows what replicas would hide,
 * such as a write that is lost in a crash.
 */
export const MOSTLY_THREE = [3, 1, 3, 3, 3, 3];

/** The command that runs a script with sh in `dataDir`. */
export const runScript = (dataDir: string, script: string): LaunchCommand => ({
  command: "sh",
  args: ["-ec", script],
  cwd: dataDir,
});

/**
 * The password of the servers that kvtest starts. It must not be on a command line, which every
 * user can read.
 */
export class Password {
  #value: string | null = null;

  /** The password for the start of a server. The first call draws it. */
  forServer(): string {
    this.#value ??= randomBytes(16).toString("hex");
    return this.#value;
  }

  /**
   * The password for clients. It is undefined if kvtest has not started the servers, and clients
   * then log in as the environment says.
   */
  forClient(): string | undefined {
    return this.#value ?? undefined;
  }

  /** The part of a URL before the host; empty if kvtest has not started the servers. */
  formatLogin(user: string): string {
    return this.#value === null ? "" : `${user}:${this.#value}@`;
  }
}

interface KnownResult {
  /** The flags of `kvtest run`, in addition to --db. */
  readonly flags: string;
  /** The violation that the run finds, or null if it is valid. */
  readonly found: string | null;
}
