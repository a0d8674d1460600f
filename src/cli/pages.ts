/** Points from messages to the documentation that is installed with kvtest. */

import { relative } from "node:path";
import { packageFile } from "../../nemesis/host/package-file.js";
import { ADVICE, type NextStep } from "../diagnosis/next-step.js";

/**
 * Returns the path of a page below src/docs. It is relative if kvtest is installed below the
 * working directory.
 */
export function locatePage(page: string): string {
  const file = packageFile(`src/docs/${page}`);
  const relativePath = relative(process.cwd(), file);
  return relativePath.startsWith("..") ? file : relativePath;
}

/** Returns the advice for a next step, and a link to the documentation that says more. */
export const describeNextStep = (step: NextStep | null): readonly string[] =>
  step === null ? [] : [ADVICE[step], `More: ${locatePage("unknown.md")}#${step}`];
