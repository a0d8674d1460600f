/** Collects what is wrong with a history file, each problem with its line. */

/** A problem of the input. Lines start at 1; 0 stands for the whole file. */
export interface Problem {
  readonly line: number;
  readonly message: string;
}

/** A problem of the whole file has line 0. */
export const formatProblem = ({ line, message }: Problem): string =>
  line === 0 ? message : `line ${line}: ${message}`;

const PROBLEMS_MAX = 100;

export class Problems {
  /** The first problems, at most `PROBLEMS_MAX`. */
  readonly list: Problem[] = [];
  /** The number of all problems, including those that are not listed. */
  count = 0;

  add(line: number, message: string): void {
    this.count++;
    if (this.list.length < PROBLEMS_MAX) this.list.push({ line, message });
  }
}
