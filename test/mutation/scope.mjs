/** Keeps Stryker to the code that decides a verdict. */

/** Functions and fields that only put a verdict into words, or choose the number of clusters. */
const UNDECISIVE =
  /^(?:(?:describe|name|quote)[A-Z].*|because|summarizeReasons|joinSentences|listProperties|reportObservations|keepGrowing|watchMachine)$/;

/** Of the run loop, only these functions record evidence: who was hit, and what is a failover. */
const EVIDENCE = ["assignRoles", "watchWrites", "countWrite", "finish", "recordFailover"];

const nameOf = ({ node }) => node.id?.name ?? node.key?.name ?? node.key?.id?.name ?? "";

function hasEvidence(path) {
  const isEvidence = (one) => EVIDENCE.includes(nameOf(one));
  let isFound = path.find(isEvidence) !== null;
  path.traverse({ Function: (inner) => void (isFound ||= isEvidence(inner)) });
  return isFound;
}

function shouldIgnore(path) {
  if (UNDECISIVE.test(nameOf(path)) || path.isTemplateLiteral()) return "It decides nothing.";

  const isRunLoop = path.hub.file.opts.filename.includes("src/run/");
  return isRunLoop && !hasEvidence(path) ? "It only acts." : undefined;
}

export const strykerPlugins = [{ kind: "Ignore", name: "scope", value: { shouldIgnore } }];
