/**
 * A store in virtual time whose three nodes share their data. It is correct, except that it fails the
 * requests that a test chooses.
 */

import type { Json } from "../../checker/base/json.js";
import { readRunRecord } from "../../checker/run/run-record.js";
import { PROBE_PREFIX } from "../../src/core/encoding.js";
import type { GivenOptions } from "../../src/core/option.js";
import { wait } from "../../src/core/plan/cast.js";
import type { Trial } from "../../src/core/trial.js";
import type { Workload } from "../../src/core/workload/workload.js";
import { type DatabaseClient, DefiniteError } from "../../src/store/database/database-client.js";
import { applySteps } from "../../src/store/database/run-steps.js";
import { readRecordedHistory } from "../result/directory/recorded-history.js";
import { type Circumstances, type Library, runService, sleep } from "./virtual-service.js";

/** The phases of a run: a trial, the recovery and the read-back after it, and the last read-back. */
type Phase = "run" | "recover" | "read" | "final";

/** How far the run has come. */
export interface Moment {
  readonly phase: string;
  /** The number of trials that have begun. */
  readonly trials: number;
  /** Whether the phase has begun for the first time, and that was less than `seconds` ago. */
  readonly isAfter: (phase: Phase, seconds?: number) => boolean;
  /** The seconds since the nodes were killed, or -1 if they never were. */
  readonly sinceKillS: number;
}

export interface Request extends Moment {
  readonly kind: "read" | "write" | "cas";
  readonly node: string;
  readonly key: string;
  /** Whether the key is one of kvtest's own, and not of the workload. */
  readonly isProbe: boolean;
  readonly exists: boolean;
}

/** What `fails` returns for a request that gets no answer. */
export const SILENCE = "silence";
/** What it returns to refuse a compare-and-set, as if the key had another value. */
export const MISMATCH = "mismatch";

export interface AilingStore {
  /** True or the text of an error if the request is refused. Default: none is. */
  readonly fails?: (request: Request) => boolean | string;
  /** Whether a read finds nothing, although its key has a value. */
  readonly misses?: (request: Request) => boolean;
  /** For how many ms the answer to a request is delayed. Default: it is not. */
  readonly delays?: (request: Request) => number;
  readonly isResponding?: (node: string, moment: Moment) => boolean;
  readonly isFormed?: (moment: Moment) => boolean;
  /** The nodes that do not start again after a trial. Null: kvtest cannot restart nodes. */
  readonly staysDown?: readonly string[] | null;
  /** Whether the client has `cas`, or `transact`. */
  readonly offers?: "cas" | "transact";
  /** Default: two trials without a fault. */
  readonly trials?: readonly Trial[];
  /** If set, the run is a cluster of a search that goes on for so many ms, and has one trial. */
  readonly searchMs?: number;
  readonly makeRoom?: Circumstances["makeRoom"];
  readonly stall?: Circumstances["stall"];
  readonly fields?: object;
  readonly options?: GivenOptions;
}

export const CALM: Trial = { name: "calm", purpose: "named", actions: [wait(1000)] };

/** A walk that only sends writes. */
export const WALK: Trial = {
  name: "walk",
  purpose: "walk",
  actions: [
    { kind: "load", load: { requests: "none" } },
    { kind: "send", request: "write-new", to: ["n1", "n2", "n3"], count: 6, limitMs: 100 },
    { kind: "send", request: "read", to: ["n1", "n2", "n3"], count: 3, limitMs: 100 },
  ],
};

/** A workload of a user, for which kvtest has no probes. Only the run itself can fail it. */
export const OWN_WORKLOAD: Workload = {
  name: "gossip",
  operations: { spread: "write", ask: "read" },
  checkers: [{ name: "nothing", check: () => ({ status: "valid", because: "" }) }],
};

/** The time that a recovery may take. A cluster is parked after 6 s. */
export const LIMIT_S = 10;

export async function runAilingStore(store: AilingStore) {
  const { fails, misses, delays, isResponding, isFormed, staysDown = [], offers, searchMs } = store;
  const values = new Map<string, Json>();
  const requests: Request[] = [];
  const notes: string[] = [];
  const warnings: string[] = [];
  const beganS = new Map<string, number>();
  const state = { phase: "", trials: 0, kills: 0, killedS: Infinity };
  let nowS = (): number => 0;

  const describeMoment = (): Moment => {
    const atS = nowS();
    const begun = new Map(beganS);
    return {
      phase: state.phase,
      trials: state.trials,
      isAfter: (phase, seconds = Infinity) => begun.has(phase) && atS - begun.get(phase)! < seconds,
      sinceKillS: Math.max(-1, atS - state.killedS),
    };
  };

  const client = ({ time, node, call }: Library): DatabaseClient => {
    nowS = () => time.nowMs() / 1000;
    const serve = <T>(kind: Request["kind"], key: string, answer: (request: Request) => T) =>
      call((): T | Promise<T> => {
        const isProbe = key.includes(PROBE_PREFIX);
        const request = { ...describeMoment(), kind, node, key, isProbe, exists: values.has(key) };
        requests.push(request);

        const error = fails?.(request) ?? false;
        const delayMs = delays?.(request) ?? 0;
        if (error === false && delayMs > 0) return sleep(time, delayMs).then(() => answer(request));
        if (error === false) return answer(request);
        if (error === SILENCE) return new Promise<T>(() => undefined);
        if (error === MISMATCH) throw new DefiniteError("mismatch", "another value");
        throw new DefiniteError("conflict", error === true ? "no quorum" : error);
      }).then((result) => result);

    const cas: DatabaseClient["cas"] = (key, from, to) =>
      serve("cas", key, () => {
        if ((values.get(key) ?? null) !== from) {
          throw new DefiniteError("mismatch", "another value");
        }
        values.set(key, to);
      });
    const transact: DatabaseClient["transact"] = (steps) =>
      serve(steps.every(([f]) => f === "r") ? "read" : "write", steps[0]![1], () => {
        const { results, writes } = applySteps(steps, values);
        for (const [key, value] of writes) values.set(key, value);
        return results;
      });
    return {
      read: (key) =>
        serve("read", key, (read) => (misses?.(read) ? null : (values.get(key) ?? null))),
      write: (key, value) => serve("write", key, () => void values.set(key, value)),
      ...(offers === "cas" && { cas }),
      ...(offers === "transact" && { transact }),
    };
  };

  const kill = async (): Promise<void> => {
    state.kills++;
    state.killedS = nowS();
  };
  const targets = ["n1", "n2", "n3"].map((name) => ({ name, kill, start: async () => {} }));

  const { verdict, dir } = await runService(
    client,
    {
      nodes: "3",
      rate: "20",
      concurrency: "3",
      expect: "linearizable",
      recoveryTimeout: `${LIMIT_S}s`,
      ...store.options,
    },
    {
      trials: store.trials ?? [CALM, CALM],
      pickTrial:
        searchMs === undefined
          ? undefined
          : async (ended) => (ended === null ? { trial: CALM, leftMs: searchMs } : null),
      makeRoom: store.makeRoom,
      stall: store.stall,
      fields: { edgeCases: [], scans: false, ...store.fields },
      system: () => ({ targets }),
      restartNodes: staysDown === null ? undefined : async () => staysDown,
      health: {
        isResponding: async (node) => isResponding?.(node, describeMoment()) ?? true,
        isFormed: isFormed && (async () => isFormed(describeMoment())),
      },
      observer: {
        phase(name) {
          state.phase = name;
          if (name === "run") state.trials++;
          if (!beganS.has(name)) beganS.set(name, nowS());
        },
        note: (text) => void notes.push(text),
        warning: (text) => void warnings.push(text),
      },
    },
  );
  const history = await readRecordedHistory(dir);
  const record = readRunRecord(history)!;
  return {
    /** Such as "invalid: the reason". */
    summary: `${verdict.status}: ${verdict.because}`,
    /** The services that kvtest gave up waiting for, such as "read at n2". */
    lost: (record.unrecovered?.lost ?? []).map(({ kind, node }) => `${kind} at ${node ?? "any"}`),
    /** The checks that have found a violation. */
    failed: verdict.verdicts
      .filter(({ status }) => status === "invalid")
      .map(({ checker }) => checker),
    history,
    record,
    requests,
    notes,
    /** The warnings that the clients write at the wrong node. */
    misroutings: warnings.filter((text) => text.includes("the writes of the clients fail")),
    trials: state.trials,
    restarts: state.kills / targets.length,
  };
}
