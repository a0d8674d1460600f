/**
 * The constants in the hottest loop of `record.ts`. The bundler replaces them by their values only
 * if their file has no imports.
 */

/** Code of a missing field. */
export const ABSENT = -0x80000000;

/** The positions of the fields in `FIELDS`. */
export const INDEX = 0;
export const PROCESS = 1;
export const TYPE = 2;
export const F = 3;
export const KEY = 4;
export const VALUE = 5;
export const RESULT = 6;
export const NODE = 7;
export const ERROR = 8;
export const SIBLINGS = 9;
export const PHASE = 10;
export const FAULT = 11;
export const FINAL = 12;
export const REDIRECTED_TO = 13;
export const SEEK = 14;
export const TIME = 15;
export const START = 16;
export const END = 17;
/** The field of a name that has no meaning for kvtest. */
export const UNUSED = 18;

/**
 * Bytes are compared after XOR with the digit 0, so that digits are 0 to 9 and all others are
 * larger.
 */
export const ZERO = 0x30;
export const ZEROS = 0x30303030;
export const QUOTE = 0x22 ^ ZERO;
export const COMMA = 0x2c ^ ZERO;
/** The four bytes of `null` as a little-endian integer. */
export const NULL_WORD = 0x6c6c756e ^ ZEROS;
/** The first letter of `null` and `nil`. Unlike the others, this byte is compared without XOR. */
export const LETTER_N = 0x6e;
/** The brace that ends a record. */
export const CLOSE = 0x7d ^ ZERO;

/** Integers with at most this many digits fit into a code. */
export const CODE_DIGITS = 9;
/** Times with at most this many digits are exact as numbers. */
export const TIME_DIGITS = 15;
