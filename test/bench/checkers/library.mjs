// Checks a file with `checkHistory` and its defaults, and exits like `kvtest check`.
//
//     node library.mjs DIST FILE OPTIONS-AS-JSON
import { readFileSync } from "node:fs";
import { pathToFileURL } from "node:url";

const [dist, file, text] = process.argv.slice(2);
const { checkHistory } = await import(pathToFileURL(`${dist}/checker/index.js`).href);
const { workload, model, map, expect } = JSON.parse(text);
const load = async (path) => (await import(pathToFileURL(path).href)).default;

const { verdict } = checkHistory(readFileSync(file), {
  workload: workload && { name: workload },
  model: model?.endsWith(".mjs") ? await load(model) : model,
  map: map && (await load(map)),
  expect,
});
process.exitCode = ["valid", "invalid", "unknown"].indexOf(verdict.status);
