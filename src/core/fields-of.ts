/** Lets the compiler check that a schema and its type describe the same object. */

import type * as z from "zod";

/**
 * The fields of a schema for `T`. With `z.strictObject({ ... } satisfies FieldsOf<T>)`, it is a
 * compile error if either side has a field that the other lacks, or if the schema accepts a value
 * that the type does not.
 */
export type FieldsOf<T> = { readonly [name in keyof T]-?: z.ZodType<T[name]> };
