// Says which parts of the code may import which others. `npm run lint` checks it.

/** A part may import itself and the parts of earlier rows. src/README.md has the same map. */
const LAYERS = [
  ["checker", "nemesis", "src/option"],
  ["src/workload"],
  ["src/core"],
  ["src/cluster", "src/diagnosis", "src/plan"],
  ["src/report", "src/upgrade"],
  ["src/directory"],
  ["src/check"],
  ["src/run"],
  ["src/database", "src/maelstrom", "src/reference"],
  ["src/config"],
  ["src/harness"],
  ["src/record"],
  ["src/search"],
  ["src/rerun"],
  ["src/cleanup", "src/gate", "src/script", "src/setup", "src/shell", "src/sweep"],
  ["src/library"],
  ["src/build", "src/build-types", "src/cli", "src/index", "src/vitest", "src/worker"],
];

/** Every part may import this one. */
const BASE = "checker/base";
/** The nodes of the reference store are a program of their own. */
const SERVER = "src/reference/server";
/** These are its protocols, which the simulator runs too. */
const CORES = ["protocol", "quorum", "raft", "create-core"].map((name) => `${SERVER}/${name}`);
const PAGE = "src/report/page";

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
    allowOnly("src/workload", ["checker", "src/option"]),
    allowOnly(SERVER, []),
    allowOnly(`${SERVER}/create-core`, CORES),
    allowOnly(`${SERVER}/quorum`, [`${SERVER}/protocol`]),
    allowOnly(`${SERVER}/raft`, [`${SERVER}/protocol`]),
    allowOnly(`${SERVER}/protocol`, []),
    allowOnly(PAGE, ["checker", "src/diagnosis", "src/report"]),

    forbid(
      "the server is another program",
      { pathNot: within(SERVER) },
      { path: within(SERVER), pathNot: within(...CORES) },
    ),
    forbid(
      "only the harness starts a run",
      { pathNot: within("src/harness/run-test") },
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
