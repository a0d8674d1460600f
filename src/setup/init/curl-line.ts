/** Reads a pasted command line, and finds the request that curl would send for it. */

import querystring from "node:querystring";
import { parseArgs } from "node:util";
import { split } from "shlex";
import { errorMessage, invalidValue } from "../../../checker/base/text.js";
import { UsageError } from "../../core/usage-error.js";
import type { TlsSettings } from "../../store/database/tls.js";
import { nameServer, takeTlsFlags } from "./tls-flags.js";

export const EXAMPLES = {
  write: `curl -X PUT localhost:8000/kv/foo -d '{"value":"bar"}'`,
  read: "curl localhost:8000/kv/foo",
  delete: "curl -X DELETE localhost:8000/kv/foo",
  cas: `curl localhost:8000/cas/foo -d '{"from":"bar","to":"baz"}'`,
  dump: "curl localhost:8000/all",
} as const;

export type Operation = keyof typeof EXAMPLES;

export interface CurlRequest {
  readonly method: string;
  readonly port: number;
  readonly path: string;
  readonly headers: { readonly [name: string]: string };
  readonly body: string;
  readonly tls?: TlsSettings;
}

export const refuse = (f: string, line: string, why: string): UsageError =>
  new UsageError("invalid options:", [invalidValue(`--${f}`, line, why)]);

const LINE_LENGTH_MAX = 2 ** 14;

/** Splits a command line as a shell does. @throws UsageError */
export function splitWords(flag: string, line: string): readonly string[] {
  if (line.length > LINE_LENGTH_MAX) {
    throw new UsageError("invalid options:", [`${flag}: the line is longer than 16 KiB`]);
  }
  try {
    return split(line.replaceAll(/\\\r?\n|\\ (?= *-)/g, " ").replace(/^\s*\$ /, ""));
  } catch (error) {
    throw new UsageError("invalid options:", [invalidValue(flag, line, errorMessage(error))]);
  }
}

export const TEXTS = { type: "string", multiple: true } as const;

/** Splits `Name: value` into the name and the value. */
export function parseHeader(header: string): [string, string] {
  const [name = "", ...value] = header.split(":");
  return [name, value.join(":").trimStart()];
}

/**
 * The options that kvtest knows, as LETTER,NAME. With "=" they take a value. Any other is refused,
 * because it may change the request, and because its value would be taken for the URL.
 */
const OF_REQUEST = `d,data= data-raw= data-binary= data-ascii= data-urlencode= json= G,get I,head
  X,request= H,header= u,user= oauth2-bearer= b,cookie= A,user-agent= e,referer= url= url-query=
  k,insecure`;
/** These only say what curl prints, how long it tries, or how it connects. */
const WITHOUT_EFFECT = `s,silent S,show-error v,verbose i,include show-headers f,fail fail-with-body
  fail-early L,location location-trusted max-redirs= post301 post302 post303 o,output= O,remote-name
  w,write-out= D,dump-header= c,cookie-jar= stderr= trace= trace-ascii= trace-time N,no-buffer
  #,progress-bar no-progress-meter m,max-time= connect-timeout= retry= retry-delay= retry-max-time=
  retry-connrefused retry-all-errors limit-rate= keepalive-time= no-keepalive tcp-nodelay noproxy=
  resolve= 4,ipv4 6,ipv6 0,http1.0 http1.1 http2 compressed basic g,globoff path-as-is q,disable
  tlsv1.2 tlsv1.3 ssl-no-revoke`;

const CURL_OPTIONS = Object.fromEntries(
  `${OF_REQUEST} ${WITHOUT_EFFECT}`.split(/\s+/).map((word) => {
    const [name = "", short] = word.replace("=", "").split(",").reverse();
    const type = word.endsWith("=") ? "string" : "boolean";
    return [name, { type, ...(short !== undefined && { short }) }] as const;
  }),
);

/** A word at which the command ends in a shell. */
const END_OF_COMMAND = /^(?:[|;&]{1,2}$|[12&]?>|#$)/;
const URL_PARTS =
  /^(?:(https?):\/\/)?(?:([^/?#@]*)@)?(\[[^\]]*\]|[^/?:#@]+)(?::(\d+|\{port\}))?([/?][^#]*)?(?:#.*)?$/is;

type GivenOption = readonly [name: string, value: string];

/** @throws UsageError if the line is no request of curl, or has an option that kvtest does not know */
export function parseCurl(f: string, line: string): CurlRequest {
  const fail = (why: string): never => {
    throw refuse(f, line, why);
  };
  const [program = "", ...args] = splitWords(`--${f}`, line);
  const expected = `expected a request over HTTP or HTTPS, such as ${Reflect.get(EXAMPLES, f) ?? "curl -X POST localhost:8000/admin"}`;
  if (!/^curl(?:\.exe)?$/.test(program)) fail(expected);

  const { tls, others } = takeTlsFlags(args);
  const options = listOptions(others, fail);
  const listValues = (wanted: string): readonly string[] =>
    options.filter(([name]) => name === wanted).map(([, value]) => value);
  const has = (name: string): boolean => listValues(name).length > 0;

  const [url = "", otherUrl] = listValues("url");
  if (otherUrl !== undefined) fail(`expected one URL, but ${otherUrl} follows ${url}`);
  const [, scheme, login, host = "", port, target = "/"] = URL_PARTS.exec(url) ?? fail(expected);
  const isSecure = scheme?.toLowerCase() === "https";
  if (has("insecure")) tls.insecure = true;

  const parts = options.flatMap((option) => readData(option, fail) ?? []);
  const data = parts.join(has("json") ? "" : "&");
  const parameters = listValues("url-query").map((text) =>
    text.startsWith("+") ? text.slice(1) : encodeField(text, fail),
  );
  // With -G, curl takes the data in place of --url-query.
  const query = has("get") && parts.length > 0 ? data : parameters.join("&");
  const body = has("get") ? "" : data;

  let usualMethod = parts.length === 0 || has("get") ? "GET" : "POST";
  if (has("head")) usualMethod = "HEAD";
  const path = target.replace(/^\?/, "/?");
  const ofUrl: readonly GivenOption[] = login ? [["user", querystring.unescape(login)]] : [];
  return {
    method: (listValues("request").at(-1) ?? usualMethod).toUpperCase(),
    port: Number(port) || (isSecure ? 443 : 80),
    tls: isSecure ? nameServer(tls, host) : undefined,
    path: query === "" ? path : `${path}${path.includes("?") ? "&" : "?"}${query}`,
    headers: listHeaders([...ofUrl, ...options], body, fail),
    body,
  };
}

type Fail = (why: string) => never;

/** The options in their order. A URL counts as --url. */
function listOptions(args: string[], fail: Fail): readonly GivenOption[] {
  const { tokens } = parseArgs({ args, options: CURL_OPTIONS, strict: false, tokens: true });
  const options: GivenOption[] = [];
  for (const token of tokens) {
    if (token.kind === "positional") {
      if (END_OF_COMMAND.test(token.value)) break;
      options.push(["url", token.value]);
    } else if (token.kind === "option") {
      const { name, rawName, value } = token;
      if (["F", "form", "T", "upload-file"].includes(name)) {
        fail(`kvtest does not support ${rawName}: expected the body as text after -d`);
      }
      if (!Object.hasOwn(CURL_OPTIONS, name)) fail(`kvtest does not support the option ${rawName}`);
      if (CURL_OPTIONS[name]!.type === "string" && value === undefined) {
        fail(`${rawName} needs a value`);
      }
      options.push([name, value ?? ""]);
    }
  }
  return options;
}

const NO_FILE = "expected the body as text after -d";

/** What an option adds to the body, or null if it is about something else. */
function readData([name, value]: GivenOption, fail: Fail): string | null {
  if (name === "data-urlencode") return encodeField(value, fail);
  if (name !== "json" && !name.startsWith("data")) return null;
  return value.startsWith("@") && name !== "data-raw" ? fail(NO_FILE) : value;
}

/** Encodes the content of `name=content`, `=content` or `content`. Placeholders stay. */
function encodeField(field: string, fail: Fail): string {
  const at = field.indexOf("=");
  if (at < 0 && field.includes("@")) fail(NO_FILE);
  const content = new URLSearchParams({ "": field.slice(at + 1) }).toString().slice(1);
  return (at > 0 ? field.slice(0, at + 1) : "") + content.replaceAll(/%7B(\w+)%7D/g, "{$1}");
}

/** The headers that the user has asked for. -H has precedence over the other options. */
function listHeaders(
  options: readonly GivenOption[],
  body: string,
  fail: Fail,
): CurlRequest["headers"] {
  const implied = new Map<string, string>();
  const written = new Map<string, [name: string, value: string]>();
  for (const [option, value] of options) {
    if (option === "user") {
      implied.set("Authorization", `Basic ${Buffer.from(value).toString("base64")}`);
    }
    if (option === "oauth2-bearer") implied.set("Authorization", `Bearer ${value}`);
    if (option === "user-agent") implied.set("User-Agent", value);
    if (option === "referer") implied.set("Referer", value.replace(/;auto$/, ""));
    if (option === "cookie") {
      if (!value.includes("=")) fail("expected the cookies as NAME=VALUE after -b, and not a file");
      implied.set("Cookie", [implied.get("Cookie") ?? [], value].flat().join("; "));
    }
    if (option !== "header") continue;

    if (!value.includes(":")) fail(`expected NAME: VALUE after -H, and not ${value}`);
    const [name, text] = parseHeader(value);
    const [, before = []] = written.get(name.toLowerCase()) ?? [];
    written.set(name.toLowerCase(), [name, [before, text].flat().join(", ")]);
  }

  // kvtest counts the length itself, and recognises JSON. An empty value removes a header.
  const isJson = body === "" || /^\s*["[{]/.test(body);
  const isNeeded = ([name, value]: readonly [string, string]): boolean =>
    value !== "" &&
    name.toLowerCase() !== "content-length" &&
    !(isJson && `${name}:${value}`.toLowerCase() === "content-type:application/json");
  const others = [...implied].filter(([name]) => !written.has(name.toLowerCase()));
  return Object.fromEntries([...written.values(), ...others].filter(isNeeded));
}
