/** Sentences whose names of clients, nodes, keys and faults are links on the page. */

/** Part of a sentence: text, or the name of something in the run. */
export type Phrase =
  string | { readonly kind: "client" | "node" | "key" | "fault"; readonly id: string; readonly text: string };
export type Sentence = readonly Phrase[];

export const sentenceText = (sentence: Sentence): string =>
  sentence.map((phrase) => (typeof phrase === "string" ? phrase : phrase.text)).join("");
