/** Confidence intervals for shares. */

/** 97.5 % quantile of the normal distribution, for a two-sided 95 % interval. */
const Z_95 = 1.959963984540054;

/**
 * 95 % Wilson score interval for `hits` of `trials`, both ends in 0..1 (E. B. Wilson, Probable
 * inference, the law of succession, and statistical inference, 1927). Unlike the normal
 * approximation it stays within 0..1 and is informative for 0 hits: 0 of 100 means "at most 3.7 %".
 */
export const wilsonInterval = (hits: number, trials: number): readonly [number, number] => {
  const share = hits / trials;
  const z2 = Z_95 * Z_95;
  const centre = share + z2 / (2 * trials);
  const spread = Z_95 * Math.sqrt((share * (1 - share)) / trials + z2 / (4 * trials * trials));
  const scale = 1 + z2 / trials;
  // Avoids rounding errors where the exact result is 0 or 1.
  return [
    hits === 0 ? 0 : Math.max(0, (centre - spread) / scale),
    hits === trials ? 1 : Math.min(1, (centre + spread) / scale),
  ];
};
