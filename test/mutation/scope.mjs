/** Keeps Stryker to the code that decides a verdict, a cell, or whether a fix is confirmed. */

import { readFileSync } from "node:fs";

/** Functions and fields that only put a verdict into words. */
const UNDECISIVE =
  /^(?:(?:describe|name|quote)[A-Z].*|describe|what|because|summarizeReasons|joinSentences|listProperties|reportObservations)$/;

/** These have such a name, but their results decide. */
const DECISIVE = /^(?:nameColumn.*|nameSignature|nameRerunShare|describe(?:Shares|Scope|Defect))$/;

/** These files mostly act. Only the listed functions record evidence, or judge it. */
const EVIDENCE = {
  "src/run/probe-keys.ts": ["probe"],
  "src/run/run-trials.ts": ["findBlocked", "noteFailover"],
  "src/run/run-trial.ts": ["assignRoles"],
  "src/run/trial-faults.ts": ["hold"],
};

// A function that was renamed would otherwise lose its mutants unnoticed.
for (const [file, names] of Object.entries(EVIDENCE)) {
  const source = readFileSync(file, "utf8");
  const gone = names.find((name) => !new RegExp(`(function |const |#)${name}\\b`).test(source));
  if (gone !== undefined) throw new Error(`${file} has no function ${gone}; update scope.mjs`);
}

const nameOf = ({ node }) => node.id?.name ?? node.key?.name ?? node.key?.id?.name ?? "";

/** Whether this code is part of a function with one of the names, or contains such a function. */
function hasEvidence(path, names) {
  const isEvidence = (one) => names.includes(nameOf(one));
  let isFound = path.find(isEvidence) !== null;
  path.traverse({ "Function|VariableDeclarator": (inner) => void (isFound ||= isEvidence(inner)) });
  return isFound;
}

function shouldIgnore(path) {
  const isUndecisive = UNDECISIVE.test(nameOf(path)) && !DECISIVE.test(nameOf(path));
  if (isUndecisive || path.isTemplateLiteral()) return "It decides nothing.";

  const file = Object.keys(EVIDENCE).find((one) => path.hub.file.opts.filename.endsWith(one));
  return file !== undefined && !hasEvidence(path, EVIDENCE[file]) ? "It only acts." : undefined;
}

export const strykerPlugins = [{ kind: "Ignore", name: "scope", value: { shouldIgnore } }];
