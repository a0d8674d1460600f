/** Request templates for stores that speak the protocol of Redis. */

import { split } from "shlex";
import * as z from "zod";
import type { Exchange, Reply } from "../../../core/client.js";
import type { Parsed } from "../../../core/fields.js";
import { RedisConnection, RedisError, type RedisReply } from "../known/redis-connection.js";
import { ReusedConnection } from "../known/reused-connection.js";
import {
  createErrorReply,
  createTextReply,
  encodeOperands,
  fillText,
  isSuccess,
  type Operands,
  type Protocol,
  type ReplyRules,
  type Requests,
  replyRules,
  requestLine,
  requestsOf,
} from "./template.js";

const hasWords = (text: string): boolean => {
  try {
    return split(text).length > 0;
  } catch {
    return false;
  }
};

const requestFields = {
  send: requestLine.refine(hasWords, "expected a command whose quotes are closed"),
};

const command = requestFields.send;

const transactionFields = {
  /** The command that begins a transaction, such as MULTI. */
  begin: command,
  /** The command that commits it, such as EXEC. Its reply must be a list with the result of each step. */
  commit: command,
  notDone: replyRules.notDone,
  redirect: replyRules.redirect,
};

const templateFields = {
  /**
   * Sends the steps of a transaction on one connection, between two commands. The steps are the requests
   * `readList` and `append` if there are any, and otherwise `read` and `write`.
   */
  transaction: z.strictObject(transactionFields).exactOptional(),
};

/**
 * `send` is a command as for redis-cli, such as "SET {key} {value}". The reply is read as JSON: a
 * text, a number, null or a list.
 */
export interface RedisTemplate
  extends Requests<ReplyRules & Parsed<typeof requestFields>>,
    Parsed<typeof templateFields> {}
export const redisTemplate: z.ZodType<RedisTemplate> = z.strictObject({
  ...requestsOf(z.strictObject({ ...requestFields, ...replyRules })),
  ...templateFields,
});

type Command = readonly string[];

const fillCommand = (text: string, operands: Operands): Command =>
  split(text).map((word) => fillText(word, operands));

/** The body is one command, or a list of those of a transaction. */
const toRequest = (body: Command | readonly Command[]): Exchange["request"] => ({
  method: "",
  path: "",
  headers: {},
  body: JSON.stringify(body),
});

export const REDIS: Protocol<RedisTemplate> = {
  packages: ["@redis/client"],
  listParts: (_, { send }) => [["send", send, "json"]],
  buildRequest: (_, { send }, operands) => toRequest(fillCommand(send, operands)),
  findTransaction({ transaction, read, write, readList, append }) {
    if (transaction === undefined) return null;

    const { begin, commit, ...rules } = transaction;
    const templates = { read: readList ?? read, write, append: append ?? write };
    return {
      writesBy: append === undefined ? "write" : "append",
      rules,
      readRules: templates.read,
      buildRequest(steps, ids) {
        const commands = steps.map(({ f, key, value }) =>
          fillCommand(templates[f].send, {
            ...encodeOperands(templates[f], { key, value }),
            ...ids,
          }),
        );
        return toRequest([fillCommand(begin, ids), ...commands, fillCommand(commit, ids)]);
      },
    };
  },
  open(at, _, { tls }) {
    // The connection sends no PING, because many such stores know only a few commands.
    const connection = new ReusedConnection(() => RedisConnection.connect(at, { tls }));
    return {
      async send({ body }): Promise<Reply & { readonly location?: string }> {
        try {
          const opened = await connection.get();
          // The cast is safe, because `buildRequest` has made the body.
          const words = JSON.parse(body) as Command | readonly Command[];
          const reply = await (isCommand(words) ? opened.request(words) : sendAll(opened, words));
          // Some stores send their errors as ordinary texts.
          const asText = createTextReply(typeof reply === "string" ? reply : "");
          return isSuccess(asText.status)
            ? { ...asText, text: JSON.stringify(reply), isJson: true }
            : asText;
        } catch (error) {
          if (!(error instanceof RedisError)) throw error;
          const moved = /^MOVED \d+ (\S+)$/.exec(error.message)?.[1];
          if (moved === undefined) return createErrorReply("error", error.message);
          return { ...createErrorReply("error", error.message, 307), location: `http://${moved}` };
        }
      },
      close: () => connection.close(),
    };
  },
};

const isCommand = (words: Command | readonly Command[]): words is Command =>
  typeof words[0] === "string";

/**
 * Sends the commands of a transaction one after the other, and resolves with the last reply. After an
 * error the connection is closed, so that no later request lands in a transaction that is still open.
 */
async function sendAll(opened: RedisConnection, commands: readonly Command[]): Promise<RedisReply> {
  try {
    let reply: RedisReply = null;
    for (const words of commands) reply = await opened.request(words);

    // Redis carries out the other steps all the same, so the outcome is unknown.
    const failed: unknown = Array.isArray(reply) && reply.find((one) => one instanceof Error);
    if (failed instanceof Error) throw new Error(`a step has failed: ${failed.message}`);
    return reply;
  } catch (error) {
    opened.close();
    throw error;
  }
}
