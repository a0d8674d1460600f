/**
 * The codes of the values in `KNOWN` (values.ts). This file has no imports, so that the bundler
 * replaces the constants by their values.
 */

export const NULL = -1;
export const TRUE = -2;
export const FALSE = -3;
export const INVOKE = -4;
export const OK_WORD = -5;
export const FAIL_WORD = -6;
export const INFO_WORD = -7;
export const NEMESIS = -8;
export const TXN = -9;
export const WRITE = -11;
export const CAS = -12;
export const R = -13;
export const W = -14;
export const APPEND = -15;
export const ADD = -16;
