/**
 * Flags of V8 for a program that spends little time in each of many functions. Optimizing those takes up to a
 * quarter of its processor time, and is not repaid.
 *
 * @param budget the bytecode that a function runs before it is optimized. Only Node.js 20 has that flag.
 */
export const listCompilerFlags = (budget = 2_000_000): readonly string[] => [
  ...(process.versions.node.startsWith("20.") ? [`--interrupt-budget=${budget}`] : []),
  "--no-turbo-inlining",
];
