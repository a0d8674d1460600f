/**
 * Lets any core write a log that explains its behaviour: each request with its reply, each entry that it
 * stores and whose message brought it, and each change of its role.
 */

import type { Core, Effect, Input } from "./protocol.js";
import type { Json, Reply, Request } from "./wire.js";

/** Gets a function that makes the line, so that a line which nobody reads costs little. */
export type WriteLine = (format: () => string) => void;

/** Under more load, the log would take more time than the requests. Changes of the role are always written. */
const LINES_PER_SECOND = 2000;
const TEXT_LENGTH_MAX = 200;

export function explainCore(core: Core, write: WriteLine): Core {
  const requests = new Map<number, Request>();
  let role: string | undefined;
  const second = { endMs: -Infinity, lines: 0 };

  const writeLimited: WriteLine = (format) => {
    if (++second.lines <= LINES_PER_SECOND) write(format);
    if (second.lines === LINES_PER_SECOND + 1) {
      write(() => "too many lines: requests and entries are left out for the rest of this second");
    }
  };

  const explain = (input: Input | null, effects: readonly Effect[]): readonly Effect[] => {
    const now = core.describeRole?.();
    if (now !== role) write(() => `is now ${now}`);
    role = now;

    for (const effect of effects) {
      if (effect.kind === "persist") {
        const source = input?.kind === "message" ? ` from ${input.from}` : "";
        writeLimited(() => `stores ${formatJson(effect.entry)}${source}`);
      } else if (effect.kind === "compact") {
        writeLimited(() => `compacts its log to ${effect.entries.length} entries`);
      } else if (effect.kind === "reply") {
        const request = requests.get(effect.id);
        requests.delete(effect.id);
        if (request) {
          writeLimited(() => `${formatRequest(request)}: ${formatReply(request, effect.reply)}`);
        }
      }
    }
    return effects;
  };

  const step = (input: Input): readonly Effect[] => {
    if (input.nowMs >= second.endMs) Object.assign(second, { endMs: input.nowMs + 1000, lines: 0 });
    if (input.kind === "start") write(() => `starts with ${input.entries.length} entries`);
    // kvtest itself asks for these all the time.
    if (input.kind === "request" && input.request.op !== "health" && input.request.op !== "dump") {
      requests.set(input.id, input.request);
    }
    return explain(input, core.step(input));
  };
  if (core.promote === undefined) return { step };
  return { step, promote: (id, now) => explain(null, core.promote!(id, now)) };
}

function formatJson(value: Json): string {
  const text = JSON.stringify(value);
  return text.length > TEXT_LENGTH_MAX ? `${text.slice(0, TEXT_LENGTH_MAX)}…` : text;
}

const formatKey = (key: string): string => (/^[\w-]{1,50}$/.test(key) ? key : formatJson(key));

function formatRequest(request: Request): string {
  if (request.op === "read") return `read ${formatKey(request.key)}`;
  if (request.op === "write") {
    return `write ${formatKey(request.key)} = ${formatJson(request.value)}`;
  }
  if (request.op === "cas") {
    return `cas ${formatKey(request.key)} from ${formatJson(request.from)} to ${formatJson(request.to)}`;
  }
  return request.op === "txn" ? `txn ${formatJson(request.ops)}` : formatJson(request);
}

function formatReply({ op }: Request, reply: Reply): string {
  if (!reply.ok) return `${reply.error} (${reply.message})`;
  return op === "read" || op === "txn"
    ? `returns ${formatJson(reply.siblings ?? reply.value)}`
    : "ok";
}
