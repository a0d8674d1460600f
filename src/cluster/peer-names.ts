/** Finds out whether the nodes of a definition know each other by name. Only then can one change its address. */

import type { ClusterDefinition, LaunchTemplate } from "./launch.js";

/** The address of another node, as in {n1.host}. */
const PEER_ADDRESS = /\{[\w.-]+\.host\}/;
const PEER_LIST = /\{(?:peers|nodes)(?:\.\.\.)?\}/;

/** It goes by the templates alone. A start that is a function could be given anything. */
export function givesPeersByName(
  definition: ClusterDefinition & { readonly compose?: unknown },
): boolean {
  const { start, afterStart, nodes = {}, compose } = definition;
  const own = Object.values(nodes).flatMap((node) => [node.start, node.afterStart]);
  const common = typeof start === "object" ? start : {};
  const templates = [start, afterStart, ...own].filter((one) => typeof one === "object");

  const names = ["n\\d+", ...Object.keys(nodes).map((name) => name.replaceAll(".", "\\."))];
  // Such as n1:7000, {n1.name}:{n1.port} or http://n1.
  const host = new RegExp(
    `(?<![\\w{.-])(?:${names.join("|")}):[\\d{]|\\.name\\}:|//(?:${names.join("|")})\\b`,
  );

  const kinds = templates.flatMap((template): readonly ("name" | "address")[] => {
    const { peer = common.peer ?? "{host}" }: Pick<LaunchTemplate, "peer"> = template;
    const text = JSON.stringify(template);
    const format = PEER_LIST.test(text) ? String(peer) : "";
    if (PEER_ADDRESS.test(text) || format.includes("{host}")) return ["address"];
    return host.test(text) || /\{name\}(?!=)|n\{number\}/.test(format) ? ["name"] : [];
  });
  return !kinds.includes("address") && (kinds.includes("name") || compose !== undefined);
}
