/** What the schemas of definitions share, and how the types that users see follow from them. */

import * as z from "zod";

/**
 * The object that these fields describe. The published declarations keep the docstrings only if the
 * fields are a plain object, and the type is an interface that extends this one. Fields that are
 * spread from another file lose their docstrings, so the interface must extend their type too.
 */
export type Parsed<Fields extends z.ZodRawShape> = Output<z.ZodObject<Fields>>;

/** The values of a schema. They are read-only at every depth, so that users can write `as const`. */
export type Output<Schema> = DeepReadonly<z.output<Schema>>;

/** Functions and interfaces do not match the condition, so they keep their names. */
type DeepReadonly<T> = T extends unknown[] | Record<string, unknown>
  ? { readonly [key in keyof T]: DeepReadonly<T[key]> }
  : T;

/** A function. Only the compiler can check its signature. */
export const code = <Signature>() =>
  z.custom<Signature>((value) => typeof value === "function", "expected a function");

/** Adds the accepted fields to the error for an unknown one. Other errors keep their message. */
export function explainUnknownField(issue: z.core.$ZodRawIssue): string | undefined {
  if (issue.code !== "unrecognized_keys" || !(issue.inst instanceof z.ZodObject)) return undefined;

  const unknown = issue.keys.map((key) => JSON.stringify(key)).join(", ");
  return `unknown field ${unknown} (expected one of ${Object.keys(issue.inst.shape).join(", ")})`;
}
