/**
 * The consistency models of registers and the implications between them.
 *
 * The implications hold for the definitions that these checkers use, and are tested against them.
 * Two that are often drawn are missing because they do not hold here. PRAM does not imply the
 * session guarantees: it lets every process order all writes differently, while Terry's guarantees
 * assume replicas that apply the writes of a key in the same order. Causal consistency (CC) does
 * not imply PRAM: it explains each read separately, so a process may alternate between two
 * concurrent writes.
 */

export interface ConsistencyModel {
  /** Other accepted names, in any case. */
  readonly aliases: readonly string[];
  /** Models that follow from this one. */
  readonly implies: readonly string[];
}

/** Sorted from strong to weak: a model comes before all models that it implies. */
export const CONSISTENCY_MODELS = {
  linearizable: {
    aliases: ["linearizability", "atomic", "strong"],
    implies: ["sequential", "regular"],
  },
  sequential: {
    aliases: ["sequential-consistency", "sequentially-consistent", "SC"],
    implies: ["causal-convergence", "causal-memory"],
  },
  "causal-convergence": {
    aliases: ["CCv", "causal+", "convergent-causal"],
    implies: [
      "causal",
      "read-your-writes",
      "monotonic-reads",
      "monotonic-writes",
      "writes-follow-reads",
    ],
  },
  "causal-memory": {
    aliases: ["CM"],
    implies: ["causal", "pram"],
  },
  causal: {
    aliases: ["CC", "causal-consistency", "weak-causal"],
    implies: [],
  },
  pram: {
    aliases: ["FIFO", "pipelined-ram"],
    implies: [],
  },
  "read-your-writes": {
    aliases: ["RYW", "read-my-writes"],
    implies: [],
  },
  "monotonic-reads": {
    aliases: ["MR"],
    implies: [],
  },
  "monotonic-writes": {
    aliases: ["MW"],
    implies: [],
  },
  "writes-follow-reads": {
    aliases: ["WFR", "session-causality"],
    implies: [],
  },
  regular: {
    aliases: ["regular-register"],
    implies: ["safe"],
  },
  safe: {
    aliases: ["safe-register"],
    implies: [],
  },
} as const satisfies { readonly [name: string]: ConsistencyModel };

/** One of `CONSISTENCY_NAMES`. */
export type ConsistencyName = keyof typeof CONSISTENCY_MODELS;

const entries: readonly (readonly [string, ConsistencyModel])[] =
  Object.entries(CONSISTENCY_MODELS);
const isName = (name: string): name is ConsistencyName => Object.hasOwn(CONSISTENCY_MODELS, name);

/** The consistency models of registers that can be checked, without their aliases. */
export const CONSISTENCY_NAMES: readonly ConsistencyName[] = entries.flatMap(([name]) =>
  isName(name) ? [name] : [],
);

const byAlias = new Map<string, ConsistencyName>();
for (const name of CONSISTENCY_NAMES) {
  for (const alias of [name, ...CONSISTENCY_MODELS[name].aliases]) {
    byAlias.set(alias.toLowerCase(), name);
  }
}

/** A model, or what is wrong with its name. */
export type ParsedConsistency =
  | { readonly kind: "model"; readonly model: ConsistencyName }
  | { readonly kind: "problem"; readonly problem: string };

/** Finds a model by its name or an alias, in any case. Returns the problem if there is none. */
export const parseConsistencyName = (name: string): ParsedConsistency => {
  const model = byAlias.get(name.toLowerCase().replaceAll(/[\s_]+/g, "-"));
  if (model !== undefined) return { kind: "model", model };
  const known = CONSISTENCY_NAMES.map((one) =>
    [one, ...CONSISTENCY_MODELS[one].aliases].join(" or "),
  ).join(", ");
  return {
    kind: "problem",
    problem: `unknown consistency model ${JSON.stringify(name)}: expected ${known}`,
  };
};

/** All models that can be reached from `start` by applying `next` once or more. */
const closure = (
  start: ConsistencyName,
  next: (name: ConsistencyName) => readonly ConsistencyName[],
): Set<ConsistencyName> => {
  const seen = new Set(next(start));
  // The loop also visits names that are added while it runs.
  for (const name of seen) for (const further of next(name)) seen.add(further);
  return seen;
};

const implied = (name: ConsistencyName): readonly ConsistencyName[] =>
  CONSISTENCY_MODELS[name].implies;

/** All models that follow from this one, without itself. */
export const weakerThan = (name: ConsistencyName): ReadonlySet<ConsistencyName> =>
  closure(name, implied);

/** All models from which this one follows, without itself. */
export const strongerThan = (name: ConsistencyName): ReadonlySet<ConsistencyName> =>
  closure(name, (one) => CONSISTENCY_NAMES.filter((other) => implied(other).includes(one)));
