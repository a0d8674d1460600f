/** Points from messages to the documentation that is installed with kvtest. */

import { join, relative } from "node:path";
import { packageFile } from "../../nemesis/host/package-file.js";
import { ADVICE, type NextStep } from "../result/diagnosis/advice.js";
import { OUTSIDE } from "./inside-container.js";

/** Returns the path of a file of this package. It is relative if the file is below `from`. */
export function locateOwnFile(path: string, from = "."): string {
  const file = OUTSIDE === null ? packageFile(path) : join(OUTSIDE.installation, path);
  const relativePath = relative(from, file);
  return relativePath.startsWith("..") ? file : relativePath;
}

/** Returns the path of a page below src/docs. */
export const locatePage = (page: string): string => locateOwnFile(`src/docs/${page}`);

/** Returns the advice for a next step, and a link to the documentation that says more. */
export const describeNextStep = (step: NextStep | null): readonly string[] =>
  step === null ? [] : [ADVICE[step], `More: ${locatePage("unknown.md")}#${step}`];
