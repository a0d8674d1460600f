// Node.js loads this file before each program that a test starts. It gives kvtest's own programs
// the compiler flags of vitest.config.ts, which NODE_OPTIONS does not accept.
const isKvtest = /dist.src.(cli.main|worker)\.js$/.test(process.argv[1] ?? "");

if (isKvtest) require("node:v8").setFlagsFromString(process.env.FLAGS_OF_SHORT_RUNS ?? "");
