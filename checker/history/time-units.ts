/** The units in which a file may have its times. A history has them in nanoseconds. */

export const TIME_UNITS = ["ns", "us", "ms", "s"] as const;
export type TimeUnit = (typeof TIME_UNITS)[number];

export const NANOSECONDS: { readonly [unit in TimeUnit]: number } = {
  ns: 1,
  us: 1e3,
  ms: 1e6,
  s: 1e9,
};
