/** Quotes an argument for a shell. Has no imports, so that it loads quickly. */

export const quoteArgument = (word: string): string =>
  /^[\w./:,=@+-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;
