/**
 * The nodes and links that a fault affects: their schemas, and how the statements of a schedule name
 * them. Pure.
 */

import * as z from "zod";
import { majorityOf } from "../../checker/base/quorum.js";
import type { StatementOptions } from "../fault-definition.js";
import {
  CLIENT_NAME,
  CLIENTS,
  isClient,
  type LinkName,
  NODE_NAME,
  type NodeName,
  type NodeSelector,
} from "../system.js";
import { createDraw, interpolateInteger, shuffle } from "./draw.js";
import { minorityOf } from "./grudge.js";
import { StatementError } from "./statement-values.js";

export const NAME = z.string("a name").regex(NODE_NAME, "a name");

/**
 * The name of a node, or of a single client. The system decides whether a fault can hit a client.
 */
export const ENDPOINT = z
  .string("a node name")
  .regex(new RegExp(`${NODE_NAME.source}|${CLIENT_NAME.source}`), "a node name");

export const listOf = <Item>(item: z.ZodType<Item>) =>
  z
    .array(item, "a non-empty list")
    .min(1, "a non-empty list")
    .refine(
      (items) => new Set(items.map((entry) => JSON.stringify(entry))).size === items.length,
      "duplicate entry",
    )
    .readonly();

export const NODE_LIST = listOf(
  ENDPOINT.refine((name) => name !== CLIENTS, `${CLIENTS} is not a node`),
);

export const NODES = z.union([z.literal("leader"), NODE_LIST], '"leader" or a list of nodes');

export const LINKS = listOf<LinkName>(
  z
    .strictObject({ from: ENDPOINT, to: ENDPOINT }, "{ from, to }")
    .superRefine(({ from, to }, context) => {
      if (from === to) context.addIssue(`"${from}" has no link to itself`);
      else if (areClients(from, to)) context.addIssue(`${from} has no link to ${to}`);
    }),
);

/** Whether all of these ends are clients. Clients have no links to each other. */
export const areClients = (...ends: readonly string[]): boolean =>
  ends.every((end) => end === CLIENTS || isClient(end));

/**
 * Parses `n1,n2`, `n1 n2` or `all`. A name may also be `clients`, or one of them such as
 * `client:0`.
 */
export function parseNames(text: string, { nodes }: StatementOptions): readonly NodeName[] {
  const names = text.split(/[\s,]+/).filter((name) => name !== "");
  if (names.length === 0) throw new StatementError("expected the name of a node");
  if (names.length === 1 && names[0] === "all") return nodes;

  const unknown = names.filter((name) => !nodes.includes(name) && !areClients(name));
  if (unknown.length === 0) return names;

  const hint = unknown.some((name) => name.startsWith("c"))
    ? `, ${CLIENTS}, or one of them such as client:0`
    : "";
  throw new StatementError(`${unknown.join(", ")}: expected some of ${nodes.join(", ")}${hint}`);
}

/**
 * Parses names, `all`, `leader`, or `one`, `minority`, `majority`, which are drawn with the seed.
 */
export function parseNodes(
  subject: string,
  options: StatementOptions,
): { readonly who: NodeSelector } {
  if (subject === "leader") return { who: subject };

  const { nodes, seed, index } = options;
  const pick = createDraw(seed, index, "script");
  const some = (count: number) => ({ who: shuffle(nodes, pick, "who").slice(0, count) });
  if (subject === "one") return some(1);
  if (subject === "minority") {
    return some(interpolateInteger(1, Math.max(1, minorityOf(nodes.length)), pick("size")));
  }
  if (subject === "majority") return some(majorityOf(nodes.length));
  return { who: parseNames(subject, options) };
}

const listLinks = (froms: readonly string[], tos: readonly string[]): readonly LinkName[] =>
  froms.flatMap((from) =>
    tos.filter((to) => to !== from && !areClients(from, to)).map((to) => ({ from, to })),
  );

/**
 * Parses `n1 > n2,n3`, `n1 <> n2`, `all`, or nodes (all their links to other nodes); several of
 * these separated by `and`.
 */
export function parseLinks(
  subject: string,
  options: StatementOptions,
): { readonly links: readonly LinkName[] } {
  const links = subject.split(/\sand\s/).flatMap((part) => {
    const arrow = /^(.*?)(<>|>)(.*)$/s.exec(part);
    if (arrow === null) {
      const names = parseNames(part, options);
      return part.trim() === "all"
        ? listLinks(options.nodes, options.nodes)
        : [...listLinks(names, options.nodes), ...listLinks(options.nodes, names)];
    }

    const left = parseNames(arrow[1] ?? "", options);
    const right = parseNames(arrow[3] ?? "", options);
    return arrow[2] === "<>"
      ? [...listLinks(left, right), ...listLinks(right, left)]
      : listLinks(left, right);
  });

  if (links.length === 0) throw new StatementError(`"${subject}" names no link`);

  const distinct = new Map(links.map((link) => [`${link.from} ${link.to}`, link]));
  return { links: [...distinct.values()] };
}
