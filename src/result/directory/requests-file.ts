/** `requests.json` of a run with a defect: how its nodes were started, and the requests of each proof. */

import { join } from "node:path";
import { mapValues } from "es-toolkit";
import * as z from "zod";
import { FORMAT } from "../../core/format.js";
import { HIDDEN, hideSecrets, isSecretName } from "../../core/secrets.js";
import type { LiteralRequests } from "../report/bug-report.js";
import type { TimedExchange } from "./activity.js";
import { writeJson } from "./create-run.js";
import { RUN_FILES } from "./files.js";
import { parseRunFile } from "./run-directory.js";

const fileSchema = z.object({
  format: z.literal(FORMAT),
  starts: z.array(z.object({ node: z.string(), command: z.string() })),
  exchanges: z.array(
    z.object({
      operation: z.int(),
      node: z.string(),
      request: z.string(),
      reply: z.string(),
      isCut: z.boolean(),
    }),
  ),
});

export const writeRequests = (dir: string, requests: LiteralRequests): void =>
  writeJson(join(dir, RUN_FILES.requests), { format: FORMAT, ...requests });

/** The lists are empty if the run has no such file. */
export function readRequests(dir: string): LiteralRequests {
  const read = parseRunFile(dir, "requests", (text) => ({
    ok: true,
    value: fileSchema.parse(JSON.parse(text)),
  }));
  return read.ok ? read.value : { starts: [], exchanges: [] };
}

/** Writes an exchange as it went over the wire, without its secrets. */
export function spellExchange(exchange: TimedExchange): LiteralRequests["exchanges"][number] {
  const { operation, node, request, reply, error, isCut = false } = exchange;
  const headers = mapValues(request.headers, (value, name) =>
    isSecretName(String(name)) ? HIDDEN : value,
  );
  const head = [
    `${request.method} ${request.path}`.trim(),
    ...Object.entries(headers).map(([name, value]) => `${name}: ${value}`),
  ];
  const status = reply?.code ?? reply?.status ?? "";
  const answer =
    reply === null ? `(no reply: ${error ?? "unknown cause"})` : `${status} ${reply.text}`;
  return {
    operation,
    node,
    request: hideSecrets(
      [head.join("\n"), request.body].filter((part) => part !== "").join("\n\n"),
    ).trimEnd(),
    reply: hideSecrets(answer).trim(),
    isCut,
  };
}
