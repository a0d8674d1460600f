/** Audits stories: all that they say has happened, and they leave out no fault and no proof. */

import { sentenceText } from "../../checker/sentence.js";
import type { StoryStep } from "../../src/result/diagnosis/story.js";
import { hasTakeover } from "./outages.js";
import { type Output, type Statements, state } from "./output.js";
import { contains, overlap, spanEvents, type Truth } from "./truth.js";

export function* auditStories(truth: Truth, { violations, outages }: Output): Statements {
  for (const violation of violations) {
    const { checker, story, operations } = violation;
    if (story === undefined) {
      const isLocated = ["linearizable", "recovered", "survived"].includes(checker);
      yield state("story: exists", !isLocated, { checker });
      continue;
    }

    yield* auditCompleteness(truth, story.steps, operations);
    for (const step of story.steps) {
      yield* auditFaults(truth, step, checker);
      yield* auditEvents(truth, step, outages);
    }
  }
}

const listPhrases = ({ faults }: StoryStep) => faults.filter((part) => typeof part !== "string");

/** The words with which a story says what the simulator calls down, paused and cut off. */
const WORDS = {
  down: /killed|stopped with/,
  paused: /paused/,
  "cut off": /cut off|cannot/,
} as const;

function* auditCompleteness(
  truth: Truth,
  steps: readonly StoryStep[],
  proof: readonly number[],
): Statements {
  const stepTexts = steps.map(({ faults }) => sentenceText(faults));
  const events = steps.flatMap((step) => step.events);
  const end = Math.max(steps.at(-1)!.index, ...events.map(({ index }) => index));

  for (const event of truth.events) {
    if (!("fault" in event) || event.phase !== "begin") continue;
    if (event.time < steps[0]!.time || event.index > end) continue;
    if (JSON.stringify(event.value).includes('"nothing"')) continue;

    // Of the faults of a step that have the same description, only the first has its id there.
    const step = steps.find(({ index }) => index >= event.index) ?? steps.at(-1)!;
    const isNamed =
      listPhrases(step).some(({ id }) => id === event.fault) ||
      / \d+ times/.test(sentenceText(step.faults));
    yield state("story: every fault", isNamed, { stepTexts, event });
  }

  const requests = truth.requests.filter(({ from, f }) => proof.includes(from) && f !== "dump");
  const hasAllRequests = requests.every(({ from }) =>
    events.some(({ operation }) => operation === from),
  );
  yield state("story: whole proof", hasAllRequests, { stepTexts, proof });
}

/** A named fault had begun by its step, and did to the nodes what is said. */
function* auditFaults(truth: Truth, step: StoryStep, checker: string): Statements {
  const text = sentenceText(step.faults);
  const trial = /\(trial "(.*)"\)/.exec(text)?.[1];
  if (trial !== undefined) {
    const isTrue = truth.trials.some((one) => one.name === trial && contains(one, step.index));
    yield state("story: trial", isTrue, { text });
  }

  for (const phrase of listPhrases(step)) {
    const [begin, end] = truth.events.filter((one) => "fault" in one && one.fault === phrase.id);
    const span = spanEvents(begin!, end);
    yield state("story: time of a fault", span.from <= step.index, { text, span });

    // A run ends with the trial from which the database does not recover.
    if (checker === "recovered") {
      yield state("story: fault of a recovery", overlap(span, truth.trials.at(-1)!), { text });
    }

    // A node that is cut off from only some others may still reach a majority.
    const how = (["down", "paused", "cut off"] as const).find((one) =>
      WORDS[one].test(phrase.text),
    );
    if (how === undefined || / (from|to) n|without effect/.test(phrase.text)) continue;

    const nodes = truth.test.nodes.filter((node) => phrase.text.includes(node));
    const isTrue = truth.periods.some(
      (period) => overlap(period, span) && nodes.every((node) => period[how].includes(node)),
    );
    yield state("story: nodes of a fault", isTrue, { text, span });
  }
}

function* auditEvents(truth: Truth, step: StoryStep, outages: Output["outages"]): Statements {
  const faults = sentenceText(step.faults);
  for (const { kind, index, node, text, operation } of step.events) {
    const request = truth.requests.find(({ from }) => from === operation);
    if (kind === "proof" && request?.type === "ok") {
      yield state("story: answering node", node === request.answeredBy, { text, request });

      const isCut = truth.periods.find((period) => contains(period, index))?.hasCutLink === true;
      yield state("story: partition", !isCut || WORDS["cut off"].test(faults), { faults, text });
    }

    if (text.includes("is the new leader")) {
      const isTrue = truth.elections.slice(1).some((election) => election.node === node);
      yield state("story: new leader", isTrue, { text, elections: truth.elections });
    }

    if (text.includes("in place of")) {
      const isTrue = outages.some(
        (one) => one.from <= index && index <= one.to && hasTakeover(truth, one),
      );
      yield state("story: takeover", isTrue, { text });
    }
  }
}
