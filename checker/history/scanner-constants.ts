/**
 * The bytes that the scanner looks for. This file has no imports, so that the bundler replaces the
 * constants by their values.
 */

export const QUOTE = 0x22;
export const HASH = 0x23;
export const COMMA = 0x2c;
export const COLON = 0x3a;
export const SEMICOLON = 0x3b;
export const OPEN_LIST = 0x5b;
export const BACKSLASH = 0x5c;
export const CLOSE_LIST = 0x5d;
export const OPEN_MAP = 0x7b;
export const CLOSE_MAP = 0x7d;
export const OPEN_ROUND = 0x28;
export const CLOSE_ROUND = 0x29;
export const PLUS = 0x2b;
export const MINUS = 0x2d;
export const ZERO = 0x30;
export const NINE = 0x39;
export const NEWLINE = 0x0a;
export const UNDERSCORE = 0x5f;

/** Limit for the recursion. */
export const DEPTH_MAX = 100;
/** The limit for one record, line or row. The reader must hold it whole. */
export const RECORD_BYTES_MAX = 2 ** 26;
export const RECORD_TOO_LONG = "a record is longer than 64 MiB";
/** Integers with at most this many digits fit into a code. */
export const SHORT_INTEGER = 9;

/** The bytes of `nil` and `null` as little-endian integers. */
export const NIL_TEXT = 0x6c696e;
export const NULL_TEXT = 0x6c6c756e;
/** The scanner's cache of short strings has 2 ** SHORT_BITS entries. */
export const SHORT_BITS = 14;
