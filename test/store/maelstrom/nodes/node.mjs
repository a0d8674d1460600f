/**
 * Shared code of the examples: receives messages, sends replies, and sends requests to other nodes.
 */

import { createInterface } from "node:readline";

/** `--bug` after `--` on the command line of kvtest: activates the bug of the example. */
export const hasBug = process.argv.includes("--bug");

export const node = { id: "", ids: [] };

const waiting = new Map();
let lastId = 0;

export const send = (dest, body) =>
  process.stdout.write(`${JSON.stringify({ src: node.id, dest, body })}\n`);

export const reply = (request, body) =>
  send(request.src, { ...body, in_reply_to: request.body.msg_id });

/**
 * Resolves with the body of the reply. Rejects with the body of an error, and after a second
 * without a reply.
 */
export const ask = (dest, body) =>
  new Promise((resolve, reject) => {
    const id = ++lastId;
    const timer = setTimeout(() => settle(id, { type: "error", code: 0, text: "timeout" }), 1000);
    waiting.set(id, { resolve, reject, timer });
    send(dest, { ...body, msg_id: id });
  });

function settle(id, body) {
  const { resolve, reject, timer } = waiting.get(id) ?? {};
  if (!waiting.delete(id)) return;
  clearTimeout(timer);
  if (body.type === "error") reject(body);
  else resolve(body);
}

/**
 * `handlers` maps types of requests to functions that return the reply. `start` is called after
 * init.
 */
export function run(handlers, start = () => undefined) {
  createInterface({ input: process.stdin }).on("line", async (line) => {
    const message = JSON.parse(line);
    const { body } = message;
    if (body.in_reply_to !== undefined) settle(body.in_reply_to, body);
    else if (body.type === "init") {
      node.id = body.node_id;
      node.ids = body.node_ids;
      reply(message, { type: "init_ok" });
      start();
    } else {
      const answer = await Promise.resolve(handlers[body.type](body, message.src)).catch(
        (error) => ({
          type: "error",
          code: error.code ?? 13,
          text: error.text ?? String(error),
        }),
      );
      if (answer !== undefined) reply(message, answer);
    }
  });
}
