/**
 * Times every workload and model, as whole processes. src/docs/performance.md explains the table.
 *
 *     npm run bench -- --help
 */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { Command, Option } from "commander";
import { FORMATS, type Format } from "./formats.js";
import { measure, type Usage } from "./measure.js";
import { SUBJECTS, type Subject } from "./subjects.js";
import { type Shape, writeHistory } from "./write-history.js";

const FEW_KEYS = 4;

/** How each history differs from a valid one on a few keys, without timeouts. */
const VARIANTS = {
  valid: () => ({}),
  invalid: () => ({ isWrong: true }),
  keys: (operations: number) => ({ keys: Math.ceil(operations / 10) }),
  timeouts: () => ({ timeouts: 0.02 }),
} satisfies { readonly [name: string]: (operations: number) => Partial<Shape> };

/** The options of `kvtest check` for each way to get a verdict. The library is no command. */
const WAYS = { text: [], json: ["--json"], report: ["--html", "report.html"], library: null };

interface Row {
  readonly subject: Subject;
  readonly variant: keyof typeof VARIANTS;
  readonly format: keyof typeof FORMATS;
  readonly way: keyof typeof WAYS;
}

interface Flags {
  readonly seed: string;
  readonly only: string;
  readonly sizes: readonly string[];
  readonly variants?: readonly Row["variant"][];
  readonly formats?: readonly Row["format"][];
  readonly ways?: readonly Row["way"][];
  readonly limit: string;
  readonly dist: string;
  readonly porcupine?: string;
}

const fromHere = (path: string): string => fileURLToPath(new URL(path, import.meta.url));
const listNames = <Table extends object>(table: Table) => Object.keys(table) as (keyof Table)[];
const choose = (flags: string, table: object): Option =>
  new Option(flags, "measure every combination with these").choices(Object.keys(table));

const flags = new Command("npm run bench --")
  .option("--seed <number>", "the seed of the histories", "1")
  .option("--only <pattern>", "the workloads and models whose names match", "")
  .option("--sizes <operations...>", "the lengths of the histories", ["1e4", "1e5", "1e6"])
  .addOption(choose("--variants <names...>", VARIANTS))
  .addOption(choose("--formats <names...>", FORMATS))
  .addOption(choose("--ways <names...>", WAYS))
  .option("--limit <seconds>", "stop a check after this time, and skip its larger sizes", "60")
  .option("--dist <folder>", "the build of kvtest to measure", fromHere("../../../dist"))
  .option("--porcupine <program>", "compare with `program MODEL FILE`, which exits with 0 or 1")
  .parse()
  .opts<Flags>();

/** By default, each variant, each format and each way is measured once for each subject. */
function listRows(subject: Subject): readonly Row[] {
  const combine = ({
    variants = ["valid"],
    formats = ["jsonl"],
    ways = ["text"],
  }: Pick<Flags, "variants" | "formats" | "ways">): Row[] =>
    variants.flatMap((variant) =>
      formats.flatMap((format) => ways.map((way) => ({ subject, variant, format, way }))),
    );

  if (flags.variants ?? flags.formats ?? flags.ways) return combine(flags);
  return [
    ...combine({ variants: ["valid", "invalid"], ways: listNames(WAYS) }),
    ...combine({ variants: ["keys", "timeouts"] }),
    ...combine({ formats: listNames(FORMATS).slice(1) }),
  ];
}

const folder = mkdtempSync(join(tmpdir(), "kvtest-bench-"));
const limits = { folder, limitSeconds: Number(flags.limit) };

/** The histories of the current store. */
const written = new Set<string>();

/** Returns the file of a history, which is written when it is first needed. */
function provideHistory({ subject, variant, format }: Row, operations: number): string {
  const file = join(folder, `${variant}-${format}-${operations}.${FORMATS[format].extension}`);
  if (written.has(file)) return file;

  const usual = { keys: FEW_KEYS, timeouts: 0, isWrong: false };
  const shape = {
    seed: Number(flags.seed),
    operations,
    ...usual,
    ...VARIANTS[variant](operations),
  };
  writeHistory(file, { store: subject.store, format: FORMATS[format] }, shape);
  written.add(file);
  return file;
}

function createCommand({ subject, format, way }: Row, file: string): readonly string[] {
  const { map }: Format = FORMATS[format];
  const mapFile = join(folder, "map.mjs");
  if (map !== undefined) writeFileSync(mapFile, map);
  const options = { ...subject.options, ...(map !== undefined && { map: mapFile }) };

  const dist = resolve(flags.dist);
  const ofWay = WAYS[way];
  if (ofWay === null) {
    return [process.execPath, fromHere("library.mjs"), dist, file, JSON.stringify(options)];
  }
  const words = Object.entries(options).flatMap(([name, value]) => [`--${name}`, value]);
  return [process.execPath, join(dist, "src/cli/main.js"), "check", file, ...words, ...ofWay];
}

const COLUMNS = {
  "workload or model": -31,
  variant: -8,
  format: -6,
  way: -7,
  operations: 10,
  verdict: -8,
  "CPU s": 6,
  MB: 5,
  "µs/op": 6,
  "B/op": 6,
  "growth CPU": 10,
  "growth MB": 9,
  "of Porcupine's CPU": -1,
};

/** A negative width puts the text on the left. */
function printLine(cells: readonly string[]): void {
  const widths = Object.values(COLUMNS);
  const padded = cells.map((cell, i) => cell.padEnd(-widths[i]!).padStart(widths[i]!));
  console.log(padded.join("  ").trimEnd());
}

const formatGrowth = (now: number, before: number | undefined): string =>
  before === undefined ? "" : `${(now / before).toFixed(1)}x`;

function formatRatio(ours: Usage, theirs: Usage): string {
  const bound = theirs.verdict === "too slow" ? "<" : "";
  const ratio = (ours.cpuSeconds / Math.max(0.01, theirs.cpuSeconds)).toFixed(2);
  return `${bound}${ratio} (${theirs.verdict}, ${theirs.cpuSeconds.toFixed(2)} s)`;
}

/** Prints a line for each size. */
function measureRow(row: Row): void {
  const { subject, variant, format, way } = row;
  const model = format === "jsonl" && way === "text" ? subject.porcupine : undefined;
  const { porcupine } = flags;
  let before: Usage | undefined;
  let theirs: Usage | undefined;

  for (const operations of flags.sizes.map(Number)) {
    const file = provideHistory(row, operations);
    const ours = measure(createCommand(row, file), limits);
    const isCompared =
      porcupine !== undefined && model !== undefined && theirs?.verdict !== "too slow";
    if (isCompared) theirs = measure([resolve(porcupine), model, file], limits);

    printLine([
      subject.name,
      variant,
      format,
      way,
      operations.toLocaleString("en"),
      ours.verdict,
      ours.cpuSeconds.toFixed(2),
      (ours.peakBytes / 1e6).toFixed(0),
      ((1e6 * ours.cpuSeconds) / operations).toFixed(1),
      (ours.peakBytes / operations).toFixed(0),
      formatGrowth(ours.cpuSeconds, before?.cpuSeconds),
      formatGrowth(ours.peakBytes, before?.peakBytes),
      isCompared ? formatRatio(ours, theirs!) : "",
    ]);
    if (ours.verdict === "too slow") return;
    before = ours;
  }
}

try {
  printLine(Object.keys(COLUMNS));
  const chosen = SUBJECTS.filter(({ name }) => new RegExp(flags.only).test(name));
  for (const store of new Set(chosen.map((subject) => subject.store))) {
    const subjects = chosen.filter((subject) => subject.store === store);
    for (const row of subjects.flatMap(listRows)) measureRow(row);
    for (const file of written) rmSync(file);
    written.clear();
  }
} finally {
  rmSync(folder, { recursive: true, force: true });
}
