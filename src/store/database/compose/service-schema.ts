/** The keys of a service that kvtest reads, once its files are merged. */

import { resolve } from "node:path";
import * as z from "zod";
import { errorMessage } from "../../../../checker/base/text.js";
import { NAMED_NODES_MAX } from "../../../core/test-spec.js";

const text = z.string();
const texts = z.array(text);
const count = z.coerce.number().int().min(0);
const instances = count.max(NAMED_NODES_MAX);
const flag = z.stringbool({
  truthy: ["true", "y", "yes", "on"],
  falsy: ["false", "n", "no", "off"],
});

/** A map, or a list of NAME=VALUE. A name alone has the value null. */
const variables = z.preprocess(
  (given) => (Array.isArray(given) ? toPairs(given) : (given ?? {})),
  z.record(text, text.nullable()),
);

function toPairs(list: readonly unknown[]): unknown {
  if (!list.every((item) => typeof item === "string")) return list;
  return Object.fromEntries(
    list.map((item) => {
      const at = item.indexOf("=");
      return at < 0 ? [item, null] : [item.slice(0, at), item.slice(at + 1)];
    }),
  );
}

const command = z
  .union([text, texts], "expected text or a list")
  .nullish()
  .transform((given, context): readonly string[] | undefined => {
    try {
      return typeof given === "string" ? splitCommand(given) : (given ?? undefined);
    } catch (error) {
      context.addIssue(errorMessage(error));
      return z.NEVER;
    }
  });

/**
 * Splits a command as Compose does. That is no shell: a backslash escapes also within double quotes,
 * and the command ends at an operator such as && or >.
 */
function splitCommand(line: string): readonly string[] {
  const unescape = (escaped: string): string =>
    escaped.replaceAll(/\\(.)/gs, (_, letter: string) => ({ n: "\n", t: "\t" })[letter] ?? letter);
  const pieces =
    /([ \t\r\n]+)|'([^']*)'|"((?:[^"\\]|\\.)*)"|(`[^`]*`|\$\([^()]*\)|\\.|[^ \t\r\n'"\\`()<>;&|])|([<>;&|])|./gs;

  const words: string[] = [];
  let word: string | null = null;
  for (const [whole, space, single, double, plain, operator] of line.matchAll(pieces)) {
    if (operator !== undefined) {
      // The 2 of 2>file belongs to the operator.
      if (operator === ">" && /^\d/.test(word ?? "")) word = null;
      break;
    }
    if (space !== undefined) {
      if (word !== null) words.push(word);
      word = null;
    } else if ((single ?? double ?? plain) === undefined) {
      throw new SyntaxError(`the ${whole} of the command is not closed, or needs quotes`);
    } else {
      word = (word ?? "") + (single ?? unescape(double ?? plain!));
    }
  }
  return word === null ? words : [...words, word];
}

/** Of a range of ports, such as 8000-8010, kvtest needs only the first. */
const firstPort = text
  .regex(/^\d+(?:-\d+)?$/, "expected a port or a range of ports")
  .transform((range) => Number.parseInt(range, 10));

const port = z.preprocess(
  (value) => {
    if (typeof value !== "string") return value;
    const [addresses = "", protocol] = value.split("/");
    const [target, published] = addresses.split(":").reverse();
    return { target, published, protocol };
  },
  z.object({
    target: firstPort,
    published: z.preprocess((value) => value || undefined, firstPort.optional()),
    protocol: text.toLowerCase().default("tcp"),
  }),
);

const volume = z
  .object({
    type: text.optional(),
    source: text.optional(),
    target: text,
    read_only: flag.default(false),
  })
  .transform(({ type, source = null, target, read_only }) => ({
    source: type === "bind" ? source : null,
    identity: source,
    target: resolve("/", target),
    isReadOnly: read_only,
  }));

const network = z.object({ aliases: texts.optional(), ipv4_address: text.optional() }).nullable();
const dependency = z.object({
  condition: text.default("service_started"),
  required: flag.default(true),
});
const envFile = z.object({
  path: text,
  required: flag.default(true),
  format: z.literal("raw").optional(),
});

/** Of the members with the same name, the last takes the place of the first. */
const keepLast =
  <Item>(name: (item: Item) => string) =>
  (items: readonly Item[]): readonly Item[] => [
    ...new Map(items.map((item) => [name(item), item])).values(),
  ];

export const serviceSchema = z.object({
  image: text.optional(),
  build: z
    .looseObject({
      context: text.optional(),
      dockerfile: text.optional(),
      target: text.optional(),
      args: variables.optional(),
    })
    .optional(),
  command,
  entrypoint: command,
  working_dir: text.optional(),
  environment: variables.default({}),
  env_file: z
    .array(envFile)
    .default([])
    .transform(keepLast(({ path }) => path)),
  ports: z
    .array(port)
    .default([])
    .transform((ports) => ports.filter(({ protocol }) => protocol === "tcp"))
    .transform(keepLast(({ target, published }) => `${published}:${target}`)),
  expose: texts.default([]),
  volumes: z
    .array(volume)
    .default([])
    .transform(keepLast(({ target }) => target)),
  depends_on: z
    .record(
      text,
      z.preprocess((value) => value ?? {}, dependency),
    )
    .default({}),
  links: texts.default([]),
  healthcheck: z
    .object({
      test: z.union([text, texts], "expected text or a list").optional(),
      disable: flag.optional(),
    })
    .optional(),
  restart: text.optional(),
  container_name: text.optional(),
  hostname: text.optional(),
  network_mode: text.optional(),
  networks: z
    .record(text, network)
    .default({})
    .transform((networks) => ({
      names: Object.keys(networks).toSorted(),
      aliases: Object.values(networks).flatMap((joined) => joined?.aliases ?? []),
      addresses: Object.values(networks).flatMap((joined) => joined?.ipv4_address ?? []),
    })),
  profiles: texts.default([]),
  scale: instances.optional(),
  deploy: z
    .looseObject({
      replicas: instances.optional(),
      restart_policy: z.object({ condition: text.optional() }).optional(),
    })
    .optional(),
});

export type WrittenService = z.output<typeof serviceSchema>;
