/**
 * Says where in the code of a store a crash has happened. Two bugs often end with the same words, such
 * as a nil pointer, and only their stacks tell them apart. Pure.
 */

import { hasChanceLog, readCause } from "./exit-cause.js";
import type { NodeExit } from "./run-record.js";

/** The place of a crash whose log names none. */
export const NO_PLACE = "no stack";

/** The innermost frame may be a function such as `assert` or `must`, so its caller counts too. */
const FRAMES = 2;

/** The frames of runtimes, standard libraries and installed packages. */
const FOREIGN = new RegExp(
  [
    /\bnode:|\/node_modules\/|\((?:<anonymous>|native|index \d+)\)|^\d+: 0x\w+ (?!- )/, // Node.js
    /^at (?:\S+\/)?(?:javax?|jdk|sun|scala|kotlin)\./,
    /\/(?:site|dist)-packages\/|\/lib\/python\d|"<frozen /,
    /^(?:runtime|internal|sync|syscall|reflect|net|os|io|log)[./]|\.(?:Panic|Fatal)\w*\(\) at |^go\.uber\.org\/zap/, // Go
    /\/rustc\/|\/\.cargo\/registry\/|^\d+: +(?:0x\w+ - )?<*(?:core|std|alloc)::/,
    /\blib(?:c|pthread|stdc\+\+|asan|tsan)[.-]|\bstd::|\bin __(?:libc|interceptor|asan|tsan|GI)_/,
  ]
    .map(({ source }) => source)
    .join("|"),
);

/** Each form of a frame has the name of its function, or else its file. */
const FRAME_FORMS = [
  /^at (?:async )?(?<name>[^(]*?<anonymous>) \((?<file>.*?):\d+:\d+\)/, // JavaScript
  /^at (?:async |new )?(?:\S+\/)?(?<name>[^\s(/]+)(?: \[as \S+\])? ?\(/, // JavaScript and Java
  /^at (?:async )?(?<file>\S+?):\d+(?::\d+)?(?: \{)?$/,
  /^File "(?<file>.*?)", line \d+,? in (?<name>[^\s:]+)/, // Python
  /^\d+: +(?:0x\w+ - )?(?<name>.+?)(?:::h[\da-f]{16})?(?: at \S+)?$/, // Rust
  /^(?:\S*\/)?(?<name>\S+?)\(\) at \S+\.(?:go|s):\d+/, // Go
  /^#\d+ +(?:0x\w+ in )?(?<name>[A-Za-z_][^\s(]*)/, // sanitizers and gdb
  /\((?<name>[^\s(]+)\+0x[\da-f]+\) ?\[0x[\da-f]+\]$/, // glibc
];

/** Without a stack, Rust and the assertions of C still name a file. */
const FILE_OF_MESSAGE = /([\w-]+\.(?:rs|c|cc|cpp|h|hpp)):\d+/;

/**
 * The first frames of the store's own code, the innermost first, as in `recover < main`. It has no
 * numbers of lines and no folders, so it stays the same when other code changes.
 */
export function locateCrash(exit: Pick<NodeExit, "log" | "cause" | "status">): string {
  const { kind, why, lines } = readCause(exit);
  if (kind === "new" || hasChanceLog(exit)) return NO_PLACE;

  const stack = lines.slice(why.split("\n").length).map((line) => line.trim());
  const names = stack
    .filter((line) => !FOREIGN.test(line))
    .flatMap((line) => nameFrame(line) ?? []);
  return names.slice(0, FRAMES).join(" < ") || (FILE_OF_MESSAGE.exec(why)?.[1] ?? NO_PLACE);
}

function nameFrame(line: string): string | undefined {
  const { name, file } = FRAME_FORMS.map((form) => form.exec(line)).find(Boolean)?.groups ?? {};
  const isNameless = name === undefined || /<(?:anonymous|module|lambda)>$/.test(name);
  // An entry lists its places in one line of YAML, with commas between them.
  return (isNameless ? (file?.split("/").at(-1) ?? name) : name)?.replaceAll(
    /\[\.\.\.\]|[[\],]/g,
    "",
  );
}
