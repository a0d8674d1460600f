/**
 * One process of nft that takes all commands for a network namespace. Starting a program for each
 * change of the rules would take longer than everything else in a step.
 */

import { createInterface } from "node:readline";
import {
  describeEnd,
  findExecutable,
  startDetached,
  TOOL_TIMEOUT_MS,
} from "../host/run-program.js";
import { withTimeout } from "../timeout.js";

export interface NftShell {
  /**
   * Carries out the commands, one on each line, as one transaction. Resolves with the JSON of a
   * `list`, or with "".
   * @throws with the message of nft
   */
  run(commands: string): Promise<string>;
  /** Ends nft, and with it the tables that it owns. It also ends with this process. */
  close(): Promise<void>;
}

/** nft does not say when it is done, so each transaction is followed by a question that changes nothing. */
const END = { question: "describe meta mark", answer: "datatype mark" };

/** `prefix` are the words that enter the namespace. */
export function openNftShell(prefix: readonly string[]): NftShell {
  // Errors must arrive in order with the rest. Without a home, nft keeps no history of commands.
  const script = 'HOME=/nonexistent exec "$0" --json --interactive 2>&1';
  const [file, ...args] = [...prefix, "sh", "-c", script, findExecutable("nft") ?? "nft"];
  const nft = startDetached(file, args, { stderr: "ignore" });
  const lines = createInterface({ input: nft.stdout })[Symbol.asyncIterator]();

  const exchange = async (commands: string): Promise<string> => {
    nft.stdin.write(`${commands.trim().replaceAll("\n", "; ")}\n${END.question}\n`);

    const printed: string[] = [];
    for (
      let line = await lines.next();
      !line.value?.includes(END.answer);
      line = await lines.next()
    ) {
      if (line.done) throw new Error(`nft: ${printed[0] ?? describeEnd(await nft)}`);
      printed.push(line.value);
    }

    const error = printed.find((line) => line.includes("Error:"));
    if (error !== undefined) throw new Error(`nft: ${error}`);
    return /\{"nftables".*/.exec(printed.join("\n"))?.[0] ?? "";
  };

  let latest: Promise<unknown> = Promise.resolve();
  return {
    run(commands) {
      const answer = latest.then(() => exchange(commands));
      latest = answer.catch(() => undefined);
      return withTimeout(TOOL_TIMEOUT_MS, "nft", answer);
    },
    async close() {
      nft.stdin.destroy();
      await nft;
    },
  };
}
