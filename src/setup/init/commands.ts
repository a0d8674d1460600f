/** Turns the commands that people use to talk to their store into request templates. */

import { basename } from "node:path";
import { parseArgs } from "node:util";
import { quote } from "shlex";
import { isQuorum } from "../../store/database/quorums.js";
import type { TemplateFields } from "../../store/database/templates/protocols.js";
import { isJsonTemplate } from "../../store/database/templates/template.js";
import type { TlsSettings } from "../../store/database/tls.js";
import { mapPasted, markRequests, type Pasted, readCurlLines, UnclearRequest } from "./curl.js";
import {
  type CurlRequest,
  type Operation,
  parseHeader,
  refuse,
  splitWords,
  TEXTS,
} from "./curl-line.js";
import { nameServer, takeTlsFlags } from "./tls-flags.js";

export interface PastedTemplates {
  readonly templates: TemplateFields;
  /** The port of the write, or null if it names none. */
  readonly port: number | null;
  /** How the write is encrypted, if it is. */
  readonly tls?: TlsSettings;
}

/**
 * The readers, by the program that sends the request. Any other program runs for each operation.
 */
const READERS: readonly (readonly [RegExp, (lines: Pasted<string>) => PastedTemplates])[] = [
  [/^curl(?:\.exe)?$/, readCurl],
  [/^grpcurl$/, readGrpcurl],
  [/^(?:redis|valkey)-cli$/, readRedisCli],
  [/^(?:nc|ncat|netcat|telnet|openssl)$/, readNetcat],
];

/**
 * Reads the pasted commands. They are examples with the same key, or contain {key}, {value}, {from}
 * and {to}.
 * @throws UsageError if a line is not understood, or the lines use different programs
 */
export function readCommands(lines: Pasted<string>): PastedTemplates {
  const readers = mapPasted(lines, (line, f) => {
    const words = splitWords(`--${f}`, line);
    const program = /^(?:echo|printf)$/.test(words[0] ?? "")
      ? words[words.indexOf("|") + 1]
      : words[0];
    return READERS.find(([name]) => name.test(basename(program ?? "")))?.[1] ?? readShell;
  });

  mapPasted(readers, (reader, f) => {
    if (reader !== readers.write) {
      throw refuse(f, lines[f]!, "expected the same kind of command as for --write");
    }
  });
  return readers.write(lines);
}

function readCurl({ write, read, ...others }: Pasted<string>): PastedTemplates {
  const { http, port, tls } = readCurlLines(write, read, others);
  return { templates: { http }, port, tls };
}

/** The arguments of the first program of a pipeline. */
function listArguments(f: Operation, line: string): readonly string[] {
  const words = splitWords(`--${f}`, line);
  return words.slice(1, words.includes("|") ? words.indexOf("|") : undefined);
}

const GRPCURL_EXAMPLE = `grpcurl -plaintext -d '{"key":"foo"}' localhost:50051 kv.Store/Get`;
const GRPCURL_TEXTS = [
  "d",
  "H",
  "rpc-header",
  "proto",
  "import-path",
  "protoset",
  "max-time",
  "connect-timeout",
  "format",
];

function parseGrpcurl(f: Operation, line: string) {
  const { tls, others } = takeTlsFlags(listArguments(f, line));
  const args = others.map((word) => word.replace(/^-(?=[a-z])/i, "--"));
  const options = Object.fromEntries(GRPCURL_TEXTS.map((name) => [name, TEXTS]));
  const { values, positionals } = parseArgs({
    args,
    options,
    strict: false,
    allowPositionals: true,
  });
  const listValues = (name: string): readonly string[] => [values[name] ?? []].flat().map(String);

  const [address = "", symbol = ""] = positionals;
  const method = /^([\w.]+)[./](\w+)$/.exec(symbol)?.slice(1).join("/");
  const body = listValues("d").at(-1) ?? "{}";
  if (method === undefined || !isJsonTemplate(body)) {
    throw refuse(f, line, `expected a call with JSON after -d, such as ${GRPCURL_EXAMPLE}`);
  }
  if (listValues("protoset").length > 0) {
    throw refuse(f, line, "expected -proto or reflection instead of -protoset");
  }

  const headers = Object.fromEntries(
    [...listValues("H"), ...listValues("rpc-header")].map(parseHeader),
  );
  return {
    method,
    port: Number(/:(\d+)$/.exec(address)?.[1] ?? 0),
    path: "",
    headers,
    body,
    tls: values["plaintext"] === undefined ? nameServer(tls, address.split(":")[0]!) : undefined,
    all: listValues,
  };
}

function readGrpcurl(lines: Pasted<string>): PastedTemplates {
  const calls = Object.values(mapPasted(lines, (line, f) => parseGrpcurl(f, line)));
  const collect = (flag: string): readonly string[] => [
    ...new Set(calls.flatMap(({ all }) => all(flag))),
  ];
  const proto = collect("proto");
  const importPaths = collect("import-path");

  const requests = markRequests(lines, parseGrpcurl);
  const grpc = {
    ...(proto.length > 0 && { proto }),
    ...(importPaths.length > 0 && { importPaths }),
    ...mapPasted(requests, ({ method, body, headers }) => ({
      method,
      body,
      ...(Object.keys(headers).length > 0 && { headers }),
    })),
  };
  return { templates: { grpc }, port: requests.write.port || null, tls: requests.write.tls };
}

function readRedisCli(lines: Pasted<string>): PastedTemplates {
  const parsed = mapPasted(lines, (line, f) => {
    const { tls, others: words } = takeTlsFlags(listArguments(f, line));
    const isEncrypted = words.includes("--tls");
    let port = 6379;
    while (words[0]?.startsWith("-") === true) {
      const flag = words.shift()!;
      if (flag === "-p") port = Number(words.shift());
      else if (flag === "-h") words.shift();
      else if (!["-c", "-2", "-e", "--raw", "--no-raw", "--tls"].includes(flag)) {
        throw refuse(
          f,
          line,
          `expected no option but -h, -p, -c and those for TLS, found ${flag}; leave a password out, and export it as REDISCLI_AUTH before you run init`,
        );
      }
    }

    if (words.length === 0) {
      throw refuse(f, line, "expected a command, such as redis-cli -p 6379 GET foo");
    }
    return {
      port,
      tls: isEncrypted ? tls : undefined,
      text: words.map((word) => (/^[\w{}:.-]+$/.test(word) ? word : quote(word))).join(" "),
    };
  });

  const texts = markWords(
    lines,
    mapPasted(parsed, ({ text }) => text),
  );
  return {
    templates: { redis: mapPasted(texts, (send) => ({ send })) },
    tls: parsed.write.tls,
    port: parsed.write.port || null,
  };
}

function parseNetcat(f: Operation, line: string): CurlRequest {
  const args = listArguments(f, line);
  const words = args.filter((word) => !/^-[neE]+$/.test(word));
  const isFormat = words.length > 1 && words[0]!.includes("%s");
  const text = isFormat
    ? words[0]!.replaceAll("%s", () => words.splice(1, 1).join())
    : words.join(" ");
  const body = text
    .replaceAll("\\r", "\r")
    .replaceAll("\\n", "\n")
    .replace(/(?<!\r)\n$/, "");

  const receiver = /\|\s*[^\s|]*(?:nc|ncat|netcat|telnet|openssl)\s([^|]*)/.exec(line)?.[1];
  if (receiver === undefined || body === "" || /(?:^|\s)-(?!quiet)\w*[uU]/.test(receiver)) {
    throw refuse(f, line, 'expected a line over TCP, such as echo "GET foo" | nc localhost 7000');
  }

  // Unless they get an authority, ncat and openssl accept any certificate.
  const { tls, others } = takeTlsFlags(splitWords(`--${f}`, receiver));
  if (tls.ca === undefined && !others.includes("--ssl-verify")) tls.insecure = true;

  const port = Number(/(?:^|[\s:])(\d{2,5})(?:\s+(?:-|2>)|\s*$)/.exec(receiver)?.[1] ?? 0);
  const needsReturn = /(?:^|\s)-(?:C|crlf)\b/.test(receiver) && !body.endsWith("\n");
  return {
    method: "",
    port,
    path: "",
    headers: {},
    body: needsReturn ? `${body}\r\n` : body,
    tls: /--ssl|s_client/.test(receiver) ? tls : undefined,
  };
}

function readNetcat(lines: Pasted<string>): PastedTemplates {
  const parsed = mapPasted(lines, (line, f) => parseNetcat(f, line));
  const isJson = isJsonTemplate(parsed.write.body);
  const bodies = mapPasted(isJson ? markRequests(lines, parseNetcat) : parsed, ({ body }) => body);
  const texts = isJson ? bodies : markWords(lines, bodies);
  return {
    templates: { tcp: mapPasted(texts, (send) => ({ send })) },
    tls: parsed.write.tls,
    port: parsed.write.port || null,
  };
}

const LOCAL = String.raw`(?:localhost|127\.0\.0\.1|0\.0\.0\.0)`;
/** A port after a local host or a flag. */
const PORT = new RegExp(String.raw`(?<=${LOCAL}[: ]|[ =]:|(?:\s-p|port)[ =])\d{2,5}\b`, "gi");

/**
 * Replaces the local addresses in a command with placeholders. A single address stands for the node
 * of each client. Several addresses stand for all nodes, in their order.
 */
export function markAddresses(line: string): string {
  const marked = line
    .replace(/^\s*\$ /, "")
    .replaceAll(PORT, "{port}")
    .replaceAll(new RegExp(LOCAL, "g"), "{host}")
    .replaceAll(/(?<=[ =]):\{port\}/g, "{host}:{port}")
    .replaceAll(/\{host\}:\{port\}(?:,\{host\}:\{port\})+/g, "{nodes}")
    .replaceAll(/\{host\}:\{port\}(?: +\{host\}:\{port\})+/g, "{nodes...}");
  if (line.includes("{port}") || marked.split("{port}").length <= 2) return marked;

  const counts = { host: 0, port: 0 };
  return marked.replaceAll(
    /\{(host|port)\}/g,
    (_, name: keyof typeof counts) => `{n${++counts[name]}.${name}}`,
  );
}

function readShell(lines: Pasted<string>): PastedTemplates {
  const addressed = mapPasted(lines, markAddresses);
  const shell = mapPasted(markWords(lines, addressed), (run) => ({ run }));
  return { templates: { shell }, port: Number(lines.write.match(PORT)?.[0]) || null };
}

/**
 * Finds the words that may be a key or a value: not a flag, the name of a parameter, a placeholder,
 * a quorum, or the length of the next word. With `hasPhrases`, words in quotes count as one.
 */
function findWords(text: string, hasPhrases: boolean) {
  const phrase = hasPhrases ? `${PHRASE.source}|` : "";
  const token = new RegExp(
    String.raw`\{[\w.-]+\}|\\\w|(?<=\s)--?[\w-]+|[\w.-]+=|${phrase}[\w.-]+`,
    "g",
  );
  return [...text.matchAll(token)]
    .map(({ 0: word, index }) => ({ word, index }))
    .filter(({ word }, i, all) => !isQuorum(all[i - 1]?.word.replace(/^-+|=$/g, "") ?? "", word))
    .filter(({ word }) => !/^[-\\]|=$|^\{(?!(?:key|value|from|to)\})/.test(word))
    .filter(({ word }, i, all) => word !== String(all[i + 1]?.word.length));
}

const PHRASE = /(?<=\s')\w[\w ]*(?=')/g;

/**
 * Replaces the example key and values in plain commands with placeholders. The key is the word that
 * the write shares with the read, and the value is the word after the key.
 */
function markWords(lines: Pasted<string>, texts: Pasted<string>): Pasted<string> {
  // Quotes that only the read has enclose its whole request, as in echo 'GET foo' | client.
  const hasPhrases = (texts.read.match(PHRASE) ?? []).every((phrase) =>
    texts.write.includes(phrase),
  );
  const listWords = (text: string) => findWords(text, hasPhrases);
  const inRead = new Set(listWords(texts.read).map(({ word }) => word));
  const inWrite = listWords(texts.write).map(({ word }) => word);

  // The first word that differs is the name of the operation, unless that is a flag and only the
  // value differs.
  const start = inWrite.slice(0, -1).findIndex((word) => !inRead.has(word));
  const at = inWrite.findIndex(
    (word, i) => i > start && !inRead.has(word) && inRead.has(inWrite[i - 1]!),
  );
  const key = inWrite[at - 1];
  const value = inWrite[at];

  return mapPasted(texts, (example, f) => {
    if (f === "dump") return example;

    let text = example;
    const mark = (
      name: string,
      choose: (words: ReturnType<typeof listWords>) => { word: string; index: number } | undefined,
    ): void => {
      if (text.includes(`{${name}}`)) return;
      const chosen = choose(
        listWords(text).filter(({ index }) => name === "key" || index > text.indexOf("{key}")),
      );
      if (chosen === undefined) throw new UnclearRequest(f, lines[f]!, name);

      // A number before the word that equals its length becomes a placeholder too, unless it is a quorum.
      const length = new RegExp(String.raw`\b${chosen.word.length}(?=[\s:]+$)`);
      const upToWord = text.slice(0, chosen.index);
      const [, flag = "", number = ""] = /(?<![\w-])-*(\w[\w-]*)[ =](\d+)\s+$/.exec(upToWord) ?? [];
      const before = isQuorum(flag, number)
        ? upToWord
        : upToWord.replace(length, `{${name}Length}`);
      const after = text.slice(chosen.index + chosen.word.length);
      text = `${before}{${name}}${after}`;
    };

    mark("key", (words) => words.findLast(({ word }) => word === key));
    if (f === "write") mark("value", (words) => words.find(({ word }) => word === value));
    if (f === "cas") {
      mark("from", (words) => words.find(({ word }) => word === value));
      mark("to", (words) => words.find(({ word }) => !/^[A-Z]+$|^\{/.test(word)));
    }
    return text;
  });
}
