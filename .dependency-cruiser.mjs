// Says which parts of the code may import which others. `npm run lint` checks it.

/** The files of these two folders, without the parts that they contain. */
const CORE = "src/core/(?!option\\.|plan/|workload/)[\\w-]+";
const RUN = "src/run/(?!placement/)[\\w-]+";

/** A part may import itself and the parts of earlier rows. src/README.md has the same map. */
const LAYERS = [
  ["checker", "nemesis", "src/core/option"],
  ["src/core/workload"],
  [CORE],
  ["src/core/plan", "src/cluster", "src/result/diagnosis"],
  ["src/result/report", "src/result/upgrade"],
  ["src/result/directory"],
  ["src/result/check"],
  ["src/store/database", "src/store/maelstrom", "src/store/reference"],
  ["src/config"],
  [RUN],
  ["src/run/placement"],
  ["src/search/record"],
  ["src/search/pool"],
  ["src/search/rerun"],
  [
    ...["cleanup", "gate", "sweep"].map((name) => `src/search/${name}`),
    ...["script", "shell"].map((name) => `src/debug/${name}`),
    "src/setup",
  ],
  ["src/library"],
  ["src/build", "src/build-types", "src/cli", "src/index", "src/vitest", "src/worker"],
];

/** Every part may import this one. */
const BASE = "checker/base";
/** The nodes of the reference store are a program of their own. */
const SERVER = "src/store/reference/server";
/** These are its protocols, which the simulator runs too. */
const CORES = ["protocol", "quorum", "raft", "create-core"].map((name) => `${SERVER}/${name}`);
const PAGE = "src/result/report/page";

/** The development packages that the product may import. The build puts them into its bundles. */
const BUNDLED = [
  "birpc",
  "commander",
  "es-toolkit",
  "execa",
  "pino",
  "vega",
  "vega-interpreter",
  "vega-lite",
  "which",
  "yaml",
  "zod",
];

/** Matches the files of these parts, each of which is a folder or a file without its extension. */
const within = (...parts) => `^(${parts.join("|")})[/.]`;
const PRODUCT = within("checker", "nemesis", "src");
const REPOSITORY = within("checker", "nemesis", "src", "test");

const forbid = (name, from, to) => ({ name, severity: "error", from, to });
const allowOnly = (part, others) =>
  forbid(
    `layer of ${part}`,
    { path: within(part) },
    { path: REPOSITORY, pathNot: within(part, BASE, ...others) },
  );

export default {
  forbidden: [
    ...LAYERS.flatMap((parts, row) =>
      parts.map((part) => allowOnly(part, LAYERS.slice(0, row).flat())),
    ),
    forbid("every part has a layer", { path: PRODUCT, pathNot: within(...LAYERS.flat()) }, {}),

    // These parts may import less than their layer allows.
    allowOnly(BASE, []),
    allowOnly("src/core/workload", ["checker", "src/core/option"]),
    allowOnly(SERVER, []),
    allowOnly(`${SERVER}/create-core`, CORES),
    allowOnly(`${SERVER}/quorum`, [`${SERVER}/protocol`]),
    allowOnly(`${SERVER}/raft`, [`${SERVER}/protocol`]),
    allowOnly(`${SERVER}/protocol`, []),
    allowOnly(PAGE, ["checker", "src/result/diagnosis", "src/result/report"]),

    forbid(
      "the server is another program",
      { pathNot: within(SERVER) },
      { path: within(SERVER), pathNot: within(...CORES) },
    ),
    forbid(
      "only the placement starts a run",
      { pathNot: within("src/run/placement/run-test") },
      { path: within("src/run/run") },
    ),

    forbid("pure code imports no package", { path: within(BASE, ...CORES) }, { pathNot: PRODUCT }),
    forbid(
      "the checkers import only zod/mini and es-toolkit",
      { path: within("checker") },
      { pathNot: [PRODUCT, "node_modules/zod/mini/", "node_modules/es-toolkit/"] },
    ),
    forbid("the page runs in a browser", { path: within(PAGE) }, { dependencyTypes: ["core"] }),
    forbid(
      "users do not get development packages",
      { pathNot: within("src/build", "src/build-types") },
      {
        dependencyTypes: ["npm-dev"],
        dependencyTypesNot: ["npm-peer"],
        pathNot: BUNDLED.map((name) => `node_modules/${name}/`),
      },
    ),
    // An import that is not resolved would escape the rules above.
    forbid("every import is resolved", {}, { couldNotResolve: true }),
  ],
  options: {
    // dependency-cruiser cannot parse with TypeScript 7.
    parser: "swc",
    exclude: "^src/docs/",
    doNotFollow: "node_modules",
    skipAnalysisNotInRules: true,
    enhancedResolveOptions: {
      exportsFields: ["exports"],
      conditionNames: ["import", "require", "node", "default"],
    },
  },
};
