/** Validates a saved schedule: untrusted JSON -> faults, or every problem with its location. */

import * as z from "zod";
// This is imported by itself, because `z.core` would bring the messages of zod in sixty languages
// into every command.
import { toDotPath } from "zod/v4/core";
import { isObject } from "../../checker/base/json.js";
import { definitionOf, FAULT_KINDS, type Fault, type TimedFault, timingFields } from "../fault.js";
import { areClients } from "./target-fields.js";

export type Schedule =
  | { readonly ok: true; readonly faults: readonly TimedFault[] }
  | { readonly ok: false; readonly problems: readonly string[] };

/**
 * Accepts a list of faults, or an object with a list `faults`. Missing ids become f1, f2, ... in
 * order of time. Returns the faults in that order. If `nodes` is given, only these names are valid.
 */
export function validateSchedule(json: unknown, nodes?: readonly string[]): Schedule {
  const list = isObject(json) ? json["faults"] : json;
  if (!Array.isArray(list)) {
    return {
      ok: false,
      problems: ["invalid schedule (expected a list of faults, or { faults: [...] })"],
    };
  }

  const schema = describeTimedFault(nodes);
  const read = list.map((item: unknown, i) => validate(schema, item, ["faults", i]));
  const faults = assignIds(read.flatMap(({ value }) => value ?? []));
  const problems = [
    ...read.flatMap((entry) => entry.problems.map(({ text }) => text)),
    ...[...findDuplicates(faults.map(({ id }) => id))].map((id) => `id: duplicate id "${id}"`),
  ];
  return problems.length > 0 ? { ok: false, problems } : { ok: true, faults };
}

export type UnnumberedFault = Omit<TimedFault, "id"> & { readonly id?: string };

/** Sorts by time; faults without an id get one from their position. */
export const assignIds = (faults: readonly UnnumberedFault[]): readonly TimedFault[] =>
  faults
    .toSorted((a, b) => a.atMs - b.atMs)
    .map((fault, i) => ({ ...fault, id: fault.id ?? `f${i + 1}` }));

export function findDuplicates(names: readonly string[]): ReadonlySet<string> {
  const seen = new Set<string>();
  const duplicates = new Set<string>();
  for (const name of names) {
    if (seen.has(name)) duplicates.add(name);
    seen.add(name);
  }
  return duplicates;
}

const [FIRST_KIND, ...OTHER_KINDS] = FAULT_KINDS.map((kind) =>
  z.strictObject({ f: z.literal(kind), ...definitionOf(kind).fields }),
);

/** A fault on any nodes. The type `Fault` is inferred from the same fields. */
export const FAULT = z.discriminatedUnion(
  "f",
  [FIRST_KIND!, ...OTHER_KINDS],
  `one of ${FAULT_KINDS.join(", ")}`,
) as unknown as z.ZodType<Fault>;

/** The schema of a fault that names only these nodes, or any nodes if there is no list. */
export const describeFault = (nodes?: readonly string[]): z.ZodType<Fault> =>
  FAULT.superRefine((fault, context) => {
    if (nodes === undefined || fault.f === "add") return;
    for (const [input, ...path] of listNames(fault)) {
      if (!nodes.includes(input) && !areClients(input)) {
        context.addIssue({
          code: "invalid_value",
          values: [],
          input,
          path,
          message: `one of ${nodes.join(", ")}`,
        });
      }
    }
  });

export const describeTimedFault = (nodes?: readonly string[]): z.ZodType<UnnumberedFault> =>
  z.strictObject(
    {
      id: z.string("a name").min(1, "a name").exactOptional(),
      ...timingFields,
      fault: describeFault(nodes),
    },
    "an object",
  );

type Path = readonly PropertyKey[];

/** Each name of a node or client in a fault, followed by the path of its field. */
function listNames(fault: Fault): readonly (readonly [name: string, ...path: Path])[] {
  if ("who" in fault) {
    return fault.who === "leader" ? [] : fault.who.map((name, i) => [name, "who", i]);
  }
  if ("links" in fault) {
    return fault.links.flatMap((link, i) =>
      (["from", "to"] as const).map((end) => [link[end], "links", i, end] as const),
    );
  }
  if (fault.grudge === "isolate-leader") return [];
  return Object.entries(fault.grudge).flatMap(([receiver, senders]) =>
    [receiver, ...senders].map((name) => [name, "grudge", receiver] as const),
  );
}

interface Validated<T> {
  /** Null if there are problems. */
  readonly value: T | null;
  /** Each text begins with its path, such as `faults[3].fault.who[0]`. */
  readonly problems: readonly { readonly path: Path; readonly text: string }[];
}

/** Validates a value against a schema. `base` is the path of the value in its file. */
export function validate<T>(schema: z.ZodType<T>, json: unknown, base: Path = []): Validated<T> {
  const { data, error } = schema.safeParse(json);
  const problems = (error?.issues ?? []).flatMap((issue) => {
    const received = issue.path.reduce<unknown>(
      (value, name) => Reflect.get(Object(value), name),
      json,
    );

    const report = (text: string, ...more: Path) => {
      const path = [...base, ...issue.path, ...more];
      return { path, text: `${toDotPath(path) || "fault"}: ${text}` };
    };
    if (issue.code === "unrecognized_keys") {
      return issue.keys.map((name) => report("unknown field", name));
    }
    if (issue.code === "custom") return report(issue.message);
    const shown = JSON.stringify(received);
    return report(
      received === undefined
        ? `missing (expected ${issue.message})`
        : `${shown} is not ${issue.message}`,
    );
  });
  return { value: data ?? null, problems };
}
