/** Request templates for stores that speak the protocol of Redis. */

import { split } from "shlex";
import * as z from "zod";
import type { Reply } from "../../core/client.js";
import type { Parsed } from "../../core/fields.js";
import { RedisConnection, RedisError } from "../known/redis-connection.js";
import { ReusedConnection } from "../known/reused-connection.js";
import {
  createErrorReply,
  createTextReply,
  fillText,
  isSuccess,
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

/**
 * `send` is a command as for redis-cli, such as "SET {key} {value}". The reply is read as JSON: a
 * text, a number, null or a list.
 */
export interface RedisTemplate extends Requests<ReplyRules & Parsed<typeof requestFields>> {}
export const redisTemplate: z.ZodType<RedisTemplate> = z.strictObject(
  requestsOf(z.strictObject({ ...requestFields, ...replyRules })),
);

export const REDIS: Protocol<RedisTemplate> = {
  packages: ["@redis/client"],
  listParts: (_, { send }) => [["send", send, "json"]],
  buildRequest(_, { send }, operands) {
    const words = split(send).map((word) => fillText(word, operands));
    return { method: "", path: "", headers: {}, body: JSON.stringify(words) };
  },
  open(at, _, { tls }) {
    // The connection sends no PING, because many such stores know only a few commands.
    const connection = new ReusedConnection(() => RedisConnection.connect(at, { tls }));
    return {
      async send({ body }): Promise<Reply & { readonly location?: string }> {
        try {
          const opened = await connection.get();
          // The cast is safe, because `buildRequest` has made the body.
          const reply = await opened.request(JSON.parse(body) as readonly string[]);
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
