/** Writes values as JavaScript. Marked parts of a text become expressions, and everything else stays text. */

import { isArray, isObject, type Json } from "../../../checker/base/json.js";

/** Noncharacters, which no definition has, enclose the number of an expression. */
const MARK = /\uFDD0(\d+)\uFDD1/;

export class Source {
  readonly #expressions: string[] = [];

  /** A text that stands for the value of an expression, which must be code of kvtest. */
  mark(expression: string): string {
    return `\uFDD0${this.#expressions.push(expression) - 1}\uFDD1`;
  }

  /** Members that are undefined or empty are left out. */
  write(value: unknown): string {
    const json = value as Json;
    if (typeof json === "string") return this.#writeText(json);
    if (isArray(json)) return `[${json.map((item) => this.write(item)).join(", ")}]`;
    if (!isObject(json)) return JSON.stringify(json);

    const members = Object.entries(json)
      .filter(
        ([, member]) => member !== undefined && !["{}", "[]"].includes(JSON.stringify(member)),
      )
      .map(([name, member]) => `${writeName(name)}: ${this.write(member)}`);
    return `{ ${members.join(", ")} }`;
  }

  #writeText(text: string): string {
    const short = text.replaceAll(/(\w{1,10}?)\1{49,}/g, (row, part: string) =>
      this.mark(`"${part}".repeat(${row.length / part.length})`),
    );
    const parts = short.split(MARK);
    if (parts.length === 1) return quote(text);

    const escape = (part: string): string =>
      quote(part)
        .slice(1, -1)
        .replaceAll(
          /\\"|\\\\|`|\$(?=\{)/g,
          (found) => ({ '\\"': '"', "\\\\": found })[found] ?? `\\${found}`,
        );
    return `\`${parts.map((part, i) => (i % 2 === 0 ? escape(part) : `\${${this.#expressions[Number(part)] ?? '""'}}`)).join("")}\``;
  }
}

function writeName(name: string): string {
  // Without brackets, this name would set the prototype.
  if (name === "__proto__") return `[${quote(name)}]`;
  return /^[a-z]\w*$/i.test(name) ? name : quote(name);
}

/** A literal of JavaScript that has only visible characters of ASCII. */
const quote = (text: string): string =>
  JSON.stringify(text).replaceAll(
    /[^ -~]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );

/** A text as the rest of a line of a comment. */
export const toComment = (text: string): string => text.replaceAll(/[^ -~]/g, " ");
