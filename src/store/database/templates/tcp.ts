/** Request templates for stores that answer a line of text with another. */

import type { Duplex } from "node:stream";
import * as z from "zod";
import type { Reply } from "../../../core/client.js";
import { shorten } from "../../../core/exchange-text.js";
import type { Parsed } from "../../../core/fields.js";
import { DefiniteError } from "../database-client.js";
import { openSocket } from "../tls.js";
import {
  createTextReply,
  fillJson,
  fillText,
  isJsonTemplate,
  type Limits,
  type Protocol,
  type ReplyRules,
  ReplyTooLarge,
  type Requests,
  replyRules,
  requestLine,
  requestsOf,
  TemplateError,
} from "./template.js";

const requestFields = { send: requestLine };

const templateFields = {
  /**
   * With "packet", replies have no line break, so the first bytes that arrive count as the whole
   * reply. Default: "line".
   */
  replies: z.enum(["line", "packet"]).exactOptional(),
};

/**
 * `send` is a line, such as "SET {key} {value}" or a JSON document. A line feed is added unless it
 * ends with one.
 */
export interface TcpTemplate
  extends Requests<ReplyRules & Parsed<typeof requestFields>>,
    Parsed<typeof templateFields> {}
export const tcpTemplate: z.ZodType<TcpTemplate> = z.strictObject({
  ...templateFields,
  ...requestsOf(z.strictObject({ ...requestFields, ...replyRules })),
});

/** A message of this size certainly arrives in one piece. */
const PACKET_BYTES = 1000;
/** How long to wait for the rest of a line. */
const LINE_WAIT_MS = 2000;

export const TCP: Protocol<TcpTemplate> = {
  packages: [],
  listParts: (_, { send }) => [["send", send, isJsonTemplate(send) ? "json" : "text"]],
  buildRequest(_, { send }, operands) {
    const line = isJsonTemplate(send)
      ? fillJson(send, operands)
      : fillText(send, operands, requireLine);
    return { method: "", path: "", headers: {}, body: line.endsWith("\n") ? line : `${line}\n` };
  },
  open(at, { replies = "line" }, { tls }) {
    let socket: Duplex | null = null;
    return {
      // Each request gets its own connection, as with nc. So a second line can never pass for the
      // reply to the next request.
      async send({ body }, limits) {
        if (replies === "packet" && Buffer.byteLength(body) > PACKET_BYTES) {
          throw new DefiniteError(
            "bad-request",
            `a reply without a line break can have ${PACKET_BYTES} bytes`,
          );
        }
        socket = openSocket(at, tls);
        socket.write(body);
        return receive(socket, replies, limits);
      },
      close: () => socket?.destroy(),
    };
  },
};

function requireLine(text: string): string {
  if (/[\r\n]/.test(text)) {
    throw new DefiniteError("bad-request", "a line cannot carry a line break");
  }
  return text;
}

/** Reads one reply from the socket, and then closes the socket. */
function receive(socket: Duplex, replies: "line" | "packet", limits: Limits): Promise<Reply> {
  let timer: NodeJS.Timeout | undefined;
  const abort = (): void => void socket.destroy(new Error("timeout"));
  limits.signal.addEventListener("abort", abort);
  return new Promise<Reply>((resolve, reject) => {
    let text = "";
    // An incomplete line is no reply, because it could hold only a part of a value.
    const giveUp = (): void => {
      if (text === "") return reject(new Error("the connection was closed without a reply"));
      const problem = `the reply has no line break: ${shorten(text, 80)}`;
      reject(new TemplateError(["replies"], problem, "packet"));
    };

    socket.setEncoding("utf8").on("error", reject).on("close", giveUp);
    socket.on("data", (chunk: string) => {
      text += chunk;
      if (replies === "packet" || chunk.includes("\n")) {
        resolve(createTextReply(text.split(/\r?\n/, 1)[0]!));
      } else if (text.length > limits.bytesMax) reject(new ReplyTooLarge(limits));
      else timer = timer?.refresh() ?? setTimeout(giveUp, LINE_WAIT_MS);
    });
  }).finally(() => {
    clearTimeout(timer);
    limits.signal.removeEventListener("abort", abort);
    socket.destroy();
  });
}
