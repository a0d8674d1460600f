/** The `leader` request of a definition, with which a node is asked whether it takes itself for the leader. */

import { intersection, union } from "es-toolkit";
import * as z from "zod";
import type { Address } from "../../core/endpoint.js";
import type { Output } from "../../core/fields.js";
import { ignoreLaterErrors, runForeignCode } from "../../core/foreign-code.js";
import { replaceTexts } from "../../core/secrets.js";
import { fillTemplate } from "./database-client.js";
import { fetchReply } from "./templates/http.js";
import {
  followPointer,
  isSuccess,
  matches,
  parseReply,
  replyRules,
  requestHeaders,
} from "./templates/template.js";
import type { TlsSettings } from "./tls.js";

export const leaderRequest = z.strictObject({
  /** The path of a request over HTTP, such as /status. */
  path: z.string().startsWith("/"),
  /** Its method. Default: GET. */
  method: z
    .string()
    .regex(/^[A-Z]+$/, "expected a method such as POST")
    .exactOptional(),
  /** Its body. Default: none. */
  body: z.string().exactOptional(),
  /** The headers of that request. Default: none. */
  headers: requestHeaders,
  /**
   * The replies of a node that takes itself for the leader, such as [{ /state: leader }]. They may
   * contain {name}, {host} and {port} of that node. A value such as "{/id}" stands for that member of
   * the same reply. Default: every reply with the status of a success.
   */
  ok: replyRules.ok,
});

type NamedAddress = Address & { readonly name: string };
type FindLeader = (nodes: readonly NamedAddress[]) => Promise<string | null>;

const TIMEOUT_MS = 1000;
const BYTES_MAX = 2 ** 20;

/** Resolves with whether the node says that it leads, or with null if it does not answer. */
export async function askIfLeader(
  { ok, ...request }: Output<typeof leaderRequest>,
  at: NamedAddress,
  tls: TlsSettings | undefined,
): Promise<boolean | null> {
  const limits = { signal: AbortSignal.timeout(TIMEOUT_MS), tls, bytesMax: BYTES_MAX };
  const reply = await fetchReply(request, at, limits).then(parseReply, () => null);
  if (reply === null) return null;
  if (ok === undefined) return isSuccess(reply.status);

  const own = { name: at.name, host: at.host, port: String(at.port) };
  return ok.some((pattern) => {
    const filled = replaceTexts(pattern, (text) => fillTemplate(text, own));
    if (typeof filled !== "object") return matches([filled], reply, "");

    return Object.entries(filled).every(([field, wanted]) => {
      const [, pointer] = /^\{(\/.*)\}$/.exec(String(wanted)) ?? [];
      if (pointer === undefined) return matches([{ [field]: wanted }], reply, "");

      // A reply that has neither member does not say that its node leads.
      const member = followPointer(reply.json, pointer, "") ?? null;
      return member !== null && member === followPointer(reply.json, field, "");
    });
  });
}

/** Returns a function that finds the leader among the nodes, in the way that the definition gives. */
export function createLeaderSearch(
  leader: string | FindLeader | Output<typeof leaderRequest>,
  tls: TlsSettings | undefined,
): (nodes: readonly NamedAddress[]) => Promise<string | null> {
  if (typeof leader === "string") return async () => leader;
  if (typeof leader === "function") {
    return async (nodes) => runForeignCode(ignoreLaterErrors, () => leader(nodes));
  }

  // If two nodes say that they lead, the one that has begun to say so later has replaced the other.
  let claiming: readonly string[] = [];
  return async (nodes) => {
    const claims = await Promise.all(nodes.map((node) => askIfLeader(leader, node, tls)));
    const names = nodes.filter((_, i) => claims[i] === true).map(({ name }) => name);
    claiming = union(intersection(claiming, names), names);
    return claiming.at(-1) ?? null;
  };
}
